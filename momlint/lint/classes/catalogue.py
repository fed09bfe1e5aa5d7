"""Reads the large tables of a topology file in this process, and cuts slices out of them."""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, Final, TypeVar

from momlint.base.spreading import spread
from momlint.base.table_limit import Dependent
from momlint.lint.classes.conditions import require_few_rows, require_text
from momlint.lint.classes.index import (
    ClassIndex,
    Cut,
    UnitsByLine,
    Unreadable,
    cuts_of,
    most_table_bytes,
    read_documents,
)
from momlint.lint.classes.partition import Partition
from momlint.lint.classes.rows import MissingColumn, TableRows
from momlint.lint.classes.slices import Check, Slice, SliceResult
from momlint.model.topology.files import is_address
from momlint.model.topology.short_forms.row_tables import wanted_columns
from momlint.model.topology.table_layout import layout_of
from momlint.source.large_tables import LargeCsv, LargeParquet, LargeTable, TablePart
from momlint.source.parquet_table import InvalidParquet, ParquetReader, is_parquet

if TYPE_CHECKING:
    from momlint.analysers.interface import FleetServices
    from momlint.lint.options import Options
    from momlint.model.topology.short_forms.row_tables import WrittenEntry

T = TypeVar("T")

#: The expected CPU seconds of one unit. They only decide how the slices are scheduled.
SECONDS_PER_UNIT: Final = 1.5e-3


class Catalogue(ClassIndex):
    """The units of a topology file, with all their `rows`. The constructor raises `Dependent` or `Unreadable`."""

    def __init__(self, file: str, options: Options) -> None:
        documents = read_documents(file, options)
        super().__init__(file, documents, options)
        self._needs_folder = documents.needs_folder
        names: dict[str, int] = {}
        try:
            self.tables = [self._open_table(file, users) for file, users in documents.entries.items()]
            self.rows = self._read_rows(documents.entries, names)
        except InvalidParquet as error:
            raise Dependent(error.message) from error
        except (OSError, ValueError) as error:
            raise Dependent("one of its files cannot be read") from error
        self.most_rows = max((len(rows.positions) for rows in self.rows), default=0)
        self.unselected = {rows.table.file: rows.count_unselected() for rows in self.rows}
        network, all_names = self._open_network(self.rows), list(names)
        del names
        self._partition = Partition(self.rows, all_names, network, is_whole=True)
        self.units = self._partition.units
        self._classify([self._partition.survey(self._first_rows)])

    def _open_table(self, file: str, users: Sequence[WrittenEntry]) -> LargeTable:
        if is_address(file):
            raise Dependent(f"only Spark reads `{file}`")
        options, wanted = self._options, wanted_columns(users)
        # A Spark worker has the content of a small file only under the usual limit.
        is_small = os.path.isfile(file) and os.path.getsize(file) <= options.max_bytes
        if os.path.exists(file) and not is_small:
            options = replace(options, max_bytes=most_table_bytes(options))
        access = options.access(self.file)
        table: LargeTable
        if is_parquet(users[0].model.for_each):
            table = LargeParquet(file, ParquetReader(file, wanted.all, access))
        else:
            table = LargeCsv(file, access.read(file), wanted)
            require_text(table)
        require_few_rows(file, table.most_rows(), layout_of(users))
        return table

    def _read_rows(self, entries: Mapping[str, Sequence[WrittenEntry]], names: dict[str, int]) -> list[TableRows]:
        all_rows = []
        for table in self.tables:
            layout = layout_of(entries[table.file])
            try:
                all_rows.append(TableRows(table, layout, names if layout.core else {}))
            except MissingColumn:
                raise self._unreadable() from None
            if isinstance(table, LargeCsv) and table.malformed:
                raise self._unreadable()
        return all_rows

    def _unreadable(self) -> Unreadable:
        parts = {table.file: opening_of(table) for table in self.tables}
        return Unreadable(self._empty_slice()._replace(tables=parts), self.tables)

    @cached_property
    def classes(self) -> list[list[int]]:
        """The units of each class, starting with the one that stands for them."""
        return [[*members] for members in self.members(self.sizes).values()]

    def unit_of(self, name: str) -> int | None:
        """Return the unit of any name whose stem has rows."""
        return self.units.numbers.get(self.stems.split(name)[1])

    def _ask(self, question: Callable[[Partition], T], purpose: str) -> list[T]:
        return [question(self._partition)]

    def cut(self, groups: Sequence[Collection[int]], options: Options | None = None) -> list[Cut]:
        """Return a slice for each group of units. By default, its check searches for no causes."""
        positions = self.units.positions_of([[*self.anchors, *group] for group in groups])
        return cuts_of(self._empty_slice(options), groups, [rows.table for rows in self.units.tables], positions)

    def _slice_of(self, units: Collection[int]) -> Slice:
        return self.cut([units])[0].slice

    def check(
        self, groups: Sequence[Collection[int]], options: Options | None, services: FleetServices, check: Check
    ) -> list[tuple[SliceResult, UnitsByLine]]:
        """Check the slices, on the workers of the run if it has any."""
        cuts, results = self.cut(groups, options), None
        if services.spread is not None and not self._needs_folder:
            seconds = [(len(group) + len(self.anchors)) * SECONDS_PER_UNIT for group in groups]
            results = services.spread.slices([cut.slice for cut in cuts], check, seconds)
        if results is None:
            results = list(spread([partial(cut.slice.check, check) for cut in cuts]))
        return [(result, cut.lines) for result, cut in zip(results, cuts, strict=True)]


def opening_of(table: LargeTable) -> TablePart:
    """Return the header and the first row of a table, with any malformed row that its reader has met."""
    first = next(table.rows(), None)
    return table.parts([first[:1] if first else ()])[0]
