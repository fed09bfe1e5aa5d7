"""Builds the graph of the copies of one message, in which `orders` searches.

A *node* is a copy that would exist if no broker dropped any. In `nodes_from`, it takes every link of a choice.

`with_picks` turns each choice into a race. The copy goes to one *pick* node for each alternative, and only the first of
those is accepted. The search of orders then covers the picks too.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.forks import ChoiceGroup
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.search.cycles import components
from momlint.analysers.bridged.search.states import Junction, Move, StateGraph
from momlint.analysers.bridged.search.topic_class import Rewritten, Step

#: The most pick nodes of one message.
MAX_PICKS = 5_000
#: The step to a pick node. It crosses no link.
_PICK = Step(-1, 0, Rewritten())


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
        self._separate = _leading_to(choosing, nodes, graph)
        #: The junctions whose moves lead to other nodes for each sender.
        self._private = choosing.union(
            junction for junction in junctions if any(move.target in self._separate for move in junction.moves)
        )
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
    for component in ordered:
        chooses = any(node >= 0 and graph.junctions[node] in choosing for node in component)
        if chooses or any(not leading.isdisjoint(successors[node]) for node in component):
            leading.update(component)
        if len(component) > 1:
            looping.update(component)
    return {node for node in leading - looping if node >= 0 and is_plain(node)}
