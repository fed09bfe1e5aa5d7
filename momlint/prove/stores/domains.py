"""Decides whether a store survives the loss of machines or zones, or a drain, in every permitted placement.

A *domain* is a machine or a zone. A *pool* is a set of members that every rule and the store treat alike. A *holder*
is a member that may hold a copy. A *pin* restricts members to some *named* domains, such as the zone ``eu-1a``, and the
*floor* of a spread constraint is the number of members in its emptiest domain.

For example, a queue has three copies on three members, and needs two. The members form one pool, so ``sizes`` is
``(3,)``, and the queue stops if it loses two copies. Without a rule, the search puts ``(2,)`` into the failed zone and
the third member anywhere. With an anti-affinity between zones, no zone takes ``(2,)``, and the queue survives.

1. `MemberPools` turns the placement rules of a cluster into a `DomainQuery`, which the search and the solver both
   answer. A query refers to pools by number and holds no names, so stores of the same shape share it.
2. The search first chooses the lost copies and the failed domains that hold them. It then tries to place the other
   members around them. The members of a pool are interchangeable, so it handles only their numbers.
3. `judge_store` adds what the files leave open: the numbers of domains, and unknown rules.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import product
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias

from momlint.base.phrasing import counted, phrase
from momlint.base.rendering import template
from momlint.model.facts.stores import (
    AffinityRule,
    Cluster,
    DisruptionBudget,
    DomainKind,
    Location,
    Placement,
    PlacementAspect,
    SpreadRule,
    Store,
    StoreSetting,
)
from momlint.prove.stores.outages import alike

if TYPE_CHECKING:
    from momlint.model.topology.tolerated import Tolerate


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


#: A number of members for each pool.
Counts: TypeAlias = tuple[int, ...]

#: The numbers of some pools.
Pools: TypeAlias = tuple[int, ...]

ZONE_LABEL: Final = "topology.kubernetes.io/zone"
DOMAIN_OF_LABEL: Final[dict[str, DomainKind]] = {
    ZONE_LABEL: "zone",
    "failure-domain.beta.kubernetes.io/zone": "zone",
    "kubernetes.io/hostname": "machine",
}


def judge_store(cluster: Cluster, store: Store, outage: DomainOutage) -> DomainResult:
    """Return whether a store stays writable. One that is never writable has a failure without members."""
    if outage.key == "zones" and is_outside_zones(cluster):
        return DomainResult(assumed=("outside-zones",))
    if missing := _missing_fact(cluster, store):
        return missing
    assert store.copies is not None
    assert store.needs is not None
    room = len(store.zones) if store.zones and store.racks is None else len(cluster.holders_of(store))
    # The store is never writable: it needs more copies than it has, or they do not fit.
    if not max(store.needs, 1) <= store.copies <= room:
        return DomainResult(DomainFailure(outage.key, ()))
    if not store.needs:
        return DomainResult()
    if store.partitions:
        # Each partition has fixed holders. The worst result stands for the store.
        parts = (store._replace(holders=holders, copies=len(holders), partitions=()) for holders in store.partitions)
        results = [judge_store(cluster, part, outage) for part in parts]
        return max(results, key=lambda part: (part.failure is not None, bool(part.unknown), len(part.assumed)))
    result = _after_drains(cluster, store, outage) if outage.key == "drains" else _after_loss(cluster, store, outage)
    # No rule saves a store that stops with one member of each failed domain.
    if result.failure is None or len(result.failure.members) <= outage.failures:
        return result
    return unknown_rule(cluster, store, outage) or _unknown_racks(cluster, store, outage) or result


class DomainFailure(NamedTuple):
    """A failure under a `key` of ``tolerate``. `layout` has the holders of the lost copies in each failed domain."""

    key: str
    layout: tuple[tuple[str, ...], ...]

    @property
    def members(self) -> tuple[str, ...]:
        """Return the failed members."""
        return tuple(member for domain in self.layout for member in domain)


class DomainLimit(NamedTuple):
    """Allows `each` members of some pools in one domain, and `together` in all failed domains."""

    pools: Pools
    each: int
    together: int


class EvenSpread(NamedTuple):
    """Keeps the members of some pools within `max_skew` of the emptiest domain.

    With fewer than `min_domains` domains, the emptiest counts as empty. A `scope` restricts it to some named domains.
    """

    pools: Pools
    max_skew: int
    min_domains: int
    scope: tuple[int, ...] = ()


class DomainRules(NamedTuple):
    """The rules for one kind of domain. There are at least `fewest` domains, and pins refer to `named` of them."""

    #: For each pool, the numbers of the named domains that it may use, or None if it may use any domain.
    pins: tuple[tuple[int, ...] | None, ...]
    named: int = 0
    fewest: int = 1
    #: The pairs of pools whose members never share a domain. A pool may be paired with itself.
    apart: tuple[tuple[int, int], ...] = ()
    limits: tuple[DomainLimit, ...] = ()
    spreads: tuple[EvenSpread, ...] = ()


class DomainQuery(NamedTuple):
    """Asks whether a number of `failures` can take `lost` of a store's `copies`, which lie in the pools `holders`.

    All members lie in domains that follow the `outer` rules. One failure takes a part of such a domain that follows the
    `inner` rules, as a machine is a part of a zone.
    """

    sizes: tuple[int, ...]
    outer: DomainRules
    inner: DomainRules
    failures: int
    holders: Pools
    copies: int
    lost: int
    #: The fixed racks to which the copies are dealt in turn.
    racks: tuple[Pools, ...] = ()
    #: Whether the outer domains are those racks instead.
    follows_domains: bool = False

    def script(self, most_domains: int) -> str:
        """Return a script that has a model if a placement in at most so many outer domains stops the store."""
        pool_of = [pool for pool, size in enumerate(self.sizes) for _ in range(size)]

        def members_of(pools: Collection[int]) -> list[int]:
            return [member for member, pool in enumerate(pool_of) if pool in pools]

        return template("smt/stores.smt2.j2").render(
            self._asdict(), pool_of=pool_of, members_of=members_of, most_domains=most_domains
        )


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


def stopping_layout(query: DomainQuery) -> StoppingLayout | None:
    """Return a placement and a failure that stop the store, with the fewest failed domains, or None.

    `failed` has the holders of the lost copies in each inner domain, and `lost` has them in each outer domain. Two
    failed machines may share a zone, so one `failed` can give several `lost`.
    """
    holders = tuple(size if pool in query.holders else 0 for pool, size in enumerate(query.sizes))
    tried: set[tuple[Counts, ...]] = set()
    for failures in range(1, query.failures + 1):
        for failed in _failed_domains(query, holders, query.lost, failures):
            if not _may_fail_together(query.inner, failed) or not _fits_racks(query, _added(failed)):
                continue
            for lost in _mergers(failed):
                if lost in tried or not all(_fits_outer(query, counts) for counts in lost):
                    continue
                tried.add(lost)
                dealing = _Dealing()
                # A domain gets another copy only after every domain has had its turn.
                if query.follows_domains and (turns := max(map(sum, lost)) - 1):
                    dealing = _Dealing(query.holders, turns, query.copies)
                if (domains := _fewest_around(query.sizes, query.outer, lost, dealing)) is not None:
                    return StoppingLayout(failed, domains)
    return None


#: `stopping_layout` with a cache. Stores of the same shape have equal queries.
layout_for = lru_cache(maxsize=1024)(stopping_layout)


def fewest_domains(sizes: Counts, rules: DomainRules) -> int | None:
    """Return the fewest domains, from `DomainRules.fewest` on, that take all members. None if no number does."""
    return _fewest_around(sizes, rules, (), _Dealing())


domains_for = lru_cache(maxsize=1024)(fewest_domains)


def domain_outages(tolerate: Tolerate | None) -> list[DomainOutage]:
    """Return an outage for each of ``machines``, ``zones`` and ``drains`` that is required."""
    if tolerate is None:
        return []
    counts = tolerate.domain_counts.items()
    return [DomainOutage(key, count, tolerate.fewest_machines, tolerate.fewest_zones) for key, count in counts]


def any_member(cluster: Cluster, members: Collection[str]) -> Store:
    """Return a store that stops only when all of some members have failed."""
    return Store("", "cluster", cluster.location, copies=len(members), holders=tuple(members), holds_nothing=True)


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
    # The number of machines is open. Try again with one for each member, which the proof then assumes.
    if result.failure is not None and outage.fewest_machines is None:
        outage = outage._replace(fewest_machines=len(cluster.members))
        result = _searched(pools, outage)
        assumed.append("machine-for-each-member")
    if result.failure is None:
        return _unschedulable(cluster, pools, stated) or result._replace(assumed=tuple(assumed))
    over_zones = [rule for rule in spreads if rule.domain == "zone"]
    # If enough zones would save the store, the result depends on a number that no file states.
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
    # One further pool, with this number, holds a single pod that stands for the other pods.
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


class StoppingLayout(NamedTuple):
    """The holders of the lost copies in each `failed` domain, and a number of outer `domains` that permits this."""

    failed: tuple[Counts, ...]
    domains: int


class _Dealing(NamedTuple):
    """Gives each domain `turns` copies, or one for each of its `holders` if that is less. There are `copies` in all.

    It applies if the product deals its copies to the outer domains in turn. The default deals none, and so restricts
    nothing.
    """

    holders: Pools = ()
    turns: int = 0
    copies: int = 0


def _total(counts: Counts, pools: Pools) -> int:
    return sum(counts[pool] for pool in pools)


def _added(parts: Iterable[Counts]) -> Counts:
    return tuple(map(sum, zip(*parts, strict=True)))


def _without(counts: Counts, taken: Counts) -> Counts:
    return tuple(count - gone for count, gone in zip(counts, taken, strict=True))


def _fits(rules: DomainRules, counts: Counts) -> bool:
    """Return whether anti-affinity, limits and pins let some members share a domain."""
    for pool, other in rules.apart:
        if counts[pool] > 1 if pool == other else counts[pool] and counts[other]:
            return False
    if any(_total(counts, limit.pools) > limit.each for limit in rules.limits):
        return False
    return _pinned_to(rules, counts) != set()


def _fits_outer(query: DomainQuery, counts: Counts) -> bool:
    """Return False if some members are too many for one outer domain, wherever the others lie."""
    for spread in query.outer.spreads:
        average = _total(query.sizes, spread.pools) // (len(spread.scope) or query.outer.fewest)
        if _total(counts, spread.pools) > average + spread.max_skew:
            return False
    return _fits(query.outer, counts)


def _pinned_to(rules: DomainRules, counts: Counts) -> set[int] | None:
    """Return the named domains that can take all of some members, or None if any domain can."""
    pins = [set(pin) for pin, count in zip(rules.pins, counts, strict=True) if count and pin is not None]
    return set.intersection(*pins) if pins else None


def _selections(available: Counts, size: int) -> Iterator[Counts]:
    """Yield each way to take `size` members."""
    if not available:
        yield ()
        return
    for count in range(min(size, available[0]), max(size - sum(available[1:]), 0) - 1, -1):
        yield from ((count, *rest) for rest in _selections(available[1:], size - count))


def _failed_domains(query: DomainQuery, holders: Counts, lost: int, failures: int) -> Iterator[tuple[Counts, ...]]:
    """Yield the ways to put `lost` of the holders in exactly `failures` domains, with the fullest domain first."""
    if not failures:
        yield ()
        return
    # The fullest domain has at least the average, rounded up, and leaves one holder for each other domain.
    for size in range(-(-lost // failures), lost - failures + 2):
        for counts in _selections(holders, size):
            if _fits(query.inner, counts) and _fits_outer(query, counts):
                others = _failed_domains(query, _without(holders, counts), lost - size, failures - 1)
                yield from ((counts, *rest) for rest in others)


def _may_fail_together(rules: DomainRules, failed: Sequence[Counts]) -> bool:
    """Return whether some sets of members can lie in different domains."""
    if any(_total(_added(failed), limit.pools) > limit.together for limit in rules.limits):
        return False
    choices = [names for counts in failed if (names := _pinned_to(rules, counts)) is not None]
    return any(len({*chosen}) == len(chosen) for chosen in product(*choices))


def _fits_racks(query: DomainQuery, lost: Counts) -> bool:
    """Return whether some members can all hold a copy, if the copies are dealt to the fixed racks in turn."""
    turns = max((_total(lost, rack) for rack in query.racks), default=0) - 1
    return sum(max(_total(lost, rack), min(_total(query.sizes, rack), turns)) for rack in query.racks) <= query.copies


def _mergers(parts: tuple[Counts, ...]) -> Iterator[tuple[Counts, ...]]:
    """Yield each way in which some inner domains share outer domains."""
    if not parts:
        yield ()
        return
    for rest in dict.fromkeys(_mergers(parts[1:])):
        yield tuple(sorted((parts[0], *rest)))
        for position, other in enumerate(rest):
            yield tuple(sorted((_added((parts[0], other)), *rest[:position], *rest[position + 1 :])))


def _fewest_around(sizes: Counts, rules: DomainRules, lost: tuple[Counts, ...], dealing: _Dealing) -> int | None:
    """Return the fewest domains that take all members, with each set in `lost` in a domain of its own, or None."""
    others = _without(sizes, _added(lost)) if lost else sizes
    for domains in range(max(rules.fewest, len(lost)), max(rules.fewest, sum(sizes) + rules.named) + 1):
        for floors in product(*(_floors(spread, sizes, domains, lost) for spread in rules.spreads)):
            if _Filling(rules, floors, dealing).completes(others, lost, domains, 0, dealing.copies):
                return domains
    return None


def _floors(spread: EvenSpread, sizes: Counts, domains: int, lost: Sequence[Counts]) -> range:
    """Return the possible numbers of members in the emptiest domain of a spread constraint."""
    members, compared = _total(sizes, spread.pools), len(spread.scope) or domains
    fullest = max([-(-members // compared), *(_total(counts, spread.pools) for counts in lost)])
    highest = members // compared if compared >= spread.min_domains else 0
    return range(max(fullest - spread.max_skew, 0), highest + 1)


class _Filling:
    """Fills the domains one after another, the named ones first. Each spread constraint has a fixed floor."""

    def __init__(self, rules: DomainRules, floors: Sequence[int], dealing: _Dealing) -> None:
        self._rules, self._dealing = rules, dealing
        self._floors = [*zip(rules.spreads, floors, strict=True)]
        #: The arguments with which `completes` has failed.
        self._dead_ends: set[tuple[Counts, tuple[Counts, ...], int, int, int]] = set()

    def completes(self, others: Counts, lost: tuple[Counts, ...], domains: int, name: int, copies: int) -> bool:
        """Return whether a number of `domains` can take the sets in `lost` and the `others`, within some `copies`.

        `name` is the number of the next named domain.

        `copies` is what is left of `_Dealing.copies`. Once `name` equals `DomainRules.named`, only unnamed domains
        remain.
        """
        state = others, lost, domains, name, copies
        if state in self._dead_ends or len(lost) > domains or copies < 0:
            return False
        waiting = _added((others, *lost))
        if not self._has_room(waiting, domains, name, copies):
            return False
        if not any(waiting):
            return True
        is_named = name < self._rules.named
        for start, later in self._starts(lost, is_named=is_named):
            for counts in self._contents(start, others, name):
                # Unnamed domains are interchangeable, so the next one takes a member of the first waiting pool.
                if not (is_named or lost or counts[next(pool for pool, count in enumerate(others) if count)]):
                    break
                left, rest = copies - self._dealt(counts, start), _without(others, _without(counts, start))
                if self.completes(rest, later, domains - 1, min(name + 1, self._rules.named), left):
                    return True
        # A named domain need not exist, unless a spread constraint requires members in it.
        may_be_absent = is_named and not any(floor and name in spread.scope for spread, floor in self._floors)
        if may_be_absent and self.completes(others, lost, domains, name + 1, copies):
            return True
        self._dead_ends.add(state)
        return False

    def _dealt(self, counts: Counts, lost: Counts) -> int:
        """Return the fewest copies in a domain with some members, of which those in `lost` hold one."""
        holders, turns, _ = self._dealing
        return max(_total(lost, holders), min(_total(counts, holders), turns))

    def _has_room(self, waiting: Counts, domains: int, name: int, copies: int) -> bool:
        """Return False if the totals show that the remaining domains cannot take the waiting members."""
        rules = self._rules
        if any(waiting) and not domains:
            return False
        for pin, count in zip(rules.pins, waiting, strict=True):
            if count and pin is not None and all(allowed < name for allowed in pin):
                return False
        for spread, floor in self._floors:
            compared = sum(allowed >= name for allowed in spread.scope) if spread.scope else domains
            members, ceiling = _total(waiting, spread.pools), floor + spread.max_skew
            if not floor * compared <= members <= ceiling * compared:
                return False
            # The holders need the fewest copies if they fill as few domains as possible.
            holders, turns, _ = self._dealing
            full, rest = divmod(sum(waiting[pool] for pool in spread.pools if pool in holders), max(ceiling, 1))
            if full * min(ceiling, turns) + min(rest, turns) > copies:
                return False
        if any(pool == other and waiting[pool] > domains for pool, other in rules.apart):
            return False
        return all(_total(waiting, limit.pools) <= limit.each * domains for limit in rules.limits)

    def _starts(self, lost: tuple[Counts, ...], *, is_named: bool) -> Iterator[tuple[Counts, tuple[Counts, ...]]]:
        """Yield each set in `lost` that the next domain may take, or an empty one, with the sets that remain."""
        for position, counts in enumerate(lost):
            yield counts, (*lost[:position], *lost[position + 1 :])
            if not is_named:
                return
        yield (0,) * len(self._rules.pins), lost

    def _contents(self, counts: Counts, others: Counts, name: int, pool: int = 0) -> Iterator[Counts]:
        """Yield the permitted contents of a domain that add members from `pool` on to `counts`, the fullest first."""
        names = _pinned_to(self._rules, counts)
        if not _fits(self._rules, counts) or (names is not None and name not in names):
            return
        for spread, floor in self._floors:
            members = _total(counts, spread.pools)
            reachable = members + sum(others[later] for later in spread.pools if later >= pool)
            if members > floor + spread.max_skew or (reachable < floor and (not spread.scope or name in spread.scope)):
                return
        if pool == len(counts):
            yield counts
            return
        pin = self._rules.pins[pool]
        most = others[pool] if pin is None or name in pin else 0
        for spread, floor in self._floors:
            if pool in spread.pools:
                most = min(most, floor + spread.max_skew - _total(counts, spread.pools))
        for more in range(most, -1, -1):
            yield from self._contents(
                (*counts[:pool], counts[pool] + more, *counts[pool + 1 :]), others, name, pool + 1
            )


class DomainOutage(NamedTuple):
    """A `key` of ``tolerate`` (``machines``, ``zones`` or ``drains``), its value, and ``failures.domains``."""

    key: str
    failures: int = 1
    fewest_machines: int | None = None
    fewest_zones: int | None = None


def pinned_domains(cluster: Cluster, kind: DomainKind) -> dict[str, frozenset[str]]:
    """Return the names of the domains that each pinned member may use."""
    allowed: dict[str, frozenset[str]] = {}
    for pin in (cluster.placement or Placement()).pins:
        if pin.domain == kind:
            for member in pin.members:
                allowed[member] = allowed.get(member, frozenset(pin.values)).intersection(pin.values)
    return allowed


class MemberPools:
    """Builds the queries about one store of a cluster that has a placement. `names` has the members of each pool."""

    def __init__(self, cluster: Cluster, store: Store) -> None:
        assert cluster.placement is not None
        self._cluster, self._store = cluster, store
        self._placement = placement = cluster.placement
        self._label = store.racks.label if store.racks else ""
        self._racks = () if self._label else store.zones
        self._holders = [name for rack in self._racks for name in rack] or [
            member.name for member in cluster.holders_of(store)
        ]
        sets: list[Collection[str]] = [self._holders, *self._racks]
        sets += (names for rule in placement.anti_affinities for names in (rule.owners, rule.matched))
        sets += (names for rule in placement.spreads for names in (rule.owners, rule.matched))
        sets += (pin.members for pin in placement.pins)
        sets += (budget.members for budget in placement.budgets)
        self.names = alike((member.name for member in cluster.members), sets)
        self.sizes = tuple(map(len, self.names))

    def query(self, outage: DomainOutage) -> DomainQuery:
        """Return the query for an outage. A number of domains that it leaves open counts as 1."""
        store, rack_kind = self._store, DOMAIN_OF_LABEL.get(self._label)
        assert store.copies is not None
        assert store.needs is not None
        outer = inner = DomainRules(pins=(None,) * len(self.sizes))
        follows_domains = False
        if outage.key == "drains":
            budgets = self._placement.budgets
            limits = (
                DomainLimit(self._pools(budget.members), budget.evictions, budget.evictions) for budget in budgets
            )
            inner = inner._replace(limits=tuple(limits))
        elif outage.key == "machines" and rack_kind == "machine":
            outer, follows_domains = self.rules("machine", outage), True
            # One machine holds no more than its zone does.
            zones = self.rules("zone", outage, as_limits=True)
            outer = outer._replace(apart=outer.apart + zones.apart, limits=outer.limits + zones.limits)
        else:
            outer, follows_domains = self.rules("zone", outage), rack_kind == "zone"
            if outage.key == "machines":
                inner = self.rules("machine", outage, as_limits=True)
        return DomainQuery(
            sizes=self.sizes,
            outer=outer,
            inner=inner,
            failures=min(outage.failures, store.copies),
            holders=self._pools(self._holders),
            copies=store.copies,
            lost=store.copies - store.needs + 1,
            racks=tuple(map(self._pools, self._racks)),
            follows_domains=follows_domains,
        )

    def rules(self, kind: DomainKind, outage: DomainOutage, *, as_limits: bool = False) -> DomainRules:
        """Return the rules for one kind of domain. `as_limits` reduces each spread constraint to its upper bounds."""
        fewest = (outage.fewest_machines if kind == "machine" else outage.fewest_zones) or 1
        allowed = pinned_domains(self._cluster, kind)
        values = sorted(frozenset[str]().union(*allowed.values()))
        pins = tuple(
            tuple(sorted(map(values.index, allowed[names[0]]))) if names[0] in allowed else None for names in self.names
        )
        apart = {
            (min(pair), max(pair))
            for rule in self._placement.anti_affinities
            if rule.domain == kind
            for pair in product(self._pools(rule.owners), self._pools(rule.matched))
        }
        rules = DomainRules(pins, len(values), fewest, tuple(sorted(apart)))
        limits: list[DomainLimit] = []
        spreads: list[EvenSpread] = []
        for rule in self._placement.spreads:
            if rule.domain != kind:
                continue
            if not as_limits and (spread := self._even_spread(rule, rules)):
                spreads.append(spread)
            else:
                limits += self._limits(rule, rules, outage.failures)
        return rules._replace(limits=tuple(limits), spreads=tuple(spreads))

    def _even_spread(self, rule: SpreadRule, rules: DomainRules) -> EvenSpread | None:
        """Return a constraint in full if it binds every pod that it counts, and they all use the same domains."""
        pools = self._pools(rule.matched)
        scopes = {rules.pins[pool] for pool in pools}
        if rule.other_pods or not {*rule.owners}.issuperset(rule.matched) or len(scopes) != 1:
            return None
        scope, min_domains = scopes.pop() or (), rule.min_domains or 1
        if len(scope) > max(rules.fewest, min_domains):
            return None  # Some of the named domains may not exist.
        return EvenSpread(pools, rule.max_skew, min_domains, scope)

    def _limits(self, rule: SpreadRule, rules: DomainRules, failures: int) -> Iterator[DomainLimit]:
        """Yield the upper bounds of a constraint. The scheduler compares only the domains that a pod may use."""
        by_scope: dict[tuple[int, ...] | None, list[int]] = defaultdict(list)
        for pool in self._pools({*rule.owners}.intersection(rule.matched)):
            by_scope[rules.pins[pool]].append(pool)
        pods = len(rule.matched) + rule.other_pods
        for scope, pools in by_scope.items():
            domains = max(min(rules.fewest, len(scope)) if scope else rules.fewest, rule.min_domains or 1)
            each, together = (_most_pods(pods, domains, rule.max_skew, count) for count in (1, failures))
            yield DomainLimit(tuple(pools), each, together)

    def _pools(self, members: Collection[str]) -> Pools:
        return tuple(pool for pool, names in enumerate(self.names) if names[0] in members)


def _most_pods(pods: int, domains: int, max_skew: int, chosen: int) -> int:
    """Return the most pods that `chosen` domains hold if none has more than `max_skew` above the emptiest."""
    others = max(domains - chosen, 0)
    return max(min(chosen * (emptiest + max_skew), pods - others * emptiest) for emptiest in range(pods // domains + 1))


def endless_drains(placement: Placement) -> Iterator[tuple[DisruptionBudget, DisruptionBudget | None]]:
    """Yield each budget that blocks an eviction, with the other budget that selects its pod if that is the cause."""
    budgets = sorted(placement.budgets, key=lambda budget: not budget.is_generated)
    for position, budget in enumerate(budgets):
        other = next((earlier for earlier in budgets[:position] if {*earlier.members} & {*budget.members}), None)
        if other is not None or (budget.members and budget.evictions <= 0):
            yield budget, other
