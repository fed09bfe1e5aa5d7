"""Presents Parquet files or a DataFrame as a table. It reads only the columns that the topology uses.

Neither has lines, so each file gets a text for excerpts. Line 2 shows row 2, as in ``name=orders, source=dc01``. The
rows of a DataFrame have no number, so each is a file of its own, such as ``registry.topics[name=orders, source=dc01]``.

The *position* of a Parquet row has the number of its file, above `ROW_BITS` bits for its index in that file.

A folder has the parts that Spark would read, whatever their names. A folder of which Spark would omit a part is
refused. So is one with the log of a table format such as Delta, because its files include deleted or uncommitted rows.
"""

from __future__ import annotations

import os
import posixpath
from abc import ABC, abstractmethod
from bisect import bisect_left
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from decimal import Decimal
from functools import cached_property, partial
from itertools import compress
from typing import Any, Final, NamedTuple
from urllib.parse import unquote

from momlint.base.access import MAX_LOOKED_AT, Access, Refused
from momlint.base.phrasing import phrase
from momlint.base.snapshots import absolute_path, through_snapshot
from momlint.base.table_limit import MAX_ROWS
from momlint.findings import Position, Span
from momlint.findings.masking.text import find_secrets, mask
from momlint.source.csv_text import column_key
from momlint.source.decoding import Text
from momlint.source.tables import FileTable, RowBatch

#: A file has room for more rows than any table may have.
ROW_BITS: Final = 24
_BATCH_ROWS: Final = 50_000
_SEPARATOR: Final = ", "

#: The folder in which Spark and Hive put the rows without a value in a partition column.
_NULL_PARTITION: Final = "__HIVE_DEFAULT_PARTITION__"
#: The folder with the log of each table format, and the noun for such a table. Iceberg's lies beside ``data``.
LOG_FOLDERS: Final = {
    "_delta_log": "a Delta table",
    ".hoodie": "a Hudi table",
    "_spark_metadata": "the output of a streaming query",
    "metadata": "an Iceberg table",
}
_ICEBERG_LOG: Final = "metadata"


class Columns(NamedTuple):
    """A table without its rows. `file` is its path in ``for_each``, and `headings` are its used columns.

    It has either some `parts`, or the name of the `frame` that replaces the file.
    """

    file: str
    headings: Sequence[str]
    unused: Sequence[str]
    parts: Sequence[str] = ()
    frame: str | None = None
    #: The `column_key` of each owner and description. The name of a frame's row omits them, so an edit keeps it.
    notes: frozenset[str] = frozenset()

    def stored(self) -> list[str]:
        """Return the used columns that do not come from the names of folders."""
        partition = partition_of(self.file, self.parts[0]) if self.parts else {}
        return [heading for heading in self.headings if heading not in partition]


class ColumnReader(ABC):
    """Reads the used `columns` of a table. Any method may raise `OSError` or `InvalidParquet`."""

    columns: Columns

    @abstractmethod
    def count(self) -> int:
        """Return the number of rows, without reading them."""

    @abstractmethod
    def batches(self, only: Collection[int] | None = None) -> Iterator[RowBatch]:
        """Yield the rows that have a used cell: all of them, or `only` those at some positions."""

    def table(self, only: Collection[int] | None = None) -> ParquetTable:
        """Return the table with all rows, or `only` those at some positions."""
        positions: list[int] = []
        rows: list[Sequence[str]] = []
        for batch in self.batches(only):
            positions += batch.positions
            rows += zip(*batch.columns, strict=True)
        return ParquetTable(self.columns, positions, rows)


class GivenTable(ColumnReader):
    """The used `columns` of a DataFrame. Its `rows` are None if they are more than the loader takes.

    The rows are sorted, so that a shuffle changes no report.
    """

    def __init__(self, columns: Columns, rows: Collection[Sequence[str]] | None) -> None:
        self.columns = columns
        self.rows = None if rows is None else sorted(map(tuple, rows))

    def count(self) -> int:
        """Return the number of rows. Without them, return the least number that is too large."""
        return MAX_ROWS + 1 if self.rows is None else len(self.rows)

    def batches(self, only: Collection[int] | None = None) -> Iterator[RowBatch]:
        """Yield the rows in one batch."""
        assert self.rows is not None
        positions = range(len(self.rows)) if only is None else sorted(only)
        if positions:
            yield RowBatch(positions, [*zip(*map(self.rows.__getitem__, positions), strict=True)])


