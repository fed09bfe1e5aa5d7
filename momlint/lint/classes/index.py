"""Keeps what the driver knows about a topology file with large tables: its network, anchors and classes.

The rows stay in partitions. `Catalogue` has one in this process, and `SpreadCatalogue` has several on Spark.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, Final, NamedTuple, TypeVar

from momlint.base.table_limit import Dependent
from momlint.lint.classes.anchors import Misspelt, Network, network_of
from momlint.lint.classes.conditions import require_known_keys, require_whole_levels
from momlint.lint.classes.counts import merged_counts
from momlint.lint.classes.partition import Partition, StemsByUnit, Survey
from momlint.lint.classes.slices import Check, Slice, SliceResult
from momlint.lint.classes.units import Stems
from momlint.model.topology.files import IncludedFiles, is_pattern
from momlint.model.topology.includes import DocumentReader, filled_documents
from momlint.model.topology.loaded import LoadedTopology
from momlint.model.topology.short_forms.row_tables import TableFiles
from momlint.source.large_tables import LargeTable, TablePart, lines_of
from momlint.source.readers import read_any

if TYPE_CHECKING:
    from momlint.analysers.interface import FleetServices
    from momlint.lint.classes.rows import TableRows
    from momlint.lint.options import Options
    from momlint.model.topology.short_forms.row_tables import WrittenEntry

T = TypeVar("T")

#: The most anchors beyond those that the links and entries need. Each is checked again in every slice.
MAX_FURTHER_ANCHORS: Final = 2_000


class Unreadable(Exception):
    """A mistake leaves the units unknown. The check of `slice` reports it, and `sources` has its tables.

    Unless the slice `has_network`, it lacks the rows that some entries select.
    """

    def __init__(self, slice_: Slice, tables: Sequence[LargeTable], *, has_network: bool) -> None:
        super().__init__()
        self.has_network = has_network
        self.slice = slice_
        self.sources = sources_of(tables, slice_)


class NotSpread(Exception):
    """The executors do not take the tables of a file, so this process must read them."""


class Documents(NamedTuple):
    """The content of a topology file and of its includes, and the `entries` that share each table."""

    texts: Mapping[str, bytes]
    entries: Mapping[str, Sequence[WrittenEntry]]
    #: Whether a slice needs the folder of the file, to find the matches of an include.
    needs_folder: bool


def read_documents(file: str, options: Options) -> Documents:
    """Validate a file and its includes, without reading a table. Raise `Dependent`."""
    access = options.access(file)
    try:
        source = read_any(access.read(file), file)
        documents = filled_documents(source)
        if len(documents) != 1:
            raise Dependent("it has several documents")
        loaded = LoadedTopology(source, 0, access, sources=[source])
        DocumentReader(loaded, IncludedFiles(access, None, None)).add(source, documents[0])
        require_known_keys(loaded.checked)
        texts = {part.file: access.read(part.file) for part in loaded.sources}
    except (OSError, ValueError) as error:
        raise Dependent("one of its files cannot be read") from error
    needs_folder = False
    for checked in loaded.checked:
        needs_folder |= any(map(is_pattern, (checked.model and checked.model.include) or ()))
    return Documents(texts, TableFiles(loaded.documents, access).users_of_files(loaded.checked), needs_folder)


class ClassIndex(ABC):
    """The classes of a topology file. A subclass reads the tables, and then calls `_open_network` and `_classify`.

    `sizes` has the size of each class, by the unit that stands for it. The `anchors` are in no class.
    """

    #: The tables. They have at least the rows of the network.
    tables: Sequence[LargeTable]
    #: The number of rows that were read from each table, by its file.
    row_counts: dict[str, int]

    def __init__(self, file: str, documents: Documents, options: Options) -> None:
        self.file = file
        self.texts = documents.texts
        self._options = replace(options, finds_corrections=False, finds_root_causes=False)
        #: The parts of the tables that belong to the network as a whole.
        self._shared: dict[str, TablePart] = {}
        #: The positions of the network's rows in each table.
        self._first_rows: dict[str, list[int]] = {}
        #: The units whose stem the driver knows, which include those of every slice.
        self._known: dict[str, int] = {}
        self.anchors: set[int] = set()
        self.sizes: dict[int, int] = {}

    @abstractmethod
    def _ask(self, question: Callable[[Partition], T], purpose: str) -> list[T]:
        """Return the answer of each partition. `purpose` names the stage in the notes about progress."""

    @abstractmethod
    def check(
        self, groups: Sequence[Mapping[int, int]], options: Options | None, services: FleetServices, check: Check
    ) -> list[SliceResult]:
        """Check a slice for each group of units with their weights. By default, it searches for no causes."""

    @abstractmethod
    def _slice_of(self, units: Collection[int]) -> Slice:
        """Return the slice with the anchors and some further units."""

    def _empty_slice(self, options: Options | None = None) -> Slice:
        """Return what all slices have in common."""
        return Slice(self.file, self.texts, self._shared, replace(options or self._options, tables={}))

    def _open_network(self, tables: Sequence[TableRows], unreadable: Mapping[str, TablePart]) -> Network:
        """Resolve the file with only the rows that make its brokers, links and service levels.

        `unreadable` has the opening of each table that lacks a column or has a malformed row.
        """
        if not (unreadable or any(rows.layout.core for rows in tables)):
            raise Dependent("no column of its tables has the names of topics")
        parts = dict(unreadable)
        for rows in tables:
            file = rows.table.file
            self._first_rows[file] = rows.positions[rows.network_rows()].tolist()
            parts[file] = rows.table.parts([self._first_rows[file]])[0]
            if not rows.layout.core:
                self._shared[file] = parts[file]
        slice_ = Slice(self.file, self.texts, parts, self._options)
        if unreadable:
            raise Unreadable(slice_, self.tables, has_network=False)
        loaded = slice_.open()[0].topologies[0]
        if loaded.topology is None:
            raise Unreadable(slice_, self.tables, has_network=True)
        require_whole_levels(loaded.topology)
        self.stems = Stems(loaded.topology)
        self._network = network_of(loaded, [rows for rows in tables if rows.layout.core])
        self._entry_filters = self._network.entry_filters
        return self._network

    def _classify(self, surveys: Sequence[Survey]) -> None:
        """Merge the anchors and the classes of the partitions."""
        if filters := [survey.first_filter for survey in surveys if survey.first_filter]:
            raise Dependent(f"a row has `{min(filters)[1]}`, which is a wildcard filter or starts with `$`")
        for survey in surveys:
            self._add_anchors(survey.anchors)
        counts = [survey.classes for survey in surveys]
        if misspelt := self._misspelt_units(surveys):
            self._add_anchors(misspelt)
            counts = self._ask(partial(Partition.classes, anchors=self.anchors), "count classes")
        self._classes, anchors = merged_counts(counts)
        self._add_anchors(anchors)
        self.sizes = dict(zip(self._classes.units.tolist(), self._classes.sizes.tolist(), strict=True))
        self._learn(zip(self.sizes, self._classes.stems, strict=True))
        if len(self.anchors) > sum(len(survey.first) for survey in surveys) + MAX_FURTHER_ANCHORS:
            raise Dependent(f"over {MAX_FURTHER_ANCHORS:,} of its topics share a written entry or a subscription")

    def _learn(self, stems: Iterable[tuple[int, str | None]]) -> None:
        self._known.update({stem: unit for unit, stem in stems if stem is not None})

    def _add_anchors(self, stems: StemsByUnit) -> None:
        self.anchors.update(stems)
        self._learn(stems.items())

    def _misspelt_units(self, surveys: Sequence[Survey]) -> StemsByUnit:
        """Return the units that MOM834 compares. They may be in different partitions."""
        suspects: dict[str, str] = {}
        for survey in surveys:
            suspects |= survey.suspects
        if not (any(survey.forbids for survey in surveys) and (suspects or self._network.link_filters)):
            return {}
        misspelt = Misspelt(set(), set())
        for stems, words in self._ask(partial(Partition.misspelt, suspects=suspects), "compare spellings"):
            misspelt.stems.update(stems)
            misspelt.words.update(words)
        if not misspelt.stems:
            return {}
        units: StemsByUnit = {}
        listing: dict[str, tuple[int, str]] = {}
        for named, by_word in self._ask(partial(Partition.units_named, misspelt=misspelt), "find similar names"):
            units |= named
            for word, first in by_word.items():
                listing[word] = min(first, listing.get(word, first))
        return units | dict(listing.values())

    def members(self, units: Iterable[int]) -> dict[int, StemsByUnit]:
        """Return all units, in order, of the classes for which some `units` stand."""
        by_key = {self._classes.key_of(unit): unit for unit in units}
        members: dict[int, StemsByUnit] = {unit: {} for unit in by_key.values()}
        if by_key:
            for answer in self._ask(partial(Partition.members, keys=[*by_key]), "list the topics of classes"):
                for key, stems in answer.items():
                    members[by_key[key]] |= stems
        for first, stems in members.items():
            members[first] = {unit: stems[unit] for unit in sorted(stems) if unit not in self.anchors}
        return members

    def expanded(self, units: Iterable[int]) -> list[int]:
        """Return the sorted units of the classes for which some `units` stand, so that slices can check them."""
        expanded: list[int] = []
        representatives = [unit for unit in units if unit in self.sizes]
        for stems in self.members(representatives).values():
            self._learn(stems.items())
            expanded += stems
        return sorted(expanded)

    def unit_of(self, name: str) -> int | None:
        """Return the unit of a name in a slice, if its stem has rows."""
        return self._known.get(self.stems.split(name)[1])

    def names_like(self, name: str) -> list[str]:
        """Return a name of the unit that stands for a class, for each unit of the class. Other names stay alone.

        The name may be an ``arrives_as`` with any head.
        """
        stem, separator = name, self.stems.separator
        while stem not in self._known and separator in stem and name not in self._entry_filters:
            stem = stem.partition(separator)[2]
        unit = self._known.get(stem, -1)
        if self.sizes.get(unit, 1) == 1:
            return [name]
        head = name.removesuffix(stem)
        return [head + alike for alike in self._stems_of_classes[unit]]

    @cached_property
    def _stems_of_classes(self) -> dict[int, list[str]]:
        members = self.members(unit for unit, size in self.sizes.items() if size > 1)
        return {unit: [*filter(None, stems.values())] for unit, stems in members.items()}

    def sources(self, units: Iterable[int] | None) -> dict[str, Sequence[str]]:
        """Return the lines of the tables for excerpts, with the rows of some units. With None, they have no lines."""
        if units is None:
            return {file: () for table in self.tables for file in table.files()}
        return sources_of(self.tables, self._slice_of(set(units)))


def slices_of(
    empty: Slice, count: int, tables: Sequence[LargeTable], positions: Sequence[Sequence[Mapping[int, int]]]
) -> list[Slice]:
    """Return `count` slices. `positions` has the unit at each of their rows, for each table and each slice."""
    parts = [table.parts(own) for table, own in zip(tables, positions, strict=True)]
    slices = []
    for number in range(count):
        filled = dict(empty.tables)
        lines = {}
        for table, own_parts, units in zip(tables, parts, positions, strict=True):
            part = filled[table.file] = own_parts[number]
            for file, line, position in lines_of(table.file, part, units[number]):
                lines[file, line] = units[number][position]
        slices.append(empty._replace(tables=filled, lines=lines))
    return slices


def sources_of(tables: Sequence[LargeTable], slice_: Slice) -> dict[str, Sequence[str]]:
    """Return the lines of the tables in a slice, by file."""
    sources: dict[str, Sequence[str]] = {}
    for table in tables:
        sources |= dict.fromkeys(table.files(), ()) | table.sources(slice_.tables[table.file])
    return sources
