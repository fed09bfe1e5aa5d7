"""Records what a run learns from the file system, so that the cache can decide whether its result still holds.

A missed file could make the cache repeat an outdated proof. The recording therefore does not rely on the readers to
report what they use. It wraps the functions of `os` that `os.path` is built on, and an audit hook sees every file that
is opened, every folder that is listed and every program that is started. It passes each of them on to the current
`momlint.base.tracing.StepTrace`.
"""

from __future__ import annotations

import os
import stat
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache
from typing import Any, TypeAlias

from momlint.base.tracing import UNREPEATABLE, note_queries

#: The inode, the size, and the times of the last write and the last change. No program can set the last one.
Stamp: TypeAlias = tuple[int, int, int, int]

#: A file can change twice within one tick of the file system's clock, and keep its stamp. These exceed a tick, for file
#: systems that store fractions of a second and for those that do not.
TICK_NANOSECONDS, _COARSE_TICK_NANOSECONDS = 20_000_000, 2_000_000_000

#: The key of each entry covers momlint's own folders, in which Python may create ``__pycache__`` during a run.
_PACKAGE = os.path.join(os.path.dirname(os.path.dirname(__file__)), "")

_QUERIES: dict[str, Any] = {"stat": os, "lstat": os, "readlink": os, "access": os, "getsize": os.path}
_OUTSIDE = frozenset(
    ("subprocess.Popen", "os.fork", "os.forkpty", "os.posix_spawn", "os.exec", "os.system", "socket.connect")
)
_WATCHED = _OUTSIDE | {"open", "os.scandir", "os.listdir"}


class Recording:
    """What one run has consulted. Paths inside the working directory are relative to it."""

    running: Recording | None = None

    def __init__(self) -> None:
        #: The stamp of each file when it was first opened. None means that it has no reliable stamp.
        self.files: dict[str, Stamp | None] = {}
        #: The type of each entry of each listed folder.
        self.folders: dict[str, dict[str, int]] = {}
        #: The answer to each query, by the query's name and arguments.
        self.answers: dict[tuple[Any, ...], object] = {}
        #: How often each file or folder was read, other than to search for inputs.
        self.uses: Counter[str] = Counter()
        #: The files that a search has ruled out by their name and content alone, by the question that it asked.
        self.ruled_out: dict[str, set[str]] = {}
        #: The same from an earlier run, and the stamps that those files had.
        self.earlier_ruled_out: dict[str, set[str]] = {}
        self.earlier_stamps: dict[str, Stamp] = {}
        #: The searches by name and content, each as a `momlint.base.screening.NameTest` and a pattern. Without a
        #: pattern, it counts only which files pass the test.
        self.searches: set[tuple[str, str]] = set()
        #: The number of files that may be added before a search reaches its limit.
        self.spare_names = sys.maxsize
        #: Whether the result depends only on what is recorded.
        self.is_complete = True
        #: Whether Helm or Kustomize has failed for good. The record then shows the inputs, but supports no result.
        self.has_failed_rendering = False
        #: Whether an answer has changed during the run.
        self.has_conflict = False
        self._prefix = os.path.join(os.getcwd(), "")

    @contextmanager
    def active(self) -> Iterator[None]:
        """Record everything that this process consults inside the block."""
        _install_hook()
        originals = {name: getattr(module, name) for name, module in _QUERIES.items()}
        try:
            for name, module in _QUERIES.items():
                setattr(module, name, _recorded(name, originals[name]))
            Recording.running = self
            yield
        finally:
            Recording.running = None
            for name, module in _QUERIES.items():
                setattr(module, name, originals[name])

    def name_of(self, path: Any) -> str:
        """Return the spelling under which a path is recorded."""
        name = path if type(path) is str else os.fsdecode(path)
        short = name.removeprefix(self._prefix).removeprefix("./")
        return name if short[:1] in ("", "/") else short

    def note(self, query: tuple[Any, ...], answer: object) -> None:
        """Record the answer to a query."""
        note_queries([query])
        if self.answers.setdefault(query, answer) != answer:
            self.has_conflict = True

    def note_unrepeatable(self) -> None:
        """Record that the result depends on something else."""
        note_queries([UNREPEATABLE])
        self.is_complete = False

    def absorb(self, other: Recording) -> None:
        """Add what another process has consulted for this run."""
        for recorded, added in (
            (self.files, other.files),
            (self.folders, other.folders),
            (self.answers, other.answers),
        ):
            self.has_conflict |= _has_conflict_after_merging(recorded, added)
        self.uses.update(other.uses)
        for question, files in other.ruled_out.items():
            self.ruled_out.setdefault(question, set()).update(files)
        self.searches |= other.searches
        self.spare_names = min(self.spare_names, other.spare_names)
        self.has_conflict |= other.has_conflict
        self.has_failed_rendering |= other.has_failed_rendering
        self.is_complete &= other.is_complete

    def audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        """Record an audit event of `_WATCHED`."""
        if event in _OUTSIDE:
            self.note_unrepeatable()
        elif event != "open":
            if _is_importing() or str(arguments[0]).startswith(_PACKAGE):
                return
            folder = self.name_of(arguments[0] or os.curdir)
            note_queries([("listing", folder)])
            self.uses[folder] += 1
            if folder not in self.folders:
                self.folders[folder] = listing_of(folder)
        elif not isinstance(arguments[0], int):
            file, writes = self.name_of(arguments[0]), arguments[2] & (os.O_WRONLY | os.O_RDWR)
            # momlint reads its input with `os.open`, which has no mode.
            if "__pycache__" in file and (writes or arguments[1]):
                return
            if writes:
                self.note_unrepeatable()
            note_queries([("content", file)])
            self.uses[file] += 1
            if file not in self.files:
                self.files[file] = _settled_stamp(file)


