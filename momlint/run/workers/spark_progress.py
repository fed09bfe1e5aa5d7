"""Follows and describes the work that Spark does: each stage, its progress, and at the end the shards and the workers.

That needs calls to count the cores of a session, and to count or cancel momlint's tasks without touching other jobs.
The DataFrame API has none, so classic Spark and Spark Connect each have a class here.
"""

from __future__ import annotations

import re
import sys
import threading
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from typing import Any, NamedTuple

from momlint.base.phrasing import counted
from momlint.run.workers.work import new_key

#: The properties with which a caller schedules, labels and cancels the jobs of its thread.
_THREAD_PROPERTIES = ("spark.scheduler.pool", "spark.jobGroup.id", "spark.job.description", "spark.job.tags")
#: More rows than a cluster has cores.
_PROBE_ROWS = 1 << 16
#: The most cores that a stage plans for before they exist. Each adds work units with a fixed cost, and a cluster may
#: be full.
MAX_EXPECTED_CORES = 32

#: The least number of seconds between two notes about the progress of a stage.
INTERVAL = 10.0
#: The maximum number of hosts that get their own line.
_MAX_HOSTS = 20


class TaskCounts(NamedTuple):
    """The numbers of completed and running tasks."""

    done: int = 0
    running: int = 0


def is_connect(spark: object) -> bool:
    """Return whether `spark` is a Spark Connect session. Do not import its client, which needs further packages."""
    module = sys.modules.get("pyspark.sql.connect.session")
    return module is not None and isinstance(spark, module.SparkSession)


def expected_cores(setting: Callable[[str], str | None]) -> int:
    """Return the cores that dynamic allocation may provide under Spark's settings, or 0 if it is off.

    It requests executors only for waiting tasks, so a stage must have more tasks than the present cores need.
    """
    is_one_process = re.match(r"local(\[|$)", setting("spark.master") or "") is not None
    if is_one_process or (setting("spark.dynamicAllocation.enabled") or "").strip().lower() != "true":
        return 0
    executors = int(setting("spark.dynamicAllocation.maxExecutors") or MAX_EXPECTED_CORES)
    return min(executors * int(setting("spark.executor.cores") or 1), MAX_EXPECTED_CORES)


def jobs_on(spark: Any) -> ClassicJobs | ConnectJobs:
    """Return the control of one runner's jobs. They inherit the scheduler pool and the tags of the calling thread."""
    return ConnectJobs(spark) if is_connect(spark) else ClassicJobs(spark)


class ClassicJobs:
    """The jobs of one runner in a `SparkContext`. `errors` are the exceptions of a failed job."""

    def __init__(self, spark: Any) -> None:
        from py4j.protocol import Py4JJavaError
        from pyspark.errors import PySparkException

        self.errors: tuple[type[Exception], ...] = (PySparkException, Py4JJavaError)
        self._context = spark.sparkContext
        self._properties = {name: self._context.getLocalProperty(name) for name in _THREAD_PROPERTIES}
        self._tag = _new_tag()

    def cores(self) -> int:
        """Return the number of local cores, or of the cores that a cluster has allocated so far."""
        return int(self._context.defaultParallelism)

    @contextmanager
    def tracking(self) -> Iterator[None]:
        """Make `counts` and `cancel` apply to the jobs that this thread starts in the block."""
        for name, value in self._properties.items():
            if value is not None:
                self._context.setLocalProperty(name, value)
        self._tag = _new_tag()
        self._context.addJobTag(self._tag)
        yield

    def counts(self) -> TaskCounts:
        """Count the tasks of the tracked jobs."""
        tracker = self._context.statusTracker()
        done = running = 0
        # Only Scala's tracker finds jobs by tag.
        for number in self._context._jsc.sc().statusTracker().getJobIdsForTag(self._tag):
            job = tracker.getJobInfo(number)
            if job is None:
                continue
            for stage in filter(None, map(tracker.getStageInfo, job.stageIds)):
                done += stage.numCompletedTasks
                running += stage.numActiveTasks
        return TaskCounts(done, running)

    def cancel(self) -> None:
        """Cancel the tracked jobs."""
        self._context.cancelJobsWithTag(self._tag)


