"""Computes the cost of each routed path in every colour, and finds the routing entries that are not on a shortest path.

Take the destination ``d`` of this network, whose links each cost 1. In one colour, the link between ``b`` and ``d``
fails, and ``b`` sends to ``c`` instead:

    a ── b ── d        broker                a  b  c
          ╲  ╱         normal cost           2  1  1
           c           cost in the colour    3  2  1

The *potential* of (colour, destination, broker) is the cost of the routed path from that broker. The *base* holds the
normal costs. A *turn* is a routing entry whose next hop changes or fails, here that of ``b``. A potential can differ
from the base only at a turn, or upstream of one, like that of ``a``. Only those entries are stored for a colour. For
single-link failures, their number equals the total length of the base paths, regardless of the number of colours.

`Potentials` computes them for all colours at once:

1. Sum the normal costs along the normal next hops.
2. List the turns, and the entries of the transit brokers that lead to one. The transit brokers are the *core*.
3. Sum the cost of each such entry from turn to turn, until its path rejoins the base.
4. Add the leaves. No path crosses one, so a leaf is affected only if it is a turn or the cost of its next hop changes.

Steps 1 and 3 use *pointer doubling*: in each round, every entry adds the cost of the entry that it points to, and then
takes over that entry's pointer. A path of n hops so needs log n rounds of array operations.

The arrays number their entries as `Keys` does: a *key* is (colour, destination, broker), a *cell* is (destination,
broker), and a *column* is (colour, destination). Here a cell counts from the first destination of a block, and a
*group* numbers the columns that have a turn.
"""

from __future__ import annotations

from functools import cached_property
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.model.routed.arcs import NeighbourHops, live_arcs
from momlint.model.routed.arrays import ValueIndex, distinct, run_numbers, segment_starts
from momlint.model.routed.blocks import DeadHops, DestinationBlock, LinkData
from momlint.model.routed.blocks import towards as columns_towards
from momlint.model.routed.overlay import NO_HOP, ExactCosts, Overlay, exact_costs
from momlint.model.routed.subtrees import Subtrees, Upstream
from momlint.model.routed.tables import hops_towards, only_along, sum_along, upstream
from momlint.prove.routed.next_hops.routing import cheapest_live_arcs, entries
from momlint.prove.routed.next_hops.shortest_paths import are_least, towards

#: Limits on memory: the entries that one batch tests for a cheaper hop, and the elements of one temporary array.
_SUSPECTS, _BLOCK = 1 << 13, 1 << 18


def longer_entries(overlay: Overlay, colour: int, dests: NDArray[np.int64]) -> NDArray[np.bool_]:
    """Return a mask (bool[len(dests), loc]) of the entries that deliver but leave the shortest paths in `colour`.

    A hop from u to v towards d is on a shortest path exactly when
    ``cost(u, v) + D(v, d) = D(u, d)``; costs are compared exactly (see `momlint.model.routed.overlay`).
    """
    n = overlay.n
    live = live_arcs(overlay, colour)
    tail, head = overlay.arc_tail[live], overlay.arc_head[live]
    hop = only_along(hops_towards(overlay, colour, dests)[0], dests, tail, head)
    costs = exact_costs(n, overlay.arc_cost[live])
    # Parallel arcs are sorted by cost, so the search finds the cheapest.
    moves, step = hop != NO_HOP, np.zeros(hop.shape, costs.whole.dtype)
    pair = overlay.keys.pair
    step[moves] = costs.whole[np.searchsorted(pair(tail, head), pair(np.arange(n), hop)[moves])]
    routed_cost = sum_along(hop, dests, step, costs.infinite)
    result = np.zeros(hop.shape, np.bool_)
    # Most tables are optimal, and verifying that is faster than computing shortest paths.
    if are_least(tail, head, costs, whole=routed_cost.T, dests=dests, transit=overlay.transit):
        return result
    least_cost, _ = towards(
        n, arc_tail=tail, arc_head=head, arc_cost=overlay.arc_cost[live], transit=overlay.transit, dests=dests
    )
    row, loc = np.nonzero(moves & (routed_cost < costs.infinite))
    via = hop[row, loc]
    result[row, loc] = step[row, loc] + least_cost[row, via] > least_cost[row, loc]
    return result


