"""Moves the rows of a table between processes, after `TableRows` has read them.

A *block* has some rows with their position, name and shape, and with the *record* that a slice needs: the text of a
CSV row, or the cells of a Parquet row. No process splits that text again to classify it, so no two readers can
disagree about a row.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple
from zlib import crc32

import numpy as np

from momlint.base.name_patterns import Bindings
from momlint.lint.classes.rows import TableRows, numbered
from momlint.lint.classes.table_files import TableFile
from momlint.source.decoding import LINE_BREAK
from momlint.source.large_tables import CsvPart, LargeCsv, LargeTable, TablePart
from momlint.source.parquet_table import ParquetTable

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.lint.classes.units import Stems


class RowBlock(NamedTuple):
    """Some rows of the table in `file`, in their order. `shapes` has the shape with each of the `shape_numbers`."""

    file: str
    positions: NDArray[np.int32]
    names: Sequence[str]
    shape_numbers: NDArray[np.int32]
    shapes: Mapping[int, Bindings]
    is_plain: NDArray[np.bool_]
    is_skipped: NDArray[np.bool_]
    records: Sequence[Any]

    def select(self, rows: NDArray[np.intp]) -> RowBlock:
        """Return the block of the rows with some numbers."""
        numbers, shape_numbers = rows.tolist(), self.shape_numbers[rows]
        return RowBlock(
            file=self.file,
            positions=self.positions[rows],
            names=[self.names[number] for number in numbers],
            shape_numbers=shape_numbers,
            shapes={number: self.shapes[number] for number in np.unique(shape_numbers).tolist()},
            is_plain=self.is_plain[rows],
            is_skipped=self.is_skipped[rows],
            records=[self.records[number] for number in numbers],
        )

    def by_stem(self, stems: Stems, count: int, *, by_last_level: bool) -> Iterator[tuple[int, RowBlock]]:
        """Divide the rows among `count` partitions, so that all rows of a stem meet in one.

        With `by_last_level`, so do all stems that end alike, such as ``orders`` and ``eu.orders``.
        """
        of_name = {}
        for name in dict.fromkeys(self.names):
            key = name.rpartition(stems.separator)[2] if by_last_level else stems.split(name)[1]
            of_name[name] = crc32(key.encode()) % count  # `hash` differs between processes.
        partitions = np.fromiter(map(of_name.__getitem__, self.names), np.int32, len(self.names))
        for partition in np.unique(partitions).tolist():
            yield partition, self.select(np.flatnonzero(partitions == partition))


def block_of(rows: TableRows, names: Sequence[str]) -> RowBlock:
    """Return all rows of a table. `names` has the name with each number."""
    positions = rows.positions.tolist()
    (part,) = rows.table.parts([positions])
    records = [*map(part.records.__getitem__, positions)] if isinstance(part, CsvPart) else part.located_rows
    return RowBlock(
        file=rows.table.file,
        positions=rows.positions,
        names=[*map(names.__getitem__, rows.name_numbers.tolist())],
        shape_numbers=rows.shape_numbers,
        shapes=dict(enumerate(rows.shapes)),
        is_plain=rows.is_plain,
        is_skipped=np.isin(rows.positions, [*rows.table.skipped]),
        records=records,
    )


class TableOutline(NamedTuple):
    """A table without its rows: its `source`, its `headings`, the `files` that it depends on, and an `empty` part."""

    source: TableFile
    headings: Sequence[str]
    files: Sequence[str]
    empty: TablePart


def outline_of(source: TableFile, table: LargeTable) -> TableOutline:
    """Return the outline of an open table."""
    return TableOutline(source, table.headings, table.files(), table.parts([()])[0])


class ReceivedTable(LargeTable):
    """A table of which this process has only the `records` at some positions."""

    def __init__(self, outline: TableOutline, records: Mapping[int, Any]) -> None:
        self.file = outline.source.file
        self.headings = outline.headings
        self.doubtful, self.skipped = set(), set()
        self.records = records
        self._outline = outline

    def files(self) -> list[str]:
        """Return the files and folders that the whole table depends on."""
        return [*self._outline.files]

    def most_rows(self) -> int:
        """Count the records."""
        return len(self.records)

    def rows(self) -> Iterator[tuple[int, Sequence[str]]]:
        """Yield the position and the cells of each record."""
        (part,) = self.parts([self.records])
        if isinstance(part, CsvPart):
            return self._as_csv(part).rows()
        return zip(sorted(self.records), part.rows, strict=True)

    def parts(self, positions: Sequence[Collection[int]]) -> list[TablePart]:
        """Return the parts that the whole table would give."""
        empty = self._outline.empty
        parts: list[TablePart] = []
        for own in positions:
            records = {position: self.records[position] for position in sorted(own)}
            if isinstance(empty, CsvPart):
                parts.append(empty._replace(records={**empty.records, **records}))
            else:
                parts.append(ParquetTable(self.file, empty.headings, empty.unused_headings, [*records.values()]))
        return parts

    def sources(self, part: TablePart) -> dict[str, Sequence[str]]:
        """Return the lines that excerpts show for a part, by file."""
        return self._as_csv(part).sources(part) if isinstance(part, CsvPart) else part.lines()

    def lines_of(self, part: TablePart, positions: Collection[int]) -> Iterator[tuple[str, int, int]]:
        """Yield each line of each record."""
        for position in positions:
            record = self.records[position]
            if isinstance(record, str):
                height = 1 + len(LINE_BREAK.findall(record.rstrip("\r\n")))
                yield from ((self.file, line, position) for line in range(position, position + height))
            else:
                yield record.file, record.number, position

    def _as_csv(self, part: CsvPart) -> LargeCsv:
        return LargeCsv(self.file, part.data(), self._outline.source.wanted)


class ReceivedRows(TableRows):
    """The rows of a table that some `blocks` have. `names` numbers the names of all tables, and gets theirs."""

    table: ReceivedTable

    def __init__(self, outline: TableOutline, blocks: Sequence[RowBlock], names: dict[str, int]) -> None:
        self.layout = outline.source.layout
        positions, name_numbers, shape_numbers = ([np.zeros(0, np.int32)] for _ in range(3))
        is_plain = [np.zeros(0, np.bool_)]
        shapes: dict[int, Bindings] = {}
        records: dict[int, Any] = {}
        self.table = ReceivedTable(outline, records)
        for block in blocks:
            positions.append(block.positions)
            name_numbers.append(np.fromiter(numbered(block.names, names), np.int32, len(block.names)))
            shape_numbers.append(block.shape_numbers)
            is_plain.append(block.is_plain)
            shapes.update(block.shapes)
            records.update(zip(block.positions.tolist(), block.records, strict=True))
            self.table.skipped.update(block.positions[block.is_skipped].tolist())
        self.positions = np.concatenate(positions)
        self.name_numbers = np.concatenate(name_numbers)
        self.is_plain = np.concatenate(is_plain)
        present, renumbered = np.unique(np.concatenate(shape_numbers), return_inverse=True)
        self.shape_numbers = renumbered.astype(np.int32)
        self.shapes = [shapes[number] for number in present.tolist()]
