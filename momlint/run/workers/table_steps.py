"""Define the steps that check a topology with large tables on Spark. `spread_catalogue` puts them together.

Each step calls the code of `momlint.lint.classes` that one process calls, and adds no rule about rows or stems.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple, TypeAlias

import numpy as np

from momlint.base.table_limit import Dependent
from momlint.lint.classes.anchors import Network
from momlint.lint.classes.blocks import ReceivedRows, ReceivedTable, RowBlock, TableOutline, block_of, outline_of
from momlint.lint.classes.combining import CheckedSlice
from momlint.lint.classes.index import Cut, cuts_of
from momlint.lint.classes.partition import Partition
from momlint.lint.classes.slices import Check, Slice
from momlint.lint.classes.table_files import TableFile, opening_of, reading_tables
from momlint.lint.classes.units import Stems
from momlint.run.workers.exchanges import Output, Piece, Step, values_of
from momlint.run.workers.table_contents import TableContents

if TYPE_CHECKING:
    from momlint.lint import Options
    from momlint.source.large_tables import TablePart

#: The unit and the record at some positions of each table of names.
SliceRows: TypeAlias = Sequence[Mapping[int, tuple[int, Any]]]


class TableSummary(NamedTuple):
    """What the driver learns about a table. `digest` identifies the content that the executor has read."""

    outline: TableOutline
    digest: str
    opening: TablePart
    #: The rows that make the network, or None if a row is malformed or a column is missing.
    network: RowBlock | None
    rows: int = 0
    unselected: int = 0
    blocks: int = 0


class _SentBlock(NamedTuple):
    """A block of the table with this number and `digest`. A table without any sends None."""

    table: int
    digest: str
    block: RowBlock | None


@dataclass(frozen=True)
class ReadTable(Step):
    """Reads one of the `tables` of a `topology_file`, and sends its rows on in blocks of `block_rows`."""

    topology_file: str
    tables: Sequence[TableFile]
    options: Options
    block_rows: int
    sharded_by: ClassVar[str] = "table"

    def run(self, group: int, pieces: Sequence[Piece]) -> Output:
        """Answer with a `TableSummary`."""
        source = self.tables[group]
        names: dict[str, int] = {}
        with reading_tables():
            files = {piece.sender: piece.data for piece in pieces if piece.sender}
            contents = TableContents(source, self.topology_file, self.options, files)
            table = source.open(contents)
            rows = source.rows(table, names)
            summary = TableSummary(outline_of(source, table), contents.digest(), opening_of(table), None)
            if rows is None:
                return Output(summary, [(0, _SentBlock(group, summary.digest, None))])
            whole = block_of(rows, list(names))
        count = len(rows.positions)
        # The rows of a table without names all belong to the network, and to no unit.
        starts = range(0, count if source.layout.core else 0, self.block_rows)
        network = whole.select(np.array(rows.network_rows(), np.intp))
        summary = summary._replace(network=network, rows=count, unselected=rows.count_unselected(), blocks=len(starts))

        def blocks() -> Iterator[tuple[int, _SentBlock]]:
            if not starts:
                yield 0, _SentBlock(group, summary.digest, None)
            for number, start in enumerate(starts):
                block = whole.select(np.arange(start, min(start + self.block_rows, count)))
                yield number, _SentBlock(group, summary.digest, block)

        return Output(summary, blocks())


@dataclass(frozen=True)
class GroupByStem(Step):
    """Sends each row to the one of `count` partitions that has its stem. `digests` are those of the tables."""

    stems: Stems
    count: int
    by_last_level: bool
    digests: Sequence[str]
    sharded_by: ClassVar[str] = "block of rows"

    def run(self, group: int, pieces: Sequence[Piece]) -> Output:
        """Send a list of blocks to each partition."""
        by_partition: dict[int, list[RowBlock]] = {}
        for table, digest, block in values_of(pieces):
            # Spark reads a table again if it has lost the blocks.
            if digest != self.digests[table]:
                raise Dependent("a table has changed during the check")
            if block is None:
                continue
            for partition, rows in block.by_stem(self.stems, self.count, by_last_level=self.by_last_level):
                by_partition.setdefault(partition, []).append(rows)
        return Output(sends=by_partition.items())


@dataclass(frozen=True)
class Classify(Step):
    """Divides the units of a partition into classes. `outlines` are those of the tables of names."""

    outlines: Sequence[TableOutline]
    network: Network
    first_rows: Mapping[str, Sequence[int]]
    sharded_by: ClassVar[str] = "stem"

    def run(self, group: int, pieces: Sequence[Piece]) -> Output:
        """Answer with the `Survey`, and keep the `Partition`."""
        blocks = [block for sent in values_of(pieces) for block in sent]
        names: dict[str, int] = {}
        tables = []
        for outline in self.outlines:
            own = [block for block in blocks if block.file == outline.source.file]
            tables.append(ReceivedRows(outline, own, names))
        partition = Partition(tables, list(names), self.network, is_whole=False)
        return Output(partition.survey(self.first_rows), [(group, partition)])


@dataclass(frozen=True)
class Ask(Step):
    """Answers a `question` of the driver about a partition."""

    question: Callable[[Partition], object]
    sharded_by: ClassVar[str] = "stem"
    regroups: ClassVar[bool] = False

    def run(self, group: int, pieces: Sequence[Piece]) -> Output:
        """Return the answer."""
        (partition,) = values_of(pieces)
        return Output(self.question(partition))


@dataclass(frozen=True)
class CutSlices(Step):
    """Sends each slice the rows that a partition has of the `anchors`, and of that slice's units in `groups`."""

    anchors: Collection[int]
    groups: Sequence[Collection[int]]
    sharded_by: ClassVar[str] = "stem"
    regroups: ClassVar[bool] = False

    def run(self, group: int, pieces: Sequence[Piece]) -> Output:
        """Send the `SliceRows`."""
        (partition,) = values_of(pieces)
        return Output(sends=enumerate(rows_of_slices(partition, [[*self.anchors, *units] for units in self.groups])))


