"""Defines a table with the location of each row and cell, and presents a YAML list of mappings as one."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from itertools import chain
from typing import TypeAlias

from momlint.findings import Span
from momlint.source.csv_text import column_key
from momlint.source.nodes import MappingNode, Node

#: A literal text, which may be empty, or a list of values and ranges.
Cell: TypeAlias = str | tuple[str, ...]


class Table(ABC):
    """The `rows` in a `file`. Each has one cell for each of the `headings`."""

    file: str
    headings: Sequence[str]
    rows: Sequence[Sequence[Cell]]
    #: The columns that were not read.
    unused_headings: Sequence[str] = ()

    @abstractmethod
    def span(self, row: int, column: int | None = None) -> Span:
        """Return the location of a row, or of one of its cells."""

    def locate(self, row: int, column: int | None = None) -> tuple[str, Span]:
        """Return the file and the span of a row, or of one of its cells."""
        return self.file, self.span(row, column)

    def header_span(self) -> Span:
        """Return the location that names the columns."""
        return self.span(0)

    def columns_named(self, name: str) -> list[int]:
        """Return the positions of the columns with a name."""
        return [column for column, heading in enumerate(self.headings) if heading == name]

    def columns_like(self, name: str) -> list[int]:
        """Return the positions of the columns that differ from a name only in case and punctuation."""
        return [column for column, heading in enumerate(self.headings) if column_key(heading) == column_key(name)]

    def as_scalar(self, cell: str) -> str | None:
        """Return a number or boolean as YAML spells it, or None if it is ambiguous. Other text is unchanged."""
        if cell.lower() in ("true", "false"):
            return cell.lower()
        return (cell.lstrip("0") or "0") if cell.isdecimal() else cell


class MappingTable(Table):
    """A table whose rows are the YAML mappings at `nodes`. A missing key is an empty cell."""

    def __init__(self, file: str, mappings: Sequence[Mapping[str, Cell]], nodes: Sequence[Node]) -> None:
        self.file = file
        self.mappings = mappings
        self.headings = list(dict.fromkeys(chain.from_iterable(mappings)))
        self.rows = [[mapping.get(heading, "") for heading in self.headings] for mapping in mappings]
        self._nodes = nodes

    def span(self, row: int, column: int | None = None) -> Span:
        """Return the location of a mapping, or of one of its values."""
        node = self._nodes[row]
        if column is not None and isinstance(node, MappingNode) and (entry := node.get(self.headings[column])):
            return entry.value.span if self.rows[row][column] else entry.span
        return node.span
