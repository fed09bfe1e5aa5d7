"""Counts the copies of a message that can exist together.

A broker gives a copy to only one alternative of a run-time choice. Copies on different alternatives are *rivals*: they
exclude each other, so they are not duplicates. Arrivals and loops need only one path, so no choice affects them.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.search.copy_counts import MAX_COPIES, CopyCounts, WorstOrders
from momlint.analysers.bridged.search.nodes import groups_of, has_choice, split_by_group
from momlint.analysers.bridged.search.orders import Orders
from momlint.analysers.bridged.search.states import Move, Path, StateGraph
from momlint.analysers.bridged.search.topic_class import BrokerTopic


def drop_rivals(
    net: BridgedNetwork, graph: StateGraph, spots: Sequence[BrokerTopic], counts: CopyCounts, orders: Orders | None
) -> None:
    """Lower the `counts` of a graph of states to the copies that one combination of picks delivers.

    Pass the `orders` if the message may cross a ``deduplicated`` link. Raises `TooLarge`.
    """
    repeated = [spot for spot, copies in counts.arrivals.items() if copies > 1]
    if not (repeated and has_choice(net, graph)):
        return
    copies = _Copies(net, graph, spots)
    for spot in repeated:
        # Deduplication may end a cycle, and the copies that come out of it count too.
        if orders is not None and spot in copies.after_cycles:
            continue
        most = copies.most(spot)
        counts.arrivals[spot] = min(counts.arrivals[spot], most[0])
        if most[0] == 1:
            counts.ways[spot] = counts.ways[spot][:1]
        elif orders is None and _are_rivals(net, *counts.ways[spot]):
            counts.ways[spot] = copies.two_paths(spot, most)
    if orders is not None:
        _drop_in_orders(net, counts, orders)


def _drop_in_orders(net: BridgedNetwork, counts: CopyCounts, orders: Orders) -> None:
    """Count again, with picks and orders together, unless two paths that are no rivals confirm a count."""
    repeated = [spot for spot, copies in counts.arrivals.items() if copies > 1]
    rivalled = {spot for spot in repeated if _are_rivals(net, *counts.ways[spot])}
    doubtful = [spot for spot in repeated if spot in rivalled or counts.arrivals[spot] > 2]
    if not doubtful:
        return
    picked = CopyCounts()
    WorstOrders(orders.with_picks, picked, only={*repeated, *counts.endless}).count(may_renew_forever=False)
    for spot in doubtful:
        copies = min(counts.arrivals[spot], picked.arrivals.get(spot, 1))
        counts.arrivals[spot] = copies if spot in rivalled else max(copies, 2)
        if spot in rivalled:
            counts.ways[spot] = picked.ways[spot] if copies > 1 else counts.ways[spot][:1]


def _are_rivals(net: BridgedNetwork, first: Path, second: Path) -> bool:
    """Return whether two paths first differ at two alternatives of one choice, and so exclude each other."""
    for step, other in zip(first, second, strict=False):
        if step != other:
            groups = groups_of(net, (step, other))
            if step.arc not in groups or groups[step.arc] != groups.get(other.arc):
                return False
            return not any(step.arc in arcs and other.arc in arcs for arcs in groups[step.arc].alternatives)
    return False


class _Copies:
    """The states of one message that no cycle leads to. This ignores deduplication. State 0 is the publication."""

    def __init__(self, net: BridgedNetwork, graph: StateGraph, spots: Sequence[BrokerTopic]) -> None:
        self._net, self._spots = net, spots
        #: The moves of each state, with the states in topological order.
        self._moves = {state: graph.take_moves(state, {}) for state, _, _ in graph.count_paths(1)}
        #: The spots that have further states.
        self.after_cycles = {spot for state, spot in enumerate(spots) if state not in self._moves}

    def most(self, spot: BrokerTopic) -> Counter[int]:
        """Return the most copies that each state brings to a spot, including its own."""
        most: Counter[int] = Counter()
        for state in reversed(self._moves):
            copies = sum(most[move.target] for move in self._best_moves(state, most))
            most[state] = min(MAX_COPIES, copies + self._is_at(state, spot))
        return most

    def two_paths(self, spot: BrokerTopic, most: Counter[int]) -> list[Path]:
        """Return the paths of two copies that reach a spot together."""
        paths: list[Path] = []
        waiting: list[tuple[int, Path]] = [(0, ())]
        while len(paths) < 2:
            state, path = waiting.pop()
            if self._is_at(state, spot):
                paths.append(path)
            waiting += ((move.target, (*path, move.passed)) for move in reversed(self._best_moves(state, most)))
        return sorted(paths, key=len)

    def _is_at(self, state: int, spot: BrokerTopic) -> bool:
        return state != 0 and self._spots[state] == spot

    def _best_moves(self, state: int, most: Counter[int]) -> list[Move]:
        """Return the moves that bring copies if each group chooses the alternative that brings the most."""

        def copies(moves: Sequence[Move]) -> int:
            return sum(most[move.target] for move in moves)

        best, by_group = split_by_group(self._net, [move for move in self._moves[state] if most[move.target]])
        for group, moves in by_group.items():
            best += max(
                ([move for move in moves if move.passed.arc in arcs] for arcs in group.alternatives), key=copies
            )
        return best
