"""Tests that elapsed time stops only work that hangs. The elapsed clock is a fake."""

from __future__ import annotations

import signal
import subprocess
import sys

import pytest

from momlint.base import process_limit
from momlint.base.clock import hang_seconds
from momlint.base.hangs import HangGuard
from momlint.base.process_limit import ProcessLimit
from tests.hostile.fake_time import FakeTime


@pytest.mark.parametrize(("share", "is_hung"), [(1, False), (0.1, False), (0.02, False), (0.001, True), (0, True)])
def test_only_work_without_progress_hangs(share: float, is_hung: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    elapsed = FakeTime(monkeypatch)
    guard, looks = HangGuard(hang_seconds(60), 0), []
    for _ in range(1000):
        elapsed.now += 10
        looks.append(guard.is_hung(share * elapsed.now))
    assert any(looks) == is_hung


def test_a_suspended_machine_does_not_hang(monkeypatch: pytest.MonkeyPatch) -> None:
    elapsed = FakeTime(monkeypatch)
    guard = HangGuard(30, 0)
    elapsed.now += 86_400
    assert not guard.is_hung(0)


@pytest.mark.parametrize("share", [1, 0.1, 0.02])
def test_a_process_gets_its_cpu_time_at_any_share(share: float, monkeypatch: pytest.MonkeyPatch) -> None:
    elapsed = FakeTime(monkeypatch)
    monkeypatch.setattr(process_limit, "_cpu_seconds_of", lambda _: share * elapsed.now)
    limit = ProcessLimit(1, 20)
    while not limit.is_reached():
        elapsed.now += 0.5
    assert share * elapsed.now == pytest.approx(20, abs=0.5)


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_a_stopped_process_hangs(monkeypatch: pytest.MonkeyPatch) -> None:
    elapsed = FakeTime(monkeypatch)
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as process:
        try:
            process.send_signal(signal.SIGSTOP)
            limit = ProcessLimit(process.pid, 100)
            while not limit.is_reached():
                elapsed.now += 5
            assert elapsed.now == 100
        finally:
            process.kill()
