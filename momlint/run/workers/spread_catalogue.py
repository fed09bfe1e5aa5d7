"""Check a topology with large tables while the rows stay on Spark's executors.

A *stem* is a topic without the prefixes that links add or strip, such as ``orders`` for ``dc01.orders``. A *slice* is
the topology file with the rows of only some stems. The *anchors* are the stems that every slice has.

| Stage | Shards by | The driver gets |
|---|---|---|
| `ReadTable` | CSV file, or split of another table | The header, the counts, and the rows that make the network |
| `GroupByStem` | Block of rows | Nothing |
| `Classify` | Stem | The anchors, and columns with the size and the first stem of each class |
| `CutSlices` | Stem | Nothing |
| `CheckSlice` | Class of topics | The result of each slice, with its sound topics folded |
| `Ask` | Stem | The stems of some classes, or the rows that a report shows |
"""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NoReturn, Protocol, TypeVar

from momlint.base.table_limit import Dependent
from momlint.lint.classes.anchors import Network
from momlint.lint.classes.blocks import ReceivedRows, ReceivedTable, TableOutline, outline_of
from momlint.lint.classes.conditions import require_few_rows
from momlint.lint.classes.index import ClassIndex, NotSpread, read_documents
from momlint.lint.classes.partition import Partition
from momlint.lint.classes.slices import Check, Slice, SliceResult
from momlint.lint.classes.table_files import TableFile, reading_tables, table_files
from momlint.model.topology.files import is_address
from momlint.run.workers.frames import unpacked
from momlint.run.workers.shuffles import PackedStage, RemoteTable, ShuffleJob, ShuffleResult, SparkRows, Stop
from momlint.run.workers.slices import undecided_slice
from momlint.run.workers.table_contents import digest_on_disk, name_below
from momlint.run.workers.table_reading import BlockSizes, FileRead, ReadTable, TableSummary, spark_rows
from momlint.run.workers.table_stages import (
    Ask,
    CheckSlice,
    Classify,
    CutSlices,
    GroupByStem,
    joined_slice,
    rows_of_slices,
)
from momlint.run.workers.work import UnitFault
from momlint.source.given_tables import GivenTable
from momlint.source.large_tables import LargeParquet
from momlint.source.parquet_files import checked_parts
from momlint.source.parquet_table import Columns, ParquetReader, columns_of

if TYPE_CHECKING:
    from momlint.analysers.interface import FleetServices
    from momlint.lint import Options

T = TypeVar("T")

#: Multiplied by `Options.units_per_slice`, these give the fewest rows that are worth a task, the most rows of a block
#: and the usual limit for a partition. By default that is 10,000, 50,000 and 100,000 rows, which take less than a
#: second to pass through a task.
_TASK_ROWS_PER_UNIT: Final = 5
_BLOCK_ROWS_PER_UNIT: Final = 25
_PARTITION_ROWS_PER_UNIT: Final = 50
#: Each block sends a record to each partition, so many partitions are costly. Beyond `_MANY_PARTITIONS`, each one
#: therefore takes up to `_MOST_GROWTH` times the usual rows.
_MANY_PARTITIONS, _MOST_GROWTH = 16, 4
#: The CPU seconds to group and classify a row. They only tell dynamic allocation how many executors are worth having.
_SECONDS_PER_ROW: Final = 5e-6


class Executors(Protocol):
    """The interface through which a check reaches Spark's executors."""

    def workers_for(self, seconds: float) -> int:
        """Return the number of workers for a job of so many CPU seconds."""
        ...

    def run_shuffle_job(self, job: ShuffleJob) -> ShuffleResult:
        """Run a chain of stages."""
        ...

    def describe(self, address: str) -> RemoteTable | str:
        """List the Parquet table at a URL."""
        ...

    def note(self, text: str) -> None:
        """Tell the user something about the work."""
        ...


