"""Test that one process builds the network of a divided check, and that a lost or repeated task changes no report."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import ExitStack
from itertools import cycle
from pathlib import Path
from random import Random

import pytest

from momlint.base import clock
from momlint.lint import Options, merge
from momlint.run.workers import ShardLimits, lead
from momlint.run.workers.divided import check_divided
from momlint.run.workers.guard import ChildSupervisor
from momlint.run.workers.lead import LeadJob, LeadReply, ResumeCheck, RunShares, StartCheck
from tests.analysers.bridged.requirements.files import write
from tests.analysers.bridged.requirements.leaves import hubs_with_leaves
from tests.analysers.routed.budgets.estates import random_estate
from tests.reference.routed_answers import set_budgets
from tests.run.workers.estates import bridged_estate, tree_with_standbys
from tests.run.workers.gated import Watching
from tests.run.workers.reports import rendered
from tests.support.budget import ALL
from tests.support.checking import lint_files

FORMS = ("text", "json", "gitlab")


class TakingTurns:
    """Gives each task to the next of two workers, as Spark may. Only the first can hold a lead."""

    workers = 2
    is_remote = True

    def __init__(self, guards: list[ChildSupervisor]) -> None:
        self.lead, *others = guards
        self.guards = cycle(others)

    def run(self, work, seconds):
        results = []
        for unit in range(work.units):
            is_for_lead = isinstance(work, StartCheck) or (isinstance(work, ResumeCheck) and unit % 2)
            guard = self.lead if is_for_lead else next(self.guards)
            results += [result for _, result in guard.run(work, [unit])]
        return iter(results)


@pytest.fixture(scope="module")
def guards() -> Iterator[list[ChildSupervisor]]:
    with ExitStack() as stack:
        yield [stack.enter_context(ChildSupervisor(ShardLimits())) for _ in range(3)]


@pytest.fixture
def estate(tmp_path: Path) -> Path:
    file = tmp_path / "estate.mom.yaml"
    file.write_text(bridged_estate(2, 1, has_mistake=True))
    return file


def notes_of_equal_check(file: Path, runner) -> list[str]:
    """Assert that a divided check gives the serial report, and return its notes."""
    options, notes = Options(), []
    expected = rendered(lint_files([str(file)], options), FORMS)
    result = check_divided(StartCheck(str(file), options, runner.workers, 0.0), runner, ShardLimits(), notes.append)
    assert rendered(merge([result], options), FORMS) == expected
    return notes


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(150 if ALL else 3))
def test_random_topologies_give_the_serial_report(guards, tmp_path: Path, seed: int) -> None:
    rng, file = Random(seed), tmp_path / "topology.yaml"
    if seed % 3 == 0:
        topology = random_estate(rng)
        set_budgets(topology, rng)
        file.write_text(json.dumps(topology))
    elif seed % 3 == 1:
        file.write_text(json.dumps(tree_with_standbys(rng)))
    else:
        file = write(hubs_with_leaves(rng), tmp_path)
    assert not notes_of_equal_check(file, TakingTurns(guards))


@pytest.mark.slow
def test_only_the_first_task_reads_the_topology(guards, estate: Path) -> None:
    class Deleting(TakingTurns):
        def run(self, work, seconds):
            results = super().run(work, seconds)
            estate.unlink(missing_ok=True)
            return results

    runner = Watching(Deleting(guards))
    assert not notes_of_equal_check(estate, runner)
    assert {"SearchTopics", "CheckColours"} <= set(runner.names)


@pytest.mark.slow
def test_repeated_and_late_tasks_change_nothing(guards, estate: Path) -> None:
    resumed = []

    class Repeating(TakingTurns):
        def run(self, work, seconds):
            if isinstance(work, ResumeCheck):
                for earlier in resumed:
                    assert [*super().run(earlier, seconds)] == [LeadReply()] * earlier.units
                resumed.append(work)
            else:
                super().run(work, seconds)
            return super().run(work, seconds)

    assert not notes_of_equal_check(estate, Repeating(guards))
    assert len(resumed) > 1


@pytest.mark.slow
def test_more_tasks_look_for_a_lead_that_the_first_have_missed(guards, estate: Path) -> None:
    class Missing(TakingTurns):
        def run(self, work, seconds):
            if isinstance(work, ResumeCheck) and work.tasks == self.workers:
                return iter([LeadReply()] * work.tasks)
            return super().run(work, seconds)

    assert not notes_of_equal_check(estate, Missing(guards))


@pytest.mark.slow
@pytest.mark.parametrize(("lost_leads", "notes"), [(1, 1), (2, 3)])
def test_a_lost_lead_starts_again(guards, estate: Path, lost_leads: int, notes: int) -> None:
    starts = []

    class Losing(TakingTurns):
        def run(self, work, seconds):
            starts.extend([work] * isinstance(work, StartCheck))
            if isinstance(work, ResumeCheck) and len(starts) <= lost_leads:
                return iter([LeadReply()] * work.tasks)
            return super().run(work, seconds)

    runner = Watching(Losing(guards))
    noted = notes_of_equal_check(estate, runner)
    assert len(noted) == notes
    assert ("this machine" in noted[-1]) == (lost_leads == 2)
    assert isinstance(runner.jobs[-1], RunShares if lost_leads == 2 else LeadJob)


@pytest.mark.slow
def test_a_lead_that_crashes_after_a_stage_is_undecided(estate: Path) -> None:
    start = StartCheck(str(estate), Options(), 2, 0.0)
    with ChildSupervisor(ShardLimits()) as guard:
        ((_, reply),) = guard.run(start, [0])
        guard._child._process.kill()
        ((_, reply),) = guard.run(ResumeCheck(start.path, start.options, 2, reply.stage.key, ()), [0])
    assert [finding.code for finding in reply.result.findings] == ["MOM901"]


@pytest.mark.slow
def test_the_lead_answers_a_job_that_is_too_large_to_send(estate: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    start, replies = StartCheck(str(estate), Options(), 2, 0.0), []

    class OneTask:
        finish = replies.append

        def restart_deadline(self):
            pass

    monkeypatch.setattr(lead, "MAX_JOB_BYTES", 0)
    start.serve(0, OneTask())
    (reply,) = replies
    assert rendered(merge([reply.result], start.options)) == rendered(lint_files([str(estate)], start.options))


def test_shares_bring_no_deadline_of_the_check_nearer(monkeypatch: pytest.MonkeyPatch) -> None:
    spent = [5.0]
    monkeypatch.setattr(clock, "_ACCOUNT", type(clock._ACCOUNT)())
    monkeypatch.setattr(clock.time, "thread_time", lambda: sum(spent))
    clock.off_the_clock(lambda: spent.append(60.0))
    assert clock.cpu_seconds() == 5.0
