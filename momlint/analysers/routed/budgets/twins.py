"""Find the leaves that differ only in name, so that their routes share one measurement.

Suppose that edge-1 to edge-30 carry no transit and have the same two uplinks. Exchanging edge-1 and edge-9, with their
links, maps each scenario and each path to an equivalent one. Their routes therefore have the same lengths, whatever
their topics are. A topic from all of them to all of them needs one measurement instead of 870.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from itertools import accumulate, product
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.traits import IRRELEVANT_OF_BROKERS, IRRELEVANT_OF_LINKS, all_fields_except, failure_sets
from momlint.model.topology.resolved import Broker, Link
from momlint.model.topology.takeover import ROLES, targets_of

if TYPE_CHECKING:
    from momlint.analysers.routed.budgets.model import BudgetModel, Route

_broker_traits = all_fields_except(Broker, IRRELEVANT_OF_BROKERS)
_link_traits = all_fields_except(
    Link,
    {
        **IRRELEVANT_OF_LINKS,
        "the comparison has the neighbour, and the side of the leaf": ("tail", "head"),
        "it names a bridge, and each routed link fails by itself": ("connection",),
    },
)


class TwinRoutes(NamedTuple):
    """The `size` routes from some twins to some twins. They all have the lengths of the route `measured`.

    A route from a broker to itself forms a group of its own.
    """

    sources: Sequence[int]
    dests: Sequence[int]
    size: int
    measured: Route


class Twins:
    """The classes of twin leaves. Each other broker is alone in its class."""

    def __init__(self, model: BudgetModel) -> None:
        self._class_of = classes_of(model)
        self._measured: dict[tuple[int, int], Route] = {}
        #: The number of each broker, and those of its links.
        self._numbers = [[broker] for broker in range(len(model.hops))]
        for index, link in enumerate(model.topology.links):
            self._numbers[link.tail].append(index)
            self._numbers[link.head].append(index)
        #: Whether a route has taken the lengths of another.
        self.is_used = False

    def grouped(self, publishers: Sequence[int], subscribers: Sequence[int]) -> Iterator[TwinRoutes]:
        """Divide the routes of a topic into groups with equal lengths."""
        for sources, dests in product(self._by_class(publishers), self._by_class(subscribers)):
            classes = self._class_of[sources[0]], self._class_of[dests[0]]
            size = len(sources) * len(dests)
            if classes[0] == classes[1]:
                for broker in sorted(set(sources).intersection(dests)):
                    yield TwinRoutes([broker], [broker], 1, (broker, broker))
                    size -= 1
            if size:
                first = next(_routes(sources[:2], dests[:2]))
                measured = self._measured.setdefault(classes, first)
                self.is_used |= size > 1 or measured != first
                yield TwinRoutes(sources, dests, size, measured)

    def examples(self, group: TwinRoutes) -> list[Route]:
        """Return the routes of a group that a finding may show, because they or their failures may come first."""
        return list(_routes(self._leading(group.sources), self._leading(group.dests))) or [group.measured]

    def _by_class(self, brokers: Iterable[int]) -> Iterable[list[int]]:
        members = defaultdict(list)
        for broker in brokers:
            members[self._class_of[broker]].append(broker)
        return members.values()

    def _leading(self, twins: Sequence[int]) -> list[int]:
        """Drop each twin that follows the first two in the brokers and links. One of them may be at the other end."""
        leading = list(twins[:2])
        for twin in twins[2:]:
            numbers = zip(self._numbers[twin], self._numbers[twins[0]], self._numbers[twins[1]], strict=True)
            if any(own < max(first, second) for own, first, second in numbers):
                leading.append(twin)
        return leading


def _routes(sources: Sequence[int], dests: Sequence[int]) -> Iterator[Route]:
    return ((source, dest) for source, dest in product(sources, dests) if source != dest)


def classes_of(model: BudgetModel) -> list[int]:
    """Return the first twin of each broker, which may be itself."""
    classes = list(range(len(model.hops)))
    first_with: dict[tuple[Hashable, ...], int] = {}
    for leaf, traits in _traits(model).items():
        classes[leaf] = first_with.setdefault(tuple(traits), leaf)
    return classes


def _traits(model: BudgetModel) -> dict[int, list[Hashable]]:
    """Describe each leaf, unless it is a failover target or at one end of the hop of a static route."""
    topology = model.topology
    unique = {broker for targets in topology.takeover.values() for broker in targets.brokers}
    for row in topology.table_rows:
        unique.update((row.location, row.via))
    link_sets, broker_sets = failure_sets(topology)
    unprotected = topology.unprotected
    # A tie between a direct link and a path through a neighbour goes to the broker that comes first.
    forwarders_before = list(accumulate(not stub for stub in model.is_stub))
    traits: dict[int, list[Hashable]] = {}
    for index, broker in enumerate(topology.brokers):
        if model.is_stub[index] and index not in unique:
            targets = tuple(targets_of(topology.takeover, index, role) for role in ROLES)
            static = frozenset(
                (location, tuple(model.static_hops(location, index)), tuple(model.edge_hops(location, index)))
                for location in model.static_routes.get(index, ())
            )
            failures = broker_sets[index], index in unprotected
            traits[index] = [_broker_traits(broker), forwarders_before[index], failures, targets, static]
    for index, link in enumerate(topology.links):
        for end, neighbour, side in ((link.tail, link.head, "tail"), (link.head, link.tail, "head")):
            if end in traits:
                traits[end].append((side, neighbour, _link_traits(link), link_sets[index]))
    return traits
