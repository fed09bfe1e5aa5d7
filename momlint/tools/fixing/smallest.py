"""Search for the smallest set of candidate edits that fixes the most findings.

The search adds one candidate at a time while the result improves, and falls back to pairs. It then tries every smaller
set until the trial limit. A candidate that fixes no finding is kept provisionally if it reduces loops or duplicates.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from itertools import combinations
from typing import NamedTuple

from momlint.tools.fixing.candidates import CandidateFix, FixStep

#: The maximum number of sets to try. Each trial runs a full check.
MAX_TRIALS = 400


class CandidateSetResult(NamedTuple):
    """The result of trying a set of candidates.

    `left` is (findings, loops and duplicates). `improves` is true if the set is an acceptable fix.
    """

    left: tuple[int, int]
    improves: bool


class Size(NamedTuple):
    """The size of a fix: `lost` counts removed link directions, and `places` counts edits."""

    lost: int
    places: int


class CandidateSet(NamedTuple):
    """A set of candidate edits, and the result of checking the topology with them applied."""

    taken: tuple[CandidateFix, ...]
    tried: CandidateSetResult

    @property
    def size(self) -> Size:
        """Return the number of removed link directions and edits."""
        return Size(
            sum(candidate.lost for candidate in self.taken),
            len({step for candidate in self.taken for step in candidate.steps}),
        )


class FixSearch:
    """Searches for the smallest fix. `tries` evaluates a set of candidates, or returns None to reject it."""

    def __init__(
        self,
        pool: Iterable[CandidateFix],
        tries: Callable[[tuple[CandidateFix, ...]], CandidateSetResult | None],
        start: tuple[int, int],
        trials: int = MAX_TRIALS,
    ) -> None:
        """Prepare the search.

        `start` is the score before any edit. `trials` limits the search for a fix, and again the search for a smaller
        one.
        """
        self._pool = list(pool)
        self._tries = tries
        self._start = start
        self._trials = self._more = trials
        self._rank = {candidate: number for number, candidate in enumerate(self._pool)}
        self._known: dict[frozenset[CandidateFix], CandidateSetResult | None] = {}
        #: False if the trial limit ended the search early.
        self.is_exhaustive = True

    def run(self) -> CandidateSet | None:
        """Return the best set of candidates found, or None if no set is an acceptable fix."""
        best = CandidateSet((), CandidateSetResult(self._start, improves=False))
        acceptable: CandidateSet | None = None
        while self._pool and best.tried.left > (0, 0):
            extended = self._best((*best.taken, candidate) for candidate in self._pool if candidate not in best.taken)
            if extended is None or extended.tried.left >= best.tried.left:
                break
            best = extended
            if best.tried.improves:
                acceptable = best
        self._trials += self._more
        if acceptable is None:
            # Two candidates may help together although neither helps alone.
            pair = self._best(combinations(self._pool, 2))
            acceptable = pair if pair is not None and pair.tried.improves else None
        if acceptable is None:
            return None
        return self.smaller(acceptable.size, acceptable.tried.left) or acceptable

    def smaller(self, size: Size, left: tuple[int, int]) -> CandidateSet | None:
        """Return the best fix that has fewer edits, removes no more links and leaves no more faults.

        Return None if there is no such fix. Clear `is_exhaustive` if the trials run out.
        """
        best: CandidateSet | None = None
        for count in range(1, size.places):
            selection = self._best(self._sets(count, size))
            if selection is None or not selection.tried.improves or selection.tried.left > left:
                continue
            if best is None or self._key(selection) < self._key(best):
                best = selection
        self.is_exhaustive = self.is_exhaustive and bool(self._trials or size.places == 1)
        return best

    def _sets(self, count: int, size: Size) -> Iterator[tuple[CandidateFix, ...]]:
        """Yield the combinations of `count` candidate fixes that would give a smaller fix.

        Each has fewer edits than `size` and removes no more link directions.
        """

        def grown(
            start: int, taken: tuple[CandidateFix, ...], steps: frozenset[FixStep], lost: int
        ) -> Iterator[tuple[CandidateFix, ...]]:
            if len(taken) == count:
                yield taken
                return
            for number in range(start, len(self._pool)):
                candidate = self._pool[number]
                more = steps.union(candidate.steps)
                if len(more) < size.places and lost + candidate.lost <= size.lost:
                    yield from grown(number + 1, (*taken, candidate), more, lost + candidate.lost)

        return grown(0, (), frozenset(), 0)

    def _best(self, sets: Iterable[tuple[CandidateFix, ...]]) -> CandidateSet | None:
        """Try the candidate sets until the trial limit. Return the best by `_key`, or None if none has a result."""
        best: CandidateSet | None = None
        for candidates in sets:
            if not self._trials:
                break
            tried = self._try(candidates)
            if tried is not None:
                selection = CandidateSet(candidates, tried)
                if best is None or self._key(selection) < self._key(best):
                    best = selection
                if (
                    len(candidates) == 1
                    and tried == CandidateSetResult((0, 0), improves=True)
                    and selection.size == Size(0, 1)
                ):
                    break  # One edit fixes everything, and later candidates have a lower rank.
        return best

    def _try(self, candidates: tuple[CandidateFix, ...]) -> CandidateSetResult | None:
        same = frozenset(candidates)
        if same not in self._known:
            self._trials -= 1
            self._known[same] = self._tries(candidates)
        return self._known[same]

    def _key(self, chosen: CandidateSet) -> tuple[bool, tuple[int, int], int, int, int]:
        """Return a sort key that puts the best combination of fixes first.

        It compares acceptability, remaining faults, removals, edits and candidate rank, in that order.
        """
        return (
            not chosen.tried.improves,
            chosen.tried.left,
            *chosen.size,
            sum(self._rank[candidate] for candidate in chosen.taken),
        )
