"""Divides the units of some stems into classes, and answers the driver's questions about them.

One process has a single partition with all rows. On Spark, each executor has some partitions.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Collection, Iterable, Mapping, Sequence
from hashlib import blake2b
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias

import numpy as np

from momlint.lint.classes.anchors import Anchors, Misspelt, Network
from momlint.lint.classes.counts import KEY_BYTES, ClassCounts, CountedUnit
from momlint.lint.classes.signatures import Signer, skipped_filters
from momlint.lint.classes.units import Stems, Units
from momlint.model.facts.syntaxes import Syntax, has_wildcards
from momlint.source.doubtful_rows import is_error_value

if TYPE_CHECKING:
    from momlint.lint.classes.rows import TableRows

#: The stem of some units. A row that is not data has none.
StemsByUnit: TypeAlias = dict[int, str | None]
#: The signature of a stem, the pattern of its rows, and the unit itself if it is like no other.
_LocalKey: TypeAlias = tuple[frozenset[int], tuple[str, ...], bytes, int | None]

#: A unit on Spark is the number of its first row's table, above these bits, and that row's position.
_POSITION_BITS: Final = 50
#: This bit puts the units without a stem last, as `Units` does.
_WITHOUT_STEM: Final = 1 << 60


class Survey(NamedTuple):
    """What a partition knows by itself. `first` are the units of the network's rows, and are among the `anchors`."""

    first: Collection[int]
    anchors: StemsByUnit
    classes: ClassCounts
    #: The first unit whose stem is a filter, with that stem.
    first_filter: tuple[int, str] | None
    #: For MOM834: the `Anchors.suspects`, and whether a row has ``never``.
    suspects: Mapping[str, str]
    forbids: bool


