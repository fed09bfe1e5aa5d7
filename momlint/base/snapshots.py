"""Records what one machine reads from its file system, so that another machine can read the same.

A snapshot holds the working folder, contents, real paths, the matches of patterns, and errors.
Any other query goes to the disk.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, TypeVar

T = TypeVar("T")

_RECORDING: ContextVar[Snapshot | None] = ContextVar("recording snapshot", default=None)


class Snapshot:
    """The answers of a file system, by query. `size` counts the bytes of the contents."""

    #: The snapshot that this process reads instead of its disk. Only a worker sets it.
    received: Snapshot | None = None

    def __init__(self) -> None:
        self.folder = os.getcwd()
        self.answers: dict[Hashable, Any] = {}
        self.size = 0

    @contextmanager
    def recording(self) -> Iterator[None]:
        """Add the queries that this thread makes in the block."""
        token = _RECORDING.set(self)
        try:
            yield
        finally:
            _RECORDING.reset(token)

    def add(self, query: Hashable, answer: object) -> None:
        """Store a value or an `OSError`, unless the query already has an answer."""
        if query not in self.answers:
            self.answers[query] = answer
            self.size += len(answer) if isinstance(answer, bytes) else 0


def through_snapshot(query: Hashable, ask_disk: Callable[[], T]) -> T:
    """Return the received answer to a query, or else that of the disk. Either may be an `OSError`, which is raised."""
    if Snapshot.received is not None and query in Snapshot.received.answers:
        received: T | OSError = Snapshot.received.answers[query]
        if isinstance(received, OSError):
            raise received
        return received
    snapshot = _RECORDING.get()
    if snapshot is None:
        return ask_disk()
    try:
        answer = ask_disk()
    except OSError as error:
        snapshot.add(query, error)
        raise
    snapshot.add(query, answer)
    return answer


def absolute_path(path: str | os.PathLike[str]) -> str:
    """Like `os.path.abspath`, but start at the folder of a received snapshot, which this machine may lack."""
    return os.path.abspath(path if Snapshot.received is None else os.path.join(Snapshot.received.folder, path))
