"""Searches the orders in which the copies of one message can arrive over ``deduplicated`` links.

A broker accepts every copy from a plain link. It accepts a copy from a deduplicated link only if that is its first. For
example, ``c`` has a deduplicated link from ``a`` and a plain link from ``b``. It accepts two copies if the one from
``a`` comes first, and otherwise one.

- A *node* is a copy that would exist if no broker dropped any. In `nodes_from`, it takes every link of a choice.
- A *station* is a broker's record of one message under one topic. A link that ``forgets`` sends a new message, which
  has its own stations.
- `with_picks` turns each choice into a race. The copy goes to one *pick* node for each alternative. Those share a
  station, so only the first is accepted. The search of orders then covers the picks too.

Each search of `Orders` tries one order. If that fails, it takes a dropped copy and tries two cases: the copy comes
first at its station, or it is never accepted. It abandons a case that would fail even if all the undecided copies were
accepted. `meets_race` decides cheaply whether a topic class needs that search at all.

The module has four parts: `Orders`, the graphs that it searches (`nodes_from` and `with_picks`), the cycles of any
`StateGraph` (`find_cycles` and `components`), and `meets_race`. A *plain* link is one that is not deduplicated.
`momlint.model.bridged.topic_class` defines junctions, moves and groups.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple, TypeAlias

from momlint.base.components import strong_components
from momlint.base.errors import TooLarge
from momlint.model.bridged.families import arrival_group, departure_group
from momlint.model.bridged.forks import ChoiceGroup
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.topic_class import (
    BrokerTopic,
    Group,
    Junction,
    Move,
    Path,
    Rewritten,
    StateGraph,
    Step,
    TopicClass,
)

#: The most cases of one search, and the most partial paths.
MAX_CASES, _MAX_PATHS = 5_000, 200_000
#: The spot of a pick node.
_NOWHERE: BrokerTopic = (-1, Rewritten())

#: The accepted nodes in order of arrival, each with its sender and its step. The published message has neither.
Order: TypeAlias = dict[int, tuple[int, Step] | None]

#: The most pick nodes of one message.
MAX_PICKS = 5_000
#: The step to a pick node. It crosses no link.
_PICK = Step(-1, 0, Rewritten())

#: Once the searches for shortest cycles have visited this many states, each further component gets only one cycle.
_MAX_VISITS = 100_000


class _Case(NamedTuple):
    """The orders that accept none of `excluded`, and in which each station of `first` starts with one of its nodes."""

    #: The nodes that may come first, by the number of their station.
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
        #: The number of each node's station.
        self.stations = [numbers.setdefault(_station(node, spots), len(numbers)) for node in self.nodes]
        self._deduplicating = {self.stations[number] for number, node in enumerate(self.nodes) if node.is_droppable}
        self._every_order = _Case({self.stations[0]: (0,)})
        #: The results of `missing`, by the senders of the targets.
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
            # Split the case only if each station can still get its first copy. Prefer a node on the way to one.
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
        """Return the moves with the fewest hops to a target, if only the `recorded` stations drop copies.

        A step that is no hop goes to the front of the queue. `visited` holds the recorded stations on the path.
        """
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
        """Return a complete order that accepts none of the `targets`, or None.

        Delivery assumes that no fallback takes a message from a working link, so the order has no such pick either.
        """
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
        # Go backwards, so that the copies which a node sends are judged before it. An unfinished node does not count as
        # the first copy of its station.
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
    """Return a key for the station of a node. The picks of one sender in one group share a station."""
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


class Node(NamedTuple):
    """A state of the plain search, as a copy of the message that begins at the state `message`."""

    state: int
    message: int
    #: Whether it is accepted only as the first: it arrives over a deduplicated link, or it is a pick.
    is_droppable: bool = False
    #: Whether it is the published message, or a new one from a link that forgets.
    is_original: bool = False
    #: The only node that leads to it, if `with_picks` has given each sender a node of its own.
    sender: int | None = None
    #: For a pick, the group in which `sender` picks.
    group: ChoiceGroup | None = None
    #: Whether it is the pick of a fallback in place of a working link.
    deprives: bool = False


def nodes_from(net: BridgedNetwork, states: StateGraph, start: int) -> tuple[list[Node], StateGraph]:
    """Return the nodes that the message at a state reaches, in breadth-first order, and their graph."""
    nodes, graph = [Node(start, start, is_original=True)], StateGraph()
    numbers = {nodes[0]: 0}
    junctions: dict[tuple[Junction, int], Junction] = defaultdict(Junction)
    untaken: dict[int, dict[Junction, list[Move]]] = defaultdict(dict)
    for state, message, *_ in nodes:
        junction = junctions[states.junctions[state], message]
        graph.add_state(junction, states.barred[state])
        for rank, step, target, group in states.take_moves(state, untaken[message]):
            arc = net.arcs[step.arc]
            is_new = arc.forgets and not arc.is_client
            node = Node(target, target if is_new else message, arc.deduplicated, is_new)
            if node not in numbers:
                numbers[node] = len(nodes)
                nodes.append(node)
            junction.moves.append(Move(rank, step, numbers[node], group))
    return nodes, graph


def is_choice(net: BridgedNetwork, move: Move) -> bool:
    """Return whether a pick decides if a copy takes a move."""
    return move.passed.arc in net.forks.groups or bool(move.passed.unless)


def has_choice(net: BridgedNetwork, graph: StateGraph) -> bool:
    """Return whether a pick decides any move of a graph."""
    moves = (move for junction in set(graph.junctions) for move in junction.moves)
    return net.has_choices and any(is_choice(net, move) for move in moves)


def groups_of(net: BridgedNetwork, steps: Iterable[Step]) -> Mapping[int, ChoiceGroup]:
    """Return the group of each arc that a broker need not use, among some steps of one copy."""
    return net.forks.groups_with({step.arc: step.unless for step in steps if step.unless})


def split_by_group(net: BridgedNetwork, moves: Sequence[Move]) -> tuple[list[Move], dict[ChoiceGroup, list[Move]]]:
    """Split the moves of one copy into those that it always takes, and those of each group."""
    groups = groups_of(net, (move.passed for move in moves))
    always: list[Move] = []
    by_group: dict[ChoiceGroup, list[Move]] = defaultdict(list)
    for move in moves:
        if move.passed.arc in groups:
            by_group[groups[move.passed.arc]].append(move)
        else:
            always.append(move)
    return always, by_group


def only_moves_to(graph: StateGraph, is_kept: Callable[[int], bool]) -> StateGraph:
    """Return a graph with the same nodes, and only the moves to some of them."""
    narrowed = StateGraph()
    junctions: dict[Junction, Junction] = {}
    for junction, barred in zip(graph.junctions, graph.barred, strict=True):
        if junction not in junctions:
            junctions[junction] = Junction()
            junctions[junction].moves += (move for move in junction.moves if is_kept(move.target))
        narrowed.add_state(junctions[junction], barred)
    return narrowed


def with_picks(net: BridgedNetwork, nodes: Sequence[Node], graph: StateGraph) -> tuple[list[Node], StateGraph]:
    """Return the result of `nodes_from` with a pick node for each alternative of each copy. Raises `TooLarge`."""
    builder = _PickGraph(net, nodes, graph)
    return builder.nodes, builder.graph


class _PickGraph:
    """Copies a graph, and inserts the pick nodes."""

    def __init__(self, net: BridgedNetwork, nodes: Sequence[Node], graph: StateGraph) -> None:
        self.nodes, self.graph = [nodes[0]], StateGraph()
        self._net, self._given_nodes, self._given = net, nodes, graph
        junctions = set(graph.junctions)
        choosing = {junction for junction in junctions if any(is_choice(net, move) for move in junction.moves)}
        # The given nodes that get a separate copy for each sender.
        self._separate = _leading_to(choosing, nodes, graph)
        #: The junctions whose moves lead to other nodes for each sender.
        self._private = choosing.union(
            junction for junction in junctions if any(move.target in self._separate for move in junction.moves)
        )
        #: The number of each node, by the given node that it copies and, if that is separate, by its sender.
        self._numbers: dict[tuple[int, int | None], int] = {(0, None): 0}
        #: The given node that each node copies, and the given moves of each pick node.
        self._copied: dict[int, int] = {0: 0}
        self._picked: dict[int, list[Move]] = {}
        self._build()

    def _build(self) -> None:
        shared: dict[Junction, Junction] = defaultdict(Junction)
        untaken: dict[Junction, list[Move]] = {}
        for number, _ in enumerate(self.nodes):
            junction, barred = Junction(), None
            if number in self._picked:
                junction.moves += (self._redirected(move, number) for move in self._picked[number])
            elif self._given.junctions[given := self._copied[number]] in self._private:
                junction.moves += self._own_moves(number, self._given.take_moves(given, {}))
            else:
                junction, barred = shared[self._given.junctions[given]], self._given.barred[given]
                junction.moves += (self._redirected(move, number) for move in self._given.take_moves(given, untaken))
            self.graph.add_state(junction, barred)

    def _own_moves(self, sender: int, moves: Sequence[Move]) -> Iterator[Move]:
        """Yield the moves of a node. Those of a choice lead to pick nodes."""
        always, by_group = split_by_group(self._net, moves)
        yield from (self._redirected(move, sender) for move in always)
        state, message, *_ = self.nodes[sender]
        for group, offered in by_group.items():
            for picked, deprives in _alternatives(group, offered):
                if len(self._picked) == MAX_PICKS:
                    raise TooLarge
                self._picked[len(self.nodes)] = picked
                yield offered[0]._replace(passed=_PICK, target=len(self.nodes))
                pick = Node(state, message, is_droppable=True, sender=sender, group=group, deprives=deprives)
                self.nodes.append(pick)

    def _redirected(self, move: Move, sender: int) -> Move:
        """Return a given move, with the node that it leads to from `sender`."""
        key = move.target, sender if move.target in self._separate else None
        if key not in self._numbers:
            self._numbers[key] = len(self.nodes)
            self._copied[len(self.nodes)] = move.target
            self.nodes.append(self._given_nodes[move.target]._replace(sender=key[1]))
        return move._replace(target=self._numbers[key])


def _alternatives(group: ChoiceGroup, moves: Sequence[Move]) -> Iterator[tuple[list[Move], bool]]:
    """Yield the moves of each alternative, and whether it deprives a link. Those without moves count as one."""
    may_send_nothing = False
    for arcs in group.alternatives:
        deprives = arcs in group.depriving
        if picked := [move for move in moves if move.passed.arc in arcs]:
            yield picked, deprives
        elif not deprives:
            may_send_nothing = True
    if may_send_nothing:
        yield [], False


def _leading_to(choosing: set[Junction], nodes: Sequence[Node], graph: StateGraph) -> set[int]:
    """Return the nodes that may stand for several copies, and from which plain links lead to a choice.

    A broker picks for each copy, so each of these copies needs its own node. Three kinds of node need no second one:

    - A droppable node is accepted once at most.
    - The copies of a new message share no station, so each may take the same order and picks.
    - A node on a cycle of plain links has endless copies. That loop is reported, and they all pick alike.
    """

    def is_plain(node: int) -> bool:
        return not (nodes[node].is_droppable or nodes[node].is_original)

    ordered, successors = components(only_moves_to(graph, is_plain), range(len(nodes)))
    leading: set[int] = set()
    looping: set[int] = set()
    # The successors come first, so one pass is enough. A negative node is no copy (see `components`).
    for component in ordered:
        chooses = any(node >= 0 and graph.junctions[node] in choosing for node in component)
        if chooses or any(not leading.isdisjoint(successors[node]) for node in component):
            leading.update(component)
        if len(component) > 1:
            looping.update(component)
    return {node for node in leading - looping if node >= 0 and is_plain(node)}


def find_cycles(graph: StateGraph, states: Sequence[int]) -> tuple[list[Path], set[int]]:
    """Return a shortest cycle through each arc that is on a cycle of `states`, and all those arcs.

    A state includes all loop prevention, so each cycle is a message loop.
    """
    component = {node: number for number, nodes in enumerate(components(graph, states)[0]) for node in nodes}
    untaken: dict[int, dict[Junction, list[Move]]] = defaultdict(dict)
    cycles: list[Path] = []
    looping: set[int] = set()
    shown: set[int] = set()
    visits = 0
    sizes: dict[int, int] = defaultdict(int)
    for state in states:
        sizes[component[state]] += 1
    for state in states:
        current = component[state]
        if sizes[current] <= 1:
            continue
        for move in graph.take_moves(state, untaken[current]):
            if component[move.target] != current or move.passed.arc in looping:
                continue
            looping.add(move.passed.arc)
            if visits < _MAX_VISITS or current not in shown:
                path, visited = _shortest_path(graph, move.target, state, component)
                cycles.append((move.passed, *path))
                looping.update(step.arc for step in path)
                shown.add(current)
                visits += visited
    return cycles, looping


def _shortest_path(graph: StateGraph, start: int, goal: int, component: dict[int, int]) -> tuple[Path, int]:
    """Return a shortest path within a strongly connected component, and the number of states visited."""
    predecessors: dict[int, tuple[Step, int] | None] = {start: None}
    untaken: dict[Junction, list[Move]] = {}
    waiting = [start]
    for state in waiting:
        if goal in predecessors:
            break
        for _, passed, target, _ in graph.take_moves(state, untaken):
            if target not in predecessors and component[target] == component[goal]:
                predecessors[target] = passed, state
                waiting.append(target)
    steps: list[Step] = []
    step = predecessors[goal]
    while step is not None:
        passed, state = step
        steps.append(passed)
        step = predecessors[state]
    return tuple(reversed(steps)), len(predecessors)


def components(graph: StateGraph, states: Sequence[int]) -> tuple[list[list[int]], dict[int, list[int]]]:
    """Return the strongly connected components that `states` reach, successors first, and each node's successors.

    `states` must include all their successors. Negative nodes are not states (see `_successors`).
    """
    successors = _successors(graph, states)
    return strong_components(successors, states), successors


def _successors(graph: StateGraph, states: Sequence[int]) -> dict[int, list[int]]:
    """Return an ordinary graph of linear size in which the same states reach each other.

    The states of a junction share its moves, except that split horizon bars one group of moves for each state. An edge
    for each state and move would take quadratic space. So a large junction gets two chains of extra, negative nodes:
    one leads to the groups before the barred group, and the other to those after it.
    """
    members: dict[Junction, list[int]] = defaultdict(list)
    for state in states:
        members[graph.junctions[state]].append(state)
    successors: dict[int, list[int]] = {}
    for junction, junction_states in members.items():
        if min(len(junction_states), len(junction.moves)) <= 2:
            for state in junction_states:
                successors[state] = [move.target for move in junction.moves if move.group != graph.barred[state]]
            continue
        targets: dict[Group, list[int]] = {group: [] for group in junction.sizes}
        for move in junction.moves:
            targets.setdefault(move.group, []).append(move.target)
        others: dict[Group, list[int]] = {group: [] for group in targets}
        for order in (targets, reversed(targets)):
            chain: list[int] = []
            for group in order:
                others[group] += chain
                node = -1 - len(successors)
                successors[node], chain = targets[group] + chain, [node]
        successors.update((state, others[graph.barred[state]]) for state in junction_states)
    return successors


def meets_deduplication(net: BridgedNetwork, topic_class: TopicClass) -> bool:
    """Return whether a class may cross a ``deduplicated`` link."""
    if not net.has_deduplication:
        return False
    return any(net.arcs[step.arc].deduplicated for steps in topic_class.steps.values() for step in steps)


def meets_race(
    net: BridgedNetwork, topic_class: TopicClass, are_exclusive: Callable[[int, int], bool] = lambda *_: False
) -> bool:
    """Return False if no copies of a class race. `are_exclusive` says that two arcs never work at the same time.

    The receiver of a ``deduplicated`` link passes on only its first copy. Two copies *race* if they would go on to
    different brokers. For example, one has reached a hop limit and the other has not. Without a race, a message reaches
    the same brokers as it would without deduplication. With one, `Orders` must decide.

    The test may find a race that no message has. A class without a race gets none when links fail.
    """
    if not meets_deduplication(net, topic_class):
        return False
    flow = _Flow(net, topic_class)
    onward = flow.onward()
    if not onward:
        return False
    if net.most_hops and flow.hop_limit_applies(onward):
        return True
    if net.remembers:
        return flow.loop_detection_applies(onward) or flow.split_horizon_applies(onward, are_exclusive)
    return flow.split_horizon_applies(flow.deduplicating, are_exclusive)


class _Flow:
    """The steps of a class, as a graph of spots."""

    def __init__(self, net: BridgedNetwork, topic_class: TopicClass) -> None:
        self._net = net
        #: The arcs that leave each spot, each with the spot at its other end.
        self._leaving: dict[BrokerTopic, list[tuple[int, BrokerTopic]]] = {}
        #: The same for the arcs that enter a spot which passes messages on.
        self._entering: dict[BrokerTopic, list[tuple[int, BrokerTopic]]] = defaultdict(list)
        #: The spots that pass messages on, and may drop a copy.
        self.deduplicating: set[BrokerTopic] = set()
        for spot, steps in topic_class.steps.items():
            self._leaving[spot] = []
            for step in steps:
                arc = net.arcs[step.arc]
                target = arc.head, step.topic
                self._leaving[spot].append((step.arc, target))
                if topic_class.steps.get(target) and net.guards[arc.head].passes_on:
                    self._entering[target].append((step.arc, spot))
                    if arc.deduplicated:
                        self.deduplicating.add(target)

    def onward(self) -> set[BrokerTopic]:
        """Return the spots that pass messages on, at or after a ``deduplicated`` link."""
        spots, waiting = {*self.deduplicating}, [*self.deduplicating]
        for spot in waiting:
            for _, target in self._leaving[spot]:
                if target in self._entering and target not in spots:
                    spots.add(target)
                    waiting.append(target)
        return spots

    def hop_limit_applies(self, spots: Collection[BrokerTopic]) -> bool:
        """Return whether a hop limit may stop a copy that one of some spots has accepted."""
        most_hops = self._most_hops()
        for spot in spots:
            for number, _ in self._leaving[spot]:
                limit = self._net.arcs[number].max_hops
                if limit is not None and most_hops[spot] >= limit:
                    return True
        return False

    def _most_hops(self) -> dict[BrokerTopic, float]:
        """Bound the hops of the copies that each spot accepts. No such copy has gone round a deduplicated cycle.

        A path passes each spot of a strongly connected component at most once. A plain link within the component may
        bring the copy back, so that component has no bound.
        """
        spots = [*self._leaving]
        numbers = {spot: number for number, spot in enumerate(spots)}
        senders = {numbers[spot]: [numbers[sender] for _, sender in self._entering.get(spot, ())] for spot in spots}
        most_hops: dict[BrokerTopic, float] = {}
        for members in strong_components(senders, senders):
            component = [spots[number] for number in members]
            on_entry = 0.0
            for spot in component:
                for number, sender in self._entering.get(spot, ()):
                    if sender in most_hops:
                        on_entry = max(on_entry, most_hops[sender] + 1)
                    elif not self._net.arcs[number].deduplicated:
                        on_entry = math.inf
            most_hops.update(dict.fromkeys(component, on_entry + len(component) - 1))
        return most_hops

    def loop_detection_applies(self, spots: Collection[BrokerTopic]) -> bool:
        """Return whether loop detection may keep a copy from a spot that lacks the message, or from a fork's arc."""
        net = self._net
        identities = [net.identity[broker] for broker, _ in self._leaving if net.identity[broker] is not None]
        if len(set(identities)) < len(identities):
            return True
        return any(net.arcs[number].choice for spot in spots for number, _ in self._leaving[spot])

    def split_horizon_applies(self, spots: Collection[BrokerTopic], are_exclusive: Callable[[int, int], bool]) -> bool:
        """Return whether split horizon keeps only some copies at one of some spots from a third spot."""
        net, seen, waiting = self._net, {*spots}, [*spots]
        for spot in waiting:
            entering = self._entering.get(spot, [])
            groups = [arrival_group(net, net.arcs[number]) for number, _ in entering]
            if len(set(groups)) < 2:
                continue
            barred: dict[Group, list[tuple[int, BrokerTopic]]] = defaultdict(list)
            for number, target in self._leaving[spot]:
                barred[departure_group(net, net.arcs[number])].append((number, target))
            for group, (inward, sender) in zip(groups, entering, strict=True):
                for outward, target in barred[group]:
                    if (target != sender or net.arcs[outward].choice) and not are_exclusive(inward, outward):
                        return True
                    # The sender misses a returning copy, so its own copy must go as far as that one would.
                    if sender not in seen:
                        seen.add(sender)
                        waiting.append(sender)
        return False
