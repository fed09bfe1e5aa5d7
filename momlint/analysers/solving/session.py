"""Define the interface common to all SMT solvers."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple, Protocol, TypeAlias


class Some(NamedTuple):
    """A disjunction of formulas."""

    parts: Sequence[Formula]


class Every(NamedTuple):
    """A conjunction of formulas."""

    parts: Sequence[Formula]


class No(NamedTuple):
    """The negation of a formula."""

    part: Formula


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
