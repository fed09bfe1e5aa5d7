"""Tests `check --changed --deletions`, which the pre-commit hook runs."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.run.changed_files import FLEET, write_files
from tests.support.commands import Run

HOOK = ("check", "--force-exclude", "--changed", "--deletions")


def git(*arguments: str) -> None:
    settings = ("-c", "user.name=momlint", "-c", "user.email=momlint@example.org", "-c", "commit.gpgsign=false")
    subprocess.run(["git", *settings, *arguments], check=True, capture_output=True)


@pytest.mark.skipif(shutil.which("git") is None, reason="needs git")
def test_a_deleted_broker_fails_the_hook(run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name in [name for name in os.environ if name.startswith(("GIT_", "PRE_COMMIT"))]:
        monkeypatch.delenv(name)
    write_files(tmp_path, FLEET)
    git("init")
    git("add", ".")
    git("commit", "--no-verify", "--message", "Add the fleet")
    assert run(*HOOK) == (0, "", "")
    assert run(*HOOK, "edge/mosquitto.conf").code == 0

    git("rm", "edge/mosquitto.conf")
    assert run(*HOOK).code == 1
    assert run(*HOOK, "notes.txt").code == 1

    git("commit", "--no-verify", "--message", "Remove a broker")
    assert run(*HOOK, "notes.txt") == (0, "", "")
    monkeypatch.setenv("PRE_COMMIT_FROM_REF", "HEAD~")
    monkeypatch.setenv("PRE_COMMIT_TO_REF", "HEAD")
    assert run(*HOOK).code == 1
