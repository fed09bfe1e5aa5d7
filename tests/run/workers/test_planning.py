"""Test that parallel planning gives the same routes as serial planning."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from momlint.base.errors import UsageError
from momlint.checking import Options
from momlint.model.recovery.read import read_recovery
from momlint.model.routed.recovery_tables import RecoveryTable
from momlint.model.topology import load_source
from momlint.model.topology.resolved import Topology
from momlint.plan.recovery.tables import plan
from momlint.run.workers import Processes, Serial, ShardLimits
from momlint.run.workers.recovery_jobs import plan_into
from momlint.run.workers.work import Runner
from momlint.source import read_source
from tests.run.workers.topologies import large_topology
from tests.support.checking import lint_files
from tests.support.commands import Run


def topology_of(text: str) -> Topology:
    (loaded,) = load_source(read_source(text.encode(), "torus.mom.yaml"))
    assert loaded.topology is not None
    return loaded.topology


def rows(table: RecoveryTable) -> list[tuple[int, int, int, tuple[int, ...]]]:
    return sorted(
        (int(table.broker[row]), int(table.to[row]), int(table.via[row]), tuple(table.colours_of(row).tolist()))
        for row in range(table.rows)
    )


def planned(text: str, folder: Path, runner: Runner, target: float) -> None:
    topology = topology_of(text)
    found = plan_into(topology, str(folder), runner, target=target)
    whole = plan(topology)
    assert found == whole.colours
    brokers, colours = [broker.id for broker in topology.brokers], [colour.name for colour in whole.colours]
    read = read_recovery(str(folder), brokers, colours)
    assert read.problems == []
    assert rows(read.table) == rows(whole.table())


@pytest.mark.parametrize("target", [1e-9, 1e-3, 100.0])
@pytest.mark.slow
def test_a_split_plan_has_the_same_routes(target: float, tmp_path: Path) -> None:
    planned(large_topology(4, 4, 0), tmp_path / "tables.parquet", Serial(), target)


@pytest.mark.slow
def test_planning_in_a_pool(tmp_path: Path) -> None:
    text = large_topology(4, 4, 0).replace("tolerate: single-link", "tolerate: {links: 1, brokers: 1}")
    with Processes(2, ShardLimits()) as pool:
        planned(text, tmp_path / "tables.parquet", pool, 1e-3)


def test_a_folder_that_is_not_empty_is_left_alone(tmp_path: Path) -> None:
    (tmp_path / "mine").touch()
    with pytest.raises(UsageError, match="this folder is not empty"):
        plan_into(topology_of(large_topology(2, 3, 0)), str(tmp_path), Serial())


@pytest.mark.slow
def test_on_the_command_line(run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    text = large_topology(3, 4, 20)
    Path("torus.yaml").write_text(text)
    ran = run("plan", "torus.yaml", "--jobs", "2", "--output", "tables.parquet")
    assert ran.code == 0, ran.err
    assert "  recovery: {file: tables.parquet}\n" in ran.out
    assert len(list(Path("tables.parquet").glob("part-*.parquet"))) > 1
    # The checker, which is independent of the planner, accepts the plan.
    Path("planned.mom.yaml").write_text(text[: text.index("failures:")] + ran.out)
    report = lint_files(["planned.mom.yaml"], Options(ignore=("MOM407", "MOM501")))
    assert [(finding.code, finding.message) for finding in report.findings] == []
    assert report.summary.colours == 25
    again = run("plan", "torus.yaml", "--jobs", "2", "--output", "tables.parquet")
    assert again.code == 2
    assert "this folder is not empty" in again.err
    for options in (["--jobs", "2"], ["--jobs", "2", "--output", "x.csv"], ["--spark", "local[2]", "--show", "tables"]):
        ran = run("plan", "torus.yaml", *options)
        assert ran.code == 2
        assert "name a folder that ends in .parquet" in ran.err


def test_an_empty_folder_of_tables_is_a_finding(tmp_path: Path) -> None:
    (tmp_path / "tables.parquet").mkdir()
    found = read_recovery(str(tmp_path / "tables.parquet"), ["1"], ["1"])
    assert [problem.message for problem in found.problems] == [
        f"the folder `{tmp_path}/tables.parquet` contains no .parquet files"
    ]
    assert json.dumps(found.complete) == "false"
