"""Adds up the classes of several partitions. The counts are columns, so the driver builds no object for a class."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import chain
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

if TYPE_CHECKING:
    from numpy.typing import NDArray

#: The length of the digest that identifies a class in all partitions. It fills two 64-bit words.
KEY_BYTES: Final = 16


class CountedUnit(NamedTuple):
    """The first unit of a class in one partition, with the class's `key` and its `size` there.

    `entries` are the filters that match its stems, and that change a slice only if it has such a stem: those of written
    entries, and the `skipped_filters`. The first unit of such a class may become an anchor, so the partition also
    lists the second one, with the size 0.
    """

    unit: int
    stem: str | None
    key: bytes
    size: int
    entries: frozenset[str]


class ClassCounts(NamedTuple):
    """Some `CountedUnit` rows as columns. `entry_numbers` are positions in `entries`."""

    units: NDArray[np.int64]
    stems: Sequence[str | None]
    keys: NDArray[np.uint64]
    sizes: NDArray[np.int64]
    entry_numbers: NDArray[np.int64]
    entries: Sequence[frozenset[str]]

    @classmethod
    def of(cls, rows: Sequence[CountedUnit]) -> ClassCounts:
        """Return the columns of some rows."""
        numbers: dict[frozenset[str], int] = {}
        entry_numbers = [numbers.setdefault(row.entries, len(numbers)) for row in rows]
        return cls(
            units=np.array([row.unit for row in rows], np.int64),
            stems=[row.stem for row in rows],
            keys=np.frombuffer(b"".join(row.key for row in rows), np.uint64).reshape(-1, 2),
            sizes=np.array([row.size for row in rows], np.int64),
            entry_numbers=np.array(entry_numbers, np.int64),
            entries=[*numbers],
        )


class Classes(NamedTuple):
    """The unit that stands for each class, in ascending order, with its stem, and the key and size of the class."""

    units: NDArray[np.int64]
    stems: Sequence[str | None]
    keys: NDArray[np.uint64]
    sizes: NDArray[np.int64]

    def key_of(self, unit: int) -> bytes:
        """Return the key of the class for which a unit stands."""
        return bytes(self.keys[self.units.searchsorted(unit)].tobytes())


def merged_counts(parts: Sequence[ClassCounts]) -> tuple[Classes, dict[int, str | None]]:
    """Return the classes of all partitions, and the units that leave them to become anchors, with their stems.

    An entry with a wildcard may require nothing, or something else, in a slice without any of its topics. So the first
    unit with each set of `CountedUnit.entries` becomes an anchor.
    """
    units, keys = np.concatenate([part.units for part in parts]), np.concatenate([part.keys for part in parts])
    stems = np.array([*chain.from_iterable(part.stems for part in parts)], object)
    by_unit = np.argsort(units)
    entry_numbers, first_rows = np.unique(_entry_numbers(parts)[by_unit], return_index=True)
    anchors = by_unit[first_rows[entry_numbers > 0]]

    # This sort is stable, so the rows of a class stay in the order of their units.
    order = by_unit[np.lexsort(keys[by_unit].T)]
    is_new_class = np.ones(len(order), bool)
    is_new_class[1:] = (keys[order[1:]] != keys[order[:-1]]).any(axis=1)
    starts = np.flatnonzero(is_new_class)
    taken = np.isin(order[starts], anchors)
    sizes = np.add.reduceat(np.concatenate([part.sizes for part in parts])[order], starts) - taken
    rows, sizes = order[(starts + taken)[sizes > 0]], sizes[sizes > 0]

    ascending = np.argsort(units[rows])
    rows = rows[ascending]
    classes = Classes(units[rows], stems[rows].tolist(), keys[rows], sizes[ascending])
    return classes, dict(zip(units[anchors].tolist(), stems[anchors].tolist(), strict=True))


def _entry_numbers(parts: Sequence[ClassCounts]) -> NDArray[np.int64]:
    """Return a number for the entries of each row that is equal in all partitions. Without entries, it is 0."""
    numbers: dict[frozenset[str], int] = {frozenset(): 0}
    columns = []
    for part in parts:
        renumbered = np.array([numbers.setdefault(entries, len(numbers)) for entries in part.entries], np.int64)
        columns.append(renumbered[part.entry_numbers])
    return np.concatenate(columns)
