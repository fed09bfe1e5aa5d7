"""Divide the check of one topology or deployment among workers. The driver only passes data on.

One process, the *lead*, runs the check and builds the network (see `lead`). Three jobs make up the protocol:

1. `StartCheck` starts the lead. It runs until a query is worth dividing, and returns that job as a `Stage`.
2. `RunShares` lets any worker load the job and answer some of its units.
3. `ResumeCheck` takes the results to the lead, which returns the next stage or the findings.

Spark cannot send a task to a chosen process. `ResumeCheck` therefore has a task for each worker, and only the lead
answers. A lost lead starts again.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from dataclasses import replace
from functools import partial

from momlint.lint import FileResult
from momlint.model.units import first_file
from momlint.run.workers.guard import ChildSupervisor, ShardLimits
from momlint.run.workers.lead import LeadJob, LeadReply, ResumeCheck, RunShares, StartCheck
from momlint.run.workers.shards import TARGET
from momlint.run.workers.work import Runner

#: The number of leads that start on Spark. If all are lost, the next one runs on the driver's machine.
_REMOTE_LEADS = 2
#: The numbers of tasks for each worker with which successive stages look for the lead.
_TASKS_PER_WORKER = (1, 3, 9)


def check_divided(start: StartCheck, runner: Runner, limits: ShardLimits, note: Callable[[str], None]) -> FileResult:
    """Run all stages of a check. `limits` applies to a lead on this machine, and `note` reports a lost one."""
    file = first_file(start.path)
    if runner.is_remote:
        for _ in range(_REMOTE_LEADS):
            if (result := _run_stages(start, runner, partial(_ask_remote_lead, runner))) is not None:
                return result
            note(f"{file}: Spark has lost the process that holds the network, so the check starts again")
        note(f"{file}: this machine now builds the network, and Spark still checks the shards")
    with ChildSupervisor(limits, os.getcwd()) as guard:
        result = _run_stages(start, runner, partial(_ask_local_lead, guard))
    assert result is not None, "a supervisor reports the end of its child as a result"
    return result


def _run_stages(start: StartCheck, runner: Runner, ask_lead: Callable[[LeadJob], LeadReply]) -> FileResult | None:
    """Return the result of one lead, or None if it is lost."""
    reply = ask_lead(start)
    while (stage := reply.stage) is not None:
        results = tuple(runner.run(RunShares(stage), stage.seconds))
        reply = ask_lead(ResumeCheck(start.path, start.options, runner.workers, stage.key, results))
    return reply.result


def _ask_local_lead(guard: ChildSupervisor, job: LeadJob) -> LeadReply:
    ((_, reply),) = guard.run(job, [0])
    return reply


def _ask_remote_lead(runner: Runner, job: LeadJob) -> LeadReply:
    """Return the lead's reply, or an empty one if no task has reached it."""
    if not isinstance(job, ResumeCheck):
        (reply,) = runner.run(job, [TARGET])
        return reply
    for tasks_per_worker in _TASKS_PER_WORKER:
        tasks = tasks_per_worker * runner.workers
        for reply in runner.run(replace(job, tasks=tasks), [TARGET] * tasks):
            if reply != LeadReply():
                return reply
    return LeadReply()
