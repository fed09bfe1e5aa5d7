"""Choose a runner from the options and the expected amount of work."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal, NamedTuple, TypeAlias

from momlint.analysers.interface import EngineChoice
from momlint.inputs.model import Unit
from momlint.workers.expected import expected_seconds
from momlint.workers.guard import DEADLINE, ShardLimits
from momlint.workers.processes import Processes
from momlint.workers.serial import Serial
from momlint.workers.session import master_url
from momlint.workers.work import Fetch, Runner

if TYPE_CHECKING:
    from momlint.analysers.routed.recovery.parquet import Fetched
    from momlint.workers.spark import OnSpark

RunnerName: TypeAlias = Literal["auto", "process", "spark"]

#: With a master, ``auto`` uses Spark from this many CPU seconds. Spark's overhead is then below 10%
#: (bench/bench_fleet.py).
SPARK_FROM = 300.0
#: ``auto`` uses a process pool from this many CPU seconds.
POOL_FROM = 2.0
#: A child's address space limit if the machine's memory size is unknown.
_MEMORY = 4 << 30
#: The minimum address space of a child, because the imports alone need part of it.
_LEAST_MEMORY = 2 << 30


@dataclass(frozen=True, slots=True)
class RunnerOptions:
    """The user's runner options, None if unset. `seconds` and `memory` (bytes) limit each work unit."""

    runner: RunnerName | None = None
    master: str | None = None
    jobs: int | None = None
    seconds: float | None = None
    memory: int | None = None
    conf: Mapping[str, str] = field(default_factory=dict)


class Choice(NamedTuple):
    """The chosen runner, as a context manager, with its limits and the reason for the choice.

    `seconds` holds the expected time of each file. `fetch` reads remote recovery tables if a Spark master is set. With
    a Spark runner, call it while the runner is open.
    """

    runner: AbstractContextManager[Runner]
    reason: str
    limits: ShardLimits
    seconds: Sequence[float]
    fetch: Fetch | None = None


def choose(
    paths: Sequence[Unit],
    options: RunnerOptions,
    say: Callable[[str], None] = lambda _: None,
    engine: EngineChoice = "auto",
) -> Choice:
    """Choose the runner for checking `paths` with `engine`. Raise `UsageError` for an invalid Spark master."""
    if options.master is not None:
        master_url(options.master)  # report an invalid master even if Spark is not used
    jobs = options.jobs or os.cpu_count() or 1
    kind: str | None = options.runner
    limits = ShardLimits(options.seconds or DEADLINE, options.memory if options.memory is not None else _share(jobs))
    seconds = expected_seconds(paths, engine, limits)
    work = sum(seconds)
    amount = f"{len(paths):,} file{'' if len(paths) == 1 else 's'}, about {_rounded(work)} s of work"
    if kind is None:
        kind = "auto" if options.master is not None else "process"
    if kind == "auto":
        if options.master is not None and work >= SPARK_FROM:
            kind, amount = "spark", f"{amount}: Spark, which is used from {SPARK_FROM:g} s of work"
        elif work >= POOL_FROM or options.jobs is not None or options.seconds is not None:
            less = f", because Spark is used only from {SPARK_FROM:g} s of work" if options.master is not None else ""
            kind, amount = "process", f"{amount}: {_pool(jobs)}{less}"
        else:
            return Choice(Serial(say), f"{amount}: no worker processes", limits, seconds, _fetch(options, limits, say))
    elif kind == "spark":
        amount = f"{amount}: Spark, as requested"
    else:
        amount = f"{amount}: {_pool(jobs)}, as requested"
    if kind == "spark":
        runner = on_spark(options.master or "local[*]", limits, say, options.conf)
        return Choice(runner, amount, limits, seconds, runner.fetch)
    return Choice(Processes(jobs, limits, say), amount, limits, seconds, _fetch(options, limits, say))


def _fetch(options: RunnerOptions, limits: ShardLimits, say: Callable[[str], None]) -> Fetch | None:
    """Return a function that starts Spark on demand to read remote tables, or None without a master."""
    master = options.master
    if master is None:
        return None

    def fetch(addresses: Sequence[str]) -> Mapping[str, Fetched]:
        with on_spark(master, limits, say, options.conf) as spark:
            return spark.fetch(addresses)

    return fetch


def on_spark(
    master: str, limits: ShardLimits, say: Callable[[str], None], conf: Mapping[str, str] | None = None
) -> OnSpark:
    """Return a Spark runner for `master`. Raise `UsageError` if the `spark` extra is not installed."""
    from momlint.workers.session import check_packages

    check_packages()
    # Import late, because pyspark and pyarrow are optional.
    from momlint.workers.spark import OnSpark

    return OnSpark(master, limits, say, conf)


def _pool(jobs: int) -> str:
    return "one worker process" if jobs == 1 else f"a pool of {jobs} processes"


def _rounded(seconds: float) -> str:
    return f"{seconds:.1f}" if seconds < 10 else f"{seconds:,.0f}"


def _share(jobs: int) -> int:
    """Return one child's share of this machine's memory, in bytes."""
    try:
        whole = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")
    except (AttributeError, ValueError, OSError):  # some systems lack these settings
        return _MEMORY
    return max(_LEAST_MEMORY, whole // jobs)
