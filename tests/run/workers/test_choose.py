"""Test the choice of runner and its explanation, without starting Spark."""

from __future__ import annotations

import os
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from momlint.run.workers import Processes, Serial
from momlint.run.workers import choose as measured
from momlint.run.workers.choose import BYTE_SECONDS, FILE_SECONDS, Measured, RunnerOptions, choose, expected_seconds
from tests.run.workers.topologies import large_topology
from tests.run.workers.works import ScriptedWork


def files(folder: Path, seconds: float) -> list[str]:
    path = folder / "a.mom.yaml"
    path.touch()
    with path.open("r+b") as stream:
        stream.truncate(int((seconds - FILE_SECONDS) / BYTE_SECONDS))  # a sparse file
    return [str(path)]


@pytest.mark.slow
def test_a_small_job_runs_serially(tmp_path: Path) -> None:
    choice = choose(files(tmp_path, 0.1), RunnerOptions("auto"))
    assert isinstance(choice.runner, Serial)
    assert choice.reason == "1 file, about 0.1 s of work: no worker processes"


def test_a_medium_job_uses_the_pool(tmp_path: Path) -> None:
    choice = choose(files(tmp_path, 20), RunnerOptions("auto", jobs=2))
    assert isinstance(choice.runner, Processes)
    assert choice.reason == "1 file, about 20 s of work: a pool of 2 processes"


def test_a_master_leaves_the_choice_to_measured_work(tmp_path: Path) -> None:
    assert isinstance(choose(files(tmp_path, 0.1), RunnerOptions(None, "local[2]")).runner, Measured)


class Recording(Serial):
    """Stands for the pool or for Spark. Each unit advances `clock` by `each` seconds."""

    def __init__(self, clock: list[float], unit_seconds: float) -> None:
        super().__init__()
        self.clock, self.each, self.units = clock, unit_seconds, []

    def run(self, work, seconds, first=0):
        for unit in range(first, work.units):
            self.clock[0] += self.each
            self.units.append(unit)
            yield unit


@pytest.mark.parametrize(("unit_seconds", "in_pool"), [(1.0, 100), (10.0, 2)])
def test_only_a_slow_job_moves_to_spark(unit_seconds: float, in_pool: int, monkeypatch: pytest.MonkeyPatch) -> None:
    clock, notes = [1.0], []
    monkeypatch.setattr(measured, "time", SimpleNamespace(monotonic=lambda: clock[0]))
    pool, spark = Recording(clock, unit_seconds), Recording(clock, unit_seconds)
    with Measured(pool, lambda: spark, notes.append) as runner:
        # The estimates are the same in both cases.
        assert [*runner.run(ScriptedWork(("",) * 100), [0.01] * 100)] == [*range(100)]
    assert (pool.units, spark.units) == ([*range(in_pool)], [*range(in_pool, 100)])
    (note,) = notes
    assert ("moving it to Spark" if in_pool < 100 else "too small to start Spark") in note


def test_an_explicit_runner_is_used(tmp_path: Path) -> None:
    paths = files(tmp_path, 0.1)
    assert isinstance(choose(paths, RunnerOptions("process", jobs=1)).runner, Processes)
    assert choose(paths, RunnerOptions("process", jobs=1)).reason.endswith("one worker process, as requested")


def test_limits(tmp_path: Path) -> None:
    limits = choose(files(tmp_path, 0.1), RunnerOptions(seconds=7.0, memory=1 << 30)).limits
    assert (limits.seconds, limits.memory) == (7.0, 1 << 30)
    assert choose([], RunnerOptions(jobs=1000)).limits.memory == 2 << 30


@pytest.mark.slow
def test_the_estimate_includes_colours_for_few_files(tmp_path: Path) -> None:
    text = large_topology(12, 16, 0)
    many, few = tmp_path / "many.mom.yaml", tmp_path / "few.mom.yaml"
    many.write_text(text)
    # This file has the same size but only one colour.
    first = text.index("    1: [")
    few.write_text(text[:first] + "#" * (len(text) - first - 1) + "\n")
    (with_colours,), (without,) = expected_seconds([str(many)]), expected_seconds([str(few)])
    # 192 brokers and 385 colours take about half a second more on an idle AMD EPYC core.
    assert 0.2 < with_colours - without < 1.0
    assert expected_seconds([str(many)], "smt")[0] > 5 * with_colours
    assert max(expected_seconds([str(many)] * 10)) < 1.1 * without


@pytest.mark.slow
def test_the_estimate_includes_recovery_tables(tmp_path: Path) -> None:
    tables = tmp_path / "tables.parquet"
    tables.mkdir()
    path = tmp_path / "a.mom.yaml"
    path.write_text(
        f"momlint: 1\nbrokers: {{a: , b: }}\nfailures: {{colours: {{1: []}}, recovery: {{file: {tables}}}}}\n"
    )
    before = expected_seconds([str(path)])[0]
    for name in ("part-0.parquet", "part-1.parquet"):
        with (tables / name).open("wb") as stream:
            stream.truncate(10_000_000)  # a sparse file
    assert expected_seconds([str(path)])[0] > before + 5


@pytest.mark.skipif(sys.platform == "win32", reason="there are no pipes with names")
def test_unreadable_files_count_as_empty(tmp_path: Path) -> None:
    os.mkfifo(tmp_path / "pipe.yaml")
    assert max(expected_seconds([str(tmp_path / "pipe.yaml"), str(tmp_path / "none.yaml"), str(tmp_path), "-"])) < 0.1
