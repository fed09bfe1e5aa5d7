"""Tests momlint when the optional pyarrow package is missing or broken."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.commands import Run
from tests.support.paths import CHECKOUT

TOPOLOGY = """\
momlint: 1
name: triangle
brokers: {1: , 2: , 3: }
links: [{between: [1, 2]}, {between: [2, 3]}, {between: [1, 3]}]
topics: {t: {publishers: [1], subscribers: [3]}}
failures:
  tolerate: single-link
"""
COLOURS = "  colours: {calm: [], one: [1--2], two: [2--3], three: [1--3]}\n"


@pytest.fixture(params=["not installed", "does not load"])
def no_pyarrow(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> str:
    """Make pyarrow unavailable and return the expected error message."""
    for name in [name for name in sys.modules if name.partition(".")[0] == "pyarrow"]:
        monkeypatch.delitem(sys.modules, name)
    if request.param == "not installed":
        monkeypatch.setitem(sys.modules, "pyarrow", None)
        return "Parquet needs pyarrow, which is not installed"
    broken = tmp_path / "broken"
    broken.mkdir()
    (broken / "pyarrow.py").write_text("raise ImportError('libarrow.so: cannot open shared object file')\n")
    monkeypatch.syspath_prepend(broken)
    return "Parquet needs pyarrow, which cannot be loaded: libarrow.so: cannot open shared object file"


@pytest.fixture
def topology(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    folder = tmp_path / "estate"
    folder.mkdir()
    monkeypatch.chdir(folder)
    (folder / "momlint.toml").write_text("")
    (folder / "a.mom.yaml").write_text(TOPOLOGY)
    return folder


@pytest.mark.slow
def test_check_reports_the_missing_extra_at_the_file_reference(no_pyarrow: str, topology: Path, run: Run) -> None:
    (topology / "tables.parquet").write_bytes(b"PAR1")
    (topology / "a.mom.yaml").write_text(TOPOLOGY + COLOURS + "  recovery: {file: tables.parquet}\n")
    ran = run("check", "--format", "concise", "--ignore", "MOM5", "a.mom.yaml")
    assert ran.code == 1
    (line,) = [line for line in ran.out.splitlines() if "MOM" in line]
    # Line 9; `  recovery: {file: ` is 19 characters wide.
    assert line.startswith("a.mom.yaml:9:")
    assert f"`tables.parquet` cannot be read: {no_pyarrow}" in line
    shown = run("check", "--ignore", "MOM5", "a.mom.yaml").out
    assert "error[MOM102]" in shown
    assert 'help: run `pip install "pyarrow>=15"` in momlint\'s environment' in shown


def test_a_remote_table_is_reported_at_its_address(no_pyarrow: str, topology: Path, run: Run) -> None:
    (topology / "a.mom.yaml").write_text(TOPOLOGY + COLOURS + "  recovery: {file: s3://bucket.invalid/t.parquet}\n")
    ran = run("check", "--format", "concise", "--ignore", "MOM5", "a.mom.yaml")
    message = "`s3://bucket.invalid/t.parquet` is a remote address, which only Spark reads"
    assert (ran.code, ran.out) == (1, f"a.mom.yaml:9:20: MOM102 error {message}\n")


@pytest.mark.parametrize("name", ["x.parquet", "x.pq"])
@pytest.mark.parametrize("more", [(), ("--jobs", "2"), ("--in-place",), ("--show", "slsd")])
def test_plan_reports_the_missing_extra_before_planning(
    no_pyarrow: str, topology: Path, run: Run, name: str, more: tuple[str, ...], monkeypatch: pytest.MonkeyPatch
) -> None:
    def never(*arguments: object) -> None:
        raise AssertionError("planned, and could not write it")

    monkeypatch.setattr("momlint.run.workers.recovery_jobs.plan_into", never)
    before = (topology / "a.mom.yaml").read_bytes()
    ran = run("plan", "a.mom.yaml", "--output", name, *more)
    expected = f'momlint: error: {name} cannot be written: {no_pyarrow}; run `pip install "pyarrow>=15"` '
    assert (ran.code, ran.out) == (2, "")
    assert ran.err == expected + "in momlint's environment, or write .yaml or .csv\n"
    assert not (topology / name).exists()
    assert (topology / "a.mom.yaml").read_bytes() == before


@pytest.mark.slow
def test_csv_and_yaml_need_nothing(no_pyarrow: str, topology: Path, run: Run) -> None:
    assert no_pyarrow
    planned = run("plan", "a.mom.yaml", "--output", "rows.csv")
    assert planned.code == 0
    (topology / "csv.mom.yaml").write_text(TOPOLOGY.partition("failures:")[0] + planned.out)
    assert run("plan", "a.mom.yaml", "--in-place").code == 0
    ran = run("check", "csv.mom.yaml", "a.mom.yaml", "--certificate", "why.json")
    assert ran.code == 0, ran.out + ran.err
    assert run("verify", "why.json").code == 0


def test_a_certificate_over_parquet_is_refused_with_the_reason(
    topology: Path, run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    planned = run("plan", "a.mom.yaml", "--output", "rows.parquet")
    assert planned.code == 0
    (topology / "a.mom.yaml").write_text(TOPOLOGY.partition("failures:")[0] + planned.out)
    assert run("check", "a.mom.yaml", "--certificate", "why.json").code == 0
    assert run("verify", "why.json").code == 0
    for name in [name for name in sys.modules if name.partition(".")[0] == "pyarrow"]:
        monkeypatch.delitem(sys.modules, name)
    monkeypatch.setitem(sys.modules, "pyarrow", None)
    ran = run("verify", "why.json")
    assert ran.code == 2
    assert "Parquet needs pyarrow, which is not installed" in ran.err


@pytest.mark.slow
def test_spark_reports_missing_packages(topology: Path) -> None:
    """Use a new process in which pyarrow and pyspark have not been imported."""
    script = (
        "import sys, importlib.metadata as metadata\n"
        "sys.modules['pyarrow'] = sys.modules['pyspark'] = None\n"
        "real_version = metadata.version\n"
        "def version(name):\n"
        "    if name in ('pyarrow', 'pyspark'):\n"
        "        raise metadata.PackageNotFoundError(name)\n"
        "    return real_version(name)\n"
        "metadata.version = version\n"
        "from momlint.cli import main\n"
        "sys.exit(main())\n"
    )
    environment = {**os.environ, "PYTHONPATH": str(CHECKOUT)}
    for arguments in (
        ["check", "--runner", "spark", "--spark", "local[1]", "a.mom.yaml"],
        ["fleet", "inventory", "a.mom.yaml", "--output", "tables"],
        ["plan", "a.mom.yaml", "--spark", "local[1]", "--output", "tables.csv"],
    ):
        ran = subprocess.run(
            [sys.executable, "-c", script, *arguments],
            cwd=topology,
            env=environment,
            capture_output=True,
            text=True,
            check=False,
        )
        assert ran.returncode == 2, (arguments, ran)
        assert ran.stdout == ""
        assert "internal error" not in ran.stderr, ran.stderr
