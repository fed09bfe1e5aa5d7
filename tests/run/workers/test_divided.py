"""Test that the driver builds the network of a divided check, and that its tasks are independent."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from contextlib import ExitStack
from itertools import cycle
from pathlib import Path
from random import Random
from unittest.mock import patch

import pytest

from momlint.base import clock
from momlint.base.errors import UsageError
from momlint.checking import Options, merge
from momlint.run.workers import Serial, ShardLimits, divided
from momlint.run.workers.divided import DividedCheck, check_divided
from momlint.run.workers.pool import ChildSupervisor
from tests.prove.bridged.requirements.files import write
from tests.prove.bridged.requirements.leaves import hubs_with_leaves
from tests.prove.routed.budgets.estates import random_estate
from tests.reference.routed_answers import set_budgets
from tests.run.workers.estates import bridged_estate, routed_estate, tree_with_standbys
from tests.run.workers.gated import Watching
from tests.run.workers.reports import rendered
from tests.run.workers.works import ScriptedWork
from tests.support.budget import seeds
from tests.support.checking import lint_files

FORMS = ("text", "json", "gitlab")


class TakingTurns:
    """Gives each unit to the next of some workers, and starts with the last unit."""

    def __init__(self, supervisors: list[ChildSupervisor]) -> None:
        self.supervisors = cycle(supervisors[1:])

    def workers_for(self, seconds):
        return 2

    def run(self, work, seconds):
        results = []
        for unit in reversed(range(work.units)):
            results += [result for _, result in next(self.supervisors).run(work, [unit])]
        return reversed(results)


@pytest.fixture(scope="module")
def supervisors() -> Iterator[list[ChildSupervisor]]:
    """Return the supervisors of a driver and two workers. Each child has another hash seed."""
    with ExitStack() as stack:
        started = []
        for seed in "123":
            started.append(stack.enter_context(ChildSupervisor(ShardLimits())))
            with patch.dict(os.environ, PYTHONHASHSEED=seed):
                list(started[-1].run(ScriptedWork(("start",)), [0]))
        yield started


@pytest.fixture
def estate(tmp_path: Path) -> Path:
    file = tmp_path / "estate.mom.yaml"
    file.write_text(bridged_estate(2, 1, has_mistake=True))
    return file


def notes_of_equal_check(file: Path, runner, driver: ChildSupervisor) -> list[str]:
    """Assert that a divided check gives the serial report, and return its notes."""
    options, notes = Options(), []
    expected = rendered(lint_files([str(file)], options), FORMS)
    result = check_divided(DividedCheck(str(file), options, min_seconds=0.0), runner, driver, notes.append)
    assert rendered(merge([result], options), FORMS) == expected
    return notes


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(3))
def test_random_topologies_give_the_serial_report(supervisors, tmp_path: Path, seed: int) -> None:
    rng, file = Random(seed), tmp_path / "topology.yaml"
    if seed % 3 == 0:
        topology = random_estate(rng)
        set_budgets(topology, rng)
        file.write_text(json.dumps(topology))
    elif seed % 3 == 1:
        file.write_text(json.dumps(tree_with_standbys(rng)))
    else:
        file = write(hubs_with_leaves(rng), tmp_path)
    assert not notes_of_equal_check(file, TakingTurns(supervisors), supervisors[0])


@pytest.mark.slow
def test_no_task_reads_the_topology(supervisors, estate: Path) -> None:
    class Deleting(TakingTurns):
        def run(self, work, seconds):
            estate.unlink(missing_ok=True)
            return super().run(work, seconds)

    runner = Watching(Deleting(supervisors))
    assert not notes_of_equal_check(estate, runner, supervisors[0])
    assert {"SearchTopics", "CheckColours"} <= set(runner.names)


@pytest.mark.slow
def test_repeated_and_late_tasks_change_nothing(supervisors, estate: Path) -> None:
    stages = []

    class Repeating(TakingTurns):
        def run(self, work, seconds):
            stages.append(work)
            for stage in stages:
                super().run(stage, stage.seconds)
            return super().run(work, seconds)

    assert not notes_of_equal_check(estate, Repeating(supervisors), supervisors[0])
    assert len(stages) > 1


@pytest.mark.slow
def test_a_later_stage_uses_the_workers_that_have_arrived(supervisors, tmp_path: Path) -> None:
    class Growing(Watching):
        def workers_for(self, seconds):
            return 8 if self.jobs else 2

    file = tmp_path / "topology.yaml"
    file.write_text(routed_estate(12, has_mistake=False))
    fixed, growing = Watching(Serial()), Growing(Serial())
    for runner in (fixed, growing):
        assert not notes_of_equal_check(file, runner, supervisors[0])
    assert growing.jobs[0].units == fixed.jobs[0].units
    assert sum(job.units for job in growing.jobs) > sum(job.units for job in fixed.jobs)


@pytest.mark.slow
def test_a_crash_of_the_undivided_part_is_undecided(estate: Path) -> None:
    class Killing(Serial):
        def run(self, work, seconds):
            driver._child._process.kill()
            return super().run(work, seconds)

    with ChildSupervisor(ShardLimits()) as driver:
        result = check_divided(DividedCheck(str(estate), Options(), min_seconds=0.0), Killing(), driver, print)
    (finding,) = result.findings
    assert finding.code == "MOM901"
    assert "SIGKILL" in finding.message


@pytest.mark.slow
def test_the_undivided_part_has_a_time_limit(tmp_path: Path) -> None:
    file = tmp_path / "topology.yaml"
    file.write_text(bridged_estate(2000, 4, has_mistake=True))
    with ChildSupervisor(ShardLimits(seconds=0.01)) as driver:
        result = check_divided(DividedCheck(str(file), Options(), min_seconds=0.0), Serial(), driver, print)
    (finding,) = result.findings
    assert finding.code == "MOM901"
    assert "stopped after 0.01 s" in finding.message


@pytest.mark.slow
def test_a_failure_of_the_runner_ends_the_check(estate: Path) -> None:
    class Failing(Serial):
        def run(self, work, seconds):
            children.append(driver._child._process)
            raise UsageError("the job failed")

    children = []
    with ChildSupervisor(ShardLimits()) as driver:
        with pytest.raises(UsageError, match="the job failed"):
            check_divided(DividedCheck(str(estate), Options(), min_seconds=0.0), Failing(), driver, print)
        assert [child.poll() is None for child in children] == [False]


@pytest.mark.slow
def test_the_driver_answers_a_stage_that_is_too_large_to_send(supervisors, estate: Path, monkeypatch) -> None:
    monkeypatch.setattr(divided, "MAX_STAGE_BYTES", 0)
    runner = Watching(Serial())
    assert "too large to send" in notes_of_equal_check(estate, runner, supervisors[0])[0]
    assert not runner.jobs


def test_shares_bring_no_deadline_of_the_check_nearer(monkeypatch: pytest.MonkeyPatch) -> None:
    spent = [5.0]
    monkeypatch.setattr(clock, "_ACCOUNT", type(clock._ACCOUNT)())
    monkeypatch.setattr(clock.time, "thread_time", lambda: sum(spent))
    clock.off_the_clock(lambda: spent.append(60.0))
    assert clock.cpu_seconds() == 5.0
