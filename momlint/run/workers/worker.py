"""Run shards on a Spark worker, under a `ChildSupervisor`.

Spark reuses the worker's Python process across tasks, also for later checks on the same session. Each check gets its
own guard, so that it sees nothing that an earlier one has cached.
"""

from __future__ import annotations

import atexit
import os
import pickle
import platform
import sys
import time
import zlib
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

import pyarrow as pa

from momlint import version
from momlint.run.workers.columns import batch, column_of
from momlint.run.workers.guard import ChildSupervisor, ShardLimits
from momlint.run.workers.spark_progress import ShardRun
from momlint.run.workers.work import UnitFault, Work

#: The column in which the first row of each shard holds its `ShardRun`.
SHARD_RUN = "shard_run"
SHARD_RUNS = column_of(ShardRun | None)


@dataclass(frozen=True, slots=True)
class SparkJob:
    """The data that each worker receives once per job.

    `check` identifies the runner, `stage` counts its jobs, and `folder` is the working directory.
    """

    check: str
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

    key: ClassVar[str] = ""
    job: ClassVar[SparkJob | None] = None
    common: ClassVar[dict[str, Any]] = {}
    guard: ClassVar[ChildSupervisor | None] = None
    guarded_check: ClassVar[str] = ""


def packed(value: object) -> bytes:
    """Serialise a job or its shared value for `serve`."""
    return zlib.compress(pickle.dumps(value, pickle.HIGHEST_PROTOCOL), level=1)


def _unpacked(data: bytes) -> Any:
    return pickle.loads(zlib.decompress(data))


def serve(key: str, job: bytes, common: bytes | None, batches: Iterable[pa.RecordBatch]) -> Iterator[pa.RecordBatch]:
    """Run the shards whose numbers are in `batches` and yield their results as record batches.

    `job` is a `packed` `SparkJob`, and `key` identifies it among all checks. `common` is its `packed` shared value.
    """
    spark_job = _job(key, job, common)
    guard = _guard(spark_job)
    for numbers in batches:
        for number in numbers.column(0).to_pylist():
            begun = time.monotonic()
            rows = list(guard.run(spark_job.work, spark_job.shards[number]))
            runs: list[ShardRun | None] = [None] * len(rows)
            runs[0] = ShardRun(spark_job.stage, number, platform.node(), os.getpid(), time.monotonic() - begun)
            results = batch(spark_job.work.result_type, rows)
            yield pa.record_batch([*results.columns, SHARD_RUNS.write(runs)], [*results.schema.names, SHARD_RUN])


def _job(key: str, job: bytes, common: bytes | None) -> SparkJob:
    """Return the job with this key. Unpack it and its shared value only if this process does not have them yet."""
    if _WorkerState.job is None or _WorkerState.key != key:
        spark_job: SparkJob = _unpacked(job)
        shared = spark_job.work.common
        if shared is not None:
            assert common is not None
            if shared.key not in _WorkerState.common:
                # Keep only one overlay, because topologies are checked one after another.
                _WorkerState.common.clear()
                _WorkerState.common[shared.key] = _unpacked(common)
            spark_job.work.bind(_WorkerState.common[shared.key])
        _WorkerState.key, _WorkerState.job = key, spark_job
    return _WorkerState.job


def _guard(job: SparkJob) -> ChildSupervisor:
    """Return this process's guard. Replace it if the job has another check, other limits or another folder."""
    guard = _WorkerState.guard
    if guard is not None and (
        _WorkerState.guarded_check != job.check or guard.limits != job.limits or guard.folder != job.folder
    ):
        guard.close()
        _WorkerState.guard = None
    if _WorkerState.guard is None:
        if job.folder is not None and not os.path.isdir(job.folder):
            raise RuntimeError(
                f"there is no folder {job.folder} on the worker {platform.node()}: workers read the "
                "files themselves and need them under the same paths"
            )
        _WorkerState.guard = ChildSupervisor(job.limits, job.folder)
        _WorkerState.guarded_check = job.check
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
