"""Define the stages that follow `table_reading` for large tables on Spark. `spread_catalogue` puts them together.

Each stage calls the same code as one process does, and adds no rule about rows. `momlint.lint.classes` explains stems,
classes, anchors and slices. As in that package, a unit here is the rows of one stem.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import ClassVar, TypeAlias

from momlint.base.table_limit import Dependent
from momlint.lint.classes.anchors import Network
from momlint.lint.classes.blocks import ReceivedRows, ReceivedTable, RowBlock, TableOutline
from momlint.lint.classes.folding import check_and_fold
from momlint.lint.classes.index import slices_of
from momlint.lint.classes.partition import Partition
from momlint.lint.classes.slices import Check, OwnUnits, Slice
from momlint.lint.classes.units import Stems
from momlint.run.workers.shuffles import Record, ShuffleStage, StageOutput, values_of
from momlint.run.workers.table_reading import CHANGED

#: Some rows of each table of names, and the unit at each of their positions.
SliceRows: TypeAlias = Sequence[tuple[RowBlock, Mapping[int, int]]]


@dataclass(frozen=True)
class GroupByStem(ShuffleStage):
    """Sends each row to the partition of its stem, among `count` partitions.

    `digests` identifies the rows that `ReadTable` reported to the driver. Other rows stop the job.
    """

    stems: Stems
    count: int
    by_last_level: bool
    digests: Collection[tuple[int, str]]
    sharded_by: ClassVar[str] = "block of rows"

    def run(self, key: int, records: Sequence[Record]) -> StageOutput:
        """Send each partition a list of (table number, block) pairs."""
        by_partition: dict[int, list[tuple[int, RowBlock]]] = {}
        for table, digest, block in values_of(records):
            # Spark reads a table again if it has lost the blocks.
            if (table, digest) not in self.digests:
                raise Dependent(CHANGED)
            if block is None:
                continue
            for partition, rows in block.by_stem(self.stems, self.count, by_last_level=self.by_last_level):
                by_partition.setdefault(partition, []).append((table, rows))
        return StageOutput(sends=by_partition.items())


@dataclass(frozen=True)
class Classify(ShuffleStage):
    """Divides the units of a partition into classes. `outlines` has the tables of names, by their number."""

    outlines: Mapping[int, TableOutline]
    network: Network
    first_rows: Mapping[str, Sequence[int]]
    sharded_by: ClassVar[str] = "stem"

    def run(self, key: int, records: Sequence[Record]) -> StageOutput:
        """Answer with the `Survey` of the partition, and emit the `Partition` for later jobs."""
        blocks = [block for sent in values_of(records) for block in sent]
        names: dict[str, int] = {}
        tables = []
        for number, outline in self.outlines.items():
            own = [block for table, block in blocks if table == number]
            tables.append(ReceivedRows(outline, own, names))
        partition = Partition(tables, list(names), self.network, is_whole=False)
        return StageOutput(partition.survey(self.first_rows), [(key, partition)])


@dataclass(frozen=True)
class Ask(ShuffleStage):
    """Answers a `question` of the driver about a partition."""

    question: Callable[[Partition], object]
    sharded_by: ClassVar[str] = "stem"
    shuffles: ClassVar[bool] = False

    def run(self, key: int, records: Sequence[Record]) -> StageOutput:
        (partition,) = values_of(records)
        return StageOutput(self.question(partition))


@dataclass(frozen=True)
class CutSlices(ShuffleStage):
    """Sends each slice its rows from one partition. Slice i gets the `anchors` and the units in ``weights[i]``."""

    anchors: Collection[int]
    weights: Sequence[Mapping[int, int]]
    sharded_by: ClassVar[str] = "stem"
    shuffles: ClassVar[bool] = False

    def run(self, key: int, records: Sequence[Record]) -> StageOutput:
        """Send the `SliceRows`, with the part of `OwnUnits.by_stem` that this partition has."""
        (partition,) = values_of(records)
        rows = rows_of_slices(partition, [[*self.anchors, *units] for units in self.weights])
        return StageOutput(sends=enumerate(zip(rows, map(partition.by_stem, self.weights), strict=True)))


@dataclass(frozen=True)
class CheckSlice(ShuffleStage):
    """Fills the `empty` slice with its rows, and runs the ordinary stages, `check`, on it."""

    empty: Slice
    outlines: Sequence[TableOutline]
    stems: Stems
    check: Check
    sharded_by: ClassVar[str] = "class of topics"

    def run(self, key: int, records: Sequence[Record]) -> StageOutput:
        """Answer with the `SliceResult`."""
        received = values_of(records)
        own = OwnUnits(self.stems, {stem: unit for _, by_stem in received for stem, unit in by_stem.items()})
        slice_ = joined_slice(self.empty, self.outlines, [rows for rows, _ in received])
        return StageOutput(check_and_fold(slice_._replace(own=own), self.check))


def rows_of_slices(partition: Partition, slice_units: Sequence[Collection[int]]) -> list[SliceRows]:
    """Return the rows that a partition has of the units of each slice."""
    slices: list[list[tuple[RowBlock, Mapping[int, int]]]] = [[] for _ in slice_units]
    for rows, by_slice in zip(partition.units.tables, partition.positions_of(slice_units), strict=True):
        assert isinstance(rows, ReceivedRows)
        for tables, units in zip(slices, by_slice, strict=True):
            tables.append((rows.table.block.at(units), units))
    return [*slices]


def joined_slice(empty: Slice, outlines: Sequence[TableOutline], of_partitions: Sequence[SliceRows]) -> Slice:
    """Return the slice with the rows that the partitions have sent for it."""
    tables, positions = [], []
    for number, outline in enumerate(outlines):
        units: dict[int, int] = {}
        for rows in of_partitions:
            units.update(rows[number][1])
        tables.append(ReceivedTable(outline, [rows[number][0] for rows in of_partitions]))
        positions.append([units])
    return slices_of(empty, 1, tables, positions)[0]
