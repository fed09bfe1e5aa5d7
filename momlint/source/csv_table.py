"""Presents a CSV file as a table. Only the columns that the topology uses have an effect, or appear in an excerpt."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import cached_property
from itertools import islice
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.written_numbers import MAYBE_THOUSANDS
from momlint.findings import Span
from momlint.findings.masking.text import find_secrets
from momlint.source.credentials import add_mark
from momlint.source.csv_text import (
    HEADER_LINES,
    MAX_USED_CELL,
    InvalidCsv,
    allowing_long_cells,
    cell_ranges,
    column_key,
    find_header,
    records,
    require_short_cells,
    row_pattern,
)
from momlint.source.decoding import REPLACEMENT, Text
from momlint.source.doubtful_rows import (
    COMMENT_MARK,
    Doubt,
    DoubtfulCell,
    SwallowedRows,
    UsedColumns,
    commented_rows,
    doubt_about_line,
    lacks_data,
    total_rows,
)
from momlint.source.tables import FileTable

_LINE = re.compile(r"[^\r\n]*(?:\r\n?|\n)|[^\r\n]+")
#: A part of a large table has millions of empty lines, so the reader takes each run of them at once.
_LINE_OR_GAP = re.compile(r"\n+|" + _LINE.pattern)
#: A number with a mark, and the unit of a duration or a rate.
_DECIMAL = re.compile(r"[+-]?[0-9]*([.,])[0-9]+(?:[eE][+-]?[0-9]+|/?[a-z]+)?")
_ESCAPED_QUOTE_HELP = (
    """CSV doubles a quote, and has no backslash escape; in Spark, write with `.option("escape", '"')`"""
)
_USUAL_DECIMAL_MARK = {",": ".", ";": ","}


class WantedColumns(NamedTuple):
    """The names of `all` variables in the entries of a file, and of those that fill `numbers` or topic `filters`.

    The `notes` fill only an owner or a description.
    """

    all: set[str]
    numbers: set[str]
    filters: set[str]
    notes: frozenset[str] = frozenset()


class SkippedRow(NamedTuple):
    """A row that is not data: its first `line`, and the `column` that shows the `doubt`."""

    line: int
    column: int
    doubt: Doubt


class CsvTable(FileTable):
    """The first `max_rows` rows of a CSV file whose header has some `wanted` names, up to any `error`.

    `rows` lacks those that are `skipped`, and those in which all used cells are empty. A position is a line.
    """

    def __init__(self, file: str, text: Text, wanted: WantedColumns, max_rows: int) -> None:
        super().__init__()
        self.file = file
        self._text = text
        self._wanted = wanted
        self.headings, self.rows = [], []
        #: The headings with the spaces and line breaks around them.
        self.padded_headings: Sequence[str] = ()
        self.delimiter, self.header_line = ",", 1
        self.used = UsedColumns((), (), ())
        self.skipped: list[SkippedRow] = []
        self.error: InvalidCsv | None = None
        self.is_too_large = False
        # The first line of each record that has the cells of a row.
        self._record_lines: list[int] = []
        self._multiline: dict[int, list[str]] = {}
        try:
            with allowing_long_cells():
                self._read(max_rows)
        except InvalidCsv as error:
            self.error = error
            if '\\"' in text.line(error.line - 1):
                error.help = _ESCAPED_QUOTE_HELP
        if self.used.all and not self.is_too_large:
            self._skip(SwallowedRows(self.rows, self._multiline, self.used, self.delimiter).find())
            self._drop_rows_without_data()
            self._skip(commented_rows(self.rows, self.used))
            self._skip(total_rows(self.rows, self.used))
            self.skipped.sort(key=lambda row: row.line)

    def _read(self, max_rows: int) -> None:
        top = [line[0] for line in islice(_LINE.finditer(self._text.text), HEADER_LINES)]
        above, self.delimiter = find_header(top, set(map(column_key, self._wanted.all)))
        self.header_line = above + 1
        numbered = self._records(top, above)
        _, header = next(numbered)
        self.padded_headings = header
        self.headings = [heading.strip() for heading in header]
        if len(header) == 1 and above and top[above - 1].strip('" \r\n') and not top[0].startswith("sep="):
            help_ = "move the row below the header, or put an empty line after the title"
            raise InvalidCsv(phrase("title-or-row"), help_, above)
        self.used = UsedColumns(*map(self._positions, self._wanted))
        for line, padded in numbered:
            if len(padded) != len(header) and (doubt := doubt_about_line(padded[0].strip())):
                self.skipped.append(SkippedRow(line, 0, doubt))
                self.reported.append((self.file, line))
                continue
            if len(self.rows) == max_rows:
                self.is_too_large = True
                break
            content = "".join(padded)
            if len(content) > MAX_USED_CELL:
                require_short_cells(padded, self.used.all, line)
            if "\n" in content or "\r" in content:
                self._multiline[len(self.rows)] = padded
            self.rows.append(list(map(str.strip, padded)))
            self.positions.append(line)
            self._record_lines.append(line)

    def _records(self, top: list[str], above: int) -> Iterator[tuple[int, list[str]]]:
        """Yield the first line and the cells of the header and of each row. The text starts with the lines `top`."""
        # The line of each piece that the reader takes for one line, by its 1-based number.
        lines = list(range(len(top) + 2))

        def pieces() -> Iterator[str]:
            yield from top[above:]
            for match in _LINE_OR_GAP.finditer(self._text.text, sum(map(len, top))):
                piece = match[0]
                lines.append(lines[-1] + (len(piece) if piece[0] == "\n" else 1))
                yield piece

        try:
            for number, cells in records(pieces(), self.delimiter, above, is_padded=True, is_remark=doubt_about_line):
                yield lines[number], cells
        except InvalidCsv as error:
            error.line = lines[error.line]
            raise

    def _positions(self, names: Iterable[str]) -> list[int]:
        return sorted({column for name in names for column in self.columns_named(name)})

    def _drop_rows_without_data(self) -> None:
        """Drop the rows without a used cell, and the header that joined exports repeat."""
        used, headings = self.used.all, self.headings
        self._drop({number for number, row in enumerate(self.rows) if lacks_data(row, headings, used)})

    def _skip(self, cells: Iterable[DoubtfulCell]) -> None:
        by_row: dict[int, DoubtfulCell] = {}
        for cell in cells:
            by_row.setdefault(cell.number, cell)
        self.skipped += [SkippedRow(self.positions[number], column, doubt) for number, column, doubt in by_row.values()]
        self.report(by_row)

    def line_of(self, row: int) -> tuple[str, int]:
        """Return the file and the first line of a row."""
        return self.file, self.positions[row]

    @property
    def has_header(self) -> bool:
        """Return whether the headings are names of columns. Otherwise they may be the cells of a row or a title."""
        if len(self.used.all) == 1:
            # A cell may equal one variable by chance.
            return not any(heading[:1].isdigit() for heading in self.headings)
        return bool(self.used.all)

    def span(self, row: int, column: int | None = None) -> Span:
        """Return the location of a row, or of one of its cells."""
        return self.span_at(self.positions[row], column)

    def header_span(self) -> Span:
        """Return the location of the header."""
        return self.span_at(self.header_line, None)

    def span_at(self, line: int, column: int | None) -> Span:
        """Return the location of the row that starts on a line, or of one of its cells."""
        ranges = cell_ranges(self._text.text, self._text.starts[line - 1], self.delimiter)
        start, end = (ranges[0][0], ranges[-1][1]) if column is None else ranges[column]
        return self._text.span(start, end)

    def first_undecoded(self) -> int | None:
        """Return the offset of the first character that decoding has replaced where it matters, or None."""
        if not self.used.all:
            return self._text.text.index(REPLACEMENT)
        for column, heading in enumerate(self.headings):
            if REPLACEMENT in heading and column not in self.used.all:
                intact = re.compile(".".join(map(re.escape, heading.split(REPLACEMENT))), re.IGNORECASE)
                if any(map(intact.fullmatch, self._wanted.all)):
                    return self._undecoded_in(self.header_line, column)
        for row, line in zip(self.rows, self.positions, strict=True):
            for column in self.used.all:
                if REPLACEMENT in row[column]:
                    return self._undecoded_in(line, column)
        return None

    def _undecoded_in(self, line: int, column: int) -> int:
        start, _ = cell_ranges(self._text.text, self._text.starts[line - 1], self.delimiter)[column]
        return self._text.text.index(REPLACEMENT, start)

    def mark_hidden(self) -> None:
        """Mark the text that every excerpt masks: all but the header, and the used cells that hold no credential."""
        # Marks are offsets in the text with plain line feeds.
        plain = Text("\n".join(self._text.lines)) if "\r" in self._text.text else self._text
        for start, end in self._hidden_ranges(plain):
            if start < end:
                add_mark(self._text, (start, end))

    def _hidden_ranges(self, plain: Text) -> Iterator[tuple[int, int]]:
        if not self.used.all:
            yield 0, len(plain.text)
            return
        yield 0, plain.starts[self.header_line - 1]
        shown = [
            column for column in self.used.all if not find_secrets(f"{column_key(self.headings[column])}=s3cr3t-1")
        ]
        hidden = set(range(len(self.headings))).difference(shown)
        if hidden:
            pattern = row_pattern(self.delimiter, len(self.headings), hidden)
            lines = {*self._record_lines}.difference(row.line for row in self.skipped)
            if not self.has_header:
                lines.add(self.header_line)
            for line in lines:
                cells = pattern.match(plain.text, plain.starts[line - 1])
                assert cells is not None
                yield from map(cells.span, range(1, pattern.groups + 1))
        yield from self._hidden_in_skipped_rows(plain, hidden)
        if self.error is not None:
            # The columns are unknown from here on. The delimiters and quotes of the first line show the mistake.
            start = plain.starts[self.error.line - 1]
            end = start + len(plain.line(self.error.line - 1))
            texts = re.compile(f'[^{self.delimiter}"]+').finditer(plain.text, start, end)
            yield from (text.span() for text in texts)
            yield end, len(plain.text)

    def _hidden_in_skipped_rows(self, plain: Text, hidden: Collection[int]) -> Iterator[tuple[int, int]]:
        for row in self.skipped:
            ranges = cell_ranges(plain.text, plain.starts[row.line - 1], self.delimiter)
            for column, (start, end) in enumerate(ranges):
                is_cause = column == row.column
                if is_cause and row.doubt is Doubt.COMMENTED:
                    # The rest of a comment is free text, even in a used column.
                    mark = COMMENT_MARK.search(plain.text, start, end)
                    assert mark is not None
                    yield mark.end(), end
                elif is_cause and row.doubt is Doubt.SWALLOWS_ROWS:
                    yield start + 1, end - 1
                elif column in hidden or len(ranges) != len(self.headings):
                    yield start, end

    def as_scalar(self, cell: str) -> str | None:
        """Also read a decimal comma. ``1,234`` and ``1.234/min`` need the file's decimal mark."""
        decimal = _DECIMAL.fullmatch(cell)
        if decimal is None:
            return super().as_scalar(cell)
        if MAYBE_THOUSANDS.fullmatch(cell) and self._decimal_marks != {decimal[1]}:
            return None
        return cell.replace(",", ".")

    @cached_property
    def _decimal_marks(self) -> set[str]:
        """The marks in the unambiguous cells that fill numbers, or else the usual one for the delimiter."""
        marks = set()
        for cell in {row[column] for column in self.used.numbers for row in self.rows}:
            decimal = _DECIMAL.fullmatch(cell)
            if decimal and not MAYBE_THOUSANDS.fullmatch(cell):
                marks.add(decimal[1])
        return marks or set(_USUAL_DECIMAL_MARK.get(self.delimiter, ""))
