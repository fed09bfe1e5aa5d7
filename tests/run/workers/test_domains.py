"""Test that machines, zones and drains give the same result on workers."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.checking.units import units_of
from momlint.readers.inputs.discovery.discover import discover
from momlint.run.workers import Processes, Serial, ShardLimits
from momlint.run.workers.check import check_units
from momlint.run.workers.work import Runner
from tests.support.paths import TESTS

pytestmark = pytest.mark.slow
CASES = TESTS / "prove" / "stores" / "domain_cases"
LIMITS = ShardLimits(seconds=600.0, memory=4 << 30)


@pytest.fixture(autouse=True)
def _deployments(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name in ("copies-share-a-zone-fine", "members-share-a-machine"):
        shutil.copytree(CASES / name, name)


def assert_equal_results(runner: Runner) -> None:
    units = units_of(discover(["."]).files, Options().workspace())
    serial, spread = check_units(units, Options(), Serial()), check_units(units, Options(), runner, limits=LIMITS)
    assert sorted(requirement.state for requirement in serial.verdict.requirements) == ["fails", "holds"]
    assert (spread.findings, spread.verdict) == (serial.findings, serial.verdict)
    assert spread.proof.domain_outages == {"the loss of any zone": 1, "the loss of any machine": 1}


def test_domains_in_a_pool() -> None:
    with Processes(1, LIMITS) as pool:
        assert_equal_results(pool)
