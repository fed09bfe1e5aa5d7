"""Compute path costs in every colour, stored as base costs plus per-colour differences.

The *potential* of (colour, destination, broker) is the cost of the routed path from that broker. It can differ from the
base only at or upstream of a *turn*: an entry whose next hop changes or fails. For single-link failures, the number of
such entries equals the total length of the base paths, regardless of the number of colours.

No path crosses a non-transit broker, or *leaf*. The transit brokers are therefore measured first, and a leaf only if it
is a turn or the cost of its next hop changes.

A *colour* is a failure scenario.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.overlay.columns import DeadHops, DestinationBlock, LinkData, towards
from momlint.analysers.routed.overlay.costs import ExactCosts
from momlint.analysers.routed.overlay.exits import Exits
from momlint.analysers.routed.overlay.following import cheapest_live_arcs
from momlint.analysers.routed.overlay.form import NO_HOP, Overlay
from momlint.analysers.routed.overlay.ragged import Finder, ValueIndex, distinct
from momlint.analysers.routed.overlay.tables import only_along, upstream

#: The batch size for entries (each with all its broker's arcs) and for other large arrays.
_SUSPECTS = 1 << 18


@dataclass(frozen=True)
class Potentials:
    """Path costs in units of ``costs.unit``. Undelivered messages cost ``costs.infinite``.

    `base` ([dest, loc], int64 or object) holds the normal costs to the destinations in `block`. `key` (int64[M]) holds
    the sorted keys ``(colour * n + dest) * n + loc`` of the entries whose path a colour affects. `value` holds their
    costs in that colour, which may equal the base. `is_shortest` (bool[dest]) marks the destinations whose base paths
    are all shortest. Towards those, `key` omits a leaf that keeps both its next hop and that broker's cost.
    """

    overlay: Overlay
    costs: ExactCosts
    block: DestinationBlock
    base: NDArray[Any]
    key: NDArray[np.int64]
    value: NDArray[Any]
    is_shortest: NDArray[np.bool_]

    @classmethod
    def of(cls, overlay: Overlay, block: DestinationBlock | None = None, network: LinkData | None = None) -> Potentials:
        """Compute the path costs to the destinations in `block` (default: all). Pass `network` to reuse link data."""
        network = network or LinkData(overlay)
        block = block or DestinationBlock(0, overlay.n)
        part = towards(overlay, block)
        hop = base_hops(overlay, block)
        base = _base_potentials(hop, block, network)
        is_shortest = _are_shortest(overlay, block, network.costs, base)
        is_transit = np.ones(overlay.n, np.bool_) if overlay.transit is None else overlay.transit
        turns = _turns(part, network, block, hop)
        at_transit = is_transit[overlay.keys.loc_of(turns)]
        key = _with_upstream(overlay, block, np.where(is_transit, hop, NO_HOP), turns[at_transit])
        value = _changed_potentials(part, network, block, base, key)
        core = cls(part, network.costs, block, base, key, value, is_shortest)
        if overlay.transit is None:
            return core
        return core._with_leaves(network, np.where(is_transit, NO_HOP, hop), turns[~at_transit])

    def _with_leaves(self, network: LinkData, hop: NDArray[np.int32], turns: NDArray[np.int64]) -> Potentials:
        """Add the leaves to the costs of the transit brokers, given the leaves' normal next hops and their turns."""
        overlay, costs = self.overlay, self.costs
        cell = _cells_in(overlay, self.block, self.key)
        matters = (
            np.asarray(self.value != self.base.reshape(-1)[cell], bool) | ~self.is_shortest[overlay.keys.dest_of(cell)]
        )
        parent, child = upstream(hop).members(cell[matters])
        key = distinct(np.concatenate((turns, (self.key - cell)[matters][parent] + child)))
        moves, cost, onward = _first_hops(overlay, network, key)
        value = np.full(key.size, costs.infinite, costs.whole.dtype)
        value[moves] = np.minimum(cost[moves] + self.at(onward[moves]), costs.infinite)
        place = np.searchsorted(key, self.key)
        return replace(self, key=np.insert(key, place, self.key), value=np.insert(value, place, self.value))

    def at(self, key: NDArray[np.int64]) -> NDArray[Any]:
        """Return the path cost of each routing entry. The entries' destinations must be in this block."""
        value = self.base.reshape(-1)[_cells_in(self.overlay, self.block, key)]
        if self.key.size:
            place = np.minimum(np.searchsorted(self.key, key), self.key.size - 1)
            value = np.where(self.key[place] == key, self.value[place], value)
        return value

    @cached_property
    def improvable(self) -> NDArray[np.int64]:
        """Select the routing entries that deliver but have a cheaper working next hop.

        Each entry is encoded as ``(colour * n + dest) * n + broker``, in a sorted int64 array.

        If the base paths are shortest and this is empty, all paths in all colours are shortest (Bellman's condition).
        """
        overlay, packing = self.overlay, self.overlay.keys
        exits = Exits(overlay.n, overlay.arc_tail, overlay.arc_head, overlay.transit)
        base, whole = self.base.reshape(-1), self.costs.whole
        suspects = np.asarray(self.value < self.costs.infinite, bool)
        # Shortest base paths are a lower bound on the costs in every colour.
        bounded = self.is_shortest
        cell = _cells_in(overlay, self.block, self.key)
        row = cell // max(overlay.n, 1)
        suspects &= ~bounded[row] | np.asarray(self.value > base[cell], bool)
        suspect = np.flatnonzero(suspects)
        finder = Finder(self.key)
        improvable = [np.zeros(0, np.int64)]
        for start in range(0, suspect.size, _SUSPECTS):
            chosen = suspect[start : start + _SUSPECTS]
            # Pair each suspect with every arc that its messages may take.
            loc = packing.loc_of(self.key[chosen])
            which, arc = exits.of(loc, row[chosen] + self.block.first)
            entry = chosen[which]
            neighbour_cell = (cell[chosen] - loc)[which] + overlay.arc_head[arc]
            # Keep the arcs that may be cheaper according to the lower bound.
            better = np.asarray(base[neighbour_cell] + whole[arc] < self.value[entry], bool) | ~bounded[row[entry]]
            entry, arc, neighbour_cell = entry[better], arc[better], neighbour_cell[better]
            # Test the remaining arcs with the neighbour's real cost in the colour.
            key = self.key[entry] - cell[entry] + neighbour_cell
            cost = base[neighbour_cell]
            place = finder.find(key)
            inside = np.flatnonzero(place >= 0)
            cost[inside] = self.value[place[inside]]
            colour = packing.colour_of(self.key[entry])
            live = ~(
                overlay.failed_link[colour, overlay.arc_link[arc]]
                | overlay.failed_broker[colour, overlay.arc_head[arc]]
                | overlay.failed_broker[colour, overlay.arc_tail[arc]]
            )
            better = np.asarray(cost + whole[arc] < self.value[entry], bool)
            improvable.append(distinct(self.key[entry[live & better]]))
        return np.concatenate(improvable)


