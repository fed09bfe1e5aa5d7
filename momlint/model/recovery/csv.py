"""Detect whether the optional pyarrow dependency is available for Parquet files.

Read recovery tables from CSV, including files that a spreadsheet has saved.

The reader accepts the same encodings as the YAML reader. It detects the delimiter and ignores the case of column
names. It skips empty rows, and title lines above the header.

Provide name resolution, column checks and problem records for the CSV and Parquet readers.
"""

from __future__ import annotations

import csv
import gc
import io
import json
import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import chain, islice, repeat
from typing import BinaryIO, Final, TextIO

import numpy as np
from numpy.typing import NDArray

from momlint.base.access import Access, Refused, open_regular, too_large
from momlint.base.extras import install_advice
from momlint.base.phrasing import phrase
from momlint.base.progress import announce_step
from momlint.model.routed.arrays import gather, starts_of
from momlint.model.routed.recovery_tables import RouteBatch, tidy
from momlint.model.topology.validation.nearest import did_you_mean, name_help
from momlint.source.csv_text import HEADER_LINES, InvalidCsv, find_header, records
from momlint.source.quoting import cell_name, split_names

#: The advice to show if pyarrow is missing.
INSTALL: Final = install_advice("parquet")

#: The maximum number of CSV rows, and of characters, in one batch.
_CSV_ROWS = 1 << 16
_CSV_TEXT = 1 << 23

#: The required columns.
COLUMNS = ("broker", "to", "via", "colours")
#: The optional column that lists the colours in which a row does not apply.
EXCEPT = "except"
#: The destination of a default route.
DEFAULT = "*"
#: An empty column states the version of the format. Version 1 has no such column, and version 2 adds default routes.
VERSION_PREFIX = "momlint_tables_"
VERSION_COLUMN = f"{VERSION_PREFIX}2"

#: The maximum number of spelling suggestions, which are slow to compute.
_MAX_HINTS = 20
_NO_PATTERNS = (
    "the only pattern in a table file is `*` under `to`; "
    "name each broker, or write the routes under `failures.recovery`"
)


def is_parquet(path: str) -> bool:
    """Return whether a file or folder has a Parquet extension."""
    return path.lower().endswith((".parquet", ".pq"))


def why_no_parquet() -> str | None:
    """Return the reason why Parquet support is unavailable, or None if it is available."""
    try:
        import pyarrow.parquet  # noqa: F401
    except ModuleNotFoundError as error:
        if (error.name or "").partition(".")[0] == "pyarrow":
            return phrase("pyarrow-missing")
        return phrase("pyarrow-broken", why=error)
    except ImportError as error:
        return phrase("pyarrow-broken", why=error)
    return None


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


@dataclass(frozen=True, slots=True)
class RecoveryProblem:
    """A problem in a recovery table file.

    `position` is the first affected CSV line or Parquet row (1-based), or None for the whole file. `places` counts the
    affected lines or rows.
    """

    code: str
    message: str
    help: str = ""
    position: int | None = None
    places: int = 1


class Unreadable(Exception):
    """The rest of the file cannot be read."""

    def __init__(self, message: str, help_: str = "", position: int | None = None) -> None:
        super().__init__(message)
        self.message, self.help, self.position = message, help_, position


def problem_of(error: Unreadable | OSError | ValueError, path: str) -> RecoveryProblem:
    """Convert an error from reading `path` to a problem."""
    if isinstance(error, Unreadable):
        return RecoveryProblem("MOM102", error.message, error.help, error.position)
    if isinstance(error, Refused):
        return RecoveryProblem("MOM102", phrase("unreadable-file", file=path, why=error.strerror), error.help)
    if not isinstance(error, OSError):
        return RecoveryProblem(
            "MOM102", phrase("not-a-path", path=path), "the path is relative to the file that names it"
        )
    return RecoveryProblem(
        "MOM102",
        phrase("unreadable-file", file=path, why=(error.strerror or str(error) or type(error).__name__).lower()),
        "the path is relative to the file that names it",
    )


@dataclass(slots=True)
class TableNames:
    """Maps broker and colour names to indices, and collects unknown names."""

    brokers: Sequence[str]
    colours: Sequence[str]
    problems: list[RecoveryProblem] = field(default_factory=list)
    complete: bool = True
    #: (kind, name) → the first position and the number of occurrences.
    unknown: dict[tuple[str, str], list[int]] = field(default_factory=dict)
    broker_ids: Mapping[str, int] = field(init=False)
    colour_ids: Mapping[str, int] = field(init=False)

    def __post_init__(self) -> None:
        self.broker_ids = {name: index for index, name in enumerate(self.brokers)}
        self.colour_ids = {name: index for index, name in enumerate(self.colours)}

    def brokers_in(self, column: str) -> Mapping[str, int]:
        """Return the names that a column of brokers may hold. `DEFAULT` has the index after the last broker."""
        return {DEFAULT: len(self.brokers), **self.broker_ids} if column == "to" else self.broker_ids

    def miss(self, what: str, name: str, position: int, times: int = 1) -> None:
        """Record an unknown broker or colour, or an empty cell if `what` is ``field``."""
        self.complete = False
        seen = self.unknown.setdefault((what, name), [position, 0])
        seen[1] += times

    def found(self, unit: str) -> list[RecoveryProblem]:
        """Return all problems, sorted by position."""
        hints = 0
        for (kind, name), (position, places) in self.unknown.items():
            hint = ""
            if kind in ("broker", "colour") and hints < _MAX_HINTS:
                hint = did_you_mean(name, self.broker_ids if kind == "broker" else self.colour_ids)
                hints += 1
            if kind == "broker":
                code, message = "MOM104", phrase("undeclared-broker", name=name, hint=hint)
                help_ = _NO_PATTERNS if "*" in name else name_help(hint, "declare it under `brokers:`")
            elif kind == "colour":
                code, message = "MOM102", phrase("undeclared-colour", name=name, hint=hint)
                help_ = name_help(hint, "declare it under `failures.colours`")
            else:
                code, message, help_ = "MOM102", phrase("empty-cell", unit=unit, name=name), "fill in the value"
            self.problems.append(RecoveryProblem(code, message, help_, position, places))
        return sorted(self.problems, key=lambda problem: (problem.position or 0, problem.code, problem.message))


def both_given(position: int) -> RecoveryProblem:
    """Return the problem of a row that fills both ``colours`` and ``except``."""
    return RecoveryProblem(
        "MOM102",
        phrase("colours-and-except"),
        "keep one: the failure scenarios in which the row is used, or those in which it is not",
        position,
    )


def check_columns(found: Sequence[str], position: int | None) -> None:
    """Raise `Unreadable` if the header `found` has an unknown version, lacks a column, or has a known one twice."""
    for name in found:
        if name.startswith(VERSION_PREFIX) and name != VERSION_COLUMN:
            version = name.removeprefix(VERSION_PREFIX)
            raise Unreadable(phrase("unknown-table-version", version=version), "upgrade momlint", position)
    lacking = [name for name in COLUMNS if name not in found]
    # A file that uses `except` in every row needs no `colours` column.
    if lacking == ["colours"] and EXCEPT in found:
        lacking = []
    if lacking:
        have = ", ".join(f"`{name}`" for name in found) or "none"
        lacks = ", ".join(f"`{name}`" for name in lacking)
        raise Unreadable(
            phrase("missing-columns", lacks=lacks, have=have),
            "the columns are broker, to, via, colours and, optionally, except",
            position,
        )
    for name in (*COLUMNS, EXCEPT):
        if found.count(name) > 1:
            raise Unreadable(phrase("duplicate-column", name=name), "keep one of them", position)