def passing(overlay: Overlay, network: NeighbourHops, colour: int, dest: int, broker: int) -> NDArray[np.bool_]:
    """Return a mask (bool[N]) of the sources whose messages to `dest` visit `broker` in `colour`."""
    loc = np.arange(overlay.n)
    colours = np.full(overlay.n, colour)
    hop = entries(overlay, colours, np.full(overlay.n, dest), loc)
    moves = cheapest_live_arcs(overlay, network, colours, loc, hop) >= 0
    moves[[dest, broker]] = False
    end = np.where(moves, hop, loc)
    for _ in range(overlay.n.bit_length()):  # each round doubles the number of hops
        end = end[end]
    passes: NDArray[np.bool_] = end == broker
    return passes


def walks_through(
    overlay: Overlay,
    colour: int,
    marked: NDArray[np.bool_],
    marked_dests: NDArray[np.int64],
    sources: NDArray[np.int32],
    dests: NDArray[np.int32],
) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return where the given messages use a marked routing entry, as int64 arrays (pair index, broker).

    `marked` has one row for each of the sorted `marked_dests`. An undelivered message is followed for at most n hops.
    """
    live = live_arcs(overlay, colour)
    hop, _ = hops_towards(overlay, colour, marked_dests)
    hop = only_along(hop, marked_dests, overlay.arc_tail[live], overlay.arc_head[live])
    pair_index = np.flatnonzero(np.isin(dests, marked_dests))
    place, goal = sources[pair_index].astype(np.int64), np.searchsorted(marked_dests, dests[pair_index])
    pairs: list[NDArray[np.int64]] = [np.empty(0, np.int64)]
    places: list[NDArray[np.int64]] = [np.empty(0, np.int64)]
    for _ in range(overlay.n):
        hit = marked[goal, place]
        pairs.append(pair_index[hit])
        places.append(place[hit])
        to = hop[goal, place]
        moving = to != NO_HOP
        pair_index, place, goal = pair_index[moving], to[moving].astype(np.int64), goal[moving]
        if not len(pair_index):
            break
    return np.concatenate(pairs), np.concatenate(places)


class _Entries(NamedTuple):
    """Some routing entries, each given by its group and its cell, and their path costs."""

    group: NDArray[np.int64]
    cell: NDArray[np.int64]
    value: NDArray[Any]


class Potentials:
    """Path costs in units of ``costs.unit``. Undelivered messages cost ``costs.infinite``.

    `base` ([dest, loc], int64 or object) holds the normal costs to the destinations in `block`. `key` (int64[M]) holds
    the sorted keys ``(colour * n + dest) * n + loc`` of the entries whose path a colour affects. `value` holds their
    costs in that colour, which may equal the base. `is_shortest` (bool[dest]) marks the destinations whose base paths
    are all shortest. Towards those, `key` omits a leaf that keeps both its next hop and that broker's cost.
    """

    def __init__(self, overlay: Overlay, block: DestinationBlock, network: LinkData) -> None:
        self.overlay, self.block, self.costs = columns_towards(overlay, block), block, network.costs
        self._network = network

        # 1. The normal costs.
        hop = base_hops(overlay, block, network)
        hop_cost = _hop_costs(hop, network)
        self.base = _base_potentials(hop, hop_cost, block, network)
        self.is_shortest = _are_shortest(overlay, block, network.costs, self.base)

        # 2. The turns, and the core's entries that lead to them.
        is_transit = np.ones(overlay.n, np.bool_) if overlay.transit is None else overlay.transit
        turns = _turns(self.overlay, network, block, hop)
        column, loc = overlay.keys.column_and_loc(turns)
        starts = segment_starts(column)
        #: The colour and destination of each group.
        self._columns = column[starts]
        group, cell, at_transit = run_numbers(starts, turns.size), _cells_in(overlay, block, turns), is_transit[loc]
        subtrees = Subtrees(np.where(is_transit, hop, NO_HOP))
        #: The affected entries of the core: its turns, which `Upstream` calls marks, and the entries that lead to one.
        self._core = core = Upstream(subtrees, starts.size, group[at_transit], cell[at_transit])

        # 3. The costs in the core.
        #: The cost of each entry in `_core`. An extra element serves index -1.
        self._core_value = np.append(self._core_potentials(turns[at_transit], hop_cost), self.costs.infinite)
        self._parts = [_Entries(core.group, core.cell, self._core_value[:-1])]

        # 4. The costs of the leaves.
        if overlay.transit is not None:
            self._parts.append(self._leaves(np.where(is_transit, NO_HOP, hop), group[~at_transit], cell[~at_transit]))

    @classmethod
    def of(cls, overlay: Overlay, block: DestinationBlock | None = None, network: LinkData | None = None) -> Potentials:
        """Compute the path costs to the destinations in `block` (default: all). Pass `network` to reuse link data."""
        return cls(overlay, block or DestinationBlock(0, overlay.n), network or LinkData(overlay))

    def _core_potentials(self, turns: NDArray[np.int64], hop_cost: NDArray[Any]) -> NDArray[Any]:
        """Return the path cost of each entry in `_core`, summed from turn to turn by pointer doubling."""
        core, infinite = self._core, self.costs.infinite
        next_turn, distance = core.next_marks(hop_cost[core.cell])
        moves, cost, onward = _first_hops(self.overlay, self._network, turns)
        onward = _cells_in(self.overlay, self.block, onward)
        entry = core.find(core.group[core.marks], onward)
        inside = moves & (entry >= 0)
        # A path that leaves the affected entries continues in the base. A pointer to itself marks the end.
        pointer = np.where(inside, next_turn[entry], np.arange(turns.size))
        rest = np.where(moves, cost + self.base.reshape(-1)[onward], infinite)
        total = np.where(inside, cost + distance[entry], 0)
        for _ in range(self.overlay.n.bit_length()):
            further = pointer[pointer]
            if np.array_equal(further, pointer):
                break
            total = total + total[pointer]  # a finished path adds no cost
            pointer = further
        # Any path that is still among the affected entries is a loop.
        of_turn = np.where(inside[pointer], infinite, np.minimum(total + rest[pointer], infinite))
        value: NDArray[Any] = np.minimum(distance + of_turn[next_turn], infinite)
        return value

    def _leaves(self, hop: NDArray[np.int32], group: NDArray[np.int64], cell: NDArray[np.int64]) -> _Entries:
        """Return the costs of the affected leaves, given the leaves' normal next hops and their turns."""
        keys, core, infinite = self.overlay.keys, self._core, self.costs.infinite
        has_changed = np.asarray(self._core_value[:-1] != self.base.reshape(-1)[core.cell], bool)
        matters = np.flatnonzero(has_changed | ~self.is_shortest[keys.dest_of(core.cell)])
        parent, child = upstream(hop).members(core.cell[matters])
        group, cell = np.concatenate((group, core.group[matters[parent]])), np.concatenate((cell, child))
        group, cell = keys.colour_and_cell(distinct(keys.in_colour(group, cell)))
        moves, cost, onward = _first_hops(self.overlay, self._network, self._keys(group, cell))
        total = cost + self._value_of(group, _cells_in(self.overlay, self.block, onward))
        return _Entries(group, cell, np.where(moves, np.minimum(total, infinite), infinite))

    def _keys(self, group: NDArray[np.int64], cell: NDArray[np.int64]) -> NDArray[np.int64]:
        return self.overlay.keys.in_column(self._columns[group], self.overlay.keys.loc_of(cell))

    def _value_of(self, group: NDArray[np.int64], cell: NDArray[np.int64]) -> NDArray[Any]:
        """Return the path cost of some transit brokers or destinations."""
        entry = self._core.find(group, cell)
        return np.where(entry < 0, self.base.reshape(-1)[cell], self._core_value[entry])

    @cached_property
    def _sorted(self) -> tuple[NDArray[np.int64], NDArray[Any]]:
        key = np.concatenate([self._keys(part.group, part.cell) for part in self._parts])
        order = np.argsort(key, kind="stable")
        return key[order], np.concatenate([part.value for part in self._parts])[order]

    @property
    def key(self) -> NDArray[np.int64]:
        """Return the sorted keys of the entries whose path a colour affects."""
        return self._sorted[0]

    @property
    def value(self) -> NDArray[Any]:
        """Return the path cost of each entry in `key`."""
        return self._sorted[1]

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
        improvable = [np.zeros(0, np.int64)]
        for group, cell, value in self._parts:
            # Shortest base paths are a lower bound on the costs in every colour. A cell has no colour, so its column is
            # the position of its destination in the block.
            is_bounded = self.is_shortest[self.overlay.keys.column_of(cell)]
            is_least = is_bounded & np.asarray(value <= self.base.reshape(-1)[cell], bool)
            suspects = np.flatnonzero(np.asarray(value < self.costs.infinite, bool) & ~is_least)
            for start in range(0, suspects.size, _SUSPECTS):
                chosen = suspects[start : start + _SUSPECTS]
                improvable.append(self._with_cheaper_hop(_Entries(group[chosen], cell[chosen], value[chosen])))
        return distinct(np.concatenate(improvable))

    def _with_cheaper_hop(self, entries: _Entries) -> NDArray[np.int64]:
        """Return the key of an entry for each of its working arcs that gives a cheaper path."""
        overlay, base = self.overlay, self.base.reshape(-1)
        row, loc = overlay.keys.split_cell(entries.cell)
        entry, arc = self._network.exits.of(loc, row + self.block.first)
        onward = (entries.cell - loc)[entry] + overlay.arc_head[arc]
        # The neighbour's cost must be below `room`. Its normal cost is a lower bound, if the base paths are shortest.
        room = entries.value[entry] - self.costs.whole[arc]
        may_be_cheaper = np.flatnonzero(np.asarray(base[onward] < room, bool) | ~self.is_shortest[row][entry])
        onward_value = self._value_of(entries.group[entry[may_be_cheaper]], onward[may_be_cheaper])
        cheaper = may_be_cheaper[np.asarray(onward_value < room[may_be_cheaper], bool)]
        key, arc = self._keys(entries.group[entry[cheaper]], entries.cell[entry[cheaper]]), arc[cheaper]
        colour = overlay.keys.colour_of(key)
        is_down = overlay.failed_link[colour, overlay.arc_link[arc]]
        is_down |= overlay.failed_broker[colour, overlay.arc_head[arc]]
        is_down |= overlay.failed_broker[colour, overlay.arc_tail[arc]]
        return key.compress(~is_down)


