"""Test that the topic shards of one bridged deployment give the same report on every runner."""

from __future__ import annotations

import sys
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from typing import Any

import pytest

from bench.bench_topic_shards import write_ring
from momlint.lint import Options, lint_files
from momlint.workers import ShardLimits
from momlint.workers.check import check_files
from momlint.workers.processes import Processes
from momlint.workers.topics import SearchTopics
from momlint.workers.work import Fault, Runner, Work
from tests.workers.conftest import ROOT
from tests.workers.gated import Gated
from tests.workers.reports import rendered

pytestmark = pytest.mark.slow

OPTIONS = Options()


class Watching:
    """A runner that records its jobs. With `gate`, their units wait there (see `Gated`)."""

    workers = 2

    def __init__(self, runner: Runner, gate: Path | None = None) -> None:
        self.runner, self.gate = runner, gate
        self.jobs: list[type] = []

    def run(self, work: Work[Any], seconds: Sequence[float]) -> Iterator[Any]:
        self.jobs.append(type(work))
        return self.runner.run(work if self.gate is None else Gated(work, self.gate), seconds)


def ring(folder: Path, families: int) -> list[str]:
    return sorted(map(str, write_ring(folder / "ring", families, levels=1, loop=True).iterdir()))


@pytest.mark.parametrize("families", [2, 160], ids=["by origin", "by family"])
def test_a_pool_gives_the_same_report(tmp_path: Path, families: int) -> None:
    files = ring(tmp_path, families)
    expected = lint_files(files, OPTIONS)
    assert [one.code for one in expected.findings] == ["MOM801"]
    with Processes(2, ShardLimits()) as pool:
        runner = Watching(pool)
        assert rendered(check_files(files, OPTIONS, runner, least=0)) == rendered(expected)
    assert runner.jobs == [SearchTopics]


def test_a_lost_shard_is_undecided(tmp_path: Path) -> None:
    class Crashing:
        workers = 2

        def run(self, work: Work[Any], seconds: Sequence[float]) -> Iterator[Any]:
            return (work.undecided(unit, Fault("crash", "the worker crashed", "")) for unit in range(work.units))

    (finding,) = check_files(ring(tmp_path, 1), OPTIONS, Crashing(), least=0).findings
    assert finding.code == "MOM901"
    assert finding.message.endswith("the worker crashed")


def check_on_spark(files: list[str], master: str, gate: Path) -> dict[str, str]:
    from momlint.workers.spark import OnSpark

    with OnSpark(master, ShardLimits(), conf={"spark.executorEnv.PYTHONPATH": ROOT}) as spark:
        runner = Watching(spark, gate)
        report = check_files(files, OPTIONS, runner, least=0)
    assert runner.jobs == [SearchTopics]
    return rendered(report)


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_two_spark_workers_share_a_topology_and_one_may_die(needs_spark: None, tmp_path: Path) -> None:
    from tests.workers.cluster import Cluster

    files, gate = ring(tmp_path, 4), tmp_path / "gate"
    gate.mkdir()
    # The driver gets its own process, because this one may already have a Spark session.
    with Cluster(tmp_path) as cluster, ProcessPoolExecutor(1, get_context("spawn")) as driver:
        checking, until = driver.submit(check_on_spark, files, cluster.master, gate), time.monotonic() + 300
        try:
            while len([*gate.iterdir()]) < 2 and not checking.done() and time.monotonic() < until:
                time.sleep(0.1)
            workers = {one.name for one in gate.iterdir()}
            cluster.kill_a_worker()
        finally:
            (gate / "open").touch()
        assert checking.result() == rendered(lint_files(files, OPTIONS))
    assert workers == {"worker-0", "worker-1"}
