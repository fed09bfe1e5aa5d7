"""Run shards as Spark tasks and collect their results as Arrow columns."""

from __future__ import annotations

import os
import pickle
import re
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from types import TracebackType
from typing import Any, Self, TypeVar

import pyarrow as pa

from momlint.analysers.routed.recovery.parquet import Fetched
from momlint.analysers.routed.recovery.parts import COLUMNS, EXCEPT
from momlint.base.errors import InternalError, UsageError
from momlint.base.phrasing import phrase
from momlint.run.workers import columns
from momlint.run.workers.guard import ShardLimits
from momlint.run.workers.package import write_archive
from momlint.run.workers.session import SparkDriver, first_line, is_local, run_in_thread, text_of
from momlint.run.workers.shards import cut
from momlint.run.workers.spark_progress import SparkProgress
from momlint.run.workers.work import Work
from momlint.run.workers.worker import DescribeWorkers, SparkJob, WorkerEnvironment

R = TypeVar("R")
T = TypeVar("T")

#: The name of momlint's archive where Spark unpacks it.
_PACKAGE = "momlint-package"
#: Seconds to wait for the first executor of a cluster.
TIMEOUT = 120.0
_POLL_SECONDS = 0.1
_MAX_POLL_SECONDS = 2.0
#: The last line of a worker's traceback, which names an exception that is not built in by its module.
_WORKER_ERROR = re.compile(
    rf"\s*(?:ModuleNotFound|Import|Runtime|{re.escape(InternalError.__module__)}\.Internal)Error: (.*)"
)


