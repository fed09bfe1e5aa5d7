"""Runs work units on this machine: in a pool of supervised child processes, or one at a time in this process.

`Processes` is the pool, and `Serial` the runner without time or memory limits.

A `ChildSupervisor` gives its child a deadline and a memory cap. A unit that hangs, crashes or runs out of memory
becomes a `UnitFault`, and a new child runs the remaining units. Children are slow to start, so they are reused across
shards. A unit that crashes in a reused child is retried once in a new one, because an earlier unit may be the cause.

The child runs `main`, and exchanges frames on standard input and output. It first sends ``("ready",)``, then accepts:

- ``("work", work, snapshot)``: stored without a reply.
- ``("run", units)``: answered by one ``("done", result)`` per unit and then ``("end",)``. ``("memory",)`` or
  ``("failed", text)`` ends the replies early.

A unit may send ``("ask", request)``, and then waits for the supervisor's reply. That restarts its deadline.

A frame holds the pickle length, the buffer count and each buffer length as eight-byte integers, then the pickle and the
buffers. Arrays use out-of-band buffers to avoid copies, because they can reach hundreds of megabytes.
"""

from __future__ import annotations

import contextlib
import os
import pickle
import queue
import signal
import struct
import subprocess
import sys
import tempfile
import threading
import zlib
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from types import TracebackType
from typing import IO, Any, ClassVar, Self, TypeVar

from momlint.base.errors import InternalError
from momlint.base.memory import is_near_memory_limit
from momlint.base.phrasing import phrase
from momlint.base.process_limit import POLL_SECONDS, ProcessLimit
from momlint.base.snapshots import Snapshot
from momlint.run.workers.work import Shard, UnitFault, Work, make_shards

R = TypeVar("R")
Progress = Callable[[str], None]

#: The default time limit per unit, in CPU seconds.
DEADLINE = 600.0
#: The time limit for starting a child, in CPU seconds.
_START = 120.0
_POSIX = os.name == "posix"
#: Disable threads in numerical libraries. Each reserves address space, and the shards already use all cores.
_SINGLE_THREADED = {
    "OMP_NUM_THREADS": "1",
    "OPENBLAS_NUM_THREADS": "1",
    "MKL_NUM_THREADS": "1",
    "MALLOC_ARENA_MAX": "2",
    "PYDANTIC_DISABLE_PLUGINS": "__all__",
}

#: The environment variable with the memory cap in bytes of address space.
MEMORY = "MOMLINT_CHILD_MEMORY"
#: The environment variable with the folder that paths are relative to.
FOLDER = "MOMLINT_CHILD_FOLDER"

_NUMBER = struct.Struct("<Q")
#: Data is not compressed if a sample of this size shrinks to more than the fraction `_DENSE` of its bytes.
_SAMPLE_BYTES, _DENSE = 1 << 16, 0.95


