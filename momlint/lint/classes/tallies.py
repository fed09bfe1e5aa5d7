"""Adds up what the slices have made of their rows, and compares that with the rows that were read.

A slice counts the rows that its loader has checked, reported or left unselected. A unit's rows count once for each unit
of its class. If a reader, a partition or a slice loses a row, the sum is too small, and the classes prove nothing.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias

from momlint.base.table_limit import Dependent
from momlint.model.topology.short_forms.row_accounts import Fate
from momlint.source.tables import FileTable

if TYPE_CHECKING:
    from momlint.model.topology import LoadedTopology

#: A number of rows, by table and unit. The rows of a table without names belong to no unit.
RowCounts: TypeAlias = Mapping[tuple[str, int | None], int]
_NO_ROWS: RowCounts = {}
#: Stands for the folded units of a slice, whose rows are already weighted.
_FOLDED: Final = -1


class Tally(NamedTuple):
    """The rows of one slice. `accounted` has the tables by their file, and `unselected` by their name."""

    accounted: RowCounts = _NO_ROWS
    unselected: RowCounts = _NO_ROWS
    #: The units with a row that an entry of ``topics`` has selected.
    declaring: frozenset[int] = frozenset()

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

        return Tally(folded(self.accounted), folded(self.unselected), self.declaring.difference(weights))


def tally_of(loaded: LoadedTopology, units: Mapping[tuple[str, int], int]) -> Tally:
    """Count the rows of a slice. `units` has the unit at each file and line."""
    accounted: Counter[tuple[str, int | None]] = Counter()
    unselected: Counter[tuple[str, int | None]] = Counter()
    declaring = set()
    for account in loaded.origins.row_accounts:
        table, fates = account.table, account.fates()
        if not isinstance(table, FileTable):
            unselected[table.name, None] += fates.count(Fate.UNSELECTED)
            continue
        accounted.update((table.file, units.get(location)) for location in table.reported)
        for number, fate in enumerate(fates):
            unit = units.get(table.line_of(number))
            accounted[table.file, unit] += 1
            if fate is Fate.UNSELECTED:
                unselected[table.name, unit] += 1
            elif fate is Fate.CHECKED and account.has_topics and unit is not None:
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
