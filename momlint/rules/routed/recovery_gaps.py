"""Groups the missing entries of recovery tables by the route, table or colour that should have them (MOM405).

If one route omits a colour, for example, all deliveries that stop there in that colour form one `RecoveryGap`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from momlint.model.routed.arrays import distinct
from momlint.model.routed.overlay import NO_ROW
from momlint.prove.routed.recovery_faults import RecoveryFaults
from momlint.rules.routed.subjects import broker as broker_subject
from momlint.rules.routed.subjects import colour as colour_subject
from momlint.rules.routed.subjects import hop, missing

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.findings import Subject
    from momlint.prove.routed.deliveries import EngineResults
    from momlint.prove.routed.recovery.tables import ExpandedTables
    from momlint.rules.routed.root_causes import Blamed, Causes, TableEntry


@dataclass(slots=True)
class RecoveryGap:
    """Missing routing entries for required destinations that are reachable (MOM405).

    `row` is the route that should provide them, or `NO_ROW`. `broker` is -1 if the colour has no routes at all. `cells`
    holds (broker, destination, first colour, number of colours). `lost` holds the int64 keys of the required deliveries
    that stop at the missing `entries`.
    """

    row: int
    broker: int
    colour: int
    cells: list[tuple[int, int, int, int]] = field(default_factory=list)
    entries: list[TableEntry] = field(default_factory=list)
    lost: list[NDArray[np.int64]] = field(default_factory=list)


class RecoveryFacts(RecoveryFaults):
    """The faulty routes in a topology's recovery tables, and the gaps that the root causes reveal."""

    def __init__(self, context: EngineResults, entries: ExpandedTables, causes: Causes) -> None:
        super().__init__(context, entries)
        self.causes = causes

    @cached_property
    def _named(self) -> NDArray[np.bool_]:
        """Return a mask (bool[C]) of the colours that have at least one route."""
        if (report := self.context.block_report) is not None:
            return ~np.isin(np.arange(self.overlay.colours), report.unnamed)
        return self.table.named_colours()

    @cached_property
    def gaps(self) -> list[RecoveryGap]:
        """Return the missing entries that required broker pairs need, grouped by route, table or colour."""
        by_empty_colour: dict[int, RecoveryGap] = {}
        lost_of: defaultdict[tuple[int, int], list[tuple[TableEntry, NDArray[np.int64]]]] = defaultdict(list)
        for blamed in self.causes.missing.values():
            for colour, keys in self.parts(blamed):
                if colour is None:
                    lost_of[blamed.entry.location, blamed.entry.dest].append((blamed.entry, keys))
                else:
                    gap = by_empty_colour.setdefault(colour, RecoveryGap(NO_ROW, -1, colour))
                    gap.entries.append(blamed.entry)
                    gap.lost.append(keys)
        gaps = [by_empty_colour[colour] for colour in sorted(by_empty_colour)]
        by_place: dict[tuple[int, int], RecoveryGap] = {}
        for (broker, to), parts in sorted(lost_of.items()):
            colours = distinct(np.concatenate([self.overlay.keys.colour_of(keys) for _, keys in parts]))
            first = int(colours[0])
            row = self._row_for(broker, to, first)
            gap = by_place.setdefault((row, broker), RecoveryGap(row, broker, first))
            gap.colour = min(gap.colour, first)
            gap.cells.append((broker, to, first, colours.size))
            gap.entries += [entry for entry, _ in parts]
            gap.lost += [keys for _, keys in parts]
        return gaps + [by_place[key] for key in sorted(by_place)]

    def parts(self, blamed: Blamed) -> Iterator[tuple[int | None, NDArray[np.int64]]]:
        """Yield the deliveries that a missing routing entry breaks, grouped by colour.

        Each colour without routes is yielded separately. All other colours are grouped under None.
        """
        keys = np.array(blamed.keys, np.int64)
        colours = self.overlay.keys.colour_of(keys)
        is_named = self._named[colours]
        if is_named.any():
            yield None, keys[is_named]
        for colour in distinct(colours[~is_named]).tolist():
            yield colour, keys[colours == colour]

    def _row_for(self, broker: int, to: int, colour: int) -> int:
        """Return the route that should list the colour, preferring the correct next hop, or `NO_ROW`."""
        rows = self.rows_of(broker, to)
        if len(rows) > 1:
            nearest = self.towards.column(colour, to).nearest[broker]
            rows = [row for row in rows if self.table.via[row] == nearest] or rows
        return rows[0] if rows else NO_ROW

    def affected_by_gap(self, gap: RecoveryGap) -> NDArray[np.int64]:
        """Return the required deliveries that stop at the missing entries.

        Each delivery is encoded as ``(colour * n + dest) * n + source``, in a sorted int64 array.
        """
        return np.sort(np.concatenate(gap.lost))

    def subjects_of_gap(self, gap: RecoveryGap) -> frozenset[Subject]:
        """Identify the missing routing entries, for deduplicating findings."""
        subjects: set[Subject] = set()
        for table_entry in gap.entries:
            names = missing(table_entry)
            if gap.broker < 0:
                names = {colour_subject(gap.colour), hop(table_entry.location, table_entry.hop)}
            subjects |= names
            broker = self._broker_to_blame.get((table_entry.location, table_entry.dest, table_entry.hop))
            if broker is not None:
                subjects.add(broker_subject(broker))
        return frozenset(subjects)

    @cached_property
    def _broker_to_blame(self) -> dict[tuple[int, int, int], int]:
        """Map each missing entry (broker, destination, hop) to the broker identified as its root cause."""
        return {
            (entry.location, entry.dest, entry.hop): cause.subject[0]
            for cause in self.causes.needed
            if cause.kind == "missing" and cause.scope == "broker"
            for entry in cause.entries
        }