class Processes:
    """A runner with up to `jobs` child processes, started on demand. Use it as a context manager."""

    name = "process"

    def __init__(self, jobs: int, limits: ShardLimits, progress: Progress = lambda _: None) -> None:
        self.workers = jobs
        self._supervisors = [ChildSupervisor(limits, os.getcwd()) for _ in range(jobs)]
        # Keep one thread per child, because Linux kills a child when the thread that started it exits.
        self._threads = [ThreadPoolExecutor(1) for _ in range(jobs)]
        self._progress = progress

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        for supervisor in self._supervisors:
            supervisor.close()
        for thread in self._threads:
            thread.shutdown(cancel_futures=True)

    def workers_for(self, seconds: float) -> int:
        """Return the size of the pool."""
        return self.workers

    def run(self, work: Work[R], seconds: Sequence[float]) -> Iterator[R]:
        """Yield the results of all work units in order. `seconds` holds the expected time of each work unit."""
        shards = make_shards(seconds, self.workers, work.shard_seconds)
        waiting: queue.SimpleQueue[Shard] = queue.SimpleQueue()
        for shard in shards:
            waiting.put(shard)
        done: queue.SimpleQueue[Any] = queue.SimpleQueue()
        stop = threading.Event()

        def serve(supervisor: ChildSupervisor) -> None:
            try:
                while not stop.is_set():
                    shard = waiting.get_nowait()
                    for unit, result in supervisor.run(work, shard):
                        done.put(("unit", unit, result))
                    done.put(("shard",))
            except queue.Empty:
                pass  # no shards remain
            except BaseException as error:  # noqa: BLE001  re-raised in the calling thread
                done.put(("error", error))

        for supervisor, thread in zip(self._supervisors[: len(shards)], self._threads, strict=False):
            thread.submit(serve, supervisor)
        try:
            yield from self._in_order(done, len(shards), work.units)
        finally:
            stop.set()

    def _in_order(self, done: queue.SimpleQueue[Any], shards: int, units: int) -> Iterator[Any]:
        """Yield the results from the `done` queue in unit order, and hold back those that arrive early."""
        early_results: dict[int, Any] = {}
        upcoming = finished = results = 0
        self._progress(f"task 1 of {units}")
        while finished < shards or upcoming < units:
            match done.get():
                case ("unit", unit, result):
                    early_results[unit] = result
                    results += 1
                    self._progress(f"task {results + 1} of {units}" if results < units else "")
                case ("error", error):
                    raise error
                case ("shard",):
                    finished += 1
            while upcoming in early_results:
                yield early_results.pop(upcoming)
                upcoming += 1


class Serial:
    """The in-process runner. Other runners must return the same results."""

    name = "serial"

    def __init__(self, progress: Callable[[str], None] = lambda _: None) -> None:
        self._progress = progress

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        """Do nothing, because this runner holds no resources."""

    def workers_for(self, seconds: float) -> int:
        return 1

    def run(self, work: Work[R], seconds: Sequence[float]) -> Iterator[R]:
        """Yield the results of all work units in order."""
        for unit in range(work.units):
            self._progress(f"task {unit + 1} of {work.units}")
            try:
                result = work.run(unit)
            except MemoryError:
                result = work.undecided(unit, ShardLimits().memory_short())
            if unit + 1 == work.units:
                self._progress("")
            yield result


