"""Divide the check of one topology or deployment among workers. The driver only keeps its `Journal`.

Two jobs alternate until the check ends:

1. `AdvanceCheck`: one worker runs the check up to the next query that is worth dividing, and describes it as a `Stage`.
2. `RunShares`: each worker runs the check up to the same query, and answers its shares of it.

A task holds the journal and the numbers of its shares, so any worker can run any task. A worker keeps its check
suspended between tasks, and therefore builds the network once (see `replica`).
"""

from __future__ import annotations

import gc
from dataclasses import dataclass, replace
from typing import Any, ClassVar, TypeVar

from momlint.lint import undecided_file
from momlint.readers.inputs.model import first_file
from momlint.run.workers.frames import packed
from momlint.run.workers.journal import Advance, Journal, ShareResult, Stage
from momlint.run.workers.shards import TARGET
from momlint.run.workers.work import JobInputs, Runner, Task, TaskQueue, UnitFault, Work

R = TypeVar("R")


def check_divided(journal: Journal, runner: Runner) -> Advance:
    """Run all stages of a check, and return the last `Advance`, which has the result."""
    while True:
        journal = replace(journal, workers=runner.workers)
        (advance,) = runner.run(AdvanceCheck(journal), [TARGET])
        if advance.stage is None:
            return advance
        journal = replace(journal, stages=(*journal.stages, advance.stage))
        results = tuple(runner.run(RunShares(journal), advance.stage.seconds))
        journal = replace(journal, results=(*journal.results, results))


@dataclass(frozen=True)
class _Step(Work[R]):
    """A job that continues the check of a `journal`."""

    journal: Journal

    @property
    def inputs(self) -> JobInputs:
        """Return the topology or deployment."""
        return self.journal.inputs

    def serve(self, unit: int, tasks: TaskQueue) -> None:
        """Run this task, and the later ones for as long as they continue the same check."""
        gc.collect()  # Free the network of an earlier check.
        self._serve(tasks)

    def _serve(self, tasks: TaskQueue) -> None:
        from momlint.run.workers.replica import Replica  # The driver needs no analyser.

        Replica(self.journal, tasks, _journal_of).serve()

    def run(self, unit: int) -> R:
        """Run one unit from the start of the check."""
        tasks = _SingleTask(Task(self, unit))
        self._serve(tasks)
        result: R = tasks.result
        return result


def _journal_of(work: Work[Any]) -> Journal | None:
    return work.journal if isinstance(work, _Step) else None


class AdvanceCheck(_Step[Advance]):
    """Continues a check from the results of its last stage to the next stage, or to its end."""

    result_type: ClassVar[type[Any]] = Advance
    sharded_by: ClassVar[str] = "topology"

    @property
    def units(self) -> int:
        """Return 1, because one worker chooses the next stage for all."""
        return 1

    def undecided(self, unit: int, fault: UnitFault) -> Advance:
        """Report the fault as MOM901 on the first file."""
        (path,), options = self.inputs
        return Advance(result=undecided_file(first_file(path), fault.reason, fault.help, options))


class RunShares(_Step[ShareResult]):
    """Runs the units of the last stage of a check."""

    result_type: ClassVar[type[Any]] = ShareResult

    @property
    def stage(self) -> Stage:
        """Return the stage."""
        return self.journal.stages[-1]

    @property
    def sharded_by(self) -> str:  # type: ignore[override]
        """Return what divides the stage."""
        return self.stage.sharded_by

    @property
    def units(self) -> int:
        """Return the number of shares."""
        return len(self.stage.seconds)

    def undecided(self, unit: int, fault: UnitFault) -> ShareResult:
        """Return the fault, which the stage's own job converts."""
        return ShareResult(packed(fault))


@dataclass(slots=True)
class _SingleTask:
    """A `TaskQueue` that ends after one task."""

    task: Task | None
    result: Any = None

    def current(self) -> Task | None:
        return self.task

    def finish(self, result: object) -> None:
        self.task, self.result = None, result

    def restart_deadline(self) -> None:
        """Do nothing, because no supervisor watches this process."""
