"""Define the first stage for large tables on Spark, which turns their rows into blocks.

One task reads a whole CSV file, with momlint's reader. Spark's own reader divides a Parquet table or a DataFrame into
splits. The task of a split gets only the used columns. It passes them to this stage in *chunks* of about 250,000 rows.
"""

from __future__ import annotations

import hashlib
import pickle
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import compress
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple
from urllib.parse import unquote

import numpy as np

from momlint.base.table_limit import Dependent
from momlint.lint.classes.blocks import RowBlock, TableOutline, block_of, outline_of
from momlint.lint.classes.table_files import TableFile, opening_of, reading_tables
from momlint.model.topology.files import is_address
from momlint.run.workers.shuffles import CHUNK, Record, ShuffleStage, SparkRows, StageOutput
from momlint.run.workers.table_contents import CsvContent, digest_on_disk
from momlint.source.large_tables import LargeParquet, LargeTable, TablePart
from momlint.source.parquet_table import ROW_BITS, ColumnReader, Columns, batch_of
from momlint.source.tables import RowBatch

if TYPE_CHECKING:
    from momlint.lint import Options

CHANGED = "a table has changed during the check"


class FileRead(NamedTuple):
    """The number of `rows` that an executor has read from a Parquet file, and the `digest` of its copy of a file."""

    rows: int
    digest: str


class TableSummary(NamedTuple):
    """What the driver learns about a CSV file, or about a chunk of the table with this `number`."""

    number: int
    outline: TableOutline
    #: Identifies the rows that the executor has read.
    digest: str
    #: The local files that the executor has read.
    files: Mapping[str, FileRead]
    #: The header, the first row and any malformed row.
    opening: TablePart
    #: The rows that make the network, or None if a row is malformed or a column is missing.
    network: RowBlock | None = None
    rows: int = 0
    blocks: int = 0


class SentBlock(NamedTuple):
    """A `block` of the `table` with this number, or None if it has no blocks. `digest` is that of its summary."""

    table: int
    digest: str
    block: RowBlock | None


class BlockSizes(NamedTuple):
    """The `fewest` and the `most` rows of a file's blocks. Within those limits, each of the `workers` gets a block."""

    fewest: int
    most: int
    workers: int

    def for_rows(self, count: int) -> int:
        """Return the size of the blocks of a file with `count` rows."""
        return min(self.most, max(self.fewest, -(-count // self.workers)))


def spark_rows(columns: Columns, location: str) -> SparkRows:
    """Return what Spark must read of the Parquet table or the DataFrame at a `location`."""
    if columns.frame is not None:
        return SparkRows(location, columns.stored(), depth=None)
    return SparkRows(location, columns.stored(), depth=_depth(columns))


def _depth(columns: Columns) -> int:
    """Return the number of last levels in a path that tell the parts of a table apart."""
    return max(1, columns.parts[0].removeprefix(columns.file.rstrip("/")).count("/"))


class _Chunk(ColumnReader):
    """The rows of an Arrow `table` whose columns are as in `SparkRows`. `counts` has their number in each part."""

    def __init__(self, columns: Columns, table: Any) -> None:
        self.columns = columns
        self.counts: dict[str, int] = {}
        arrays = [column.combine_chunks() for column in table.columns]
        positions = arrays[0].to_numpy()
        if columns.frame is None:
            numbers = self._part_numbers(arrays.pop(1))
            positions = (numbers << ROW_BITS) + positions
            for number, count in zip(*np.unique(numbers, return_counts=True), strict=True):
                self.counts[columns.parts[number]] = int(count)
        # A task may get its files in any order.
        order = np.argsort(positions, kind="stable")
        self._batch = batch_of(columns, positions[order].tolist(), [array.take(order) for array in arrays[1:]])

    def _part_numbers(self, paths: Any) -> Any:
        depth = _depth(self.columns)
        numbers = {"/".join(file.split("/")[-depth:]): number for number, file in enumerate(self.columns.parts)}
        encoded = paths.dictionary_encode()
        names = [*map(unquote, encoded.dictionary.to_pylist())]
        if not numbers.keys() >= set(names):
            raise Dependent(CHANGED)
        return np.array([numbers[name] for name in names], np.int64)[encoded.indices.to_numpy()]

    def count(self) -> int:
        return len(self._batch.positions)

    def batches(self, only: Collection[int] | None = None) -> Iterator[RowBatch]:
        positions, columns = self._batch
        if only is None and positions:
            yield self._batch
        elif only:
            is_wanted = np.isin(positions, [*only]).tolist()
            yield RowBatch([*compress(positions, is_wanted)], [[*compress(cells, is_wanted)] for cells in columns])

    def digest(self) -> str:
        digest = hashlib.sha256(np.array(self._batch.positions, np.int64).tobytes())
        for cells in self._batch.columns:
            digest.update("\0".join(cells).encode())
        return digest.hexdigest()


@dataclass(frozen=True)
class ReadTable(ShuffleStage):
    """Reads a file or a chunk of the `tables` of a `topology_file`, and sends its rows on in blocks.

    `by_spark` has the columns of each table that arrives in chunks, by its number. A chunk becomes one block, and a
    file becomes blocks of the given `sizes`.
    """

    topology_file: str
    tables: Sequence[TableFile]
    by_spark: Mapping[int, Columns]
    options: Options
    sizes: BlockSizes
    sharded_by: ClassVar[str] = "table"

    def run(self, key: int, records: Sequence[Record]) -> StageOutput:
        """Answer with a `TableSummary`."""
        number = key % len(self.tables)
        source = self.tables[number]
        names: dict[str, int] = {}
        with reading_tables():
            table, digest, files = self._open(number, records)
            rows = source.rows(table, names)
            summary = TableSummary(number, outline_of(source, table), digest, files, opening_of(table))
            if rows is None:
                return StageOutput(summary, [(0, SentBlock(number, digest, None))])
            whole = block_of(summary.outline, rows, names)
        count = len(rows.positions)
        # The rows of a table without names all belong to the network, and to no unit.
        block_rows = max(count, 1) if number in self.by_spark else self.sizes.for_rows(count)
        starts = range(0, count if source.layout.core else 0, block_rows)
        network = whole.select(np.array(rows.network_rows(), np.intp))

        def blocks() -> Iterator[tuple[int, SentBlock]]:
            if not starts:
                yield 0, SentBlock(number, digest, None)
            for start in starts:
                block = whole.select(np.arange(start, min(start + block_rows, count))) if len(starts) > 1 else whole
                yield key // len(self.tables) + start // block_rows, SentBlock(number, digest, block)

        return StageOutput(summary._replace(network=network, rows=count, blocks=len(starts)), blocks())

    def _open(self, number: int, records: Sequence[Record]) -> tuple[LargeTable, str, dict[str, FileRead]]:
        """Return the rows of some records as a table, with the `digest` and the `files` of its summary."""
        source = self.tables[number]
        access = source.access(self.topology_file, self.options)
        if records[0].sender == CHUNK:
            chunk = _Chunk(self.by_spark[number], pickle.loads(records[0].data))
            at_path = {} if is_address(source.file) else chunk.counts
            files = {file: FileRead(rows, digest_on_disk(file, access)) for file, rows in at_path.items()}
            return LargeParquet(chunk), chunk.digest(), files
        if access.table_instead(source.file) is not None:
            return source.open(access), "", {}  # The options hold the rows of this table.
        content = CsvContent(source.file, access, {record.sender: record.data for record in records if record.sender})
        files = {} if is_address(source.file) else {source.file: FileRead(0, content.digest)}
        return source.open(content), content.digest, files
