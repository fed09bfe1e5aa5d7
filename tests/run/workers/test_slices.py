"""Tests that every runner checks the slices of a large table, and gives the serial report."""

import pytest

from bench.topologies.registries import write_registry
from momlint.lint import Options
from momlint.run.workers import Processes, ShardLimits
from momlint.run.workers.divided import Stage
from tests.run.workers.gated import Watching
from tests.run.workers.reports import rendered
from tests.support.checking import check_files, lint_files

pytestmark = pytest.mark.slow

OPTIONS = Options(engine="graph", rows_for_classes=0, units_per_slice=8)


def assert_serial_report(runner, folder):
    write_registry(folder, "kafka-prefixes", 60, sites=5, teams=4, mistakes=["unlisted", "leak", "stale"])
    files, watching = [str(folder / "topology.yaml")], Watching(runner)
    report = check_files(files, OPTIONS, watching, least=0)
    assert report.verdict.status == "failed"
    assert rendered(report) == rendered(lint_files(files, OPTIONS))
    assert [job.name for job in watching.jobs if isinstance(job, Stage)] == ["CheckSlices"] * 2


def test_a_pool_gives_the_serial_report(tmp_path):
    with Processes(2, ShardLimits()) as pool:
        assert_serial_report(pool, tmp_path)


def test_spark_gives_the_serial_report(spark, tmp_path):
    assert_serial_report(spark, tmp_path)


@pytest.mark.release
def test_spark_connect_gives_the_serial_report(connect_url, tmp_path):
    from momlint.run.workers.spark import OnSpark

    with OnSpark(connect_url, ShardLimits(memory=4 << 30)) as runner:
        assert_serial_report(runner, tmp_path)
