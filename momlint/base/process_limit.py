"""Limits the CPU time of a child process."""

from __future__ import annotations

import os
import sys
import time

from momlint.base.clock import note_waiting
from momlint.base.hangs import HangGuard

#: How often the parent should ask whether the limit is reached, in seconds.
POLL_SECONDS = 0.05
#: A process on a busy machine can wait seconds for a core or a disk.
_MIN_PATIENCE_SECONDS = 5.0


class ProcessLimit:
    """A limit of `seconds` on the CPU time that the process `pid` uses from now on.

    The limit is also reached if the process hangs for `seconds`, or for `_MIN_PATIENCE_SECONDS` if that is longer. Only
    Linux shows the CPU time of another process, so elsewhere the limit counts elapsed time.
    """

    def __init__(self, pid: int, seconds: float) -> None:
        self._pid = pid
        self._seconds = seconds
        self._started = time.monotonic()
        self._first_cpu = _cpu_seconds_of(pid)
        self._guard = HangGuard(max(seconds, _MIN_PATIENCE_SECONDS), self._first_cpu or 0.0)

    def is_reached(self) -> bool:
        """Return whether the process must be stopped."""
        note_waiting()
        # A process with several threads gets at least `seconds` of elapsed time.
        is_late = time.monotonic() - self._started >= self._seconds
        cpu = _cpu_seconds_of(self._pid)
        if cpu is None or self._first_cpu is None:
            return is_late
        return self._guard.is_hung(cpu) or (is_late and cpu - self._first_cpu >= self._seconds)


def _cpu_seconds_of(pid: int) -> float | None:
    """Return the CPU time of a process and its children, or None if the system does not show it."""
    if sys.platform != "linux":
        return None
    try:
        with open(f"/proc/{pid}/stat", "rb") as stream:
            # The program's name is in brackets and may contain spaces. See proc_pid_stat(5) for the fields.
            fields = stream.read().rpartition(b")")[2].split()
    except OSError:
        return None
    # These are utime, stime, cutime and cstime, in clock ticks.
    own = sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")
    return own + sum(_cpu_seconds_of(child) or 0.0 for child in _running_children(pid))


def _running_children(pid: int) -> list[int]:
    """Return the children of the main thread of a process, or none if the kernel does not list them."""
    try:
        with open(f"/proc/{pid}/task/{pid}/children", "rb") as stream:
            return [*map(int, stream.read().split())]
    except OSError:
        return []
