"""Defines a table with the location of each row and cell, and presents a YAML list of mappings as one."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Collection, Mapping, Sequence
from itertools import chain
from typing import NamedTuple, TypeAlias

from momlint.findings import Span
from momlint.source.csv_text import column_key
from momlint.source.yaml_nodes import MappingNode, Node

#: A literal text, which may be empty, or a list of values and ranges.
Cell: TypeAlias = str | tuple[str, ...]


class RowBatch(NamedTuple):
    """The `positions` of some rows, and their cells by column. A cell may still have spaces around it."""

    positions: Sequence[int]
    columns: Sequence[Sequence[str]]


def columns_named(headings: Sequence[str], name: str) -> list[int]:
    """Return the columns of a file with exactly this name, or else those that differ only in case and punctuation."""
    exact = [column for column, heading in enumerate(headings) if heading == name]
    return exact or [column for column, heading in enumerate(headings) if column_key(heading) == column_key(name)]


class Table(ABC):
    """The `rows` in a `file`. Each has one cell for each of the `headings`."""

    file: str
    headings: Sequence[str]
    rows: Sequence[Sequence[Cell]]
    #: The columns that were not read.
    unused_headings: Sequence[str] = ()
    #: The name of the DataFrame that replaces the file. Its rows have no order.
    frame: str | None = None
    is_text = True

    @property
    def name(self) -> str:
        """Return what a report calls the table."""
        return self.frame or self.file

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

    def as_scalar(self, cell: str) -> str | None:
        """Return a number or boolean as YAML spells it, or None if it is ambiguous. Other text is unchanged."""
        if cell.lower() in ("true", "false"):
            return cell.lower()
        return (cell.lstrip("0") or "0") if cell.isdecimal() else cell


class FileTable(Table):
    """A CSV or Parquet table. Its cells are texts, and each row has one of the `positions`."""

    rows: list[list[str]]

    def __init__(self) -> None:
        self.positions: list[int] = []
        #: The file and the line of each row that a finding has removed from `rows`.
        self.reported: list[tuple[str, int]] = []

    @abstractmethod
    def line_of(self, row: int) -> tuple[str, int]:
        """Return the file and the first line of a row."""

    def locate(self, row: int, column: int | None = None) -> tuple[str, Span]:
        """Return the file of a row, which is a part of the table if that is a folder, and the span in it."""
        return self.line_of(row)[0], self.span(row, column)

    def columns_named(self, name: str) -> list[int]:
        """Also accept a heading that differs only in case and punctuation."""
        return columns_named(self.headings, name)

    def report(self, numbers: Collection[int]) -> None:
        """Remove some rows that have a finding. The later ones get lower numbers."""
        self.reported += map(self.line_of, sorted(numbers))
        self._drop(numbers)

    def _drop(self, numbers: Collection[int]) -> None:
        if numbers:
            self.rows = [row for number, row in enumerate(self.rows) if number not in numbers]
            self.positions = [position for number, position in enumerate(self.positions) if number not in numbers]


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
