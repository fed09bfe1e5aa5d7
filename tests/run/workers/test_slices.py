"""Tests that every runner checks a large table by class, and gives the report of one process."""

import re
import runpy
from pathlib import Path

import pytest

import momlint
from bench.topologies.registries import write_registry
from momlint.run.workers import Processes, ShardLimits
from momlint.run.workers.divided import QueryStage
from tests.docs.walking import write_files
from tests.run.workers.gated import Watching
from tests.run.workers.registries import OPTIONS, registry
from tests.run.workers.reports import rendered
from tests.support.checking import check_files, lint_files

pytestmark = pytest.mark.slow

#: CI checks only the faulty registry, which passes every stage.
STATUSES = [pytest.param("proved", marks=pytest.mark.release), "failed"]


def assert_serial_report(runner, notes, folder, status):
    files, expected = registry(folder, status)
    earlier = len(notes)
    assert rendered(check_files(files, OPTIONS, runner, is_eager=True, note=notes.append)) == expected
    stages = [re.fullmatch(r"Spark stage \d+: (\d+) shards? by ([^,]*)", note) for note in notes[earlier:]]
    first = [(stage[2], int(stage[1]) > 1) for stage in stages if stage][:5]
    assert first == [(kind, True) for kind in ("table", "block of rows", "stem", "stem", "class of topics")]
    assert not [note for note in notes[earlier:] if "the driver reads" in note]


@pytest.mark.parametrize("status", STATUSES)
def test_a_pool_gives_the_serial_report(tmp_path, status):
    files, expected = registry(tmp_path, status)
    with Processes(2, ShardLimits()) as pool:
        watching = Watching(pool)
        assert rendered(check_files(files, OPTIONS, watching, min_seconds=0)) == expected
    assert {job.name for job in watching.jobs if isinstance(job, QueryStage)} == {"CheckSlices"}


@pytest.mark.parametrize("status", STATUSES)
def test_spark_gives_the_serial_report_and_keeps_nothing(spark, spark_notes, tmp_path, status):
    context = spark.session.spark.sparkContext
    cached = context._jsc.getPersistentRDDs().size()
    assert_serial_report(spark, spark_notes, tmp_path, status)
    assert context._jsc.getPersistentRDDs().size() == cached


@pytest.mark.release
def test_spark_connect_gives_the_serial_report(connect_url, tmp_path):
    from momlint.run.workers.spark import OnSpark

    notes = []
    with OnSpark(connect_url, ShardLimits(memory=4 << 30), note=notes.append) as runner:
        assert_serial_report(runner, notes, tmp_path, "failed")


@pytest.mark.release
def test_groups_may_share_a_task_as_on_spark_4_0(spark, spark_notes, tmp_path, monkeypatch):
    from momlint.run.workers import spark_dataframes

    monkeypatch.setattr(spark_dataframes, "_BY_ID_FROM", (99, 0))
    assert_serial_report(spark, spark_notes, tmp_path, "proved")


@pytest.mark.release
def test_spark_checks_the_slices_that_the_driver_has_cut(spark, tmp_path):
    files, expected = registry(tmp_path, "proved")
    assert rendered(check_files(files, OPTIONS, spark, min_seconds=0)) == expected


@pytest.mark.release
@pytest.mark.parametrize(("cells", "code"), [('"dc01', "MOM102"), ("nowhere,dc02,,std,,", "MOM104")])
def test_spark_locates_a_mistake_in_the_last_row(spark, tmp_path, cells, code):
    write_registry(tmp_path, "kafka-lists", 60, sites=5, teams=2)
    table, files = tmp_path / "topics.csv", [str(tmp_path / "topology.yaml")]
    lines = [*table.read_text().splitlines(), f"last,{cells}"]
    table.write_text("\n".join(lines))
    notes = []
    report = check_files(files, OPTIONS, spark, is_eager=True, note=notes.append)
    located = [(finding.code, finding.file, finding.span.start.line) for finding in report.findings]
    assert (code, str(table), len(lines)) in located
    assert rendered(report) == rendered(lint_files(files, OPTIONS))
    assert notes == []  # The driver has not taken over.


@pytest.fixture(params=["classic", "connect"])
def session(request, spark):
    """Yield a session of its own, so that its settings do not reach other tests."""
    if request.param == "classic":
        yield spark.session.spark.newSession()
        return
    from momlint.run.workers.spark_session import ConnectSession

    with ConnectSession(request.getfixturevalue("connect_url"), {}) as connection:
        yield connection.spark


@pytest.mark.release
@pytest.mark.usefixtures("empty_folder")
def test_a_session_reads_tables_at_a_url(session, request):
    from pyarrow import csv, parquet

    write_registry(Path("export"), "mqtt", 40, sites=5, teams=2, mistakes=["unlisted", "leak"])
    topics = csv.read_csv("export/topics.csv")
    parquet.write_to_dataset(topics, "export/topics", ["level"], basename_template="part-{i}.parquet")
    text = Path("export/topology.yaml").read_text().replace("topics.csv", "FOLDER/topics/")
    text = text.replace("allow.csv", "FOLDER/allow.csv")
    Path("topology.yaml").write_text(text.replace("FOLDER", "export"))
    expected = lint_files(["topology.yaml"], OPTIONS)
    # Hadoop keeps the mount table of each name for as long as Java runs.
    name = request.node.callspec.id
    session.conf.set(f"fs.viewfs.mounttable.{name}.link./export", Path("export").absolute().as_uri())
    Path("topology.yaml").write_text(text.replace("FOLDER", f"viewfs://{name}/export"))
    report = momlint.check(["topology.yaml"], spark=session, engine="graph")

    def located(report):
        return {
            (finding.code, finding.file.removeprefix(f"viewfs://{name}/"), finding.span.start.line)
            for finding in report.findings
        }

    assert (report.verdict.status, report.summary.topics) == ("failed", expected.summary.topics)
    assert located(report) == located(expected)
    Path("export/allow.csv").unlink()
    (missing,) = {
        finding.help for finding in momlint.check(["topology.yaml"], spark=session).findings if finding.code == "MOM102"
    }
    assert f"because Spark cannot read `viewfs://{name}/export/allow.csv`" in missing


@pytest.mark.usefixtures("empty_folder")
@pytest.mark.parametrize(
    ("hub", "code", "printed"),
    [("hub-b", 0, "Proved: 2 topics"), pytest.param("hub-a", 1, "MOM502", marks=pytest.mark.release)],
)
def test_the_nightly_job_in_the_guide(spark, capsys, caplog, hub, code, printed):
    """Without the second hub, `orders` does not survive a failure."""
    caplog.set_level(0, "momlint")  # This restores the level that the job sets.
    write_files("check-a-topic-registry", Path())
    Path("allow.csv").write_text(Path("allow.csv").read_text().replace("hub-b,dc03,", f"{hub},dc03,"))
    for name in ("topics", "allow"):
        file = Path(f"{name}.csv").rename(f"registry_{name}.csv").absolute()
        spark.session.spark.read.csv(str(file), header=True).createOrReplaceTempView(f"registry_{name}")
    with pytest.raises(SystemExit, match=str(code)):
        runpy.run_path("job.py")
    assert printed in capsys.readouterr().out
    assert any(message.startswith("Spark stage 1: ") for message in caplog.messages)