def _are_shortest(
    overlay: Overlay, block: DestinationBlock, costs: ExactCosts, base: NDArray[Any]
) -> NDArray[np.bool_]:
    """Return a mask (bool[dest]) of the destinations in `block` whose base paths are all shortest."""
    tail, head = overlay.arc_tail, overlay.arc_head
    into_leaf = np.zeros(head.size, np.bool_) if overlay.transit is None else ~overlay.transit[head]
    shortest = np.ones(len(base), np.bool_)
    arcs = np.flatnonzero(~into_leaf)
    step = max(1, _BLOCK // max(arcs.size, 1))
    for start in range(0, shortest.size, step):
        part = base[start : start + step]
        onward = part[:, head[arcs]] + costs.whole[arcs]
        shortest[start : start + step] = np.asarray(part[:, tail[arcs]] <= onward, bool).all(axis=1)
    # An arc into a leaf is a shortcut only to that leaf.
    arcs = np.flatnonzero(into_leaf & (head >= block.first) & (head < block.last))
    row = head[arcs] - block.first
    shortest[row[np.asarray(base[row, tail[arcs]] > costs.whole[arcs], bool)]] = False
    return shortest


def base_hops(overlay: Overlay, block: DestinationBlock, network: LinkData) -> NDArray[np.int32]:
    """Return the normal next hops to a block of destinations (int32[dest, loc]), with `NO_HOP` if unlinked."""
    hop, loc = overlay.base[block.first : block.last], np.arange(overlay.n)
    is_linked = (hop != NO_HOP) & (hop != loc) & (network.hops.index[loc, hop] >= 0)
    return np.where(is_linked & (loc != np.arange(*block)[:, None]), hop, np.int32(NO_HOP))


def _cells_in(overlay: Overlay, block: DestinationBlock, key: NDArray[np.int64]) -> NDArray[np.int64]:
    """Return the position of each routing entry in the flattened table for a block of destinations."""
    return overlay.keys.cell_of(key) - overlay.keys.cell(block.first, 0)


def _hop_costs(hop: NDArray[np.int32], network: LinkData) -> NDArray[Any]:
    """Return the cost of each normal hop by its cell, or 0 if there is none."""
    costs, hops = network.costs, network.hops
    row, loc = np.nonzero(hop != NO_HOP)
    cost = np.zeros(hop.shape, costs.whole.dtype)
    cost[row, loc] = costs.whole[hops.start[hops.index[loc, hop[row, loc]]]]
    return cost.ravel()


def _base_potentials(
    hop: NDArray[np.int32], hop_cost: NDArray[Any], block: DestinationBlock, network: LinkData
) -> NDArray[Any]:
    """Return the normal path costs to a block of destinations, summed by pointer doubling."""
    rows, n = hop.shape
    costs, keys = network.costs, network.overlay.keys
    pointer = keys.cell(np.arange(rows)[:, None], np.where(hop == NO_HOP, np.arange(n), hop)).ravel()
    cost = hop_cost.copy()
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
    return _base_entries(network, block, base_hops(overlay, block, network), network.dead)


def _base_entries(
    network: LinkData, block: DestinationBlock, hop: NDArray[np.int32], dead: DeadHops
) -> NDArray[np.int64]:
    """Return the routing entries that forward over the given failed hops.

    Each entry is encoded as ``(colour * n + dest) * n + broker``, in a sorted int64 array.
    """
    keys, hops = network.overlay.keys, network.hops
    row, loc = np.nonzero(hop != NO_HOP)
    # Pair the position of each failed hop in `dead` with each entry that uses it.
    which, user = ValueIndex(hops.index[loc, hop[row, loc]], hops.tail.size).members(dead.hop)
    return np.sort(keys.in_colour(dead.colour[which], keys.cell(row + block.first, loc)[user]))


def _turns(overlay: Overlay, network: LinkData, block: DestinationBlock, hop: NDArray[np.int32]) -> NDArray[np.int64]:
    """Return the routing entries that a failure changes or breaks.

    Each entry is encoded as ``(colour * n + dest) * n + broker``, in a sorted int64 array.
    """
    keys = overlay.keys
    differs = overlay.delta_next != overlay.base.reshape(-1)[keys.cell_of(overlay.delta_key)]
    # A hop whose cheapest link fails costs more, even if a parallel link keeps it working.
    degraded = _base_entries(network, block, hop, network.degraded)
    turns = distinct(np.concatenate((overlay.delta_key[differs], degraded)))
    return turns.compress(keys.dest_of(turns) != keys.loc_of(turns))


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