def columns_of(file: str, names: Sequence[str], wanted: Collection[str], parts: Sequence[str] = ()) -> Columns:
    """Divide the `names` of a schema, and those of any partitions, into used and unused. Raise `InvalidParquet`."""
    partition = partition_of(file, parts[0]) if parts else {}
    names = [*names, *(name for name in partition if name not in names)]
    keys = set(map(column_key, wanted))
    headings = [name for name in names if column_key(name) in keys]
    for heading in headings:
        if headings.count(heading) > 1:
            raise InvalidParquet(phrase("column-twice", name=heading), "rename one of the columns")
    return Columns(file, headings, [name for name in names if name not in headings], parts)


def batch_of(columns: Columns, positions: Sequence[int], stored: Sequence[Any]) -> RowBatch:
    """Return the rows at some positions that have a used cell. `stored` has an Arrow array for each stored column."""
    texts = dict(zip(columns.stored(), stored, strict=True))
    for heading, array in texts.items():
        texts[heading] = _texts_of(array, columns.frame or columns.file, heading)
    if len(texts) < len(columns.headings):
        numbers = [position >> ROW_BITS for position in positions]
        partitions = {number: partition_of(columns.file, columns.parts[number]) for number in set(numbers)}
        for heading in set(columns.headings) - texts.keys():
            texts[heading] = [partitions[number][heading] for number in numbers]
    cells = [texts[heading] for heading in columns.headings]
    if any(map(all, cells)):
        return RowBatch(positions, cells)
    has_cell = [*map(any, zip(*cells, strict=True))]
    return RowBatch([*compress(positions, has_cell)], [[*compress(column, has_cell)] for column in cells])


def _texts_of(array: Any, table: str, heading: str) -> list[str]:
    """Return the values of an Arrow array as a CSV file would have them."""
    import pyarrow

    if pyarrow.types.is_dictionary(array.type):
        array = array.dictionary_decode()
    if pyarrow.types.is_string(array.type) or pyarrow.types.is_large_string(array.type):
        # This is many times faster than a call for each value.
        strings = array.to_numpy(zero_copy_only=False).tolist()
        return [text.strip() if text else "" for text in strings]
    if pyarrow.types.is_float32(array.type):
        array = array.cast(pyarrow.string()).cast(pyarrow.float64())  # 0.1 would become 0.10000000149011612.
    try:
        return [_cell(value, table, heading) for value in array.to_pylist()]
    except (ValueError, OverflowError) as error:
        message = phrase("unreadable-column", file=table, name=heading)
        raise InvalidParquet(message, "export a column of texts, numbers or lists") from error


def _cell(value: object, table: str, heading: str) -> str:
    """Return a value as a CSV file would have it. A list column becomes a list of brokers."""
    if isinstance(value, str):
        return value.strip()
    if value is None:
        return ""
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, float):
        return "" if value != value else str(value).removesuffix(".0")  # noqa: PLR0124  pandas writes NaN for no value.
    if isinstance(value, Decimal):  # A database pads a number with zeros.
        digits = f"{value:f}"
        return digits.rstrip("0").removesuffix(".") if "." in digits else digits
    if isinstance(value, bytes):
        return value.decode().strip()
    if isinstance(value, list):
        return _SEPARATOR.join(filter(None, (_cell(item, table, heading) for item in value)))
    if isinstance(value, dict | tuple):
        message = phrase("nested-column", file=table, name=heading)
        raise InvalidParquet(message, "export a column of texts, numbers or lists")
    return str(value)


class ParquetReader(ColumnReader):
    """Reads the `wanted` columns of a file or folder. `counts` has the number of rows in each part."""

    def __init__(self, path: str, wanted: Collection[str], access: Access) -> None:
        self._access = access
        parts = parquet_files(path, access)
        self.counts: list[int] = []
        for file in parts:
            parquet = self._open(file)
            self.counts.append(parquet.metadata.num_rows)
            own = columns_of(path, parquet.schema_arrow.names, wanted, parts)
            if file == parts[0]:
                self.columns = own
            for heading in sorted(set(own.headings).symmetric_difference(self.columns.headings)):
                message = phrase(
                    "part-without-column", file=parts[0] if heading in own.headings else file, name=heading
                )
                raise InvalidParquet(message, "give all files of the folder the same columns")

    def count(self) -> int:
        """Return the number of rows that the files state."""
        return sum(self.counts)

    def batches(self, only: Collection[int] | None = None) -> Iterator[RowBatch]:
        """Yield the rows of each file in turn."""
        wanted, stored = sorted(only or ()), self.columns.stored()
        for number, file in enumerate(self.columns.parts):
            start = number << ROW_BITS
            if only is not None and bisect_left(wanted, start) == bisect_left(wanted, start + self.counts[number]):
                continue
            with _reading(file):
                for whole in self._open(file).iter_batches(_BATCH_ROWS, columns=stored, use_threads=False):
                    batch, end = whole, start + whole.num_rows
                    positions: Sequence[int] = range(start, end)
                    if only is not None:
                        positions = wanted[bisect_left(wanted, start) : bisect_left(wanted, end)]
                    if positions and stored and only is not None:
                        batch = whole.take([position - start for position in positions])
                    if positions:
                        yield batch_of(self.columns, positions, [batch[heading] for heading in stored])
                    start = end

    def _open(self, file: str) -> Any:
        try:
            import pyarrow
            import pyarrow.parquet
        except ImportError as error:
            raise InvalidParquet(phrase("table-needs-parquet"), "run `pip install 'momlint[parquet]'`") from error
        data = self._access.read(file)
        with _reading(file):
            return pyarrow.parquet.ParquetFile(pyarrow.BufferReader(data))


