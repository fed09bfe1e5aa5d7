"""Convert recovery routes to a base table plus changes per colour, and detect missing or conflicting entries.

Start with `uncondense`.

A *wide* row applies in all colours except those that it lists, and a *narrow* row applies only in those that it lists.
A *cell* is a broker with a destination, and an *entry* is a cell in one colour. A cell is *contested* if it has several
wide rows, and *bare* if it has none.

A *colour* is a failure scenario, and a *row* is a route. The table calls a wide row ``inverted``. The *base* holds one
row for each cell, and a *delta* is an entry whose row differs from it. `home` is the colour that the base should hold,
usually that of normal operation.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from itertools import pairwise
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.model.routed.arrays import among, complement, distinct, gather, ramp, starts_of
from momlint.model.routed.excerpt import MAX_EXPANDED
from momlint.model.routed.overlay import NO_HOP, NO_ROW, Keys, Packing
from momlint.model.routed.recovery_tables import RecoveryTable

#: The total number of cells, routes and listed colours per block of destinations.
_BLOCK = 1 << 20


def uncondense(table: RecoveryTable, n: int, home: int, held: NDArray[np.bool_] | None = None) -> ExpandedTables:
    """Convert recovery routes to a base table plus changes per colour. The first of conflicting routes wins.

    The base is the colour `home`. An entry with the same next hop from a different route is still a delta, because it
    has a different source line.

    To avoid expanding to colours × n², each entry first takes its most common value as the base. The deltas then number
    at most twice the listed colours. Entries that differ in `home` are then rebased, unless that would expand more than
    `MAX_EXPANDED` entries. In that case `home` has deltas like any other colour.

    Large tables are processed in blocks of destinations to limit peak memory. If the table has only the routes to the
    destinations in `held` (bool[N]), the other destinations are skipped where possible.
    """
    blocks = max(1, -(-(Keys(n).cells + table.rows + table.listed.size) // _BLOCK))
    step = max(1, -(-n // blocks))
    if step >= n and held is None:
        return _merge_parts(table, n, [_Uncondense(table, n, home, 0, n).run()])
    order, bounds = _by_block(table, n, step)
    parts: list[_Part] = []
    for first, (begin, end) in zip(range(0, n, step), pairwise(bounds), strict=True):
        dests = np.arange(first, min(first + step, n))
        dests = dests if held is None else dests[held[dests]]
        if not dests.size and (parts or first + step < n):
            continue
        rows = np.sort(order[begin:end])
        # Merging needs at least one part.
        low, high = (int(dests[0]), int(dests[-1])) if dests.size else (first, first)
        part = _Uncondense(table.select(rows), n, home, low, high + 1 - low).run()
        parts.append(part.of_rows(rows))
    del order
    return _merge_parts(table, n, parts)


@dataclass(frozen=True, slots=True)
class Clashes:
    """Pairs of routes for the same broker, destination and colour (MOM404), as sorted int32 arrays.

    `used` is the first route, which takes effect, and `unused` is the other. `colour` is the first conflicting colour,
    and `count` is the number of conflicting colours.
    """

    used: NDArray[np.int32]
    unused: NDArray[np.int32]
    colour: NDArray[np.int32]
    count: NDArray[np.int32]


@dataclass(frozen=True, slots=True)
class ExpandedTables:
    """The next hops that a `RecoveryTable` defines, with its missing, conflicting and unused routes.

    The base and delta fields are as in `Overlay`. `missing` has one sorted row per (broker, destination) that lacks
    entries, with next hop `NO_HOP` (MOM405 if reachable). `idle` (int32) lists the routes that have no colour or whose
    destination is their own broker.
    """

    base: NDArray[np.int32]
    base_row: NDArray[np.int32]
    delta_key: NDArray[np.int64]
    delta_next: NDArray[np.int32]
    delta_row: NDArray[np.int32]
    missing: RecoveryTable
    clashes: Clashes
    idle: NDArray[np.int32]


def _by_block(table: RecoveryTable, n: int, step: int) -> tuple[NDArray[np.intp], list[int]]:
    """Return the route indices sorted into blocks of `step` destinations, and the block boundaries."""
    blocks = -(-n // step)
    # numpy radix-sorts 16-bit integers, about ten times faster than wider ones.
    block = (table.to // step).astype(np.uint16 if blocks < 1 << 16 else np.int32)
    return np.argsort(block, kind="stable"), [0, *np.cumsum(np.bincount(block, minlength=blocks)).tolist()]


class _Part(NamedTuple):
    """The expanded recovery routes (see `ExpandedTables`) for one block of consecutive destinations from `first`.

    `base` and `base_row` are int32[destinations, N]. `key`, `hop` and `row` are the deltas. `clashes` holds the four
    arrays of `Clashes`. `missing` holds the arguments of `_missing_table`, from ``pairs`` on.
    """

    first: int
    base: NDArray[np.int32]
    base_row: NDArray[np.int32]
    key: NDArray[np.int64]
    hop: NDArray[np.int32]
    row: NDArray[np.int32]
    clashes: tuple[NDArray[np.int64], NDArray[np.int64], NDArray[np.int64], NDArray[np.int64]]
    missing: tuple[NDArray[np.int64], NDArray[np.bool_], NDArray[np.int64], NDArray[np.int64]]
    idle: NDArray[np.int32]

    def of_rows(self, rows: NDArray[np.intp]) -> _Part:
        """Return a copy in which each route index r is replaced by ``rows[r]``."""
        # The extra element serves `NO_ROW`.
        new_index = np.append(rows, NO_ROW).astype(np.int32)
        used, unused, colour, count = self.clashes
        return self._replace(
            base_row=new_index[self.base_row],
            row=new_index[self.row],
            clashes=(rows[used], rows[unused], colour, count),
            idle=new_index[self.idle],
        )


def _merge_parts(table: RecoveryTable, n: int, parts: list[_Part]) -> ExpandedTables:
    """Merge the per-block results in destination order. This consumes `parts`."""
    base, base_row = np.full((n, n), NO_HOP, np.int32), np.full((n, n), NO_ROW, np.int32)
    for part in parts:
        dests = slice(part.first, part.first + len(part.base))
        base[dests], base_row[dests] = part.base, part.base_row
    clashes = _clashes(*(np.concatenate([part.clashes[column] for part in parts]) for column in range(4)))
    columns = zip(*(part.missing for part in parts), strict=True)
    missing = _missing_table(table.colours, n, *(np.concatenate(column) for column in columns))
    idle = np.sort(np.concatenate([part.idle for part in parts]))
    key, hop, row = _merged(n, table.colours, parts)
    return ExpandedTables(
        base, base_row, delta_key=key, delta_next=hop, delta_row=row, missing=missing, clashes=clashes, idle=idle
    )


def _merged(n: int, colours: int, parts: list[_Part]) -> tuple[NDArray[np.int64], NDArray[np.int32], NDArray[np.int32]]:
    """Merge the per-colour route changes of all destination blocks into sorted arrays."""
    if len(parts) == 1:
        return parts[0].key, parts[0].hop, parts[0].row
    bounds = Keys(n).in_colour(np.arange(colours + 1), 0)
    # Keys sort by colour and then by destination. `times[colour, part]` counts the deltas, and `first` is where they
    # start in the result. Each part is released once it is copied.
    times = np.stack([np.diff(np.searchsorted(part.key, bounds)) for part in parts], axis=1)
    first = (np.cumsum(times) - times.ravel()).reshape(times.shape)
    size = int(times.sum())
    key, hop, row = np.empty(size, np.int64), np.empty(size, np.int32), np.empty(size, np.int32)
    for number in reversed(range(len(parts))):
        part = parts.pop()
        place = np.repeat(first[:, number], times[:, number]) + ramp(times[:, number])
        key[place], hop[place], row[place] = part.key, part.hop, part.row
    return key, hop, row


class _Uncondense:
    """Converts the recovery routes for `width` consecutive destinations, starting at `first`.

    Call `run` once. Its steps fill `base_row`, and append to the lists of deltas, conflicts and missing entries.
    """

    def __init__(self, table: RecoveryTable, n: int, home: int, first: int, width: int) -> None:
        self.table, self.n, self.home = table, n, home
        self.first, self.width = first, width
        self.colours = table.colours
        self.place = Packing(width)  # packs (broker, destination - first) into a cell
        self.entry = Packing(table.colours)  # packs (cell, colour)
        self.cell = self.place.pack(table.broker, table.to - np.int32(first))
        self.lengths = np.diff(table.start)
        #: Marks the rows that set any entry.
        self.effective = (table.broker != table.to) & (table.inverted | (self.lengths > 0))
        # Conflicts found so far: the winning route, the losing route, the first colour and the number of colours.
        self.clash_used: list[NDArray[np.int64]] = []
        self.clash_unused: list[NDArray[np.int64]] = []
        self.clash_colour: list[NDArray[np.int64]] = []
        self.clash_count: list[NDArray[np.int64]] = []
        # Deltas: cell, colour, row (NO_ROW for none).
        self.delta: list[tuple[NDArray[np.int64], NDArray[np.int64], NDArray[np.int64]]] = []
        # Missing entries: cells, inverted, lengths, flat list.
        self.missing: list[tuple[NDArray[np.int64], NDArray[np.bool_], NDArray[np.int64], NDArray[np.int64]]] = []

    def run(self) -> _Part:
        """Resolve the cells with one wide row, then the bare cells, and then the contested ones."""
        table = self.table
        cells = self.n * self.width
        self.base_row = np.full(cells, NO_ROW, np.int64)
        wide = np.flatnonzero(self.effective & table.inverted)
        # Two routes that each cover over half of the colours must conflict. Process those cells individually.
        self.contested = np.bincount(self.cell[wide], minlength=cells) > 1
        wide = wide[~self.contested[self.cell[wide]]]
        self.wide_row = np.full(cells, NO_ROW, np.int64)
        self.wide_row[self.cell[wide]] = wide
        narrow = np.flatnonzero(self.effective & ~table.inverted & ~self.contested[self.cell])
        entry, winner, beats_wide = self._first_claims(narrow)
        self._with_wide_row(wide, entry, winner, beats_wide)
        bare = self.wide_row[self.entry.first(entry)] == NO_ROW
        self._without_wide_row(entry[bare], winner[bare])
        if self.contested.any():
            self._contested(np.flatnonzero(self.effective & self.contested[self.cell]))
        self.cells, self.colour, self.row = (np.concatenate(column) for column in zip(*self.delta, strict=True))
        self._rebase_on_normal()
        return self._part()

    # -- cells with at most one wide row (a route that applies in all colours except the listed ones) ----------------
    #
    # Colours 0 to 3, the cell of broker 1 and destination 2:
    #
    #     row 0: to 2, via 3, except [1]       wide: the base is row 0
    #     row 1: to 2, via 4, colours [1]      narrow: a delta in colour 1
    #     row 2: to 2, via 5, colours [3]      conflicts with row 0 in colour 3; row 0 comes first and wins
    #
    # Without row 1 the entry of colour 1 is missing: a delta to no row.

    def _first_claims(self, narrow: NDArray[np.intp]) -> tuple[NDArray[np.int64], NDArray[np.int64], NDArray[np.bool_]]:
        """Expand the routes that list their colours into sorted routing entries.

        Also return the first route for each entry, and whether that route takes effect.

        A route loses to an earlier inverted route for the same colour. Losing routes are recorded as conflicts.
        """
        start, listed = gather(self.table.start, self.table.listed, narrow)
        row = np.repeat(narrow.astype(np.int64), np.diff(start))
        claim = self.entry.pack(self.cell[row], listed)
        order = np.argsort(claim, kind="stable")  # stable, so the earliest route comes first
        claim, row = claim[order], row[order]
        lead = np.flatnonzero(np.diff(claim, prepend=-1))
        entry, winner = claim[lead], row[lead]

        wide = self.wide_row[self.entry.first(entry)]
        overlaps = (wide != NO_ROW) & ~among(entry, self._excepted)
        owner = np.where(overlaps & (wide < winner), wide, winner)
        # `run` maps each claim to the position of its entry in `entry`.
        run = np.cumsum(np.bincount(lead, minlength=claim.size)) - 1
        loses = row != owner[run]
        self._clash(owner[run][loses], row[loses], self.entry.second(claim[loses]))
        beats_wide = owner == winner
        beaten = overlaps & beats_wide
        self._clash(winner[beaten], wide[beaten], self.entry.second(entry[beaten]))
        return entry, winner, beats_wide

    @cached_property
    def _excepted(self) -> NDArray[np.int64]:
        """Return the sorted routing entries that routes exclude through ``except``."""
        rows = np.sort(self.wide_row[self.wide_row != NO_ROW])
        start, listed = gather(self.table.start, self.table.listed, rows)
        return np.sort(self.entry.pack(np.repeat(self.cell[rows], np.diff(start)), listed))

    def _with_wide_row(
        self,
        wide: NDArray[np.intp],
        entry: NDArray[np.int64],
        winner: NDArray[np.int64],
        beats_wide: NDArray[np.bool_],
    ) -> None:
        """Use each ``except`` route as the default next hop, and record the colours that override or lack it."""
        self.base_row[self.cell[wide]] = wide
        kept = beats_wide & (self.wide_row[self.entry.first(entry)] != NO_ROW)
        self._deltas(entry[kept], winner[kept])
        absent = self._excepted[~among(self._excepted, entry)]
        self._deltas(absent, np.full(absent.size, NO_ROW, np.int64))
        cells, lengths = np.unique(self.entry.first(absent), return_counts=True)
        self._missing(cells, np.zeros(cells.size, bool), lengths, self.entry.second(absent))

    def _without_wide_row(self, entry: NDArray[np.int64], winner: NDArray[np.int64]) -> None:
        """Choose the default next hop where no ``except`` route exists. There is none if most colours lack a route."""
        colours, cell = self.colours, self.entry.first(entry)
        covered = np.bincount(cell, minlength=self.wide_row.size)
        bare = (self.wide_row == NO_ROW) & ~self.contested
        offsets = np.arange(self.width)
        bare[self.place.pack(offsets + self.first, offsets)] = False  # a broker needs no row for itself
        # A cell that lacks a route in most colours keeps no route as its base, and lists its covered colours instead.
        mostly_bare = bare & (2 * (colours - covered) > colours)
        at = np.flatnonzero(mostly_bare)
        inside = mostly_bare[cell]
        self._deltas(entry[inside], winner[inside])
        self._missing(at, np.ones(at.size, bool), covered[at], self.entry.second(entry[inside]))
        self._well_covered(np.flatnonzero(bare & ~mostly_bare), covered, entry[~inside], winner[~inside])

    def _well_covered(
        self,
        at: NDArray[np.intp],
        covered: NDArray[np.intp],
        entry: NDArray[np.int64],
        winner: NDArray[np.int64],
    ) -> None:
        """Use the next hop of normal operation as the default where routes cover at least half of all colours."""
        cell = self.entry.first(entry)
        in_normal = self.entry.second(entry) == self.home
        self.base_row[cell[in_normal]] = winner[in_normal]
        other = winner != self.base_row[cell]
        self._deltas(entry[other], winner[other])
        lengths = self.colours - covered[at]
        gaps = complement(starts_of(covered[at]), self.entry.second(entry).astype(np.int32), self.colours)
        short = np.flatnonzero(lengths)
        self._missing(at[short], np.zeros(short.size, bool), lengths[short], gaps.astype(np.int64))
        absent = self.entry.pack(np.repeat(at, lengths), gaps)
        based = np.repeat(self.base_row[at] != NO_ROW, lengths)
        self._deltas(absent[based], np.full(int(based.sum()), NO_ROW, np.int64))

    # -- cells with several wide rows --------------------------------------------------------------------------------

    def _contested(self, rows: NDArray[np.intp]) -> None:
        order = np.argsort(self.cell[rows], kind="stable")
        rows = rows[order]
        cells = self.cell[rows]
        bounds = np.append(np.flatnonzero(np.diff(cells, prepend=-1)), rows.size).tolist()
        for first, last in pairwise(bounds):
            self._contested_cell(int(cells[first]), rows[first:last].tolist())

    def _contested_cell(self, cell: int, rows: list[int]) -> None:
        """Give each colour of a contested cell to its first route. The most common owner becomes the base."""
        owner = np.full(self.colours, NO_ROW, np.int64)
        for row in rows:
            claimed = self.table.colours_of(row)
            before = owner[claimed]
            free = before == NO_ROW
            owner[claimed[free]] = row
            if not free.all():
                taken, colour = before[~free], claimed[~free]
                used, first, count = np.unique(taken, return_index=True, return_counts=True)
                self.clash_used.append(used)
                self.clash_unused.append(np.full(used.size, row, np.int64))
                self.clash_colour.append(colour[first].astype(np.int64))
                self.clash_count.append(count.astype(np.int64))
        owners, count = np.unique(owner, return_counts=True)
        most_common = int(owners[count.argmax()])
        self.base_row[cell] = most_common
        other = np.flatnonzero(owner != most_common)
        self._deltas(self.entry.pack(cell, other), owner[other])
        absent = np.flatnonzero(owner == NO_ROW)
        if absent.size:
            single = np.ones(1, np.int64)
            self._missing(cell * single, np.zeros(1, bool), absent.size * single, absent.astype(np.int64))

    # -- results -----------------------------------------------------------------------------------------------------

    def _clash(self, used: NDArray[np.int64], unused: NDArray[np.int64], colour: NDArray[np.int64]) -> None:
        self.clash_used.append(used)
        self.clash_unused.append(unused)
        self.clash_colour.append(colour)
        self.clash_count.append(np.ones(used.size, np.int64))

    def _deltas(self, entry: NDArray[np.int64], row: NDArray[np.int64]) -> None:
        cell, colour = self.entry.split(entry)
        self.delta.append((cell, colour, row))

    def _missing(
        self,
        cells: NDArray[np.int64],
        inverted: NDArray[np.bool_],
        lengths: NDArray[np.int64],
        listed: NDArray[np.int64],
    ) -> None:
        self.missing.append((cells, inverted, lengths, listed))

    def _rebase_on_normal(self) -> None:
        """Store next hops as differences from normal operation, unless that exceeds `MAX_EXPANDED` entries."""
        rebased_cells = distinct(self.cells[self.colour == self.home])
        if not rebased_cells.size or rebased_cells.size * self.colours > MAX_EXPANDED:
            return
        rank = np.full(self.base_row.size, -1, np.int64)
        rank[rebased_cells] = np.arange(rebased_cells.size)
        inside = rank[self.cells] >= 0
        full = np.repeat(self.base_row[rebased_cells][:, None], self.colours, axis=1)
        full[rank[self.cells[inside]], self.colour[inside]] = self.row[inside]
        self.base_row[rebased_cells] = full[:, self.home]
        at, colour = np.nonzero(full != full[:, self.home : self.home + 1])
        self.cells = np.concatenate((self.cells[~inside], rebased_cells[at]))
        self.colour = np.concatenate((self.colour[~inside], colour))
        self.row = np.concatenate((self.row[~inside], full[at, colour]))

    def _part(self) -> _Part:
        table, shape = self.table, (self.n, self.width)
        base = np.where(self.base_row == NO_ROW, NO_HOP, _via(table, self.base_row)).reshape(shape)
        loc, dest = self.place.split(self.cells)
        key = Keys(self.n).pack(self.colour, dest + self.first, loc)
        order = np.argsort(key, kind="stable")
        row = self.row[order]
        cells, inverted, lengths, listed = (np.concatenate(column) for column in zip(*self.missing, strict=True))
        broker, to = self.place.split(cells)
        return _Part(
            self.first,
            base=np.ascontiguousarray(base.T.astype(np.int32)),
            base_row=np.ascontiguousarray(self.base_row.reshape(shape).T.astype(np.int32)),
            key=key[order],
            hop=np.where(row == NO_ROW, NO_HOP, _via(table, row)).astype(np.int32),
            row=row.astype(np.int32),
            clashes=(
                np.concatenate(self.clash_used),
                np.concatenate(self.clash_unused),
                np.concatenate(self.clash_colour),
                np.concatenate(self.clash_count),
            ),
            missing=(Keys(self.n).pair(broker, to + self.first), inverted, lengths, listed),
            idle=np.flatnonzero(~self.effective).astype(np.int32),
        )


def _missing_table(
    colours: int,
    n: int,
    pairs: NDArray[np.int64],
    inverted: NDArray[np.bool_],
    lengths: NDArray[np.int64],
    listed: NDArray[np.int64],
) -> RecoveryTable:
    """Store the missing entries as a table without next hops. Each (broker, destination) pair has one colour list."""
    order = np.argsort(pairs, kind="stable")
    start, flat = gather(starts_of(lengths), listed.astype(np.int32), order)
    broker, to = Keys(n).split_pair(pairs[order])
    return RecoveryTable(
        colours,
        broker=broker.astype(np.int32),
        to=to.astype(np.int32),
        via=np.full(order.size, NO_HOP, np.int32),
        inverted=inverted[order],
        start=start,
        listed=flat,
        position=np.arange(order.size, dtype=np.int32),
    )


def _clashes(
    used: NDArray[np.int64], unused: NDArray[np.int64], colour: NDArray[np.int64], count: NDArray[np.int64]
) -> Clashes:
    """Merge the conflicts of each pair of routes into its first colour and its total number of colours."""
    order = np.lexsort((colour, unused, used))
    used, unused, colour, count = used[order], unused[order], colour[order], count[order]
    lead = np.flatnonzero((np.diff(used, prepend=-1) != 0) | (np.diff(unused, prepend=-1) != 0))
    total = np.add.reduceat(count, lead) if lead.size else count
    return Clashes(
        used[lead].astype(np.int32),
        unused[lead].astype(np.int32),
        colour[lead].astype(np.int32),
        total.astype(np.int32),
    )


def _via(table: RecoveryTable, row: NDArray[np.int64]) -> NDArray[np.int32]:
    """Return the next hop of each route. The value for `NO_ROW` is arbitrary."""
    if not table.rows:
        return np.full(row.size, NO_HOP, np.int32)
    return table.via[row]
