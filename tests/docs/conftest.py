"""Runs the commands of the documentation."""

from pathlib import Path

import pytest

from tests.support.commands import Run


@pytest.fixture
def here(run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Run:
    """Return a function that runs momlint in a temporary folder, with the default width and no colours."""
    monkeypatch.chdir(tmp_path)
    for variable in ("COLUMNS", "CLICOLOR_FORCE"):
        monkeypatch.delenv(variable, raising=False)
    return run
