"""Test that workers repeat a check from its journal, once each, and never mix the results of different jobs."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import replace
from itertools import cycle
from pathlib import Path
from random import Random

import numpy as np
import pytest

from momlint.base import clock
from momlint.lint import Options, merge
from momlint.run.workers import Serial, ShardLimits, replica
from momlint.run.workers.check import check_units
from momlint.run.workers.divided import AdvanceCheck, RunShares, check_divided
from momlint.run.workers.guard import ChildSupervisor
from momlint.run.workers.job_copies import signature_of
from momlint.run.workers.journal import Journal
from momlint.run.workers.work import JobInputs, new_key
from tests.analysers.bridged.requirements.files import write
from tests.analysers.bridged.requirements.leaves import hubs_with_leaves
from tests.analysers.routed.budgets.estates import random_estate
from tests.reference.routed_answers import set_budgets
from tests.run.workers.estates import bridged_estate, routed_estate, tree_with_standbys
from tests.run.workers.gated import Watching
from tests.run.workers.reports import rendered
from tests.run.workers.works import ScriptedWork
from tests.support.budget import ALL
from tests.support.checking import lint_files

FORMS = ("text", "json", "gitlab")


class TakingTurns:
    """Gives each task to the next of some worker processes, as Spark may."""

    workers = 2

    def __init__(self, guards: list[ChildSupervisor]) -> None:
        self.guards = cycle(guards)

    def run(self, work, seconds):
        results = []
        for unit in range(work.units):
            results += [result for _, result in next(self.guards).run(work, [unit])]
        return iter(results)


@pytest.fixture(scope="module")
def guards() -> Iterator[list[ChildSupervisor]]:
    with ExitStack() as stack:
        yield [stack.enter_context(ChildSupervisor(ShardLimits())) for _ in range(2)]


@pytest.fixture
def estate(tmp_path: Path) -> Path:
    file = tmp_path / "estate.mom.yaml"
    file.write_text(bridged_estate(2, 1, has_mistake=True))
    return file


def undivided_stages(file: Path, runner) -> int:
    """Assert that a divided check gives the serial report. Return the number of stages that one worker ran alone."""
    options = Options()
    expected = rendered(lint_files([str(file)], options), FORMS)
    end = check_divided(Journal(new_key(), JobInputs([str(file)], options), least=0.0), runner)
    assert rendered(merge([end.result], options), FORMS) == expected
    return end.undivided


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(150 if ALL else 3))
def test_workers_reach_the_same_stages(guards, tmp_path: Path, seed: int) -> None:
    rng, file = Random(seed), tmp_path / "topology.yaml"
    if seed % 3 == 0:
        topology = random_estate(rng)
        set_budgets(topology, rng)
        file.write_text(json.dumps(topology))
    elif seed % 3 == 1:
        file.write_text(json.dumps(tree_with_standbys(rng)))
    else:
        file = write(hubs_with_leaves(rng), tmp_path)
    assert undivided_stages(file, TakingTurns(guards)) == 0


@pytest.mark.slow
def test_a_worker_reads_the_topology_once(guards, estate: Path) -> None:
    class Deleting(TakingTurns):
        def run(self, work, seconds):
            results = super().run(work, seconds)
            if isinstance(work, RunShares):
                estate.unlink(missing_ok=True)
            return results

    runner = Watching(Deleting(guards))
    assert undivided_stages(estate, runner) == 0
    assert {"SearchTopics", "CheckColours"} <= set(runner.names)


@pytest.mark.slow
def test_repeated_tasks_and_other_jobs_change_nothing(guards, estate: Path) -> None:
    class Repeating(TakingTurns):
        def run(self, work, seconds):
            super().run(work, seconds)
            if isinstance(work, RunShares):
                assert [result.text for result in super().run(ScriptedWork(("other",)), [1.0])] == ["other"]
            return super().run(work, seconds)

    assert undivided_stages(estate, Repeating(guards)) == 0


@pytest.mark.slow
def test_a_worker_with_another_job_gives_no_share(estate: Path) -> None:
    texts = {AdvanceCheck: routed_estate(3, has_mistake=True), RunShares: routed_estate(3, has_mistake=False)}

    class Editing(Serial):
        def run(self, work, seconds):
            estate.write_text(texts[type(work)])
            return super().run(work, seconds)

    estate.write_text(texts[AdvanceCheck])
    assert undivided_stages(estate, Editing()) > 0


@pytest.mark.slow
def test_one_worker_finishes_after_an_expired_limit(estate: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    check, runner, notes = replica.check_on_worker, Watching(Serial()), []

    def after_a_timeout(*arguments):
        assert clock.limited(0.01, lambda: ScriptedWork(("spin",)).run(0)) is None
        return check(*arguments)

    monkeypatch.setattr(replica, "check_on_worker", after_a_timeout)
    report = check_units([str(estate)], Options(), runner, is_eager=True, note=notes.append)
    assert rendered(report, FORMS) == rendered(lint_files([str(estate)], Options()), FORMS)
    assert [*map(type, runner.jobs)] == [AdvanceCheck]
    assert "alone" in notes[0]


@pytest.mark.slow
def test_workers_follow_the_measurements_of_the_journal(estate: Path) -> None:
    journal = Journal(new_key(), JobInputs([str(estate)], Options()), least=0.0)
    stage = AdvanceCheck(journal).run(0).stage
    slow = replace(stage, measurements=(1e9,))
    assert RunShares(replace(journal, least=1e9, stages=(slow,))).run(0).data is not None
    assert RunShares(replace(journal, least=1e9, stages=(stage,))).run(0).data is None


def test_shares_bring_no_deadline_of_the_check_nearer(monkeypatch: pytest.MonkeyPatch) -> None:
    spent = [5.0]
    monkeypatch.setattr(clock, "_ACCOUNT", type(clock._ACCOUNT)())
    monkeypatch.setattr(clock.time, "thread_time", lambda: sum(spent))
    clock.off_the_clock(lambda: spent.append(60.0))
    assert clock.cpu_seconds() == 5.0


def test_a_signature_covers_the_order_of_shares_but_no_times() -> None:
    signature = signature_of(ScriptedWork(("a", "b", np.arange(3), 1.0)))
    assert signature == signature_of(ScriptedWork(("a", "b", np.arange(3), 2.0)))
    assert signature != signature_of(ScriptedWork(("b", "a", np.arange(3), 1.0)))
    assert signature != signature_of(ScriptedWork(("a", "b", np.arange(3)[::-1], 1.0)))