@dataclass(frozen=True)
class CheckSlice(Step):
    """Fills the `empty` slice with its rows, and runs the ordinary stages, `check`, on it."""

    empty: Slice
    outlines: Sequence[TableOutline]
    check: Check
    sharded_by: ClassVar[str] = "class of topics"

    def run(self, group: int, pieces: Sequence[Piece]) -> Output:
        """Answer with the `SliceResult`, and with the unit at each line that a finding points to."""
        cut = joined_cut(self.empty, self.outlines, values_of(pieces))
        outcome = cut.slice.check(self.check)
        lines = {}
        for finding in outcome.result.findings:
            for location in CheckedSlice.locations_of(finding):
                if location in cut.lines:
                    lines[location] = cut.lines[location]
        return Output((outcome, lines))


def rows_of_slices(partition: Partition, groups: Sequence[Collection[int]]) -> list[SliceRows]:
    """Return the rows that a partition has of each group of units."""
    slices: list[list[dict[int, tuple[int, Any]]]] = [[] for _ in groups]
    for rows, by_group in zip(partition.units.tables, partition.positions_of(groups), strict=True):
        assert isinstance(rows, ReceivedRows)
        records = rows.table.records
        for tables, units in zip(slices, by_group, strict=True):
            tables.append({position: (unit, records[position]) for position, unit in units.items()})
    return [*slices]


def joined_cut(empty: Slice, outlines: Sequence[TableOutline], of_partitions: Sequence[SliceRows]) -> Cut:
    """Return the slice with the rows that the partitions have sent for it."""
    tables, positions = [], []
    for number, outline in enumerate(outlines):
        units, records = {}, {}
        for rows in of_partitions:
            for position, (unit, record) in rows[number].items():
                units[position], records[position] = unit, record
        tables.append(ReceivedTable(outline, records))
        positions.append([units])
    return cuts_of(empty, [()], tables, positions)[0]
