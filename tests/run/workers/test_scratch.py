"""Test that only the temporary folders of killed Spark sessions are removed."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from momlint.run.workers import spark_session
from tests.support.paths import CHECKOUT

pytest.importorskip("fcntl")


@pytest.fixture
def temporary(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    return tmp_path


def start(temporary: Path) -> tuple[subprocess.Popen[str], Path]:
    """Start a process that locks a session folder. Return the process and the folder."""
    code = (
        "import sys; from momlint.run.workers import spark_session; "
        "folder = spark_session.new_name(); kept = spark_session.occupy(folder); "
        "open(folder + '/blocks', 'w').close(); print(folder, flush=True); sys.stdin.read()"
    )
    process = subprocess.Popen(
        [sys.executable, "-c", code],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        env={**os.environ, "PYTHONPATH": str(CHECKOUT), "TMPDIR": str(temporary)},
    )
    assert process.stdout is not None
    return process, Path(process.stdout.readline().strip())


@pytest.mark.slow
def test_the_folder_of_a_killed_session_is_removed(temporary: Path) -> None:
    process, folder = start(temporary)
    try:
        spark_session.sweep()
        assert sorted(path.name for path in folder.iterdir()) == ["blocks", "momlint.lock"]  # it is in use
        process.send_signal(signal.SIGKILL)
        process.wait()
        assert folder.exists()
        spark_session.sweep()
        assert not folder.exists()
    finally:
        process.kill()
        process.communicate()


def test_other_folders_are_kept(temporary: Path, tmp_path_factory: pytest.TempPathFactory) -> None:
    """Keep unrelated names, folders without a lock file, symbolic links and this process's folder."""
    own = spark_session.new_name()
    lock = spark_session.occupy(own)
    elsewhere = tmp_path_factory.mktemp("elsewhere")
    (elsewhere / "momlint.lock").touch()
    (temporary / ("momlint-spark-" + "0" * 16)).symlink_to(elsewhere)
    for name in ("momlint-spark-" + "1" * 15, "momlint-spark-1234-" + "1" * 16, "momlint-" + "2" * 16):
        (temporary / name).mkdir()
        (temporary / name / "momlint.lock").touch()
    early = temporary / ("momlint-spark-" + "3" * 16)
    early.mkdir()  # one that is about to be locked
    before = sorted(temporary.iterdir())
    spark_session.sweep()
    assert sorted(temporary.iterdir()) == before
    assert (elsewhere / "momlint.lock").exists()
    assert lock is not None
    os.close(lock)
    spark_session.sweep()
    assert not Path(own).exists()


def test_folders_are_kept_without_lock_support(temporary: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Simulate Windows, which has no `fcntl`."""
    monkeypatch.setitem(sys.modules, "fcntl", None)
    folder = Path(spark_session.new_name())
    assert spark_session.occupy(str(folder)) is None
    spark_session.sweep()
    assert folder.parent == temporary
    assert folder.is_dir()
