"""Update shortest paths incrementally after failures.

The next hops to a destination form a tree. Failures only increase costs, so a broker whose path avoids the failure
keeps its distance and next hop. Only the subtree below a failed hop is recomputed. Its brokers start from their
unaffected neighbours and converge by Bellman-Ford rounds. Colours and destinations are processed in numpy batches and
never expanded to colours × brokers².

A *colour* is a failure scenario. A *hop* leads from a broker to a neighbour, over one or more parallel arcs. An *entry*
is the next hop of the broker ``loc`` towards the broker ``dest``. The module `keys` numbers an entry in two ways: its
*cell* is ``dest * n + loc``, and its *key* in a colour is ``colour * n * n + cell``.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise
from typing import Any

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.overlay.arcs import failed_arcs, failed_hops
from momlint.analysers.routed.overlay.form import NO_HOP, Overlay
from momlint.analysers.routed.overlay.keys import Keys
from momlint.analysers.routed.overlay.paths import ShortestPaths, solve
from momlint.analysers.routed.overlay.ragged import Finder, ValueIndex, distinct, ramp, segment_starts
from momlint.analysers.routed.overlay.tables import upstream

#: The number of colours per batch.
_COLOURS = 1024
#: The maximum number of entries that are recomputed together.
_ENTRIES = 1 << 22


@dataclass(frozen=True, slots=True)
class Healed:
    """The recomputed routing entries of the brokers whose path used a failed element. All other entries are unchanged.

    - `key` (int64[E], sorted, unique): ``(colour * n + dest) * n + loc``.
    - `next` (int32[E]): the new next hop, or `NO_HOP` if the failure disconnects the broker.
    - `whole`: the new distance in units of ``costs.unit``, or ``costs.infinite`` if the broker is disconnected.
    - `changed` (bool[E]): whether the next hop differs from the one before the failure.
    """

    key: NDArray[np.int64]
    next: NDArray[np.int32]
    whole: NDArray[Any]
    changed: NDArray[np.bool_]


def healed_deltas(
    before: ShortestPaths,
    arc_link: NDArray[np.int32],
    failed_link: NDArray[np.bool_],
    failed_broker: NDArray[np.bool_],
    dests: NDArray[np.int64] | None = None,
) -> tuple[NDArray[np.int64], NDArray[np.int32]]:
    """Return the routing entries that change after failures, and their new next hops (int32).

    Each entry is encoded as ``(colour * n + dest) * n + loc``, in a sorted int64 array.

    Applied to ``before.next``, they give each colour's exact shortest paths and tie-breaks. A failed broker has no next
    hop and is unreachable.

    The rows of `before` are the ascending `dests`, or all brokers. `arc_link` (int32[A]) is the link of each arc
    passed to `paths.solve`. `failed_link` is bool[C, L], and `failed_broker` is bool[C, N].
    """
    healed = heal(before, arc_link, failed_link, failed_broker, dests)
    return healed.key[healed.changed], healed.next[healed.changed]


def healed_towards(overlay: Overlay, dests: NDArray[np.int64]) -> tuple[NDArray[np.int64], NDArray[np.int32]]:
    """Return the `healed_deltas` of an overlay's colours towards some ascending destinations."""
    solved = solve(overlay.n, overlay.arc_tail, overlay.arc_head, overlay.arc_cost, overlay.transit, dests)
    return healed_deltas(solved, overlay.arc_link, overlay.failed_link, overlay.failed_broker, dests)


def heal(
    before: ShortestPaths,
    arc_link: NDArray[np.int32],
    failed_link: NDArray[np.bool_],
    failed_broker: NDArray[np.bool_],
    dests: NDArray[np.int64] | None = None,
) -> Healed:
    """Return the new next hop and distance of every routing entry that a failure affects; see `healed_deltas`."""
    parts: list[Healed] = []
    colour, arc = failed_arcs(arc_link[before.order], before.tail, before.head, failed_link, failed_broker)
    if arc.size:
        network = _Network(before, np.arange(before.n) if dests is None else dests)
        for begin, end in _batches(colour, _COLOURS):
            parts += network.heal(colour[begin:end], arc[begin:end])
    if not parts:
        none = np.zeros(0, np.int64)
        return Healed(none, none.astype(np.int32), before.whole.ravel()[:0], none.astype(bool))
    return Healed(
        np.concatenate([part.key for part in parts]),
        np.concatenate([part.next for part in parts]),
        np.concatenate([part.whole for part in parts]),
        np.concatenate([part.changed for part in parts]),
    )


