"""Reads the code blocks of the documentation."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from _pytest.mark.structures import ParameterSet

from tests.support.paths import CHECKOUT

DOCUMENTS = sorted([*CHECKOUT.glob("*.md"), *(CHECKOUT / "docs").rglob("*.md"), *(CHECKOUT / "examples").rglob("*.md")])
WRITTEN = [path for path in DOCUMENTS if path.parent != CHECKOUT / "docs" / "rules"]

_BLOCK = re.compile(r"^```(\w+)\n(.*?)^```$", re.MULTILINE | re.DOTALL)


def name(path: Path) -> str:
    return str(path.relative_to(CHECKOUT))


def blocks(language: str, having: str = "", apart_from: re.Pattern[str] | None = None) -> list[ParameterSet]:
    """Return the `language` code blocks that contain `having`, as test parameters named by file and line.

    Skip documents that match `apart_from`.
    """
    found = []
    for path in WRITTEN:
        text = path.read_text(encoding="utf-8")
        if apart_from is not None and apart_from.search(text):
            continue
        for match in _BLOCK.finditer(text):
            if match[1] == language and having in match[2]:
                line = text.count("\n", 0, match.start()) + 1
                found.append(pytest.param(match[2], id=f"{name(path)}:{line}"))
    return found


def commands(block: str) -> list[tuple[str, str]]:
    """Return each `$ ` command of a block with the output shown below it."""
    found: list[tuple[str, str]] = []
    for line in block.splitlines(keepends=True):
        if line.startswith("$ "):
            found.append((line[2:].strip(), ""))
        elif found:
            found[-1] = (found[-1][0], found[-1][1] + line)
    return found
