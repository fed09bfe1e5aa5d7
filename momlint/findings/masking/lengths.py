"""Keep the length of a secret out of every output.

A masked line has one asterisk for each hidden character, so that the spans of its file apply to it. An output prints
`shortened` lines instead, and the columns of `before_masks`.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

from momlint.findings.locations import Position, Span
from momlint.findings.masking.text import MASK, substitute, unmasked


def shortened(masked: str, original: str) -> str:
    """Return a masked line with ``***`` for each mask. The asterisks that the `original` has itself stay."""
    return substitute(masked, _masks(masked, original), lambda _: MASK)


def shortened_line(lines: Sequence[str], number: int) -> str:
    """Return a line of a masked file as an output prints it, or nothing if it has no such line. The first is 1."""
    return shortened(*_versions(lines, number))


def shortened_span(lines: Sequence[str], span: Span) -> Span:
    """Return the span in the shortened lines. If it covers a part of a mask, the result covers all of that mask."""

    def moved(position: Position, *, is_end: bool) -> Position:
        offset, removed = position.column - 1, 0
        for start, end in _masks(*_versions(lines, position.line)):
            if start < offset < end:
                offset = end if is_end else start
            if end <= offset:
                removed += end - start - len(MASK)
        return Position(position.line, offset - removed + 1)

    return Span(moved(span.start, is_end=False), moved(span.end, is_end=True))


def before_masks(lines: Sequence[str], span: Span) -> Span:
    """Return the span that an output states. A position behind the first mask of its line moves to that mask's start.

    The result still counts the columns of the real file, so an editor can open it.
    """

    def moved(position: Position) -> Position:
        masks = _masks(*_versions(lines, position.line))
        return Position(position.line, min(position.column, masks[0][0] + 1)) if masks else position

    return Span(moved(span.start), moved(span.end))


def _versions(lines: Sequence[str], number: int) -> tuple[str, str]:
    """Return the masked and the original text of a line."""
    return (lines[number - 1], unmasked(lines)[number - 1]) if 1 <= number <= len(lines) else ("", "")


def _masks(masked: str, original: str) -> list[tuple[int, int]]:
    """Return the offsets of each run of asterisks that hides something."""
    return [run.span() for run in re.finditer(r"\*+", masked) if run[0] != original[run.start() : run.end()]]
