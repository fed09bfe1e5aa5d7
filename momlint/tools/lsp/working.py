"""Run cancellable jobs one at a time in the main thread.

Only the main thread can be interrupted by signals, which both timeouts and cancellation use. Another thread talks to
the editor. An interrupted job must leave no partial state.
"""

from __future__ import annotations

import _thread
import queue
import signal
import sys
from collections.abc import Callable
from concurrent.futures import Future
from types import FrameType
from typing import Any, TypeVar

from momlint.base.clock import is_importing

T = TypeVar("T")

#: The interval for repeating a cancellation, in seconds. The signal is ignored during imports.
AGAIN = 0.02
# Cancellation has a signal of its own. A shared handler could not tell overlapping cancellations from Ctrl-C.
if sys.platform == "win32":
    _CANCEL = signal.SIGBREAK
else:
    _CANCEL = signal.SIGUSR1


class Superseded(BaseException):
    """Cancels the running job. It is not an `Exception`, so that only `Worker` catches it."""


class CancellableJob:
    """A queued action. Its `future` gets None if the job is interrupted, and is cancelled if it never starts."""

    def __init__(self, action: Callable[[], Any]) -> None:
        self.action = action
        self.future: Future[Any] = Future()
        self.unwanted = False


class Worker:
    """A job queue. Call `run` in the main thread and the other methods in another thread."""

    def __init__(self) -> None:
        self._jobs: queue.SimpleQueue[CancellableJob | None] = queue.SimpleQueue()
        self._current: CancellableJob | None = None

    def submit(self, action: Callable[[], T]) -> CancellableJob:
        """Queue an action and return its job."""
        job = CancellableJob(action)
        self._jobs.put(job)
        return job

    def drop(self, job: CancellableJob) -> None:
        """Cancel a queued or running job. The call may be repeated until the job ends."""
        job.unwanted = True
        if self._current is job:
            _thread.interrupt_main(_CANCEL)

    def stop(self) -> None:
        """Cancel the running job and make `run` return."""
        self._jobs.put(None)
        job = self._current
        if job is not None:
            self.drop(job)

    def run(self) -> None:
        """Run jobs until `stop` is called."""
        before = signal.signal(_CANCEL, self._interrupted)
        try:
            while (job := self._next()) is not None:
                self._do(job)
        finally:
            signal.signal(_CANCEL, before)

    def _next(self) -> CancellableJob | None:
        while True:
            try:
                # Use a timeout, because some systems delay signals while a thread waits for a lock.
                return self._jobs.get(timeout=1)
            except queue.Empty:
                continue

    def _do(self, job: CancellableJob) -> None:
        if job.unwanted or not job.future.set_running_or_notify_cancel():
            job.future.cancel()
            return
        try:
            try:
                self._current = job
                result = job.action()
            finally:
                self._current = None
        except Superseded:
            self._current = None
            job.future.set_result(None)
        except Exception as error:  # noqa: BLE001  the future passes the error to the caller
            job.future.set_exception(error)
        else:
            job.future.set_result(result)

    def _interrupted(self, _number: int, frame: FrameType | None) -> None:
        job = self._current
        if job is not None and job.unwanted and not is_importing(frame):
            raise Superseded
