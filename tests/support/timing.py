"""Keep tests independent of the machine's speed and load.

No test asserts elapsed time. A test bounds work with `work_seconds`, and waits for at most `HANG_SECONDS`.
"""

from __future__ import annotations

import os
import time
from functools import cache
from typing import NoReturn

#: The elapsed seconds after which a process or a wait counts as hung. No passing test comes near it.
HANG_SECONDS = 900
#: The CPU seconds that the loop in `slowness` takes on the reference machine.
_REFERENCE_SECONDS = 0.09
#: One stall during the short sample of `stretched` must not cause a wait of an hour.
_MAX_LOAD = 20


@cache
def slowness() -> int:
    """Return how many times slower this machine computes than the reference machine, at least 1."""
    started = time.thread_time()
    sum(number * number % 7 for number in range(1_000_000))
    return max(1, round((time.thread_time() - started) / _REFERENCE_SECONDS))


def scaled(seconds: float) -> float:
    """Return a time limit that allows as much work here as `seconds` allow on the reference machine."""
    return seconds * slowness()


def work_seconds() -> float:
    """Return the CPU time of this process and its finished children, in seconds of the reference machine."""
    factor, times = slowness(), os.times()
    return (time.process_time() + times.children_user + times.children_system) / factor


def use_cpu(seconds: float) -> None:
    """Compute for `seconds` of CPU time."""
    until = time.thread_time() + seconds
    while time.thread_time() < until:
        sum(range(1000))


def stretched(seconds: float) -> float:
    """Return how long to wait now for another process that needs `seconds` on the idle reference machine.

    Use it only if no event shows that the process has finished, as when a broker must deliver nothing more.
    """
    sample, started = 0.05, time.monotonic()
    use_cpu(sample)
    load = min((time.monotonic() - started) / sample, _MAX_LOAD)
    return scaled(seconds) * load


def spin(*_: object, **__: object) -> NoReturn:
    """Run a busy loop that never ends."""
    while True:
        sum(range(1000))
