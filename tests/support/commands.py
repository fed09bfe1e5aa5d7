"""Helps tests to run the command line: in their own process with the fixture `run`, or as another process."""

import re
from collections.abc import Callable
from typing import NamedTuple


class Ran(NamedTuple):
    code: int
    out: str
    err: str


Run = Callable[..., Ran]


def without_progress(stderr: str) -> str:
    """Remove the lines of progress, which a process writes if a busy machine makes it take half a minute."""
    return re.sub(r"^momlint: .* \([0-9]+ s[^()]*\)\n", "", stderr, flags=re.MULTILINE)
