"""Run work units in the child process of a `ChildSupervisor` (the *guard*), isolating hangs and crashes.

The child exchanges frames on standard input and output. It first sends ``("ready",)``, then accepts:

- ``("common", key, value)`` and ``("work", work, common key)``: stored without a reply.
- ``("run", units)``: answered by one ``("done", result)`` per unit and then ``("end",)``. ``("memory",)`` or
  ``("failed", text)`` ends the replies early.

To delegate work, a unit sends ``("common", key, value)`` and ``("help", number, work, seconds)``. It receives
``("results", number, [...])``.
"""

from __future__ import annotations

import contextlib
import os
import queue
import signal
import sys
import threading
from collections.abc import Iterator, Sequence
from typing import IO, Any, TypeVar

from momlint.base.clock import with_timer_paused
from momlint.base.memory import is_near_memory_limit
from momlint.run.workers.frames import read_frame, write_frame
from momlint.run.workers.work import Work, run_units

#: The environment variable with the memory cap in bytes of address space.
MEMORY = "MOMLINT_GUARD_MEMORY"
#: The environment variable with the folder that paths are relative to.
FOLDER = "MOMLINT_GUARD_FOLDER"
#: The environment variable with the number of workers available for delegated work.
WORKERS = "MOMLINT_GUARD_TAKERS"

R = TypeVar("R")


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

    folder = os.environ.get(FOLDER)
    if folder:
        os.chdir(folder)
    if os.getppid() != parent:  # the parent exited before `_die_with_parent` took effect
        os._exit(1)
    tasks: queue.SimpleQueue[Any] = queue.SimpleQueue()
    threading.Thread(target=_listen, args=(frames, tasks), daemon=True).start()
    write_frame(out, ("ready",))
    _serve(tasks, out)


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


class _Helper:
    """A runner in a child process that passes work to the parent's runner."""

    is_remote = False

    def __init__(self, tasks: queue.SimpleQueue[Any], out: IO[bytes]) -> None:
        self.workers = int(os.environ.get(WORKERS, "0"))
        self._tasks = tasks
        self._out = out
        self._sent: set[str] = set()
        self._asked = 0

    def run(self, work: Work[R], seconds: Sequence[float]) -> Iterator[R]:
        """Yield the results of all units in order. Pause the caller's timer, because each unit has its own."""
        common = work.common
        if common is not None and common.key not in self._sent:
            write_frame(self._out, ("common", common.key, common.value))
            self._sent.add(common.key)
        self._asked += 1
        write_frame(self._out, ("help", self._asked, work, list(seconds)))
        yield from with_timer_paused(self._answer)

    def _answer(self) -> list[Any]:
        while True:
            _, number, results = self._tasks.get()
            # Discard replies to earlier requests that timed out or were interrupted.
            if number == self._asked:
                reply: list[Any] = results
                return reply


def _serve(tasks: queue.SimpleQueue[Any], out: IO[bytes]) -> None:
    """Handle the guard's frames, as the module docstring describes."""
    common: dict[str, Any] = {}
    work: Work[Any] | None = None
    helper = _Helper(tasks, out)
    while True:
        match tasks.get():
            case ("common", key, value):
                common[key] = value
            case ("work", sent, key):
                work = sent
                if helper.workers:
                    sent.take_helper(helper)
                if key is not None:
                    sent.bind(common[key])
            case ("run", units):
                assert work is not None
                _run(work, units, out)


def _run(work: Work[Any], units: list[int], out: IO[bytes]) -> None:
    try:
        for _, result in run_units(work, units):
            write_frame(out, ("done", result))
    except MemoryError:
        write_frame(out, ("memory",))
    except Exception as error:  # noqa: BLE001  one unit's error must not affect the others
        write_frame(out, ("memory",) if is_near_memory_limit() else ("failed", f"{type(error).__name__}: {error}"))
    else:
        write_frame(out, ("end",))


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
