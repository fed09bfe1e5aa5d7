"""Turns the placement rules of a cluster into a query about one store, which `layouts` and the solver both answer.

A *domain* is a machine or a zone. A *pool* is a set of members that every rule and the store treat alike. A query
refers to pools by number and holds no names, so stores of the same shape share it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator
from itertools import product
from typing import Final, NamedTuple, TypeAlias

from momlint.analysers.stores.symmetry import alike
from momlint.base.rendering import template
from momlint.model.facts.stores import Cluster, DomainKind, Placement, SpreadRule, Store

#: The numbers of some pools.
Pools: TypeAlias = tuple[int, ...]

ZONE_LABEL: Final = "topology.kubernetes.io/zone"
DOMAIN_OF_LABEL: Final[dict[str, DomainKind]] = {
    ZONE_LABEL: "zone",
    "failure-domain.beta.kubernetes.io/zone": "zone",
    "kubernetes.io/hostname": "machine",
}


class DomainOutage(NamedTuple):
    """A `key` of ``tolerate`` (``machines``, ``zones`` or ``drains``), its value, and ``failures.domains``."""

    key: str
    failures: int = 1
    fewest_machines: int | None = None
    fewest_zones: int | None = None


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
