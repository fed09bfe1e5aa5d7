"""Tests the stages for Spark in this process. `tests/checking/large_tables` also runs its files through them."""

from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.run.workers import ShardLimits
from momlint.run.workers.files import has_tables_for_spark
from tests.checking.large_tables.comparing import check_file, differences
from tests.checking.large_tables.local_executors import LocalExecutors
from tests.run.workers.reports import rendered

pytestmark = pytest.mark.usefixtures("empty_folder")

TOPOLOGY = """momlint: 1
routing: {product: kafka}
brokers: [east, west]
links:
  - {for_each: allow.csv, group_by: [from, to], from: "{from}", to: "{to}", kind: identity, topics: ["{name}"]}
topics:
  all: {for_each: topics.csv, topic: "{name}", publishers: ["{from}"], subscribers: ["{to}"]}
"""
ROWS = ["name,from,to,owner", *(f"t{number},east,west,private" for number in range(20))]
URL = "s3a://registry/topics.csv"


def write_tables(topics=ROWS, *, encoding="utf-8", newline="\n", topology=TOPOLOGY):
    Path("topology.yaml").write_text(topology)
    Path("topics.csv").write_bytes(newline.join(topics).encode(encoding))
    Path("allow.csv").write_text("\n".join(ROWS))


def on_executors(executors):
    return check_file(units_per_slice=1, executors=executors, engine="graph")


def in_one_process():
    return check_file(units_per_slice=1, engine="graph")


def with_row(row):
    """Return the rows with a further one at line 15, which is in the third block."""
    return [*ROWS[:14], row, *ROWS[14:]]


@pytest.mark.parametrize(
    ("row", "code"),
    [
        ("late,east,wset,private", "MOM104"),
        ("late,east", "MOM102"),
        ('late,east,"west,private', "MOM102"),
        ("# late,east,west,private", "MOM113"),
        ('late,east,wset,"two\nlines"', "MOM104"),
    ],
)
@pytest.mark.parametrize(
    ("encoding", "newline"),
    [
        ("utf-8", "\n"),
        pytest.param("utf-16", "\r\n", marks=pytest.mark.slow),
        pytest.param("utf-8-sig", "\r", marks=pytest.mark.slow),
    ],
)
@pytest.mark.sample(5)
def test_a_mistake_in_a_later_block_is_reported_at_its_line(row, code, encoding, newline):
    write_tables(with_row(row), encoding=encoding, newline=newline)
    executors = LocalExecutors()
    report = on_executors(executors)
    assert (code, 15) in [
        (finding.code, finding.span.start.line) for finding in report.findings if finding.file == "topics.csv"
    ]
    assert rendered(report) == rendered(in_one_process())
    assert "private" not in rendered(report, ["text"])["text"]
    assert executors.notes == []


def test_a_title_and_another_delimiter_reach_every_slice():
    write_tables(["Registry", "", *(row.replace(",", ";") for row in ROWS)])
    different, report = differences(units_per_slice=1, engine="graph")
    assert (different, report.verdict.status.value) == ({}, "proved")


def test_both_tables_report_their_malformed_rows():
    write_tables(with_row("late,east"))
    Path("allow.csv").write_text("\n".join([*ROWS, "last"]))
    report = on_executors(LocalExecutors())
    assert [(finding.file, finding.span.start.line) for finding in report.findings] == [
        ("allow.csv", 22),
        ("topics.csv", 15),
    ]


class OutdatedCopy(LocalExecutors):
    """Its machines have an older `topics.csv`, which is sound."""

    def run_stage(self, work):
        current = Path("topics.csv").read_text()
        Path("topics.csv").write_text("\n".join(ROWS))
        records = work.run(0)
        Path("topics.csv").write_text(current)
        return records


def test_an_outdated_table_on_an_executor_proves_nothing():
    write_tables(with_row("late,east,west,private"))
    executors = OutdatedCopy()
    assert on_executors(executors).verdict.status.value == "failed"
    (note,) = executors.notes
    assert note.startswith("topology.yaml: the driver reads the tables, because on Spark an executor has another")


class ReadingTwice(LocalExecutors):
    """Loses the blocks, and reads the table at `URL` again after a new export has cut it short."""

    def run_shuffle_job(self, job):
        result = super().run_shuffle_job(job)
        if job.stages[0].name == "ReadTable":
            self.files[URL] = {URL: b"name,from,to\nt0,east"}
            self.cached[result.cached] = self.cached[super().run_shuffle_job(job).cached]
        return result


def at_url(executors_class, topics=ROWS, more=""):
    """Check the topics at `URL`."""
    write_tables(topics, topology=TOPOLOGY.replace("topics.csv", URL) + more)
    return on_executors(executors_class({URL: {URL: Path("topics.csv").read_bytes()}}))


