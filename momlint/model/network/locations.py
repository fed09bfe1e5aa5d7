"""Locations in a broker's configuration."""

from __future__ import annotations

from typing import NamedTuple

from momlint.findings import Position, Span


class At(NamedTuple):
    """A location with 0-based lines and character columns. `text` is an index into the broker's `texts`."""

    line: int
    column: int
    end_line: int
    end_column: int
    text: int = 0

    @property
    def span(self) -> Span:
        """Return the location as a 1-based span."""
        return Span(Position(self.line + 1, self.column + 1), Position(self.end_line + 1, self.end_column + 1))

    def to(self, other: At) -> At:
        """Return the range from this location to the end of `other`, in the same text."""
        return At(self.line, self.column, other.end_line, other.end_column, self.text)


class Token(NamedTuple):
    """A word of a file and its location."""

    text: str
    at: At


TOP = At(0, 0, 0, 0)
