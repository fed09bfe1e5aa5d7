"""Compares the lines of two versions of a file."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from difflib import SequenceMatcher
from typing import NamedTuple


class LineBlock(NamedTuple):
    """Consecutive lines that are all unchanged or all edited, with their numbers in each version."""

    is_equal: bool
    old: range
    new: range


class EditedLines(NamedTuple):
    """The lines that only one version of a file has, by their number in that version."""

    removed: Mapping[int, str]
    added: Mapping[int, str]


def line_blocks(old: Sequence[str], new: Sequence[str], first: int = 1) -> list[LineBlock]:
    """Align two versions, whose lines are numbered from `first`. A moved line counts as edited."""
    blocks = []
    for tag, old_start, old_end, new_start, new_end in SequenceMatcher(None, old, new).get_opcodes():
        old_numbers, new_numbers = range(old_start + first, old_end + first), range(new_start + first, new_end + first)
        blocks.append(LineBlock(tag == "equal", old_numbers, new_numbers))
    return blocks


def edited_lines(old: Sequence[str], new: Sequence[str]) -> EditedLines:
    """Return the removed and added lines, in linear time. A moved line does not count as edited."""
    start, end, shortest = 0, 0, min(len(old), len(new))
    while start < shortest and old[start] == new[start]:
        start += 1
    while end < shortest - start and old[-1 - end] == new[-1 - end]:
        end += 1
    old, new = old[start : len(old) - end], new[start : len(new) - end]
    return EditedLines(_surplus(old, new, start), _surplus(new, old, start))


def _surplus(lines: Sequence[str], others: Sequence[str], skipped: int) -> dict[int, str]:
    """Return the lines that occur more often than in the `others`."""
    surplus = Counter(lines) - Counter(others)
    return {number: line for number, line in enumerate(lines, skipped + 1) if line in surplus}