def test_a_table_that_changes_before_spark_reads_it_again_proves_nothing():
    report = at_url(ReadingTwice)
    assert report.verdict.status.value != "proved"
    assert report.findings[0].help.endswith("because a table has changed during the check")


def write_parquet(topics=ROWS, topology=TOPOLOGY):
    """Write the topics as a folder that has a partition for each target."""
    csv, parquet = pytest.importorskip("pyarrow.csv"), pytest.importorskip("pyarrow.parquet")
    write_tables(topics, topology=topology.replace("topics.csv", "topics/"))
    parquet.write_to_dataset(csv.read_csv("topics.csv"), "topics", ["to"], basename_template="part {i}")


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("row", "old", "new", "status"),
    [
        (",,,private", "", "", "proved"),
        ("late,east,west,private", "", "", "failed"),
        ("late,east,wset,private", "", "", "failed"),
        ("late,east,west,private", '"{name}"', '"{owner}.{name}"', "failed"),
        ("late,east,west,private", 'publishers: ["{from}"]', 'publishers: ["{source}"]', "failed"),
    ],
)
def test_chunks_of_parquet_give_the_report_of_one_process(row, old, new, status):
    write_parquet(with_row(row), TOPOLOGY.replace(old, new))
    executors = LocalExecutors()
    report = on_executors(executors)
    assert (report.verdict.status.value, report.proof.without_classes, executors.notes) == (status, (), [])
    assert rendered(report) == rendered(in_one_process())


def test_a_lost_chunk_proves_nothing():
    class Losing(LocalExecutors):
        def chunks(self, rows):
            return super().chunks(rows)[:-1]

    write_parquet(with_row("late,east,west,private"))
    executors = Losing()
    assert on_executors(executors).verdict.status.value == "failed"
    assert "the executors have read 14 of the 21 rows of `topics/to=west/part 0`" in executors.notes[0]


def test_a_lost_block_proves_nothing():
    class Losing(LocalExecutors):
        def run_stage(self, work):
            records = work.run(0)
            return records[:1] if work.stage.name == "GroupByStem" and work.key == 2 else records

    write_tables()
    (reason,) = on_executors(Losing()).proof.without_classes
    assert reason.endswith("its classes stand for 15 rows of `allow.csv`, which has 20")


def failing_in(stage):
    class Failing(LocalExecutors):
        def run_stage(self, work):
            if work.stage.name == stage and work.key == 0:
                return work.undecided(0, ShardLimits().deadline_passed())
            return work.run(0)

    return Failing


@pytest.mark.parametrize("stage", ["ReadTable", "GroupByStem", "Classify", "CutSlices"])
def test_a_failed_task_loses_no_rows(stage):
    write_tables()
    executors = failing_in(stage)()
    assert rendered(on_executors(executors)) == rendered(in_one_process())
    assert "a task has failed" in executors.notes[0]
    assert at_url(failing_in(stage)).findings[0].help.endswith("raise the time limit with `--shard-seconds`")


def test_a_failed_slice_is_undecided():
    write_tables()
    report = on_executors(failing_in("CheckSlice")())
    assert [finding.code for finding in report.findings] == ["MOM901"]
    assert report.verdict.status.value != "proved"


def test_a_finding_names_the_url_and_shows_its_row():
    report = at_url(LocalExecutors, with_row("late,east,wset,private"))
    assert [(finding.code, finding.span.start.line) for finding in report.findings if finding.file == URL] == [
        ("MOM104", 15)
    ]
    assert report.sources[URL][14].startswith("late,east,wset")


def test_a_url_needs_spark_and_classes():
    (finding,) = at_url(LocalExecutors, more="publications: [{at: east, filter: x}]\n").findings
    assert finding.message == f"`{URL}` is a remote address, which only Spark reads"
    assert finding.help.endswith("because it has the key `publications`")
    (finding,) = in_one_process().findings
    assert finding.help == "check the file with `--runner spark`, or copy the table and name its path"


@pytest.mark.parametrize(
    ("table", "rows", "includes_local_tables", "expected"),
    [
        (URL, 0, False, True),
        ("s3a://registry/topics/", 0, False, True),
        ("topics.csv", 20, True, False),
        ("topics.csv", 60_000, False, False),
        ("topics.csv", 60_000, True, True),
    ],
)
def test_a_file_among_many_is_divided_for_its_tables(table, rows, includes_local_tables, expected):
    write_tables(ROWS[:1] + ROWS[1:2] * rows, topology=TOPOLOGY.replace("topics.csv", table))
    assert has_tables_for_spark("topology.yaml", Options(), includes_local_tables=includes_local_tables) is expected
