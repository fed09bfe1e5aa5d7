"""Finds the markers that Git leaves in a file when a merge has a conflict."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

from momlint.findings import Position, Span

#: Git starts a line with one of these. `|||||||` begins the common ancestor, in the styles `diff3` and `zdiff3`.
_MARKER: Final = re.compile(r"(?:<{7}|\|{7}|>{7})(?= |\s*$)|={7}(?=\s*$)")
CONFLICT_HELP: Final = "resolve the conflict: keep the lines that you want, and delete the markers"


def may_have_markers(text: str) -> bool:
    """Return whether a text has the characters of a marker anywhere."""
    return any(character * 7 in text for character in "<|>=")


def conflict_markers(lines: Iterable[str]) -> list[Span]:
    """Return the span of each marker. A single one may be text, such as the underline of a heading."""
    markers = []
    for number, line in enumerate(lines, 1):
        if marker := _MARKER.match(line):
            markers.append(Span(Position(number, 1), Position(number, marker.end() + 1)))
    return markers
