"""Find routing entries that are not on a shortest path, and the messages that use them."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.overlay.arcs import NeighbourHops, live_arcs
from momlint.analysers.routed.overlay.costs import exact_costs
from momlint.analysers.routed.overlay.following import cheapest_live_arcs, entries
from momlint.analysers.routed.overlay.form import NO_HOP, Overlay
from momlint.analysers.routed.overlay.paths import are_least, towards
from momlint.analysers.routed.overlay.tables import hops_towards, only_along, sum_along

if TYPE_CHECKING:
    from numpy.typing import NDArray


def longer_entries(overlay: Overlay, colour: int, dests: NDArray[np.int64]) -> NDArray[np.bool_]:
    """Return a mask (bool[len(dests), loc]) of the entries that deliver but leave the shortest paths in `colour`.

    A hop from u to v towards d is on a shortest path exactly when
    ``cost(u, v) + D(v, d) = D(u, d)``; costs are compared exactly (see `momlint.analysers.routed.overlay.costs`).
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
