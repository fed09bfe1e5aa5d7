"""Update shortest paths incrementally after failures.

The next hops to a destination form a tree. Failures only increase costs, so a broker whose path avoids the failure
keeps its distance and next hop. Only the subtree below a failed hop is recomputed. Its brokers start from their
unaffected neighbours and converge by Bellman-Ford rounds. Colours and destinations are processed in numpy batches and
never expanded to colours × brokers².

No path crosses a non-transit broker, or *leaf*. The transit brokers are therefore recomputed first, and a leaf only if
its hop has failed or its next hop is now further from the destination.

A *colour* is a failure scenario. A *hop* leads from a broker to a neighbour, over one or more parallel arcs. An *entry*
is the next hop of the broker ``loc`` towards the broker ``dest``. The module `keys` numbers an entry in two ways: its
*cell* is ``dest * n + loc``, and its *key* in a colour is ``colour * n * n + cell``.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Any

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.overlay.arcs import failed_arcs, failed_hops
from momlint.analysers.routed.overlay.exits import Exits
from momlint.analysers.routed.overlay.form import NO_HOP
from momlint.analysers.routed.overlay.keys import Keys
from momlint.analysers.routed.overlay.paths import ShortestPaths
from momlint.analysers.routed.overlay.ragged import Finder, ValueIndex, distinct, segment_starts
from momlint.analysers.routed.overlay.tables import upstream
from momlint.base.progress import announce_step

#: The number of colours per batch.
_COLOURS = 1024
#: The maximum number of entries that are recomputed together.
_ENTRIES = 1 << 22


@dataclass(frozen=True, slots=True)
class Healed:
    """The routing entries that were recomputed after failures. All others keep their next hop and their distance.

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
    keys, hops = [np.zeros(0, np.int64)], [np.zeros(0, np.int32)]
    for healed in heal_in_batches(before, arc_link, failed_link, failed_broker, dests):
        keys.append(healed.key[healed.changed])
        hops.append(healed.next[healed.changed])
    return np.concatenate(keys), np.concatenate(hops)


def heal(
    before: ShortestPaths,
    arc_link: NDArray[np.int32],
    failed_link: NDArray[np.bool_],
    failed_broker: NDArray[np.bool_],
    dests: NDArray[np.int64] | None = None,
) -> Healed:
    """Return the new next hop and distance of every routing entry that a failure affects; see `healed_deltas`."""
    parts = list(heal_in_batches(before, arc_link, failed_link, failed_broker, dests))
    if not parts:
        none = np.zeros(0, np.int64)
        return Healed(none, none.astype(np.int32), before.whole.ravel()[:0], none.astype(bool))
    return Healed(
        np.concatenate([part.key for part in parts]),
        np.concatenate([part.next for part in parts]),
        np.concatenate([part.whole for part in parts]),
        np.concatenate([part.changed for part in parts]),
    )


def heal_in_batches(
    before: ShortestPaths,
    arc_link: NDArray[np.int32],
    failed_link: NDArray[np.bool_],
    failed_broker: NDArray[np.bool_],
    dests: NDArray[np.int64] | None = None,
) -> Iterator[Healed]:
    """Yield the result of `heal` in ascending batches, so that the caller can keep only what it needs."""
    colour, arc = failed_arcs(arc_link[before.order], before.tail, before.head, failed_link, failed_broker)
    if not arc.size:
        return
    network = _Network(before, np.arange(before.n) if dests is None else dests)
    for begin, end in _batches(colour, _COLOURS):
        for healed in network.heal(colour[begin:end], arc[begin:end]):
            if network.dests.size == before.n:
                announce_step("routing scenario", network.packing.colour_of(int(healed.key[-1])), len(failed_link))
            yield healed


