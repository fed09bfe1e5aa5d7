"""Limits the time and memory that rendering may use."""

from __future__ import annotations

import time

from momlint.base.phrasing import phrase
from momlint.base.recording import note_unrepeatable

#: The largest template, output or value, in characters and items.
MAX_SIZE = 1_000_000
#: The work allowed for one host. An expression costs one step, and so do 50 characters or items of its result.
MAX_STEPS = 300_000
#: The processor time allowed for all hosts of an inventory.
MAX_SECONDS = 30
MAX_DEPTH = 32
_COLLECTIONS = (dict, list, tuple)


class RenderingLimitExceeded(Exception):
    """Rendering exceeded a limit. The argument is a clause for the finding."""


class RenderingBudget:
    """The work that is left. Every method raises `RenderingLimitExceeded` at a limit."""

    def __init__(self) -> None:
        self.steps = 0
        self._deadline = time.process_time() + MAX_SECONDS

    def spend(self, steps: int = 1) -> None:
        """Count work."""
        before, self.steps = self.steps, self.steps + steps
        if self.steps > MAX_STEPS:
            raise RenderingLimitExceeded(phrase("rendering-step-limit", limit=MAX_STEPS))
        if (not before or before // 64 != self.steps // 64) and time.process_time() > self._deadline:
            note_unrepeatable()
            raise RenderingLimitExceeded(phrase("rendering-timeout", limit=MAX_SECONDS))

    def measure(self, value: object) -> int:
        """Return the size of a value, and count it as work. A shared part counts each time that it occurs."""
        size, pending = 0, [value]
        while pending:
            item = pending.pop()
            if isinstance(item, str):
                size += len(item)
            elif isinstance(item, _COLLECTIONS):
                size += len(item)
                pending += [*item, *item.values()] if isinstance(item, dict) else item
            elif isinstance(item, int) and item.bit_length() > 256:
                raise RenderingLimitExceeded(phrase("number-too-wide"))
            if size > MAX_SIZE:
                check_size(size)
        self.spend(1 + size // 50)
        return size


def check_size(size: float) -> None:
    """Raise `RenderingLimitExceeded` if a value of this size may not be built."""
    if size > MAX_SIZE:
        raise RenderingLimitExceeded(phrase("expansion-limit", limit=MAX_SIZE))
