"""Reads recovery tables from local Parquet files, or from data that Spark has fetched.

Some corrupt footers make pyarrow abort the process, because its `ColumnChunkMetaData` throws an uncaught exception. So
`group_sizes` first reads the row and value counts itself. The footer is a structure in Thrift's compact protocol, of
which it decodes only the fields that it needs.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from io import BufferedReader
from itertools import chain, groupby
from operator import attrgetter
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.base.access import open_regular
from momlint.base.phrasing import phrase
from momlint.model.recovery.columns import (
    COLUMNS,
    EXCEPT,
    INSTALL,
    TableNames,
    Unreadable,
    both_given,
    check_columns,
    why_no_parquet,
)
from momlint.model.routed.excerpt import RowGroup
from momlint.model.routed.recovery_tables import RouteBatch, tidy
from momlint.source.quoting import split_names

#: Rows per file and values per row group that are always accepted. A large topology raises these limits.
FEW_ROWS = 1_000_000
FEW_VALUES = 10_000_000
MAX_VALUES = 200_000_000
_WRITE_AGAIN = "regenerate the file with `momlint plan --output`"
#: The Parquet file extensions.
_PARQUET = (".parquet", ".pq")

_MAGIC = b"PAR1"
#: The maximum footer size in bytes.
_MAX_BYTES = 64_000_000
#: The maximum nesting of structures, about twice what Parquet uses.
_MAX_DEPTH = 16

# Types of fields in the compact protocol.
_STOP, _TRUE, _FALSE, _BYTE, _I16, _I32, _I64, _DOUBLE, _BINARY, _LIST, _SET, _MAP, _STRUCT = range(13)
_NUMBERS = (_I16, _I32, _I64)
# Field ids from parquet.thrift.
_FILE_ROW_GROUPS, _GROUP_COLUMNS, _GROUP_ROWS, _CHUNK_META, _META_PATH, _META_VALUES = 4, 1, 3, 3, 3, 5


class Fetched(NamedTuple):
    """The result of reading a remote table: its rows in order as an Arrow stream (`data`), or an error (`fault`)."""

    data: bytes
    fault: str = ""


def read_parquet(path: str, names: TableNames) -> Iterator[RouteBatch]:
    """Yield the rows of a Parquet file, or of every file in a folder that Spark wrote, in name order.

    Raise `Unreadable` if a file is invalid or pyarrow is missing.
    """
    before = 0
    for file in _files_of(path):
        with _row_groups(file, names) as (count, read):
            for group in map(read, range(count)):
                yield _parquet_part(group, before, names)
                before += group.num_rows


def pieces_of(path: str, names: TableNames) -> list[RowGroup]:
    """List the row groups of a Parquet table. This reads only the destinations, and raises as `read_parquet` does."""
    pieces: list[RowGroup] = []
    before = 0
    for file in _files_of(path):
        with _row_groups(file, names, ("to",)) as (count, read):
            for group in range(count):
                dests = _broker_ids(read(group), "to", before, names)
                lowest, highest = (int(dests.min()), int(dests.max())) if dests.size else (0, 0)
                if highest == len(names.brokers):  # A default route leads to every broker.
                    lowest, highest = 0, highest - 1
                pieces.append(RowGroup(file, group, before, rows=dests.size, lowest=lowest, highest=highest))
                before += dests.size
    return pieces


def read_held(pieces: Sequence[RowGroup], held: NDArray[np.bool_], names: TableNames) -> Iterator[RouteBatch]:
    """Yield the default routes and those to `held` (bool[N]), with their positions in the whole table."""
    is_wanted = np.append(held, True)
    needed = (piece for piece in pieces if held[piece.lowest : piece.highest + 1].any())
    for file, in_file in groupby(needed, attrgetter("file")):
        with _row_groups(file, names) as (_, read):
            for piece in in_file:
                group = read(piece.group)
                kept = is_wanted[_broker_ids(group, "to", piece.before, names)]
                rows = _parquet_part(group if kept.all() else group.filter(kept), 0, names)
                yield rows._replace(
                    position=(piece.before + 1 + np.flatnonzero(kept)[rows.position - 1]).astype(np.int32)
                )


def _files_of(path: str) -> list[str]:
    reason = why_no_parquet()
    if reason is not None:
        raise Unreadable(phrase("unreadable-file", file=path, why=reason), INSTALL)
    if not os.path.isdir(path):
        return [path]
    files = sorted(name for name in os.listdir(path) if name.endswith(_PARQUET) and name[0] not in "._")
    if not files:
        raise Unreadable(phrase("no-parquet-files", path=path), "`momlint plan --spark --output` writes them")
    return [os.path.join(path, name) for name in files]


@contextmanager
def _row_groups(
    path: str, names: TableNames, only: Sequence[str] | None = None
) -> Iterator[tuple[int, Callable[[int], Any]]]:
    """Open a file, and yield the number of its row groups and a function that reads one. `only` selects columns."""
    import pyarrow as pa
    import pyarrow.parquet as pq

    try:
        with open_regular(path) as stream:
            # Check the footer first, because a corrupt one can make pyarrow abort the process.
            groups = group_sizes(stream)
            file = pq.ParquetFile(stream)
            columns = list(file.schema_arrow.names)
            check_columns(columns, None)
            wanted = [name for name in (*COLUMNS, EXCEPT) if name in columns]
            # Keep string columns dictionary-encoded, because only their indices are needed.
            texts = [
                leaf.path
                for leaf in (file.schema.column(index) for index in range(len(file.schema)))
                if leaf.path.partition(".")[0] in wanted and leaf.physical_type == "BYTE_ARRAY"
            ]
            _check_size(groups, file.metadata.num_rows, wanted, names, path)
            by_dictionary = pq.ParquetFile(stream, read_dictionary=texts)

            def read(group: int) -> Any:
                try:
                    piece = by_dictionary.read_row_group(group, columns=only or wanted)
                except pa.ArrowNotImplementedError:
                    # A list column has several dictionaries, or pages that fell back to plain encoding.
                    piece = file.read_row_group(group, columns=only or wanted)
                declared = groups[group].rows
                if piece.num_rows != declared:
                    raise Unreadable(
                        phrase("row-count-differs", path=path, declared=declared, rows=piece.num_rows), _WRITE_AGAIN
                    )
                return piece

            yield file.num_row_groups, read
    except NoFooterError as error:
        raise Unreadable(phrase("invalid-parquet", path=path, why=error), _WRITE_AGAIN) from error
    except UnicodeDecodeError as error:
        raise Unreadable(phrase("text-not-utf8", path=path), "write its names as UTF-8") from error
    except (pa.ArrowException, IndexError, OverflowError) as error:
        # Arrow does not reliably detect an index that is outside its dictionary.
        reason = str(error).splitlines()[0] if str(error) else type(error).__name__
        raise Unreadable(phrase("invalid-parquet", path=path, why=reason)) from error


def _check_size(
    groups: Sequence[GroupSize], declared: int, wanted: Sequence[str], names: TableNames, path: str
) -> None:
    """Raise `Unreadable` if the file declares too many rows or values. A few bytes can expand to millions of rows.

    `declared` is the row count in the file's metadata.
    """
    n, colours = len(names.brokers), max(len(names.colours), 1)
    rows = sum(group.rows for group in groups)
    if rows > max(FEW_ROWS, n * n * colours):
        raise Unreadable(
            phrase("too-many-rows", path=path, rows=rows, brokers=n, colours=colours),
            f"remove rows that repeat others; up to {FEW_ROWS:,} rows are always read",
        )
    if rows != declared:
        raise Unreadable(phrase("row-groups-differ", path=path, declared=declared, rows=rows), _WRITE_AGAIN)
    for group in groups:
        values = sum(count for field, count in group.values if field in wanted)
        most = max(FEW_VALUES, 4 * group.rows, group.rows * (3 + 2 * colours))
        if values > min(most, MAX_VALUES):
            raise Unreadable(
                phrase("row-group-too-large", path=path, values=values),
                "write it in smaller row groups, and remove repeated failure scenarios",
            )


def read_stream(address: str, fetched: Fetched | None, names: TableNames) -> Iterator[RouteBatch]:
    """Yield the rows of a remote table that Spark has fetched. Raise `Unreadable` if it could not be fetched."""
    if fetched is None:
        raise Unreadable(phrase("remote-table", address=address), "check it with `--spark`, or use a local file")
    if fetched.fault:
        raise Unreadable(
            phrase("unreadable-file", file=address, why=fetched.fault), "Spark must reach it, and it must be Parquet"
        )
    # The extra for Spark has pyarrow. An installation without it must get the errors above.
    import pyarrow as pa

    before = 0
    with pa.ipc.open_stream(fetched.data) as stream:
        check_columns(list(stream.schema.names), None)
        for batch in stream:
            yield _parquet_part(pa.Table.from_batches([batch]), before, names)
            before += batch.num_rows


def _parquet_part(piece: Any, before: int, names: TableNames) -> RouteBatch:
    """Convert an Arrow table to rows. `before` counts the earlier rows, so that positions refer to the whole table."""
    rows = piece.num_rows
    listing = _sets(piece, "colours", before, names)
    excepting = _sets(piece, EXCEPT, before, names)
    # A row uses `except` if that is not null and `colours` is empty. Filling both is an error.
    filled = listing.given & (listing.lengths > 0)
    for index in np.flatnonzero(filled & excepting.given).tolist():
        names.problems.append(both_given(before + 1 + index))
        names.complete = False
    inverted = excepting.given & ~filled
    lengths = np.where(inverted, excepting.lengths, listing.lengths)
    if inverted.any():
        listed = np.empty(int(lengths.sum()), np.int32)
        is_exception = np.repeat(inverted, lengths)
        listed[is_exception] = excepting.listed[np.repeat(inverted, excepting.lengths)]
        listed[~is_exception] = listing.listed[np.repeat(~inverted, listing.lengths)]
    else:
        listed = listing.listed
    return tidy(
        colours=len(names.colours),
        broker=_broker_ids(piece, "broker", before, names),
        to=_broker_ids(piece, "to", before, names),
        via=_broker_ids(piece, "via", before, names),
        inverted=inverted,
        lengths=lengths,
        listed=listed,
        position=np.arange(before + 1, before + 1 + rows, dtype=np.int32),
    )


class _Sets(NamedTuple):
    """A Parquet column that lists the colours of each route. `given` is False where it is null."""

    given: NDArray[np.bool_]
    lengths: NDArray[np.int64]
    listed: NDArray[np.int32]


def _sets(piece: Any, column: str, before: int, names: TableNames) -> _Sets:
    """Read a column of colour lists, and record unknown colours in `names`. A missing column counts as null."""
    import pyarrow as pa

    parts = [_Sets(np.zeros(0, bool), np.zeros(0, np.int64), np.zeros(0, np.int32))]
    if column not in piece.column_names:
        return _Sets(np.zeros(piece.num_rows, bool), np.zeros(piece.num_rows, np.int64), parts[0].listed)
    kind = piece.schema.field(column).type
    for chunk in piece.column(column).chunks:
        if pa.types.is_list(kind) or pa.types.is_large_list(kind) or pa.types.is_fixed_size_list(kind):
            lengths = _numbers(chunk.value_lengths().fill_null(0)).astype(np.int64)
            flat = chunk.flatten()  # omits values hidden by a null or an offset
        elif _is_text(kind):  # cells as in CSV
            cells = [split_names(cell or "") for cell in chunk.cast(pa.string()).to_pylist()]
            lengths = np.fromiter(map(len, cells), np.int64, len(cells))
            flat = pa.array(list(chain.from_iterable(cells)), pa.string())
        elif pa.types.is_null(kind):
            lengths, flat = np.zeros(len(chunk), np.int64), pa.array([], pa.string())
        else:
            raise Unreadable(phrase("column-not-colours", column=column, kind=kind), "make it a list of strings")
        listed, texts = _ids(flat, column, names.colour_ids)
        bad = np.flatnonzero(listed < 0)
        first = before + 1 + sum(part.given.size for part in parts)
        row = np.repeat(np.arange(first, first + len(chunk)), lengths)[bad]
        for position, name in zip(row.tolist(), texts(bad), strict=True):
            names.miss("colour" if name else "field", name or column, position)
        parts.append(_Sets(_numbers(chunk.is_valid()).astype(bool), lengths, listed))
    return _Sets(*(np.concatenate(columns) for columns in zip(*parts, strict=True)))


def _broker_ids(piece: Any, column: str, before: int, names: TableNames) -> NDArray[np.int32]:
    """Read a column of broker names as ids. An unknown name becomes -1 and is recorded in `names`."""
    parts = [np.zeros(0, np.int32)]
    first = before + 1
    for chunk in piece.column(column).chunks:
        ids, texts = _ids(chunk, column, names.brokers_in(column))
        bad = np.flatnonzero(ids < 0)
        for position, name in zip((first + bad).tolist(), texts(bad), strict=True):
            names.miss("broker" if name else "field", name or column, position)
        parts.append(ids)
        first += len(chunk)
    return np.concatenate(parts)


def _ids(
    array: Any, column: str, known: Mapping[str, int]
) -> tuple[NDArray[np.int32], Callable[[NDArray[np.intp]], list[str | None]]]:
    """Return the index of each name in an Arrow array (-1 if unknown), and a function that retrieves the names."""
    import pyarrow as pa

    if not pa.types.is_dictionary(array.type):
        array = array.dictionary_encode()
    kind = array.type.value_type
    if not (_is_text(kind) or pa.types.is_integer(kind) or pa.types.is_null(kind)):
        raise Unreadable(phrase("column-not-names", column=column, kind=kind), "make it a column of strings")
    distinct = array.dictionary.cast(pa.string()).to_pylist()
    # The extra last element is for nulls.
    ids = np.array([known.get(text, -1) for text in distinct] + [-1], np.int32)
    index = array.indices
    if index.null_count:
        index = index.cast(pa.int64()).fill_null(-1)

    def texts(places: NDArray[np.intp]) -> list[str | None]:
        strings: list[str | None] = array.take(pa.array(places, pa.int64())).cast(pa.string()).to_pylist()
        return strings

    numbers = _numbers(index)
    if numbers.size and (int(numbers.max()) >= len(distinct) or int(numbers.min()) < -1):
        raise IndexError(f"column `{column}` points past its dictionary")
    return ids[numbers], texts


def _numbers(array: Any) -> NDArray[Any]:
    numbers: NDArray[Any] = array.to_numpy(zero_copy_only=False)
    return numbers


def _is_text(kind: Any) -> bool:
    import pyarrow as pa

    if pa.types.is_dictionary(kind):
        kind = kind.value_type
    return bool(pa.types.is_string(kind) or pa.types.is_large_string(kind) or pa.types.is_string_view(kind))


class NoFooterError(ValueError):
    """The file has no valid Parquet footer. The message is shown to the user."""


class GroupSize(NamedTuple):
    """A row group's row count, and the field name and value count of each column chunk."""

    rows: int
    values: Sequence[tuple[str, int]]


