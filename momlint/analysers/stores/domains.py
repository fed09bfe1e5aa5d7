"""Decides whether a store survives the loss of machines or zones, or a drain, in every permitted placement.

`judge_store` adds to the search of `layouts` what the files leave open: the numbers of domains, and unknown rules.
"""

from __future__ import annotations

from collections.abc import Collection
from functools import lru_cache
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.analysers.stores.domain_query import (
    DOMAIN_OF_LABEL,
    DomainOutage,
    DomainQuery,
    DomainRules,
    MemberPools,
    pinned_domains,
)
from momlint.analysers.stores.layouts import StoppingLayout, fewest_domains, stopping_layout
from momlint.base.phrasing import counted, phrase
from momlint.model.facts.stores import (
    AffinityRule,
    Cluster,
    DisruptionBudget,
    DomainKind,
    Location,
    Placement,
    PlacementAspect,
    Store,
    StoreSetting,
)

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Tolerate

#: The rules that decide each key. Members in different zones are also on different machines.
ASPECTS: Final[dict[str, tuple[PlacementAspect, ...]]] = {
    "machines": ("machine", "zone"),
    "zones": ("zone",),
    "drains": ("drain",),
}
_KINDS: Final[dict[str, tuple[DomainKind, ...]]] = {"machines": ("machine", "zone"), "zones": ("zone",), "drains": ()}
OUTSIDE_KUBERNETES: Final = (
    "check the Kubernetes manifests that deploy it; elsewhere, list what fails together under `groups`, "
    "and set `tolerate: {groups: 1}`"
)
_STATE_RULES: Final = "state the placement and the disruption budget in the files that momlint checks"

layout_for = lru_cache(maxsize=1024)(stopping_layout)
domains_for = lru_cache(maxsize=1024)(fewest_domains)


class DomainFailure(NamedTuple):
    """A failure under a `key` of ``tolerate``. `layout` has the holders of the lost copies in each failed domain."""

    key: str
    layout: tuple[tuple[str, ...], ...]

    @property
    def members(self) -> tuple[str, ...]:
        """Return the failed members."""
        return tuple(member for domain in self.layout for member in domain)


class DomainResult(NamedTuple):
    """A store survives unless there is a `failure`, or `unknown` says what the files do not show."""

    failure: DomainFailure | None = None
    unknown: str = ""
    #: The location of what is unknown, and the advice for it.
    setting: StoreSetting | None = None
    #: The conditions of the proof, as `momlint.findings.verdict.Assumption` names them.
    assumed: tuple[str, ...] = ()
    #: The query that decided the result, for the solver to confirm.
    query: DomainQuery | None = None

    @property
    def holds(self) -> bool:
        """Return whether the store is known to survive."""
        return self.failure is None and not self.unknown


def domain_outages(tolerate: Tolerate | None) -> list[DomainOutage]:
    """Return an outage for each of ``machines``, ``zones`` and ``drains`` that is required."""
    if tolerate is None:
        return []
    counts = tolerate.domain_counts.items()
    return [DomainOutage(key, count, tolerate.fewest_machines, tolerate.fewest_zones) for key, count in counts]


def any_member(cluster: Cluster, members: Collection[str]) -> Store:
    """Return a store that stops only when all of some members have failed."""
    return Store("", "cluster", cluster.location, copies=len(members), holders=tuple(members), holds_nothing=True)


def judge_store(cluster: Cluster, store: Store, outage: DomainOutage) -> DomainResult:
    """Return whether a store stays writable. One that is never writable has a failure without members."""
    if outage.key == "zones" and is_outside_zones(cluster):
        return DomainResult(assumed=("outside-zones",))
    if missing := _missing_fact(cluster, store):
        return missing
    assert store.copies is not None
    assert store.needs is not None
    room = len(store.zones) if store.zones and store.racks is None else len(cluster.holders_of(store))
    if not max(store.needs, 1) <= store.copies <= room:
        return DomainResult(DomainFailure(outage.key, ()))
    if not store.needs:
        return DomainResult()
    if store.partitions:
        parts = (store._replace(holders=holders, copies=len(holders), partitions=()) for holders in store.partitions)
        results = [judge_store(cluster, part, outage) for part in parts]
        return max(results, key=lambda part: (part.failure is not None, bool(part.unknown), len(part.assumed)))
    result = _after_drains(cluster, store, outage) if outage.key == "drains" else _after_loss(cluster, store, outage)
    # No rule saves a store that stops with one member of each failed domain.
    if result.failure is None or len(result.failure.members) <= outage.failures:
        return result
    return unknown_rule(cluster, store, outage) or _unknown_racks(cluster, store, outage) or result


