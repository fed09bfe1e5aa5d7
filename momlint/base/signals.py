"""Turns termination signals into an exception, so that clean-up code runs.

Child programs end with momlint (see `momlint.solvers.nusmv` and `momlint.run.workers.pool`). Temporary files
and Java processes do not, so create them inside `raising_on_termination`. This module imports nothing from momlint.
"""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any

_SIGNALS = tuple(getattr(signal, name) for name in ("SIGTERM", "SIGHUP") if hasattr(signal, name))


class Ended(BaseException):
    """The termination signal `number` arrived. This is not an `Exception`, so that only the entry point catches it."""

    def __init__(self, number: int) -> None:
        super().__init__(number)
        self.number = number


@contextmanager
def raising_on_termination() -> Iterator[None]:
    """Make SIGTERM and SIGHUP raise `Ended` in the main thread, unless they are ignored (`nohup`).

    Outside this context, the signals end the process immediately, without waiting for a solver.
    """
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    before: dict[int, Any] = {}
    for number in _SIGNALS:
        if signal.getsignal(number) is signal.SIG_DFL:
            before[number] = signal.signal(number, _end)
    try:
        yield
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)


def _end(number: int, _frame: FrameType | None) -> None:
    raise Ended(number)
