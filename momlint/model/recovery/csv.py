"""Reads recovery tables from CSV, including files that a spreadsheet has saved.

The reader accepts UTF-8, and UTF-16 with a byte order mark. It detects the delimiter and ignores the case of column
names. It skips empty rows, and title lines above the header.
"""

from __future__ import annotations

import csv
import gc
import io
import json
import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain, islice, repeat
from typing import BinaryIO, TextIO

import numpy as np
from numpy.typing import NDArray

from momlint.base.access import Access, open_regular, too_large
from momlint.base.phrasing import phrase
from momlint.base.progress import announce_step
from momlint.model.recovery.columns import (
    COLUMNS,
    EXCEPT,
    TableNames,
    Unreadable,
    both_given,
    check_columns,
)
from momlint.model.routed.arrays import gather, starts_of
from momlint.model.routed.recovery_tables import RouteBatch, tidy
from momlint.source.csv_text import HEADER_LINES, InvalidCsv, find_header, records
from momlint.source.quoting import cell_name, split_names

#: The maximum number of CSV rows, and of characters, in one batch.
_CSV_ROWS = 1 << 16
_CSV_TEXT = 1 << 23


def read_csv(path: str, names: TableNames, access: Access) -> Iterator[RouteBatch]:
    """Yield the rows of a CSV file in batches. Raise `Unreadable` or `OSError` if reading cannot continue."""
    unsaved_content = access.content_instead(path)

    limit = csv.field_size_limit(2**31 - 1)
    collecting = gc.isenabled()
    gc.disable()  # the reader creates many small lists and no reference cycles
    try:
        with (
            open_regular(path) if unsaved_content is None else io.BytesIO(unsaved_content) as data,
            io.TextIOWrapper(data, encoding=_encoding(data), newline="") as stream,
        ):
            size = os.fstat(data.fileno()).st_size if unsaved_content is None else len(unsaved_content)
            if size > access.most:
                raise too_large(access.most)
            yield from _csv_parts(stream, names)
    except UnicodeDecodeError as error:
        raise Unreadable(phrase("not-utf8", path=path), "save it as UTF-8") from error
    finally:
        csv.field_size_limit(limit)
        if collecting:
            gc.enable()


def column_names(header: Iterable[str]) -> list[str]:
    """Normalise header cells. A known column may have any case, unless its lower-case name is also present."""
    cells = [cell.strip() for cell in header]
    missing = {*COLUMNS, EXCEPT}.difference(cells)
    return [cell.lower() if cell.lower() in missing else cell for cell in cells]


def _encoding(data: BinaryIO) -> str:
    encoding = json.detect_encoding(data.read(4))
    data.seek(0)
    return encoding


def _csv_parts(stream: TextIO, names: TableNames) -> Iterator[RouteBatch]:
    """Yield batches of rows. At an invalid line, yield the earlier rows and then raise `Unreadable`."""
    top = list(islice(stream, HEADER_LINES))
    skipped, delimiter = find_header(top, ("broker",))
    header, waiting = top[skipped : skipped + 1], top[skipped + 1 :]
    numbered = records(chain(header, waiting, stream), delimiter, skipped)
    try:
        columns = column_names(next(numbered)[1])
        check_columns(columns, skipped + 1)
        at = {name: columns.index(name) for name in (*COLUMNS, EXCEPT) if name in columns}
        if '"' not in header[0]:
            last_line = skipped + 1
            while True:
                if len(waiting) < _CSV_ROWS:
                    waiting = waiting + stream.readlines(_CSV_TEXT)
                cells = _plain_columns(waiting[:_CSV_ROWS], delimiter, len(columns), at["broker"])
                if cells is None:
                    break
                count = len(cells[0])
                yield _csv_part(range(last_line + 1, last_line + 1 + count), cells, at, names)
                last_line, waiting = last_line + count, waiting[count:]
                if count == _CSV_ROWS:
                    announce_step(f"reading route {last_line:,}")
            # The CSV parser reads the rest, as if the header were just above it.
            numbered = islice(records(chain(header, waiting, stream), delimiter, last_line - 1), 1, None)
        for batch in _batches(numbered):
            lines, rows = zip(*batch, strict=True)
            yield _csv_part(lines, list(zip(*rows, strict=True)), at, names)
    except InvalidCsv as error:
        raise Unreadable(error.message, error.help, error.line) from error