@contextmanager
def _reading(file: str) -> Iterator[None]:
    """Raise `InvalidParquet` if pyarrow fails in the block."""
    import pyarrow

    try:
        yield
    except (pyarrow.ArrowException, OSError, ValueError) as error:
        help_ = "export the table again; in its folder, start the name of any other file with `_`"
        raise InvalidParquet(phrase("damaged-parquet-table", file=file), help_) from error


class ParquetTable(FileTable):
    """The `rows` at some `positions` of a table. They have a cell for each used column."""

    is_text = False

    def __init__(self, columns: Columns, positions: Sequence[int], rows: Sequence[Sequence[str]]) -> None:
        super().__init__()
        self.columns = columns
        self.file, self.headings, self.unused_headings = columns.file, columns.headings, columns.unused
        self.positions, self.rows = [*positions], [*map(list, rows)]
        self.frame = columns.frame

    @cached_property
    def _is_secret(self) -> list[bool]:
        return [bool(find_secrets(f"{column_key(heading)}=s3cr3t-1")) for heading in self.headings]

    def copy(self) -> ParquetTable:
        """Return a table with the same rows, which a loader may change."""
        return ParquetTable(self.columns, self.positions, self.rows)

    @cached_property
    def _locations(self) -> dict[int, tuple[str, int]]:
        """The file and line at each position. They stay the same if a cell is emptied later."""
        if self.frame is None:
            return {position: location_at(self.columns, position) for position in self.positions}
        locations = {}
        is_naming = [column_key(heading) not in self.columns.notes for heading in self.headings]
        for number, position in enumerate(self.positions):
            locations[position] = f"{self.frame}[{mask(_SEPARATOR.join(compress(self._shown(number), is_naming)))}]", 1
        return locations

    def line_of(self, row: int) -> tuple[str, int]:
        """Return the part and the number of a row, or the name of a DataFrame's row."""
        return self._locations[self.positions[row]]

    def span(self, row: int, column: int | None = None) -> Span:
        """Return the location of a row or cell in the text of its file."""
        shown, (_, line) = self._shown(row), self.line_of(row)
        if column is None:
            return Span(Position(line, 1), Position(line, 1 + len(_SEPARATOR.join(shown))))
        start = 1 + sum(len(text) + len(_SEPARATOR) for text in shown[:column])
        return Span(Position(line, start), Position(line, start + len(shown[column])))

    def texts(self) -> dict[str, str]:
        """Return the text of each file. The rows that the table lacks are empty lines."""
        pieces: dict[str, list[str]] = {}
        last_lines: dict[str, int] = {}
        for number in range(len(self.rows)):
            file, line = self.line_of(number)
            if last_lines.get(file) != line:  # A DataFrame may repeat a row.
                line_breaks = "\n" * (line - last_lines.get(file, 1))
                pieces.setdefault(file, []).append(line_breaks + _SEPARATOR.join(self._shown(number)))
                last_lines[file] = line
        return {file: "".join(own) for file, own in pieces.items()}

    def lines(self) -> dict[str, Sequence[str]]:
        """Return the lines of the `texts`."""
        return {file: Text(text).lines for file, text in self.texts().items()}

    def _shown(self, row: int) -> list[str]:
        shown = []
        for heading, cell, is_secret in zip(self.headings, self.rows[row], self._is_secret, strict=True):
            shown.append(" ".join(f"{heading}={'*' * len(cell) if is_secret else cell}".split()))
        return shown


def location_at(columns: Columns, position: int) -> tuple[str, int]:
    """Return the part and the 1-based number of a Parquet row."""
    number, index = divmod(position, 1 << ROW_BITS)
    return columns.parts[number], index + 1


class InvalidParquet(Exception):
    """A file or folder cannot be read as a table."""

    def __init__(self, message: str, help_: str) -> None:
        super().__init__(message, help_)
        self.message, self.help = message, help_


