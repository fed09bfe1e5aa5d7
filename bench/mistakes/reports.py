"""Reads momlint's reports as a user sees them."""

from __future__ import annotations

import re

_BLOCK = re.compile(r"^(?:error|warning)\[", re.MULTILINE)
_LOCATION = re.compile(r" *(?:-->|:::) (.+):\d+:\d+")
_EXCERPT = re.compile(r" *(\d+) \|")
_PROMISE = re.compile(r"^::notice file=([^,]+),line=(\d+),[^:]*title=MOM857", re.MULTILINE)
_ANNOTATION = re.compile(r"^::(?:error|warning) file=([^,]+),line=(\d+)", re.MULTILINE)


def block_count(text: str) -> int:
    """Count the errors and warnings of a text report."""
    return len(_BLOCK.findall(text))


def shown_lines(text: str) -> set[tuple[str, int]]:
    """Return the file and the number of each line in the excerpts of a text report."""
    shown, file = set(), ""
    for line in text.splitlines():
        if location := _LOCATION.fullmatch(line):
            file = location[1]
        elif excerpt := _EXCERPT.match(line):
            shown.add((file, int(excerpt[1])))
    return shown


def weaker_promise_lines(github: str) -> set[tuple[str, int]]:
    """Return the file and the line of each note MOM857 in a report for GitHub."""
    return {(file, int(line)) for file, line in _PROMISE.findall(github)}


def annotated_lines(github: str) -> list[tuple[str, int]]:
    """Return the file and the line of each error and warning in a report for GitHub."""
    return [(file, int(line)) for file, line in _ANNOTATION.findall(github)]
