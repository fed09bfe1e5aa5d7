"""Tests that seeded damaged inputs never crash momlint, take ten seconds or use a gigabyte."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.hostile.fuzzing import KINDS
from tests.support.budget import SCALE
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

COUNT = 20 * SCALE
MAX_BYTES = 1_000_000_000


@pytest.mark.skipif(sys.platform != "linux", reason="the peak memory comes from /proc")
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.slow
@pytest.mark.sample(2)
def test_damaged(kind: str, tmp_path: Path) -> None:
    if kind == "parquet":
        pytest.importorskip("pyarrow")
    ran = subprocess.run(
        [sys.executable, "-m", "tests.hostile.fuzzing", kind, "1", str(COUNT)],
        cwd=tmp_path,
        env={**os.environ, "PYTHONPATH": str(CHECKOUT)},
        capture_output=True,
        text=True,
        timeout=10 * HANG_SECONDS,
        check=False,
    )
    number = (tmp_path / "number").read_text()
    assert ran.returncode == 0, f"it ended at input {number}: {ran.stderr}"
    *wrong, memory = ran.stdout.splitlines()
    assert wrong == []
    assert int(memory) < MAX_BYTES
