"""Presents a Parquet file, or a folder of them, as a table. It reads only the columns that the topology uses.

Parquet has no lines, so each file gets a text for excerpts. Line 2 shows row 2, as in ``name=orders, source=dc01``.
"""

from __future__ import annotations

import posixpath
from collections.abc import Collection, Iterator, Sequence
from typing import Any, NamedTuple
from urllib.parse import unquote

from momlint.base.access import Access
from momlint.base.phrasing import phrase
from momlint.findings import Position, Span
from momlint.findings.masking.text import find_secrets
from momlint.source.csv_text import column_key
from momlint.source.decoding import Text
from momlint.source.tables import Table

_BATCH_ROWS = 50_000
#: The folder in which Spark and Hive put the rows without a value in a partition column.
_NULL_PARTITION = "__HIVE_DEFAULT_PARTITION__"
_SEPARATOR = ", "


class InvalidParquet(Exception):
    """A file cannot be read as a table."""

    def __init__(self, message: str, help_: str) -> None:
        super().__init__(message)
        self.message, self.help = message, help_


class ParquetRow(NamedTuple):
    """The used `cells` of the row with a 1-based `number` in its `file`."""

    file: str
    number: int
    cells: Sequence[str]


def is_parquet(name: str) -> bool:
    """Return whether a ``for_each`` names a Parquet file, or a folder of them."""
    return name.lower().endswith((".parquet", "/"))


class ParquetReader:
    """Reads the `wanted` columns. A folder such as ``level=gold`` gives its rows a column, as in Spark.

    `headings` are the used columns. Raise `OSError` or `InvalidParquet`.
    """

    def __init__(self, path: str, wanted: Collection[str], access: Access) -> None:
        self._folder = path.rstrip("/")
        self._access = access
        self.files = parquet_files(path, access)
        if not self.files:
            raise InvalidParquet(phrase("folder-without-parquet", file=path), "name a folder with `.parquet` files")
        first = self.files[0]
        self._all_headings = [*dict.fromkeys([*self._open(first).schema_arrow.names, *self._partition(first)])]
        keys = set(map(column_key, wanted))
        self.headings = [heading for heading in self._all_headings if column_key(heading) in keys]

    def count(self) -> int:
        """Return the number of rows, without reading them."""
        return sum(self._open(file).metadata.num_rows for file in self.files)

    def rows(self) -> Iterator[ParquetRow]:
        """Yield the rows that have a used cell."""
        for file in self.files:
            for number, cells in enumerate(self._cells(file), 1):
                if any(cells):
                    yield ParquetRow(file, number, cells)

    def table(self, path: str, rows: Sequence[ParquetRow]) -> ParquetTable:
        """Return a table with some of the rows."""
        unused = [heading for heading in self._all_headings if heading not in self.headings]
        return ParquetTable(path, self.headings, unused, rows)

    def _cells(self, file: str) -> Iterator[tuple[str, ...]]:
        import pyarrow

        parquet, partition = self._open(file), self._partition(file)
        stored = [heading for heading in self.headings if heading not in partition]
        for heading in stored:
            if heading not in parquet.schema_arrow.names:
                message = phrase("part-without-column", file=file, name=heading)
                raise InvalidParquet(message, "give all files of the folder the same columns")
        try:
            for batch in parquet.iter_batches(_BATCH_ROWS, columns=stored, use_threads=False):
                columns = []
                for heading in self.headings:
                    if heading in partition:
                        columns.append([partition[heading]] * batch.num_rows)
                    else:
                        columns.append([_cell(value, file, heading) for value in batch[heading].to_pylist()])
                yield from zip(*columns, strict=True)
        except (pyarrow.ArrowException, OSError, ValueError, OverflowError) as error:
            raise _damaged(file) from error

    def _open(self, file: str) -> Any:
        try:
            import pyarrow
            import pyarrow.parquet
        except ImportError as error:
            raise InvalidParquet(phrase("table-needs-parquet"), "run `pip install 'momlint[parquet]'`") from error
        data = self._access.read(file)
        try:
            return pyarrow.parquet.ParquetFile(pyarrow.BufferReader(data))
        except (pyarrow.ArrowException, OSError, ValueError) as error:
            raise _damaged(file) from error

    def _partition(self, file: str) -> dict[str, str]:
        values = {}
        for folder in posixpath.dirname(file.removeprefix(self._folder)).split("/"):
            name, is_partition, value = folder.partition("=")
            if is_partition:
                values[unquote(name)] = "" if value == _NULL_PARTITION else unquote(value).strip()
        return values


