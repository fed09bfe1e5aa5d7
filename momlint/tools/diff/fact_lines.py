"""Moves a changed fact from the line that has its name to the line that was edited.

An ACL spans several lines. If only its operation changes, that line is the one to review. This module only selects a
line to show, and decides no change.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from functools import cache

from momlint.base.columns import indent_of
from momlint.findings.change_records import FactChange
from momlint.source.revisions.hunks import line_blocks
from momlint.tools.diff.matching import RepositoryVersion

_WORD = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|[0-9]+")
#: The most lines that a declaration extends in each direction.
_REACH = 60


class FactLines:
    """Compares the files that have the same path in both versions."""

    def __init__(self, old: RepositoryVersion, new: RepositoryVersion) -> None:
        self._old, self._new = old, new
        self._edits = cache(self._edits_in)

    def at_edit(self, change: FactChange) -> FactChange:
        """Return a change at the edited line of its declaration that has most of its words, if there is one."""
        lines, edited = self._edits(change.line.file, is_old=change.line.is_old)
        index = change.line.number - 1
        if index >= len(lines) or (change.fact == "store" and change.kind != "changed"):
            return change
        name = change.setting or next(iter(change.names.filters), change.names.example)
        if index in edited and (name in lines[index] or change.fact != "right"):
            return change
        words = _words(f"{name} {change.action}")
        for depth, block in enumerate(_blocks(lines, index)):
            scores = {number: len(words & _words(lines[number])) for number in block if number in edited}
            best = max(scores, key=lambda number: (scores[number], -abs(number - index)), default=None)
            if best is not None and (scores[best] or depth == 0):
                return change._replace(line=change.line._replace(number=best + 1))
        return change

    def _edits_in(self, file: str, *, is_old: bool) -> tuple[Sequence[str], set[int]]:
        """Return the lines of a file, and the indices of those that the other version lacks."""
        own, other = (self._old, self._new) if is_old else (self._new, self._old)
        counterpart = os.path.normpath(os.path.join(other.root, os.path.relpath(file, own.root)))
        lines = _lines_of(own, file)
        first, second = (
            ["".join(line.split()).rstrip(",") for line in text] for text in (lines, _lines_of(other, counterpart))
        )
        edited = {number for number, line in enumerate(first) if line and not line.startswith(("#", "//"))}
        for block in line_blocks(first, second, first=0):
            if block.is_equal:
                edited.difference_update(block.old)
        return lines, edited


def _lines_of(version: RepositoryVersion, file: str) -> Sequence[str]:
    return next(filter(None, (topology.lines_of(file) for topology in version.topologies)), ())


def _blocks(lines: Sequence[str], index: int) -> Iterator[range]:
    """Yield the indented block around a line, and then the block around that one."""
    start = end = index
    for _ in range(2):
        depth = indent_of(lines[start])
        if depth == 0:
            return
        while start > max(index - _REACH, 0) and _is_within(lines[start], depth):
            start -= 1
        while end < min(index + _REACH, len(lines)) and _is_within(lines[end], depth):
            end += 1
        yield range(start, end)


def _is_within(line: str, depth: int) -> bool:
    return not line.strip() or indent_of(line) >= depth


def _words(text: str) -> set[str]:
    return {word.lower() for word in _WORD.findall(text)}
