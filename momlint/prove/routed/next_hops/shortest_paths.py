"""Computes all shortest paths, and updates them after failures. Ties go to the next hop with the lowest id.

In the square a – b – d – c – a, `solve` sends a's messages for d to b. If the link b–d fails, `healed_deltas` returns
only the entries that change, such as that of a for d, which becomes c.

``whole`` is a distance in exact integer units, and ``loc`` is the broker that a path starts from. A *stub*, or *leaf*,
is a broker without transit, and the *core* is all other brokers. No path crosses a stub, so only the core needs a
search. The stubs are then attached by their own arcs.

A *hop* leads from a broker to a neighbour, over one or more parallel arcs. `Keys` numbers an entry in two ways: its
*cell* is ``dest * n + loc``, and its *key* in a colour is ``colour * n * n + cell``. A *column* is a colour with a
destination.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.base.progress import announce_step
from momlint.model.routed.arcs import Exits, failed_arcs, failed_hops
from momlint.model.routed.arrays import ValueIndex, distinct, run_numbers, runs, segment_starts
from momlint.model.routed.overlay import FLOAT_EXACT, NO_HOP, ExactCosts, Keys, exact_costs
from momlint.model.routed.subtrees import Subtrees, Upstream
from momlint.model.routed.tables import upstream

#: The number of colours per batch.
_COLOURS = 1024
#: About so many entries of transit brokers are recomputed together, which fits the CPU cache.
_ENTRIES = 1 << 15
#: A failure affects few leaves for most destinations, so this many count as one entry in a batch.
_LEAVES_PER_ENTRY = 128

#: With this many brokers or more, rustworkx repays its import time. Smaller overlays use numpy.
_RUSTWORKX_FROM = 96
#: Bellman-Ford for some destinations beats rustworkx for all pairs if they are at most one in this many brokers.
_FEW = 8
#: The maximum number of elements in a temporary array.
_BLOCK = 1 << 19
#: From this many columns, it is faster to take the minimum of whole rows.
_LONG_ROW = 64


@dataclass(frozen=True, slots=True)
class ShortestPaths:
    """The exact least-cost paths to every broker.

    - ``whole[dest, loc]``: the distance in units of ``costs.unit``, as int64 or Python integers. It is
      ``costs.infinite`` if there is no path.
    - ``next[dest, loc]``: the lowest-numbered neighbour on a shortest path, as int32. It is `NO_HOP` at the destination
      and if there is no path.
    - `order`: the indices of the given arcs, sorted by (tail, head). `tail`, `head` and ``costs.whole`` use that order.
    """

    n: int
    order: NDArray[np.intp]
    tail: NDArray[np.int32]
    head: NDArray[np.int32]
    costs: ExactCosts
    whole: NDArray[Any]
    next: NDArray[np.int32]
    #: A mask (bool[N]) of the non-transit brokers, or None if there are none.
    stub: NDArray[np.bool_] | None = None

    @property
    def distance(self) -> NDArray[np.float64]:
        """Return the distances as f64[dest, loc] in the user's unit, with inf for unreachable destinations."""
        return self.costs.as_float(self.whole)


def solve(
    n: int,
    arc_tail: NDArray[np.int32],
    arc_head: NDArray[np.int32],
    arc_cost: NDArray[np.float64],
    transit: NDArray[np.bool_] | None = None,
    dests: NDArray[np.int64] | None = None,
) -> ShortestPaths:
    """Compute all-pairs shortest paths with exact integer distances.

    `transit`: bool[N], the brokers that paths may lead through; None for all. If `dests` is given, the result has one
    row for each of these destinations.

    Arcs may be parallel and in any order. Raises ValueError for a cost that is not a positive finite number.
    """
    order = np.lexsort((arc_head, arc_tail))
    tail, head = arc_tail[order], arc_head[order]
    costs = exact_costs(n, arc_cost[order])
    stub = None if transit is None or transit.all() else ~transit
    dests = np.arange(n) if dests is None else dests
    whole = _distances(n, tail, head, costs, stub, dests)  # [loc, dest], so a broker's arcs are adjacent rows
    hop = _next_hops(n, tail, head, costs, whole, stub, dests)
    return ShortestPaths(
        n, order, tail, head, costs, whole=np.ascontiguousarray(whole.T), next=np.ascontiguousarray(hop.T), stub=stub
    )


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


