"""Provides the base class of bounded checks, with their time limit and their record of results.

A bounded check explores every run up to a fixed size. An explicit search decides each query, an SMT solver cross-checks
the answer, and a replay validates each counterexample.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import contextmanager
from typing import Final, TypeVar

from momlint.base.clock import cpu_seconds
from momlint.base.errors import ReplayError
from momlint.base.phrasing import phrase
from momlint.solvers.sessions import GaveUp

_Fault = TypeVar("_Fault", bound=str)
_Trace = TypeVar("_Trace")

#: The default time limit for all queries of one check. `--timeout` overrides it.
SECONDS: Final = 60.0
#: z3 resource units for a cross-check.
CROSS_CHECK_RLIMIT: Final = 20_000_000
EXPLORER: Final = "graph"
SOLVER: Final = "smt"


class BoundedCheckTimeout(Exception):
    """The query exceeded its time limit."""


class BoundedCheck(ABC):
    """Records how each query was decided. `undecided` and `disagreements` hold (subject, reason).

    A subclass runs its queries inside `_timed`, and calls `_tick` in each long loop. It passes the faults that its
    search has found to `_cross_check`. `questions` counts the queries, and `decided_twice` those that the solver has
    answered too.
    """

    def __init__(self, timeout: float | None) -> None:
        self.seconds = timeout or SECONDS
        self.undecided: list[tuple[str, str]] = []
        self.disagreements: list[tuple[str, str]] = []
        self.engines: set[str] = set()
        self.questions = self.decided_twice = 0
        self._deadline = 0.0

    @abstractmethod
    def subject(self) -> str:
        """Describe the query and its bound for MOM901 and MOM902."""

    @contextmanager
    def _timed(self) -> Iterator[None]:
        """Start the time limit, and record the check as undecided if the block reaches a limit."""
        self._deadline = cpu_seconds() + self.seconds
        try:
            yield
        except BoundedCheckTimeout:
            self.undecided.append((self.subject(), phrase("time-limit", seconds=self.seconds)))
        except GaveUp as error:
            self.undecided.append((self.subject(), str(error)))

    def _tick(self) -> None:
        if cpu_seconds() > self._deadline:
            raise BoundedCheckTimeout

    def _cross_check(
        self,
        found: Collection[_Fault],
        solve: Callable[[], Mapping[_Fault, _Trace]],
        replay: Callable[[_Trace], object],
        compared: Callable[[Collection[_Fault]], object],
    ) -> None:
        """Replay the solver's counterexamples. Its faults and those `found` must give the same `compared` value."""
        try:
            solved = solve()
        except GaveUp:
            return  # The explicit search has already decided the query.
        self.engines.add(SOLVER)
        self.decided_twice += 1
        if compared(solved) != compared(found):
            self._differ(found, solved)
        for trace in solved.values():
            try:
                replay(trace)
            except ReplayError as error:
                self._disagree(phrase("solver-trace-not-replayed", solver=SOLVER, why=error))

    def _differ(self, found: Collection[str], solved: Collection[str]) -> None:
        by_search = " and ".join(sorted(found)) or "nothing"
        by_solver = " and ".join(sorted(solved)) or "nothing"
        self._disagree(phrase("engines-find", explorer=EXPLORER, here=by_search, solver=SOLVER, there=by_solver))

    def _disagree(self, details: str) -> None:
        self.disagreements.append((self.subject(), details))
