"""Counts the steps of a check, and ends it at a limit. Unlike time, the count is the same on every machine.

The searches call `add_steps` in the loops that an unlucky input makes long. The call has no effect outside a `Meter`.
"""

from __future__ import annotations

from collections.abc import Callable
from contextvars import ContextVar
from typing import TypeVar

T = TypeVar("T")


class _OutOfSteps(BaseException):
    """A meter has reached its limit. This is not an `Exception`, so that only `Meter.run` catches it."""


class Meter:
    """Counts the `steps` of one action, which may take at most `limit`."""

    def __init__(self, limit: int) -> None:
        self.limit = limit
        self.steps = 0

    def run(self, action: Callable[[], T]) -> T | None:
        """Return the result of an action, or None if it exceeds the limit. An enclosing meter counts its steps too."""
        token = _METER.set(self)
        try:
            result = action()
        except _OutOfSteps:
            result = None
        finally:
            _METER.reset(token)
        add_steps(self.steps)
        return result


_METER: ContextVar[Meter | None] = ContextVar("meter", default=None)


def add_steps(steps: int) -> None:
    """Record the steps of a search. One step is about as much work as matching a topic against a filter.

    At the limit, the search ends as if a timer had interrupted it. So it must store only complete results.
    """
    meter = _METER.get()
    if meter is not None:
        meter.steps += steps
        if meter.steps > meter.limit:
            raise _OutOfSteps
