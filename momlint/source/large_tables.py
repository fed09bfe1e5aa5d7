"""Reads a table that is too large to keep in memory, and cuts parts out of it.

A *part* has some rows of the table at their own lines. It leaves the other lines empty, so that each finding about a
part has its location in the whole file.
"""

from __future__ import annotations

import io
import re
from abc import ABC, abstractmethod
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import chain, islice
from typing import NamedTuple, TypeAlias

from momlint.source.csv_table import CsvTable, WantedColumns
from momlint.source.csv_text import InvalidCsv, column_key, plain_columns, records
from momlint.source.decoding import REPLACEMENT, decode
from momlint.source.doubtful_rows import COMMENT_MARK, commented_rows, doubt_about_line
from momlint.source.parquet_table import ParquetReader, ParquetRow, ParquetTable

#: A chunk or a batch of this size stays in the processor's cache.
_CHUNK_CHARACTERS = 1 << 16
_BATCH_ROWS = 2_000
_LINE_BREAK = re.compile(r"\r\n?|\n")


class CsvPart(NamedTuple):
    """The text of some records by their first line. The record at line 1 has the header, and any title above it."""

    records: Mapping[int, str]
    #: Whether the file has bytes that cannot be decoded.
    is_damaged: bool

    def data(self) -> bytes:
        """Return the content of a file with only these records."""
        pieces: list[str] = []
        next_line = 1
        for line, record in sorted(self.records.items()):
            text = _LINE_BREAK.sub("\n", record).removesuffix("\n") + "\n"
            pieces += "\n" * (line - next_line), text
            next_line = line + text.count("\n")
        data = "".join(pieces).encode()
        return data.replace(REPLACEMENT.encode(), b"\xff") if self.is_damaged else data


TablePart: TypeAlias = CsvPart | ParquetTable


class RowBatch(NamedTuple):
    """The `positions` of some rows, and their cells by column. A cell may still have spaces around it."""

    positions: Sequence[int]
    columns: Sequence[Sequence[str]]


def _as_batch(rows: Sequence[tuple[int, Sequence[str]]]) -> RowBatch:
    positions, cells = zip(*rows, strict=True)
    return RowBatch(positions, list(zip(*cells, strict=True)))


class LargeTable(ABC):
    """The table in `file`. Each row has a *position*, which grows from row to row."""

    file: str
    headings: Sequence[str]
    #: The positions of the rows that may not be data, and of those that are certainly not. `rows` fills them.
    doubtful: set[int]
    skipped: set[int]

    @abstractmethod
    def most_rows(self) -> int:
        """Return an upper bound of the number of rows, without reading them."""

    @abstractmethod
    def rows(self) -> Iterator[tuple[int, Sequence[str]]]:
        """Yield the position and the cells of each row. A cell may still have spaces around it."""

    def batches(self) -> Iterator[RowBatch]:
        """Yield the same `rows` in batches."""
        rows = self.rows()
        while some := list(islice(rows, _BATCH_ROWS)):
            yield _as_batch(some)

    @abstractmethod
    def parts(self, positions: Sequence[Collection[int]]) -> list[TablePart]:
        """Return a part for each set of positions, in one pass over the table."""

    @abstractmethod
    def sources(self, part: TablePart) -> dict[str, Sequence[str]]:
        """Return the lines that excerpts show for a part, by file."""

    @abstractmethod
    def lines_of(self, part: TablePart, positions: Collection[int]) -> Iterator[tuple[str, int, int]]:
        """Yield the file, the number and the row's position for each line of the part with these `positions`."""

    def files(self) -> list[str]:
        """Return the files and folders that the table depends on."""
        return [self.file]

    def positions_at(self, locations: Collection[tuple[str, int]]) -> list[int]:
        """Return a position within the row at each file and line of this table. By default, a position is a line."""
        return [line for file, line in locations if file == self.file]

    def locations_of(self, positions: Sequence[int]) -> list[tuple[str, int]]:
        """Return the file and the first line of the row at each position."""
        return [(self.file, position) for position in positions]

    def column_named(self, name: str) -> int | None:
        """Return the position of a column, or None if the table has none or several of that name."""
        exact = [column for column, heading in enumerate(self.headings) if heading == name]
        alike = [column for column, heading in enumerate(self.headings) if column_key(heading) == column_key(name)]
        found = exact or alike
        return found[0] if len(found) == 1 else None


