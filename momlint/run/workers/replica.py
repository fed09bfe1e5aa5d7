"""Run one worker's copy of a divided check. See `divided` for the protocol.

The analysers call `Replica.run` with each job. That call returns only when a task brings the job's results, and serves
other tasks meanwhile. The check thus waits on the stack of the main thread, where time limits work.

A check is deterministic apart from its measurements and time limits. The journal supplies the measurements. A replica
*diverges* if a time limit expires outside a share, or if it reaches another job than the journal has. It then neither
gives nor takes shares, so results never mix. If it must advance the check, it runs the remaining jobs alone.
"""

from __future__ import annotations

import gc
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import cache, partial
from typing import Any, TypeVar

from momlint.base.clock import expired_limits, off_the_clock
from momlint.lint import FleetServices
from momlint.run.workers.eager import EagerParts
from momlint.run.workers.files import check_on_worker
from momlint.run.workers.frames import packed, unpacked
from momlint.run.workers.job_copies import private_copy, signature_of
from momlint.run.workers.journal import Advance, Journal, ShareResult, Stage
from momlint.run.workers.spread import Parts
from momlint.run.workers.work import TaskQueue, UnitFault, Work, new_key
from momlint.source.collector import collector_paused

R = TypeVar("R")


class _Abandoned(BaseException):
    """Ends a suspended check. It does not derive from `Exception`, because a check reports those as findings."""

    def __init__(self, error: Exception | None = None) -> None:
        super().__init__()
        self.error = error


class Replica:
    """The runner of the jobs of one check on one worker. `journal_of` returns the journal of a task's job, if any."""

    def __init__(self, journal: Journal, tasks: TaskQueue, journal_of: Callable[[Work[Any]], Journal | None]) -> None:
        self._journal = journal
        self._tasks = tasks
        self._journal_of = journal_of
        #: The keys of the stages that this replica has reached.
        self._reached: list[str] = []
        self._measurements: list[float] = []
        self._expired_limits = expired_limits()
        self._has_diverged = False
        self._undivided = 0

    def serve(self) -> None:
        """Finish tasks until the check ends, or until the current task does not continue it."""
        journal = self._journal
        (path,), options = journal.inputs
        parts = EagerParts if journal.is_eager else Parts
        services = FleetServices(parts(self, journal.least, agreed=self._agreed), tables=journal.tables)
        try:
            result = check_on_worker(path, options, services)
            self._decline_shares()
            self._tasks.finish(Advance(result=result, undivided=self._undivided))
        except _Abandoned as end:
            if end.error is not None:
                raise end.error from None

    @property
    def workers(self) -> int:
        """Return the number of workers for which the next job is divided."""
        return (self._upcoming or self._journal).workers

    @property
    def _upcoming(self) -> Stage | None:
        """Return the next stage, if another worker has already chosen it."""
        stages, reached = self._journal.stages, len(self._reached)
        return stages[reached] if reached < len(stages) and not self._has_diverged else None

    def _agreed(self, seconds: float) -> float:
        """Replace a measurement with that of the worker that has chosen the next stage."""
        stage, position = self._upcoming, len(self._measurements)
        if stage is not None and position < len(stage.measurements):
            seconds = stage.measurements[position]
        self._measurements.append(seconds)
        return seconds

    def run(self, work: Work[R], seconds: Sequence[float]) -> Iterator[R]:
        """Return the results of all units in order. The time counts against no limit of the check."""
        self._has_diverged |= expired_limits() != self._expired_limits
        results = off_the_clock(partial(self._results, work, seconds))
        self._measurements.clear()
        self._expired_limits = expired_limits()
        self._tasks.restart_deadline()
        return iter(results)

    def _results(self, work: Work[R], seconds: Sequence[float]) -> list[R]:
        # Workers run different units, so a unit must not change the objects of the check.
        copy = cache(partial(private_copy, work))
        shares: Sequence[ShareResult] = [ShareResult()] * work.units
        with _collecting_new_objects():
            if not self._has_diverged and self._reach(work, seconds):
                shares = self._serve_shares(copy)
            if any(share.data is None for share in shares):
                self._has_diverged = True
                self._undivided += 1
                self._decline_shares()
            outcomes = [share.data or self._run_unit(copy, unit) for unit, share in enumerate(shares)]
            copy.cache_clear()
        results = []
        for unit, outcome in enumerate(map(unpacked, outcomes)):
            results.append(work.undecided(unit, outcome) if isinstance(outcome, UnitFault) else outcome)
        return results

    def _reach(self, work: Work[Any], seconds: Sequence[float]) -> bool:
        """Return whether a job is the next stage. If the journal has none yet, make it that stage."""
        stage, signature = self._upcoming, signature_of(work)
        if stage is None:
            stage = Stage(
                key=new_key(),
                name=type(work).__name__,
                sharded_by=work.sharded_by,
                signature=signature,
                seconds=tuple(seconds),
                workers=self.workers,
                measurements=tuple(self._measurements),
            )
            self._tasks.finish(Advance(stage))
        self._reached.append(stage.key)
        return stage.signature == signature and stage.measurements == tuple(self._measurements)

    def _serve_shares(self, copy: Callable[[], Work[Any]]) -> Sequence[ShareResult]:
        """Run the units that tasks ask for, until a task brings the results of the stage. Return those."""
        position = len(self._reached) - 1
        while True:
            unit = self._await_task()
            if position < len(self._journal.results):
                return self._journal.results[position]
            self._tasks.finish(ShareResult(self._run_unit(copy, unit)))

    def _decline_shares(self) -> None:
        """Answer each request for a share without a result, until a task asks to advance the check."""
        while len(self._journal.results) < len(self._journal.stages):
            self._tasks.finish(ShareResult())
            self._await_task()

    def _run_unit(self, copy: Callable[[], Work[Any]], unit: int) -> bytes:
        """Return the packed result of a unit. An exception bypasses the check, and so affects only this task."""
        try:
            with collector_paused():
                work = copy()
            self._tasks.restart_deadline()
            return packed(work.run(unit))
        except Exception as error:
            raise _Abandoned(error) from error

    def _await_task(self) -> int:
        """Take the journal of the current task, and return its unit. Abandon the check unless the task continues it."""
        task = self._tasks.current()
        journal = None if task is None else self._journal_of(task.work)
        if task is None or journal is None or journal.key != self._journal.key:
            raise _Abandoned
        # Spark may run a task twice, and the driver keeps only one of the two stages.
        if [stage.key for stage in journal.stages[: len(self._reached)]] != self._reached:
            raise _Abandoned
        self._journal = journal
        return task.unit


@contextmanager
def _collecting_new_objects() -> Iterator[None]:
    """Collect the garbage of a block inside a check, which has paused the collector. Skip the check's objects."""
    gc.freeze()
    gc.enable()
    try:
        yield
    finally:
        gc.collect()
        gc.disable()
        gc.unfreeze()
