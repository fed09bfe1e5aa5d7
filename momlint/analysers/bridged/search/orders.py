"""Searches the orders in which the copies of one message can arrive over ``deduplicated`` links.

A broker accepts every copy from a plain link. It accepts a copy from a deduplicated link only if that is its first. For
example, ``c`` has a deduplicated link from ``a`` and a plain link from ``b``. It accepts two copies if the one from
``a`` comes first, and otherwise one.

A *node* is a copy that would exist if no broker dropped any. A *station* is a broker's record of one message under one
topic. A link that ``forgets`` sends a new message, which has its own stations.

Each search tries one order. If that fails, it takes a dropped copy and tries two cases: the copy comes first at its
station, or it is never accepted. It abandons a case that would fail even if all the undecided copies were accepted.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple, TypeAlias

from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.form import Relay
from momlint.analysers.bridged.search.states import Group, Junction, Move, Path, Spot, StateGraph
from momlint.analysers.bridged.search.topic_class import Passed

#: The most cases of one search, and the most partial paths.
MAX_CASES, _MAX_PATHS = 5_000, 200_000

#: The accepted nodes in order of arrival, each with its sender and its step. The published message has neither.
Order: TypeAlias = dict[int, tuple[int, Passed] | None]


class Node(NamedTuple):
    """A state of the plain search, as a copy of the message that begins at the state `message`."""

    state: int
    message: int
    #: Whether it arrives over a deduplicated link.
    is_droppable: bool = False
    #: Whether it is the published message, or a new one from a link that forgets.
    is_original: bool = False


class _Case(NamedTuple):
    """The orders that accept none of `excluded`, and in which each station of `first` starts with one of its nodes."""

    first: Mapping[int, Collection[int]]
    excluded: frozenset[int] = frozenset()


class Drop(NamedTuple):
    """The step of a copy that its receiver drops, and the path of the copy that came first."""

    dropped: Passed
    earlier: Path


class Orders:
    """The orders for the message at state `start` of a graph whose states have some `spots`. Raises `TooLarge`.

    `graph`, `spots` and `stations` describe the `nodes` by their number. Node 0 is the published message.
    """

    def __init__(self, relay: Relay, graph: StateGraph, spots: Sequence[Spot], start: int = 0) -> None:
        self._relay = relay
        self.nodes, self.graph = _nodes_from(relay, graph, start)
        self.spots = [spots[node.state] for node in self.nodes]
        numbers: dict[tuple[Spot, int], int] = {}
        self.stations = [numbers.setdefault((spots[node.state], node.message), len(numbers)) for node in self.nodes]
        self._deduplicating = {self.stations[number] for number, node in enumerate(self.nodes) if node.is_droppable}
        self._every_order = _Case({self.stations[0]: (0,)})
        self._avoiding: dict[Hashable, Order | None] = {}

    def accepting(self, *groups: Sequence[int]) -> Order | None:
        """Return the start of an order that accepts a node of each group, or None.

        A group holds nodes that are accepted only as the first of their station. Each group has its own station.
        """
        first = {self.stations[group[0]]: frozenset(group) for group in groups}
        if 0 not in first.setdefault(self.stations[0], frozenset([0])):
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

    def all_orders(self) -> Iterator[Order]:
        """Yield the starts of enough orders to have every combination of first copies."""
        cases = [self._every_order]
        for case in _until_empty(cases):
            order, dropped = self._deliver(case, drops=True)
            if dropped:
                cases += self._split(case, dropped[0])
            else:
                yield order

    def missing(self, spots: Iterable[Spot]) -> Order | None:
        """Return a complete order in which the message reaches none of some spots, or None."""
        targets = frozenset(self._nodes_at(spots))
        if 0 in targets:
            return None
        # Only the senders of the targets matter, so the leaves of the same hubs share one search.
        senders = frozenset(sender for target in targets for sender in self._senders[target])
        key = targets if self._relay.has_choices else senders
        if key not in self._avoiding:
            self._avoiding[key] = self._avoid(targets)
        return self._avoiding[key]

    def cause(self, order: Order, spots: Iterable[Spot]) -> Drop | None:
        """Return the last copy that an order drops on a path to some spots, or None if only a fork diverts it."""
        earliest = {self.stations[node]: node for node in reversed(order)}
        undropped, _ = self._deliver(_Case({}), drops=False)
        for node in _ancestry(undropped, min(self._nodes_at(spots))):
            arrival, station = undropped[node], self.stations[node]
            if arrival and self.nodes[node].is_droppable and node not in order and station in earliest:
                arrivals = [order[earlier] for earlier in _ancestry(order, earliest[station])]
                return Drop(arrival[1], tuple(step for _, step in filter(None, reversed(arrivals))))
        return None

    def shortest_path(self, spots: Iterable[Spot]) -> Path | None:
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
        relay = self._relay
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
            for move in self.graph.new_moves(node, untaken[visited]):
                if not (self.nodes[move.target].is_droppable and self.stations[move.target] in visited):
                    add = waiting.append if relay.is_hop(relay.arcs[move.passed.arc]) else waiting.appendleft
                    add((move.target, visited, (*moves, move)))
        raise TooLarge

    def _avoid(self, targets: frozenset[int]) -> Order | None:
        cases = [self._every_order._replace(excluded=targets)]
        for case in map(self._narrowed, _until_empty(cases)):
            if case is None:
                continue
            order, dropped = self._deliver(case, drops=True)
            if not self._unfinished(order):
                return order
            cases += self._split(case, dropped[0])
        return None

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
            if self._must_use(move.passed.arc for move in pending[junction] if move.group != barred):
                unfinished.add(node)
                accepted_at[self.stations[node]] -= 1
        return unfinished

    def _must_use(self, arcs: Iterable[int]) -> bool:
        """Return whether a broker sends a copy over one of some arcs, whatever it chooses at its forks."""
        forks = self._relay.forks.of_arc if self._relay.has_choices else {}
        offered = set()
        for arc in arcs:
            if arc not in forks:
                return True
            offered.add(arc)
            if not (forks[arc].optional or any(map(offered.isdisjoint, forks[arc].alternatives))):
                return True
        return False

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
        arriving = deque((0, move) for move in self.graph.new_moves(0, untaken))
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
                arriving += ((node, onward) for onward in self.graph.new_moves(node, untaken))
        return order, dropped

    def _nodes_at(self, spots: Iterable[Spot]) -> list[int]:
        return [node for spot in spots for node in self._by_spot.get(spot, ())]

    @cached_property
    def _by_spot(self) -> dict[Spot, list[int]]:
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


def _nodes_from(relay: Relay, states: StateGraph, start: int) -> tuple[list[Node], StateGraph]:
    """Return the nodes that the message at a state reaches, in breadth-first order, and their graph."""
    nodes, graph = [Node(start, start, is_original=True)], StateGraph()
    numbers = {nodes[0]: 0}
    junctions: dict[tuple[Junction, int], Junction] = defaultdict(Junction)
    untaken: dict[int, dict[Junction, list[Move]]] = defaultdict(dict)
    for state, message, _, _ in nodes:
        junction = junctions[states.junctions[state], message]
        graph.add_state(junction, states.barred[state])
        for rank, step, target, group in states.new_moves(state, untaken[message]):
            arc = relay.arcs[step.arc]
            is_new = arc.forgets and not arc.is_client
            node = Node(target, target if is_new else message, arc.deduplicated, is_new)
            if node not in numbers:
                numbers[node] = len(nodes)
                nodes.append(node)
            junction.moves.append(Move(rank, step, numbers[node], group))
    return nodes, graph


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
