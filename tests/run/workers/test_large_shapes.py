"""Test that each shape of large estate gives the serial report on every kind of Spark, also if an executor dies."""

import sys
import time
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path

import pytest

import momlint
from bench.topologies.large_shapes import write_shape
from momlint.lint import Options
from momlint.run.workers import ShardLimits
from momlint.run.workers.check import check_units
from momlint.run.workers.lead import RunShares
from tests.run.workers.gated import Watching
from tests.run.workers.reports import rendered
from tests.support.checking import lint_files
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

pytestmark = [
    pytest.mark.slow,
    pytest.mark.exhaustive,
    pytest.mark.skipif(sys.platform != "linux", reason="reads /proc"),
]

#: From 200 brokers, the workers compute the next hops of `specs`.
SCALES = {"tables": 0.1, "budgets": 0.15, "specs": 0.23, "fleet": 0.1, "design": 0.03, "pipeline": 0.1}
FORMS = ("text", "json")
EXECUTORS = {"spark.executorEnv.PYTHONPATH": str(CHECKOUT)}


@pytest.fixture(scope="module")
def expected(tmp_path_factory):
    """Return the serial report of each shape, sound and with its mistake."""
    reports = {}
    for shape, scale in SCALES.items():
        for has_mistake in (False, True):
            file = write_shape(shape, tmp_path_factory.mktemp(shape), scale, has_mistake=has_mistake)
            report = momlint.check(file)
            assert report.verdict.status == ("failed" if has_mistake else "proved")
            reports[file] = rendered(report, FORMS)
    return reports


def reports_on(session, files):
    return {file: rendered(momlint.check(file, spark=session), FORMS) for file in files}


def reports_on_master(master, files):
    from momlint.run.workers.spark import OnSpark

    with OnSpark(master, ShardLimits(), conf=EXECUTORS) as runner:
        return reports_on(runner.session.spark, files)


def driver():
    """Return a process for a driver, because this one may already have a Spark session."""
    return ProcessPoolExecutor(1, get_context("spawn"))


def test_local_mode(spark, expected):
    assert reports_on(spark.session.spark, expected) == expected


def test_spark_connect(connect_url, expected):
    from pyspark.sql.connect.session import SparkSession

    with SparkSession(connect_url) as session:
        assert reports_on(session, expected) == expected


def test_a_standalone_master(needs_spark, expected, tmp_path):
    from tests.run.workers.cluster import Cluster

    with Cluster(tmp_path) as cluster, driver() as process:
        assert process.submit(reports_on_master, cluster.master, [*expected]).result() == expected


def check_behind_gate(file, master, gate):
    from momlint.run.workers.spark import OnSpark

    notes = []
    with OnSpark(master, ShardLimits(), conf=EXECUTORS) as spark:
        runner = Watching(spark, RunShares, gate)
        report = check_units([str(file)], Options(), runner, is_eager=True, note=notes.append)
    return rendered(report, FORMS), notes


@pytest.mark.parametrize("holds_lead", [False, True])
def test_a_killed_executor(needs_spark, tmp_path: Path, holds_lead):
    from tests.run.workers.cluster import Cluster

    file, gate = write_shape("fleet", tmp_path / "fleet", 0.05, has_mistake=True), tmp_path / "gate"
    gate.mkdir()
    with Cluster(tmp_path) as cluster, driver() as process:
        checking, until = process.submit(check_behind_gate, file, cluster.master, gate), time.monotonic() + HANG_SECONDS
        try:
            while len([*gate.iterdir()]) < 2 and not checking.done() and time.monotonic() < until:
                time.sleep(0.1)
            # Each worker now runs a share, and one of them also holds the lead.
            cluster.kill_a_worker(cluster.supervised_children().index(2 if holds_lead else 1))
        finally:
            (gate / "open").touch()
        report, notes = checking.result()
    assert report == rendered(lint_files([str(file)], Options()), FORMS)
    assert len(notes) == holds_lead
