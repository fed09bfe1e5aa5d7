"""Chooses a runner from the options and the expected amount of work: this process, a pool or Spark.

`expected_seconds` estimates the work from the size of the files and, for a few small ones, their content. `Measured`
starts a job in a pool, and moves it to Spark if its measured speed shows that Spark is worthwhile.
"""

from __future__ import annotations

import os
import stat
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack
from dataclasses import dataclass, field
from functools import partial
from types import TracebackType
from typing import TYPE_CHECKING, Any, ClassVar, Literal, NamedTuple, Self, TypeAlias, TypeVar

from momlint.base.access import Access
from momlint.base.cores import available_cores
from momlint.base.phrasing import counted
from momlint.base.read_cache import once_per_run
from momlint.model.units import Unit, file_count, first_file
from momlint.prove.options import EngineChoice
from momlint.run.workers.pool import DEADLINE, ChildSupervisor, Processes, Serial, ShardLimits
from momlint.run.workers.spark_session import master_url
from momlint.run.workers.spark_shuffles import RemoteTable, ShuffleJob, ShuffleResult
from momlint.run.workers.work import Fetch, Runner, UnitFault, Work

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

    from momlint.model.recovery.parquet import Fetched
    from momlint.model.topology.resolved import Topology
    from momlint.run.workers.spark import OnSpark


RunnerName: TypeAlias = Literal["auto", "process", "spark"]

#: ``auto`` uses a process pool from this many CPU seconds.
POOL_FROM = 2.0
#: A child's address space limit if the machine's memory size is unknown.
_MEMORY = 4 << 30
#: The minimum address space of a child, because the imports alone need part of it.
_LEAST_MEMORY = 2 << 30

#: CPU seconds per file, mostly for the z3 cross-check (bench/parallel/bench_fleet.py).
FILE_SECONDS = 0.055
#: CPU seconds for each further file of a deployment (bench/deployments/bench_edges.py).
CONFIG_SECONDS = 0.2e-3
#: CPU seconds per byte, mostly for parsing.
BYTE_SECONDS = 1.0e-6
#: CPU seconds per byte with the SMT engine.
SMT_BYTE_SECONDS = 12.0e-6
#: CPU seconds per broker and colour (bench/engines/bench_colours.py).
BROKER_COLOUR_SECONDS = 6.0e-6
#: CPU seconds per broker and colour with the SMT engine (bench/engines/bench_engines.py).
SMT_BROKER_COLOUR_SECONDS = 50.0e-6
#: CPU seconds per byte of external recovery tables.
TABLE_BYTE_SECONDS = 0.5e-6
#: CPU seconds for a budgeted route's paths after one failure: fixed, and per broker (bench/parallel/bench_driver.py).
PATH_SECONDS, PATH_BROKER_SECONDS = 60e-6, 1.6e-6
#: CPU seconds of one path of a proof by cases, for each square root of the brokers (bench/topologies/bench_depth.py).
_CASE_PATH_SECONDS = 3e-6
#: A typical path has this many hops times the square root of the number of brokers, as in a grid.
_HOPS_PER_ROOT = 0.6
#: From this many simultaneous failures, each route needs a search in every colour.
_DEEPEST = 20
#: Inspect file contents only in runs of at most this many files, each of at most `SMALL_BYTES` bytes.
FEW_UNITS = 4
#: The time limit for inspecting one file, in seconds.
TIMEOUT = 10.0
SMALL_BYTES = 1 << 20

R = TypeVar("R")

#: A job moves to Spark if its remaining units need this many worker seconds. Spark's overhead is then below 10%
#: (bench/parallel/bench_fleet.py).
SPARK_FROM = 300.0
#: A job is measured for at least this many seconds.
SAMPLE = 5.0


@dataclass(frozen=True, slots=True)
class RunnerOptions:
    """The user's runner options, None if unset. `seconds` and `memory` (bytes) limit each work unit."""

    runner: RunnerName | None = None
    master: str | None = None
    jobs: int | None = None
    seconds: float | None = None
    memory: int | None = None
    conf: Mapping[str, str] = field(default_factory=dict)
    #: The session that a caller of the Python API has passed.
    session: SparkSession | None = None