def _are_shortest(
    overlay: Overlay, block: DestinationBlock, costs: ExactCosts, base: NDArray[Any]
) -> NDArray[np.bool_]:
    """Return a mask (bool[dest]) of the destinations in `block` whose base paths are all shortest."""
    tail, head = overlay.arc_tail, overlay.arc_head
    into_leaf = np.zeros(head.size, np.bool_) if overlay.transit is None else ~overlay.transit[head]
    shortest = np.ones(len(base), np.bool_)
    arcs = np.flatnonzero(~into_leaf)
    step = max(1, _SUSPECTS // max(arcs.size, 1))
    for start in range(0, shortest.size, step):
        part = base[start : start + step]
        onward = part[:, head[arcs]] + costs.whole[arcs]
        shortest[start : start + step] = np.asarray(part[:, tail[arcs]] <= onward, bool).all(axis=1)
    # An arc into a leaf is a shortcut only to that leaf.
    arcs = np.flatnonzero(into_leaf & (head >= block.first) & (head < block.last))
    row = head[arcs] - block.first
    shortest[row[np.asarray(base[row, tail[arcs]] > costs.whole[arcs], bool)]] = False
    return shortest


def base_hops(overlay: Overlay, block: DestinationBlock) -> NDArray[np.int32]:
    """Return the normal next hops to a block of destinations (int32[dest, loc]), with `NO_HOP` if unlinked."""
    return only_along(overlay.base[block.first : block.last], np.arange(*block), overlay.arc_tail, overlay.arc_head)


def _cells_in(overlay: Overlay, block: DestinationBlock, key: NDArray[np.int64]) -> NDArray[np.int64]:
    """Return the position of each routing entry in the flattened table for a block of destinations."""
    return overlay.keys.cell_of(key) - overlay.keys.cell(block.first, 0)


def _base_potentials(hop: NDArray[np.int32], block: DestinationBlock, network: LinkData) -> NDArray[Any]:
    """Return the normal path costs to a block of destinations, summed by pointer doubling."""
    rows, n = hop.shape
    costs, hops, keys = network.costs, network.hops, network.overlay.keys
    row, loc = np.nonzero(hop != NO_HOP)
    via = hop[row, loc]
    pointer = np.arange(hop.size)
    pointer[keys.cell(row, loc)] = keys.cell(row, via)
    cost = np.zeros(hop.size, costs.whole.dtype)
    cost[keys.cell(row, loc)] = costs.whole[hops.start[hops.index[loc, via]]]
    span = 1
    while span < n:  # a delivered message takes fewer than n hops
        onward = pointer[pointer]
        if np.array_equal(onward, pointer):
            break
        cost += cost[pointer]
        pointer = onward
        span *= 2
    home = np.repeat(keys.cell(np.arange(rows), np.arange(*block)), n)
    return np.where(pointer == home, cost, costs.infinite).reshape(rows, n)


def dead_base_entries(
    overlay: Overlay, block: DestinationBlock | None = None, network: LinkData | None = None
) -> NDArray[np.int64]:
    """Return the normal routing entries whose link or next hop is down in each colour.

    Each entry is encoded as ``(colour * n + dest) * n + broker``, in a sorted int64 array.

    This includes entries that a delta overrides and entries at failed brokers. `block` restricts the destinations. Pass
    `network` to reuse link data.
    """
    network = network or LinkData(overlay)
    block = block or DestinationBlock(0, overlay.n)
    return _base_entries(network, block, base_hops(overlay, block), network.dead)


def _base_entries(
    network: LinkData, block: DestinationBlock, hop: NDArray[np.int32], dead: DeadHops
) -> NDArray[np.int64]:
    """Return the routing entries that forward over the given failed hops.

    Each entry is encoded as ``(colour * n + dest) * n + broker``, in a sorted int64 array.
    """
    keys, hops = network.overlay.keys, network.hops
    row, loc = np.nonzero(hop != NO_HOP)
    which, user = ValueIndex(hops.index[loc, hop[row, loc]], hops.tail.size).members(dead.hop)
    return np.sort(keys.in_colour(dead.colour[which], keys.cell(row + block.first, loc)[user]))


def _turns(overlay: Overlay, network: LinkData, block: DestinationBlock, hop: NDArray[np.int32]) -> NDArray[np.int64]:
    """Return the routing entries that a failure changes or breaks.

    Each entry is encoded as ``(colour * n + dest) * n + broker``, in a sorted int64 array.
    """
    keys = overlay.keys
    differs = overlay.delta_next != overlay.base.reshape(-1)[keys.cell_of(overlay.delta_key)]
    degraded = _base_entries(network, block, hop, network.degraded)
    turns = distinct(np.concatenate((overlay.delta_key[differs], degraded)))
    return turns.compress(keys.dest_of(turns) != keys.loc_of(turns))


def _with_upstream(
    overlay: Overlay, block: DestinationBlock, hop: NDArray[np.int32], turns: NDArray[np.int64]
) -> NDArray[np.int64]:
    """Return the sorted keys of the `turns`, and of the entries that lead to them along `hop`."""
    children = upstream(hop)
    levels = [turns]
    level = turns
    known = Finder(turns)
    while level.size:
        cell = _cells_in(overlay, block, level)
        which, child = children.members(cell)
        level = (level - cell)[which] + child
        # Turns are already included and expand their own subtrees, so skip them.
        level = level[~known.has(level)]
        levels.append(level)
    return np.sort(np.concatenate(levels))


def _first_hops(
    overlay: Overlay, network: LinkData, key: NDArray[np.int64]
) -> tuple[NDArray[np.bool_], NDArray[Any], NDArray[np.int64]]:
    """Return whether each of the sorted entries has a working hop, its cost, and the key of the entry that follows."""
    keys, costs = overlay.keys, network.costs
    colour, cell = keys.colour_and_cell(key)
    loc = keys.loc_of(cell)
    next_hop = overlay.base.reshape(-1)[cell]
    if overlay.delta_key.size and key.size:
        place = np.searchsorted(key, overlay.delta_key)
        place = np.minimum(place, key.size - 1)
        has_delta = key[place] == overlay.delta_key
        next_hop[place[has_delta]] = overlay.delta_next[has_delta]
    arc = cheapest_live_arcs(overlay, network.hops, colour, loc, next_hop)
    moves = arc >= 0
    cost = np.where(moves, costs.whole[np.maximum(arc, 0)], 0) if costs.whole.size else np.zeros(key.size, np.int64)
    return moves, cost, np.where(moves, key - loc + np.maximum(next_hop, 0), key)


def _changed_potentials(
    overlay: Overlay, network: LinkData, block: DestinationBlock, base: NDArray[Any], key: NDArray[np.int64]
) -> NDArray[Any]:
    """Return the path cost of each entry in `key` in its own colour, summed by pointer doubling."""
    n, costs = overlay.n, network.costs
    moves, cost, onward = _first_hops(overlay, network, key)
    place = Finder(key).find(onward)
    inside = moves & (place >= 0)
    # A path that leaves the changed entries continues in the base. A pointer to itself marks the end.
    pointer = np.where(inside, place, np.arange(key.size))
    leaves = moves & ~inside
    rest = np.full(key.size, costs.infinite, costs.whole.dtype)
    rest[leaves] = cost[leaves] + base.reshape(-1)[_cells_in(overlay, block, onward[leaves])]
    total = np.where(inside, cost, 0)
    span = 1
    while span < n:
        further = pointer[pointer]
        if np.array_equal(further, pointer):
            break
        total = total + total[pointer]  # a finished path adds no cost
        pointer = further
        span *= 2
    # Any path that is still inside the changed entries is a loop.
    cost = np.where(inside[pointer], costs.infinite, total + rest[pointer])
    return np.where(np.asarray(cost >= costs.infinite, bool), costs.infinite, cost)
