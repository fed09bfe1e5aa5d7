"""Defines parallel jobs and the interface of their runners.

A `Work` is a job of independent work units. To check 100 files, for example, `CheckFiles` has the work units 0 to 99.
`make_shards` groups them into shards of similar duration, to balance the load with little scheduling overhead. A runner
runs each shard as one task. A worker receives the job once, and after that only the numbers of its work units.

In this package, ``unit: int`` is such a number, and a `Unit` is an input to check.
"""

from __future__ import annotations

import uuid
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, ClassVar, Generic, Literal, NamedTuple, Protocol, TypeAlias, TypeVar

if TYPE_CHECKING:
    from momlint.checking import Options, Unit
    from momlint.model.recovery.parquet import Fetched


R = TypeVar("R")

#: The numbers of the work units that one task runs.
Shard: TypeAlias = Sequence[int]

#: Reads remote recovery tables and returns them by URL.
Fetch: TypeAlias = "Callable[[Sequence[str]], Mapping[str, Fetched]]"

FaultKind: TypeAlias = Literal["deadline", "memory", "crash"]

#: The target CPU seconds per shard. Smaller shards add task overhead, and larger ones leave workers idle at the end.
SHARD_SECONDS = 2.0
#: The CPU seconds of a block of destinations. Each block first builds arrays that grow with the whole network.
BLOCK_SECONDS = 10.0
#: A query below this many CPU seconds is not divided, because a stage would cost more.
DIVIDE_FROM_SECONDS = 3.0
#: Small jobs use smaller shards, so that each worker gets about this many.
SHARDS_PER_WORKER = 3
#: A job counts on one further worker for each of these CPU seconds. A new executor takes about that long to start.
WORKER_SECONDS = 10.0
#: The seconds of each unit if all estimates are zero, so that the units are still divided.
_NEGLIGIBLE = 1e-6


@dataclass(frozen=True, slots=True)
class UnitFault:
    """The cause of a unit's failure. `reason` is a deterministic message for the user, and `help` is the advice."""

    kind: FaultKind
    reason: str
    help: str


class JobInputs(NamedTuple):
    """The topology files and deployments of a job, with the options that limit what they may read."""

    paths: Sequence[Unit]
    options: Options


class Work(ABC, Generic[R]):
    """A picklable job whose work units each return a picklable `R`."""

    #: The type of a unit's result, for the columns of Arrow (`spark_columns`). A job in a `QueryStage` needs none.
    result_type: ClassVar[type[Any]]
    #: What the work is divided by, as in "12 shards by topic".
    sharded_by: ClassVar[str] = "task"
    #: The optional modules that the units import, with their pip requirements.
    requirements: ClassVar[Mapping[str, str]] = {}
    #: False if the job holds all its data.
    reads_files: ClassVar[bool] = True
    #: The most CPU seconds of a shard with several work units.
    shard_seconds: ClassVar[float] = SHARD_SECONDS

    @property
    @abstractmethod
    def units(self) -> int:
        """Return the number of work units, which are numbered from 0."""

    @property
    def inputs(self) -> JobInputs | None:
        """Return what the units check, so that Spark can send its text. With None, workers need the driver's folder."""
        return None

    @abstractmethod
    def run(self, unit: int) -> R:
        """Run one work unit. Return errors in the user's input as part of the result."""

    @abstractmethod
    def undecided(self, unit: int, fault: UnitFault) -> R:
        """Return the substitute result for a work unit that hung or crashed."""


class BlockWork(Work[R]):
    """A job with one work unit for each of its `blocks`."""

    blocks: Sequence[object]

    @property
    def units(self) -> int:
        """Return the number of blocks."""
        return len(self.blocks)


class FileWork(Work[R]):
    """A job with one work unit for each topology file or deployment in `paths`."""

    paths: Sequence[Unit]
    options: Options
    sharded_by: ClassVar[str] = "file"

    @property
    def units(self) -> int:
        return len(self.paths)

    @property
    def inputs(self) -> JobInputs:
        return JobInputs(self.paths, self.options)


class SingleWork(Work[R]):
    """A job with one work unit, which runs in a child process only for the time and memory limits."""

    units = 1


class Runner(Protocol):
    """Runs jobs in this process, in a pool or on Spark."""

    def workers_for(self, seconds: float) -> int:
        """Return the number of workers among which a job of so many CPU seconds should be divided."""
        ...

    def run(self, work: Work[R], seconds: Sequence[float]) -> Iterator[R]:
        """Yield the results of all work units in order. `seconds` holds the expected time of each work unit."""
        ...


def new_key() -> str:
    """Return a key that is unique across processes."""
    return uuid.uuid4().hex


def planned_workers(present: int, expected: int, seconds: float) -> int:
    """Return the number of workers for a job of `seconds`, if their number may grow from `present` to `expected`."""
    return max(present, int(min(seconds / WORKER_SECONDS, expected)), 1)


def make_shards(seconds: Sequence[float], workers: int, target: float = SHARD_SECONDS) -> list[list[int]]:
    """Group consecutive work units into shards for `workers` workers.

    `seconds` holds the expected time of each unit. A shard takes about `target` seconds, or less if workers would get
    fewer than `SHARDS_PER_WORKER` shards each.
    """
    if not any(seconds):
        seconds = [_NEGLIGIBLE] * len(seconds)
    total = sum(seconds)
    size = min(target, total / (max(workers, 1) * SHARDS_PER_WORKER))
    shards: list[list[int]] = []
    shard_seconds = 0.0
    for unit, duration in enumerate(seconds):
        # Round the shard to the nearest whole unit.
        if not shards or shard_seconds + duration / 2 > size:
            shards.append([])
            shard_seconds = 0.0
        shards[-1].append(unit)
        shard_seconds += duration
    return shards
