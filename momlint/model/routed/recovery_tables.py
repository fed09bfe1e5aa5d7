"""Store the recovery tables of all brokers as arrays.

A recovery table gives a broker's next hops in every colour. It is *condensed*: one route lists all colours in which a
destination has the same next hop, instead of one table for each colour.

Reading the tables needs 25 bytes for each route, and 4 more for each colour that the route lists. A check then holds 8
bytes for each routing entry in each process, and 16 for each entry that a failure changes.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import chain
from typing import NamedTuple, overload

import numpy as np
from numpy.typing import NDArray

from momlint.findings import Place
from momlint.model.routed.arrays import compact, distinct, gather, starts_of
from momlint.model.routed.excerpt import BlockReport
from momlint.model.topology.resolution.recovery_patterns import PatternRows, RouteArrays
from momlint.model.topology.resolved import RecoveryRow
from momlint.source.row_locations import row_place, table_place


@dataclass(frozen=True, slots=True)
class RecoveryTable:
    """The recovery routes of all brokers. Each row has a destination, a next hop and a set of colours.

    With R rows, C colours and K listed ids:

    ============  =========  ============================================================================
    field         shape      meaning
    ============  =========  ============================================================================
    ``broker``    int32[R]   the broker that owns the route
    ``to``        int32[R]   the destination
    ``via``       int32[R]   the next hop
    ``inverted``  bool[R]    the row's run lists the colours in which it does *not* apply
    ``start``     int64[R+1] run r is ``listed[start[r]:start[r + 1]]``
    ``listed``    int32[K]   dense colour ids, strictly ascending in each run
    ``position``  int32[R]   where the row was read: a line of CSV or a row of Parquet (both from 1). Only a table
                             file gives it a meaning
    ============  =========  ============================================================================

    A row is inverted exactly when it applies in more than half of the colours: most rows apply in all colours but
    a few, and so the arrays stay as short as the differences between colours.

    The last `shared` rows come from default and wildcard routes.
    """

    colours: int
    broker: NDArray[np.int32]
    to: NDArray[np.int32]
    via: NDArray[np.int32]
    inverted: NDArray[np.bool_]
    start: NDArray[np.int64]
    listed: NDArray[np.int32]
    position: NDArray[np.int32]
    shared: int = 0

    @property
    def rows(self) -> int:
        """Return the number of routes."""
        return int(self.broker.size)

    @property
    def set_sizes(self) -> NDArray[np.int64]:
        """Return the number of colours in which each route applies (int64[R])."""
        lengths = np.diff(self.start)
        return np.where(self.inverted, self.colours - lengths, lengths)

    def colours_of(self, row: int) -> NDArray[np.int32]:
        """Return the sorted colours in which the route applies (int32)."""
        run = self.listed[self.start[row] : self.start[row + 1]]
        if not self.inverted[row]:
            return run
        inside = np.ones(self.colours, bool)
        inside[run] = False
        return np.flatnonzero(inside).astype(np.int32)

    def select(self, rows: NDArray[np.intp], shared: int = 0) -> RecoveryTable:
        """Return some routes, of which the last `shared` come from patterns."""
        start, listed = gather(self.start, self.listed, rows)
        return RecoveryTable(
            self.colours,
            broker=self.broker[rows],
            to=self.to[rows],
            via=self.via[rows],
            inverted=self.inverted[rows],
            start=start,
            listed=listed,
            position=self.position[rows],
            shared=shared,
        )

    def towards(self, is_held: NDArray[np.bool_]) -> RecoveryTable:
        """Return the routes to the destinations in `is_held` (bool[N])."""
        rows = np.flatnonzero(is_held[self.to])
        return self.select(rows, shared=int(np.count_nonzero(rows >= self.rows - self.shared)))

    def named_colours(self) -> NDArray[np.bool_]:
        """Return a mask (bool[C]) of the colours that have at least one route."""
        is_exception = np.repeat(self.inverted, np.diff(self.start))
        included = np.bincount(self.listed[~is_exception], minlength=self.colours) > 0
        left_out = np.bincount(self.listed[is_exception], minlength=self.colours)
        named: NDArray[np.bool_] = included | (left_out < int(np.count_nonzero(self.inverted)))
        return named


class FileRows(Sequence[RecoveryRow]):
    """A lazy sequence of `RecoveryRow` objects backed by the arrays of a recovery table file.

    If `held` (bool[N]) is given, `table` has only the routes to those destinations. `report` then describes the rest.
    """

    def __init__(
        self,
        table: RecoveryTable,
        document: int,
        held: NDArray[np.bool_] | None = None,
        report: BlockReport | None = None,
    ) -> None:
        self.table = table
        self.document = document
        self.held = held
        self.report = report

    def __bool__(self) -> bool:
        return bool(self.table.rows) or self.held is not None

    def __len__(self) -> int:
        return self.table.rows

    @overload
    def __getitem__(self, index: int) -> RecoveryRow: ...
    @overload
    def __getitem__(self, index: slice) -> Sequence[RecoveryRow]: ...
    def __getitem__(self, index: int | slice) -> RecoveryRow | Sequence[RecoveryRow]:
        if isinstance(index, slice):
            return [self[row] for row in range(*index.indices(len(self)))]
        row = range(len(self))[index]
        table = self.table
        return RecoveryRow(
            place=row_place(self.document, int(table.position[row])),
            location=int(table.broker[row]),
            destination=int(table.to[row]),
            via=int(table.via[row]),
            colours=tuple(table.listed[table.start[row] : table.start[row + 1]].tolist()),
            inverted=bool(table.inverted[row]),
            is_shared=row >= table.rows - table.shared,
        )

    def default_places(self) -> set[Place]:
        """Return the locations of the default routes."""
        positions = distinct(self.table.position[self.table.rows - self.table.shared :])
        return {row_place(self.document, position) for position in positions.tolist()}

    def table_places(self) -> dict[int, Place]:
        """Map each broker that has routes to the location of its table, which is the start of the file."""
        owners = np.unique(self.table.broker) if self.report is None else self.report.owners
        return dict.fromkeys(owners.tolist(), table_place(self.document))


class RouteBatch(NamedTuple):
    """A batch of routes in the `RecoveryTable` layout. `repeated` marks routes that list a colour twice."""

    broker: NDArray[np.int32]
    to: NDArray[np.int32]
    via: NDArray[np.int32]
    inverted: NDArray[np.bool_]
    start: NDArray[np.int64]
    listed: NDArray[np.int32]
    position: NDArray[np.int32]
    repeated: NDArray[np.bool_]


def table_of_rows(rows: Sequence[RecoveryRow], colours: int) -> RecoveryTable:
    """Convert recovery routes to arrays."""
    if isinstance(rows, FileRows):
        return rows.table
    if isinstance(rows, PatternRows):
        return table_of_arrays(rows.arrays, colours, exact=len(rows.exact))
    lengths = np.fromiter((len(row.colours) for row in rows), np.int64, len(rows))
    listed = np.fromiter(chain.from_iterable(row.colours for row in rows), np.int32, int(lengths.sum()))
    part = tidy(
        colours,
        broker=np.array([row.location for row in rows], np.int32),
        to=np.array([row.destination for row in rows], np.int32),
        via=np.array([row.via for row in rows], np.int32),
        inverted=np.array([row.inverted for row in rows], bool),
        lengths=lengths,
        listed=listed,
        position=np.arange(len(rows), dtype=np.int32),
    )
    return join([part], colours)[0]


def table_of_arrays(routes: RouteArrays, colours: int, exact: int) -> RecoveryTable:
    """Convert expanded routes, of which the first `exact` have no pattern."""
    start, listed, inverted = compact(routes.colours.start, routes.colours.listed, routes.colours.inverted, colours)
    return RecoveryTable(
        colours,
        broker=routes.broker,
        to=routes.to,
        via=routes.via,
        inverted=inverted,
        start=start,
        listed=listed,
        position=routes.position,
        shared=routes.to.size - exact,
    )


def tidy(
    colours: int,
    broker: NDArray[np.int32],
    to: NDArray[np.int32],
    via: NDArray[np.int32],
    inverted: NDArray[np.bool_],
    lengths: NDArray[np.int64],
    listed: NDArray[np.int32],
    position: NDArray[np.int32],
) -> RouteBatch:
    """Drop routes and colours with unknown (negative) ids, then sort and compact each route's colours."""
    keep = (broker >= 0) & (to >= 0) & (via >= 0)
    row = np.repeat(np.arange(lengths.size), lengths)
    named = listed >= 0
    if not (keep.all() and named.all()):
        # Drop a route if all the colours that it lists are unknown.
        known = np.bincount(row[named], minlength=lengths.size)
        keep &= (known > 0) | (lengths == 0) | inverted
        inside = named & keep[row]
        row, listed = (np.cumsum(keep) - 1)[row[inside]], listed[inside]
        broker, to, via, position = (column[keep] for column in (broker, to, via, position))
        inverted = inverted[keep]
        lengths = np.bincount(row, minlength=broker.size)
    repeated = np.zeros(broker.size, bool)
    if listed.size:
        same_row = row[1:] == row[:-1]
        if (same_row & (listed[1:] <= listed[:-1])).any():
            # Some route lists its colours out of order or twice. Sort them and remove the repeats.
            order = np.lexsort((listed, row))
            row, listed = row[order], listed[order]
            is_first = np.append(True, (row[1:] != row[:-1]) | (listed[1:] != listed[:-1]))
            repeated[row[~is_first]] = True
            row, listed = row[is_first], listed[is_first]
            lengths = np.bincount(row, minlength=broker.size)
    start, listed, inverted = compact(starts_of(lengths), listed, inverted, colours)
    return RouteBatch(broker, to, via, inverted, start, listed, position, repeated)


def join(parts: Sequence[RouteBatch], colours: int) -> tuple[RecoveryTable, NDArray[np.int32]]:
    """Concatenate batches of routes. Return the table and the indices of the routes that list a colour twice."""
    none = np.zeros(0, np.int32)
    if not parts:
        empty = RecoveryTable(
            colours,
            broker=none,
            to=none,
            via=none,
            inverted=none.astype(bool),
            start=np.zeros(1, np.int64),
            listed=none,
            position=none,
        )
        return empty, none
    lengths = np.concatenate([np.diff(part.start) for part in parts])
    table = RecoveryTable(
        colours,
        broker=np.concatenate([part.broker for part in parts]),
        to=np.concatenate([part.to for part in parts]),
        via=np.concatenate([part.via for part in parts]),
        inverted=np.concatenate([part.inverted for part in parts]),
        start=starts_of(lengths),
        listed=np.concatenate([part.listed for part in parts]),
        position=np.concatenate([part.position for part in parts]),
    )
    repeated = np.flatnonzero(np.concatenate([part.repeated for part in parts]))
    return table, repeated.astype(np.int32)
