"""The scratch folder in which a walkthrough page runs. The tests and `write_console_blocks.py` share it."""

from __future__ import annotations

import re
import shlex
import shutil
import subprocess
from pathlib import Path
from typing import NamedTuple

from tests.support.paths import CHECKOUT

EXAMPLES = CHECKOUT / "examples"


class Walk:
    """A folder with a copy of the examples, if the text `page` uses them. `folder` follows the page's `cd` commands."""

    def __init__(self, top: Path, page: str) -> None:
        if "examples/" in page:  # Another page may check its whole folder.
            shutil.copytree(EXAMPLES, top / "examples")
        self.folder = top

    def save(self, language: str, title: str, body: str) -> None:
        """Write a titled block to its file. A `diff` block edits the file instead."""
        file = self.folder / title
        file.parent.mkdir(parents=True, exist_ok=True)
        text = patched(file.read_text(encoding="utf-8"), body) if language == "diff" else body
        file.write_text(text, encoding="utf-8")

    def prepare(self, command: str) -> bool:
        """Run a `cd` or `git` command, which prints nothing. Return False for any other command."""
        program, *arguments = shlex.split(command)
        if program == "cd":
            (target,) = arguments
            self.folder = (self.folder / target).resolve(strict=True)
        elif program == "git":
            author = ["-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"]
            subprocess.run(["git", *author, *arguments], cwd=self.folder, check=True, capture_output=True)
        return program in ("cd", "git")


def patched(text: str, diff: str) -> str:
    """Apply the lines of one hunk, which must match exactly one place."""
    lines = diff.splitlines(keepends=True)
    old = "".join(line[1:] for line in lines if not line.startswith("+"))
    new = "".join(line[1:] for line in lines if not line.startswith("-"))
    if text.count(old) != 1:
        raise ValueError(f"the file has these lines {text.count(old)} times:\n{old}")
    return text.replace(old, new)


_STEP = re.compile(r'^```(\w+)(?: title="([^"]+)")?\n(.*?)^```$', re.MULTILINE | re.DOTALL)


class Step(NamedTuple):
    language: str
    title: str
    body: str
    line: int


def steps(path: Path) -> list[Step]:
    text = path.read_text(encoding="utf-8")
    return [
        Step(match[1], match[2] or "", match[3], text.count("\n", 0, match.start()) + 1)
        for match in _STEP.finditer(text)
    ]


def write_files(guide: str, folder: Path) -> None:
    """Write the files of a guide as they are after its last repair."""
    walk = Walk(folder, "")
    for step in steps(CHECKOUT / "docs" / "guides" / f"{guide}.md"):
        if step.title:
            walk.save(step.language, step.title, step.body)