def is_parquet(name: str) -> bool:
    """Return whether a ``for_each`` names a Parquet file, or a folder of them."""
    return name.lower().endswith((".parquet", "/"))


def parquet_files(path: str, access: Access) -> list[str]:
    """Return a file, or the parts of a folder in order. Raise `OSError` or `InvalidParquet`.

    It lists the files as Spark does, and refuses a folder whose files are not simply its rows::

        topics/_SUCCESS                      hidden, because it starts with `_`
        topics/level=gold/000000_0           a part, whatever its name
        topics/_delta_log/                   a log, which says that some parts are outdated
    """
    access.check(path.rstrip("/") or path)
    log, files = through_snapshot(("parts", path), partial(_listing, path, access))
    return checked_parts(path, files, log)


def _listing(path: str, access: Access) -> tuple[str | None, list[str]]:
    folder = path.rstrip("/")
    log = log_around(absolute_path(folder), _first_log_on_disk)
    if not os.path.isdir(folder):
        return log, [] if path.endswith("/") else [path]
    return log, [] if log else sorted(_files_below(folder, access))


def _first_log_on_disk(folder: str, patterns: Sequence[str]) -> str | None:
    for pattern in patterns:
        name, _, inner = pattern.partition("/")
        log = os.path.join(folder, name)
        if os.path.isdir(log) and (not inner or any(file.endswith(inner[1:]) for file in os.listdir(log))):
            return name
    return None


def log_around(table: str, first_log: Callable[[str, Sequence[str]], str | None]) -> str | None:
    """Return the key of `LOG_FOLDERS` that applies to a file or folder, which may be only a partition of a table.

    `first_log` returns the name of the log that a folder has, if one of some patterns matches.
    """
    patterns = [f"{name}/*.metadata.json" if name == _ICEBERG_LOG else name for name in LOG_FOLDERS]
    folder = table.replace(os.sep, "/")
    while True:
        if log := first_log(folder, patterns):
            return log
        folder, name = posixpath.split(folder)
        if not ("=" in name or name == "data" or name.endswith(".parquet")):
            return None


def _is_hidden(name: str) -> bool:
    return name.startswith(".") or (name.startswith("_") and "=" not in name) or name.endswith("._COPYING_")


def _files_below(top: str, access: Access) -> Iterator[str]:
    """Yield the files that are neither hidden nor empty. Follow symbolic links within the root."""
    folders, looked_at = [top], 0
    for folder in folders:
        access.check(folder)
        with os.scandir(folder) as entries:
            for entry in entries:
                looked_at += 1
                if looked_at > MAX_LOOKED_AT:
                    raise Refused(phrase("include-search-limit", limit=MAX_LOOKED_AT), "write fewer, larger files")
                path = f"{folder}/{entry.name}"
                if _is_hidden(entry.name):
                    continue
                if entry.is_dir():
                    folders.append(path)
                # Some stores mark a folder with an empty file. An empty `.parquet` file is a failed export.
                elif entry.stat().st_size or is_parquet(path):
                    yield path


def checked_parts(path: str, files: Sequence[str], log: str | None) -> list[str]:
    """Return the `files` of a table in order. Raise `InvalidParquet` if it has a `log`, or if Spark would omit some."""
    if log is not None:
        help_ = "let Spark read it: pass `--table` with its name in the catalogue, or a DataFrame to `momlint.check`"
        raise InvalidParquet(phrase("table-with-log", file=path, kind=LOG_FOLDERS[log]), help_)
    if not files:
        raise InvalidParquet(phrase("folder-without-parquet", file=path), "name a folder with Parquet files")
    parts = sorted(files)
    columns = [*partition_of(path, parts[0])]
    for file in parts:
        if not all("=" in folder for folder in _folders_between(path, file)):
            help_ = (
                "move it into the table's folder, or out of it; a subfolder must be a partition such as `level=gold`"
            )
            raise InvalidParquet(phrase("part-in-subfolder", file=file), help_)
        if [*partition_of(path, file)] != columns:
            message = phrase("parts-with-other-partitions", file=file, other=parts[0])
            raise InvalidParquet(message, "export the table again, into an empty folder")
    return parts


def _folders_between(path: str, file: str) -> list[str]:
    return file.removeprefix(path.rstrip("/")).split("/")[1:-1]


def partition_of(path: str, file: str) -> dict[str, str]:
    """Return the cells that the folders of a `file` give its rows, such as ``level=gold``. `path` is its table."""
    values = {}
    for folder in _folders_between(path, file):
        name, _, value = folder.partition("=")
        values[unquote(name)] = "" if value == _NULL_PARTITION else unquote(value).strip()
    return values