class Partition:
    """All rows of some stems. The constructor raises `Dependent`.

    If it `is_whole`, a unit is its number in `units`. Otherwise it is the location of its first row, which gives the
    units of all partitions the same order.
    """

    def __init__(self, tables: Sequence[TableRows], names: Sequence[str], network: Network, *, is_whole: bool) -> None:
        self._network = network
        stems = Stems(network.topology)
        self.units = Units(tables, names, stems)
        self._ids = range(len(self.units.stems)) if is_whole else self._first_rows(names, stems)
        patterns = self.units.patterns()
        self._anchors = Anchors(network, stems, self.units, patterns)
        self._own_anchors = self._anchors.local()
        self._first_filter: tuple[int, str] | None = None
        self._entries: dict[bytes, frozenset[str]] = {}
        self._classes = self._classified(stems, patterns)

    def _first_rows(self, names: Sequence[str], stems: Stems) -> Sequence[int]:
        units = self.units
        first = np.full(len(units.stems), _WITHOUT_STEM)
        for number, (rows, of_rows) in enumerate(zip(units.tables, units.of_rows, strict=True)):
            locations = rows.positions + (number << _POSITION_BITS)
            np.minimum.at(first, of_rows, locations)
            # A row that is not data may be the first to have the name of a stem.
            for row in np.flatnonzero(of_rows >= len(units.numbers)).tolist():
                unit = units.numbers[stems.split(names[rows.name_numbers[row]])[1]]
                first[unit] = min(first[unit], locations[row])
        first[len(units.numbers) :] += _WITHOUT_STEM
        locations_of_units: list[int] = first.tolist()
        return locations_of_units

    def _classified(self, stems: Stems, patterns: Sequence[bytes]) -> dict[bytes, list[int]]:
        """Return the numbers of the units in each class."""
        topology, written = self._network.topology, self._network.entry_filters
        signer = Signer(topology, written, stems)
        alone = self._doubtful_units()
        alike: dict[_LocalKey, list[int]] = {}
        for unit, (stem, pattern) in enumerate(zip(self.units.stems, patterns, strict=True)):
            if not pattern:
                continue
            is_plain = stem is not None and signer.is_plain(stem)
            if stem and not is_plain and _is_filter(stem, topology.syntax):
                self._first_filter = self._ids[unit], stem
                return {}
            own_unit = None if is_plain and unit not in alone else self._ids[unit]
            alike.setdefault((*signer.signature(stem or ""), pattern, own_unit), []).append(unit)
        classes: dict[bytes, list[int]] = {}
        needing_anchor = written | skipped_filters(topology)
        for (beginnings, aliases, pattern, own_unit), members in alike.items():
            signature = sorted(beginnings), aliases, self._cells_of(pattern), own_unit
            key = blake2b(ascii(signature).encode(), digest_size=KEY_BYTES).digest()
            classes[key] = sorted(classes[key] + members) if key in classes else members
            if filters := signer.filters_of(beginnings) & needing_anchor:
                self._entries[key] = filters
        return classes

    def _cells_of(self, pattern: bytes) -> list[tuple[str, ...]]:
        """Return the rows of a pattern as text, because each partition numbers its patterns by itself."""
        cells = [(row.rows.table.file, row.prefix, *row.values.values()) for row in self.units.rows_of(pattern)]
        return cells if any(rows.layout.is_ordered for rows in self.units.tables) else sorted(cells)

    def _doubtful_units(self) -> set[int]:
        """Return the units with a row that the reader may skip. It could be a row of totals if it has only a name."""
        doubtful = set()
        for rows, units in zip(self.units.tables, self.units.of_rows, strict=True):
            empty = [number for number, values in enumerate(rows.shapes) if values and not any(values.values())]
            doubtful.update(units[~rows.is_plain | np.isin(rows.shape_numbers, empty)].tolist())
        return doubtful

    def _numbers_of(self, units: Iterable[int]) -> list[int]:
        """Return the number of each unit that this partition has."""
        ids, numbers = self._ids, []
        for unit in units:
            number = bisect_left(ids, unit)
            if number < len(ids) and ids[number] == unit:
                numbers.append(number)
        return numbers

    def _stems_of(self, numbers: Iterable[int]) -> StemsByUnit:
        return {self._ids[number]: self.units.stems[number] for number in numbers}

    def survey(self, first_rows: Mapping[str, Sequence[int]]) -> Survey:
        """Return the anchors and the classes. `first_rows` has the positions of the network's rows in each table."""
        first = set()
        for rows, of_rows in zip(self.units.tables, self.units.of_rows, strict=True):
            first.update(of_rows[np.isin(rows.positions, first_rows[rows.table.file])].tolist())
        anchors = self._stems_of(first | self._own_anchors)
        spelling = self._anchors.suspects(), self._anchors.forbids()
        return Survey([*self._stems_of(first)], anchors, self.classes(anchors), self._first_filter, *spelling)

    def misspelt(self, suspects: Mapping[str, str]) -> Misspelt:
        """Compare the forbidden topics with the `suspects` of all partitions."""
        return self._anchors.misspelt(suspects)

    def units_named(self, misspelt: Misspelt) -> tuple[StemsByUnit, dict[str, tuple[int, str]]]:
        """Return the units of the stems in `misspelt`, and the first listed unit that has each of its words."""
        numbers = self.units.numbers
        listing = {}
        for word, stem in self._anchors.first_listing(misspelt.words).items():
            listing[word] = self._ids[numbers[stem]], stem
        return self._stems_of(numbers[stem] for stem in misspelt.stems if stem in numbers), listing

    def classes(self, anchors: Iterable[int]) -> ClassCounts:
        """Count the units of each class, without the `anchors`."""
        excluded, rows = set(self._numbers_of(anchors)), []
        for key, members in self._classes.items():
            others = [number for number in members if number not in excluded]
            entries = self._entries.get(key, frozenset())
            size = len(others)
            for unit, stem in self._stems_of(others[: 2 if entries else 1]).items():
                rows.append(CountedUnit(unit, stem, key, size, entries))
                size = 0
        return ClassCounts.of(rows)

    def by_stem(self, weights: Mapping[int, int]) -> dict[str, tuple[int, int]]:
        """Return those of some units that this partition has, each with its weight."""
        stems = self._stems_of(self._numbers_of(weights))
        return {stem: (unit, weights[unit]) for unit, stem in stems.items() if stem is not None}

    def members(self, keys: Collection[bytes]) -> dict[bytes, StemsByUnit]:
        """Return the units of some classes, with any anchors that are like them."""
        return {key: self._stems_of(self._classes[key]) for key in keys if key in self._classes}

    def positions_of(self, groups: Sequence[Iterable[int]]) -> list[list[dict[int, int]]]:
        """Return the unit at each position of the rows of some groups of units, for each table and each group."""
        by_table = self.units.positions_of([self._numbers_of(group) for group in groups])
        for by_group in by_table:
            for units in by_group:
                for position, number in units.items():
                    units[position] = self._ids[number]
        return by_table


def _is_filter(stem: str, syntax: Syntax) -> bool:
    return stem.startswith("$") or (has_wildcards(stem, syntax) and not is_error_value(stem))