class RunnerChoice(NamedTuple):
    """The chosen runner, as a context manager, with its limits and the reason for the choice.

    `fetch` reads remote recovery tables if a Spark master is set. Call it while the runner is open.
    """

    runner: AbstractContextManager[Runner]
    reason: str
    limits: ShardLimits
    fetch: Fetch | None = None


def choose(
    paths: Sequence[Unit],
    options: RunnerOptions,
    progress: Callable[[str], None] = lambda _: None,
    engine: EngineChoice = "auto",
    note: Callable[[str], None] = lambda _: None,
) -> RunnerChoice:
    """Choose the runner for checking `paths` with `engine`. Raise `UsageError` for an invalid Spark master.

    `progress` receives progress messages. `note` receives the lines that say whether Spark ran, and what it did.
    """
    if options.master is not None:
        master_url(options.master)  # report an invalid master even if Spark is not used
    jobs = options.jobs or available_cores()
    kind = options.runner or ("process" if options.master is None else "auto")
    limits = ShardLimits(
        options.seconds or DEADLINE, options.memory if options.memory is not None else _memory_share(jobs)
    )
    seconds = expected_seconds(paths, engine, limits, inspect=kind == "auto" and options.master is None)
    work = sum(seconds)
    files = counted(sum(map(file_count, paths)), "file")
    amount = f"{files}, about {_rounded(work)} s of work"
    if kind == "spark":
        spark = on_spark(options.master or options.session, limits, progress, options.conf, note)
        return RunnerChoice(spark, f"{files}: Spark, as requested", limits, spark.fetch)
    pool, reason = Processes(jobs, limits, progress), f"{amount}: {_pool(jobs)}"
    if kind == "process":
        return RunnerChoice(pool, f"{reason}, as requested", limits, _fetch(options, limits, progress))
    if options.master is not None:
        measured = Measured(pool, partial(on_spark, options.master, limits, progress, options.conf, note), note)
        return RunnerChoice(
            measured, f"{reason}, and Spark from {SPARK_FROM:g} s of measured work", limits, measured.fetch
        )
    if work >= POOL_FROM or options.jobs is not None or options.seconds is not None:
        return RunnerChoice(pool, reason, limits)
    return RunnerChoice(Serial(progress), f"{amount}: no worker processes", limits)


def _fetch(options: RunnerOptions, limits: ShardLimits, progress: Callable[[str], None]) -> Fetch | None:
    """Return a function that starts Spark on demand to read remote tables, or None without a master."""
    master = options.master
    if master is None:
        return None

    def fetch(addresses: Sequence[str]) -> Mapping[str, Fetched]:
        with on_spark(master, limits, progress, options.conf) as spark:
            return spark.fetch(addresses)

    return fetch


def on_spark(
    spark: str | SparkSession | None,
    limits: ShardLimits,
    progress: Callable[[str], None],
    conf: Mapping[str, str] | None = None,
    note: Callable[[str], None] = lambda _: None,
) -> OnSpark:
    """Return a Spark runner, as `OnSpark` describes. Raise `UsageError` if the `spark` extra is not installed."""
    from momlint.run.workers.spark_session import check_packages

    check_packages()
    # Import late, because pyspark and pyarrow are optional.
    from momlint.run.workers.spark import OnSpark

    return OnSpark(spark, limits, progress, conf, note=note)


def _pool(jobs: int) -> str:
    return "one worker process" if jobs == 1 else f"a pool of {jobs} processes"


def _rounded(seconds: float) -> str:
    return f"{seconds:.1f}" if seconds < 10 else f"{seconds:,.0f}"


