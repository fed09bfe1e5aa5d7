"""Searches one of several tolerated failures that differ only in the names of their brokers.

An *edge* is a broker that forwards nothing for others, such as a shop. Two edges are *twins* if they have the same
links and clients, so that exchanging their names leaves the topology as it is.

With 1,000 twin shops, the loss of the first uplink of ``shop-1`` has the same effect as that of ``shop-2``, with the
names exchanged. Both failures have one *shape*: the first link of an edge of that kind. The caller searches the first
failure, and records its shape. It then skips the other 999, or gets their findings by exchanging the names.

No client or link moves to another broker when an edge or its link fails. So such a failure adds no loop or duplicate.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence
from functools import cached_property
from itertools import takewhile

from momlint.analysers.bridged.model.leaves import Numbering
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.model.scenarios import FailureUnit, Scenario, tolerance_of, tolerated
from momlint.analysers.bridged.model.twin_edges import TwinEdges
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.findings.verdict import Property, Trusted
from momlint.model.topology.resolved import Tolerate

#: Failures stand for each other in a topology whose `Outcomes.size` exceeds this.
TWINS_FROM = 10_000
#: A solver needs more than linear time for more failures than this. They are listed if few are left without twins.
_MANY_FAILURES, _FEW_SHAPES = 5_000, 48


class TwinFailures:
    """The failures of one search whose effect on some `requirements` is known."""

    def __init__(self, outcomes: Outcomes, requirements: Sequence[Requirement]) -> None:
        self._outcomes, self._net, self._requirements = outcomes, outcomes.net, requirements
        #: Knows the edges of the topology, and their links.
        self._leaves = outcomes.pruner.rim
        self._edges = TwinEdges(self._net, self._leaves, requirements)
        self._known: set[Hashable] = set()

    def add(self, scenario: Scenario) -> None:
        """Record a failure that has left no requirement undecided, and whose twins need no further finding."""
        if (shape := self._shape(scenario)) is not None:
            self._known.add(shape)

    def try_to_skip(self, scenario: Scenario) -> bool:
        """Skip a failure if a recorded one stands for it. Note that the proof then relies on twins, and return True."""
        if not self._known or self._shape(scenario) not in self._known:
            return False
        self._outcomes.applied["twin failures"] += 1
        self._outcomes.cross_check.relies_on(Trusted.REDUCED_NETWORK, [Property.FAULT_TOLERANCE])
        return True

    def are_few(self) -> bool:
        """Return whether the tolerated failures are many, but a few of them stand for all."""
        cases = (self._net.topology.tolerate or Tolerate()).cases
        if any(case.size > 1 for case in cases) or tolerance_of(self._net).failures <= _MANY_FAILURES:
            return False
        by_shape = self._single_failures
        return len(by_shape) + len(by_shape.get(None, ())) <= _FEW_SHAPES

    def others(self, scenario: Scenario) -> Iterator[tuple[Scenario, dict[int, int]]]:
        """Yield the twins of a single failure, each with the exchange of two edges that leads to it."""
        shape = self._shape(scenario) if len(scenario.failed) == 1 else None
        if shape is None:
            return
        edge, _ = self._owner(scenario.failed[0])
        # A finding names the first lost route. If twins send to each other, the renamed route may not be the first.
        if edge is None or self._has_routes_to_twins(edge):
            return
        for twin in self._single_failures[shape]:
            other, _ = self._owner(twin.failed[0])
            if other is not None and other != edge:
                yield twin, {edge: other, other: edge}

    def _has_routes_to_twins(self, edge: int) -> bool:
        published = (requirement for requirement in self._requirements if edge in requirement.publishers)
        return any(subscriber.broker == edge for requirement in published for subscriber in requirement.subscribers)

    @cached_property
    def _single_failures(self) -> dict[Hashable, list[Scenario]]:
        by_shape = defaultdict(list)
        for scenario in takewhile(lambda scenario: len(scenario.failed) == 1, tolerated(self._net)):
            by_shape[self._shape(scenario)].append(scenario)
        return by_shape

    @property
    def _applies(self) -> bool:
        return self._outcomes.size > TWINS_FROM and self._edges.are_comparable

    def _shape(self, scenario: Scenario) -> Hashable | None:
        """Return a key that failures share if they differ only in twins, or None if this one stands for no other."""
        # A failure group may contain only one of two twins, and an exchange would then change the group.
        if any(unit.kind == "group" for unit in scenario.failed) or not self._applies:
            return None
        edges, parts = Numbering[int](), list[Hashable]()
        for unit in scenario.failed:
            edge, position = self._owner(unit)
            if edge is None or self._edges.kind(edge) is None:
                parts.append((unit.connections, unit.brokers))
            else:
                parts.append((edges[edge], self._edges.kind(edge), position))
        return tuple(parts) if edges else None

    def _owner(self, unit: FailureUnit) -> tuple[int | None, int | None]:
        """Return the edge that a unit is or belongs to, and the position of a connection among its arcs."""
        if unit.kind == "broker":
            return unit.brokers[0], None
        return self._connections.get(unit.connections[0], (None, None))

    @cached_property
    def _connections(self) -> dict[str, tuple[int, int]]:
        connections: dict[str, tuple[int, int]] = {}
        for edge in filter(self._edges.may_have_twins, sorted(self._leaves.edges)):
            for position, arc in enumerate(self._leaves.arcs_of(edge)):
                connections.setdefault(arc.wire, (edge, position))
        return connections
