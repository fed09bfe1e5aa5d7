"""Merge two versions of a text file that have a common base, line by line.

    base        ours        theirs      merged
    a: 1        a: 2        a: 1        a: 2
    b: 1        b: 1        b: 3        b: 3

Unlike Git, this merges changes to neighbouring lines, and keeps the lines that both versions insert at one place. Both
are usual in a list of brokers or links. All line endings must be ``\\n``.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from difflib import SequenceMatcher
from typing import AnyStr, Generic, NamedTuple


class Hunk(NamedTuple, Generic[AnyStr]):
    """Replaces the lines of the base from the index `start` up to `end` with `lines`."""

    start: int
    end: int
    lines: tuple[AnyStr, ...]


def hunks(old: Sequence[AnyStr], new: Sequence[AnyStr]) -> Iterator[Hunk[AnyStr]]:
    """Yield the changes that turn the lines `old` into `new`, in order."""
    # The matcher takes quadratic time on repeated lines, so it gets only the part that differs.
    head = _common_length(old, new)
    tail = _common_length(old[head:][::-1], new[head:][::-1])
    matcher = SequenceMatcher(None, old[head : len(old) - tail], new[head : len(new) - tail], autojunk=False)
    for tag, start, end, new_start, new_end in matcher.get_opcodes():
        if tag != "equal":
            yield Hunk(head + start, head + end, tuple(new[head + new_start : head + new_end]))


def merge(base: bytes, ours: bytes, theirs: bytes) -> bytes:
    """Return the base with the changes of both versions. Where they conflict, take `ours`.

    There is no conflict if swapping the two versions gives the same result.
    """
    if base in (ours, theirs):
        return theirs if ours == base else ours
    if ours == theirs:
        return ours
    lines = _lines(base)
    changes = [(hunk, True) for hunk in _line_hunks(lines, _lines(ours))]
    changes += ((hunk, False) for hunk in _line_hunks(lines, _lines(theirs)))
    merged: list[bytes] = []
    done = 0
    for group in _overlapping(lines, changes):
        own = [hunk for hunk, is_ours in group if is_ours]
        other = [hunk for hunk, is_ours in group if not is_ours]
        chosen = own or other
        if own and other and all(hunk.start == hunk.end for hunk in (*own, *other)):
            chosen = [own[0]._replace(lines=_both(own[0].lines, other[0].lines))]
        for hunk in chosen:
            merged += (*lines[done : hunk.start], *hunk.lines)
            done = hunk.end
    return b"".join((*merged, *lines[done:]))


def _lines(text: bytes) -> list[bytes]:
    """Split a text into lines that all end with a line break, so that a line can follow the last."""
    return [line + b"\n" for line in text.splitlines()]


def _line_hunks(old: Sequence[bytes], new: Sequence[bytes]) -> Iterator[Hunk[bytes]]:
    """Yield the hunks, with one for each line where several lines have changed in place."""
    for hunk in hunks(old, new):
        if hunk.end - hunk.start == len(hunk.lines):
            yield from (Hunk(row, row + 1, (line,)) for row, line in enumerate(hunk.lines, hunk.start))
        else:
            yield hunk


def _overlapping(
    base: Sequence[bytes], changes: Sequence[tuple[Hunk[bytes], bool]]
) -> Iterator[list[tuple[Hunk[bytes], bool]]]:
    """Group the hunks that concern the same lines. Each comes with the version that it belongs to."""
    group: list[tuple[Hunk[bytes], bool]] = []
    for hunk, is_ours in sorted(changes):
        if group and not any(side != is_ours and _collide(base, earlier, hunk) for earlier, side in group):
            yield group
            group = []
        group.append((hunk, is_ours))
    if group:
        yield group


def _collide(base: Sequence[bytes], first: Hunk[bytes], second: Hunk[bytes]) -> bool:
    """Return whether two hunks cannot be applied independently. The `second` does not start earlier."""
    if second.start < first.end or first[:2] == second[:2]:
        return True
    # A key that is added to a removed entry would end up in the entry before it.
    follows_removal = second.start == first.end and not first.lines and bool(second.lines)
    return follows_removal and _indent(second.lines[0]) > min(map(_indent, base[first.start : first.end]))


def _both(first: tuple[bytes, ...], second: tuple[bytes, ...]) -> tuple[bytes, ...]:
    """Return two insertions at one place. The more indented one continues the entry above, so it comes first."""
    shared = _common_length(first, second)
    rests = [rest for rest in (first[shared:], second[shared:]) if rest]
    rests.sort(key=lambda rest: (-_indent(rest[0]), rest))
    return (*first[:shared], *(line for rest in rests for line in rest))


def _indent(line: bytes) -> int:
    return len(line) - len(line.lstrip(b" "))


def _common_length(first: Sequence[AnyStr], second: Sequence[AnyStr]) -> int:
    """Count the lines at the start of two texts that are equal."""
    differing = (index for index, (left, right) in enumerate(zip(first, second, strict=False)) if left != right)
    return next(differing, min(len(first), len(second)))
