"""Run the one copy of a divided check, which is the *lead*. See `divided` for the protocol.

The analysers call `_Lead.run` with each job. That call sends the pickled job to the driver, and returns when a task
brings the results. The check thus waits on the stack of the main thread, where time limits work.
"""

from __future__ import annotations

import gc
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property, partial
from typing import Any, ClassVar, TypeVar

from momlint.base.access import MEGABYTE
from momlint.base.clock import off_the_clock
from momlint.base.errors import InternalError
from momlint.lint import FileResult, FleetServices, Options, Tables, Unit, undecided_file
from momlint.model.units import first_file
from momlint.run.workers.files import check_on_worker
from momlint.run.workers.frames import packed, unpacked
from momlint.run.workers.work import JobInputs, Process, TaskQueue, UnitFault, Work, new_key
from momlint.source.collector import collector_paused

R = TypeVar("R")

#: The lead answers a larger job itself. By default, Spark Connect refuses a query plan of more than 128 MB.
MAX_JOB_BYTES = 100 * MEGABYTE


@dataclass(frozen=True, slots=True)
class Stage:
    """A `packed` job of the class `name`, with a unique `key`. `seconds` holds the expected time of each unit."""

    key: str
    name: str
    sharded_by: str
    seconds: tuple[float, ...]
    job: bytes


@dataclass(frozen=True, slots=True)
class ShareResult:
    """The `packed` result or `UnitFault` of one unit of a stage."""

    data: bytes


@dataclass(frozen=True, slots=True)
class LeadReply:
    """The next stage of a check, or else its result. A process that is not the lead returns neither."""

    stage: Stage | None = None
    result: FileResult | None = None


@dataclass(frozen=True)
class RunShares(Work[ShareResult]):
    """Runs the units of a stage. Each worker loads the job once, and the driver never does."""

    stage: Stage
    result_type: ClassVar[type[Any]] = ShareResult
    reads_files: ClassVar[bool] = False
    # Each task receives the whole job, so there are only a few for each worker.
    shard_seconds: ClassVar[float] = float("inf")

    @property
    def sharded_by(self) -> str:  # type: ignore[override]
        """Return what divides the stage."""
        return self.stage.sharded_by

    @property
    def units(self) -> int:
        """Return the number of shares."""
        return len(self.stage.seconds)

    @cached_property
    def _job(self) -> Work[Any]:
        with collector_paused():
            job: Work[Any] = unpacked(self.stage.job)
        return job

    def run(self, unit: int) -> ShareResult:
        """Answer one share."""
        return ShareResult(packed(self._job.run(unit)))

    def undecided(self, unit: int, fault: UnitFault) -> ShareResult:
        """Return the fault, which the stage's own job converts."""
        return ShareResult(packed(fault))


@dataclass(frozen=True)
class LeadJob(Work[LeadReply]):
    """A job for the lead of the check of `path`. The lead divides its next query for so many `workers`."""

    path: Unit
    options: Options
    workers: int
    result_type: ClassVar[type[Any]] = LeadReply

    def undecided(self, unit: int, fault: UnitFault) -> LeadReply:
        """Report the fault as MOM901 on the first file."""
        return LeadReply(result=undecided_file(first_file(self.path), fault.reason, fault.help, self.options))


@dataclass(frozen=True)
class StartCheck(LeadJob):
    """Makes a process the lead. A query becomes a stage if it needs `least` CPU seconds.

    For `is_eager`, see `EagerParts`, and for `tables`, see `FleetServices`.
    """

    least: float
    is_eager: bool = False
    tables: Tables | None = None
    sharded_by: ClassVar[str] = "topology"
    process: ClassVar[Process] = "new lead"

    @property
    def units(self) -> int:
        """Return 1, because a check has one lead."""
        return 1

    @property
    def inputs(self) -> JobInputs:
        """Return the topology or deployment."""
        return JobInputs([self.path], self.options)

    def serve(self, unit: int, tasks: TaskQueue) -> None:
        """Run the check, and finish this task and those that resume it. Give it up if another check starts."""
        from momlint.run.workers.eager import EagerParts  # The driver needs no analyser.
        from momlint.run.workers.spread import Parts

        gc.collect()  # Free the network of an earlier check.
        parts = (EagerParts if self.is_eager else Parts)(_Lead(tasks, self.workers), self.least)
        try:
            result = check_on_worker(self.path, self.options, FleetServices(parts, tables=self.tables))
        except _Abandoned:
            return
        tasks.finish(LeadReply(result=result))

    def run(self, unit: int) -> LeadReply:
        """Refuse, because only a supervised process can wait for further tasks."""
        raise InternalError("the lead of a divided check needs its own process")


@dataclass(frozen=True)
class ResumeCheck(LeadJob):
    """Takes the `results` of the stage with the key `stage` to its lead. Any of the equal `tasks` may reach it."""

    stage: str
    results: tuple[ShareResult, ...]
    tasks: int = 1
    sharded_by: ClassVar[str] = "worker"
    process: ClassVar[Process] = "waiting lead"
    reads_files: ClassVar[bool] = False
    shard_seconds: ClassVar[float] = 0.0

    @property
    def units(self) -> int:
        """Return the number of tasks."""
        return self.tasks

    def run(self, unit: int) -> LeadReply:
        """Return an empty reply, because no check waits in this process."""
        return LeadReply()


class _Abandoned(BaseException):
    """Ends a waiting check. It does not derive from `Exception`, because a check reports those as findings."""


class _Lead:
    """The runner of the jobs of a divided check."""

    is_remote = False

    def __init__(self, tasks: TaskQueue, workers: int) -> None:
        self._tasks = tasks
        self.workers = workers

    def run(self, work: Work[R], seconds: Sequence[float]) -> Iterator[R]:
        """Return the results of all units in order. The time counts against no limit of the check."""
        return iter(off_the_clock(partial(self._results, work, seconds)))

    def _results(self, work: Work[R], seconds: Sequence[float]) -> list[R]:
        stage = Stage(new_key(), type(work).__name__, work.sharded_by, tuple(seconds), packed(work))
        shares = self._from_workers(stage) if len(stage.job) <= MAX_JOB_BYTES else self._from_this_process(stage)
        results = []
        for unit, share in enumerate(shares):
            outcome = unpacked(share.data)
            results.append(work.undecided(unit, outcome) if isinstance(outcome, UnitFault) else outcome)
        return results

    def _from_workers(self, stage: Stage) -> Sequence[ShareResult]:
        """Finish the current task with a stage, and wait for the task that brings its results."""
        self._tasks.finish(LeadReply(stage))
        while isinstance(job := self._tasks.current().work, ResumeCheck):
            if job.stage == stage.key:
                self.workers = job.workers
                return job.results
            # Another task has already brought these results, or they belong to another lead.
            self._tasks.finish(LeadReply())
        raise _Abandoned

    def _from_this_process(self, stage: Stage) -> Iterator[ShareResult]:
        """Run the units on a copy of the job, as a worker does. Each has the time limit of a task."""
        shares = RunShares(stage)
        for unit in range(shares.units):
            yield shares.run(unit)
            self._tasks.restart_deadline()
