"""Runs computations with a limit on their CPU time.

A limit counts CPU time, so that other load on the machine does not change a result. Elapsed time only stops work that
hangs without using the CPU (see `momlint.base.hangs`).

The alarm counts elapsed time, which passes at least as fast as a thread's CPU time. If it fires early, it is set again.
SIGALRM interrupts the main thread as Ctrl-C does, so loops do not need to poll a deadline. Interruptible code must work
on private data and store only complete results.

The alarm is unavailable on Windows and outside the main thread. There, `limited` runs without a limit.
"""

from __future__ import annotations

import signal
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import TypeVar

from momlint.base.hangs import HangGuard
from momlint.base.recording import note_unrepeatable

T = TypeVar("T")

#: Seconds until the alarm repeats. Python discards exceptions raised in some contexts, such as `__del__`.
_REPEAT_SECONDS = 1.0
#: The fewest seconds until the alarm repeats if it fired too early or during an import.
_RETRY_SECONDS = 0.02
#: Work counts as hung if it makes no progress for this multiple of its limit, but not before the minimum.
_HANG_FACTOR, _MIN_HANG_SECONDS = 10, 30.0
_IMPORTER = "<frozen importlib._bootstrap>"


class OutOfTime(BaseException):
    """The time limit expired. This is not an `Exception`, so that only `limited` catches it."""

    def __init__(self, clock: _Clock) -> None:
        super().__init__()
        self.clock = clock


class _ThreadAccount(threading.local):
    """The CPU seconds that a thread has spent `off_the_clock`."""

    uncounted = 0.0


_ACCOUNT = _ThreadAccount()


def cpu_seconds() -> float:
    """Return the CPU time of the calling thread. Deadlines are values of this clock, and apply only in that thread."""
    return time.thread_time() - _ACCOUNT.uncounted


def hang_seconds(limit: float) -> float:
    """Return the elapsed seconds without progress after which work hangs, if it may use `limit` CPU seconds."""
    return max(_HANG_FACTOR * limit, _MIN_HANG_SECONDS)


class _Clock:
    """A timer that pauses any enclosing timer while it runs. It never fires if `seconds` is None."""

    running: _Clock | None = None

    def __init__(self, seconds: float | None) -> None:
        self.seconds = seconds
        self.outer: _Clock | None = None
        self._cpu_start = self._cpu_deadline = 0.0
        self.guard = HangGuard(hang_seconds(seconds or 0), cpu_seconds())
        self._is_armed = False

    def start(self) -> None:
        """Start this timer and pause the enclosing one."""
        self._cpu_start = cpu_seconds()
        if self.seconds is not None:
            self._cpu_deadline = self._cpu_start + self.seconds
        self.outer = _Clock.running
        self._is_armed = True
        _Clock.running = self
        signal.setitimer(signal.ITIMER_REAL, self.seconds or 0, _REPEAT_SECONDS)

    def stop(self) -> None:
        """Stop this timer and resume the enclosing one. Repeated calls have no effect."""
        if not self._is_armed:
            return
        # Disable the alarm first, so that it cannot interrupt the rest.
        signal.setitimer(signal.ITIMER_REAL, 0)
        self._is_armed = False
        outer = self.outer
        if outer is None or outer.seconds is None:
            _Clock.running = outer
            return
        outer._cpu_deadline += cpu_seconds() - self._cpu_start
        outer.guard.resume()
        _Clock.running = outer
        _set_alarm(outer.seconds_left())

    def seconds_left(self) -> float:
        """Return the CPU seconds that are left."""
        return self._cpu_deadline - cpu_seconds()

    def has_expired(self) -> bool:
        """Return whether the work has used up its CPU time, or hangs."""
        return self.seconds_left() <= 0 or self.guard.is_hung(cpu_seconds())


def _set_alarm(seconds: float) -> None:
    signal.setitimer(signal.ITIMER_REAL, max(seconds, _RETRY_SECONDS), _REPEAT_SECONDS)


def _on_alarm(_number: int, frame: FrameType | None) -> None:
    clock = _Clock.running
    if clock is None or clock.seconds is None:
        return  # An outer timer fired just before it was paused. It fires again when it resumes.
    # Interrupting an import would leave a partly loaded module, and some modules cannot be loaded twice.
    if not clock.has_expired() or is_importing(frame):
        _set_alarm(clock.seconds_left())
        return
    raise OutOfTime(clock)


def is_importing(frame: FrameType | None) -> bool:
    """Return whether an import is in progress in the call stack of `frame`."""
    while frame is not None:
        if frame.f_code.co_filename == _IMPORTER:
            return True
        frame = frame.f_back
    return False


def _alarm_available() -> bool:
    has_timer = hasattr(signal, "setitimer") and hasattr(signal, "SIGALRM")
    return has_timer and threading.current_thread() is threading.main_thread()


def with_timer_paused(action: Callable[[], T]) -> T:
    """Run `action` with the enclosing timer paused, for work that has its own time limit."""
    if not _alarm_available() or _Clock.running is None:
        return action()
    clock = _Clock(None)
    try:
        clock.start()
        return action()
    finally:
        clock.stop()


def off_the_clock(action: Callable[[], T]) -> T:
    """Run `action` with the enclosing timer paused, and then set `cpu_seconds` back, so that no deadline is nearer."""

    def uncounted() -> T:
        started = cpu_seconds()
        try:
            return action()
        finally:
            _ACCOUNT.uncounted += cpu_seconds() - started

    return with_timer_paused(uncounted)


def note_waiting() -> None:
    """Tell the running timer that its work waits for a process with a limit of its own, and so does not hang."""
    if _Clock.running is not None and _alarm_available():
        _Clock.running.guard.reset()


class _Handler:
    """Records whether the SIGALRM handler is installed."""

    installed = False


@contextmanager
def listening() -> Iterator[None]:
    """Install the SIGALRM handler once for a block, so that each timer inside it is cheap."""
    if _Handler.installed or not _alarm_available():
        yield
        return
    handler = signal.signal(signal.SIGALRM, _on_alarm)
    _Handler.installed = True
    try:
        yield
    finally:
        _Handler.installed = False
        signal.signal(signal.SIGALRM, handler)


def limited(seconds: float, action: Callable[[], T]) -> T | None:
    """Return the result of `action`, or None if it needs more than `seconds` of CPU time or hangs.

    `action` must not return None itself. Any enclosing time limit is paused meanwhile.
    """
    if not _alarm_available():
        return action()
    if not _Handler.installed:
        with listening():
            return limited(seconds, action)
    clock = _Clock(seconds)
    try:
        try:
            clock.start()
            return action()
        finally:
            clock.stop()
    except OutOfTime as end:
        # The alarm may have fired inside `stop`.
        clock.stop()
        note_unrepeatable()  # Another machine may finish the work.
        if end.clock is not clock:
            raise
        return None
    finally:
        # Ctrl-C or a cancellation may have interrupted `stop` too.
        clock.stop()
