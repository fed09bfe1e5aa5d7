"""Encode "does every message arrive?" for the solver, with one Boolean for each routing entry.

A *routing entry* is the next hop of one broker towards one destination. Take three brokers, and messages from ``a`` to
``c``. They normally go ``a → b → c``. In the colour ``red``, the link from ``b`` to ``c`` fails, and ``b`` sends them
back to ``a``. In ``blue``, ``a`` sends them straight to ``c``. Such a changed entry is an *override*.

    entry   broker   colour   next hop   successor   clause
    e0      a        normal   b          e1          e0 => e1
    e1      b        normal   c          e2          e1 => e2
    e2      c        normal   arrived    none        not e2
    e3      a        blue     c          e2          e3 => e2
    e4      b        red      a          e4          e4 => e4

The successor of an override is the next override of its colour on the message's path. From ``b`` in ``red``, the
message goes to ``a``, and the normal hop of ``a`` brings it back to e4. If the path meets no further override, the
successor is the normal entry of the next hop. An entry without a working next hop has no successor, and no clause.

A true Boolean means "a message that reaches this entry never arrives". The clauses force each entry that leads to the
destination to be false. Only those that lead into a loop or a dead end can be true.

In each colour, one entry *decides* the fate of a message: the first override on its normal path, or else the normal
entry of its publisher. The script asserts that some entry which may decide is true, here ``e0 or e3 or e4``. If that is
unsatisfiable, every message arrives in every colour. Here the solver sets e4. The module `entry_deliveries` lists the
messages that e4 decides: "from ``a`` to ``c`` in ``red``". That list can be empty. momlint then asks again about the
other entries, until none can be true.

No variable selects a colour, because that choice would take most of the solver's time. One script thus covers all
colours of several destinations. ``templates/smt/entries.smt2.j2``, at the root of the repository, prints it, and
`solve.never_arriving` runs it. A query with a hop limit has another script, but its witness uses this graph too.

There can be millions of entries, so the code works on whole arrays. ``Packing(n)`` stores a pair as the integer
``first * n + second``, and `distinct` sorts an array and drops its repeats.
"""

from __future__ import annotations

from functools import cached_property
from itertools import chain
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.overlay.form import NO_HOP
from momlint.analysers.routed.overlay.keys import Packing
from momlint.analysers.routed.overlay.ragged import distinct
from momlint.analysers.routed.overlay.subtrees import Subtrees, Upstream

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.smt.script_data import PathScript

#: Marks a missing entry.
NO_ENTRY = -1