def _memory_share(jobs: int) -> int:
    """Return one child's share of this machine's memory, in bytes."""
    try:
        total = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")
    except (AttributeError, ValueError, OSError):  # some systems lack these settings
        return _MEMORY
    return max(_LEAST_MEMORY, total // jobs)


def expected_seconds(
    paths: Sequence[Unit], engine: EngineChoice = "auto", limits: ShardLimits | None = None, *, inspect: bool = True
) -> list[float]:
    """Estimate the CPU seconds needed to check each topology file or deployment. Unreadable files count as empty.

    With `inspect`, a few small files are parsed. That could hang or exhaust memory, so a child process does it, within
    `limits` and `TIMEOUT`.
    """
    by_smt = engine == "smt"
    sizes = [*map(size_of_unit, paths)]
    seconds = [
        FILE_SECONDS + (file_count(path) - 1) * CONFIG_SECONDS + size * (SMT_BYTE_SECONDS if by_smt else BYTE_SECONDS)
        for path, size in zip(paths, sizes, strict=True)
    ]
    topologies = [index for index, path in enumerate(paths) if isinstance(path, str)] if len(paths) <= FEW_UNITS else []
    small = [index for index in topologies if 0 < sizes[index] <= SMALL_BYTES]
    if small and inspect:
        limits = limits or ShardLimits()
        work = _EstimateFiles(tuple(first_file(paths[index]) for index in small), by_smt)
        with ChildSupervisor(ShardLimits(min(limits.seconds, TIMEOUT), limits.memory), os.getcwd()) as supervisor:
            for unit, extra in supervisor.run(work, range(len(small))):
                seconds[small[unit]] += extra
    return seconds


@dataclass(frozen=True, slots=True)
class _EstimateFiles(Work[float]):
    """Estimates the CPU seconds that small files need beyond the estimate from their size."""

    paths: tuple[str, ...]
    by_smt: bool
    result_type: ClassVar[type[Any]] = float

    @property
    def units(self) -> int:
        return len(self.paths)

    def run(self, unit: int) -> float:
        return _scenario_seconds(self.paths[unit], self.by_smt)

    def undecided(self, unit: int, fault: UnitFault) -> float:
        """Return no extra time. The check will hit the same fault and report it."""
        return 0.0


def size_of_unit(unit: Unit) -> int:
    """Return the size of a topology file or deployment in bytes."""
    return size_of(unit) if isinstance(unit, str) else sum(map(size_of, unit.files))


def reading_seconds(file: str) -> float:
    """Estimate the CPU seconds needed to read a broker's configuration file."""
    return CONFIG_SECONDS + size_of(file) * BYTE_SECONDS


@once_per_run
def size_of(path: str) -> int:
    """Return the size of a regular file in bytes, or 0 for any other path."""
    try:
        status = os.stat(path)
    except (OSError, ValueError):
        return 0  # the check reports the error
    return status.st_size if stat.S_ISREG(status.st_mode) else 0


def path_seconds(brokers: int, routes: int, depth: int, colours: int) -> float:
    """Estimate the CPU seconds to follow budgeted routes through up to `depth` failures on their paths.

    `brokers` counts those that carry transit. No route needs more searches than there are `colours`.
    """
    hops = max(_HOPS_PER_ROOT * brokers**0.5, 2)
    searches = min(hops ** min(max(depth, 0), _DEEPEST), colours)
    return float(routes * searches * (PATH_SECONDS + PATH_BROKER_SECONDS * brokers))


def case_seconds(brokers: int, routes: int, depth: int) -> float:
    """Estimate the CPU seconds to find a path for each of `depth` failures of some routes, and one more."""
    return float(routes * (depth + 1) * _CASE_PATH_SECONDS * brokers**0.5)


def _tolerance_seconds(topology: Topology) -> float:
    """Estimate the CPU seconds for the budgets under ``tolerate``."""
    from momlint.prove.routed.recovery.colours import MAX_IMPLIED

    if topology.tolerate is None or topology.protocol == "relay":
        return 0.0
    depth = max((case.size for case in topology.tolerate.cases), default=0)
    budgeted = [topic for topic in topology.topics if topic.has_latency_budget or topic.max_hops is not None]
    routes = sum(len(topic.publishers) * len(topic.subscribers) for topic in budgeted)
    return path_seconds(sum(broker.transit for broker in topology.brokers), routes, depth, MAX_IMPLIED)


def _scenario_seconds(path: str, by_smt: bool) -> float:
    """Estimate the CPU seconds for the colours, tolerated failures and recovery tables of a file."""
    from momlint.model.topology import load_source
    from momlint.model.topology.files import read_file

    access = Access.of(path)
    try:
        source = read_file(path, access)
    except OSError:
        return 0.0
    seconds = 0.0
    for loaded in load_source(source, access=access):
        topology = loaded.topology
        if topology is None:
            continue
        rate = SMT_BROKER_COLOUR_SECONDS if by_smt else BROKER_COLOUR_SECONDS
        seconds += len(topology.brokers) * len(topology.colours) * rate + _tolerance_seconds(topology)
        if topology.recovery_file is not None:
            seconds += _size_of_tables(topology.recovery_file) * TABLE_BYTE_SECONDS
    return seconds


def _size_of_tables(path: str) -> int:
    if not os.path.isdir(path):
        return size_of(path)
    try:
        return sum(entry.stat().st_size for entry in os.scandir(path) if entry.is_file())
    except OSError:
        return 0


class Measured:
    """A runner that uses `pool` until a job is large enough for Spark. Later jobs then run on Spark too.

    `note` receives the reason for the move, or for its absence. Use the runner as a context manager.
    """

    def __init__(self, pool: Processes, spark: Callable[[], OnSpark], note: Callable[[str], None]) -> None:
        self._pool = pool
        self._make_spark = spark
        self._note = note
        self._spark: OnSpark | None = None
        self._open = ExitStack()

    def __enter__(self) -> Self:
        self._open.enter_context(self._pool)
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._open.__exit__(kind, error, trace)
        if error is None and self._spark is None:
            self._note("the work was too small to start Spark; `--runner spark` always starts it")

    def workers_for(self, seconds: float) -> int:
        """Return the number of workers of the pool, or of Spark once it has started."""
        return (self._spark or self._pool).workers_for(seconds)

    def run(self, work: Work[R], seconds: Sequence[float]) -> Iterator[R]:
        """Yield the results of all work units in order.

        `seconds` holds the expected time of each unit. The move depends on the measured speed, so only their ratios
        matter.
        """
        if self._spark is not None:
            yield from self._spark.run(work, seconds)
            return
        begun: float | None = None
        done, total = 0.0, sum(seconds)
        for unit, result in enumerate(self._pool.run(work, seconds)):
            yield result
            # Measure from the first result, because that includes the start of a process.
            if not begun:
                begun = time.monotonic()
            done += seconds[unit]
            elapsed = time.monotonic() - begun
            rest = elapsed * self._pool.workers_for(total) * (total - done) / done if done else 0.0
            if elapsed >= SAMPLE and rest >= SPARK_FROM and unit + 1 < work.units:
                self._note(f"measured about {rest:,.0f} s of remaining work: moving it to Spark")
                yield from self._started().run(work, seconds, unit + 1)
                return

    def fetch(self, addresses: Sequence[str]) -> Mapping[str, Fetched]:
        """Read remote recovery tables, which needs Spark."""
        return self._started().fetch(addresses)

    def run_shuffle_job(self, job: ShuffleJob) -> ShuffleResult:
        """Run a chain of stages, which needs Spark."""
        return self._started().run_shuffle_job(job)

    def describe(self, address: str) -> RemoteTable | str:
        """List the Parquet table at a URL, which needs Spark."""
        return self._started().describe(address)

    def release(self) -> None:
        """Drop the records that shuffle jobs have cached."""
        if self._spark is not None:
            self._spark.release()

    def _started(self) -> OnSpark:
        if self._spark is None:
            self._open.close()
            self._spark = self._open.enter_context(self._make_spark())
        return self._spark
