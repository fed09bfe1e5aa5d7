"""Test the errors when Spark or its workers fail to start, and the clean-up after a session."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time
import traceback
import venv
from pathlib import Path

import pytest

from momlint.base.errors import InternalError
from momlint.run.workers.pool import ShardLimits
from tests.run.workers.hanging import HANGING, hanging_site
from tests.run.workers.processes import INTERRUPTIBLE, children, descendants, is_running
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

pytestmark = pytest.mark.slow


def check(folder: Path, *options: str, **environment: str) -> subprocess.CompletedProcess[str]:
    (folder / "a.mom.yaml").write_text("momlint: 1\nbrokers: {1: , 2: }\nlinks: [[1, 2]]\n")
    return subprocess.run(
        [sys.executable, "-m", "momlint", "check", "a.mom.yaml", "--runner", "spark", "--spark", "local[1]", *options],
        cwd=folder,
        capture_output=True,
        text=True,
        timeout=HANG_SECONDS,
        env={**os.environ, "PYTHONPATH": str(CHECKOUT), **environment},
        check=False,
    )


def test_the_log_of_java_is_shown(needs_spark: None, tmp_path: Path) -> None:
    ran = check(tmp_path, "--spark-conf", "spark.driver.memory=1k")
    assert ran.returncode == 2
    assert ran.stdout == ""
    assert "momlint: error: cannot start Spark at local[1,4]: " in ran.stderr
    assert "Spark's log: Too small maximum heap" in ran.stderr
    assert "Traceback" not in ran.stderr


@pytest.mark.release
def test_a_setting_that_spark_refuses(needs_spark: None, tmp_path: Path) -> None:
    ran = check(tmp_path, "--spark-conf", "spark.executor.memory=much")
    assert ran.returncode == 2
    assert "momlint: error: cannot start Spark at local[1,4]: " in ran.stderr or "the job failed" in ran.stderr
    assert "Executor memory must be a positive number" in ran.stderr
    assert "Traceback" not in ran.stderr


@pytest.mark.parametrize(
    ("setting", "words"),
    [
        ("spark.task.cpus=5", "has to be >= the number of cpus per task = 5"),
        ("spark.serializer=no.such.Class", "java.lang.ClassNotFoundException: no.such.Class"),
    ],
)
@pytest.mark.release
def test_settings_that_spark_refuses_once_it_has_started(
    setting: str, words: str, needs_spark: None, tmp_path: Path
) -> None:
    """The error shows Java's message even though the JVM has exited."""
    ran = check(tmp_path, "--spark-conf", setting)
    assert ran.returncode == 2
    said = next(line for line in ran.stderr.splitlines() if line.startswith("momlint: error: "))
    assert said.startswith("momlint: error: cannot start Spark at local[1,4]: ")
    assert said.endswith(words) or words in said


@pytest.mark.release
@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
@pytest.mark.parametrize(("how", "code"), [("SIGTERM", 143), ("SIGHUP", 129), ("SIGINT", 130)])
@pytest.mark.parametrize("at_work", [False, True])
def test_a_signal_leaves_no_processes_or_files(
    how: str, code: int, at_work: bool, needs_spark: None, tmp_path: Path
) -> None:
    """Send the signal while Java starts and while a worker hangs."""
    temporary = tmp_path / "temporary"
    temporary.mkdir()
    (tmp_path / HANGING).touch()
    options = ["--spark", "local[1]", "--spark-conf", f"spark.executorEnv.PYTHONPATH={hanging_site(tmp_path)}"]
    with open(tmp_path / "said", "w") as said:
        process = subprocess.Popen(
            [sys.executable, "-c", INTERRUPTIBLE, "check", HANGING, "--runner", "spark", *options],
            cwd=tmp_path,
            env={**os.environ, "PYTHONPATH": str(CHECKOUT), "TMPDIR": str(temporary)},
            stdout=said,
            stderr=said,
            start_new_session=True,
        )
        until = time.monotonic() + HANG_SECONDS
        while time.monotonic() < until and not (
            # Ignore the Java version check, which runs before any file is created.
            shard_is_running(process.pid) if at_work else any(temporary.iterdir()) and java_is_there(process.pid)
        ):
            assert process.poll() is None
            time.sleep(0.05)
        below = descendants(process.pid)
        process.send_signal(getattr(signal, how))
        try:
            assert process.wait(HANG_SECONDS) == code
        finally:
            process.kill()
    assert list(temporary.iterdir()) == []
    until = time.monotonic() + HANG_SECONDS
    while time.monotonic() < until and any(is_running(pid) for pid in below):
        time.sleep(0.1)
    assert not [pid for pid in below if is_running(pid)]
    assert "Traceback" not in (tmp_path / "said").read_text()


def java_is_there(pid: int) -> bool:
    """Return whether Java is a descendant of the process."""
    return any(b"java" in _command(below) for below in descendants(pid))


def _command(pid: int) -> bytes:
    try:
        return Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0")[0]
    except OSError:
        return b""


def shard_is_running(pid: int) -> bool:
    """Return whether a Spark worker below the process is running a shard."""
    for below in descendants(pid):
        try:
            command = Path(f"/proc/{below}/cmdline").read_bytes()
        except OSError:
            continue
        if b"momlint.run.workers.pool" in command and b"pyspark" in _parent_command(below):
            return True
    return False


def _parent_command(pid: int) -> bytes:
    try:
        return Path(f"/proc/{children().get(pid, 0)}/cmdline").read_bytes()
    except OSError:
        return b""


@pytest.mark.release
def test_workers_without_the_packages(needs_spark: None, tmp_path: Path) -> None:
    venv.create(tmp_path / "bare", with_pip=False)
    ran = check(tmp_path, PYSPARK_PYTHON=str(tmp_path / "bare" / "bin" / "python"))
    assert ran.returncode == 2
    assert "momlint: error: --spark: the workers failed: No module named " in ran.stderr
    assert '"z3-solver>=4.13"` on every worker' in ran.stderr
    assert "Traceback" not in ran.stderr


ENDED_SESSION = """
import sys, threading
from momlint.run.workers.spark_session import SparkDriver

with SparkDriver("local[1]"):
    pass
for thread in threading.enumerate():
    if thread is not threading.main_thread():
        thread.join(float(sys.argv[1]))
print(threading.active_count())
"""


@pytest.mark.release
def test_no_thread_outlives_its_session(needs_spark: None) -> None:
    assert subprocess.check_output([sys.executable, "-c", ENDED_SESSION, str(HANG_SECONDS)], text=True) == "1\n"


@pytest.mark.release
def test_the_property_chooses_the_python_of_the_workers(needs_spark: None, tmp_path: Path) -> None:
    venv.create(tmp_path / "bare", with_pip=False)
    setting = f"spark.pyspark.python={tmp_path / 'bare' / 'bin' / 'python'}"
    ran = check(tmp_path, "--spark-conf", setting, PYSPARK_PYTHON=sys.executable)
    assert ran.returncode == 2
    assert "momlint: error: --spark: the workers failed: No module named " in ran.stderr


@pytest.mark.release
def test_an_internal_error_of_a_worker_is_shown(needs_spark: None) -> None:
    from momlint.run.workers.spark import OnSpark

    lines = traceback.format_exception(InternalError("no template"))
    runner = OnSpark("local[1]", ShardLimits())
    assert str(runner._explained(RuntimeError("".join(lines)))) == "--spark: the workers failed: no template"
