"""Fixtures for the tests of the input stage."""

import pytest


@pytest.fixture
def repository(tmp_path, monkeypatch):
    """Make an empty folder the working directory."""
    folder = tmp_path / "repository"
    folder.mkdir()
    monkeypatch.chdir(folder)
    return folder
