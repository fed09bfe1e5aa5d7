"""Cuts *slices* out of the large tables of a topology file, and checks one slice.

A slice is the same file with only a few *units*. A unit is the rows of one topic, and may stand for a whole class of
topics with equal rows. For example, a slice with the rows of ``orders`` can decide 5,000 topics that take its route.

1. `ClassIndex` knows the network and the classes. `Catalogue` is the one that keeps all rows in this process, and
   `SpreadCatalogue` keeps them on Spark.
2. A `Slice` holds all its data, so any process or executor can check it.
3. `check_and_fold` checks a slice, and packs the results of its sound units into columns (see
   `momlint.findings.folded`). A unit is *sound* if no finding mentions it, and if its requirements hold and have no
   secret in their keys. The driver need not visit such a unit.
4. `require_all_rows` compares the rows that the slices stand for with those that were read. If a reader, a partition or
   a slice has lost a row, the sum is too small, and the classes prove nothing.

In the code, a unit is an integer (see `Partition`), and its *weight* is the number of units that it stands for. The
*anchors* are the units that every slice has, and the others are a slice's *own*. A *stem* is a topic without the
prefixes that links add or strip.
"""

from __future__ import annotations

import os
from abc import ABC, abstractmethod
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeAlias, TypeVar

from momlint.base.read_cache import Parsed, ReadCache
from momlint.base.spreading import spread
from momlint.base.table_limit import Dependent
from momlint.checking.large_tables.classes import (
    Misspelt,
    Network,
    Partition,
    StemsByUnit,
    Survey,
    merged_counts,
    network_of,
)
from momlint.checking.large_tables.members import AlikeEntry, Members, alike_entry, listed_members
from momlint.checking.large_tables.policies import Judged, breaks_whole_classes, judged_in
from momlint.checking.large_tables.rows import (
    Stems,
    TableFile,
    TableRows,
    opening_of,
    reading_tables,
    require_known_keys,
    require_whole_levels,
    table_files,
)
from momlint.checking.options import Options
from momlint.checking.owners import TopicOwners, names_in
from momlint.checking.reading import open_bytes
from momlint.checking.results import FileResult, guarded
from momlint.findings import Affected, CheckedRequirement, Proof
from momlint.findings.folded import COUNTS, Folded, Group, common_fields
from momlint.findings.masking import mask
from momlint.model.facts.designed_stores import different_numbers
from momlint.model.topology.files import IncludedFiles, is_pattern
from momlint.model.topology.includes import DocumentReader, filled_documents
from momlint.model.topology.loaded import LoadedTopology
from momlint.model.topology.resolved import Topic
from momlint.model.topology.short_forms.row_accounts import Fate
from momlint.model.topology.short_forms.row_tables import TableFiles
from momlint.model.topology.written_entries import written_path
from momlint.report.brief import is_advice
from momlint.source.garbage_collector import collecting_afterwards
from momlint.source.large_tables import CsvPart, LargeTable, TablePart, lines_of
from momlint.source.reader import read_any
from momlint.source.tables import FileTable

if TYPE_CHECKING:
    from momlint.findings import Finding
    from momlint.model.opened import Opened
    from momlint.model.topology.resolved import Topology
    from momlint.model.topology.short_forms.row_tables import WrittenEntry
    from momlint.rules.interface import FleetServices


T = TypeVar("T")

#: The expected CPU seconds of one unit. They only decide how the slices are scheduled.
SECONDS_PER_UNIT: Final = 1.5e-3

#: The most anchors beyond those that the links and entries need. Each is checked again in every slice.
MAX_FURTHER_ANCHORS: Final = 2_000

#: The ordinary stages after opening.
Check: TypeAlias = Callable[["Opened", Options], FileResult]
#: The unit at each file and line of a slice's tables.
UnitsByLine: TypeAlias = Mapping[tuple[str, int], int]
_NO_LINES: UnitsByLine = {}