def heal_in_batches(
    before: ShortestPaths,
    arc_link: NDArray[np.int32],
    failed_link: NDArray[np.bool_],
    failed_broker: NDArray[np.bool_],
    dests: NDArray[np.int64] | None = None,
) -> Iterator[Healed]:
    """Yield the new next hop and distance of each affected routing entry in ascending batches; see `healed_deltas`.

    The next hops to a destination form a tree. Failures only increase costs, so a broker whose path avoids the failure
    keeps its distance and next hop. Only the subtree below a failed hop is recomputed. Its brokers start from their
    unaffected neighbours and converge by Bellman-Ford rounds. Colours and destinations are processed in small numpy
    batches, and never expanded to colours × brokers².

    No path crosses a leaf. The transit brokers are therefore recomputed first, and a leaf only if its hop has failed or
    its next hop is now further from the destination.
    """
    colour, arc = failed_arcs(arc_link[before.order], before.tail, before.head, failed_link, failed_broker)
    if not arc.size:
        return
    network = _Network(before, np.arange(before.n) if dests is None else dests)
    for begin, end in _batches(colour, _COLOURS):
        for healed in network.heal(colour[begin:end], arc[begin:end]):
            if network.dests.size == before.n:
                announce_step("routing scenario", network.packing.colour_of(int(healed.key[-1])), len(failed_link))
            yield healed


class _Batch(NamedTuple):
    """Some combinations of a colour and a destination, which are numbered as *groups*.

    `dest` is the destination of each group, and `first_arc` is the position of its colour in `dead`, the flattened
    bool[colour, arc]. `core` holds the affected entries of transit brokers.
    """

    dest: NDArray[np.int64]
    dead: NDArray[np.bool_]
    first_arc: NDArray[np.int64]
    core: Upstream


