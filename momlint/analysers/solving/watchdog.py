"""Interrupt a z3 call that has used up its CPU time.

z3's own timeout counts elapsed time, and a Python signal handler cannot run until z3 returns. One background thread
therefore watches the calls of all other threads.
"""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Callable
from typing import TypeVar

from momlint.analysers.solving.limits import SolverLimits

T = TypeVar("T")

_POLL_SECONDS = 0.05


class _Call:
    """A running solver call that may use `seconds` of CPU time."""

    def __init__(self, seconds: float, interrupt: Callable[[], object]) -> None:
        self._cpu_deadline = time.process_time() + seconds
        self._elapsed_deadline = time.monotonic() + seconds
        self._interrupt = interrupt
        self.is_interrupted = False

    def interrupt_if_late(self) -> None:
        # Not every system shows the CPU time of another thread. Both of these clocks run at least as fast as it.
        if time.monotonic() >= self._elapsed_deadline and time.process_time() >= self._cpu_deadline:
            self.is_interrupted = True
            self._interrupt()


class _Watchdog:
    """The watching thread. It starts with the first call, and sleeps while there is none."""

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        """Forget the thread and its calls, which a forked child does not inherit."""
        self._lock = threading.Lock()
        self._has_calls = threading.Event()
        self._calls: dict[int, _Call] = {}
        self._thread: threading.Thread | None = None

    def watch(self, call: _Call) -> None:
        """Watch the call that the current thread is about to make."""
        with self._lock:
            self._calls[threading.get_ident()] = call
            if self._thread is None:
                self._thread = threading.Thread(target=self._run, name="momlint-watchdog", daemon=True)
                self._thread.start()
            if not self._has_calls.is_set():
                self._has_calls.set()

    def release(self) -> None:
        """Stop watching the current thread. No interrupt follows."""
        with self._lock:
            self._calls.pop(threading.get_ident(), None)

    def _run(self) -> None:
        while True:
            self._has_calls.wait()
            time.sleep(_POLL_SECONDS)
            with self._lock:
                # Keep no reference to a call, because z3 must not free a solver in this thread.
                for thread in self._calls:
                    self._calls[thread].interrupt_if_late()
                if not self._calls:
                    self._has_calls.clear()


_WATCHDOG = _Watchdog()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_WATCHDOG.reset)


def before_deadline(limits: SolverLimits, solve: Callable[[], T], interrupt: Callable[[], object]) -> T:
    """Return the result of `solve`. At the deadline, call `interrupt` from another thread and raise `GaveUp`."""
    seconds = limits.seconds_left()
    if seconds is None:
        return solve()
    call = _Call(seconds, interrupt)
    try:
        _WATCHDOG.watch(call)
        answer = solve()
    finally:
        _WATCHDOG.release()
    if call.is_interrupted:
        raise limits.timed_out()
    return answer
