"""Runs the real pre-commit tool in temporary repositories."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from tests.support.paths import CHECKOUT


def run(*command: str, cwd: Path, ok: bool = True) -> subprocess.CompletedProcess[str]:
    # Isolate the command from the surrounding repository and from any hook that runs the tests.
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("GIT_", "PRE_COMMIT"))}
    environment |= {"GIT_CONFIG_GLOBAL": os.devnull, "GIT_CONFIG_SYSTEM": os.devnull}
    environment["PRE_COMMIT_HOME"] = str(cwd.parent / "cache")
    ran = subprocess.run(command, cwd=cwd, env=environment, capture_output=True, text=True, check=False)
    assert not ok or ran.returncode == 0, ran.stdout + ran.stderr
    return ran


def commit(where: Path, name: str = "state") -> str:
    identity = (
        "-c",
        "user.name=momlint",
        "-c",
        "user.email=momlint@example.org",
        "-c",
        "commit.gpgsign=false",
    )
    run("git", "add", "--all", cwd=where)
    run("git", *identity, "commit", "--quiet", "--no-verify", "--allow-empty", "--message", name, cwd=where)
    return run("git", "rev-parse", "HEAD", cwd=where).stdout.strip()


def repository(where: Path) -> Path:
    where.mkdir()
    run("git", "init", "--quiet", "--initial-branch=main", cwd=where)
    return where


def checkout(where: Path) -> str:
    """Copy this checkout into a new repository and return its commit."""
    names = run("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", cwd=CHECKOUT).stdout
    repository(where)
    for name in filter(None, names.split("\0")):
        if (CHECKOUT / name).is_file():  # a file may be deleted and still be in the index
            (where / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(CHECKOUT / name, where / name)
    return commit(where)


def pre_commit(project: Path, *options: str, ok: bool = True) -> subprocess.CompletedProcess[str]:
    return run(sys.executable, "-m", "pre_commit", *(options or ("run",)), cwd=project, ok=ok)


def results(printed: str) -> list[tuple[str, str]]:
    """Return the name and status of each hook in pre-commit's output."""
    return re.findall(r"^(momlint[^.\n]*?)\.+(?:\([^)]*\))?(Passed|Failed|Skipped)$", printed, re.MULTILINE)
