"""Encode arrival queries with one SMT variable per routing entry.

A colour differs from the base table in only a few entries, and a message follows the base table until it reaches one.
Colours therefore need no selector. Each entry has a Boolean for "a message that reaches this entry is trapped", and
each hop is one implication. One script covers all colours of several destinations.

A selector would take most of the solver's time. In a colour, a broker's *deciding variable* is that of the first
changed entry on its path, or else its base one. An entry may be marked as trapped only if its next hop is missing, down
or marked too. The destination is never marked. A delivery therefore fails exactly when the solver can mark its source.
momlint repeats the query until it has found every failed delivery.
"""

from __future__ import annotations

from functools import cached_property
from itertools import chain
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.overlay.form import NO_HOP
from momlint.analysers.routed.overlay.keys import Keys, Packing
from momlint.analysers.routed.overlay.ragged import among, distinct, ramp
from momlint.analysers.routed.overlay.subtrees import Subtrees, Upstream

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.smt.script_data import PathScript

#: Marks a missing cell or entry.
_NONE = -1


class EntryGraph:
    """A graph that links each routing entry to the next one that a message uses, for a batch of destinations.

    A base entry is numbered by its cell, ``destination index * n + broker``. The destination's own cell means arrival.
    Colour entries follow, one wherever a colour replaces or removes the base hop. A colour entry points to the next
    entry of the same colour along the base path, or else to the base entry. Colour entries at one broker that point to
    the same base entry are merged.

    - `onward`: int64, the entry that follows each entry, or `_NONE`.
    - `lengths`: int64, the hops to that entry. Only a destination's own cell has 0.
    """

    def __init__(self, walks: PathScript) -> None:
        self._walks = walks
        moves = walks.moves
        rows, self._n = moves.base.shape
        cells = moves.base.size
        self._place, self._with_colour = Packing(self._n), Packing(len(walks.colours))
        place = self._place
        column = np.arange(rows, dtype=np.int64)[:, None]
        #: int64[cells]: the cell that each base hop leads to, or `_NONE`.
        self._next = np.where(moves.base >= 0, place.pack(column, moves.base), _NONE).ravel()
        delta = self._with_colour.pack(place.pack(moves.delta_dest, moves.delta_loc), moves.delta_colour)
        #: int64, ascending: the packed (cell, colour index) keys at which a colour overrides the base hop.
        self._overrides = distinct(np.concatenate((moves.but, delta)))
        cell, colour = self._with_colour.split(self._overrides)
        to = np.full(len(self._overrides), _NONE)
        to[np.searchsorted(self._overrides, delta)] = place.pack(moves.delta_dest, moves.delta_hop)

        # Number the entries: the base cells, then the merged overrides, then those that lead to another override.
        next_override, lengths = self._first_overrides(to, colour)
        stays_in_base = next_override == _NONE  # The path meets no further entry of the colour.
        merged, which = _numbered(Packing(cells + 1).pack(cell[stays_in_base], to[stays_in_base] + 1))
        #: int64: the entry number of each key in `_overrides`.
        self._entry = np.empty(len(self._overrides), np.int64)
        self._entry[stays_in_base] = cells + which
        self._entry[~stays_in_base] = cells + len(merged) + np.arange(np.count_nonzero(~stays_in_base))
        self.onward = np.concatenate(
            (self._next, Packing(cells + 1).second(merged) - 1, self._entry[next_override[~stays_in_base]])
        )
        self.lengths = np.concatenate((np.ones(cells + len(merged), np.int64), lengths[~stays_in_base]))
        self.lengths[place.pack(np.arange(rows), np.array(walks.dests))] = 0

        #: bool[cells]: the cells at which a queried message starts.
        self._wanted = np.zeros(cells, np.bool_)
        counts = [len(sources) for sources in walks.sources]
        sources = np.fromiter(chain.from_iterable(walks.sources), np.int64, sum(counts))
        self._wanted[place.pack(np.repeat(np.arange(rows), counts), sources)] = True

    @cached_property
    def asked(self) -> NDArray[np.int64]:
        """Return the entries that can determine the outcome of a queried path, in ascending order."""
        wanted = np.flatnonzero(self._wanted)
        passed = _onward(wanted, self._next)
        return distinct(np.concatenate((wanted, self._entry[passed[self._with_colour.first(self._overrides)]])))

    @cached_property
    def met(self) -> NDArray[np.bool_]:
        """Return a mask of the entries that are reachable from `asked`."""
        return _onward(self.asked, self.onward)

    def _first_overrides(
        self, to: NDArray[np.int64], colour: NDArray[np.int64]
    ) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """Return the first routing entry on each path that a failure changes, and the hops to it.

        Each entry is an index into `_overrides`, or `_NONE`.
        """
        first_changed, lengths = np.full(len(to), _NONE), np.ones(len(to), np.int64)
        if not len(to):
            return first_changed, lengths
        cell = self._with_colour.first(self._overrides)
        group = self._with_colour.pack(self._place.first(cell), colour)
        groups = len(self._walks.dests) * len(self._walks.colours)
        upstream = Upstream(Subtrees(np.maximum(self._walks.moves.base, NO_HOP)), groups, group, cell)
        mark, hops = upstream.next_marks(np.ones(upstream.cell.size, np.int64))
        entry = upstream.find(group, to)
        meets = np.flatnonzero((to != _NONE) & (entry >= 0))
        first_changed[meets], lengths[meets] = mark[entry[meets]], hops[entry[meets]] + 1
        return first_changed, lengths

    @property
    def entries(self) -> list[int]:
        """Return the routing entries that messages can reach, in ascending order."""
        return np.flatnonzero(self.met).tolist()

    @property
    def hops(self) -> list[tuple[int, int]]:
        """Return each routing entry with the entry that a message uses next."""
        tail = np.flatnonzero(self.met & (self.onward != _NONE))
        return list(zip(tail.tolist(), self.onward[tail].tolist(), strict=True))

    @property
    def arrived(self) -> list[int]:
        """Return the reachable routing entries at which a message has arrived."""
        cells = [self._place.pack(row, dest) for row, dest in enumerate(self._walks.dests)]
        return [cell for cell in cells if self.met[cell]]

    def failing(self, trapped: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the deliveries that depend on a routing entry from which messages never arrive.

        Each delivery is encoded as ``(colour * n + dest) * n + source``.
        """
        return self._deliveries(
            trapped[trapped < len(self._next)], self._upstream(self._overrides[among(self._entry, trapped)])
        )

    def exceeding(self, counts: NDArray[np.int64], bound: int) -> NDArray[np.int64]:
        """Return the deliveries that take more than `bound` hops, like `failing`, given the hops of each entry."""
        spare = bound - counts[self._entry]
        # A path that arrives has fewer than n hops, so under a larger bound only the entries that never arrive matter.
        tight = spare < 0 if bound >= self._n - 1 else slice(None)
        common = np.flatnonzero(counts[: len(self._next)] > bound)
        return self._deliveries(common, self._upstream(self._overrides[tight], spare[tight]))

    def _deliveries(self, common: NDArray[np.int64], coloured: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the failed deliveries, given the failing base entries and packed (cell, colour) pairs."""
        walks, place = self._walks, self._place
        common = common[self._wanted[common]]
        cell, colour = self._with_colour.split(coloured)
        rows = place.first(common)
        if len(common):
            # A trapped base path fails in every colour that has no override on it.
            in_same_rows = among(place.first(self._with_colour.first(self._overrides)), distinct(rows))
            elsewhere = np.sort(self._upstream(self._overrides[in_same_rows]))
            index, differing = np.nonzero(walks.differs[rows])
            same = ~among(self._with_colour.pack(common[index], differing), elsewhere)
            cell = np.concatenate((cell, common[index[same]]))
            colour = np.concatenate((colour, differing[same]))
        colour = np.array(walks.colours, np.int64)[colour]
        times = np.array([len(walks.plain[row]) for row in rows.tolist()], np.int64)
        plain = [plain_colour for row in rows.tolist() for plain_colour in walks.plain[row]]
        cell = np.concatenate((cell, np.repeat(common, times)))
        colour = np.concatenate((colour, np.array(plain, np.int64)))

        source = place.second(cell)
        asked = self._wanted[cell] & ~among(place.pack(colour, source), self._absent)
        dest = np.array(walks.dests, np.int64)[place.first(cell[asked])]
        return Keys(self._n).pack(colour[asked], dest, source[asked])

    @cached_property
    def _absent(self) -> NDArray[np.int64]:
        """Return the source brokers that are down in each colour and so are not checked.

        The result holds sorted, packed (colour, broker) integers.
        """
        packed = [self._place.pack(colour, broker) for colour, broker in self._walks.absent]
        return np.array(sorted(packed), np.int64)

    @cached_property
    def _before(self) -> tuple[NDArray[np.intp], NDArray[np.int64]]:
        """Return the normal routing entries and the entries that they forward to, sorted by the latter."""
        cells = np.flatnonzero(self._next != _NONE)
        cells = cells[np.argsort(self._next[cells], kind="stable")]
        return cells, self._next[cells]

    def _upstream(self, entries: NDArray[np.int64], spare: NDArray[np.int64] | None = None) -> NDArray[np.int64]:
        """Return the given colour-specific routing entries and all entries that lead to them by normal routes.

        Each is returned once, as a packed (cell, colour). `spare` omits those within so many hops of each given entry.
        """
        spare = np.full(len(entries), -1) if spare is None else spare
        levels = [entries[spare < 0]]
        while len(entries):
            cells, to = self._before
            cell, colour = self._with_colour.split(entries)
            begin = np.searchsorted(to, cell)
            times = np.searchsorted(to, cell, side="right") - begin
            before = cells[np.repeat(begin, times) + ramp(times)]
            entries = self._with_colour.pack(before, np.repeat(colour, times))
            plain = ~among(entries, self._overrides)
            entries, spare = entries[plain], np.repeat(spare, times)[plain] - 1
            levels.append(entries[spare < 0])
        return np.concatenate(levels)


def _numbered(values: NDArray[np.int64]) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return the sorted distinct values and each input value's index among them."""
    alike = distinct(values)
    return alike, np.searchsorted(alike, values)


def _onward(start: NDArray[np.int64], to: NDArray[np.int64]) -> NDArray[np.bool_]:
    """Return a mask of the nodes reachable from `start` through the successor array `to`."""
    passed = np.zeros(len(to), np.bool_)
    at = start
    while len(at):
        passed[at] = True
        at = to[at]
        at = distinct(at[at != _NONE])
        at = at[~passed[at]]
    return passed
