"""Searches the orders in which the copies of one message can arrive over ``deduplicated`` links.

A broker accepts every copy from a plain link. It accepts a copy from a deduplicated link only if that is its first. For
example, ``c`` has a deduplicated link from ``a`` and a plain link from ``b``. It accepts two copies if the one from
``a`` comes first, and otherwise one.

A *station* is a broker's record of one message under one topic. A link that ``forgets`` sends a new message, which has
its own stations. The picks of one copy in one group have a station too (see `nodes`).

Each search tries one order. If that fails, it takes a dropped copy and tries two cases: the copy comes first at its
station, or it is never accepted. It abandons a case that would fail even if all the undecided copies were accepted.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple, TypeAlias

from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.search.nodes import Node, has_choice, nodes_from, with_picks
from momlint.analysers.bridged.search.states import Group, Junction, Move, Path, StateGraph
from momlint.analysers.bridged.search.topic_class import BrokerTopic, Rewritten, Step

#: The most cases of one search, and the most partial paths.
MAX_CASES, _MAX_PATHS = 5_000, 200_000
#: The spot of a pick node.
_NOWHERE: BrokerTopic = (-1, Rewritten())

#: The accepted nodes in order of arrival, each with its sender and its step. The published message has neither.
Order: TypeAlias = dict[int, tuple[int, Step] | None]


class _Case(NamedTuple):
    """The orders that accept none of `excluded`, and in which each station of `first` starts with one of its nodes."""

    first: Mapping[int, Collection[int]]
    excluded: frozenset[int] = frozenset()


class Drop(NamedTuple):
    """The step of a copy that its receiver drops, and the path of the copy that came first."""

    dropped: Step
    earlier: Path


class Orders:
    """The orders for the message at state `start` of a graph whose states have some `spots`. Raises `TooLarge`.

    `graph`, `spots` and `stations` describe the `nodes` by their number. Node 0 is the published message.

    Unless it `has_picks`, a copy takes every link of a choice. That is exact for a question about a single path.
    """

    def __init__(
        self,
        net: BridgedNetwork,
        graph: StateGraph,
        spots: Sequence[BrokerTopic],
        start: int = 0,
        *,
        has_picks: bool = False,
    ) -> None:
        self._net, self._states, self._has_picks = net, (graph, spots, start), has_picks
        self.nodes, self.graph = nodes_from(net, graph, start)
        if has_picks:
            self.nodes, self.graph = with_picks(net, self.nodes, self.graph)
        self.spots = [_NOWHERE if node.group else spots[node.state] for node in self.nodes]
        numbers: dict[Hashable, int] = {}
        self.stations = [numbers.setdefault(_station(node, spots), len(numbers)) for node in self.nodes]
        self._deduplicating = {self.stations[number] for number, node in enumerate(self.nodes) if node.is_droppable}
        self._every_order = _Case({self.stations[0]: (0,)})
        self._avoiding: dict[Hashable, Order | None] = {}

    @cached_property
    def with_picks(self) -> Orders:
        """Return the orders in which each copy takes one alternative of each choice. Raises `TooLarge`."""
        if self._has_picks or not has_choice(self._net, self.graph):
            return self
        return Orders(self._net, *self._states, has_picks=True)

    def accepting(self, *groups: Sequence[int]) -> Order | None:
        """Return the start of an order that accepts a node of each group, or None.

        A group holds nodes that are accepted only as the first of their station.
        """
        first: dict[int, frozenset[int]] = {}
        for group in ((0,), *groups, *self._only_senders(groups)):
            station = self.stations[group[0]]
            first[station] = first.get(station, frozenset(group)).intersection(group)
            if not first[station]:
                return None
        cases = [_Case(first)]
        for case in _until_empty(cases):
            order, dropped = self._deliver(case, drops=True)
            if all(not order.keys().isdisjoint(group) for group in groups):
                return order
            possible, _ = self._deliver(case, drops=False)
            goals = [possible.keys() & nodes for nodes in case.first.values()]
            if all(goals):
                needed = {node for nodes in goals for node in _ancestry(possible, min(nodes))}
                cases += self._split(case, next((node for node in dropped if node in needed), dropped[0]))
        return None

    def _only_senders(self, groups: Iterable[Sequence[int]]) -> Iterator[tuple[int]]:
        """Yield the droppable nodes without which no copy gets to some groups. This refutes most rivals at once."""
        for group in groups:
            sender = self.nodes[group[0]].sender if len(group) == 1 else None
            while sender is not None:
                if self.nodes[sender].is_droppable:
                    yield (sender,)
                sender = self.nodes[sender].sender

    def all_orders(self) -> Iterator[Order]:
        """Yield the starts of enough orders to have every combination of first copies."""
        cases = [self._every_order]
        for case in _until_empty(cases):
            order, dropped = self._deliver(case, drops=True)
            if dropped:
                cases += self._split(case, dropped[0])
            else:
                yield order

    def missing(self, spots: Iterable[BrokerTopic]) -> Order | None:
        """Return a complete order of `with_picks` in which the message reaches none of some spots, or None."""
        if self.with_picks is not self:
            return self.with_picks.missing(spots)
        targets = frozenset(self._nodes_at(spots))
        if 0 in targets:
            return None
        # Only the senders of the targets matter, so the leaves of the same hubs share one search.
        senders = frozenset(sender for target in targets for sender in self._senders[target])
        if senders not in self._avoiding:
            self._avoiding[senders] = self._avoid(targets)
        return self._avoiding[senders]

    def cause(self, spots: Sequence[BrokerTopic]) -> Drop:
        """Return the last copy that the `missing` order drops on a path to some spots.

        That order must exist, and all picks must leave a path.
        """
        if self.with_picks is not self:
            return self.with_picks.cause(spots)
        order = self.missing(spots)
        assert order is not None
        earliest = {self.stations[node]: node for node in reversed(order)}
        picks = {self.stations[node]: (node,) for node in order if self.nodes[node].group}
        undropped, _ = self._deliver(_Case(picks), drops=False)
        for node in _ancestry(undropped, min(undropped.keys() & self._nodes_at(spots))):
            arrival, station = undropped[node], self.stations[node]
            if arrival and self.nodes[node].is_droppable and node not in order and station in earliest:
                path = [step for step in _ancestry(order, earliest[station]) if not self.nodes[step].group]
                return Drop(arrival[1], tuple(step for _, step in filter(None, map(order.get, reversed(path)))))
        raise AssertionError("an order leaves a path only where it drops a copy")

    def shortest_path(self, spots: Iterable[BrokerTopic]) -> Path | None:
        """Return the path with the fewest hops to one of some spots in any order, or None if no order has one."""
        targets = {*self._nodes_at(spots)}
        # A path records only the stations to which an earlier candidate has returned.
        recorded = {self.stations[0]}
        while (moves := self._shortest_walk(targets, recorded)) is not None:
            visited, repeated = set(), set()
            for move in moves:
                station = self.stations[move.target]
                if station in visited and self.nodes[move.target].is_droppable:
                    repeated.add(station)
                visited.add(station)
            if not repeated:
                return tuple(move.passed for move in moves)
            recorded |= repeated
        return None

    def _shortest_walk(self, targets: Collection[int], recorded: set[int]) -> tuple[Move, ...] | None:
        """Return the moves with the fewest hops to a target, if only the `recorded` stations drop copies."""
        net = self._net
        untaken: dict[frozenset[int], dict[Junction, list[Move]]] = defaultdict(dict)
        waiting: deque[tuple[int, frozenset[int], tuple[Move, ...]]] = deque([(0, frozenset(), ())])
        for _ in range(_MAX_PATHS):
            if not waiting:
                return None
            node, visited, moves = waiting.popleft()
            if node in targets:
                return moves
            if self.stations[node] in recorded:
                visited |= {self.stations[node]}
            for move in self.graph.take_moves(node, untaken[visited]):
                if not (self.nodes[move.target].is_droppable and self.stations[move.target] in visited):
                    add = waiting.append if net.is_hop(net.arcs[move.passed.arc]) else waiting.appendleft
                    add((move.target, visited, (*moves, move)))
        raise TooLarge

    def _avoid(self, targets: frozenset[int]) -> Order | None:
        depriving = (number for number, node in enumerate(self.nodes) if node.deprives)
        cases = [self._every_order._replace(excluded=targets.union(depriving))]
        for case in map(self._narrowed, _until_empty(cases)):
            if case is None:
                continue
            order, dropped = self._deliver(case, drops=True)
            if not self._unfinished(order):
                return order
            cases += self._split(case, self._next_split(case, order, dropped))
        return None

    def _next_split(self, case: _Case, order: Order, dropped: Sequence[int]) -> int:
        """Return a dropped node of an incomplete order. Skip the picks that give no awaited station its first copy."""
        if not self._has_picks:
            return dropped[0]
        awaited = {self.stations[node] for node in case.excluded}.union(case.first)
        awaited.difference_update(self.stations[node] for node in order)
        possible, _ = self._deliver(case, drops=False)
        needed = {
            ancestor for node in possible if self.stations[node] in awaited for ancestor in _ancestry(possible, node)
        }
        return next((node for node in dropped if node in needed), dropped[0])

    def _narrowed(self, case: _Case) -> _Case | None:
        """Also exclude the nodes that must lead to an excluded one. Return None if the published message does."""
        while True:
            possible, _ = self._deliver(case, drops=False)
            unfinished = self._unfinished(possible)
            if 0 in unfinished or any(possible.keys().isdisjoint(nodes) for nodes in case.first.values()):
                return None
            if not unfinished:
                return case
            case = case._replace(excluded=case.excluded | unfinished)

    def _unfinished(self, order: Order) -> set[int]:
        """Return nodes that lead to a copy which an order neither accepts nor can drop. A complete order has none."""
        accepted_at = Counter(self.stations[node] for node in order)
        unfinished: set[int] = set()

        def is_pending(node: int) -> bool:
            if self.nodes[node].is_droppable:
                return not accepted_at[self.stations[node]]
            return node not in order or node in unfinished

        pending: dict[Junction, list[Move]] = {}
        for node in reversed(order):
            junction, barred = self.graph.junctions[node], self.graph.barred[node]
            if junction not in pending:
                pending[junction] = [move for move in junction.moves if is_pending(move.target)]
            if any(move.group != barred for move in pending[junction]):
                unfinished.add(node)
                accepted_at[self.stations[node]] -= 1
        return unfinished

    def _split(self, case: _Case, node: int) -> list[_Case]:
        """Return the cases in which a droppable node is never accepted, and in which it comes first."""
        return [
            case._replace(excluded=case.excluded | {node}),
            case._replace(first={**case.first, self.stations[node]: (node,)}),
        ]

    def _deliver(self, case: _Case, *, drops: bool) -> tuple[Order, list[int]]:
        """Return the start of one order of a case, and the nodes that it drops although the case allows them.

        Without `drops`, those nodes are accepted too. The result then has the nodes of all orders of the case.
        """
        order: Order = {0: None}
        dropped: list[int] = []
        seen = {self.stations[0]}
        untaken: dict[Junction, list[Move]] = {}
        arriving = deque((0, move) for move in self.graph.take_moves(0, untaken))
        # A plain copy is `held` until the first copy that the case demands has arrived. Elsewhere it comes as `late` as
        # possible, because that gives the most duplicates.
        held: dict[int, list[tuple[int, Move]]] = defaultdict(list)
        late: deque[tuple[int, Move]] = deque()
        while arriving or late:
            may_wait = drops and bool(arriving)
            sender, move = (arriving or late).popleft()
            node = move.target
            station, is_droppable = self.stations[node], self.nodes[node].is_droppable
            may_be_first = station not in case.first or node in case.first[station]
            if node in order or node in case.excluded or (is_droppable and not may_be_first):
                continue
            if station in seen and is_droppable and drops:
                dropped.append(node)
            elif station not in seen and not may_be_first:
                held[station].append((sender, move))
            elif station not in seen and station in self._deduplicating and may_wait and not is_droppable:
                add = late.appendleft if self.graph.junctions[node].moves else late.append
                add((sender, move))
            else:
                order[node] = sender, move.passed
                seen.add(station)
                arriving += held.pop(station, ())
                arriving += ((node, onward) for onward in self.graph.take_moves(node, untaken))
        return order, dropped

    def _nodes_at(self, spots: Iterable[BrokerTopic]) -> list[int]:
        return [node for spot in spots for node in self._by_spot.get(spot, ())]

    @cached_property
    def _by_spot(self) -> dict[BrokerTopic, list[int]]:
        by_spot = defaultdict(list)
        for node, spot in enumerate(self.spots):
            by_spot[spot].append(node)
        return by_spot

    @cached_property
    def _senders(self) -> dict[int, list[tuple[Junction, Group]]]:
        """Return the junctions that lead to each node, each with the move's group if that bars any sender."""
        senders = defaultdict(list)
        for junction in dict.fromkeys(self.graph.junctions):
            for move in junction.moves:
                senders[move.target].append((junction, move.group if move.group in junction.sizes else None))
        return senders


def _station(node: Node, spots: Sequence[BrokerTopic]) -> Hashable:
    return (node.sender, node.group) if node.group else (spots[node.state], node.message)


def _until_empty(cases: list[_Case]) -> Iterator[_Case]:
    """Pop the cases of a stack that the caller refills. Raises `TooLarge`."""
    for _ in range(MAX_CASES):
        if not cases:
            return
        yield cases.pop()
    raise TooLarge


def _ancestry(order: Order, node: int) -> Iterator[int]:
    """Yield the nodes on the path to a node, backwards and without the published message."""
    while (arrival := order[node]) is not None:
        yield node
        node = arrival[0]
