"""The script that prints the verdicts on repository checkouts."""

import subprocess
import sys

import pytest

from tests.support.paths import CHECKOUT
from tests.support.repositories import mosquitto

SCRIPT = CHECKOUT / "bench" / "accuracy" / "check_repositories.py"


@pytest.mark.release
def test_each_checkout_gets_one_row(tmp_path):
    for name in ("loop", "empty"):
        (tmp_path / name).mkdir()
    (tmp_path / "loop/edge.conf").write_text(mosquitto("hub"))
    (tmp_path / "loop/hub.conf").write_text(mosquitto("edge"))
    output = subprocess.check_output([sys.executable, SCRIPT, "loop", "empty"], cwd=tmp_path, text=True)
    rows = [line.split("\t") for line in output.splitlines()[1:]]
    assert [(row[0], row[2], *row[5:]) for row in rows] == [
        ("loop", "2", "failed", "MOM801"),
        ("empty", "0", "no-input", ""),
    ]