def parquet_files(path: str, access: Access) -> list[str]:
    """Return a file, or the files of a folder. Spark's markers and unfinished files start with ``_`` or a dot."""
    folder = path.rstrip("/")
    files = []
    for file in access.find(f"{folder}/**/*.parquet"):
        if "/_" not in file.removeprefix(folder):
            files.append(file)
    return files if files or path.endswith("/") else [path]


def _damaged(file: str) -> InvalidParquet:
    return InvalidParquet(phrase("damaged-parquet-table", file=file), "export the table again")


def _cell(value: object, file: str, heading: str) -> str:
    """Return a value as a CSV file would have it. A list column becomes a list of brokers."""
    if isinstance(value, str):
        return value.strip()
    if value is None:
        return ""
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, float):
        return "" if value != value else str(value).removesuffix(".0")  # noqa: PLR0124  pandas writes NaN for no value.
    if isinstance(value, bytes):
        return value.decode().strip()
    if isinstance(value, list):
        return _SEPARATOR.join(filter(None, (_cell(item, file, heading) for item in value)))
    if isinstance(value, dict | tuple):
        message = phrase("nested-column", file=file, name=heading)
        raise InvalidParquet(message, "export a column of texts, numbers or lists")
    return str(value)


class ParquetTable(Table):
    """Some `rows` of the file or folder `file`. They have a cell for each used column."""

    rows: list[Sequence[str]]

    def __init__(self, file: str, headings: Sequence[str], unused: Sequence[str], rows: Sequence[ParquetRow]) -> None:
        self.file = file
        self.headings = headings
        self.unused_headings = unused
        self.rows = [row.cells for row in rows]
        self.located_rows = rows
        self._is_secret = [bool(find_secrets(f"{column_key(heading)}=s3cr3t-1")) for heading in headings]

    def locate(self, row: int, column: int | None = None) -> tuple[str, Span]:
        """Return the file of a row, which is a part of the table if that is a folder, and the span in it."""
        return self.located_rows[row].file, self.span(row, column)

    def span(self, row: int, column: int | None = None) -> Span:
        """Return the location of a row or cell in the text of its file."""
        shown, line = self._shown(row), self.located_rows[row].number
        if column is None:
            return Span(Position(line, 1), Position(line, 1 + len(_SEPARATOR.join(shown))))
        start = 1 + sum(len(text) + len(_SEPARATOR) for text in shown[:column])
        return Span(Position(line, start), Position(line, start + len(shown[column])))

    def texts(self) -> dict[str, str]:
        """Return the text of each file. The rows that the table lacks are empty lines."""
        pieces: dict[str, list[str]] = {}
        last_lines: dict[str, int] = {}
        for number, row in enumerate(self.located_rows):
            line_breaks = "\n" * (row.number - last_lines.get(row.file, 1))
            pieces.setdefault(row.file, []).append(line_breaks + _SEPARATOR.join(self._shown(number)))
            last_lines[row.file] = row.number
        return {file: "".join(own) for file, own in pieces.items()}

    def lines(self) -> dict[str, Sequence[str]]:
        """Return the lines of the `texts`."""
        return {file: Text(text).lines for file, text in self.texts().items()}

    def _shown(self, row: int) -> list[str]:
        shown = []
        for heading, cell, is_secret in zip(self.headings, self.rows[row], self._is_secret, strict=True):
            shown.append(" ".join(f"{heading}={'*' * len(cell) if is_secret else cell}".split()))
        return shown

    def columns_named(self, name: str) -> list[int]:
        """Return the columns with exactly this name, or else those that differ only in case and punctuation."""
        return super().columns_named(name) or self.columns_like(name)
