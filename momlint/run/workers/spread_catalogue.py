"""Check a topology with large tables while the rows stay on Spark's executors.

| Step in `table_steps` | Shards by | The driver gets |
|---|---|---|
| `ReadTable` | Table | The header, the counts, and the rows that make the network |
| `GroupByStem` | Block of rows | Nothing |
| `Classify` | Stem | The anchors, and the size and the first stems of each class |
| `CutSlices` | Stem | Nothing |
| `CheckSlice` | Class of topics | The result of each slice |
| `Ask` | Stem | The stems of some classes, or the rows that a report shows |
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NoReturn, Protocol, TypeVar

from momlint.base.table_limit import Dependent
from momlint.lint.classes.anchors import Network
from momlint.lint.classes.blocks import ReceivedRows, ReceivedTable
from momlint.lint.classes.index import ClassIndex, NotSpread, UnitsByLine, read_documents
from momlint.lint.classes.partition import Partition
from momlint.lint.classes.slices import Check, Slice, SliceResult
from momlint.lint.classes.table_files import reading_tables, table_files
from momlint.model.topology.files import is_address
from momlint.run.workers.exchanges import Exchange, Exchanged, PackedStep, Stop
from momlint.run.workers.frames import unpacked
from momlint.run.workers.slices import undecided_slice
from momlint.run.workers.table_contents import digest_on_disk
from momlint.run.workers.table_steps import (
    Ask,
    CheckSlice,
    Classify,
    CutSlices,
    GroupByStem,
    ReadTable,
    TableSummary,
    joined_cut,
    rows_of_slices,
)
from momlint.run.workers.work import UnitFault

if TYPE_CHECKING:
    from momlint.analysers.interface import FleetServices
    from momlint.lint import Options

T = TypeVar("T")

#: The rows of a block, and the usual most rows of a partition, for each unit of a slice. By default that gives 50,000
#: and 100,000 rows, which take less than a second to pass through a task.
_BLOCK_ROWS_PER_UNIT: Final = 25
_PARTITION_ROWS_PER_UNIT: Final = 50
#: The CPU seconds to group and classify a row. They only tell dynamic allocation how many executors are worth having.
_SECONDS_PER_ROW: Final = 5e-6


class Executors(Protocol):
    """The way from the process that runs a check to Spark."""

    def workers_for(self, seconds: float) -> int:
        """Return the number of workers for a job of so many CPU seconds."""
        ...

    def exchange(self, request: Exchange) -> Exchanged:
        """Run a chain of steps."""
        ...

    def note(self, text: str) -> None:
        """Tell the user something about the work."""
        ...


class SpreadCatalogue(ClassIndex):
    """The classes of a topology file whose rows are on `executors`. Without `takes_paths`, one table must be a URL.

    The constructor raises `Unreadable`. Any method raises `Dependent`, or `NotSpread` if the driver can take over.
    """

    def __init__(self, file: str, options: Options, *, executors: Executors, takes_paths: bool) -> None:
        documents = read_documents(file, options)
        super().__init__(file, documents, options)
        self._executors = executors
        self._has_address = any(map(is_address, documents.entries))
        if not (takes_paths or self._has_address):
            raise NotSpread
        if documents.needs_folder:
            self._give_up("an `include` has a wildcard, which only the driver can resolve")
        self._sources = table_files(documents.entries)
        summaries, blocks = self._read_tables()
        network = self._network_of(summaries)
        self._outlines = [summary.outline for summary in summaries if summary.outline.source.layout.core]
        self._partition_count = self._count_partitions(summaries)
        # An `arrives_as` such as `*.orders` also subscribes to `eu.orders`.
        by_last_level = any(user.arrival_head for source in self._sources for user in source.layout.users)
        digests = [summary.digest for summary in summaries]
        grouping = GroupByStem(self.stems, self._partition_count, by_last_level, digests)
        steps = [
            PackedStep.of(grouping, max(1, *(summary.blocks for summary in summaries))),
            PackedStep.of(Classify(self._outlines, network, self._first_rows), self._partition_count),
        ]
        classified = executors.exchange(Exchange(blocks, steps, is_kept=True))
        self._partitions = classified.kept
        self._classify(self._answers(classified))

    def _read_tables(self) -> tuple[list[TableSummary], int]:
        """Return the summary of each table, and the number of the kept blocks."""
        digests = {}
        try:
            with reading_tables():
                for number, source in enumerate(self._sources):
                    if not is_address(source.file):
                        digests[number] = digest_on_disk(source, self.file, self._options)
        except Dependent as error:
            self._give_up(str(error))
        step = ReadTable(self.file, self._sources, self._options, self._options.units_per_slice * _BLOCK_ROWS_PER_UNIT)
        addresses = [source.file if is_address(source.file) else None for source in self._sources]
        read = self._executors.exchange(Exchange(addresses, [PackedStep.of(step, len(addresses))], is_kept=True))
        summaries: list[TableSummary] = self._answers(read)
        for number, digest in digests.items():
            if summaries[number].digest != digest:
                self._give_up(f"an executor has another `{self._sources[number].file}` than the driver")
        return summaries, read.kept

    def _network_of(self, summaries: Sequence[TableSummary]) -> Network:
        """Resolve the network from the few rows that make it."""
        self.tables = [ReceivedTable(summary.outline, {}) for summary in summaries]
        all_rows, unreadable = [], {}
        for summary in summaries:
            if summary.network is None:
                unreadable[summary.outline.source.file] = summary.opening
            else:
                all_rows.append(ReceivedRows(summary.outline, [summary.network], {}))
        self.most_rows = max((summary.rows for summary in summaries), default=0)
        self.unselected = {summary.outline.source.file: summary.unselected for summary in summaries}
        return self._open_network(all_rows, unreadable)

    def _count_partitions(self, summaries: Sequence[TableSummary]) -> int:
        """Return one partition for each worker, but not more than there are blocks, and none that is too large."""
        rows = sum(summary.rows for summary in summaries)
        blocks = sum(summary.blocks for summary in summaries)
        workers = min(self._executors.workers_for(rows * _SECONDS_PER_ROW), blocks)
        return max(workers, rows // (self._options.units_per_slice * _PARTITION_ROWS_PER_UNIT) + 1)

    def _give_up(self, reason: str) -> NoReturn:
        if self._has_address:
            raise Dependent(reason)
        self._executors.note(f"{self.file}: the driver reads the tables, because on Spark {reason}")
        raise NotSpread

    def _stop(self, stop: Stop) -> NoReturn:
        if isinstance(stop.cause, UnitFault):
            self._give_up(f"a task has failed: {stop.cause.reason}; {stop.cause.help}")
        self._give_up(stop.cause)

    def _answers(self, exchanged: Exchanged) -> list[Any]:
        for stop in exchanged.stops:
            self._stop(stop)
        return [unpacked(exchanged.answers[group]) for group in sorted(exchanged.answers)]

    def _ask(self, question: Callable[[Partition], T], purpose: str) -> list[T]:
        step = PackedStep.of(Ask(question), self._partition_count)
        step = step._replace(sharded_by=f"{step.sharded_by}, to {purpose}")
        return self._answers(self._executors.exchange(Exchange(self._partitions, [step])))

    def _slice_of(self, units: Collection[int]) -> Slice:
        answers = self._ask(partial(rows_of_slices, groups=[[*self.anchors, *units]]), "fetch the rows of findings")
        return joined_cut(self._empty_slice(), self._outlines, [rows for (rows,) in answers]).slice

    def check(
        self, groups: Sequence[Collection[int]], options: Options | None, services: FleetServices, check: Check
    ) -> list[tuple[SliceResult, UnitsByLine]]:
        """Cut the slices and check them, in one Spark job. A slice whose task exceeds a limit is undecided."""
        empty = self._empty_slice(options)
        steps = [
            PackedStep.of(CutSlices(self.anchors, groups), self._partition_count),
            PackedStep.of(CheckSlice(empty, self._outlines, check), len(groups)),
        ]
        checked = self._executors.exchange(Exchange(self._partitions, steps))
        results: dict[int, tuple[SliceResult, Mapping[tuple[str, int], int]]] = {}
        for stop in checked.stops:
            if stop.step != CheckSlice.__name__ or not isinstance(stop.cause, UnitFault):
                self._stop(stop)
            results[stop.group] = undecided_slice(empty, stop.cause), {}
        for group, answer in checked.answers.items():
            results[group] = unpacked(answer)
        return [results[group] for group in range(len(groups))]
