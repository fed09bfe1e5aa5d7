"""Runs text tests as automata, one character at a time."""

from __future__ import annotations

from collections.abc import Sequence

from momlint.readers.products.aws.filters.model import TextTest

#: The positions that the text so far has reached.
State = frozenset[int]


class Automaton:
    """A nondeterministic automaton that runs several tests at once."""

    def __init__(self, tests: Sequence[TextTest]) -> None:
        #: The characters that each position reads. A wildcard is None, and the end of a test reads nothing.
        self._reads: list[str | None] = []
        self._ends: dict[int, TextTest] = {}
        starts = []
        for test in tests:
            starts.append(len(self._reads))
            for part in test.parts:
                self._reads += [*(char + char.upper() if test.ignore_case else char for char in part), None]
            self._reads[-1] = ""
            self._ends[len(self._reads) - 1] = test
        self.start = self._closed(starts)

    def step(self, state: State, char: str) -> State:
        """Return the state after reading a character."""
        reads = ((position, self._reads[position]) for position in state)
        # A wildcard keeps its position, and a matching character advances by one.
        return self._closed([at if chars is None else at + 1 for at, chars in reads if chars is None or char in chars])

    def expected(self, state: State) -> str:
        """Return the characters that a state distinguishes from all others, with lower case first."""
        return "".join(sorted({char for position in state for char in self._reads[position] or ""}, reverse=True))

    def accepted(self, state: State) -> frozenset[TextTest]:
        """Return the tests that accept the text that led to a state."""
        return frozenset(self._ends[position] for position in state if position in self._ends)

    def complexity(self, text: str) -> int:
        """Return the largest number of prefixes of the tests that match one prefix of `text`."""
        state, most = self.start, 0
        for char in text:
            advanced = sum(char in (self._reads[position] or "") for position in state)
            state = self.step(state, char)
            most = max(most, advanced + sum(self._reads[position] is None for position in state))
        return most

    def _closed(self, starts: list[int]) -> State:
        """Return some positions together with those that follow a wildcard, which may match no text."""
        positions = [*starts]
        for position in positions:
            if self._reads[position] is None:
                positions.append(position + 1)
        return frozenset(positions)
