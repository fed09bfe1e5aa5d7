"""Test checks on the caller's session, classic and Spark Connect."""

from __future__ import annotations

import os
import re
import runpy
import signal
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

import momlint
from momlint.run.workers import ShardLimits
from momlint.run.workers.choose import on_spark
from momlint.run.workers.spark_executor import REQUIREMENTS
from momlint.tools.inventory.rows import TABLES
from tests.run.workers.estates import routed_estate
from tests.run.workers.reports import rendered
from tests.run.workers.works import ScriptedWork
from tests.support.paths import CHECKOUT
from tests.support.ports import closed_port
from tests.support.timing import HANG_SECONDS

if TYPE_CHECKING:
    from momlint.run.workers.spark import OnSpark

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module", params=["classic", pytest.param("connect", marks=pytest.mark.release)])
def session(request: pytest.FixtureRequest, spark: OnSpark) -> Iterator[Any]:
    if request.param == "classic":
        yield spark.session.spark
        return
    from pyspark.sql.connect.session import SparkSession

    with SparkSession(request.getfixturevalue("connect_url")) as remote:
        yield remote


@pytest.fixture
def estate(tmp_path: Path) -> Path:
    file = tmp_path / "estate.mom.yaml"
    file.write_text(routed_estate(3, has_mistake=True))
    return file


@pytest.mark.release
def test_two_checks_share_a_session_and_leave_it_unchanged(session: Any, spark: OnSpark, estate: Path) -> None:
    settings = session.conf.getAll
    for has_mistake in (True, False):
        estate.write_text(routed_estate(3, has_mistake=has_mistake))
        report = momlint.check(estate, spark=session, engine="graph")
        assert bool(report.summary.errors) == has_mistake
        assert rendered(report) == rendered(momlint.check(estate, engine="graph"))
    assert session.conf.getAll == settings
    assert not session.getTags()
    assert not spark.session.spark.sparkContext.listArchives


@pytest.mark.release
def test_stages_with_the_same_number_do_not_mix(session: Any) -> None:
    for text in ("first", "second"):
        with on_spark(session, ShardLimits(), print) as runner:
            assert runner.workers_for(1000.0) == 2
            assert [result.text for result in runner.run(ScriptedWork((text,) * 4), [9.0] * 4)] == [text] * 4


def test_a_connect_url_gives_the_serial_report(connect_url: str, run: Any, estate: Path) -> None:
    command = ("check", str(estate), "--engine", "graph")
    ran = run(*command, "--runner", "spark", "--spark", connect_url)
    assert (ran.code, ran.out) == (1, run(*command).out), ran.err
    assert re.search(r"Spark ran \d+ shards: .*colour", ran.err)


def test_the_job_in_the_guide(
    spark: OnSpark, estate: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    guide = (CHECKOUT / "docs/guides/check-large-inputs.md").read_text()
    (program,) = re.findall(r"```python\n(.*?)```", guide, re.DOTALL)
    job = estate.with_name("job.py")
    job.write_text(program)
    monkeypatch.setattr(sys, "argv", [str(job), str(estate.parent)])
    with pytest.raises(SystemExit, match="1"):
        runpy.run_path(str(job))
    (error,) = (finding for finding in momlint.check(estate).findings if finding.severity == "error")
    assert capsys.readouterr().out == f"{estate} {error.code} 1\n"


@pytest.mark.release
def test_each_inventory_keeps_its_rows_on_the_executors(session: Any, estate: Path) -> None:
    first = momlint.inventory(estate, spark=session)
    estate.write_text("momlint: 1\nbrokers: [a, b]\nlinks: [[a, b]]\n")
    second = momlint.inventory(estate, spark=session)
    estate.unlink()
    assert tuple(first) == TABLES
    assert (first["brokers"].count(), second["brokers"].count()) == (6, 2)


@pytest.mark.release
def test_an_inventory_works_where_spark_refuses_to_cache(
    session: Any, estate: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    from pyspark.errors import AnalysisException

    def refuse(*_: object) -> None:
        raise AnalysisException("[NOT_SUPPORTED_WITH_SERVERLESS] PERSIST TABLE is not supported on serverless compute.")

    expected = momlint.inventory(estate, spark=session)
    monkeypatch.setattr(type(session.range(1)), "persist", refuse)
    tables = momlint.inventory(estate, spark=session)
    estate.unlink()
    for name in ("links", "findings"):
        assert tables[name].columns == expected[name].columns
        assert sorted(tables[name].collect()) == sorted(expected[name].collect()) != []


def test_an_inventory_refuses_a_missing_input(session: Any, estate: Path) -> None:
    with pytest.raises(momlint.UsageError, match=r"gone\.yaml"):
        momlint.inventory([estate, estate.with_name("gone.yaml")], spark=session)


@pytest.mark.release
def test_a_missing_dependency_is_one_error(session: Any, estate: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(REQUIREMENTS, "absent", "absent-solver>=4")
    with pytest.raises(
        momlint.UsageError, match=r'failed: No module named .*`pip install "absent-solver>=4"` on every'
    ):
        momlint.check(estate, spark=session, engine="smt")


@pytest.mark.release
def test_an_interrupt_cancels_the_job_and_keeps_the_session(session: Any, spark: OnSpark) -> None:
    interrupted = threading.Event()

    def interrupt_at_work(progress: str) -> None:
        if progress == "shard 2 of 2 on Spark" and not interrupted.is_set():
            interrupted.set()
            os.kill(os.getpid(), signal.SIGINT)

    handler = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt), on_spark(session, ShardLimits(), interrupt_at_work) as runner:
            runner.run(ScriptedWork(("a", "hang")), [9.0, 9.0])
    finally:
        signal.signal(signal.SIGINT, handler)
    tracker, until = spark.session.spark.sparkContext.statusTracker(), time.monotonic() + HANG_SECONDS
    while tracker.getActiveJobsIds() and time.monotonic() < until:
        time.sleep(0.1)
    assert not tracker.getActiveJobsIds()
    assert session.range(3).count() == 3


@pytest.mark.parametrize(
    ("option", "value", "error"),
    [
        ("--spark", "local[7]", "cannot start local[7] beside the active SparkSession"),
        ("--spark-conf", "spark.sql.shuffle.partitions=3", "does not change an existing SparkSession"),
    ],
)
def test_options_do_not_change_the_active_session(
    option: str, value: str, error: str, spark: OnSpark, run: Any, estate: Path
) -> None:
    ran = run("check", str(estate), "--runner", "spark", option, value)
    assert ran.code == 2
    assert error in ran.err
    assert spark.session.spark.conf.get("spark.sql.shuffle.partitions") == "8"


@pytest.mark.parametrize("function", [momlint.check, momlint.inventory])
def test_a_context_is_not_a_session(function: Any, spark: OnSpark, estate: Path) -> None:
    with pytest.raises(momlint.UsageError, match="must be a SparkSession, not SparkContext"):
        function(estate, spark=spark.session.spark.sparkContext)


@pytest.mark.parametrize("scheme", ["sc", "cs"])
def test_an_error_does_not_show_the_token(scheme: str, needs_spark: None, run: Any, estate: Path) -> None:
    with closed_port() as port:
        ran = run("check", str(estate), "--runner", "spark", "--spark", f"{scheme}://127.0.0.1:{port}/;x-key=sesame")
    assert ran.code == 2
    assert f"{scheme}://127.0.0.1:{port}" in ran.err
    assert "sesame" not in ran.err