@dataclass(frozen=True, slots=True)
class ShardLimits:
    """The limits of one work unit: `seconds` of CPU time and `memory` in bytes of address space (0 for no cap).

    The cap uses RLIMIT_AS, so it has no effect on Windows.
    """

    seconds: float = DEADLINE
    memory: int = 0

    def deadline_passed(self) -> UnitFault:
        """Return the fault for a work unit that timed out."""
        return UnitFault(
            "deadline", phrase("stopped-after", seconds=self.seconds), "raise the time limit with `--shard-seconds`"
        )

    def memory_short(self) -> UnitFault:
        """Return the fault for a work unit that ran out of memory."""
        return UnitFault(
            "memory",
            phrase("memory-limit", memory=self.memory // 2**20) if self.memory else phrase("out-of-memory"),
            "raise the limit with `--shard-memory`, or use a machine with more memory",
        )


class ChildSupervisor:
    """A context manager that supervises one child process at a time. It is not thread-safe.

    `folder` is the child's working directory.
    """

    def __init__(self, limits: ShardLimits, folder: str | None = None) -> None:
        self.limits = limits
        self.folder = folder
        self._child: _Child | None = None
        self._lock = threading.Lock()
        self._closed = False

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.close()

    def close(self) -> None:
        """Kill the child. Any thread may call this method; an active `run` then raises `InternalError`."""
        with self._lock:
            self._closed = True
            process, self._child = self._child, None
        if process is not None:
            process.kill()

    def run(
        self,
        work: Work[R],
        units: Sequence[int],
        snapshot: Snapshot | None = None,
        answer: Callable[[Any], object] | None = None,
    ) -> Iterator[tuple[int, R]]:
        """Yield (unit, result) in order, using `Work.undecided` for a work unit that hangs or crashes.

        The units read `snapshot` before the disk. `answer` replies to their calls of `child.ask_supervisor`. Raise
        `InternalError` if a child cannot start.
        """
        pending = list(units)
        while pending:
            process = self._running_child()
            fault: UnitFault | None = None
            try:
                process.send(work, pending, snapshot)
                while True:
                    # The docstring of this module describes the frames.
                    frame = process.next_frame(self.limits.seconds)
                    if frame[0] == "done":
                        process.served += 1
                        yield pending.pop(0), frame[1]
                    elif frame[0] == "ask":
                        assert answer is not None
                        process.reply(answer(frame[1]))
                    else:
                        break
                fault = self._fault(frame)
            except queue.Empty:
                fault = self.limits.deadline_passed()
            except (EOFError, BrokenPipeError):
                fault = self._crash_fault(process)
            except BaseException:
                # The caller has stopped. Kill the child so that the next run gets no stale results.
                self._kill_child()
                raise
            if fault is not None:
                self._kill_child()
                # Retry the unit in a new child, unless it timed out or had the child to itself.
                if process.served == 0 or fault.kind == "deadline":
                    unit = pending.pop(0)
                    yield unit, work.undecided(unit, fault)

    def _fault(self, frame: tuple[Any, ...]) -> UnitFault | None:
        """Return the fault that the last frame of a shard reports, or None if the shard finished."""
        match frame:
            case ("memory",):
                return self.limits.memory_short()
            case ("failed", text):
                return UnitFault(
                    "crash",
                    phrase("worker-failed", why=text),
                    "this is a bug in momlint; please report it with the input",
                )
        return None  # the end of the shard

    def _crash_fault(self, process: _Child) -> UnitFault:
        with self._lock:
            if self._closed:
                raise InternalError("the shard was cancelled")
        return UnitFault(
            "crash",
            phrase("process-died", why=process.cause_of_death()),
            "this is a bug in momlint or one of its libraries; please report it with the input",
        )

    def _running_child(self) -> _Child:
        """Return the child process, and start one if necessary."""
        with self._lock:
            if self._closed:
                raise InternalError("the shard was cancelled")
            if self._child is None:
                self._child = _Child(self.limits, self.folder)
            return self._child

    def _kill_child(self) -> None:
        with self._lock:
            process, self._child = self._child, None
        if process is not None:
            process.kill()


class _Child:
    """One child process.

    `served` counts its completed units. After it exits, `log_tail` holds its last line of standard error.
    """

    def __init__(self, limits: ShardLimits, folder: str | None) -> None:
        self.served = 0
        self._work: Work[Any] | None = None
        # Pass on this process's import path, because momlint may come from an archive.
        path = os.pathsep.join(os.path.abspath(entry or ".") for entry in sys.path)
        environment = {**os.environ, **_SINGLE_THREADED, "PYTHONPATH": path, MEMORY: str(limits.memory)}
        if folder is not None:
            environment[FOLDER] = folder
        self._errors = tempfile.TemporaryFile()  # noqa: SIM115  closed in `kill`
        self._process = subprocess.Popen(
            [sys.executable, "-P", "-c", "from momlint.run.workers.pool import main; main()"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self._errors,
            env=environment,
            # Use a separate process group, so that killing the child also kills any model checker it started.
            process_group=0 if _POSIX else None,
        )
        self._frames: queue.SimpleQueue[Any] = queue.SimpleQueue()
        assert self._process.stdout is not None
        # Read frames in a thread, because queues support timeouts on every platform.
        self._listener = threading.Thread(target=self._listen, args=(self._process.stdout,), daemon=True)
        self._listener.start()
        try:
            is_ready = self.next_frame(_START) == ("ready",)
        except (EOFError, queue.Empty):
            is_ready = False
        except BaseException:
            self.kill()
            raise
        if not is_ready:
            self.kill()
            raise InternalError(f"cannot start a worker process: {self.log_tail}")

    def _listen(self, stream: IO[bytes]) -> None:
        try:
            while True:
                self._frames.put(read_frame(stream))
        except EOFError:
            self._frames.put(None)
        except MemoryError:
            self._frames.put(("memory",))
        except Exception as error:  # noqa: BLE001  unpickling can raise any exception
            self._frames.put(("failed", f"unreadable result: {type(error).__name__}: {error}"))

    def send(self, work: Work[Any], units: list[int], snapshot: Snapshot | None) -> None:
        """Send `units`, preceded by the job and its snapshot if the child lacks them."""
        assert self._process.stdin is not None
        if work is not self._work:
            write_frame(self._process.stdin, ("work", work, snapshot))
            self._work = work
        write_frame(self._process.stdin, ("run", units))

    def reply(self, answer: object) -> None:
        """Send the answer that the running unit waits for."""
        assert self._process.stdin is not None
        write_frame(self._process.stdin, answer)

    def next_frame(self, seconds: float) -> Any:
        """Return the next frame. Raise `queue.Empty` after `seconds` of the child's time, or `EOFError` if it exits."""
        limit = ProcessLimit(self._process.pid, seconds)
        while True:
            try:
                frame = self._frames.get(timeout=min(seconds, POLL_SECONDS))
            except queue.Empty:
                if limit.is_reached():
                    raise
                continue
            if frame is None:
                raise EOFError
            return frame

    def cause_of_death(self) -> str:
        """Return the name of the signal that ended the child, or its exit code."""
        code = self._process.wait()
        if code >= 0:
            return f"exit code {code}"
        try:
            return signal.Signals(-code).name
        except ValueError:
            return f"signal {-code}"

    def kill(self) -> None:
        """Kill the child and release its resources."""
        if _POSIX:
            with contextlib.suppress(ProcessLookupError, PermissionError):  # macOS refuses a group that has exited.
                os.killpg(self._process.pid, signal.SIGKILL)
        else:
            self._process.kill()
        self._process.wait()
        self._listener.join()
        for stream in (self._process.stdin, self._process.stdout):
            # Unsent data is no longer needed.
            with contextlib.suppress(BrokenPipeError):
                stream.close()  # type: ignore[union-attr]
        self._errors.seek(0)
        lines = self._errors.read().decode("utf-8", "replace").strip().splitlines()
        self.log_tail = lines[-1] if lines else "no error output"
        self._errors.close()


class _Supervisor:
    """The connection of this process to its supervisor."""

    frames: ClassVar[queue.SimpleQueue[Any]] = queue.SimpleQueue()
    out: ClassVar[IO[bytes]]


def ask_supervisor(request: object) -> Any:
    """Return the supervisor's answer to a request of the running work unit. See `ChildSupervisor.run`."""
    write_frame(_Supervisor.out, ("ask", request))
    return _Supervisor.frames.get()


def main() -> None:
    """Run work units until standard input closes."""
    # Ignore Ctrl-C. The supervisor handles it and stops this process.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    # Redirect other output to standard error, so that it cannot corrupt the frames.
    _Supervisor.out = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)
    stream = _take_standard_input()
    parent = os.getppid()
    _die_with_parent()
    _cap_memory(int(os.environ.get(MEMORY, "0")))

    import momlint.checking  # noqa: F401  import before the first unit's deadline starts

    # A worker on another machine may lack the driver's folder. Its jobs then bring a snapshot.
    with contextlib.suppress(OSError):
        os.chdir(os.environ.get(FOLDER) or os.curdir)
    if os.getppid() != parent:  # the parent exited before `_die_with_parent` took effect
        os._exit(1)
    threading.Thread(target=_listen, args=(stream,), daemon=True).start()
    write_frame(_Supervisor.out, ("ready",))
    _serve()


def _take_standard_input() -> IO[bytes]:
    """Return a duplicate of standard input, and redirect the original to the null device.

    On Windows, loading a library such as numpy hangs while another thread waits for the original.
    """
    duplicate = os.fdopen(os.dup(0), "rb")
    with open(os.devnull, "rb") as null:
        os.dup2(null.fileno(), 0)
    return duplicate


def _listen(stream: IO[bytes]) -> None:
    """Queue incoming frames. Exit when the supervisor closes the pipe, even if the current work unit hangs."""
    try:
        while True:
            _Supervisor.frames.put(read_frame(stream))
    except EOFError:
        os._exit(0)
    except Exception:  # noqa: BLE001  unpickling can raise any exception; the supervisor reports the exit
        os._exit(1)


def _serve() -> None:
    work: Work[Any] | None = None
    while True:
        match _Supervisor.frames.get():
            case ("work", work, snapshot):
                Snapshot.received = snapshot
            case ("run", units):
                assert work is not None
                write_frame(_Supervisor.out, _run_units(work, units))


def _run_units(work: Work[Any], units: list[int]) -> tuple[str, ...]:
    """Send the result of each unit, and return the frame that ends the replies."""
    try:
        for unit in units:
            write_frame(_Supervisor.out, ("done", work.run(unit)))
    except Exception as error:  # noqa: BLE001  one unit's error must not affect the others
        if isinstance(error, MemoryError) or is_near_memory_limit():
            return ("memory",)
        return "failed", f"{type(error).__name__}: {error}"
    return ("end",)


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
    """Ask Linux to kill this process when the supervisor exits. A process stuck in native code cannot notice."""
    if sys.platform != "linux":
        return
    import ctypes

    set_parent_death_signal = 1
    ctypes.CDLL(None).prctl(set_parent_death_signal, signal.SIGKILL, 0, 0, 0)


def packed(value: object) -> bytes:
    """Pickle and compress a value that travels between machines."""
    data = pickle.dumps(value, pickle.HIGHEST_PROTOCOL)
    # The job of a stage is already packed. Compressing it again would take long and save nothing.
    sample = data[len(data) // 2 : len(data) // 2 + _SAMPLE_BYTES]
    is_dense = len(zlib.compress(sample, level=1)) > _DENSE * len(sample)
    return zlib.compress(data, level=0 if is_dense else 1)


def unpacked(data: bytes) -> Any:
    """Restore a `packed` value."""
    return pickle.loads(zlib.decompress(data))


def write_frame(stream: IO[bytes], value: Any) -> None:
    """Write one frame. Raise `BrokenPipeError` if the reader has closed the pipe."""
    arrays: list[pickle.PickleBuffer] = []
    data = pickle.dumps(value, pickle.HIGHEST_PROTOCOL, buffer_callback=arrays.append)
    buffers = [array.raw() for array in arrays]
    numbers = [len(data), len(buffers), *(buffer.nbytes for buffer in buffers)]
    stream.write(b"".join(map(_NUMBER.pack, numbers)))
    stream.write(data)
    for buffer in buffers:
        stream.write(buffer)
    stream.flush()


def read_frame(stream: IO[bytes]) -> Any:
    """Read one frame. Raise `EOFError` if the stream ends before the frame is complete."""
    size, count = _read_number(stream), _read_number(stream)
    sizes = [_read_number(stream) for _ in range(count)]
    data = _read_exactly(stream, size)
    return pickle.loads(data, buffers=[_read_exactly(stream, buffer_size) for buffer_size in sizes])


def _read_number(stream: IO[bytes]) -> int:
    number: int = _NUMBER.unpack(_read_exactly(stream, _NUMBER.size))[0]
    return number


def _read_exactly(stream: IO[bytes], size: int) -> bytearray:
    data = bytearray(size)
    if stream.readinto(data) < size:  # type: ignore[attr-defined]
        raise EOFError
    return data
