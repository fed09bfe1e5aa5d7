"""Turns the cache on, in a folder of its own."""

import pytest

from tests.run.cache.cached_runs import CHAIN, Cached, write


@pytest.fixture
def check(run, monkeypatch, tmp_path):
    (tmp_path / "work").mkdir()
    monkeypatch.chdir(tmp_path / "work")
    monkeypatch.delenv("MOMLINT_NO_CACHE")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "home"))
    # A test checks its files at once, and changes them only between runs.
    monkeypatch.setattr("momlint.base.recording.TICK_NANOSECONDS", -1)
    # Store every evaluation, however long it and its storing take.
    monkeypatch.setattr("momlint.run.cache.steps.MIN_SECONDS", 0)
    monkeypatch.setattr("momlint.run.cache.steps.MAX_SHARE", float("inf"))
    write(CHAIN)
    return Cached(run, monkeypatch, tmp_path)