def _plain_columns(lines: Sequence[str], delimiter: str, width: int, filled: int) -> list[list[str]] | None:
    """Split some lines into columns, several times as fast as the CSV parser.

    Return None unless they fit a batch, and each has `width` cells, no quotes and some text in the column `filled`.
    """
    text = "".join(lines)
    if len(text) >= _CSV_TEXT or '"' in text or set(map(str.count, lines, repeat(delimiter))) != {width - 1}:
        return None
    text = text.replace("\r\n", "\n").replace("\r", "\n").removesuffix("\n")
    cells = text.replace("\n", delimiter).split(delimiter)
    columns = [cells[index::width] for index in range(width)]
    return columns if all(map(str.strip, columns[filled])) else None


def _batches(numbered: Iterable[tuple[int, list[str]]]) -> Iterator[list[tuple[int, list[str]]]]:
    """Divide (line number, fields) records. At an invalid line, yield the earlier ones and then raise `InvalidCsv`."""
    batch: list[tuple[int, list[str]]] = []
    characters = 0
    failure: InvalidCsv | None = None
    try:
        for line, record in numbered:
            batch.append((line, record))
            characters += sum(map(len, record))
            if len(batch) == _CSV_ROWS or characters >= _CSV_TEXT:
                announce_step(f"reading route {line:,}")
                yield batch
                batch, characters = [], 0
    except InvalidCsv as error:
        failure = error
    if batch:
        yield batch
    if failure is not None:
        raise failure


def _csv_part(
    lines: Sequence[int], columns: Sequence[Sequence[str]], at: Mapping[str, int], names: TableNames
) -> RouteBatch:
    """Convert the cells of some rows, given their line numbers. `at` maps each column name to its index."""

    def ids(column: str) -> NDArray[np.int32]:
        texts, brokers = columns[at[column]], names.brokers_in(column)
        # A broker may be quoted like a colour. An exact name wins over a quoted one.
        known = {**{cell_name(name): index for name, index in brokers.items()}, **brokers}
        indices = np.fromiter(map(known.get, texts, repeat(-1)), np.int32, len(texts))
        for index in np.flatnonzero(indices < 0).tolist():
            name = texts[index].strip()
            indices[index] = known.get(name, -1)
            if indices[index] < 0:
                names.miss("broker" if name else "field", name or column, lines[index])
        return indices

    cells = columns[at["colours"]] if "colours" in at else ("",) * len(lines)
    inverted = np.zeros(len(lines), bool)
    if EXCEPT in at:
        # A row with a blank `colours` cell uses its `except` cell. Filling both is an error.
        excepted = columns[at[EXCEPT]]
        inverted = ~_are_filled(cells)
        for index in np.flatnonzero(~inverted & _are_filled(excepted)).tolist():
            names.problems.append(both_given(lines[index]))
            names.complete = False
        cells = [cell.strip() or exceptions for cell, exceptions in zip(cells, excepted, strict=True)]
    lengths, listed = _colour_lists(cells, lines, names)
    return tidy(
        colours=len(names.colours),
        broker=ids("broker"),
        to=ids("to"),
        via=ids("via"),
        inverted=inverted,
        lengths=lengths,
        listed=listed,
        position=np.array(lines, np.int32),
    )


def _are_filled(cells: Sequence[str]) -> NDArray[np.bool_]:
    return np.fromiter(map(bool, map(str.strip, cells)), np.bool_, len(cells))


def _colour_lists(
    cells: Sequence[str], lines: Sequence[int], names: TableNames
) -> tuple[NDArray[np.int64], NDArray[np.int32]]:
    """Return the number of colours in each cell, and all their ids. Record unknown names, whose id is -1."""
    # Most cells repeat another, so split each text once.
    numbers = {cell: number for number, cell in enumerate(dict.fromkeys(cells))}
    sets = [split_names(cell) for cell in numbers]
    known = names.colour_ids
    ids = np.array([known.get(name, -1) for name in chain.from_iterable(sets)], np.int32)
    if (ids < 0).any():
        for cell, line in zip(cells, lines, strict=True):
            for name in sets[numbers[cell]]:
                if name not in known:
                    names.miss("colour", name, line)
    set_of_cell = np.fromiter(map(numbers.__getitem__, cells), np.int64, len(cells))
    start, listed = gather(starts_of(np.fromiter(map(len, sets), np.int64, len(sets))), ids, set_of_cell)
    return np.diff(start), listed