class _Candidates(NamedTuple):
    """The arcs that some entries may take, by entry. Each has its `head`, and its `cost` or else infinity.

    `inner` is the affected entry at the head, or -1. `normal` is the head's distance before the failure.
    """

    entry: NDArray[np.intp]
    head: NDArray[np.int32]
    cost: NDArray[Any]
    inner: NDArray[np.intp]
    normal: NDArray[Any]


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
        self.arcs_into = ValueIndex(np.where(self.is_transit[before.tail], self.head, -1), n)

        # The arcs are sorted, so the parallel arcs of a hop form one run.
        pair = self.packing.pair(before.tail, self.head)
        first_arc_of_hop = segment_starts(pair)
        hop_of_arc = run_numbers(first_arc_of_hop, pair.size)
        is_cheapest = self.cost == np.minimum.reduceat(self.cost, first_arc_of_hop)[hop_of_arc]
        #: The hop of each arc, or -1 if a parallel arc is cheaper. A hop gets worse when all its cheapest arcs fail.
        self.hop_of_cheapest_arc = np.where(is_cheapest, hop_of_arc, -1)

        hop_of_cell = np.searchsorted(pair[first_arc_of_hop], self.packing.pair(np.arange(n), before.next))
        #: Maps a hop to the cells that forward over it.
        self.cells_by_hop = ValueIndex(np.where(before.next == NO_HOP, -1, hop_of_cell).ravel(), first_arc_of_hop.size)
        #: Maps a cell to the transit brokers' cells whose path leads through it.
        self.subtrees = Subtrees(np.where(self.is_transit, before.next, NO_HOP))
        #: Maps a cell to the cells of the leaves that forward to it. It is None if there are no leaves.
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
        # Divide the roots into batches of about `_ENTRIES` entries. A column stays whole, because its entries depend on
        # each other.
        work = self.subtrees.size[self.packing.cell_of(roots)]
        starts = segment_starts(self.packing.column_of(roots))
        if self.leaves is not None:
            work[starts] += self.n // _LEAVES_PER_ENTRY
        batch_of_column = (np.cumsum(work) - work)[starts] // _ENTRIES
        for begin, end in pairwise([*starts[segment_starts(batch_of_column)].tolist(), roots.size]):
            yield self._heal_from(roots[begin:end], colours, dead)

    def _heal_from(self, roots: NDArray[np.int64], colours: NDArray[np.int64], dead: NDArray[np.bool_]) -> Healed:
        """Recompute the transit brokers at and below the `roots`, and then the leaves whose path has become worse.

        `roots` and `dead` (bool[colour, arc]) give a colour by its index in `colours`.
        """
        packing = self.packing
        column, loc = packing.column_and_loc(roots)
        starts = segment_starts(column)
        colour, dest = packing.split_column(column[starts])
        group, cell, at_transit = run_numbers(starts, roots.size), packing.cell_of(roots), self.is_transit[loc]
        core = Upstream(self.subtrees, starts.size, group[at_transit], cell[at_transit])
        batch = _Batch(dest, dead.ravel(), colour * self.head.size, core)

        candidates = self._candidates(batch, core.group, core.cell)
        unreached = np.full(core.cell.size, self.before.costs.infinite, self.cost.dtype)
        distance = self._least(candidates, unreached, core.cell.size)
        self._bellman_ford(batch, distance)
        parts = [(core.group, core.cell, self._next_hops(candidates, distance, distance), distance)]
        if self.leaves is not None:
            further = np.flatnonzero(distance != self.before.whole.ravel()[core.cell])
            parent, leaf = self.leaves.members(core.cell[further])
            group = np.concatenate((group[~at_transit], core.group[further[parent]]))
            leaf = np.concatenate((cell[~at_transit], leaf))
            group, leaf = packing.colour_and_cell(distinct(packing.in_colour(group, leaf)))
            candidates = self._candidates(batch, group, leaf)
            least = self._least(candidates, distance, leaf.size)
            parts.append((group, leaf, self._next_hops(candidates, distance, least), least))

        group, cell, next_hop, whole = map(np.concatenate, zip(*parts, strict=True))
        key = packing.in_column(packing.column(colours[colour], self.dests[dest])[group], packing.loc_of(cell))
        changed = next_hop != self.before.next.ravel()[cell]
        order = np.argsort(key, kind="stable")
        return Healed(key[order], next_hop[order], whole[order], changed[order])

    def _candidates(self, batch: _Batch, group: NDArray[np.int64], cell: NDArray[np.int64]) -> _Candidates:
        dest, loc = self.packing.split_cell(cell)
        entry, arc = self.exits.of(loc, self.dests[dest])
        group, head, cost = group[entry], self.head[arc], self.cost[arc]
        cost[batch.dead[batch.first_arc[group] + arc]] = self.before.costs.infinite
        # This is the cell of the arc's head for the same destination.
        onward = (cell - loc)[entry] + head
        return _Candidates(entry, head, cost, batch.core.find(group, onward), self.before.whole.ravel()[onward])

    def _least(self, candidates: _Candidates, core_distance: NDArray[Any], entries: int) -> NDArray[Any]:
        """Return the distance of each entry over its best candidate."""
        least = np.full(entries, self.before.costs.infinite, self.cost.dtype)
        np.minimum.at(least, candidates.entry, _distances_via(candidates, core_distance))
        return least

    def _next_hops(self, candidates: _Candidates, core_distance: NDArray[Any], own: NDArray[Any]) -> NDArray[np.int32]:
        """Return the lowest neighbour that gives each entry its `own` distance."""
        shortest = np.flatnonzero(_distances_via(candidates, core_distance) == own[candidates.entry])
        next_hop = np.full(own.size, self.n, np.int32)
        np.minimum.at(next_hop, candidates.entry[shortest], candidates.head[shortest])
        next_hop[np.asarray(own == self.before.costs.infinite, bool)] = NO_HOP
        return next_hop

    def _bellman_ford(self, batch: _Batch, distance: NDArray[Any]) -> None:
        """Lower the distances of the core in place, until no working arc between its entries gives a shorter path."""
        core = batch.core
        loc = self.packing.loc_of(core.cell)
        # `head` and `tail` are positions in `core`, not brokers. A tail that is not affected has -1.
        head, arc = self.arcs_into.members(loc)
        group = core.group[head]
        tail = core.find(group, (core.cell - loc)[head] + self.before.tail[arc])
        inner = np.flatnonzero((tail >= 0) & ~batch.dead[batch.first_arc[group] + arc])
        tail, cost = tail[inner], self.cost[arc[inner]]
        count = np.bincount(head[inner], minlength=distance.size)
        first = np.cumsum(count) - count

        is_waiting = np.asarray(distance < self.before.costs.infinite, bool)
        while (improved := np.flatnonzero(is_waiting)).size:
            is_waiting[improved] = False
            which, edge = runs(first[improved], count[improved])
            target, offer = tail[edge], distance[improved][which] + cost[edge]
            better = np.flatnonzero(offer < distance[target])
            target = target[better]
            np.minimum.at(distance, target, offer[better])
            is_waiting[target] = True


