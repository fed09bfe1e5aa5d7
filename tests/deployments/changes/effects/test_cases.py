"""Runs ``check --base`` on each folder in ``cases``. Its ``EXPECT`` file gives the result, and the source for it."""

import json
from pathlib import Path

import pytest

from tests.deployments.changes.effects.histories import check_change, files_in

CASES = sorted((Path(__file__).parent / "cases").iterdir())


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES, ids=lambda case: case.name)
@pytest.mark.sample(6)
def test_case(case, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    expected, before = json.loads((case / "EXPECT").read_text()), files_in(case / "before")
    report = check_change(before, dict.fromkeys(before) | files_in(case / "after"))
    serious = [finding for finding in report.findings if finding.severity != "note"]
    assert bool(serious) != expected.get("clean", False)
    for wanted in expected.get("must", ()):
        assert any(found.file.endswith(wanted["file"]) and wanted["mentions"] in found.message for found in serious)
    assert {entry["code"] for entry in expected.get("must_not", ())}.isdisjoint(found.code for found in serious)
    if "exit" in expected:
        assert bool(report.summary.errors) == bool(expected["exit"])
    if "verdict" in expected:
        assert report.verdict.status in (["proved"] if expected["verdict"] == "Proved" else ["failed", "not-proved"])