class OnSpark:
    """A Spark runner. As a context manager it always stops Java, even after an interrupt.

    `conf` holds extra Spark settings. `patience` is the time to wait for an executor, in seconds. `say` receives the
    text of the progress line, and `note` the lines that describe the stages and the workers.
    """

    name = "spark"
    is_remote = True

    def __init__(
        self,
        master: str,
        limits: ShardLimits,
        say: Callable[[str], None] = lambda _: None,
        conf: Mapping[str, str] | None = None,
        patience: float = TIMEOUT,
        note: Callable[[str], None] = lambda _: None,
    ) -> None:
        self.session = SparkDriver(master, conf)
        self.workers = 1
        self._limits = limits
        self._say = say
        self._patience = patience
        self._common: dict[str, Any] = {}
        self._notes = SparkProgress(note)
        #: The accumulator of a tuple with a `ShardRun` for each finished shard.
        self._runs: Any = None

    def __enter__(self) -> Self:
        self._say(f"starting Spark at {self.session.master}")
        self.session.__enter__()
        try:
            run_in_thread(self._prepare)
        except BaseException:
            self.session.__exit__(None, None, None)
            raise
        return self

    def _prepare(self) -> None:
        from pyspark.accumulators import AddingAccumulatorParam

        context = self.session.spark.sparkContext
        no_runs: Any = ()
        self._runs = context.accumulator(no_runs, AddingAccumulatorParam(no_runs))
        # This is the number of local cores, or of the cores that a cluster has allocated so far.
        self.workers = max(1, context.defaultParallelism)
        context.addArchive(f"{write_archive(self.session.scratch)}#{_PACKAGE}")

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.session.__exit__(kind, error, trace)
        if error is None:
            self.summarise()

    def summarise(self) -> None:
        """Note the shards and the workers of the stages so far."""
        self._notes.summarise(self._runs.value)

    def run(self, work: Work[R], seconds: Sequence[float], first: int = 0) -> Iterator[R]:
        """Return the results of the work units from `first`, in order.

        `seconds` holds the expected time of each unit. Raise `UsageError` if the workers fail or the cluster provides
        none.
        """
        table = self.table(work, [[first + unit for unit in shard] for shard in cut(seconds[first:], self.workers)])
        results = dict(columns.rows(work.result_type, table))
        return (results[unit] for unit in range(first, work.units))

    def table(self, work: Work[Any], shards: Sequence[Sequence[int]]) -> pa.Table:
        """Run `shards` and return an unordered table with one row per work unit."""
        table: pa.Table = self.watched(lambda: self.frame(work, shards).toArrow(), len(shards))
        # Spark uses a different field name for list items.
        return table.cast(columns.schema(work.result_type))

    def frame(self, work: Work[Any], shards: Sequence[Sequence[int]]) -> Any:
        """Return a lazy DataFrame of results, with one row per work unit and one partition per shard."""
        from pyspark import cloudpickle
        from pyspark.sql.pandas.types import from_arrow_schema

        from momlint.run.workers import bootstrap

        spark = self.session.spark
        context = spark.sparkContext
        stage = self._notes.begin(work.sharded_by, len(shards), time.monotonic())
        folder = os.getcwd()
        job = SparkJob(stage, work, [list(shard) for shard in shards], self._limits, folder)
        common = work.common
        if common is not None and common.key not in self._common:
            self._common[common.key] = context.broadcast(pickle.dumps(common.value, pickle.HIGHEST_PROTOCOL))
        by_value: Any = cloudpickle.register_pickle_by_value
        by_value(bootstrap)
        function = bootstrap.shard_function(
            _PACKAGE,
            stage,
            context.broadcast(pickle.dumps(job, pickle.HIGHEST_PROTOCOL)),
            None if common is None else self._common[common.key],
            self._runs,
        )
        schema = from_arrow_schema(columns.schema(work.result_type))
        return spark.range(0, len(shards), 1, len(shards)).mapInArrow(function, schema)

    def places(self, count: int) -> list[WorkerEnvironment]:
        """Run `count` shards and return the Python environment of the worker that ran each."""
        return list(self.run(DescribeWorkers(count), [100.0] * count))

    def fetch(self, addresses: Sequence[str]) -> dict[str, Fetched]:
        """Read the recovery tables at each URL, which names a file or folder.

        Rows are ordered by file name and position, as for a local folder. Each `Fetched` holds its own read error.
        Raise `UsageError` if Spark itself fails.
        """
        return {address: self.watched(partial(self._read, address), 1) for address in addresses}

    def _read(self, address: str) -> Fetched:
        from py4j.protocol import Py4JJavaError
        from pyspark.errors import PySparkException

        if not address.lower().endswith((".parquet", ".pq")):
            return Fetched(b"", phrase("not-parquet-name"))
        try:
            frame = self.session.spark.read.parquet(address)
            wanted = [f"`{name}`" for name in frame.columns if name in (*COLUMNS, EXCEPT)]
            ordered = frame.selectExpr(*wanted, "_metadata.file_path AS _f", "_metadata.row_index AS _r")
            table: pa.Table = ordered.orderBy("_f", "_r").drop("_f", "_r").toArrow()
        except PySparkException as error:
            return Fetched(b"", first_line(error))
        except Py4JJavaError as error:
            return Fetched(b"", first_line(error))
        stream = pa.BufferOutputStream()
        with pa.ipc.new_stream(stream, table.schema) as writer:
            writer.write_table(table)
        return Fetched(stream.getvalue().to_pybytes())

    def watched(self, action: Callable[[], T], tasks: int) -> T:
        """Run a job of `tasks` tasks and report its progress. Raise `UsageError` if it fails or gets no executor."""
        finished = threading.Event()
        no_executor_errors: list[UsageError] = []

        def watch() -> None:
            started, reported = time.monotonic(), -1
            wait = _POLL_SECONDS
            while not finished.wait(wait):
                # Poll less often over time, because each poll costs the JVM a few milliseconds.
                wait = min(2 * wait, _MAX_POLL_SECONDS)
                self._notes.update(self._runs.value, time.monotonic())
                done, running = self._task_counts()
                if (done or running) and done != reported:
                    started, reported = float("inf"), done
                    self._say(f"shard {min(done + 1, tasks)} of {tasks} on Spark")
                if time.monotonic() - started > self._patience and not is_local(self.session.master):
                    no_executor_errors.append(
                        UsageError(
                            f"--spark: {self.session.master} gave no executor within {self._patience:g} s; does the "
                            "cluster have workers with free cores and memory?"
                        )
                    )
                    # The job may not be submitted yet, so cancel again at each poll.
                    self.session.spark.sparkContext.cancelAllJobs()

        watcher = threading.Thread(target=watch, daemon=True)
        watcher.start()
        try:
            result = run_in_thread(action)
        except Exception as error:
            raise (no_executor_errors[0] if no_executor_errors else self._explained(error)) from error
        finally:
            finished.set()
            # Wait for any active poll, which would fail if the caller stopped Java.
            watcher.join(_MAX_POLL_SECONDS)
        if no_executor_errors:  # `action` handled the cancellation as its own error
            raise no_executor_errors[0]
        return result

    def _task_counts(self) -> tuple[int, int]:
        """Return the numbers of completed and running tasks in the active stages."""
        tracker = self.session.spark.sparkContext.statusTracker()
        done = running = 0
        for stage in tracker.getActiveStageIds():
            info = tracker.getStageInfo(stage)
            if info is not None:
                done += info.numCompletedTasks
                running += info.numActiveTasks
        return done, running

    def _explained(self, error: Exception) -> UsageError:
        """Convert a Spark error to a `UsageError` that shows the worker's own error if there is one."""
        text = text_of(error)
        for line in reversed(text.splitlines()):
            match = _WORKER_ERROR.match(line)
            if match is not None:
                return UsageError(f"--spark: the workers failed: {match[1]}")
        return UsageError(f"--spark: the job failed: {first_line(error)}", *self.session.log_tail())