class LargeCsv(LargeTable):
    """A CSV file. `CsvTable` decides its encoding, delimiter and header, and a position is a line.

    After `rows`, `malformed` is the line at which the file stops being a table, or None.
    """

    def __init__(self, file: str, data: bytes, wanted: WantedColumns) -> None:
        self.file = file
        self._wanted = wanted
        self._text, problems, self.is_text = decode(data)
        self._line_breaks = max(self._text.text.count(mark) if mark in self._text.text else 0 for mark in "\n\r")
        self._is_damaged = bool(problems)
        self._top = CsvTable(file, self._text, wanted, max_rows=0)
        self.headings = self._top.headings
        self.doubtful, self.skipped = set(), set()
        self.malformed = self._top.error and self._top.error.line
        # The number of lines of each record that has several.
        self._heights: dict[int, int] = {}

    def most_rows(self) -> int:
        """Count the line breaks."""
        return self._line_breaks

    def has_conflict_marker(self) -> bool:
        """Return whether a line starts as Git marks an unfinished merge."""
        return "\n<<<<<<<" in self._text.text

    def _lines(self, start: int = 0) -> Iterator[str]:
        """Yield the lines from an offset on."""
        return chain.from_iterable(io.StringIO(chunk, newline="") for chunk in self._chunks(start))

    def _chunks(self, start: int) -> Iterator[str]:
        while chunk := self._chunk_at(start):
            yield chunk
            start += len(chunk)

    def _chunk_at(self, start: int) -> str:
        """Return some whole lines from an offset on."""
        line_break = _LINE_BREAK.search(self._text.text, start + _CHUNK_CHARACTERS)
        return self._text.text[start : line_break.end() if line_break else None]

    def _offset_after(self, start: int, lines: int) -> int:
        return start + sum(map(len, islice(self._lines(start), lines)))

    def _header_lines(self) -> int:
        """Count the lines of the header, with any title above it."""
        return self._top.header_line + sum(len(_LINE_BREAK.findall(heading)) for heading in self._top.padded_headings)

    def rows(self) -> Iterator[tuple[int, Sequence[str]]]:
        """Yield the rows up to a `malformed` one. A remark without the cells of a row gets empty cells."""
        for positions, columns in self.batches():
            yield from zip(positions, zip(*columns, strict=True), strict=True)

    def batches(self) -> Iterator[RowBatch]:
        """Yield the `rows`. Only a batch with an unusual line needs a step for each row."""
        if self.malformed or not self._top.used.all:
            return
        line, start = self._header_lines() + 1, self._offset_after(0, self._header_lines())
        while not self.malformed and (chunk := self._chunk_at(start)):
            columns = plain_columns(chunk, self._top.delimiter, len(self.headings))
            if columns and not self._may_have_marks(chunk, columns):
                yield RowBatch(range(line, line + len(columns[0])), columns)
                line, start = line + len(columns[0]), start + len(chunk)
                continue
            # A quoted cell may continue beyond the chunk, so this stops after a number of rows.
            rows = list(islice(self._rows_from(line, self._lines(start)), _BATCH_ROWS))
            if not rows:
                return
            yield _as_batch(rows)
            last_line = rows[-1][0]
            next_line = last_line + self._heights.get(last_line, 1)
            line, start = next_line, self._offset_after(start, next_line - line)

    def _may_have_marks(self, chunk: str, columns: Sequence[Sequence[str]]) -> bool:
        """Return whether one of the rows in a chunk may be a comment."""
        if not any(mark in chunk for mark in ("#", "//", ";")):
            return False
        marked_columns = {0, self._top.used.all[0]}
        return any(any(map(COMMENT_MARK.match, map(str.lstrip, columns[column]))) for column in marked_columns)

    def _rows_from(self, first_line: int, lines: Iterator[str]) -> Iterator[tuple[int, Sequence[str]]]:
        """Yield the rows in `lines`, and note what is unusual about them."""
        top, width = self._top, len(self.headings)
        header = top.delimiter.join("x" * width) + "\n"
        numbered = records(
            chain([header], lines), top.delimiter, first_line - 2, is_padded=True, is_remark=doubt_about_line
        )
        try:
            next(numbered)
            for line, cells in numbered:
                if _has_line_break("".join(cells)):
                    self._note_height(line, cells)
                if len(cells) != width:
                    self.skipped.add(line)
                    yield line, [""] * width
                    continue
                if cells[0].lstrip()[:1] in "#/;" or cells[top.used.all[0]].lstrip()[:1] in "#/;":
                    self._note_mark(line, [cell.strip() for cell in cells])
                yield line, cells
        except InvalidCsv as error:
            self.malformed = error.line

    def _note_height(self, line: int, cells: Sequence[str]) -> None:
        self._heights[line] = 1 + sum(len(_LINE_BREAK.findall(cell)) for cell in cells)
        if any(_has_line_break(cell) and self._top.delimiter in cell for cell in cells):
            self.doubtful.add(line)  # The cell may have swallowed other rows.

    def _note_mark(self, line: int, cells: Sequence[str]) -> None:
        if COMMENT_MARK.match(cells[0]) or COMMENT_MARK.match(cells[self._top.used.all[0]]):
            # Beside this row, the marked one is skipped unless its mark may be a part of its value.
            plain = ["x"] * len(cells)
            is_comment = any(commented_rows([plain, cells], self._top.used)) and cells[0][1:2] == " "
            (self.skipped if is_comment else self.doubtful).add(line)

    def parts(self, positions: Sequence[Collection[int]]) -> list[TablePart]:
        """Return the parts. Each has the header, and the `malformed` line."""
        header_lines = self._header_lines()
        heights = {**self._heights, 1: header_lines}
        always = [1]
        if self.malformed and self.malformed > header_lines:
            always.append(self.malformed)
        lines, next_line = self._lines(), 1
        texts = {}
        for line in sorted(set(always).union(*positions)):
            if line >= next_line:
                height = heights.get(line, 1)
                texts[line] = "".join(islice(lines, line - next_line, line - next_line + height))
                next_line = line + height
        return [CsvPart({line: texts[line] for line in (*always, *own)}, self._is_damaged) for own in positions]

    def sources(self, part: TablePart) -> dict[str, Sequence[str]]:
        """Return the lines of a part, in which excerpts mask the unused cells."""
        assert isinstance(part, CsvPart)
        text = decode(part.data())[0]
        CsvTable(self.file, text, self._wanted, max_rows=len(part.records)).mark_hidden()
        return {self.file: text.lines}

    def lines_of(self, part: TablePart, positions: Collection[int]) -> Iterator[tuple[str, int, int]]:
        """Yield each line of each record."""
        for position in positions:
            for line in range(position, position + self._heights.get(position, 1)):
                yield self.file, line, position


