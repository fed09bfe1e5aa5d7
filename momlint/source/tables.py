"""Presents a CSV file or a YAML list of mappings as a table, with the location of each row and cell."""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from collections.abc import Collection, Mapping, Sequence
from functools import cached_property
from itertools import chain, islice
from typing import TypeAlias

from momlint.base.phrasing import phrase
from momlint.findings import Span
from momlint.findings.masking.text import find_secrets
from momlint.source.credentials import add_mark
from momlint.source.csv_text import HEADER_LINES, InvalidCsv, cell_ranges, column_key, find_header, records
from momlint.source.decoding import Text
from momlint.source.nodes import MappingNode, Node

#: A literal text, which may be empty, or a list of values and ranges.
Cell: TypeAlias = str | tuple[str, ...]

_LINE = re.compile(r"[^\r\n]*(?:\r\n?|\n)|[^\r\n]+")
_DECIMAL = re.compile(r"[+-]?[0-9]*([.,])[0-9]+(?:[eE][+-]?[0-9]+)?")
#: A number whose only mark may separate either decimals or thousands.
_MAYBE_THOUSANDS = re.compile(r"[+-]?[1-9][0-9]{0,2}[.,][0-9]{3}")
_USUAL_DECIMAL_MARK = {",": ".", ";": ","}


class Table(ABC):
    """The `rows` in a `file`. Each has one cell for each of the `headings`."""

    file: str
    headings: Sequence[str]
    rows: Sequence[Sequence[Cell]]

    @abstractmethod
    def span(self, row: int, column: int | None = None) -> Span:
        """Return the location of a row, or of one of its cells."""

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


class CsvTable(Table):
    """The first `max_rows` rows of a CSV file whose header has some `wanted` names, up to any `error`."""

    rows: list[list[str]]

    def __init__(self, file: str, text: Text, wanted: Collection[str], max_rows: int) -> None:
        self.file = file
        self._text = text
        self.headings, self.rows = [], []
        self._lines: list[int] = []
        self.error: InvalidCsv | None = None
        try:
            self._read(wanted, max_rows)
        except InvalidCsv as error:
            self.error = error

    def _read(self, wanted: Collection[str], max_rows: int) -> None:
        lines = (line[0] for line in _LINE.finditer(self._text.text))
        top = list(islice(lines, HEADER_LINES))
        skipped, self._delimiter = find_header(top, set(map(column_key, wanted)))
        numbered = records(chain(top[skipped:], lines), self._delimiter, skipped, is_padded=True)
        self._header_line, header = next(numbered)
        self.headings = [heading.strip() for heading in header]
        if len(header) == 1 and skipped and top[skipped - 1].strip('" \r\n') and not top[0].startswith("sep="):
            help_ = "move the row below the header, or put an empty line after the title"
            raise InvalidCsv(phrase("title-or-row"), help_, skipped)
        for line, padded in numbered:
            cells = list(map(str.strip, padded))
            # Joined exports repeat their header. In a single column, the heading may also be a value.
            if cells == self.headings and len(cells) > 1:
                continue
            self.rows.append(cells)
            self._lines.append(line)
            if len(self.rows) == max_rows:
                break

    def span(self, row: int, column: int | None = None) -> Span:
        """Return the location of a row, or of one of its cells."""
        return self._span_in(self._lines[row], column)

    def header_span(self) -> Span:
        """Return the location of the header."""
        return self._span_in(self._header_line, None)

    def mark_credentials(self) -> None:
        """Mark the cells below a heading such as ``password``, so that every excerpt of a row masks them."""
        secret = [column for column, name in enumerate(self.headings) if find_secrets(f"{column_key(name)}=s3cr3t-1")]
        if not secret:
            return
        # Credentials are offsets in the text with plain line feeds.
        plain = Text("\n".join(self._text.lines))
        for line in self._lines:
            ranges = cell_ranges(plain.text, plain.starts[line - 1], self._delimiter)
            for start, end in map(ranges.__getitem__, secret):
                if start < end:
                    add_mark(self._text, (start, end))
        # The columns of the lines from an invalid row on are unknown.
        if self.error is not None:
            for index in range(self.error.line - 1, len(plain.lines)):
                add_mark(self._text, (plain.starts[index], plain.starts[index] + len(plain.lines[index])))

    def _span_in(self, line: int, column: int | None) -> Span:
        ranges = cell_ranges(self._text.text, self._text.starts[line - 1], self._delimiter)
        start, end = (ranges[0][0], ranges[-1][1]) if column is None else ranges[column]
        return self._text.span(start, end)

    def columns_named(self, name: str) -> list[int]:
        """Return the columns with exactly this name, or else those that differ only in case and punctuation."""
        alike = [column for column, heading in enumerate(self.headings) if column_key(heading) == column_key(name)]
        return super().columns_named(name) or alike

    def as_scalar(self, cell: str) -> str | None:
        """Also read a decimal comma. ``1,234`` and ``1.234`` need the file's decimal mark."""
        decimal = _DECIMAL.fullmatch(cell)
        if decimal is None:
            return super().as_scalar(cell)
        if _MAYBE_THOUSANDS.fullmatch(cell) and self._decimal_marks != {decimal[1]}:
            return None
        return cell.replace(",", ".")

    @cached_property
    def _decimal_marks(self) -> set[str]:
        """The marks in the unambiguous numbers, or else the usual one for the delimiter."""
        marks = set()
        for cell in chain.from_iterable(self.rows):
            decimal = _DECIMAL.fullmatch(cell)
            if decimal and not _MAYBE_THOUSANDS.fullmatch(cell):
                marks.add(decimal[1])
        return marks or set(_USUAL_DECIMAL_MARK.get(self._delimiter, ""))