class SpreadCatalogue(ClassIndex):
    """The topic classes of a topology file whose rows stay on `executors`.

    If all tables are local files, Spark reads them only with `includes_local_tables`. The constructor raises
    `Unreadable`. Any method raises `Dependent`, or `NotSpread` if the driver can read the tables itself.
    """

    def __init__(self, file: str, options: Options, *, executors: Executors, includes_local_tables: bool) -> None:
        documents = read_documents(file, options)
        super().__init__(file, documents, options)
        self._executors = executors
        self._sources = table_files(documents.entries)
        self._needs_spark = any(source.needs_spark(options.access(file)) for source in self._sources)
        if not (includes_local_tables or self._needs_spark):
            raise NotSpread
        if documents.needs_folder:
            self._give_up("an `include` has a wildcard, which only the driver can resolve")
        #: The columns of each table that Spark's own reader reads, by the number of the table.
        self._by_spark: dict[int, Columns] = {}
        #: The rows and the digest of each local file on the driver. The executors must read the same.
        self._on_disk: dict[str, FileRead] = {}
        summaries, blocks = self._read_tables()
        outlines = self._outlines_of(summaries)
        network = self._network_of(outlines, summaries)
        with_names = {number: outline for number, outline in outlines.items() if outline.source.layout.core}
        self._outlines = [*with_names.values()]
        self._partition_count = self._count_partitions(summaries)
        # An `arrives_as` such as `*.orders` also subscribes to `eu.orders`.
        by_last_level = any(user.arrival_head for source in self._sources for user in source.layout.users)
        digests = {(summary.number, summary.digest) for summary in summaries}
        grouping = GroupByStem(self.stems, self._partition_count, by_last_level, digests)
        # The blocks of a split stay in its task. A file with several blocks needs a shuffle to spread them.
        of_files = [summary.blocks for summary in summaries if summary.number not in self._by_spark]
        needs_shuffle = max(of_files, default=0) > 1
        count = max(of_files) if needs_shuffle else max(1, sum(summary.blocks for summary in summaries))
        stages = [
            PackedStage.of(grouping, count)._replace(shuffles=needs_shuffle),
            PackedStage.of(Classify(with_names, network, self._first_rows), self._partition_count),
        ]
        classified = executors.run_shuffle_job(ShuffleJob(blocks, stages, is_cached=True))
        self._partitions = classified.cached
        self._classify(self._answers(classified))

    def _read_tables(self) -> tuple[list[TableSummary], int]:
        """Return the summary of each CSV file and each chunk, and the id of the cached blocks."""
        try:
            with reading_tables():
                items = [self._source_item(number, source) for number, source in enumerate(self._sources)]
        except Dependent as error:
            self._give_up(str(error))
        units = self._options.units_per_slice
        sizes = BlockSizes(units * _TASK_ROWS_PER_UNIT, units * _BLOCK_ROWS_PER_UNIT, self._executors.workers_for(0))
        stage = ReadTable(self.file, self._sources, self._by_spark, self._options, sizes)
        read = self._executors.run_shuffle_job(ShuffleJob(items, [PackedStage.of(stage, len(items))], is_cached=True))
        summaries: list[TableSummary] = self._answers(read)
        rows: Counter[str] = Counter()
        for summary in summaries:
            for file, of_executor in summary.files.items():
                rows[file] += of_executor.rows
                if of_executor.digest != self._on_disk[file].digest:
                    self._give_up(f"an executor has another `{file}` than the driver")
        for file, of_driver in self._on_disk.items():
            if rows[file] != of_driver.rows:
                self._give_up(f"the executors have read {rows[file]:,} of the {of_driver.rows:,} rows of `{file}`")
        return summaries, read.cached

    def _source_item(self, number: int, source: TableFile) -> str | SparkRows | None:
        """Return how a table reaches the executors, as in `ShuffleJob.source`. Call this inside `reading_tables`."""
        access, file = source.access(self.file, self._options), source.file
        if isinstance(given := access.table_instead(file), GivenTable):
            if given.rows is not None:
                return None
            columns, location = given.columns._replace(file=file), access.identity(file)
        elif not source.is_parquet:
            if not is_address(file):
                self._on_disk[file] = FileRead(0, digest_on_disk(file, access))
            return file if is_address(file) else None
        elif is_address(file):
            columns, location = self._remote_columns(source), file
        else:
            reader = ParquetReader(file, source.wanted.all, access)
            require_few_rows(file, reader.count(), source.layout)
            for part, rows in zip(reader.columns.parts, reader.counts, strict=True):
                self._on_disk[part] = FileRead(rows, digest_on_disk(part, access))
            columns, location = reader.columns, f"file:///{os.path.abspath(file).replace(os.sep, '/').lstrip('/')}"
        self._by_spark[number] = columns
        return spark_rows(columns, location)

    def _remote_columns(self, source: TableFile) -> Columns:
        remote = self._executors.describe(source.file)
        if isinstance(remote, str):
            raise Dependent(remote)
        parts = checked_parts(source.file, [name_below(source.file, name) for name in remote.files], remote.log)
        return columns_of(source.file, remote.columns, source.wanted.all, parts)

    def _outlines_of(self, summaries: Sequence[TableSummary]) -> dict[int, TableOutline]:
        """Return the outline of each table, by its number. Spark runs no task for a table without rows."""
        outlines = {summary.number: summary.outline for summary in summaries}
        for number in self._by_spark.keys() - outlines.keys():
            outlines[number] = outline_of(self._sources[number], LargeParquet(GivenTable(self._by_spark[number], ())))
        return dict(sorted(outlines.items()))

    def _network_of(self, outlines: Mapping[int, TableOutline], summaries: Sequence[TableSummary]) -> Network:
        """Resolve the network from the few rows that define its brokers and links."""
        self.tables = [ReceivedTable(outline, ()) for outline in outlines.values()]
        self.row_counts = {}
        all_rows, unreadable = [], {}
        for number, outline in outlines.items():
            file, own = outline.source.file, [summary for summary in summaries if summary.number == number]
            self.row_counts[file] = sum(summary.rows for summary in own)
            require_few_rows(file, self.row_counts[file], outline.source.layout)
            blocks = [summary.network for summary in own if summary.network is not None]
            if blocks:
                all_rows.append(ReceivedRows(outline, blocks, {}))
            else:
                unreadable[file] = own[0].opening if own else outline.empty
        return self._open_network(all_rows, unreadable)

    def _count_partitions(self, summaries: Sequence[TableSummary]) -> int:
        """Return one partition for each worker, but none that is too small for a task or too large."""
        rows = sum(summary.rows for summary in summaries)
        tasks = -(-rows // (self._options.units_per_slice * _TASK_ROWS_PER_UNIT))
        workers = min(self._executors.workers_for(rows * _SECONDS_PER_ROW), tasks)
        usual = rows // (self._options.units_per_slice * _PARTITION_ROWS_PER_UNIT) + 1
        return max(workers, min(usual, _MANY_PARTITIONS), usual // _MOST_GROWTH)

    def _give_up(self, reason: str) -> NoReturn:
        if self._needs_spark:
            raise Dependent(reason)
        self._executors.note(f"{self.file}: the driver reads the tables, because on Spark {reason}")
        raise NotSpread

    def _stop(self, stop: Stop) -> NoReturn:
        if isinstance(stop.cause, UnitFault):
            self._give_up(f"a task has failed: {stop.cause.reason}; {stop.cause.help}")
        self._give_up(stop.cause)

    def _answers(self, result: ShuffleResult) -> list[Any]:
        for stop in result.stops:
            self._stop(stop)
        return [unpacked(result.answers[key]) for key in sorted(result.answers)]

    def _ask(self, question: Callable[[Partition], T], purpose: str) -> list[T]:
        stage = PackedStage.of(Ask(question), self._partition_count)
        stage = stage._replace(sharded_by=f"{stage.sharded_by}, to {purpose}")
        return self._answers(self._executors.run_shuffle_job(ShuffleJob(self._partitions, [stage])))

    def _slice_of(self, units: Collection[int]) -> Slice:
        answers = self._ask(
            partial(rows_of_slices, slice_units=[[*self.anchors, *units]]), "fetch the rows of findings"
        )
        return joined_slice(self._empty_slice(), self._outlines, [rows for (rows,) in answers])

    def check(
        self, groups: Sequence[Mapping[int, int]], options: Options | None, services: FleetServices, check: Check
    ) -> list[SliceResult]:
        """Cut the slices and check them, in one Spark job. A slice whose task exceeds a limit is undecided."""
        empty = self._empty_slice(options)
        stages = [
            PackedStage.of(CutSlices(self.anchors, groups), self._partition_count),
            PackedStage.of(CheckSlice(empty, self._outlines, self.stems, check), len(groups)),
        ]
        checked = self._executors.run_shuffle_job(ShuffleJob(self._partitions, stages))
        results: dict[int, SliceResult] = {}
        for stop in checked.stops:
            if stop.stage != CheckSlice.__name__ or not isinstance(stop.cause, UnitFault):
                self._stop(stop)
            results[stop.key] = undecided_slice(empty, stop.cause)
        for key, answer in checked.answers.items():
            results[key] = unpacked(answer)
        return [results[key] for key in range(len(groups))]
