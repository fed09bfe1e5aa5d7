"""Runs each test in an empty folder."""

from pathlib import Path

import pytest

from tests.inputs.conftest import repository  # noqa: F401


@pytest.fixture(autouse=True)
def _empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