def _has_conflict_after_merging(recorded: dict[Any, Any], added: dict[Any, Any]) -> bool:
    conflicts = [key for key, value in added.items() if recorded.setdefault(key, value) != value]
    return bool(conflicts)


@cache
def _install_hook() -> None:
    def hook(event: str, arguments: tuple[Any, ...]) -> None:
        if event in _WATCHED and (recording := Recording.running):
            Recording.running = None
            try:
                recording.audit(event, arguments)
            except (TypeError, ValueError):  # The caller gets its own error for an invalid path.
                recording.note_unrepeatable()
            finally:
                Recording.running = recording

    sys.addaudithook(hook)


def _is_importing() -> bool:
    """Return whether the import system lists the folder. `sys.path` can include the working directory."""
    return sys._getframe(3).f_code.co_filename.startswith("<frozen importlib")


def _recorded(name: str, function: Callable[..., Any]) -> Callable[..., Any]:
    def ask(path: Any, *arguments: Any, **options: Any) -> Any:
        if (recording := Recording.running) is None or isinstance(path, int):
            return function(path, *arguments, **options)
        query = name, recording.name_of(path), *arguments
        if options == {"follow_symlinks": False} and name == "stat":
            query = "lstat", query[1]
        elif options not in ({}, {"follow_symlinks": True}):
            recording.note_unrepeatable()
        try:
            result = function(path, *arguments, **options)
        except OSError as error:
            recording.note(query, _answer(error))
            raise
        recording.note(query, _answer(result))
        return result

    return ask


def _answer(result: object) -> object:
    """Reduce a result to what momlint uses. Of a file's status, that is its type."""
    if isinstance(result, os.stat_result):
        return stat.S_IFMT(result.st_mode)
    return f"error {result.errno}" if isinstance(result, OSError) else repr(result)


def answer_to(name: str, *arguments: Any) -> object:
    """Repeat a recorded query of `os` or `os.path`."""
    try:
        return _answer(getattr(_QUERIES[name], name)(*arguments))
    except OSError as error:
        return _answer(error)


def listing_of(folder: str) -> dict[str, int]:
    """Return the type of each entry of a folder. If it cannot be listed, the name ``/`` has the error number."""
    try:
        with os.scandir(folder) as entries:
            return {entry.name: _type_of(entry) for entry in entries}
    except OSError as error:
        return {"/": error.errno or 0}


def _type_of(entry: os.DirEntry[str]) -> int:
    if entry.is_symlink():
        # A folder entry answers questions about its target without `os.stat`.
        return stat.S_IFLNK + os.path.isdir(entry) + 2 * os.path.isfile(entry)
    if entry.is_file():
        return stat.S_IFREG
    return stat.S_IFDIR if entry.is_dir() else 0


def stamp_of(file: str) -> Stamp | None:
    """Return the stamp of a file, after following links, or None if it is missing."""
    try:
        status = os.stat(file)
    except OSError:
        return None
    return status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns


def _settled_stamp(file: str) -> Stamp | None:
    """Return the stamp of a file, or None if it is missing or has changed within the last tick."""
    if (stamp := stamp_of(file)) is None:
        return None
    tick = TICK_NANOSECONDS if stamp[3] % 1_000_000_000 else _COARSE_TICK_NANOSECONDS
    return stamp if time.time_ns() - stamp[3] > tick else None


@contextmanager
def paused() -> Iterator[None]:
    """Record nothing inside the block."""
    recording, Recording.running = Recording.running, None
    try:
        yield
    finally:
        Recording.running = recording


def note_answer(query: tuple[str, ...], answer: object) -> None:
    """Record the answer to a query that was computed inside `paused`.

    `momlint.run.cache.steps` must know the query.
    """
    if Recording.running:
        Recording.running.note(query, answer)


def note_search(path: str) -> None:
    """State that a folder was listed only to search for inputs, or that a file was read only to find it unrelated."""
    if recording := Recording.running:
        recording.uses[recording.name_of(path)] -= 1


def note_use(file: str) -> None:
    """State that the run depends on the content of a file, after a call of `note_search`."""
    if recording := Recording.running:
        recording.uses[recording.name_of(file)] += 1


def note_spare_names(count: int) -> None:
    """State that a search would stop after `count` more names."""
    if recording := Recording.running:
        recording.spare_names = min(recording.spare_names, count)


def note_ruled_out(file: str, question: str) -> None:
    """State that the name and the content of a file alone show that it is not what a search asks for."""
    if recording := Recording.running:
        recording.ruled_out.setdefault(question, set()).add(recording.name_of(file))


def was_ruled_out(file: str, question: str) -> bool:
    """Return whether a search has ruled out the unchanged file before. The run then depends on that answer."""
    if (recording := Recording.running) is None:
        return False
    name = recording.name_of(file)
    if name not in recording.ruled_out.get(question, ()):
        if name not in recording.earlier_ruled_out.get(question, ()):
            return False
        if name not in recording.files:
            with paused():
                recording.files[name] = _settled_stamp(name)
        if recording.files[name] != recording.earlier_stamps[name]:
            return False
        note_ruled_out(name, question)
    note_queries([("content", name)])
    return True


def note_failed_rendering() -> None:
    """State that a chart or an overlay was not rendered, so that the next check tries again."""
    if Recording.running:
        note_queries([UNREPEATABLE])
        Recording.running.has_failed_rendering = True


def note_unrepeatable() -> None:
    """State that the result depends on something that cannot be recorded, such as the speed of the machine."""
    if Recording.running:
        Recording.running.note_unrepeatable()
