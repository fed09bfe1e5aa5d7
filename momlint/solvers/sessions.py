"""Defines the interface common to all SMT solvers, their time and resource limits, and the error for exceeding those.

A `SolverSession` holds one script. ``session.find(Some(["a", "b"]))`` returns a model in which a or b is true, or None.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple, Protocol, TypeAlias

from momlint.base.clock import cpu_seconds
from momlint.base.phrasing import phrase
from momlint.base.recording import note_unrepeatable

#: A fixed random seed makes solver runs reproducible.
SEED = 1
#: The resource units for one call that confirms a result, once the run has failed. z3 uses them in about 0.2 seconds.
QUICK_RLIMIT = 1_000_000
#: The `StepBudget` of all those calls.
QUICK_STEPS = 2_000_000
STEPS_PER_CALL = 10_000


#: The name of a Boolean in the script, or a combination of formulas.
Formula: TypeAlias = "str | Some | Every | No"


class SolverSession(Protocol):
    """A solver with one SMT-LIB script loaded."""

    def find(self, also: Formula | None = None) -> SolverModel | None:
        """Return a solution under an optional extra assumption, or None if there is none. May raise `GaveUp`."""
        ...

    def require(self, formula: Formula) -> None:
        """Assert the formula for all later queries."""
        ...


class SolverModel(Protocol):
    """A satisfying assignment. It is valid only until the next call to the session."""

    def true(self, names: Sequence[str]) -> list[int]:
        """Return the ascending indices of the Booleans in `names` that are true."""
        ...


class GaveUp(Exception):
    """The solver ran out of time, memory or steps without a result. The message is a clause shown to the user."""


class StepBudget:
    """The steps that several queries share.

    A call of the solver takes `STEPS_PER_CALL`, and one step for each character of its script. If it gives up, it also
    takes its `rlimit`.
    """

    def __init__(self, steps: int) -> None:
        self.left = steps

    def spend(self, steps: int) -> None:
        """Take some steps. Raises `GaveUp` if too few are left."""
        self.left -= steps
        if self.left < 0:
            raise GaveUp(phrase("search-too-large"))


@dataclass(frozen=True, slots=True)
class SolverLimits:
    """The resource and time limits of a solver.

    `rlimit` is the number of resource units per call. `deadline` is an optional `cpu_seconds` value that covers all
    calls. `seconds` is the configured timeout, for the error message. `budget` also covers all calls.
    """

    rlimit: int
    deadline: float | None = None
    seconds: float | None = None
    budget: StepBudget | None = None

    def seconds_left(self) -> float | None:
        """Return the CPU seconds until the deadline, or None without one. Raises `GaveUp` if it has passed."""
        if self.deadline is None:
            return None
        left = self.deadline - cpu_seconds()
        if left <= 0:
            raise self.timed_out()
        return left

    def is_over(self) -> bool:
        """Return whether the deadline has passed."""
        return self.deadline is not None and cpu_seconds() >= self.deadline

    def timed_out(self) -> GaveUp:
        """Return the error for an exceeded time limit."""
        note_unrepeatable()
        return GaveUp(phrase("solver-timeout", seconds=self.seconds))

    def exhausted(self) -> GaveUp:
        """Return the error for an exceeded resource limit."""
        return GaveUp(phrase("solver-resource-limit", limit=self.rlimit))


class Some(NamedTuple):
    """A disjunction of formulas."""

    parts: Sequence[Formula]


class Every(NamedTuple):
    """A conjunction of formulas."""

    parts: Sequence[Formula]


class No(NamedTuple):
    """The negation of a formula."""

    part: Formula