def is_outside_zones(cluster: Cluster) -> bool:
    """Return whether a broker counts as running elsewhere, because neither its design nor its pod names a zone."""
    return cluster.is_outside_zones and not pinned_domains(cluster, "zone")


def on_separate_machines(cluster: Cluster, outage: DomainOutage) -> DomainResult:
    """Return a result that holds if no two members of a cluster share a machine."""
    members = [member.name for member in cluster.members]
    all_but_one = any_member(cluster, members)._replace(needs=len(members) - 1)
    return judge_store(cluster, all_but_one, outage._replace(key="machines", failures=1))


def unknown_rule(cluster: Cluster, store: Store, outage: DomainOutage) -> DomainResult | None:
    """Return the first setting that may add a rule for the holders of a store, or None."""
    holders = {member.name for member in cluster.holders_of(store)}
    for note in (cluster.placement or Placement()).unknowns:
        if {*note.aspects}.intersection(ASPECTS[outage.key]) and holders.intersection(note.members):
            return _unknown(note.reason, note.location, note.advice or _STATE_RULES)
    return None


def _unknown(why: str, location: Location, advice: str) -> DomainResult:
    return DomainResult(unknown=why, setting=StoreSetting(location, advice))


def _missing_fact(cluster: Cluster, store: Store) -> DomainResult | None:
    advice = (
        "declare the cluster and its topics, queues or streams, with their replicas, in the files that momlint checks"
    )
    if cluster.placement is None:
        return _unknown(phrase("not-on-kubernetes"), cluster.location, OUTSIDE_KUBERNETES)
    if not cluster.is_size_known or not cluster.members:
        return _unknown(phrase("cluster-size-unknown"), cluster.location, advice)
    if store.copies is None or store.needs is None:
        setting = store.copies_setting if store.copies is None else store.needs_setting
        why = phrase("replication-unknown", store=f"{store.noun} `{store.name}`" if store.name else store.noun)
        return _unknown(why, setting.location if setting else store.location, advice)
    return None


def _unknown_racks(cluster: Cluster, store: Store, outage: DomainOutage) -> DomainResult | None:
    """Return a result if unknown racks may keep enough copies out of the failed domains."""
    racks = store.racks
    if racks is None or outage.key == "drains" or (racks.is_known and racks.label in ("", *DOMAIN_OF_LABEL)):
        return None
    everywhere = store._replace(copies=len(cluster.holders_of(store)), zones=(), racks=None)
    if _after_loss(cluster, everywhere, outage).failure is not None:
        return None
    return _unknown(phrase("racks-unrelated"), racks.setting.location, racks.setting.help())


def _searched(pools: MemberPools, outage: DomainOutage) -> DomainResult:
    query = pools.query(outage)
    layout = layout_for(query)
    return DomainResult(None if layout is None else _named(layout, pools, outage.key), query=query)


def _named(layout: StoppingLayout, pools: MemberPools, key: str) -> DomainFailure:
    unused = [iter(names) for names in pools.names]
    domains = (
        tuple(next(unused[pool]) for pool, count in enumerate(counts) for _ in range(count)) for counts in layout.failed
    )
    return DomainFailure(key, tuple(domains))


def _after_loss(cluster: Cluster, store: Store, stated: DomainOutage) -> DomainResult:
    """Search with the known numbers of domains, and then with as many as the members can use."""
    assert cluster.placement is not None
    pools = MemberPools(cluster, store)
    spreads = [rule for rule in cluster.placement.spreads if rule.domain in _KINDS[stated.key]]
    # More domains than pods stay empty, and change nothing.
    plenty = len(cluster.members) + max((rule.other_pods for rule in spreads), default=0) + 1

    def known(kind: DomainKind, count: int | None) -> int | None:
        required = max((rule.min_domains or 0 for rule in spreads if rule.domain == kind), default=0)
        return min(count or required, plenty) or None

    outage = stated._replace(
        fewest_machines=known("machine", stated.fewest_machines), fewest_zones=known("zone", stated.fewest_zones)
    )
    assumed = ["balanced-spread"] if spreads else []
    result = _searched(pools, outage)
    if result.failure is not None and outage.fewest_machines is None:
        outage = outage._replace(fewest_machines=len(cluster.members))
        result = _searched(pools, outage)
        assumed.append("machine-for-each-member")
    if result.failure is None:
        return _unschedulable(cluster, pools, stated) or result._replace(assumed=tuple(assumed))
    over_zones = [rule for rule in spreads if rule.domain == "zone"]
    if over_zones and outage.fewest_zones is None:
        result = _searched(pools, outage._replace(fewest_zones=plenty))
        if result.failure is None:
            advice = "state the number of zones under `failures`, as in `domains: {zones: 3}`, or set `minDomains`"
            return _unknown(phrase("zone-count-unknown"), over_zones[0].location, advice)
    return result


