"""Run shards on a Spark worker, under a `ChildSupervisor`.

Spark reuses the worker's Python process across tasks, and the guard lives as long as that process.
"""

from __future__ import annotations

import atexit
import os
import pickle
import platform
import sys
import time
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

import pyarrow as pa

from momlint import version
from momlint.run.workers.columns import batch
from momlint.run.workers.guard import ChildSupervisor, ShardLimits
from momlint.run.workers.spark_progress import ShardRun
from momlint.run.workers.work import UnitFault, Work


@dataclass(frozen=True, slots=True)
class SparkJob:
    """The data that each worker receives once per job.

    `stage` identifies the job, and `folder` is its working directory.
    """

    stage: int
    work: Work[Any]
    shards: Sequence[Sequence[int]]
    limits: ShardLimits
    folder: str | None


@atexit.register
def _close() -> None:
    if _WorkerState.guard is not None:
        _WorkerState.guard.close()


class _WorkerState:
    """The state that a worker process keeps between tasks."""

    job: ClassVar[SparkJob | None] = None
    common: ClassVar[dict[str, Any]] = {}
    guard: ClassVar[ChildSupervisor | None] = None


def serve(stage: int, job: Any, common: Any, runs: Any, batches: Iterable[pa.RecordBatch]) -> Iterator[pa.RecordBatch]:
    """Run the shards whose numbers are in `batches` and yield their results as record batches.

    `job` is the broadcast pickle of a `SparkJob`. `common` is the broadcast pickle of its shared value, or None.
    `runs` is the accumulator that collects a `ShardRun` for each shard.
    """
    spark_job = _job(stage, job, common)
    guard = _guard(spark_job)
    for numbers in batches:
        for number in numbers.column(0).to_pylist():
            begun = time.monotonic()
            rows = list(guard.run(spark_job.work, spark_job.shards[number]))
            runs.add((ShardRun(stage, number, platform.node(), os.getpid(), time.monotonic() - begun),))
            yield batch(spark_job.work.result_type, rows)


def _job(stage: int, job: Any, common: Any) -> SparkJob:
    """Return the job of this stage. Unpickle it and its shared value only if this process does not have them yet."""
    if _WorkerState.job is None or _WorkerState.job.stage != stage:
        spark_job: SparkJob = pickle.loads(job.value)
        shared = spark_job.work.common
        if shared is not None:
            if shared.key not in _WorkerState.common:
                # Keep only one overlay, because topologies are checked one after another.
                _WorkerState.common.clear()
                _WorkerState.common[shared.key] = pickle.loads(common.value)
            spark_job.work.bind(_WorkerState.common[shared.key])
        _WorkerState.job = spark_job
    return _WorkerState.job


def _guard(job: SparkJob) -> ChildSupervisor:
    """Return this process's guard. Replace it if the job has other limits or another folder."""
    guard = _WorkerState.guard
    if guard is not None and (guard.limits != job.limits or guard.folder != job.folder):
        guard.close()
        _WorkerState.guard = None
    if _WorkerState.guard is None:
        if job.folder is not None and not os.path.isdir(job.folder):
            raise RuntimeError(
                f"there is no folder {job.folder} on the worker {platform.node()}: workers read the "
                "files themselves and need them under the same paths"
            )
        _WorkerState.guard = ChildSupervisor(job.limits, job.folder)
    return _WorkerState.guard


@dataclass(frozen=True, slots=True)
class WorkerEnvironment:
    """The Python interpreter and momlint installation of a worker."""

    interpreter: str
    prefix: str
    python: str
    momlint: str
    package: str


@dataclass(frozen=True, slots=True)
class DescribeWorkers(Work[WorkerEnvironment]):
    """Reports the environment of the worker that runs each work unit."""

    count: int
    result_type: ClassVar[type[Any]] = WorkerEnvironment

    @property
    def units(self) -> int:
        """Return the requested number of work units."""
        return self.count

    def run(self, unit: int) -> WorkerEnvironment:
        """Return the environment of this process."""
        package = os.path.dirname(os.path.abspath(version.__file__))
        return WorkerEnvironment(sys.executable, sys.prefix, platform.python_version(), version.__version__, package)

    def undecided(self, unit: int, fault: UnitFault) -> WorkerEnvironment:
        """Return the fault's reason in place of an environment."""
        return WorkerEnvironment(fault.reason, "", "", "", "")
