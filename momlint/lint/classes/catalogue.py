"""Reads the large tables of a topology file in this process, and cuts slices out of them."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from functools import cached_property, partial
from typing import TYPE_CHECKING, Final, TypeVar

from momlint.base.read_cache import Parsed
from momlint.base.spreading import spread
from momlint.base.table_limit import Dependent
from momlint.lint.classes.folding import check_and_fold
from momlint.lint.classes.index import ClassIndex, read_documents, slices_of
from momlint.lint.classes.partition import Partition
from momlint.lint.classes.rows import TableRows
from momlint.lint.classes.slices import Check, OwnUnits, Slice, SliceResult
from momlint.lint.classes.table_files import TableFile, opening_of, reading_tables, table_files

if TYPE_CHECKING:
    from momlint.analysers.interface import FleetServices
    from momlint.lint.options import Options
    from momlint.source.large_tables import TablePart

T = TypeVar("T")

#: The expected CPU seconds of one unit. They only decide how the slices are scheduled.
SECONDS_PER_UNIT: Final = 1.5e-3


class Catalogue(ClassIndex):
    """The units of a topology file, with all their `rows`. The constructor raises `Dependent` or `Unreadable`."""

    def __init__(self, file: str, options: Options) -> None:
        documents = read_documents(file, options)
        super().__init__(file, documents, options)
        self._needs_folder = documents.needs_folder
        sources = table_files(documents.entries)
        for source in sources:
            if source.needs_spark(options.access(file)):
                raise Dependent(f"only Spark reads `{source.file}`")
        names: dict[str, int] = {}
        with reading_tables():
            self.tables = [source.open(source.access(file, options)) for source in sources]
            self.rows, unreadable = self._read_rows(sources, names)
        self.row_counts = {rows.table.file: len(rows.positions) for rows in self.rows}
        network, all_names = self._open_network(self.rows, unreadable), list(names)
        del names
        self._partition = Partition(self.rows, all_names, network, is_whole=True)
        self.units = self._partition.units
        self._classify([self._partition.survey(self._first_rows)])

    def _read_rows(
        self, sources: Sequence[TableFile], names: dict[str, int]
    ) -> tuple[list[TableRows], dict[str, TablePart]]:
        """Return the rows of the sound tables, and the opening of each other one."""
        all_rows, unreadable = [], {}
        for source, table in zip(sources, self.tables, strict=True):
            rows = source.rows(table, names if source.layout.core else {})
            if rows is None:
                unreadable[table.file] = opening_of(table)
            else:
                all_rows.append(rows)
        return all_rows, unreadable

    @cached_property
    def classes(self) -> list[list[int]]:
        """The units of each class, starting with the one that stands for them."""
        return [[*members] for members in self.members(self.sizes).values()]

    def unit_of(self, name: str) -> int | None:
        """Return the unit of any name whose stem has rows."""
        return self.units.numbers.get(self.stems.split(name)[1])

    def _ask(self, question: Callable[[Partition], T], purpose: str) -> list[T]:
        return [question(self._partition)]

    def cut(self, groups: Sequence[Collection[int]], options: Options | None = None) -> list[Slice]:
        """Return a slice for each group of units. By default, its check searches for no causes."""
        positions = self.units.positions_of([[*self.anchors, *group] for group in groups])
        return slices_of(self._empty_slice(options), len(groups), [rows.table for rows in self.units.tables], positions)

    def _slice_of(self, units: Collection[int]) -> Slice:
        return self.cut([units])[0]

    def check(
        self, groups: Sequence[Mapping[int, int]], options: Options | None, services: FleetServices, check: Check
    ) -> list[SliceResult]:
        """Check the slices, on the workers of the run if it has any."""
        slices, results = [], None
        for slice_, weights in zip(self.cut(groups, options), groups, strict=True):
            slices.append(slice_._replace(own=OwnUnits(self.stems, self._partition.by_stem(weights))))
        if services.spread is not None and not self._needs_folder:
            seconds = [(len(group) + len(self.anchors)) * SECONDS_PER_UNIT for group in groups]
            results = services.spread.slices(slices, check, seconds)
        if results is None:
            results = list(spread([partial(check_and_fold, slice_, check) for slice_ in slices]))
        return [*results]


#: The catalogue of each file that ``--base`` compares after its check, so that the run reads the tables once.
EDITED_CATALOGUES: Final[Parsed[Catalogue]] = Parsed()