class _Network:
    """The network before any failure, with the lookup tables that all batches of colours share."""

    def __init__(self, before: ShortestPaths, dests: NDArray[np.int64]) -> None:
        n = self.n = before.n
        self.dests = dests  # In this class, dest is an index into `dests`.
        self.before = before
        self.head, self.cost = before.head, before.costs.whole
        self.packing = Keys(n)
        # A stub is a broker that does not forward messages. It is a next hop only if it is the destination.
        is_last = np.zeros(self.head.size, np.bool_) if before.stub is None else before.stub[self.head]
        #: Maps a broker to its arcs into transit brokers.
        self.onward_arcs = ValueIndex(np.where(is_last, -1, before.tail), n)
        dest, self.last_arc = ValueIndex(np.where(is_last, self.head, -1), n).members(dests)
        #: The cell that can use each `last_arc`, which leads into a stub. They are sorted.
        self.last_cell = self.packing.cell(dest, before.tail[self.last_arc])

        # The arcs are sorted, so the parallel arcs of a hop form one run.
        pair = self.packing.pair(before.tail, self.head)
        first_arc_of_hop = segment_starts(pair)
        hop_of_arc = _run_numbers(first_arc_of_hop, pair.size)
        is_cheapest = self.cost == np.minimum.reduceat(self.cost, first_arc_of_hop)[hop_of_arc]
        #: The hop of each arc, or -1 if a parallel arc is cheaper. A hop gets worse when all its cheapest arcs fail.
        self.hop_of_cheapest_arc = np.where(is_cheapest, hop_of_arc, -1)

        hop_of_cell = np.searchsorted(pair[first_arc_of_hop], self.packing.pair(np.arange(n), before.next))
        #: Maps a hop to the cells that forward over it.
        self.cells_by_hop = ValueIndex(np.where(before.next == NO_HOP, -1, hop_of_cell).ravel(), first_arc_of_hop.size)
        #: Maps a cell to the cells that forward to it, which are its children in the destination's tree.
        self.children = upstream(before.next)

    def heal(self, colour: NDArray[np.int64], arc: NDArray[np.int64]) -> Iterator[Healed]:
        """Recompute the entries that the given `failed_arcs` affect, and yield them in ascending batches."""
        # Until `_settle` returns, a colour is an index into `colours`.
        colours = distinct(colour)
        colour_index = np.searchsorted(colours, colour)
        dead = np.zeros((colours.size, self.head.size), np.bool_)
        dead[colour_index, arc] = True
        # A root is the key of an entry that forwards over a failed hop.
        colour_of_failure, failed_hop = failed_hops(colour_index, arc, self.hop_of_cheapest_arc)
        failure, cell = self.cells_by_hop.members(failed_hop)
        roots = np.sort(self.packing.in_colour(colour_of_failure[failure], cell))
        for begin, end in _batches(self.packing.column_of(roots), max(1, _ENTRIES // self.n)):
            yield self._settle(self._subtrees(roots[begin:end]), colours, dead)

    def _subtrees(self, roots: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the sorted keys of the `roots`, and of all entries whose path leads through a root."""
        levels, cell = [roots], self.packing.cell_of(roots)
        # A key is the offset of its colour plus its cell. A child has the same offset as its parent.
        colour_offset = roots - cell
        while cell.size:
            parent, cell = self.children.members(cell)
            colour_offset = colour_offset[parent]
            levels.append(colour_offset + cell)
        return distinct(np.concatenate(levels))

    def _candidates(self, dest: NDArray[np.int64], loc: NDArray[np.int64]) -> tuple[NDArray[np.intp], NDArray[np.intp]]:
        """Return the arcs that some entries may choose, as (entry index, arc) pairs that are sorted by entry."""
        entry, arc = self.onward_arcs.members(loc)
        if not self.last_arc.size:
            return entry, arc
        cell = self.packing.cell(dest, loc)
        first = np.searchsorted(self.last_cell, cell)
        count = np.searchsorted(self.last_cell, cell, "right") - first
        last_entry = np.repeat(np.arange(cell.size), count)
        last_arc = self.last_arc[np.repeat(first, count) + ramp(count)]
        position = np.searchsorted(entry, last_entry)
        return np.insert(entry, position, last_entry), np.insert(arc, position, last_arc)

    def _settle(self, affected: NDArray[np.int64], colours: NDArray[np.intp], dead: NDArray[np.bool_]) -> Healed:
        """Compute new distances and next hops for the routing entries that a failure affects.

        `affected` holds the keys from `_subtrees`, whose colours are indices into `colours`. `dead` is
        bool[colour index, arc].
        """
        n, before = self.n, self.before
        infinite = before.costs.infinite
        column, loc = self.packing.column_and_loc(affected)
        colour, dest = self.packing.split_column(column)

        # `entry`, `arc`, `neighbour`, `is_usable`, `neighbour_entry` and `distance_via` have one element per candidate.
        entry, arc = self._candidates(dest, loc)
        first_candidate = segment_starts(entry)  # Each entry has one, because its broker had a next hop.
        is_usable = ~dead[colour[entry], arc]
        neighbour = self.head[arc]
        # Replacing `loc` in a key gives the neighbour's key. Its index is -1 if the failure does not affect it.
        neighbour_entry = Finder(affected).find((affected - loc)[entry] + neighbour)

        # Unaffected neighbours keep their old distance. Affected neighbours start at infinity.
        distance_via = before.whole[dest[entry], neighbour]
        distance_via[neighbour_entry >= 0] = infinite
        distance_via = distance_via + self.cost[arc]
        distance_via[~is_usable] = infinite
        distance_via = np.minimum(distance_via, infinite)
        distance = np.minimum.reduceat(distance_via, first_candidate)

        # The inner candidates lead from one affected entry to another.
        inner = np.flatnonzero((neighbour_entry >= 0) & is_usable)
        inner_cost = self.cost[arc[inner]]
        inner_by_head = ValueIndex(neighbour_entry[inner], affected.size)
        _bellman_ford(distance, inner_by_head, entry[inner], inner_cost, infinite)
        distance_via[inner] = distance[neighbour_entry[inner]] + inner_cost

        # The next hop is the lowest neighbour that gives the final distance. `n` stands for no neighbour.
        is_shortest = (distance_via == distance[entry]) & (distance_via < infinite)
        lowest = np.minimum.reduceat(np.where(is_shortest, neighbour, np.int32(n)), first_candidate)
        next_hop = np.where(lowest < n, lowest, NO_HOP).astype(np.int32)
        key = self.packing.pack(colours[colour], self.dests[dest], loc)
        return Healed(key, next_hop, distance, changed=next_hop != before.next[dest, loc])


def _bellman_ford(
    distance: NDArray[Any], edges_by_head: ValueIndex, tail: NDArray[np.intp], cost: NDArray[Any], infinite: int
) -> None:
    """Lower each `distance` in place, until no edge gives its tail a shorter path through its head.

    `tail` and `cost` have one element per edge. Heads and tails are indices into `distance`.
    """
    improved = np.flatnonzero(distance < infinite)
    while improved.size:
        head_index, edge = edges_by_head.members(improved)
        target, offer = tail[edge], distance[improved[head_index]] + cost[edge]
        better = np.flatnonzero(offer < distance[target])
        target = target[better]
        np.minimum.at(distance, target, offer[better])
        improved = distinct(target)


def _run_numbers(starts: NDArray[np.intp], size: int) -> NDArray[np.intp]:
    """Return the number of the run that each position is in. Starts ``[0, 2]`` and size 3 give ``[0, 0, 1]``."""
    numbers: NDArray[np.intp] = np.cumsum(np.bincount(starts, minlength=size)) - 1
    return numbers


def _batches(ordered: NDArray[np.int64], most: int) -> Iterator[tuple[int, int]]:
    """Split a sorted array into ranges of at most `most` distinct values."""
    return pairwise([*segment_starts(ordered)[::most].tolist(), ordered.size])