class EntryGraph:
    """The routing entries for a batch of destinations, each with its successor.

    The normal table has a row for each destination, and a column for each broker. A normal entry has the number of its
    *cell* in that table, and the overrides get the numbers after those. A colour is an index into ``script.colours``.
    """

    def __init__(self, script: PathScript) -> None:
        self.script = script
        normal_hops = script.moves.base
        row_count, self.broker_count = normal_hops.shape
        #: Packs (row, broker) into a cell.
        self.cells = Packing(self.broker_count)
        #: Packs (cell, colour) into a key.
        self.keys = Packing(len(script.colours))
        rows = np.arange(row_count, dtype=np.int64)
        self._destination_cells = self.cells.pack(rows, np.array(script.dests, np.int64))

        next_cells = self.cells.pack(rows[:, None], normal_hops)
        #: For each cell, the cell of its normal next hop, or `NO_ENTRY`.
        self.normal_successors = np.where(normal_hops >= 0, next_cells, NO_ENTRY).ravel()
        #: For each cell, whether the query concerns the messages that start there.
        self.is_source = self._mark_sources()
        #: The key of each override, ascending.
        self.override_keys, override_targets = self._list_overrides()
        #: The number of each override's entry.
        self.override_entries, successors, lengths = self._link_overrides(override_targets)

        #: For each entry, its successor or `NO_ENTRY`.
        self.successors = np.concatenate((self.normal_successors, successors))
        #: For each entry, the hops to its successor: 2 for e4, and 0 only at a destination. The script does not use
        #: them. They serve the witness, which gives each entry its distance from the destination.
        self.lengths = np.concatenate((np.ones(normal_hops.size, np.int64), lengths))
        self.lengths[self._destination_cells] = 0

    def _mark_sources(self) -> NDArray[np.bool_]:
        sources_by_row = self.script.sources
        counts = [len(sources) for sources in sources_by_row]
        rows = np.repeat(np.arange(len(counts)), counts)
        brokers = np.fromiter(chain.from_iterable(sources_by_row), np.int64, sum(counts))
        is_source = np.zeros(len(self.normal_successors), np.bool_)
        is_source[self.cells.pack(rows, brokers)] = True
        return is_source

    def _list_overrides(self) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """Return the key of each override, and its *target*: the cell of its next hop, or `NO_ENTRY`."""
        moves = self.script.moves
        # The four `delta_` arrays list the new, working hops of the colours, by row, broker, colour and next hop.
        rerouted_cells = self.cells.pack(moves.delta_dest, moves.delta_loc)
        rerouted_keys = self.keys.pack(rerouted_cells, moves.delta_colour)
        # A colour can also disable a normal hop without giving a new one. `disabled` has those keys.
        keys = distinct(np.concatenate((moves.disabled, rerouted_keys)))
        targets = np.full(len(keys), NO_ENTRY)
        targets[np.searchsorted(keys, rerouted_keys)] = self.cells.pack(moves.delta_dest, moves.delta_hop)
        return keys, targets

    def _link_overrides(
        self, targets: NDArray[np.int64]
    ) -> tuple[NDArray[np.int64], NDArray[np.int64], NDArray[np.int64]]:
        """Number the overrides. Return the entry of each override, and the successor and length of each new entry."""
        cell_count = len(self.normal_successors)
        next_overrides, hops = self._next_overrides(targets)
        entries = np.empty(len(targets), np.int64)

        # After the last override on a path, such as e3, the colour no longer matters. All last overrides with the same
        # cell and target therefore share one entry. Adding 1 lets `NO_ENTRY` be packed too.
        is_last = next_overrides == NO_ENTRY
        cell_and_target = Packing(cell_count + 1)
        last_hops = cell_and_target.pack(self.keys.first(self.override_keys[is_last]), targets[is_last] + 1)
        shared_hops = distinct(last_hops)
        entries[is_last] = cell_count + np.searchsorted(shared_hops, last_hops)
        shared_successors = cell_and_target.second(shared_hops) - 1

        # Each other override, such as e4, has an entry of its own.
        is_chained = ~is_last
        entries[is_chained] = cell_count + len(shared_hops) + np.arange(np.count_nonzero(is_chained))
        chained_successors = entries[next_overrides[is_chained]]

        successors = np.concatenate((shared_successors, chained_successors))
        lengths = np.concatenate((np.ones(len(shared_hops), np.int64), hops[is_chained]))
        return entries, successors, lengths

    def _next_overrides(self, targets: NDArray[np.int64]) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """Follow the normal hops from the target of each override, up to the next override of the same colour.

        Return its position in `override_keys`, or `NO_ENTRY`, and the hops between the two overrides.
        """
        next_overrides = np.full(len(targets), NO_ENTRY)
        hops = np.ones(len(targets), np.int64)
        if not len(targets):
            return next_overrides, hops
        # Only overrides with the same destination and colour can follow each other. They form a group.
        cells, colours = self.keys.split(self.override_keys)
        groups = Packing(len(self.script.colours)).pack(self.cells.first(cells), colours)
        group_count = len(self.script.dests) * len(self.script.colours)

        # For each group, `upstream` lists the cells whose normal path meets one of its overrides.
        # `Subtrees` needs `NO_HOP` as its only negative value.
        normal_paths = Subtrees(np.maximum(self.script.moves.base, NO_HOP))
        upstream = Upstream(normal_paths, group_count, groups, cells)
        first_override, distance = upstream.next_marks(length=np.ones(upstream.cell.size, np.int64))

        positions = upstream.find(groups, targets)
        meets_override = (targets != NO_ENTRY) & (positions >= 0)
        next_overrides[meets_override] = first_override[positions[meets_override]]
        hops[meets_override] += distance[positions[meets_override]]
        return next_overrides, hops

    # What the template prints

    @cached_property
    def deciding(self) -> NDArray[np.int64]:
        """Return the entries of the sources, and all overrides on their normal paths, ascending.

        That includes an override which an earlier one bypasses. It decides no message, so it may be true in a proof.
        """
        sources = np.flatnonzero(self.is_source)
        is_on_normal_path = _reachable(sources, self.normal_successors)
        override_cells = self.keys.first(self.override_keys)
        overrides = self.override_entries[is_on_normal_path[override_cells]]
        return distinct(np.concatenate((sources, overrides)))

    @cached_property
    def _is_needed(self) -> NDArray[np.bool_]:
        """Return for each entry whether a deciding entry leads to it. The script omits the others."""
        return _reachable(self.deciding, self.successors)

    @property
    def entries(self) -> list[int]:
        """Return the entries that get a Boolean, ascending."""
        return np.flatnonzero(self._is_needed).tolist()

    @property
    def hops(self) -> list[tuple[int, int]]:
        """Return the implications, each as an entry and its successor."""
        entries = np.flatnonzero(self._is_needed & (self.successors != NO_ENTRY))
        return list(zip(entries.tolist(), self.successors[entries].tolist(), strict=True))

    @property
    def arrived(self) -> list[int]:
        """Return the entries of the destinations, which must be false."""
        return [cell for cell in self._destination_cells.tolist() if self._is_needed[cell]]


def _reachable(starts: NDArray[np.int64], successors: NDArray[np.int64]) -> NDArray[np.bool_]:
    """Return for each entry whether it is one of `starts`, or follows one. This is a breadth-first search."""
    is_reached = np.zeros(len(successors), np.bool_)
    frontier = starts
    while len(frontier):
        is_reached[frontier] = True
        following = successors[frontier]
        following = distinct(following[following != NO_ENTRY])
        frontier = following[~is_reached[following]]
    return is_reached
