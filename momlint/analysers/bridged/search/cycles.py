"""Finds the cycles and strongly connected components of a graph of message states (see `states`).

A state includes all loop prevention, so each cycle is a message loop.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from momlint.analysers.bridged.search.states import Group, Junction, Move, Path, StateGraph
from momlint.analysers.bridged.search.topic_class import Step
from momlint.base.components import strong_components

#: Once the searches for shortest cycles have visited this many states, each further component gets only one cycle.
_MAX_VISITS = 100_000


def find_cycles(graph: StateGraph, states: Sequence[int]) -> tuple[list[Path], set[int]]:
    """Return a shortest cycle through each arc that is on a cycle of `states`, and all those arcs."""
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