class _Network:
    """The network before any failure, with the lookup tables that all batches of colours share."""

    def __init__(self, before: ShortestPaths, dests: NDArray[np.int64]) -> None:
        n = self.n = before.n
        self.dests = dests  # In this class, dest is an index into `dests`.
        self.before = before
        self.head, self.cost = before.head, before.costs.whole
        self.packing = Keys(n)
        self.is_transit = np.ones(n, np.bool_) if before.stub is None else ~before.stub
        self.exits = Exits(n, before.tail, before.head, self.is_transit)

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
        #: Maps a cell to the transit brokers' cells that forward to it: its children in the destination's tree.
        self.children = upstream(np.where(self.is_transit, before.next, NO_HOP))
        #: The same for the cells of leaves, or None if there are no leaves.
        self.leaves = None if before.stub is None else upstream(np.where(before.stub, before.next, NO_HOP))

    def heal(self, colour: NDArray[np.int64], arc: NDArray[np.int64]) -> Iterator[Healed]:
        """Recompute the entries that the given `failed_arcs` affect, and yield them in ascending batches."""
        # Until a batch is yielded, a colour is an index into `colours`.
        colours = distinct(colour)
        colour_index = np.searchsorted(colours, colour)
        dead = np.zeros((colours.size, self.head.size), np.bool_)
        dead[colour_index, arc] = True
        # A root is the key of an entry that forwards over a failed hop.
        colour_of_failure, failed_hop = failed_hops(colour_index, arc, self.hop_of_cheapest_arc)
        failure, cell = self.cells_by_hop.members(failed_hop)
        roots = np.sort(self.packing.in_colour(colour_of_failure[failure], cell))
        for begin, end in _batches(self.packing.column_of(roots), max(1, _ENTRIES // self.n)):
            healed = self._heal_from(roots[begin:end], dead)
            index, dest, loc = self.packing.split(healed.key)
            yield replace(healed, key=self.packing.pack(colours[index], self.dests[dest], loc))

    def _heal_from(self, roots: NDArray[np.int64], dead: NDArray[np.bool_]) -> Healed:
        """Recompute the transit brokers at and below the `roots`, and then the leaves whose path has become worse."""
        if self.leaves is None:
            return self._settle(self._subtrees(roots), dead)
        at_transit = self.is_transit[self.packing.loc_of(roots)]
        if not at_transit.any():
            return self._settle(roots, dead)
        core = self._settle(self._subtrees(roots[at_transit]), dead)
        cell = self.packing.cell_of(core.key)
        is_further = np.asarray(core.whole != self.before.whole.ravel()[cell], bool)
        parent, leaf = self.leaves.members(cell[is_further])
        affected = distinct(np.concatenate((roots[~at_transit], (core.key - cell)[is_further][parent] + leaf)))
        if not affected.size:
            return core
        leaves = self._settle(affected, dead, core)
        place = np.searchsorted(leaves.key, core.key)
        return Healed(
            np.insert(leaves.key, place, core.key),
            np.insert(leaves.next, place, core.next),
            np.insert(leaves.whole, place, core.whole),
            np.insert(leaves.changed, place, core.changed),
        )

    def _subtrees(self, roots: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the sorted keys of the `roots`, and of the transit brokers whose path leads through a root."""
        levels, cell = [roots], self.packing.cell_of(roots)
        # A key is the offset of its colour plus its cell. A child has the same offset as its parent.
        colour_offset = roots - cell
        while cell.size:
            parent, cell = self.children.members(cell)
            colour_offset = colour_offset[parent]
            levels.append(colour_offset + cell)
        return distinct(np.concatenate(levels))

    def _settle(self, affected: NDArray[np.int64], dead: NDArray[np.bool_], core: Healed | None = None) -> Healed:
        """Compute new distances and next hops for the routing entries that a failure affects.

        `affected` holds sorted keys, and `dead` is bool[colour index, arc]. If the keys belong to leaves, `core` holds
        the transit brokers that are already recomputed.
        """
        n, before = self.n, self.before
        infinite = before.costs.infinite
        column, loc = self.packing.column_and_loc(affected)
        colour, dest = self.packing.split_column(column)

        # List the candidates for each entry's next hop: one for each arc that leaves its broker. `entry`, `arc`,
        # `neighbour`, `is_usable`, `neighbour_entry` and `distance_via` have one element per candidate.
        entry, arc = self.exits.of(loc, self.dests[dest])
        first_candidate = segment_starts(entry)  # Each entry has one, because its broker had a next hop.
        is_usable = ~dead[colour[entry], arc]
        neighbour = self.head[arc]
        # Replacing `loc` in a key gives the neighbour's key. Its index is -1 if the failure does not affect it.
        neighbour_entry = Finder(affected if core is None else core.key).find((affected - loc)[entry] + neighbour)

        # Unaffected neighbours keep their old distance. Affected ones start at infinity, unless they are settled.
        distance_via = before.whole[dest[entry], neighbour]
        is_affected = neighbour_entry >= 0
        distance_via[is_affected] = infinite if core is None else core.whole[neighbour_entry[is_affected]]
        distance_via = distance_via + self.cost[arc]
        distance_via[~is_usable] = infinite
        distance_via = np.minimum(distance_via, infinite)
        distance = np.minimum.reduceat(distance_via, first_candidate)

        if core is None and is_affected.any():
            # The inner candidates lead from one affected entry to another.
            inner = np.flatnonzero(is_affected & is_usable)
            inner_cost = self.cost[arc[inner]]
            inner_by_head = ValueIndex(neighbour_entry[inner], affected.size)
            _bellman_ford(distance, inner_by_head, entry[inner], inner_cost, infinite)
            distance_via[inner] = distance[neighbour_entry[inner]] + inner_cost

        # The next hop is the lowest neighbour that gives the final distance. `n` stands for no neighbour.
        is_shortest = (distance_via == distance[entry]) & (distance_via < infinite)
        lowest = np.minimum.reduceat(np.where(is_shortest, neighbour, np.int32(n)), first_candidate)
        next_hop = np.where(lowest < n, lowest, NO_HOP).astype(np.int32)
        return Healed(affected, next_hop, distance, changed=next_hop != before.next[dest, loc])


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