def _distances_via(candidates: _Candidates, core_distance: NDArray[Any]) -> NDArray[Any]:
    """Return the distance over each candidate. An unaffected neighbour keeps its normal distance."""
    onward = candidates.normal
    if core_distance.size:
        onward = np.where(candidates.inner < 0, onward, core_distance[candidates.inner])
    via: NDArray[Any] = onward + candidates.cost
    return via


def _batches(ordered: NDArray[np.int64], most: int) -> Iterator[tuple[int, int]]:
    """Split a sorted array into ranges of at most `most` distinct values."""
    return pairwise([*segment_starts(ordered)[::most].tolist(), ordered.size])


def towards(
    n: int,
    arc_tail: NDArray[np.int32],
    arc_head: NDArray[np.int32],
    arc_cost: NDArray[np.float64],
    transit: NDArray[np.bool_] | None,
    dests: NDArray[np.int64],
) -> tuple[NDArray[Any], NDArray[np.int32]]:
    """Return exact distances and next hops ([D, N] each) towards the distinct `dests`."""
    solved = solve(n, arc_tail, arc_head, arc_cost, transit, dests)
    return solved.whole, solved.next


def are_least(
    tail: NDArray[np.int32],
    head: NDArray[np.int32],
    costs: ExactCosts,
    whole: NDArray[Any],
    dests: NDArray[np.int64],
    transit: NDArray[np.bool_] | None = None,
) -> bool:
    """Return whether the path costs ``whole[loc, i]`` to ``dests[i]`` are minimal. ``costs.infinite`` means no path.

    They are minimal exactly when no arc can be relaxed. The arcs may be in any order.
    """
    stub = None if transit is None or transit.all() else ~transit
    step = max(1, _BLOCK // max(tail.size, 1))
    for first in range(0, whole.shape[1], step):
        part = whole[:, first : first + step]
        onward = _onward(part, head, costs.infinite, stub, dests[first : first + step])
        if (onward + costs.whole[:, None] < part[tail]).any():
            return False
    return True


def _onward(
    whole: NDArray[Any],
    head: NDArray[np.int32],
    infinite: int,
    stub: NDArray[np.bool_] | None,
    dests: NDArray[np.int64],
) -> NDArray[Any]:
    """Return the distances from the far end of each link. A non-transit broker reaches only itself.

    `dests`: the destination of each column.
    """
    onward: NDArray[Any] = whole[head]
    if stub is not None:
        rows = np.flatnonzero(stub[head])
        onward[rows] = infinite
        row, column = np.nonzero(head[rows, None] == dests)
        onward[rows[row], column] = 0
    return onward


def _distances(
    n: int,
    tail: NDArray[np.int32],
    head: NDArray[np.int32],
    costs: ExactCosts,
    stub: NDArray[np.bool_] | None,
    dests: NDArray[np.int64],
) -> NDArray[Any]:
    """Return the distances as [loc, dest]."""
    if stub is None:
        return _core_distances(n, tail, head, costs, dests)
    core = np.flatnonzero(~stub)
    in_core = (np.cumsum(~stub) - 1).astype(np.int32)
    whole = np.full((n, dests.size), costs.infinite, costs.whole.dtype)

    # A path leaves the core at a gateway: the destination itself, or the tail of an arc into it.
    own = np.flatnonzero(~stub[dests])
    last_column, last_arc = _arcs_into_stubs(n, head, stub, dests)
    is_downlink = ~stub[tail[last_arc]]
    column = np.concatenate((own, last_column[is_downlink]))
    gateway = in_core[np.concatenate((dests[own], tail[last_arc[is_downlink]]))].astype(np.int64)
    last_cost = np.concatenate((np.zeros(own.size, whole.dtype), costs.whole[last_arc[is_downlink]]))

    gateways, is_inner = distinct(gateway), ~stub[tail] & ~stub[head]
    inner_costs = replace(costs, whole=costs.whole[is_inner])
    to_gateway = _core_distances(core.size, in_core[tail[is_inner]], in_core[head[is_inner]], inner_costs, gateways)
    from_core = np.full((dests.size, core.size), costs.infinite, whole.dtype)
    _lower(from_core, column, np.ascontiguousarray(to_gateway.T), np.searchsorted(gateways, gateway), last_cost)
    whole[core] = from_core.T

    is_uplink = stub[tail] & ~stub[head]
    _lower(whole, tail[is_uplink], whole, head[is_uplink], costs.whole[is_uplink])
    np.minimum.at(whole, (tail[last_arc], last_column), costs.whole[last_arc])
    whole[dests, np.arange(dests.size)] = 0
    return whole


def _arcs_into_stubs(
    n: int, head: NDArray[np.int32], stub: NDArray[np.bool_], dests: NDArray[np.int64]
) -> tuple[NDArray[np.intp], NDArray[np.intp]]:
    """Return the sorted (column, arc) pairs of the arcs into those `dests` that are stubs."""
    return ValueIndex(np.where(stub[head], head, -1), n).members(dests)


def _core_distances(
    n: int, tail: NDArray[np.int32], head: NDArray[np.int32], costs: ExactCosts, dests: NDArray[np.int64]
) -> NDArray[Any]:
    """Return the distances as [loc, dest] if all brokers forward messages, by rustworkx or Bellman-Ford."""
    if _FEW * dests.size > n >= _RUSTWORKX_FROM and costs.infinite < FLOAT_EXACT:
        return _distances_rustworkx(n, tail, head, costs, dests)
    whole = np.full((n, dests.size), costs.infinite, costs.whole.dtype)
    whole[dests, np.arange(dests.size)] = 0
    improved: NDArray[np.integer] = dests
    while improved.size:
        is_improved = np.zeros(n, np.bool_)
        is_improved[improved] = True
        arcs = np.flatnonzero(is_improved[head])
        improved = _lower(whole, tail[arcs], whole, head[arcs], costs.whole[arcs])
    return whole


def _lower(
    whole: NDArray[Any], row: NDArray[np.integer], onward: NDArray[Any], via: NDArray[np.integer], cost: NDArray[Any]
) -> NDArray[np.integer]:
    """Lower each ``whole[row[i]]`` to ``onward[via[i]] + cost[i]`` in place. Return the rows that have changed.

    Equal values of `row` must be adjacent.
    """
    changed = [row[:0]]
    step = max(1, _BLOCK // max(whole.shape[1], 1))
    for first in range(0, row.size, step):
        part = slice(first, first + step)
        starts = segment_starts(row[part])
        rows = row[part][starts]
        before, offer = whole[rows], _least_of_runs(onward[via[part]] + cost[part, None], starts)
        whole[rows] = np.minimum(before, offer)
        changed.append(rows[(offer < before).any(axis=1)])
    return np.concatenate(changed)


def _least_of_runs(values: NDArray[Any], starts: NDArray[np.intp]) -> NDArray[Any]:
    """Return the minimum of each run of rows. ``reduceat`` alone is slow for many short runs of long rows."""
    if values.shape[1] < _LONG_ROW:
        return np.minimum.reduceat(values, starts, axis=0)
    lengths = np.diff(starts, append=len(values))
    least = np.empty((starts.size, values.shape[1]), values.dtype)
    for length in distinct(lengths).tolist():
        runs = np.flatnonzero(lengths == length)
        least[runs] = values[starts[runs] + np.arange(length)[:, None]].min(axis=0)
    return least


def _distances_rustworkx(
    n: int, tail: NDArray[np.int32], head: NDArray[np.int32], costs: ExactCosts, dests: NDArray[np.int64]
) -> NDArray[Any]:
    # rustworkx uses floats, but integers below 2**53 keep every sum and comparison exact.
    import rustworkx

    reverse = rustworkx.PyDiGraph()
    reverse.add_nodes_from(range(n))
    weights = costs.whole.astype(np.float64).tolist()
    reverse.add_edges_from(list(zip(head.tolist(), tail.tolist(), weights, strict=True)))
    by_dest = np.full((dests.size, n), costs.infinite, np.int64)
    if costs.whole.size and costs.whole.max() == 1:  # Each arc costs 1, so a distance is a hop count.
        hops = rustworkx.digraph_distance_matrix(reverse, null_value=-1.0)[dests]
        np.copyto(by_dest, hops, where=hops >= 0, casting="unsafe")
    else:
        for row, dest in enumerate(dests.tolist()):
            lengths = rustworkx.digraph_dijkstra_shortest_path_lengths(reverse, dest, float)
            by_dest[row, list(lengths.keys())] = np.fromiter(lengths.values(), np.float64, len(lengths))
    by_dest[np.arange(dests.size), dests] = 0
    return np.ascontiguousarray(by_dest.T)


def _next_hops(
    n: int,
    tail: NDArray[np.int32],
    head: NDArray[np.int32],
    costs: ExactCosts,
    whole: NDArray[Any],
    stub: NDArray[np.bool_] | None,
    dests: NDArray[np.int64],
) -> NDArray[np.int32]:
    """Return the lowest-numbered next hop on a shortest path, as [loc, dest]."""
    hop = np.full(whole.shape, n, np.int32)  # `n` stands for no neighbour.
    into_core = np.arange(tail.size) if stub is None else np.flatnonzero(~stub[head])
    step = max(1, _BLOCK // max(dests.size, 1))
    for first in range(0, into_core.size, step):
        arcs = into_core[first : first + step]
        starts = segment_starts(tail[arcs])
        movers = tail[arcs[starts]]
        is_tight = whole[head[arcs]] + costs.whole[arcs, None] == whole[tail[arcs]]
        hop[movers] = np.minimum(hop[movers], _least_of_runs(np.where(is_tight, head[arcs, None], np.int32(n)), starts))
    if stub is not None:
        column, arcs = _arcs_into_stubs(n, head, stub, dests)
        is_tight = costs.whole[arcs] == whole[tail[arcs], column]
        np.minimum.at(hop, (tail[arcs[is_tight]], column[is_tight]), head[arcs[is_tight]])
    hop[hop == n] = NO_HOP
    return hop
