"""Test reports and failure isolation on a shared local Spark session."""

from __future__ import annotations

import json
import os
import sys
from pathlib import Path
from typing import TYPE_CHECKING

import pyarrow.dataset as ds
import pytest

from momlint.base.errors import UsageError
from momlint.checking import FileResult, Options
from momlint.run.workers import ShardLimits
from momlint.run.workers.spark_columns import schema
from momlint.tools.inventory.export import write_inventory
from tests.run.workers.gated import Watching
from tests.run.workers.reports import rendered
from tests.run.workers.topologies import large_topology, planned, write_many, write_planned
from tests.run.workers.works import ScriptedWork
from tests.support.checking import check_files, lint_files
from tests.support.timing import scaled

if TYPE_CHECKING:
    from momlint.run.workers.spark import OnSpark

pytestmark = pytest.mark.slow

LIMITS = ShardLimits()


def test_many_files_give_the_same_report(spark: OnSpark, tmp_path: Path) -> None:
    paths = [*write_many(tmp_path, 40, broken_every=10, fault_every=7), "no such file"]
    assert rendered(check_files(paths, Options(), spark)) == rendered(lint_files(paths, Options()))


def test_paths_are_relative_to_the_driver(spark: OnSpark, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    write_many(tmp_path, 10, fault_every=2)
    monkeypatch.chdir(tmp_path)
    paths = sorted(str(path.relative_to(tmp_path)) for path in tmp_path.rglob("*.yaml"))
    assert rendered(check_files(paths, Options(), spark)) == rendered(lint_files(paths, Options()))


@pytest.mark.parametrize("engine", ["graph", "smt"])
@pytest.mark.sample(1)
def test_one_overlay_in_parts_gives_the_same_report(engine: str, spark: OnSpark, tmp_path: Path) -> None:
    path = tmp_path / "torus.mom.yaml"
    path.write_text(large_topology(5, 6, 200, damaged=4))
    options = Options(engine=engine)  # type: ignore[arg-type]
    together = check_files([str(path)], options, spark, limits=ShardLimits(), large=0.0, min_seconds=0.0)
    assert rendered(together) == rendered(lint_files([str(path)], options))


def test_tables_are_planned_and_checked_in_stages(spark: OnSpark, tmp_path: Path) -> None:
    """scripts/check runs this test even without ``--slow``."""
    file, runner = tmp_path / "torus.mom.yaml", Watching(spark)
    write_planned(file, large_topology(3, 4, 10), 100.0, runner)
    staged = check_files([str(file)], Options(), runner, min_seconds=0.0)
    assert rendered(staged) == rendered(lint_files([str(file)], Options()))
    assert [type(job).__name__ for job in runner.jobs] == ["PlanParts", "ListTables", "CheckBlocks", "CheckFiles"]


def test_non_utf8_file_names(spark: OnSpark, tmp_path: Path) -> None:
    path = os.fsdecode(os.fsencode(tmp_path) + b"/odd\xff.mom.yaml")
    Path(path).write_text("momlint: 1\nbrokers: {1: }\nlinks: [{between: [1, 2]}]\n")
    assert rendered(check_files([path], Options(), spark)) == rendered(lint_files([path], Options()))


def test_each_hang_or_crash_affects_one_unit(spark: OnSpark) -> None:
    orders = ["a", "b", "die", "c", "hang", "d", "memory", "error", "e"]
    limits, spark._limits = spark._limits, ShardLimits(seconds=scaled(2), memory=3 << 30)
    # The guards of earlier jobs have other limits.
    try:
        found = [said.text for said in spark.run(ScriptedWork(tuple(orders)), [0.6] * len(orders))]
    finally:
        spark._limits = limits
    assert found == [
        "a",
        "b",
        "crash: its process died (SIGKILL)",
        "c",
        f"deadline: it was stopped after {scaled(2):g} s",
        "d",
        "memory: it needs more than 3,072 MiB of memory",
        "crash: momlint failed on it (ValueError: no)",
        "e",
    ]


def test_the_schema_is_the_one_that_was_declared(spark: OnSpark) -> None:
    from pyspark.sql.pandas.types import to_arrow_schema

    from momlint.run.workers.files import CheckFiles, Sources

    frame = spark.frame(CheckFiles(("a",), Options()), [[0]], Sources())
    assert to_arrow_schema(frame.drop("shard_run").schema).equals(schema(FileResult))


def test_a_missing_worker_folder_is_reported(spark: OnSpark, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    gone = tmp_path / "gone"
    gone.mkdir()
    monkeypatch.chdir(gone)
    gone.rmdir()
    monkeypatch.setattr("os.getcwd", lambda: str(gone))
    with pytest.raises(UsageError, match=f"the workers failed: there is no folder {gone}"):
        list(spark.run(ScriptedWork(("a",)), [1.0]))


def test_workers_use_this_interpreter(spark: OnSpark) -> None:
    for place in spark.worker_environments(2):
        assert Path(place.prefix).resolve() == Path(sys.prefix).resolve()
        assert "momlint-package" in place.package


@pytest.fixture
def elsewhere(spark: OnSpark, tmp_path: Path) -> tuple[Path, str]:
    """Return a folder and its URL on a Hadoop virtual file system."""
    name = f"m{os.getpid()}-{tmp_path.name.replace('_', '-')}"
    hadoop = spark.session.spark.sparkContext._jsc.hadoopConfiguration()  # type: ignore[attr-defined]
    hadoop.set(f"fs.viewfs.mounttable.{name}.link./tables", f"file://{tmp_path}")
    return tmp_path, f"viewfs://{name}/tables"


@pytest.mark.parametrize("target", [100.0, pytest.param(1e-9, marks=pytest.mark.release)])
def test_spark_reads_remote_tables(target: float, spark: OnSpark, elsewhere: tuple[Path, str]) -> None:
    folder, address = elsewhere
    text = planned(folder, target)
    here, there = folder / "here.mom.yaml", folder / "there.mom.yaml"
    here.write_text(text.replace("FILE", f"{folder}/plan.parquet"))
    there.write_text(text.replace("FILE", f"{address}/plan.parquet"))
    expected = rendered(lint_files([str(here)], Options()))["json"]
    assert any(finding["file"] == f"{folder}/plan.parquet" for finding in json.loads(expected)["findings"])
    for large in (0.0, 100.0):
        report = check_files([str(there)], Options(), spark, limits=LIMITS, large=large, fetch=spark.fetch)
        found = rendered(report)["json"].replace(f"{address}/plan", f"{folder}/plan").replace(str(there), str(here))
        assert found == expected


def test_unreadable_table_urls_are_reported(spark: OnSpark, elsewhere: tuple[Path, str]) -> None:
    folder, address = elsewhere
    (folder / "bad.parquet").write_text("nothing")
    found = spark.fetch([f"{address}/none.parquet", f"{address}/bad.parquet", "nofs://x/t.parquet", f"{address}/t.csv"])
    none, bad, unknown, csv = (fetched.fault for fetched in found.values())
    assert "Path does not exist" in none
    assert "bad.parquet" in bad
    assert '"nofs"' in unknown
    assert csv == "its name does not end in .parquet"
    # A failed read returns no data.
    assert not any(fetched.data for fetched in found.values())


@pytest.mark.release
def test_the_inventory_reads_remote_tables(spark: OnSpark, elsewhere: tuple[Path, str]) -> None:
    folder, address = elsewhere
    text = planned(folder, 100.0)
    paths = [str(folder / "here.mom.yaml"), str(folder / "there.mom.yaml")]
    Path(paths[0]).write_text(text.replace("FILE", f"{folder}/plan.parquet"))
    Path(paths[1]).write_text(text.replace("FILE", f"{address}/plan.parquet"))
    assert write_inventory(spark, paths, Options(), str(folder / "tables")) == []
    pairs = ds.dataset(folder / "tables" / "pairs", format="parquet").to_table().to_pylist()
    here, there = ([{**row, "file": ""} for row in pairs if row["file"] == path] for path in paths)
    assert len(here) > 20
    assert here == there
    findings = ds.dataset(folder / "tables" / "findings", format="parquet").to_table().to_pylist()
    files = [finding["file"] for finding in findings]
    assert files.count(f"{address}/plan.parquet") == files.count(f"{folder}/plan.parquet") > 0
