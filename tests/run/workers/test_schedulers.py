"""Test a divided check on a standalone master with two workers, while Spark repeats, moves and loses its tasks."""

from __future__ import annotations

import os
import signal
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import pytest

from momlint.checking import Options
from momlint.run.workers import Serial, ShardLimits
from momlint.run.workers.check import check_units
from momlint.run.workers.divided import QueryStage
from momlint.run.workers.work import Work
from tests.run.workers.estates import bridged_estate
from tests.run.workers.gated import Gated, Straggling, Watching
from tests.run.workers.reports import rendered
from tests.support.checking import lint_files
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

if TYPE_CHECKING:
    from momlint.run.workers.spark import OnSpark
    from momlint.run.workers.spark_progress import ShardRun
    from tests.run.workers.cluster import Cluster

pytestmark = [
    pytest.mark.slow,
    pytest.mark.release,
    pytest.mark.skipif(sys.platform != "linux", reason="reads /proc"),
]

FORMS = ("text", "json")
SPECULATION = {"spark.speculation": "true", "spark.speculation.quantile": "0.1", "spark.speculation.multiplier": "1"}
DYNAMIC_ALLOCATION = {
    "spark.dynamicAllocation.enabled": "true",
    "spark.dynamicAllocation.shuffleTracking.enabled": "true",
    "spark.dynamicAllocation.executorIdleTimeout": "5s",
    "spark.executor.cores": "1",
}


class Checked(NamedTuple):
    """The report of a check, the names of its stages, and the shards that Spark has finished."""

    report: dict[str, str]
    stages: list[str]
    shards: list[ShardRun]


def wait_until(condition: Callable[[], object]) -> None:
    until = time.monotonic() + HANG_SECONDS
    while not condition():
        assert time.monotonic() < until
        time.sleep(0.2)


class Disturbing(Watching):
    """Wraps the first stage in `wrapper`, and deletes the topology file, so that the check cannot start again.

    Under dynamic allocation, the second stage starts only when Spark has released all executors.
    """

    runner: OnSpark

    def __init__(self, spark: OnSpark, file: Path, wrapper: type[Gated] | None, gate: Path) -> None:
        super().__init__(spark, gate=gate)
        self.file, self.wrapper = file, wrapper

    def workers_for(self, seconds: float) -> int:
        return self.runner.workers_for(seconds)

    def run(self, work: Work[Any], seconds: Sequence[float]) -> Iterator[Any]:
        assert isinstance(work, QueryStage)
        self.jobs.append(work)
        self.file.unlink(missing_ok=True)
        session: Any = self.runner.session.spark
        if len(self.jobs) == 1 and self.wrapper is not None:
            return self.runner.run(self.wrapper(work, self.gate), seconds)
        if len(self.jobs) == 2 and session.conf.get("spark.dynamicAllocation.enabled", None):
            # Spark lists the driver among the executors.
            wait_until(lambda: len(session.sparkContext._jsc.sc().statusTracker().getExecutorInfos()) == 1)
        return self.runner.run(work, seconds)


def check_on_spark(file: Path, master: str, conf: dict[str, str], wrapper: type[Gated] | None, gate: Path) -> Checked:
    from momlint.run.workers.spark import OnSpark

    with OnSpark(master, ShardLimits(), conf={"spark.executorEnv.PYTHONPATH": str(CHECKOUT), **conf}) as spark:
        runner = Disturbing(spark, file, wrapper, gate)
        report = check_units([str(file)], Options(), runner, is_eager=True)
    return Checked(rendered(report, FORMS), runner.names, spark.shard_runs)


@pytest.fixture(scope="module")
def cluster(needs_spark: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    from tests.run.workers.cluster import Cluster

    with Cluster(tmp_path_factory.mktemp("cluster")) as started:
        yield started


@pytest.fixture
def gate(tmp_path: Path) -> Path:
    (tmp_path / "gate").mkdir()
    return tmp_path / "gate"


def assert_serial_report(
    cluster: Cluster,
    gate: Path,
    conf: dict[str, str],
    wrapper: type[Gated] | None = None,
    at_gate: Callable[[], None] = lambda: None,
) -> list[ShardRun]:
    """Check an estate on the cluster, and return its shards. Call `at_gate` once both workers run a `Gated` unit."""
    file = gate.with_name("estate.mom.yaml")
    file.write_text(bridged_estate(2, 1, has_mistake=True))
    serial, undisturbed = lint_files([str(file)], Options()), Watching(Serial())
    check_units([str(file)], Options(), undisturbed, is_eager=True)
    assert serial.summary.errors
    assert {"SearchTopics", "CheckColours"} <= set(undisturbed.names)
    # The driver gets its own process, because this one may already have a Spark session.
    with ProcessPoolExecutor(1, get_context("spawn")) as driver:
        checking = driver.submit(check_on_spark, file, cluster.master, conf, wrapper, gate)
        try:
            if wrapper is Gated:
                wait_until(lambda: len(os.listdir(gate)) == 2 or checking.done())
                assert sorted(os.listdir(gate)) == ["worker-0", "worker-1"], checking.result()
                at_gate()
        finally:
            (gate / "open").touch()
        checked = checking.result()
    assert checked.report == rendered(serial, FORMS)
    assert checked.stages == undisturbed.names
    return checked.shards


def test_speculation_replaces_a_straggler(cluster: Cluster, gate: Path) -> None:
    assert_serial_report(cluster, gate, SPECULATION, Straggling)
    assert (gate / "straggler").exists()


def test_dynamic_allocation_adds_and_releases_executors(cluster: Cluster, gate: Path) -> None:
    shards = assert_serial_report(cluster, gate, DYNAMIC_ALLOCATION, Gated)
    first, later = ({shard.process for shard in shards if (shard.stage > 1) == is_later} for is_later in (False, True))
    assert len(first) == 2
    assert first.isdisjoint(later)


def test_python_workers_that_serve_one_task(cluster: Cluster, gate: Path) -> None:
    shards = assert_serial_report(cluster, gate, {"spark.python.worker.reuse": "false"})
    assert len({shard.process for shard in shards}) == len(shards)


def test_a_killed_executor(cluster: Cluster, gate: Path) -> None:
    def kill_an_executor() -> None:
        os.kill(cluster.executors()[0], signal.SIGKILL)

    assert_serial_report(cluster, gate, {}, Gated, kill_an_executor)
    assert "because it is EXITED" in (cluster.folder / "master.log").read_text()