def _has_line_break(text: str) -> bool:
    return "\n" in text or "\r" in text


class LargeParquet(LargeTable):
    """A Parquet file or folder. A position counts the rows of all its files."""

    def __init__(self, file: str, reader: ParquetReader) -> None:
        self.file = file
        self._reader = reader
        self.headings = reader.headings
        self.doubtful, self.skipped = set(), set()

    def files(self) -> list[str]:
        """Return the folder, if there is one, and the files."""
        return [self.file.rstrip("/"), *self._reader.files]

    def most_rows(self) -> int:
        """Return the number of rows that the files state."""
        return self._reader.count()

    def positions_at(self, locations: Collection[tuple[str, int]]) -> list[int]:
        """Return the position of the row at each file and number."""
        if {file for file, _ in locations}.isdisjoint(self._reader.files):
            return []
        return [position for position, row in enumerate(self._reader.rows()) if (row.file, row.number) in locations]

    def locations_of(self, positions: Sequence[int]) -> list[tuple[str, int]]:
        """Return the file and the number of the row at each position."""
        locations = [(row.file, row.number) for row in self._reader.rows()]
        return [locations[position] for position in positions]

    def rows(self) -> Iterator[tuple[int, Sequence[str]]]:
        """Yield the rows. Raise `InvalidParquet` or `OSError`."""
        for position, row in enumerate(self._reader.rows()):
            yield position, row.cells

    def parts(self, positions: Sequence[Collection[int]]) -> list[TablePart]:
        """Return the parts."""
        wanted: set[int] = set().union(*positions)
        rows: dict[int, ParquetRow] = {}
        for position, row in enumerate(islice(self._reader.rows(), max(wanted, default=-1) + 1)):
            if position in wanted:
                rows[position] = row
        return [self._reader.table(self.file, [rows[position] for position in sorted(own)]) for own in positions]

    def sources(self, part: TablePart) -> dict[str, Sequence[str]]:
        """Return the lines of each file that has a row of the part."""
        assert isinstance(part, ParquetTable)
        return part.lines()

    def lines_of(self, part: TablePart, positions: Collection[int]) -> Iterator[tuple[str, int, int]]:
        """Yield the one line of each row."""
        assert isinstance(part, ParquetTable)
        for position, row in zip(sorted(positions), part.located_rows, strict=True):
            yield row.file, row.number, position
