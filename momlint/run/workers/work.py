"""Define parallel jobs and the interface of their runners.

A `Work` is a job made of independent units, such as files or parts of a query. A shard is a group of units that is
scheduled together. Each worker receives the job once, and after that only unit numbers.
"""

from __future__ import annotations

import uuid
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, ClassVar, Generic, Literal, Protocol, TypeAlias, TypeVar

if TYPE_CHECKING:
    from momlint.analysers.routed.recovery.parquet import Fetched

R = TypeVar("R")

#: The numbers of the units that are scheduled together.
Shard: TypeAlias = Sequence[int]

#: Reads remote recovery tables and returns them by URL.
Fetch: TypeAlias = "Callable[[Sequence[str]], Mapping[str, Fetched]]"

FaultKind: TypeAlias = Literal["deadline", "memory", "crash"]


@dataclass(frozen=True, slots=True)
class UnitFault:
    """The cause of a unit's failure. `reason` is a deterministic message for the user, and `help` is the advice."""

    kind: FaultKind
    reason: str
    help: str


class Work(ABC, Generic[R]):
    """A picklable job whose work units each return a picklable `R`.

    `common` is a value that several jobs share, such as an overlay. It is sent to each worker once, separately from the
    job. `bind` restores it before the first unit runs.
    """

    #: The type of a unit's result, for the columns of Arrow (see `momlint.run.workers.columns`).
    result_type: ClassVar[type[Any]]
    #: What the work is divided by, as in "12 shards by topic".
    sharded_by: ClassVar[str] = "task"
    #: The optional modules that the units import, with their pip requirements.
    requirements: ClassVar[Mapping[str, str]] = {}

    @property
    @abstractmethod
    def units(self) -> int:
        """Return the number of work units, which are numbered from 0."""

    @property
    def common(self) -> Common | None:
        """Return the shared value, or None if the job has none."""
        return None

    def bind(self, common: Any) -> None:
        """Restore the shared value after unpickling."""

    def take_helper(self, helper: Runner) -> None:
        """Accept a runner to which this job's work units may delegate work."""

    @abstractmethod
    def run(self, unit: int) -> R:
        """Run one work unit. Return errors in the user's input as part of the result."""

    @abstractmethod
    def undecided(self, unit: int, fault: UnitFault) -> R:
        """Return the substitute result for a work unit that hung or crashed."""


class Runner(Protocol):
    """Runs jobs in this process, in a pool or on Spark. `workers` is the number of concurrent shards."""

    workers: int

    @property
    def is_remote(self) -> bool:
        """Return whether the workers may be on other machines."""
        ...

    def run(self, work: Work[R], seconds: Sequence[float]) -> Iterator[R]:
        """Yield the results of all work units in order. `seconds` holds the expected time of each work unit."""
        ...


@dataclass(frozen=True, slots=True, eq=False)
class Common:
    """A value that jobs share. `key` must come from `new_key`, because workers cache values across runs."""

    key: str
    value: Any


def new_key() -> str:
    """Return a key that is unique across processes."""
    return uuid.uuid4().hex


def run_units(work: Work[R], units: Iterable[int]) -> Iterator[tuple[int, R]]:
    """Run `units` in order and yield (unit, result)."""
    for unit in units:
        yield unit, work.run(unit)