def _unschedulable(cluster: Cluster, pools: MemberPools, stated: DomainOutage) -> DomainResult | None:
    """Return a result if the rules leave a member pending, because the proof counts on all members."""
    for rule in (cluster.placement or Placement()).affinities:
        if not {*rule.owners}.issuperset(rule.matched) or not rule.matched:
            continue
        # The owners all follow the first of them into one domain.
        together, outage = any_member(cluster, rule.owners), stated._replace(key=f"{rule.domain}s", failures=1)
        if _searched(MemberPools(cluster, together), outage).failure is None:
            advice = "remove the `podAffinity` term, which keeps the brokers together"
            return _unknown(phrase("rules-contradict", kind=rule.domain), rule.location, advice)
    kinds: tuple[tuple[DomainKind, int | None], ...] = (
        ("zone", stated.fewest_zones),
        ("machine", stated.fewest_machines),
    )
    for kind, count in kinds:
        rules = pools.rules(kind, stated)
        needed = domains_for(pools.sizes, rules._replace(fewest=count or len(cluster.members)))
        if needed is None:
            return _unknown(phrase("rules-contradict", kind=kind), cluster.location, "relax the placement rules")
        if count is not None and needed > max(count, rules.named):
            why = phrase("too-few-domains", needed=counted(needed, kind), stated=count)
            return _unknown(why, cluster.location, f"add {kind}s and update `domains`, or relax the placement rules")
        if count is not None and (crowding := _crowding_rule(cluster, pools, kind, rules._replace(fewest=count))):
            advice = f"select only the brokers, or add a {kind} and update `domains`"
            return _unknown(phrase("no-domain-for-other-pods", kind=kind), crowding.location, advice)
    return None


def _crowding_rule(cluster: Cluster, pools: MemberPools, kind: DomainKind, rules: DomainRules) -> AffinityRule | None:
    """Return an anti-affinity term that leaves no domain for the other pods that it selects.

    Whichever pod comes last stays pending, and that can be a member.
    """
    others = len(pools.sizes)
    for rule in (cluster.placement or Placement()).anti_affinities:
        if rule.domain == kind and rule.other_pods:
            apart = [(pool, others) for pool, names in enumerate(pools.names) if names[0] in rule.owners]
            with_others = rules._replace(pins=(*rules.pins, None), apart=(*rules.apart, *apart))
            needed = domains_for((*pools.sizes, 1), with_others)
            if needed is None or needed > max(rules.fewest, rules.named):
                return rule
    return None


def _after_drains(cluster: Cluster, store: Store, outage: DomainOutage) -> DomainResult:
    """Search the evictions that the budgets allow. A stop hook stands in for a budget if there is none."""
    rules, assumed = cluster.placement, ["ready-members"]
    assert rules is not None
    if rules.stop_hook is not None and not rules.budgets and len(cluster.members) > 1:
        members = tuple(member.name for member in cluster.members)
        apart = on_separate_machines(cluster, outage)
        if apart.unknown:
            return apart
        if apart.holds:
            hook = DisruptionBudget("", members, 1, StoreSetting(rules.stop_hook))
            cluster = cluster._replace(placement=rules._replace(budgets=(hook,)))
            assumed += ["stop-hook", *apart.assumed]
    pools = MemberPools(cluster, store)
    result = _searched(pools, outage)
    if result.failure is not None:
        return result
    if pending := _unschedulable(cluster, pools, outage):
        return pending
    # An unknown budget may also block the drain.
    return unknown_rule(cluster, store, outage) or result._replace(assumed=tuple(assumed))
