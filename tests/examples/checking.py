"""Runs momlint on the examples."""

from __future__ import annotations

import contextlib
import io
import json
from typing import Any

from momlint.cli import main
from tests.examples.oracle import EXAMPLES

ROOT = EXAMPLES.parent


def momlint(*arguments: str) -> tuple[int, str]:
    """Run a command in-process in the checkout, and return its exit code and output."""
    printed = io.TextIOWrapper(io.BytesIO(), encoding="utf-8")
    with contextlib.chdir(ROOT), contextlib.redirect_stdout(printed):
        code = main(list(arguments))
    printed.seek(0)
    return code, printed.read()


def check(example: str, *options: str) -> tuple[int, dict[str, Any]]:
    code, printed = momlint("check", "--format", "json", *options, f"examples/{example}")
    return code, json.loads(printed)


def source_line(example: str, number: int) -> str:
    return (EXAMPLES / example).read_text(encoding="utf-8").splitlines()[number - 1]
