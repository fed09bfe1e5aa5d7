"""Counts the copies of a message that can exist together.

A broker gives a copy to only one alternative of a run-time choice. Copies on different alternatives are rivals: they
exclude each other, so they are not duplicates. A place is a broker together with the topic name there.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import replace

from momlint.analysers.bridged.model.form import Relay
from momlint.analysers.bridged.search.copy_counts import MAX_COPIES
from momlint.analysers.bridged.search.graph import MAX_STATES, ClassOutcome, Guards, StateSearch
from momlint.analysers.bridged.search.states import Move, Path
from momlint.analysers.bridged.search.topic_class import Passed, Rewritten, TopicClass


def without_exclusive_copies(
    relay: Relay, found: TopicClass, outcome: ClassOutcome, guards: Guards | None = None
) -> ClassOutcome:
    """Correct the copy counts of a topic class, so that they do not include rivals.

    The result has the most copies that any one set of choices delivers to each place. Its example paths can coexist.
    """
    if outcome.excludes_rivals or not relay.has_choices:
        return outcome
    repeated = [place for place, copies in outcome.arrivals.items() if copies > 1]
    if not repeated or not any(relay.arcs[step.arc].choice for steps in found.steps.values() for step in steps):
        return replace(outcome, excludes_rivals=True)
    copies = _Copies(relay, found, guards or Guards())
    arrivals, ways = {**outcome.arrivals}, {**outcome.ways}
    for place in repeated:
        most = copies.most(place)
        if outcome.ended_cycles and place in copies.after_cycles:
            continue
        # State 0 is the publication. Deduplication may leave fewer copies than the choices do.
        arrivals[place] = min(arrivals[place], most[0])
        if most[0] == 1:
            ways[place] = ways[place][:1]
        elif _part_at_choice(relay, *ways[place]):
            ways[place] = copies.two_paths(place, most)
    return replace(outcome, arrivals=arrivals, ways=ways, excludes_rivals=True)


def _part_at_choice(relay: Relay, first: Path, second: Path) -> bool:
    """Return whether two paths first differ at two alternatives of one choice."""
    for step, other in zip(first, second, strict=False):
        if step != other:
            choice = relay.arcs[step.arc].choice
            return choice is not None and choice.excludes(relay.arcs[other.arc].choice)
    return False


class _Copies:
    """The states of one message that no loop leads to."""

    def __init__(self, relay: Relay, topic_class: TopicClass, guards: Guards) -> None:
        search = StateSearch(relay, topic_class, guards, MAX_STATES)
        search.explore([topic_class.origin])
        graph = search.graph
        self._relay, self._copies = relay, search.copies
        #: The moves of each state, with the states in topological order.
        self._moves = {
            state: [move for move in graph.junctions[state].moves if move.group != graph.barred[state]]
            for state, _, _ in graph.count_paths(1)
        }
        #: The places that have further states.
        self.after_cycles = {copy.spot for state, copy in enumerate(search.copies) if state not in self._moves}

    def most(self, place: tuple[int, Rewritten]) -> Counter[int]:
        """Return the most copies that each state brings to a place, including its own."""
        most: Counter[int] = Counter()
        for state in reversed(self._moves):
            copies = sum(most[move.target] for move in self._best_moves(state, most))
            most[state] = min(MAX_COPIES, copies + self._is_at(state, place))
        return most

    def two_paths(self, place: tuple[int, Rewritten], most: Counter[int]) -> list[Path]:
        """Return the paths of two copies that reach a place together."""
        paths: list[Path] = []
        waiting: list[tuple[int, tuple[Passed, ...]]] = [(0, ())]
        while len(paths) < 2:
            state, path = waiting.pop()
            if self._is_at(state, place):
                paths.append(path)
            waiting += ((move.target, (*path, move.passed)) for move in reversed(self._best_moves(state, most)))
        return sorted(paths, key=len)

    def _is_at(self, state: int, place: tuple[int, Rewritten]) -> bool:
        return state != 0 and self._copies[state].spot == place

    def _best_moves(self, state: int, most: Counter[int]) -> list[Move]:
        """Return the moves that bring copies if each group chooses the alternative that brings the most."""

        def copies(moves: Sequence[Move]) -> int:
            return sum(most[move.target] for move in moves)

        groups: dict[str | None, dict[str, list[Move]]] = defaultdict(lambda: defaultdict(list))
        for move in self._moves[state]:
            if most[move.target]:
                choice = self._relay.arcs[move.passed.arc].choice
                group, alternative = (None, "") if choice is None else (choice.group, choice.alternative)
                groups[group][alternative].append(move)
        return [move for alternatives in groups.values() for move in max(alternatives.values(), key=copies)]
