"""Presents a CSV or Parquet file as a document whose paths are line or row numbers."""

from __future__ import annotations

from collections.abc import Sequence

from momlint.findings import Part, Place, Position, Span
from momlint.findings.locations import FILE_START
from momlint.source.yaml_nodes import Located, Node


def row_place(document: int, position: int) -> Place:
    """Return the location of a row, given its 1-based CSV line or Parquet row number."""
    return Place(document, (position,))


def table_place(document: int) -> Place:
    """Return the location of a whole table, which is the start of its file."""
    return Place(document, (), "key")


class RowsDocument:
    """A `momlint.source.Document` for a table file. It has no nodes, and `lines` is empty if there is no text."""

    root = None
    index = 0
    span = FILE_START

    __slots__ = ("lines",)

    def __init__(self, lines: Sequence[str]) -> None:
        self.lines = lines

    def find(self, path: Sequence[str | int]) -> Node | None:
        """Return None, because a table file has no nodes."""
        return None

    def locate(self, path: Sequence[str | int], part: Part = "entry") -> Located:
        """Return the span of a row, or only its start if there is no text.

        An empty path means the start of the file.
        """
        if not path:
            return Located(FILE_START)
        line = int(path[0])
        length = len(self.lines[line - 1]) if line <= len(self.lines) else 0
        return Located(Span(Position(line, 1), Position(line, 1 + length)))
