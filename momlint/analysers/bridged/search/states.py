"""Stores the graph of message states in linear space, and counts its paths.

A hub with n connections has n states, each with n - 1 successors. States that differ only in their incoming connection
therefore share one list of moves, a *junction*. Each state skips the moves of its own split-horizon group.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple, TypeAlias

from momlint.analysers.bridged.search.topic_class import Step

#: A split-horizon group: a connection or a link.
Group: TypeAlias = str | int | None
Path: TypeAlias = tuple[Step, ...]


class Move(NamedTuple):
    """A forwarding step to the state `target`. `rank` orders the moves of a junction."""

    rank: int
    passed: Step
    target: int
    group: Group


class Junction:
    """The moves that some states share. `sizes` counts those states by the group that they may not use."""

    __slots__ = ("moves", "sizes")

    def __init__(self) -> None:
        self.moves: list[Move] = []
        self.sizes: dict[Group, int] = {}


class StateGraph:
    """Numbered states, each with its junction and the group that it may not use."""

    def __init__(self) -> None:
        self.junctions: list[Junction] = []
        self.barred: list[Group] = []

    def add_state(self, junction: Junction, barred: Group) -> None:
        """Add the next state."""
        self.junctions.append(junction)
        self.barred.append(barred)
        junction.sizes[barred] = junction.sizes.get(barred, 0) + 1

    def take_moves(self, state: int, untaken: dict[Junction, list[Move]]) -> list[Move]:
        """Remove the moves of a state from `untaken`, and return them. A traversal thus takes each move only once."""
        junction, barred = self.junctions[state], self.barred[state]
        moves = untaken.get(junction, junction.moves)
        if not moves:
            return moves
        untaken[junction] = [move for move in moves if move.group == barred]
        return [move for move in moves if move.group != barred]

    def count_paths(self, most: int) -> Iterator[tuple[int, int, list[Path]]]:
        """Yield each state that no cycle leads to, with its number of paths from state 0 and the first two of them.

        The order is topological, and the numbers are capped at `most`.
        """
        ingoing, counts = [0] * len(self.junctions), [0] * len(self.junctions)
        tallies = {junction: _Tally(junction) for junction in set(self.junctions) if junction.moves}
        for junction in tallies:
            for move in junction.moves:
                ingoing[move.target] += 1
        # The candidate paths to each state. The numbers before each path only order the candidates.
        offers: dict[int, list[tuple[int, int, int, Path]]] = {0: [(0, 0, 0, ())]}
        counts[0], ready = 1, [0]
        for turn, state in enumerate(ready):
            count, paths = min(most, counts[state]), [offer[3] for offer in sorted(offers.pop(state))[:2]]
            yield state, count, paths
            tally = tallies.get(self.junctions[state])
            if tally is None:
                continue
            for rank, passed, target, group in tally.add(self.barred[state], turn, count, paths):
                counts[target] += tally.total - tally.counts.get(group, 0)
                offers.setdefault(target, []).extend(
                    [(when, rank, nth, (*path, passed)) for entered, when, nth, path in tally.paths if entered != group]
                )
                ingoing[target] -= 1
                if not ingoing[target]:
                    ready.append(target)


class _Tally:
    """The paths that have reached a junction so far. It keeps enough of them to offer two to every group."""

    __slots__ = ("_awaited", "_moves", "counts", "paths", "total")

    def __init__(self, junction: Junction) -> None:
        self.total = 0
        self.counts: dict[Group, int] = {}
        self.paths: list[tuple[Group, int, int, Path]] = []
        self._awaited = dict(junction.sizes)
        self._moves = junction.moves

    def add(self, group: Group, turn: int, count: int, paths: list[Path]) -> list[Move]:
        """Add the paths of a state. Return the moves for which it was the last predecessor."""
        earlier = self.counts.get(group, 0)
        if earlier < 2 and len(self.paths) < 4:
            self.paths += [(group, turn, nth, path) for nth, path in enumerate(paths[: 2 - earlier])]
        self.total += count
        self.counts[group] = earlier + count
        self._awaited[group] -= 1
        if self._awaited[group]:
            return []
        del self._awaited[group]
        if not self._awaited:
            return self._moves
        if len(self._awaited) > 1:
            return []
        # The states of the last awaited group may not take that group's moves, so those moves are complete.
        moves, self._moves = self._moves, [move for move in self._moves if move.group not in self._awaited]
        return [move for move in moves if move.group in self._awaited]
