"""Shares real paths, file contents and parsed files between the stages of one run.

Discovery, grouping and checking all need the same files. A cache is used only inside `ReadCache.active`, and each run
has its own, so an editor or watcher never sees the files of an earlier run.

The cache on disk needs to know which files each step has consulted, so a step records its file system *queries* in a
*trace* (see `momlint.base.tracing`). A step that reuses a result from here also inherits the queries behind it.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager
from contextvars import ContextVar
from functools import wraps
from typing import Any, Generic, NamedTuple, TypeVar, TypeVarTuple

from momlint.base.snapshots import through_snapshot
from momlint.base.tracing import UNREPEATABLE, Query, StepTrace, note_queries

T = TypeVar("T")
Arguments = TypeVarTuple("Arguments")

#: The total size of the contents that a cache keeps. Further files are read again when they are needed.
MAX_BYTES = 100_000_000
#: Resolving a longer path folder by folder could exceed the recursion limit.
_LONG_PATH = 300

_ACTIVE: ContextVar[ReadCache | None] = ContextVar("read cache", default=None)


class ReadCache:
    """What one run has read. The files and the working directory must not change while it is in use."""

    def __init__(self) -> None:
        self.contents: dict[str, bytes] = {}
        self.size = 0
        self.results: dict[Hashable, Any] = {}
        #: The queries behind the results that were computed in a traced step.
        self.queries: dict[Hashable, list[Query]] = {}
        #: The entries of each `Parsed`, by key.
        self.parsed: dict[Parsed[Any], dict[Hashable, _Entry]] = defaultdict(dict)

    @contextmanager
    def active(self) -> Iterator[None]:
        """Use this cache for all reading inside the block, in this thread."""
        token = _ACTIVE.set(self)
        try:
            yield
        finally:
            _ACTIVE.reset(token)


def caching() -> AbstractContextManager[None]:
    """Use the active cache inside a block, or a temporary one if there is none."""
    return (_ACTIVE.get() or ReadCache()).active()


class _Entry(NamedTuple):
    """A parse result, or the function that returns it. `trace` is the step that has stored it."""

    settings: object
    result: Any
    load: Callable[[], Any] | None = None
    trace: StepTrace | None = None
    queries: list[Query] | None = None


class Parsed(Generic[T]):
    """One kind of parse result in the active cache. A result is reused only with equal reading `settings`.

    A traced step that uses the result of another step depends on it in one of these ways:

    - If the kind has a `name`, it depends on the result's fingerprint, whichever files that came from.
    - A list or dictionary must be complete when it is stored. The step gets the queries that were made for it.
    - Any other object may read lazily, so the step is unrepeatable.
    """

    def __init__(self, name: str = "") -> None:
        self.name = name

    def put(self, key: Hashable, settings: object, result: T, queries: Iterable[Query] | None = None) -> None:
        """Store a result for a later stage. Pass the `queries` behind it, if they are known and it reads no more."""
        cache, trace = _ACTIVE.get(), StepTrace.current
        if cache is None:
            return
        # For a list or dict, use the queries that the step has made since `get` missed this key.
        if queries is None and trace and isinstance(result, list | dict) and (self, key) in trace.starts:
            queries = trace.log[trace.starts.pop((self, key)) :]
        known = None if queries is None else [*dict.fromkeys(queries)]
        cache.parsed[self][key] = _Entry(settings, result, trace=trace, queries=known)

    def defer(self, key: Hashable, settings: object, load: Callable[[], T | None]) -> None:
        """Store a function that returns the result, and that adds the queries behind it to the current step."""
        if cache := _ACTIVE.get():
            cache.parsed[self][key] = _Entry(settings, None, load)

    def get(self, key: Hashable, settings: object) -> T | None:
        """Return a stored result, which the caller must not modify, or None."""
        cache, trace = _ACTIVE.get(), StepTrace.current
        entry = cache.parsed[self].get(key) if cache else None
        # A traced step may reuse an entry only if `_lend` can record the dependency.
        if entry and entry.settings == settings and (trace is None or self._lend(key, entry, trace)):
            result: T | None = entry.load() if entry.load else entry.result
            return result
        if trace:
            trace.starts[self, key] = len(trace.log)
        return None

    def take(self, key: Hashable, settings: object) -> T | None:
        """Remove and return a stored result, so that the caller may modify it. Return None if there is none."""
        result = self.get(key, settings)
        if result is not None and (cache := _ACTIVE.get()):
            cache.parsed[self].pop(key, None)
        return result

    def _lend(self, key: Hashable, entry: _Entry, trace: StepTrace) -> bool:
        """Make a step depend on an entry. Return False if the step must compute the result again."""
        if entry.load or (entry.trace is trace and entry.queries is None):
            return True
        if entry.queries is not None:
            trace.log += entry.queries
        elif self.name:
            digests = trace.fingerprint(key), trace.fingerprint((entry.settings, entry.result))
            trace.log.append(UNREPEATABLE if None in digests else ("parsed", self.name, *digests))
        elif isinstance(entry.result, list | dict):
            return False
        else:
            trace.log.append(UNREPEATABLE)
        return True


def compared_results() -> Iterator[tuple[str, Hashable, object]]:
    """Yield the entries that a step depends on by fingerprint, as (name, key, (settings, result))."""
    cache = _ACTIVE.get()
    if not cache:
        return
    for kind, entries in cache.parsed.items():
        if not kind.name:
            continue
        for key, entry in entries.items():
            if entry.load is None and entry.queries is None:
                yield kind.name, key, (entry.settings, entry.result)


def once_per_run(function: Callable[[*Arguments], T]) -> Callable[[*Arguments], T]:
    """Memoise a function of hashable arguments and of the file system in the active cache."""

    @wraps(function)
    def memoised(*arguments: *Arguments) -> T:
        cache = _ACTIVE.get()
        if cache is None:
            return function(*arguments)
        key = function, arguments
        if (trace := StepTrace.current) is not None:
            if key in cache.queries:
                trace.log += cache.queries[key]
            else:
                start = len(trace.log)
                cache.results.setdefault(key, function(*arguments))
                cache.queries[key] = [*dict.fromkeys(trace.log[start:])]
        elif key not in cache.results:
            cache.results[key] = function(*arguments)
        result: T = cache.results[key]
        return result

    return memoised


@once_per_run
def real_path(path: str) -> str:
    """Resolve symbolic links like `os.path.realpath`, but resolve each folder only once."""
    folder, name = os.path.split(path)
    # Windows also resolves junctions and corrects the case of the last name.
    if not name and folder != path:
        return real_path(folder)
    if name in ("", os.curdir, os.pardir) or "\0" in name or len(path) > _LONG_PATH or os.name == "nt":
        return through_snapshot(("real path", path), lambda: os.path.realpath(path))
    return _followed(os.path.join(real_path(folder), name))


@once_per_run
def _followed(path: str) -> str:
    return through_snapshot(("real path", path), lambda: os.path.realpath(path) if os.path.islink(path) else path)


def keep_content(file: str, data: bytes) -> None:
    """Store the whole content of a regular file, if the active cache has room."""
    cache = _ACTIVE.get()
    if cache and cache.size + len(data) <= MAX_BYTES:
        cache.contents[real_path(file)] = data
        cache.size += len(data)


def kept_content(file: str) -> bytes | None:
    """Return the content that this run has already read from a file, or None."""
    cache = _ACTIVE.get()
    data = cache.contents.get(real_path(file)) if cache else None
    if StepTrace.current and data is not None:
        note_queries([("content", file)])
    return data