def group_sizes(stream: BufferedReader) -> list[GroupSize]:
    """Return the size of each row group according to the footer. Raise `NoFooterError` or `OSError` on failure."""
    size = stream.seek(0, os.SEEK_END)
    stream.seek(max(0, size - 8))
    tail = stream.read(8)
    if len(tail) < 8 or tail[4:] != _MAGIC:
        raise NoFooterError(phrase("no-footer"))
    length = int.from_bytes(tail[:4], "little")
    if length > min(size - 8, _MAX_BYTES):
        raise NoFooterError(phrase("footer-length", length=length))
    stream.seek(size - 8 - length)
    reader = _Reader(stream.read(length))
    try:
        groups = []
        for number, kind in reader.fields():
            if number == _FILE_ROW_GROUPS:
                groups += [_group(reader) for _ in reader.items(kind, _STRUCT)]
            else:
                reader.skip(kind)
    except (IndexError, RecursionError, UnicodeDecodeError):
        raise NoFooterError(phrase("broken-footer")) from None
    finally:
        stream.seek(0)
    if any(group.rows < 0 or any(values < 0 for _, values in group.values) for group in groups):
        raise NoFooterError(phrase("negative-count"))
    return groups


def _group(reader: _Reader) -> GroupSize:
    """Read a ``RowGroup`` structure."""
    rows, values = 0, []
    for number, kind in reader.fields():
        if number == _GROUP_COLUMNS:
            values += [_chunk(reader) for _ in reader.items(kind, _STRUCT)]
        elif number == _GROUP_ROWS and kind in _NUMBERS:
            rows = reader.number()
        else:
            reader.skip(kind)
    return GroupSize(rows, values)


