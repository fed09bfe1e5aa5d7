"""Run work units in the child process of a `ChildSupervisor` (the *guard*), isolating hangs and crashes.

The child exchanges frames on standard input and output. It first sends ``("ready",)``, then accepts:

- ``("work", work, snapshot)``: stored without a reply.
- ``("run", units)``: answered by one ``("done", result)`` per unit and then ``("end",)``. ``("memory",)`` or
  ``("failed", text)`` ends the replies early. ``("progress",)`` restarts the deadline.
"""

from __future__ import annotations

import contextlib
import os
import queue
import signal
import sys
import threading
from collections import deque
from typing import IO, Any

from momlint.base.memory import is_near_memory_limit
from momlint.base.snapshots import Snapshot
from momlint.run.workers.frames import read_frame, write_frame
from momlint.run.workers.work import Task, Work

#: The environment variable with the memory cap in bytes of address space.
MEMORY = "MOMLINT_GUARD_MEMORY"
#: The environment variable with the folder that paths are relative to.
FOLDER = "MOMLINT_GUARD_FOLDER"


def main() -> None:
    """Run work units until standard input closes."""
    # Ignore Ctrl-C. The guard handles it and stops this process.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    # Redirect other output to standard error, so that it cannot corrupt the frames.
    out = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)
    frames = _take_standard_input()
    parent = os.getppid()
    _die_with_parent()
    _cap_memory(int(os.environ.get(MEMORY, "0")))

    import momlint.lint  # noqa: F401  import before the first unit's deadline starts

    # A worker on another machine may lack the driver's folder. Its jobs then bring a snapshot.
    with contextlib.suppress(OSError):
        os.chdir(os.environ.get(FOLDER) or os.curdir)
    if os.getppid() != parent:  # the parent exited before `_die_with_parent` took effect
        os._exit(1)
    tasks: queue.SimpleQueue[Any] = queue.SimpleQueue()
    threading.Thread(target=_listen, args=(frames, tasks), daemon=True).start()
    write_frame(out, ("ready",))
    _serve(_GuardedTasks(tasks, out), out)


def _take_standard_input() -> IO[bytes]:
    """Return a duplicate of standard input, and redirect the original to the null device.

    On Windows, loading a library such as numpy hangs while another thread waits for the original.
    """
    duplicate = os.fdopen(os.dup(0), "rb")
    with open(os.devnull, "rb") as null:
        os.dup2(null.fileno(), 0)
    return duplicate


def _listen(stream: IO[bytes], tasks: queue.SimpleQueue[Any]) -> None:
    """Queue incoming frames. Exit when the guard closes the pipe, even if the current work unit hangs."""
    try:
        while True:
            tasks.put(read_frame(stream))
    except EOFError:
        os._exit(0)
    except Exception:  # noqa: BLE001  unpickling can raise any exception; the guard reports the exit
        os._exit(1)


class _GuardedTasks:
    """The `TaskQueue` of the guard's frames, which the module docstring describes."""

    def __init__(self, frames: queue.SimpleQueue[Any], out: IO[bytes]) -> None:
        self._frames = frames
        self._out = out
        self._work: Work[Any] | None = None
        self.units: deque[int] = deque()

    def current(self) -> Task:
        while not self.units:
            match self._frames.get():
                case ("work", work, snapshot):
                    self._work = work
                    if work.reads_files:  # A lead keeps its snapshot while it waits.
                        Snapshot.received = snapshot
                case ("run", units):
                    self.units += units
        assert self._work is not None
        return Task(self._work, self.units[0])

    def finish(self, result: object) -> None:
        write_frame(self._out, ("done", result))
        self.units.popleft()
        if not self.units:
            write_frame(self._out, ("end",))

    def restart_deadline(self) -> None:
        write_frame(self._out, ("progress",))


def _serve(tasks: _GuardedTasks, out: IO[bytes]) -> None:
    while True:
        work, unit = tasks.current()
        try:
            work.serve(unit, tasks)
        except Exception as error:  # noqa: BLE001  one unit's error must not affect the others
            is_out_of_memory = isinstance(error, MemoryError) or is_near_memory_limit()
            write_frame(out, ("memory",) if is_out_of_memory else ("failed", f"{type(error).__name__}: {error}"))
            tasks.units.clear()


def _cap_memory(size: int) -> None:
    if not size:
        return
    try:
        import resource
    except ImportError:  # Windows has no memory cap
        return
    _, hard = resource.getrlimit(resource.RLIMIT_AS)
    cap = size if hard == resource.RLIM_INFINITY else min(size, hard)
    with contextlib.suppress(ValueError, OSError):  # macOS and some sandboxes refuse the cap.
        resource.setrlimit(resource.RLIMIT_AS, (cap, hard))


def _die_with_parent() -> None:
    """Ask Linux to kill this process when the guard exits. A process stuck in native code cannot notice."""
    if sys.platform != "linux":
        return
    import ctypes

    set_parent_death_signal = 1
    ctypes.CDLL(None).prctl(set_parent_death_signal, signal.SIGKILL, 0, 0, 0)
