"""Lists what one step of a run consults, so that the cache can reuse the result of that step.

A step reads one root module, evaluates one script or checks one deployment. `momlint.base.recording` reports each
access to the file system, and `momlint.base.read_cache` each use of an earlier result. This module imports nothing from
momlint.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Protocol, TypeAlias, TypeVar

T = TypeVar("T")

#: The name and the arguments of a query that `momlint.run.cache.steps` can repeat.
Query: TypeAlias = tuple[Any, ...]

#: States that a result depends on something that no query covers.
UNREPEATABLE: Query = ("unrepeatable",)


class StepStore(Protocol):
    """Keeps the results of steps between runs."""

    def get(self, key: str) -> tuple[Any, set[Query]] | None:
        """Return a result with the queries behind it, or None unless they all have the same answers as before."""

    def put(self, key: str, value: object, queries: Collection[Query]) -> None:
        """Store a result, if it is plain data without secrets and its queries can be repeated."""

    def reused(self, name: object, evaluate: Callable[[], T]) -> T:
        """Implement `reusable`."""


#: Opens the store of the current run, if that has a cache.
STORE: ContextVar[Callable[[], StepStore] | None] = ContextVar("store", default=None)


def current_store() -> StepStore | None:
    """Return the store of the current run, or None if it has no cache."""
    open_store = STORE.get()
    return open_store() if open_store else None


def reusable(name: object, evaluate: Callable[[], T]) -> T:
    """Call a function, or return its result from an earlier run. The `repr` of `name` says roughly what it evaluates.

    The function may read files and mark credentials. It must not change the values that it has bound.
    """
    store = current_store()
    return store.reused(name, evaluate) if store else evaluate()


class StepTrace:
    """The queries of one step. `fingerprint` returns the digest of a value, or None if it has none."""

    current: StepTrace | None = None

    def __init__(self, fingerprint: Callable[[object], str | None]) -> None:
        self.fingerprint = fingerprint
        #: The step's own queries, in order and with repeats.
        self.log: list[Query] = []
        #: The position in `log` at which the step began to compute each shared result.
        self.starts: dict[Hashable, int] = {}
        self._inherited: set[Query] = set()
        self._lenders: dict[int, set[Query]] = {}

    @property
    def queries(self) -> set[Query]:
        """Return the step's own queries, and those of the steps that it builds on."""
        return self._inherited.union(self.log)

    @contextmanager
    def active(self) -> Iterator[None]:
        """Trace the block. An enclosing step does not get its queries."""
        outer, StepTrace.current = StepTrace.current, self
        try:
            yield
        finally:
            StepTrace.current = outer
            for queries in self._lenders.values():
                queries.update(self.log)

    def borrow(self, queries: set[Query]) -> None:
        """Depend on the `queries` behind an object of another step.

        The object may read lazily and keep what it has read, so the `queries` later gain this step's own.
        """
        self._inherited |= queries
        self._lenders[id(queries)] = queries


def note_queries(queries: Iterable[Query]) -> None:
    """Add queries to the current step, if there is one."""
    if StepTrace.current:
        StepTrace.current.log += queries


@contextmanager
def untraced() -> Iterator[None]:
    """Add nothing to the current step inside the block."""
    outer, StepTrace.current = StepTrace.current, None
    try:
        yield
    finally:
        StepTrace.current = outer
