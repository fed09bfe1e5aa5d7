"""A copy of momlint's source that a recipe test can change and run."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

FOLDERS = ("momlint", "rules", "templates")


class CopiedSource:
    """The source in `folder`."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        for name in FOLDERS:
            shutil.copytree(CHECKOUT / name, folder / name, ignore=shutil.ignore_patterns("__pycache__"))
        shutil.copy(
            CHECKOUT / "pyproject.toml", folder
        )  # It marks a checkout, whose data folders are outside the package.

    def add(self, files: Mapping[str, str]) -> None:
        """Create files, and fail if one exists."""
        for name, text in files.items():
            (self.folder / name).parent.mkdir(exist_ok=True)
            with (self.folder / name).open("x", encoding="utf-8") as file:
                file.write(text)

    def replace(self, name: str, old: str, new: str) -> None:
        """Replace a text that occurs once in a file."""
        text = (self.folder / name).read_text(encoding="utf-8")
        assert text.count(old) == 1
        (self.folder / name).write_text(text.replace(old, new), encoding="utf-8")

    def changed(self) -> list[str]:
        """Return the existing files that differ from the original."""
        names = (path.relative_to(self.folder) for path in self.folder.rglob("*") if path.is_file())
        existing = (name for name in names if "__pycache__" not in name.parts and (CHECKOUT / name).exists())
        return [
            name.as_posix() for name in existing if (CHECKOUT / name).read_bytes() != (self.folder / name).read_bytes()
        ]

    def run(self, *arguments: str | Path) -> str:
        """Run the copy, and return its standard output."""
        command = [sys.executable, "-m", "momlint", *arguments]
        environment = {**os.environ, "PYTHONPATH": str(self.folder)}
        done = subprocess.run(
            command, cwd=self.folder, env=environment, capture_output=True, text=True, check=False, timeout=HANG_SECONDS
        )
        assert done.returncode in (0, 1), done.stderr
        return done.stdout

    def findings(self, path: Path) -> list[dict[str, Any]]:
        """Return the findings of ``momlint check``."""
        findings: list[dict[str, Any]] = json.loads(self.run("check", "--format", "json", path))["findings"]
        return findings
