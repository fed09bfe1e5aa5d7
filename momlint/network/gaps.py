"""Input that momlint could not evaluate, and what it may hide."""

from __future__ import annotations

from momlint.findings import Problem
from momlint.source.gaps import Effect, Gap, gap

__all__ = ["Effect", "Gap", "gap", "has_effect", "is_unread", "may_hide_route"]


def has_effect(problem: Problem, effect: Effect) -> bool:
    """Return whether a problem is a gap with one of these effects."""
    return isinstance(problem, Gap) and bool(problem.effect & effect)


def is_unread(problem: Problem) -> bool:
    """Return whether a problem is a gap in a broker's own settings, as opposed to an uncertain address."""
    return isinstance(problem, Gap) and Effect.ADDRESS not in problem.effect


def may_hide_route(problem: Problem) -> bool:
    """Return whether a problem is a gap that wide filters do not cover."""
    return isinstance(problem, Gap) and Effect.FILTER not in problem.effect
