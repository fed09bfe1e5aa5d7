"""Test that each shape of large estate gives the serial report on every kind of Spark."""

import sys
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context

import pytest

import momlint
from bench.topologies.large_shapes import write_shape
from momlint.run.workers import ShardLimits
from tests.run.workers.reports import rendered
from tests.support.paths import CHECKOUT

pytestmark = [
    pytest.mark.slow,
    pytest.mark.release,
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
