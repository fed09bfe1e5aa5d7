"""Test the runner options of ``check`` without Spark."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from tests.cli.topologies import GOOD
from tests.run.workers.hanging import HANGING, hanging_site
from tests.run.workers.topologies import write_many
from tests.support.commands import Run
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS, scaled


@pytest.fixture
def many(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    write_many(tmp_path, 30, broken_every=6, fault_every=5)
    return tmp_path


@pytest.mark.slow
def test_all_runners_print_the_same_report(run: Run, many: Path) -> None:
    alone = run("check", ".", "-f", "json")
    assert alone.code == 1
    for options in (
        ["--jobs", "2"],
        ["--jobs", "auto"],
        ["--runner", "process", "--jobs", "1"],
        ["--runner", "auto"],
        ["--runner", "auto", "--spark", "local[2]"],
        ["--spark", "local[2]"],
        ["--shard-seconds", "100"],
        ["--shard-memory", "2000"],
    ):
        ran = run("check", ".", "-f", "json", *options)
        assert (ran.code, ran.out) == (1, alone.out), options


@pytest.mark.slow
@pytest.mark.release
def test_the_runner_is_reported_only_with_the_runner_option(run: Run, many: Path) -> None:
    assert run("check", ".", "--jobs", "2").err == ""
    said = run("check", ".", "--runner", "auto").err
    assert said.startswith("momlint: note: 30 files, about 1.")
    assert said.endswith(" s of work: no worker processes\n")
    assert run("check", ".", "--runner", "auto", "--quiet").err == ""


@pytest.mark.slow
def test_a_file_that_hangs_is_exit_3(run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(hanging_site(tmp_path))  # worker processes inherit this path
    write_many(tmp_path, 3)
    Path(HANGING).write_text(GOOD)
    ran = run("check", ".", "-f", "concise", "--shard-seconds", str(scaled(5)))
    assert ran.code == 3
    (line,) = [line for line in ran.out.splitlines() if "MOM901" in line]
    assert line.startswith(f"{HANGING}:1:1: MOM901 error undecided: this file was not checked: ")


def test_spark_conflicts_with_the_process_runner(run: Run, many: Path) -> None:
    ran = run("check", ".", "--runner", "process", "--spark", "local[2]")
    assert ran.code == 2
    assert "--spark needs --runner auto or spark, not process" in ran.err


@pytest.mark.slow
def test_a_pool_loads_no_spark(many: Path) -> None:
    script = (
        "import sys\n"
        "from momlint.cli import main\n"
        "main(['check', '.', '-f', 'json', '--runner', 'process'])\n"
        "assert not {'pyspark', 'pandas', 'pyarrow'} & set(sys.modules), sorted(sys.modules)\n"
    )
    environment = {**os.environ, "PYTHONPATH": str(CHECKOUT)}
    subprocess.run([sys.executable, "-c", script], check=True, capture_output=True, env=environment)


@pytest.mark.slow
def test_a_missing_spark_extra_is_a_usage_error(run: Run, many: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    from importlib.metadata import PackageNotFoundError

    def version(package: str) -> str:
        raise PackageNotFoundError(package)

    monkeypatch.setattr("importlib.metadata.version", version)
    monkeypatch.setitem(sys.modules, "pyspark", None)
    ran = run("check", ".", "--runner", "spark")
    assert ran.code == 2
    assert 'momlint: error: Spark needs the package pyspark: run `pip install "pyarrow' in ran.err
    ran = run("fleet", "inventory", ".", "--output", "out")
    assert ran.code == 2
    assert "Spark needs the package pyspark" in ran.err
    assert not Path("out").exists()


def test_inventory_rejects_standard_input_and_missing_paths(
    run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    ran = run("fleet", "inventory", "-", "--output", "out")
    assert (ran.code, "an inventory cannot read standard input" in ran.err) == (2, True)
    ran = run("fleet", "inventory", "gone", "--output", "out")
    assert (ran.code, "gone: no such file or folder" in ran.err) == (2, True)


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_an_interrupt_of_the_pool_leaves_nothing_running(tmp_path: Path) -> None:
    from tests.run.workers.processes import INTERRUPTIBLE, descendants, is_running

    (tmp_path / HANGING).write_text(GOOD)
    path = os.pathsep.join([hanging_site(tmp_path), str(CHECKOUT)])
    process = subprocess.Popen(
        [sys.executable, "-c", INTERRUPTIBLE, "check", ".", "--runner", "process", "--jobs", "2"],
        cwd=tmp_path,
        stderr=subprocess.PIPE,
        text=True,
        start_new_session=True,
        # Background jobs and their children ignore SIGINT by default.
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),  # noqa: PLW1509 (no threads here)
        env={**os.environ, "PYTHONPATH": path},
    )
    until = time.monotonic() + HANG_SECONDS
    while not (below := descendants(process.pid)) and time.monotonic() < until:
        time.sleep(0.1)
    time.sleep(1.0)
    os.killpg(process.pid, signal.SIGINT)
    try:
        _, err = process.communicate(timeout=HANG_SECONDS)
    finally:
        process.kill()
    assert process.returncode == 130
    assert err.endswith("momlint: interrupted\n")
    assert "Traceback" not in err
    assert below
    assert not [pid for pid in below if is_running(pid)]
