"""Shares real paths, file contents and parsed files between the stages of one run.

Discovery, grouping and checking all need the same files. A cache is used only inside `ReadCache.active`, and each run
has its own, so an editor or watcher never sees the files of an earlier run. This module imports nothing from momlint.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Hashable, Iterator
from contextlib import AbstractContextManager, contextmanager
from contextvars import ContextVar
from functools import wraps
from typing import Any, Generic, TypeVar, TypeVarTuple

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


class Parsed(Generic[T]):
    """One kind of parse result in the active cache. A result is reused only with equal reading `settings`."""

    def put(self, key: Hashable, settings: object, result: T) -> None:
        """Store a result for a later stage."""
        if cache := _ACTIVE.get():
            cache.results[self, key] = settings, result

    def get(self, key: Hashable, settings: object) -> T | None:
        """Return a stored result, which the caller must not modify, or None."""
        cache = _ACTIVE.get()
        found: tuple[object, T] | None = cache.results.get((self, key)) if cache else None
        return found[1] if found and found[0] == settings else None

    def take(self, key: Hashable, settings: object) -> T | None:
        """Remove and return a stored result, so that the caller may modify it. Return None if there is none."""
        result = self.get(key, settings)
        if result is not None and (cache := _ACTIVE.get()):
            del cache.results[self, key]
        return result


def once_per_run(function: Callable[[*Arguments], T]) -> Callable[[*Arguments], T]:
    """Memoise a function of hashable arguments and of the file system in the active cache."""

    @wraps(function)
    def memoised(*arguments: *Arguments) -> T:
        cache = _ACTIVE.get()
        if cache is None:
            return function(*arguments)
        key = function, arguments
        if key not in cache.results:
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
        return os.path.realpath(path)
    return _followed(os.path.join(real_path(folder), name))


@once_per_run
def _followed(path: str) -> str:
    return os.path.realpath(path) if os.path.islink(path) else path


def keep_content(file: str, data: bytes) -> None:
    """Store the whole content of a regular file, if the active cache has room."""
    cache = _ACTIVE.get()
    if cache and cache.size + len(data) <= MAX_BYTES:
        cache.contents[real_path(file)] = data
        cache.size += len(data)


def kept_content(file: str) -> bytes | None:
    """Return the content that this run has already read from a file, or None."""
    cache = _ACTIVE.get()
    return cache.contents.get(real_path(file)) if cache else None