#: A number of rows, by table and unit. The rows of a table without names belong to no unit.
RowCounts: TypeAlias = Mapping[tuple[str, int | None], int]
_NO_ROWS: RowCounts = {}
#: In `RowCounts`, this unit stands for all folded units of a slice, whose rows are already weighted.
_FOLDED: Final = -1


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
        #: The tables as the entries use them, by their file.
        self.table_files = {source.file: source for source in table_files(documents.entries, options.topic_policies)}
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
    def ask(self, question: Callable[[Partition], T], purpose: str) -> list[T]:
        """Return the answer of each partition. `purpose` names the stage in the notes about progress."""

    @abstractmethod
    def check(
        self, groups: Sequence[Mapping[int, int]], options: Options | None, services: FleetServices, check: Check
    ) -> list[SliceResult]:
        """Check a slice for each group of units with their weights. By default, it searches for no causes."""

    @abstractmethod
    def cut(self, groups: Sequence[Collection[int]]) -> list[Slice]:
        """Return a slice with the anchors for each group of further units."""

    def _empty_slice(self, options: Options | None = None) -> Slice:
        """Return what all slices have in common."""
        own = replace(options or self._options, tables={})
        return Slice(self.file, self.texts, self._shared, own, table_files=self.table_files)

    def _open_network(self, tables: Sequence[TableRows], unreadable: Mapping[str, TablePart]) -> Network:
        """Resolve the file with only the rows that make its brokers, links and service levels.

        `unreadable` has the first rows of each table that lacks a column or has a malformed row.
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
        if misspelt := self._misspelt_units(surveys):  # The new anchors leave their classes, so the sizes change.
            self._add_anchors(misspelt)
            counts = self.ask(partial(Partition.classes, anchors=self.anchors), "count classes")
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
        for stems, words in self.ask(partial(Partition.misspelt, suspects=suspects), "compare spellings"):
            misspelt.stems.update(stems)
            misspelt.words.update(words)
        if not misspelt.stems:
            return {}
        units: StemsByUnit = {}
        listing: dict[str, tuple[int, str]] = {}
        for named, by_word in self.ask(partial(Partition.units_named, misspelt=misspelt), "find similar names"):
            units |= named
            for word, first in by_word.items():
                listing[word] = min(first, listing.get(word, first))
        return units | dict(listing.values())

    def key_of(self, unit: int) -> bytes:
        """Return the key of the class for which a unit stands."""
        return self._classes.key_of(unit)

    def members(self, units: Iterable[int]) -> dict[int, StemsByUnit]:
        """Return all units, in order, of the classes for which some `units` stand."""
        by_key = {self.key_of(unit): unit for unit in units}
        members: dict[int, StemsByUnit] = {unit: {} for unit in by_key.values()}
        if by_key:
            for answer in self.ask(partial(Partition.members, keys=[*by_key]), "list the topics of classes"):
                for key, stems in answer.items():
                    members[by_key[key]] |= stems
        for first, stems in members.items():
            members[first] = {unit: stems[unit] for unit in sorted(stems) if unit not in self.anchors}
        return members

    def topics_like(self, entries: Sequence[tuple[int, AlikeEntry]]) -> Iterator[Members]:
        """Yield all topics of some entries, so that slices can check them. Each comes with the unit of its class."""
        if not entries:
            return
        request = [(self.key_of(unit), entry) for unit, entry in entries]
        question = partial(listed_members, request=request, anchors=self.anchors, sources=self.table_files)
        for answer in self.ask(question, "list the topics of findings"):
            for members in answer:
                stems = (name.removeprefix(entries[members.position][1].prefix) for name in members.names)
                self._learn(zip(members.units, stems, strict=True))
                yield members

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
        return sources_of(self.tables, self.cut([set(units)])[0])


class Catalogue(ClassIndex):
    """The units of a topology file, with all their `rows`. The constructor raises `Dependent` or `Unreadable`."""

    def __init__(self, file: str, options: Options) -> None:
        documents = read_documents(file, options)
        super().__init__(file, documents, options)
        self._needs_folder = documents.needs_folder
        sources = [*self.table_files.values()]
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
        """Return the rows of the readable tables, and the header and first row of each other one."""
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

    def ask(self, question: Callable[[Partition], T], purpose: str) -> list[T]:
        """Return the answer of the only partition."""
        return [question(self._partition)]

    def cut(self, groups: Sequence[Collection[int]], options: Options | None = None) -> list[Slice]:
        """Return a slice for each group of units. By default, its check searches for no causes."""
        positions = self.units.positions_of([[*self.anchors, *group] for group in groups])
        return slices_of(self._empty_slice(options), len(groups), [rows.table for rows in self.units.tables], positions)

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


def check_and_fold(slice_: Slice, check: Check) -> SliceResult:
    """Return the result of a slice. It has a record of its own only for each requirement that is not `folded`."""
    outcome, own = slice_.check(check), slice_.own
    if own is None or outcome.result.is_stopped:
        return outcome
    proof = outcome.result.proof
    weights = dict(own.by_stem.values())
    sound = _sound_requirements(outcome, own.unit_of)
    members = [weighted(entry, weights[unit]) for unit, entries in sound.items() for entry in entries]
    folded = _folded(members, outcome)
    keys = {entry.topic for entry in members}
    others = tuple(entry for entry in proof.requirements if entry.topic not in keys)
    exempt = sum(entry.exempt for entries in sound.values() for entry in entries)
    # A group keeps the key of its first member. The driver needs nothing about the other keys.
    dropped = keys.difference(entry.topic for entry in folded.stand_ins)
    proof = replace(proof, requirements=others, exempt_routes=proof.exempt_routes - exempt)
    return outcome._replace(
        result=replace(outcome.result, proof=proof),
        folded=folded,
        entries={key: entry for key, entry in outcome.entries.items() if key not in dropped},
        filters={key: filter_ for key, filter_ in outcome.filters.items() if key not in dropped},
        durable=outcome.durable - dropped,
        tally=outcome.tally.with_folded({unit: weights[unit] for unit in sound}),
    )


def weighted(entry: CheckedRequirement, weight: int) -> CheckedRequirement:
    """Return a requirement that stands for those of `weight` units."""
    if weight == 1:
        return entry
    routes, forbidden, exempt = entry.routes * weight, entry.forbidden * weight, entry.exempt * weight
    return entry._replace(routes=routes, forbidden=forbidden, exempt=exempt, alike=weight)


def _sound_requirements(
    outcome: SliceResult, unit_of: Callable[[str], int | None]
) -> Mapping[int, Sequence[CheckedRequirement]]:
    """Return the requirements of each sound unit."""
    requirements = outcome.result.proof.requirements
    uses_of_key = Counter(entry.topic for entry in requirements)
    by_unit: dict[int, list[CheckedRequirement]] = defaultdict(list)
    for entry in requirements:
        if (unit := unit_of(entry.stated_filter or entry.topic)) is not None:
            by_unit[unit].append(entry)
    mentioned = {unit for finding in outcome.result.findings for unit in outcome.units_in(finding, unit_of)}

    def is_plain(entry: CheckedRequirement) -> bool:
        is_open = entry.violated or entry.undecided or entry.unchecked or entry.input_error or entry.clients
        return not is_open and uses_of_key[entry.topic] == 1 and mask(entry.topic) == entry.topic

    def repeats_topic(entries: Sequence[CheckedRequirement]) -> bool:
        """Return whether one written entry has a topic twice. A stand-in would count it as two."""
        topics = {(outcome.entries.get(entry.topic), entry.stated_filter or entry.topic) for entry in entries}
        return len(topics) < len(entries)

    return {
        unit: entries
        for unit, entries in by_unit.items()
        if unit not in mentioned and all(map(is_plain, entries)) and not repeats_topic(entries)
    }


def _folded(members: Sequence[CheckedRequirement], outcome: SliceResult) -> Folded[CheckedRequirement]:
    """Group the requirements that `momlint.checking.large_tables.check` treats alike."""
    guarantees = _guarantees_by_key(outcome.result.proof)
    groups: dict[Hashable, list[CheckedRequirement]] = defaultdict(list)
    for entry in members:
        key = entry.topic
        groups[common_fields(entry), outcome.entries.get(key), key in outcome.durable, *guarantees[key]].append(entry)
    stand_ins = []
    for group in groups.values():
        sums: dict[str, Any] = {name: sum(getattr(entry, name) for entry in group) for name in COUNTS}
        stand_ins.append(group[0]._replace(**sums))
    return Folded((), tuple(stand_ins), tuple(map(Group.of, groups.values())))


def _guarantees_by_key(proof: Proof) -> defaultdict[str, list[int]]:
    """Number the guarantees of written entries, and return those that cover each requirement."""
    numbers: defaultdict[str, list[int]] = defaultdict(list)
    entries = (entry for topology in proof.guarantees for level in topology.levels for entry in level.entries)
    for number, entry in enumerate(entries):
        for key in entry.matches:
            numbers[key].append(number)
    return numbers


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


class Tally(NamedTuple):
    """The rows of one slice. `accounted` has the tables by their file, and `unselected` by their name."""

    accounted: RowCounts = _NO_ROWS
    unselected: RowCounts = _NO_ROWS
    #: The units with a row that an entry of ``topics`` has made a requirement.
    declaring: frozenset[int] = frozenset()
    judged: Judged = Judged()

    def with_folded(self, weights: Mapping[int, int]) -> Tally:
        """Return the tally with one weighted sum for some units. Each of them must have a requirement."""

        def folded(counts: RowCounts) -> RowCounts:
            sums: Counter[tuple[str, int | None]] = Counter()
            for (table, unit), rows in counts.items():
                if unit is not None and unit in weights:
                    sums[table, _FOLDED] += rows * weights[unit]
                else:
                    sums[table, unit] += rows
            return dict(sums)

        judged = self.judged._replace(counts=folded(self.judged.counts))
        return Tally(folded(self.accounted), folded(self.unselected), self.declaring.difference(weights), judged)


class BrokenClass(NamedTuple):
    """The finding at a `position` breaks a `topic` of a `unit`, and so the same `entry` of its whole class."""

    position: int
    unit: int
    topic: str
    entry: AlikeEntry


class SliceResult(NamedTuple):
    """The `result` of a slice, without the text of its tables."""

    result: FileResult
    #: The key of the written entry and the filter of each requirement, and the requirements with ``durable``.
    entries: Mapping[str, str]
    filters: Mapping[str, str]
    durable: frozenset[str]
    #: The unit at each line that a finding points to.
    lines: UnitsByLine = _NO_LINES
    tally: Tally = Tally()
    #: The ``replicas`` and ``min_insync_replicas`` of its topics, if a stopped mirror can stop a shared flow.
    mirror_numbers: frozenset[tuple[int, int]] = frozenset()
    #: The weighted requirements of the sound units, which the `result` lacks. See `check_and_fold`.
    folded: Sequence[CheckedRequirement] = ()
    #: The classes whose other topics a finding breaks too, although no slice checks them.
    broken_classes: Sequence[BrokenClass] = ()

    def units_in(self, finding: Finding, unit_of: Callable[[str], int | None]) -> set[int]:
        """Return the units that a finding points to, concerns or affects."""
        units = {self.lines.get(location) for location in locations_of(finding)}
        keys = [key for _, _, key in finding.concerns or ()]
        keys += (route.topic for route in finding.faults)
        for key in (*keys, *(finding.affected or Affected()).topics):
            units.add(unit_of(self.filters.get(key, key)))
        if finding.witness is not None and finding.witness.topic:
            units.add(unit_of(finding.witness.topic))
        return {unit for unit in units if unit is not None}


class OwnUnits(NamedTuple):
    """The units of a slice that are no anchors. `by_stem` has each, with the number of units that it stands for."""

    stems: Stems
    by_stem: Mapping[str, tuple[int, int]]

    def unit_of(self, name: str) -> int | None:
        """Return the unit of a name, if it is one of these."""
        return self.by_stem.get(self.stems.split(name)[1], (None,))[0]


class Slice(NamedTuple):
    """The topology `file` with a part of each table. `texts` has the content of that file and of its includes."""

    file: str
    texts: Mapping[str, bytes]
    tables: Mapping[str, TablePart]
    options: Options
    lines: UnitsByLine = _NO_LINES
    own: OwnUnits | None = None
    table_files: Mapping[str, TableFile] = {}

    def open(self) -> tuple[Opened, Options]:
        """Open the slice. Return it with options under which the trials of an edit read the same rows."""
        contents = dict(self.texts)
        parquet = {}
        for file, part in self.tables.items():
            if isinstance(part, CsvPart):
                contents[file] = part.data()
            else:
                parquet[os.path.realpath(file)] = part
        # The whole file was read within the limits of the run, and a worker may have another folder.
        options = replace(self.options, piped=contents, tables=parquet, root=os.path.abspath(os.sep))
        workspace = options.workspace()
        access = workspace.topology_access(self.file)
        read = partial(open_bytes, contents[self.file], self.file, access, settings=workspace)
        return workspace.in_time(read, sum(text.count(b"\n") for text in self.texts.values())), options

    def opened(self) -> Opened:
        """Open the slice for a command that checks other inputs in the same run."""
        with ReadCache().active():  # The whole tables have the same names.
            return self.open()[0]

    def check(self, check: Check) -> SliceResult:
        """Check the slice. A failure becomes part of the result."""
        entries: dict[str, str] = {}
        filters: dict[str, str] = {}
        durable, tally = set(), Tally()
        numbers: set[tuple[int, int]] = set()
        broken: list[BrokenClass] = []

        def run() -> FileResult:
            nonlocal tally
            opened, options = self.open()
            loaded = opened.topologies[0]
            tally = tally_of(loaded, self.lines)
            topics = loaded.topology.topics if loaded.topology else ()
            for topic in topics:
                entries[topic.name] = str(written_path(loaded, topic.place)[-1])
                filters[topic.name] = topic.filter
                if topic.durable:
                    durable.add(topic.name)
            if loaded.topology is not None:
                numbers.update(_mirror_numbers(loaded.topology))
            result = check(opened, options)
            if (policies := options.topic_policies) and self.own is not None:
                tally = tally._replace(judged=judged_in(loaded, policies, result.findings, self.own.unit_of))
            if self.own is not None and loaded.topology is not None and (policies or loaded.has_owners):
                broken.extend(self._broken_classes(loaded, result.findings, self.own))
            return result

        # The parts of one table have the same name, so they must not share a cache.
        with collecting_afterwards(), ReadCache().active():
            result = guarded(run, self.file, self.options)
        result.sources = {file: lines for file, lines in result.sources.items() if file in self.texts}
        locations = {location for finding in result.findings for location in locations_of(finding)}
        lines = {location: self.lines[location] for location in locations if location in self.lines}
        outcome = SliceResult(result, entries, filters, frozenset(durable), lines, tally, frozenset(numbers))
        return outcome._replace(broken_classes=broken)

    def _broken_classes(
        self, loaded: LoadedTopology, findings: Sequence[Finding], own: OwnUnits
    ) -> Iterator[BrokenClass]:
        """Yield the topics that break a rule as their whole class does, and those inside a broken wildcard."""
        if not findings:
            return
        owners = TopicOwners(loaded)
        by_name = {entry.filter: entry for entry in reversed(owners.by_key.values())}
        for position, finding in enumerate(findings):
            if breaks_whole_classes(finding):
                entries = [(name, by_name[name]) for name in names_in(finding) if name in by_name]
            else:
                keys = () if is_advice(finding) else owners.inside_wildcards(finding)
                entries = [(key, owners.by_key[key]) for key in keys]
            for name, entry in entries:
                unit, weight = own.by_stem.get(own.stems.split(entry.filter)[1], (0, 0))
                if weight <= 1:
                    continue
                stating_entries: Sequence[Topic | None] = owners.stating(name)
                for stating in stating_entries or [None]:
                    alike = alike_entry(loaded, entry, stating, self.table_files, own.stems)
                    yield BrokenClass(position, unit, entry.filter, alike)


def _mirror_numbers(topology: Topology) -> Iterator[tuple[int, int]]:
    has_failures = topology.tolerate is not None or any(colour.has_failures for colour in topology.colours)
    if topology.clustering.shares_flows and topology.links and has_failures:
        for entry in different_numbers(topology.entry_stores):
            yield entry.replicas, entry.min_insync_replicas


def locations_of(finding: Finding) -> Iterator[tuple[str, int]]:
    """Yield each file and line that a finding points to."""
    for file, span in ((finding.file, finding.span), finding.stable_location):
        yield file, span.start.line
    for related in (*finding.related, *finding.steps):
        yield related.file, related.span.start.line


def tally_of(loaded: LoadedTopology, units: Mapping[tuple[str, int], int]) -> Tally:
    """Count the rows of a slice. `units` has the unit at each file and line."""
    accounted: Counter[tuple[str, int | None]] = Counter()
    unselected: Counter[tuple[str, int | None]] = Counter()
    declaring = set()
    definitions = loaded.topology.definitions if loaded.topology else ()
    defining = {loaded.origins.written(entry.place).entry for entry in definitions}
    for account in loaded.origins.row_accounts:
        table, fates = account.table, account.fates()
        required: set[int] = set()
        for user in account.users:
            if user.entry.place.section == "topics" and user.entry.place.entry not in defining:
                required |= user.rows_like(user.made)
        if not isinstance(table, FileTable):
            unselected[table.name, None] += fates.count(Fate.UNSELECTED)
            continue
        accounted.update((table.file, units.get(location)) for location in table.reported)
        for number, fate in enumerate(fates):
            unit = units.get(table.line_of(number))
            accounted[table.file, unit] += 1
            if fate is Fate.UNSELECTED:
                unselected[table.name, unit] += 1
            elif fate is Fate.CHECKED and number in required and unit is not None:
                declaring.add(unit)
    return Tally(dict(accounted), dict(unselected), frozenset(declaring))


def total_rows(counts: Sequence[RowCounts], weights: Sequence[Mapping[int, int]]) -> Counter[str]:
    """Add up the rows of each table. Each slice has its `counts`, and the `weights` of its own units."""
    total: Counter[str] = Counter()
    for number, (of_slice, own) in enumerate(zip(counts, weights, strict=True)):
        # Every slice has the anchors and the tables without names, so only the first one counts them.
        shared_weight = 0 if number else 1
        for (table, unit), rows in of_slice.items():
            if unit == _FOLDED:
                total[table] += rows
            else:
                total[table] += rows * (shared_weight if unit is None else own.get(unit, shared_weight))
    return total


def require_all_rows(accounted: Counter[str], read: Mapping[str, int]) -> None:
    """Raise `Dependent` unless the slices have `accounted` for all rows that were `read` from each table."""
    for file, rows in read.items():
        if accounted[file] != rows:
            raise Dependent(f"its classes stand for {accounted[file]:,} rows of `{file}`, which has {rows:,}")
