"""Runs tasks in forked copies of this process.

A copy has the modules and the input that this process has loaded, so it starts at once and receives only task numbers.
Workers only save time: this process runs each task whose result does not arrive, and so reports every failure itself.
The pool of `momlint.run.workers.pool` instead limits the time and memory of each worker, and needs no ``fork``.

Each worker has its own pipe. The workers of `concurrent.futures` share one, so that pool hangs if a worker is killed
while it sends a result.
"""

from __future__ import annotations

import contextlib
import ctypes
import os
import pickle
import signal
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from multiprocessing.connection import Connection, Pipe, wait
from typing import Any, NoReturn, TypeVar

from momlint.base.clock import with_timer_paused
from momlint.base.progress import LISTENERS
from momlint.base.recording import Recording, paused

T = TypeVar("T")

#: The workers stop if they have failed this many more tasks than they have finished.
MAX_FAILURES = 8
_SET_PARENT_DEATH_SIGNAL = 1


def results_of(tasks: Sequence[Callable[[], T]], run: Callable[[Callable[[], T]], T], workers: int) -> Iterator[T]:
    """Yield the result of each task in order. The `workers` call `run`, which returns None to refuse a task."""
    with contextlib.closing(_Pool([partial(run, task) for task in tasks])) as pool:
        pool.start(workers)
        for number, task in enumerate(tasks):
            reply = pool.reply_to(number)
            if reply is None:
                yield task()
                continue
            result, consulted = pickle.loads(reply)
            if Recording.running and consulted:
                Recording.running.absorb(consulted)
            yield result


class _Pool:
    """Gives each worker the next task when it has finished one."""

    def __init__(self, tasks: Sequence[Callable[[], object]]) -> None:
        self._tasks = tasks
        self._waiting = deque(range(len(tasks)))
        #: By the connection to each worker, its process id and its current task.
        self._processes: dict[Connection, int] = {}
        self._running: dict[Connection, int] = {}
        self._replies: dict[int, bytes] = {}
        #: The number of tasks that have failed in a worker, less the number that have finished.
        self._failures = 0

    def start(self, count: int) -> None:
        """Start `count` workers, or as many as the system allows."""
        is_recorded = Recording.running is not None
        for _ in range(count):
            try:
                connection, other_end = Pipe()
                with other_end, paused():
                    self._fork(connection, other_end, is_recorded=is_recorded)
            except OSError:
                return  # A limit on processes or open files leaves more tasks to this process.
            self._assign(connection)

    def reply_to(self, number: int) -> bytes | None:
        """Wait for the pickled reply to a task. Return None if no worker has one."""
        with_timer_paused(lambda: self._wait_for(number))  # Each task has its own time limits.
        return self._replies.pop(number, None)

    def close(self) -> None:
        """Stop all workers."""
        for connection in [*self._processes]:
            self._stop(connection)

    def _fork(self, connection: Connection, other_end: Connection, *, is_recorded: bool) -> None:
        parent = os.getpid()
        if process := os.fork():
            self._processes[connection] = process
        else:
            _serve(self._tasks, other_end, parent, is_recorded=is_recorded)

    def _wait_for(self, number: int) -> None:
        # Workers that have finished later tasks get new ones, even if this reply has already arrived.
        self._receive(timeout=0)
        while self._running and (number in self._running.values() or number in self._waiting):
            self._receive(timeout=None)

    def _receive(self, timeout: float | None) -> None:
        ready = wait(self._running, timeout) if self._running else []
        for connection in [connection for connection in self._running if connection in ready]:
            try:
                reply = connection.recv_bytes()
            except (EOFError, OSError):
                self._stop(connection)  # The worker has died.
                continue
            number = self._running.pop(connection)
            if reply:
                self._replies[number] = reply
            self._failures += -1 if reply else 1
            self._assign(connection)

    def _assign(self, connection: Connection) -> None:
        if self._failures >= MAX_FAILURES:
            self._waiting.clear()
        if not self._waiting:
            self._stop(connection)
            return
        self._running[connection] = self._waiting.popleft()
        try:
            connection.send(self._running[connection])
        except OSError:
            self._stop(connection)  # The worker has died.

    def _stop(self, connection: Connection) -> None:
        process = self._processes.pop(connection)
        # SIGTERM lets a running task remove its temporary files.
        is_running = self._running.pop(connection, None) is not None
        connection.close()
        # The system has already removed a dead worker if the caller of momlint ignores SIGCHLD.
        with contextlib.suppress(ProcessLookupError, ChildProcessError):
            os.kill(process, signal.SIGTERM if is_running else signal.SIGKILL)
            os.waitpid(process, 0)


def _serve(
    tasks: Sequence[Callable[[], object]], connection: Connection, parent: int, *, is_recorded: bool
) -> NoReturn:
    """Reply to each task number with a pickle, or with nothing if the task fails. Never return to the caller's code."""
    try:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        ctypes.CDLL(None).prctl(_SET_PARENT_DEATH_SIGNAL, signal.SIGTERM, 0, 0, 0)
        LISTENERS.clear()
        while os.getppid() == parent:
            task = tasks[connection.recv()]
            connection.send_bytes(with_timer_paused(partial(_reply, task, is_recorded=is_recorded)))
    finally:
        os._exit(0)


def _reply(task: Callable[[], Any], *, is_recorded: bool) -> bytes:
    consulted = Recording.running = Recording() if is_recorded else None
    try:
        result = task()
        return b"" if result is None else pickle.dumps((result, consulted), pickle.HIGHEST_PROTOCOL)
    except Exception:  # noqa: BLE001  the parent runs the task again, and raises the error
        return b""
    finally:
        Recording.running = None
