"""Decides whether stores survive ``machines``, ``zones`` and ``drains``, and has the solver confirm it.

A *domain* is a Kubernetes node or zone. For example, three replicas survive ``machines: 1`` if anti-affinity keeps
their pods on separate nodes. Stores of one `ClusterStore.kind` share a result.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable

from momlint.base.phrasing import phrase
from momlint.model.bridged.stores import ClusterStore
from momlint.model.facts.stores import DomainKind
from momlint.model.topology.resolved import Topology
from momlint.prove.bridged.confirm import CrossCheck, Engines, Queries
from momlint.prove.stores.domains import (
    DomainOutage,
    DomainQuery,
    DomainResult,
    any_member,
    domains_for,
    judge_store,
    layout_for,
    pinned_domains,
)

#: The solver confirms a proof for this many more domains than the rules need. The search covers every number.
_SPARE_DOMAINS = 2


class DomainAvailability(CrossCheck):
    """Judges the stores of one topology under one `outage`. Methods raise `ReplayError` if the solver disagrees."""

    def __init__(self, topology: Topology, outage: DomainOutage, engines: Engines, queries: Queries) -> None:
        super().__init__(engines, queries)
        self.outage = outage
        #: The conditions under which the stores so far survive.
        self.assumed: set[str] = set()
        self._clusters = topology.clusters
        self._results: dict[Hashable, DomainResult] = {}
        self._confirmed: set[DomainQuery] = set()

    def result(self, held: ClusterStore) -> DomainResult:
        """Return whether a store survives."""
        kind, cluster = held.kind, self._clusters[held.cluster]
        if kind not in self._results:
            result = self._results[kind] = judge_store(cluster, held.store, self.outage)
            self.assumed.update(result.assumed)
            if (query := result.query) is not None and query not in self._confirmed:
                self._confirmed.add(query)
                self._ask(phrase("in-stores-of", cluster=cluster.name), lambda: self._solver_agrees(query))
        return self._results[kind]

    def members_store(self, number: int, members: Collection[str] = ()) -> ClusterStore:
        """Return a stand-in store that stops when all `members` of a cluster fail. The default is every member."""
        cluster = self._clusters[number]
        return ClusterStore(number, any_member(cluster, members or [member.name for member in cluster.members]))

    def pinned_to(self, number: int, kind: DomainKind) -> frozenset[str] | None:
        """Return the domains that a cluster may use, or None if some member may use any."""
        cluster = self._clusters[number]
        allowed = pinned_domains(cluster, kind)
        return frozenset[str]().union(*allowed.values()) if len(allowed) == len(cluster.members) else None

    def may_hit_all(self, numbers: Collection[int]) -> bool:
        """Return False if some clusters are pinned to so many separate domains that one outage cannot hit all."""
        kinds: dict[str, tuple[DomainKind, ...]] = {"machines": ("machine", "zone"), "zones": ("zone",)}
        for kind in kinds.get(self.outage.key, ()):
            separate: list[frozenset[str]] = []
            for domains in (self.pinned_to(number, kind) for number in numbers):
                if domains and all(map(domains.isdisjoint, separate)):
                    separate.append(domains)
            if len(separate) > self.outage.failures:
                return False
        return True

    def _solver_agrees(self, query: DomainQuery) -> bool:
        if (layout := layout_for(query)) is not None:
            return self._open(query.script(layout.domains)).find() is not None
        needed = domains_for(query.sizes, query.outer) or query.outer.fewest
        return self._open(query.script(needed + _SPARE_DOMAINS)).find() is None
