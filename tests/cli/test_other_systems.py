"""Tests that a check runs where the system lacks or refuses a facility of Linux. The systems are mocks."""

from __future__ import annotations

import os
import subprocess
import sys
from itertools import count
from pathlib import Path
from unittest.mock import Mock

import pytest

from momlint.base import cores, spreading
from momlint.base.lifeline import guarded_process
from momlint.base.memory import is_near_memory_limit
from momlint.readers.formats.kubernetes.rendering import programs
from tests.support.commands import without_progress
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

#: Python runs these as ``sitecustomize``, so they also apply to the workers.
WITHOUT_PROC = """
import os, signal, sys

def hide_proc(event, arguments):
    if event == "open" and str(arguments[0]).startswith(("/proc/", "/sys/")):
        raise FileNotFoundError(arguments[0])

sys.addaudithook(hide_proc)
open(os.path.join(os.path.dirname(__file__), f"{os.getpid()}.started"), "w").close()
"""
SYSTEMS = {
    "refusing": """
import resource

def refuse(*arguments):
    raise ValueError("current limit exceeds maximum limit")

resource.setrlimit = refuse
""",
    "lacking": """
del os.fork, os.register_at_fork, os.sched_getaffinity, signal.SIGALRM, signal.setitimer
sys.modules["resource"] = sys.modules["fcntl"] = None
""",
}


@pytest.mark.slow
@pytest.mark.parametrize(("system", "jobs"), [("refusing", 2), ("lacking", 1), ("lacking", 2)])
@pytest.mark.sample(1)
def test_a_check_is_proved_and_confirmed(system: str, jobs: int, tmp_path: Path) -> None:
    (tmp_path / "sitecustomize.py").write_text(WITHOUT_PROC + SYSTEMS[system])
    ran = subprocess.run(
        [sys.executable, "-m", "momlint", "check", "--no-cache", f"--jobs={jobs}", "examples/first/topology.yaml"],
        cwd=CHECKOUT,
        env={**os.environ, "PYTHONPATH": str(tmp_path)},
        capture_output=True,
        text=True,
        check=False,
        timeout=HANG_SECONDS,
    )
    assert (ran.returncode, without_progress(ran.stderr)) == (0, "")
    assert "Proved" in ran.stdout
    assert "z3 confirmed" in ran.stdout
    assert len([*tmp_path.glob("*.started")]) >= jobs


@pytest.mark.parametrize("missing", ["fork", "resource"])
def test_a_long_series_stays_in_this_process(missing: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(spreading, "SPREAD_SECONDS", 2.0)
    monkeypatch.setattr(spreading, "cpu_seconds", count(step=10).__next__)
    monkeypatch.setattr(spreading, "available_cores", lambda: 2)
    monkeypatch.setattr(spreading, "memory_limit", lambda: 1 << 50)
    if missing == "fork":
        monkeypatch.delattr(os, "fork")
    else:
        monkeypatch.setitem(sys.modules, "resource", None)
    with spreading.workers_allowed(None):
        assert [*spreading.spread([os.getpid] * 5)] == [os.getpid()] * 5


def test_memory_has_no_limit_without_the_resource_module(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "resource", None)
    assert not is_near_memory_limit()


def test_a_refused_limit_does_not_stop_a_renderer() -> None:
    # A shell function stands for a sandbox that refuses the limit.
    refusing = f"ulimit() {{ echo refused >&2; return 1; }}; {programs._memory_limit()}"
    with guarded_process(["/bin/sh", "-c", "exit 7"], refusing) as process:
        assert process.wait(HANG_SECONDS) == 7


def test_the_number_of_cores_replaces_a_refused_affinity(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "sched_getaffinity", Mock(side_effect=PermissionError))
    monkeypatch.setattr(os, "cpu_count", lambda: 1)
    assert cores.available_cores() == 1
