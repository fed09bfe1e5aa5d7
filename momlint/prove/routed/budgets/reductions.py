"""Spares the search for the longest paths some failures (`Bypasses`) and some routes (`Twins`).

A bypass bounds a route's length after a failure, without a search for its new shortest path. Suppose that a → b → c → d
is a shortest path, and that a → x → c is a *bypass* of the broker b. If only b fails, then a → x → c → d still works,
and the new shortest path is no longer than that. The same bypass serves every route that leads over a → b → c. This
needs a measure that is proportional to the cost, and brokers that take shortest paths.

*Twins* are leaves that differ only in name, so their routes share one measurement. Suppose that edge-1 to edge-30 carry
no transit and have the same two uplinks. Exchanging edge-1 and edge-9, with their links, maps each scenario and each
path to an equivalent one. Their routes therefore have the same lengths, whatever their topics are. A topic from all of
them to all of them needs one measurement instead of 870.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from heapq import heappop, heappush
from itertools import accumulate, pairwise, product
from typing import TYPE_CHECKING, NamedTuple

from momlint.model.bridged.traits import IRRELEVANT_OF_BROKERS, IRRELEVANT_OF_LINKS, all_fields_except, failure_sets
from momlint.model.routed.budgets import Arc, BoundRow, BudgetModel, Measure
from momlint.model.topology.resolved import Broker, Link
from momlint.model.topology.takeover import ROLES, targets_of

if TYPE_CHECKING:
    from momlint.model.routed.budgets import Route

_broker_traits = all_fields_except(Broker, IRRELEVANT_OF_BROKERS)
_link_traits = all_fields_except(
    Link,
    {
        **IRRELEVANT_OF_LINKS,
        "the comparison has the neighbour, and the side of the leaf": ("tail", "head"),
        "it names a bridge, and each routed link fails by itself": ("connection",),
    },
)


class Bypasses:
    """The bypasses of one measure, given the colours that fail each link and broker. They add their steps to `rows`.

    A set of colours (failure scenarios) is an integer with one bit for each. A row (a, b, c) claims to the solver that
    a ≥ b + c.
    """

    def __init__(
        self,
        model: BudgetModel,
        measure: Measure,
        failing_link: Mapping[int, int],
        failing_broker: Mapping[int, int],
        rows: set[BoundRow],
    ) -> None:
        self._model = model
        self._measure = measure
        self._failing_link = failing_link
        self._failing_broker = failing_broker
        self._rows = rows
        self._known: dict[_Gap, _Bypass | None] = {}
        self._has_proportion_rows = False

    def unproved(self, path: Sequence[Arc], limit: int, colours: int) -> int:
        """Return those of some colours in which neither a path nor one bypass keeps its route within `limit`.

        Both ends of the path must work in the `colours`. The rows witness the limit in those that are not returned.
        """
        if not path:
            return colours
        if not self._has_proportion_rows:
            self._add_proportion_rows()
        start = self._model.start(self._measure, path[0].tail)
        length = self._length(path)
        room = limit - start - length
        if room < 0:
            return colours
        unproved = failing_earlier = longest = 0
        for gap, failing in self._gaps(path, colours):
            if gap not in self._known:
                self._known[gap] = self._bypass(gap)
            bypass = self._known[gap]
            if bypass is None or bypass.length > room:
                unproved |= failing
            else:
                # One bypass is not enough in a colour that also fails an earlier gap, or the bypass itself.
                unproved |= failing & (failing_earlier | bypass.failing)
                longest = max(longest, bypass.length)
            failing_earlier |= failing
        self._rows.update([(length + longest, longest, length), (limit, start, length + longest)])
        return unproved

    def _add_proportion_rows(self) -> None:
        """Let the solver check that each arc has the same ratio of length to cost, on which every bound relies."""
        first = self._model.arcs[0]
        for arc in self._model.arcs:
            own, expected = arc.length(self._measure) * first.cost, first.length(self._measure) * arc.cost
            self._rows.update([(own, expected, 0), (expected, own, 0)])
        self._has_proportion_rows = True

    def _gaps(self, path: Sequence[Arc], colours: int) -> Iterator[tuple[_Gap, int]]:
        """Yield each link and inner broker of a path that fails in some of the `colours`, with those colours."""
        for arc in path:
            if failing := colours & self._failing_link.get(arc.link, 0):
                yield _Gap(arc.tail, arc.head, arc.link, None), failing
        for entering, leaving in pairwise(path):
            if failing := colours & self._failing_broker.get(entering.head, 0):
                yield _Gap(entering.tail, leaving.head, None, entering.head), failing

    def _bypass(self, gap: _Gap) -> _Bypass | None:
        arcs = self._way_round(gap)
        if arcs is None:
            return None
        failing = 0
        for arc in arcs:
            failing |= self._failing_link.get(arc.link, 0) | self._failing_broker.get(arc.head, 0)
        return _Bypass(self._length(arcs), failing)

    def _way_round(self, gap: _Gap) -> tuple[Arc, ...] | None:
        """Return a shortest path across a gap by Dijkstra's algorithm, or None if there is none."""
        model = self._model
        closed = {gap.broker}
        waiting: list[tuple[int, int, tuple[Arc, ...]]] = [(0, gap.start, ())]
        while waiting:
            cost, broker, arcs = heappop(waiting)
            if broker == gap.goal:
                return arcs
            if broker in closed:
                continue
            closed.add(broker)
            onward = model.transit_heads[broker]
            if model.is_stub[gap.goal]:
                onward = onward + [(gap.goal, arc) for arc in model.hops[broker].get(gap.goal, ())]
            for head, arc in onward:
                if head not in closed and arc.link != gap.link:
                    heappush(waiting, (cost + arc.cost, head, (*arcs, arc)))
        return None

    def _length(self, arcs: Sequence[Arc]) -> int:
        """Return the length of a path, and add its steps to the rows."""
        length = 0
        for arc in reversed(arcs):
            step = arc.length(self._measure)
            self._rows.add((length + step, step, length))
            length += step
        return length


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
                # All topics share the first route between two classes.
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


class _Gap(NamedTuple):
    """A failed `link` or `broker` between the brokers `start` and `goal` of a path. The other field is None."""

    start: int
    goal: int
    link: int | None
    broker: int | None


class _Bypass(NamedTuple):
    """The length of a way round a gap, and the colours that fail one of its links or brokers."""

    length: int
    failing: int


class TwinRoutes(NamedTuple):
    """The `size` routes from some twins to some twins. They all have the lengths of the route `measured`.

    A route from a broker to itself forms a group of its own.
    """

    sources: Sequence[int]
    dests: Sequence[int]
    size: int
    measured: Route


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
