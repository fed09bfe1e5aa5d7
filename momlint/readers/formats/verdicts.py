"""Three-valued logic for conditions that may depend on an unknown value."""

from collections.abc import Iterable
from typing import TypeAlias

#: None means unknown.
Verdict: TypeAlias = bool | None


def all_of(verdicts: Iterable[Verdict]) -> Verdict:
    """Return the conjunction of verdicts."""
    return negated(any_of(map(negated, verdicts)))


def any_of(verdicts: Iterable[Verdict]) -> Verdict:
    """Return the disjunction of verdicts."""
    outcomes = set(verdicts)
    if True in outcomes:
        return True
    return None if None in outcomes else False


def negated(verdict: Verdict) -> Verdict:
    """Return the negation of a verdict."""
    return None if verdict is None else not verdict