def _chunk(reader: _Reader) -> tuple[str, int]:
    """Read a ``ColumnChunk`` structure, and return its field name and value count."""
    meta = "", 0
    for number, kind in reader.fields():
        if number == _CHUNK_META and kind == _STRUCT:
            meta = _meta(reader)
        else:
            reader.skip(kind)
    return meta


def _meta(reader: _Reader) -> tuple[str, int]:
    """Read a ``ColumnMetaData`` structure, and return its top-level field name and value count."""
    path, values = "", 0
    for number, kind in reader.fields():
        if number == _META_PATH:
            names = [reader.binary() for _ in reader.items(kind, _BINARY)]
            path = names[0].decode() if names else ""
        elif number == _META_VALUES and kind in _NUMBERS:
            values = reader.number()
        else:
            reader.skip(kind)
    return path, values


class _Reader:
    """Reads Thrift's compact protocol. Invalid data raises `NoFooterError` or `IndexError`."""

    def __init__(self, data: bytes) -> None:
        self._data = data
        self._at = 0
        self._depth = 0

    def fields(self) -> Iterator[tuple[int, int]]:
        """Yield the id and type of each field of a structure. The caller must read or skip each value."""
        self._depth += 1
        if self._depth > _MAX_DEPTH:
            raise NoFooterError(phrase("footer-too-deep"))
        number = 0
        # A header's low four bits are the type. The high four are the step from the last id, or 0 if the id follows.
        while (head := self._byte()) & 0x0F != _STOP:
            number = number + (head >> 4) if head >> 4 else self.number()
            yield number, head & 0x0F
        self._depth -= 1

    def items(self, kind: int, of: int) -> range:
        """Read the header of a list whose items must have the type `of`, and return a range over the items."""
        if kind not in (_LIST, _SET):
            raise NoFooterError(phrase("broken-footer"))
        count, actual_type = self._list()
        if actual_type != of and count:
            raise NoFooterError(phrase("broken-footer"))
        return range(count)

    def number(self) -> int:
        """Read a zigzag-encoded integer."""
        encoded = self._varint()
        return (encoded >> 1) ^ -(encoded & 1)

    def binary(self) -> bytes:
        """Read a length-prefixed byte string."""
        length = self._varint()
        self._at += length
        if self._at > len(self._data):
            raise IndexError
        return self._data[self._at - length : self._at]

    def skip(self, kind: int) -> None:
        """Skip one value."""
        if kind in (_TRUE, _FALSE):
            return
        if kind == _BYTE:
            self._byte()
        elif kind in _NUMBERS:
            self._varint()
        elif kind == _DOUBLE:
            self._at += 8
        elif kind == _BINARY:
            self.binary()
        elif kind in (_LIST, _SET):
            count, of = self._list()
            for _ in range(count):
                self._skip_item(of)
        elif kind == _MAP:
            count = self._varint()
            kinds = self._byte() if count else 0
            for _ in range(count):
                self._skip_item(kinds >> 4)
                self._skip_item(kinds & 0x0F)
        elif kind == _STRUCT:
            for _, inner in self.fields():
                self.skip(inner)
        else:
            raise NoFooterError(phrase("broken-footer"))

    def _skip_item(self, kind: int) -> None:
        # In a list, even a Boolean takes one byte. A list therefore cannot have more items than the footer has bytes.
        if kind in (_TRUE, _FALSE):
            self._byte()
        else:
            self.skip(kind)

    def _list(self) -> tuple[int, int]:
        head = self._byte()
        count = head >> 4
        if count == 0x0F:
            count = self._varint()
        if count > len(self._data):
            raise NoFooterError(phrase("broken-footer"))
        return count, head & 0x0F

    def _varint(self) -> int:
        value = shift = 0
        while True:
            byte = self._byte()
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                return value
            shift += 7
            if shift > 63:
                raise NoFooterError(phrase("broken-footer"))

    def _byte(self) -> int:
        byte = self._data[self._at]
        self._at += 1
        return byte
