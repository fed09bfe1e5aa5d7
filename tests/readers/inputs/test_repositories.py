"""Miniature repositories. Each EXPECT file gives the model-written expectation and its evidence."""

import json
from pathlib import Path

import pytest

from tests.support.repositories import check

FOLDERS = sorted((Path(__file__).parent / "repositories").iterdir())


@pytest.mark.parametrize("folder", FOLDERS, ids=lambda path: path.name)
def test_repository(folder, monkeypatch):
    monkeypatch.chdir(folder)
    expected = json.loads((folder / "EXPECT").read_text())
    report = check()
    faults = [finding for finding in report.findings if finding.severity != "note"]
    assert not report.failures
    assert (not faults) == expected["clean"], faults
    for must in expected["must"]:
        assert any(
            finding.code in must["code"].split("|") and finding.file == must.get("file", finding.file)
            for finding in faults
        )
