"""Reads a topology file with large tables, divides its units into classes, and cuts slices out of it."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias

import numpy as np

from momlint.base.access import MAX_MEGABYTES, MEGABYTE, Access
from momlint.base.table_limit import MAX_ROWS, Dependent
from momlint.lint.classes.anchors import Anchors
from momlint.lint.classes.conditions import MAX_TABLE_ROWS, require_known_keys, require_whole_levels
from momlint.lint.classes.rows import MissingColumn, TableRows
from momlint.lint.classes.signatures import Signer
from momlint.lint.classes.slices import Slice
from momlint.lint.classes.units import Stems, Units
from momlint.model.topology.files import IncludedFiles, is_pattern
from momlint.model.topology.includes import DocumentReader, filled_documents
from momlint.model.topology.loaded import LoadedTopology
from momlint.model.topology.short_forms.row_tables import TableFiles, wanted_columns
from momlint.model.topology.syntaxes import Syntax, has_wildcards
from momlint.model.topology.table_layout import layout_of, written_topics
from momlint.source.doubtful_rows import is_error_value
from momlint.source.large_tables import LargeCsv, LargeParquet, LargeTable, TablePart
from momlint.source.parquet_table import InvalidParquet, ParquetReader, is_parquet
from momlint.source.readers import read_any

if TYPE_CHECKING:
    from momlint.lint.options import Options
    from momlint.model.topology.short_forms.row_tables import WrittenEntry

#: The most bytes of a table that is checked by class, unless ``--max-file-mb`` is given.
MAX_TABLE_BYTES: Final = 2_000 * MEGABYTE
#: The most anchors beyond those that the links and entries need. Each is checked again in every slice.
MAX_FURTHER_ANCHORS: Final = 2_000

#: The signature of a stem, the pattern of its rows, and the unit itself if it is like no other.
_ClassKey: TypeAlias = tuple[frozenset[int], tuple[str, ...], bytes, int | None]


class Unreadable(Exception):
    """A mistake leaves the units unknown. The check of `slice` reports it, and `sources` has its tables."""

    def __init__(self, slice_: Slice, tables: Sequence[LargeTable]) -> None:
        super().__init__()
        self.slice = slice_
        self.sources = _sources_of(tables, slice_)


class Cut(NamedTuple):
    """A `slice` with the anchors and some further `units`. `lines` has the unit at each file and line of its tables."""

    slice: Slice
    units: Collection[int]
    lines: Mapping[tuple[str, int], int]


class Catalogue:
    """The units of a topology file. The constructor raises `Dependent` or `Unreadable`.

    Each of the `classes` lists its units, and starts with the one that stands for them. The `anchors` are in none.
    """

    def __init__(self, file: str, options: Options) -> None:
        self.file = file
        self._options = replace(options, finds_corrections=False, finds_root_causes=False)
        self.tables: list[LargeTable] = []
        try:
            entries = self._read_documents(options.access(file))
            self._open_tables(entries)
            names: dict[str, int] = {}
            self.rows = self._read_rows(entries, names)
        except InvalidParquet as error:
            raise Dependent(error.message) from error
        except (OSError, ValueError) as error:
            raise Dependent("one of its files cannot be read") from error
        if not any(rows.layout.core for rows in self.rows):
            raise Dependent("no column of its tables has the names of topics")
        first_rows = {rows: rows.network_rows() for rows in self.rows}
        #: The parts of the tables that belong to the network as a whole.
        self._shared: dict[str, TablePart] = {}
        network = self._open_network(first_rows)
        assert network.topology is not None
        self.stems = Stems(network.topology)
        self.units = units = Units(self.rows, list(names), self.stems)
        del names
        patterns = units.patterns()
        self.anchors: set[int] = set()
        for rows, of_rows in zip(units.tables, units.of_rows, strict=True):
            self.anchors.update(of_rows[first_rows[rows]].tolist())
        most_anchors = len(self.anchors) + MAX_FURTHER_ANCHORS
        written = written_topics(network, {rows.table.file for rows in units.tables})
        self._written_filters = {topic.filter for topic in written}
        self.anchors |= Anchors(network, written, self.stems, units, patterns).all()
        self.classes = self._classes(network, patterns)
        self._members = {members[0]: members for members in self.classes}
        #: The number of unselected rows of the tables that the YAML files have themselves.
        self.unselected_inline = {
            name: count for name, count in network.origins.unselected_rows.items() if name in self.texts
        }
        if len(self.anchors) > most_anchors:
            raise Dependent(f"over {MAX_FURTHER_ANCHORS:,} of its topics share a written entry or a subscription")

    def _read_documents(self, access: Access) -> dict[str, list[WrittenEntry]]:
        """Validate the file and its includes. Return the entries that share each file of rows."""
        source = read_any(access.read(self.file), self.file)
        documents = filled_documents(source)
        if len(documents) != 1:
            raise Dependent("it has several documents")
        loaded = LoadedTopology(source, 0, access, sources=[source])
        DocumentReader(loaded, IncludedFiles(access, None, None)).add(source, documents[0])
        require_known_keys(loaded.checked)
        self.texts = {part.file: access.read(part.file) for part in loaded.sources}
        #: Whether a slice needs the folder of the file, to find the matches of an include.
        self.needs_folder = False
        for checked in loaded.checked:
            self.needs_folder |= any(map(is_pattern, (checked.model and checked.model.include) or ()))
        return TableFiles(loaded.documents, access).users_of_files(loaded.checked)

    def _open_tables(self, entries: Mapping[str, Sequence[WrittenEntry]]) -> None:
        is_default = self._options.max_bytes == MAX_MEGABYTES * MEGABYTE
        usual_access = self._options.access(self.file)
        wide_access = (
            replace(self._options, max_bytes=MAX_TABLE_BYTES).access(self.file) if is_default else usual_access
        )
        for file, users in entries.items():
            wanted = wanted_columns(users)
            # A Spark worker has the content of a small file only under the usual limit.
            is_small = os.path.isfile(file) and os.path.getsize(file) <= self._options.max_bytes
            access = wide_access if os.path.exists(file) and not is_small else usual_access
            table: LargeTable
            if is_parquet(users[0].model.for_each):
                table = LargeParquet(file, ParquetReader(file, wanted.all, access))
            else:
                table = LargeCsv(file, access.read(file), wanted)
                if not table.is_text or table.has_conflict_marker():
                    raise Dependent(f"`{file}` is not text, or has conflict markers")
            if table.most_rows() > MAX_TABLE_ROWS + 1:
                raise Dependent(f"`{file}` has more than {MAX_TABLE_ROWS:,} rows")
            self.tables.append(table)

    def _read_rows(self, entries: Mapping[str, Sequence[WrittenEntry]], names: dict[str, int]) -> list[TableRows]:
        all_rows = []
        for table in self.tables:
            layout = layout_of(entries[table.file])
            if not layout.core and table.most_rows() > MAX_ROWS + 1:
                raise Dependent(f"each row of `{table.file}` is a broker or a link")
            try:
                all_rows.append(TableRows(table, layout, names if layout.core else {}))
            except MissingColumn:
                raise Unreadable(self._first_rows(), self.tables) from None
            if isinstance(table, LargeCsv) and table.malformed:
                raise Unreadable(self._first_rows(), self.tables)
        return all_rows

    def _first_rows(self) -> Slice:
        """Return a slice with the header and the first row of each table, and with any malformed row."""
        parts = {}
        for table in self.tables:
            first = next(table.rows(), None)
            parts[table.file] = table.parts([first[:1] if first else ()])[0]
        return Slice(self.file, self.texts, parts, self._options)

    def _open_network(self, first_rows: Mapping[TableRows, Sequence[int]]) -> LoadedTopology:
        """Resolve the file with only the rows that make its brokers, links and service levels."""
        parts = {}
        for rows, numbers in first_rows.items():
            parts[rows.table.file] = rows.table.parts([rows.positions[numbers].tolist()])[0]
            if not rows.layout.core:
                self._shared[rows.table.file] = parts[rows.table.file]
        slice_ = Slice(self.file, self.texts, parts, self._options)
        network = slice_.open()[0].topologies[0]
        if network.topology is None:
            raise Unreadable(slice_, self.tables)
        require_whole_levels(network.topology)
        return network

    def _classes(self, network: LoadedTopology, patterns: Sequence[bytes]) -> list[list[int]]:
        """Return the classes. Add an anchor for each set of written entries that a stem matches."""
        topology = network.topology
        assert topology is not None
        signer = Signer(topology, self._written_filters, self.stems)
        alone = self._doubtful_units()
        classes: dict[_ClassKey, list[int]] = {}
        for unit, (stem, pattern) in enumerate(zip(self.units.stems, patterns, strict=True)):
            if not pattern:
                continue
            is_plain = stem is not None and signer.is_plain(stem)
            if stem and not is_plain and _is_filter(stem, topology.syntax):
                raise Dependent(f"a row has `{stem}`, which is a wildcard filter or starts with `$`")
            if unit not in self.anchors:
                own_unit = None if is_plain and unit not in alone else unit
                classes.setdefault((*signer.signature(stem or ""), pattern, own_unit), []).append(unit)
        # An entry with a wildcard may require nothing, or something else, in a slice without any of its topics.
        first_by_entries: dict[frozenset[str], list[int]] = {}
        for (beginnings, *_), members in classes.items():
            if filters := signer.filters_of(beginnings) & self._written_filters:
                first_by_entries.setdefault(filters, members)
        for members in first_by_entries.values():
            self.anchors.add(members.pop(0))
        return [members for members in classes.values() if members]

    def _doubtful_units(self) -> set[int]:
        """Return the units with a row that the reader may skip. It could be a row of totals if it has only a name."""
        doubtful = set()
        for rows, units in zip(self.units.tables, self.units.of_rows, strict=True):
            empty = [number for number, values in enumerate(rows.shapes) if values and not any(values.values())]
            doubtful.update(units[~rows.is_plain | np.isin(rows.shape_numbers, empty)].tolist())
        return doubtful

    def cut(self, groups: Sequence[Collection[int]], options: Options | None = None) -> list[Cut]:
        """Return a slice for each group of units. By default, its check searches for no causes."""
        by_table = self.units.positions_of([[*self.anchors, *group] for group in groups])
        parts = [rows.table.parts(own) for rows, own in zip(self.units.tables, by_table, strict=True)]
        cuts = []
        for number, group in enumerate(groups):
            tables = dict(self._shared)
            lines = {}
            for rows, own_parts, positions in zip(self.units.tables, parts, by_table, strict=True):
                part = tables[rows.table.file] = own_parts[number]
                for file, line, position in rows.table.lines_of(part, positions[number]):
                    lines[file, line] = positions[number][position]
            cuts.append(Cut(Slice(self.file, self.texts, tables, options or self._options), group, lines))
        return cuts

    def unit_of(self, name: str) -> int | None:
        """Return the unit of a name, if its stem has rows."""
        return self.units.numbers.get(self.stems.split(name)[1])

    def names_like(self, name: str) -> list[str]:
        """Return a name of the unit that stands for a class, for each unit of the class. Other names stay alone.

        The name may be an ``arrives_as`` with any head.
        """
        stem = name
        while stem not in self.units.numbers and self.stems.separator in stem and name not in self._written_filters:
            stem = stem.partition(self.stems.separator)[2]
        members = self._members.get(self.units.numbers.get(stem, -1), ())
        return [name.removesuffix(stem) + (self.units.stems[unit] or "") for unit in members] or [name]

    def sources(self, units: Iterable[int] | None) -> dict[str, Sequence[str]]:
        """Return the lines of the tables for excerpts, with the rows of some units. With None, they have no lines."""
        if units is None:
            return {file: () for table in self.tables for file in table.files()}
        return _sources_of(self.tables, self.cut([set(units)])[0].slice)


def _is_filter(stem: str, syntax: Syntax) -> bool:
    return stem.startswith("$") or (has_wildcards(stem, syntax) and not is_error_value(stem))


def _sources_of(tables: Sequence[LargeTable], slice_: Slice) -> dict[str, Sequence[str]]:
    """Return the lines of the tables in a slice, by file."""
    sources: dict[str, Sequence[str]] = {}
    for table in tables:
        sources |= dict.fromkeys(table.files(), ()) | table.sources(slice_.tables[table.file])
    return sources