class ConnectJobs:
    """The jobs of one runner on a Spark Connect server. `errors` are the exceptions of a failed job."""

    def __init__(self, spark: Any) -> None:
        from pyspark.errors import PySparkException

        self.errors: tuple[type[Exception], ...] = (PySparkException,)
        self._spark = spark
        self._inherited_tags = tuple(spark.getTags())
        self._tag = _new_tag()
        self._counts = TaskCounts()

    def cores(self) -> int:
        """Return the number of the server's cores, which is the default number of partitions of a range."""
        last_row = self._spark.range(_PROBE_ROWS).where(f"id = {_PROBE_ROWS - 1}")
        return int(last_row.selectExpr("spark_partition_id()").collect()[0][0]) + 1

    @contextmanager
    def tracking(self) -> Iterator[None]:
        """Make `counts` and `cancel` apply to the jobs that this thread starts in the block."""
        thread = threading.current_thread()

        def record(stages: Iterable[Any] | None, inflight_tasks: int, **_: object) -> None:
            # The session calls each handler for every query, in the thread that waits for that query.
            if threading.current_thread() is thread:
                self._counts = TaskCounts(sum(stage.num_completed_tasks for stage in stages or ()), inflight_tasks)

        for tag in (*self._inherited_tags, self._tag):
            self._spark.addTag(tag)
        self._counts = TaskCounts()
        self._spark.registerProgressHandler(record)
        try:
            yield
        finally:
            self._spark.removeProgressHandler(record)

    def counts(self) -> TaskCounts:
        """Count the tasks of the tracked jobs."""
        return self._counts

    def cancel(self) -> None:
        """Cancel the tracked jobs."""
        self._spark.interruptTag(self._tag)


def _new_tag() -> str:
    return f"momlint-{new_key()}"


class ShardRun(NamedTuple):
    """A worker's record of a finished shard. `seconds` is elapsed time."""

    stage: int
    shard: int
    host: str
    process: int
    seconds: float


class _Stage(NamedTuple):
    sharded_by: str
    #: None if Spark divides the work itself.
    shards: int | None
    #: The number of tasks that its Spark job runs before it.
    tasks_before: int


def _shards(count: int | None) -> str:
    return "shards" if count is None else counted(count, "shard")


class SparkProgress:
    """Writes the notes of one Spark session. Stages are numbered from 1, and `now` is a monotonic time in seconds."""

    def __init__(self, note: Callable[[str], None]) -> None:
        self._note = note
        self._stages: list[_Stage] = []
        self._noted_at = 0.0
        self._noted_tasks = 0
        #: The number of the first stage of the latest job.
        self._first_of_job = 1

    def begin(
        self, sharded_by: str, shards: int | None, now: float, tasks_before: int = 0, *, follows: bool = False
    ) -> int:
        """Announce a stage and return its number. If it `follows` the last one, both run in one Spark job."""
        self._stages.append(_Stage(sharded_by, shards, tasks_before))
        if not follows:
            self._first_of_job = len(self._stages)
        self._noted_at, self._noted_tasks = now, 0
        self._note(f"Spark stage {len(self._stages)}: {_shards(shards)} by {sharded_by}")
        return len(self._stages)

    def update(self, tasks: int, now: float) -> None:
        """Note that the latest job has finished `tasks`, if it has advanced and `INTERVAL` has passed."""
        if not self._stages or now - self._noted_at < INTERVAL:
            return
        number = len(self._stages)
        while number > self._first_of_job and tasks <= self._stages[number - 1].tasks_before:
            number -= 1
        stage = self._stages[number - 1]
        done = min(tasks - stage.tasks_before, tasks if stage.shards is None else stage.shards)
        if done > 0 and stage.tasks_before + done > self._noted_tasks:
            self._noted_at, self._noted_tasks = now, stage.tasks_before + done
            amount = counted(done, "task") if stage.shards is None else f"{done:,} of {_shards(stage.shards)}"
            self._note(f"Spark stage {number}: {amount} done")

    def summarise(self, runs: Iterable[ShardRun]) -> None:
        """Note how the work was divided, and which workers did it. A shard that Spark repeated counts once."""
        finished = {(run.stage, run.shard): run for run in runs}.values()
        if not finished:
            self._note("Spark ran no shards, because no part of the work could be divided")
            return
        kinds = Counter(self._stages[run.stage - 1].sharded_by for run in finished)
        by_kind = ", ".join(f"{count:,} by {kind}" for kind, count in kinds.items())
        self._note(f"Spark ran {counted(len(finished), 'shard')}: {by_kind}")
        by_host: dict[str, list[ShardRun]] = defaultdict(list)
        for run in finished:
            by_host[run.host].append(run)
        for host, of_host in sorted(by_host.items())[:_MAX_HOSTS]:
            workers = counted(len({run.process for run in of_host}), "worker")
            seconds = sum(run.seconds for run in of_host)
            self._note(f"{workers} on {host} ran {counted(len(of_host), 'shard')} in {seconds:,.1f} s of task time")
        if len(by_host) > _MAX_HOSTS:
            self._note(f"workers on {counted(len(by_host) - _MAX_HOSTS, 'more host')} ran the rest")
