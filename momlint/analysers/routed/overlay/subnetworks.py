"""Divide a partial overlay into small ones, for a scan that reads every destination but only the brokers that relay.

A broker *relays* if it is the next hop of a message for another broker.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.overlay.costs import exact_costs
from momlint.analysers.routed.overlay.form import NO_HOP, NO_ROW, Overlay, partial_table
from momlint.analysers.routed.overlay.keys import Keys
from momlint.analysers.routed.overlay.ragged import distinct
from momlint.analysers.routed.overlay.routing import with_routes

#: The number of destinations of one subnetwork.
_DESTINATIONS = 256


class Subnetwork(NamedTuple):
    """A partial `overlay` that routes a range of `dests`. `brokers` holds the original id of each broker, ascending."""

    overlay: Overlay
    dests: range
    brokers: NDArray[np.int64]


def may_relay(overlay: Overlay) -> NDArray[np.bool_]:
    """Mark the brokers that may relay in some colour. No computed path crosses any other, whatever its ``transit``."""
    forth = overlay.keys.pair(overlay.arc_tail, overlay.arc_head)
    back = overlay.keys.pair(overlay.arc_head, overlay.arc_tail)
    neighbours = np.bincount(overlay.keys.split_pair(distinct(np.concatenate((forth, back))))[0], minlength=overlay.n)
    is_transit = np.ones(overlay.n, np.bool_) if overlay.transit is None else overlay.transit
    relays: NDArray[np.bool_] = is_transit & (neighbours > 2)
    relays[_best_connectors(overlay, is_transit & (neighbours == 2))] = True
    dests = overlay.destinations
    static_hops = overlay.base[dests][overlay.base_row[dests] != NO_ROW]
    relays[static_hops[static_hops != NO_HOP]] = True
    return relays & is_transit


def _best_connectors(overlay: Overlay, is_connector: NDArray[np.bool_]) -> list[int]:
    """Return those *connectors*, which have two neighbours, that may give the best path between the two.

    The cheapest working connector wins, and then the lowest id. None can beat a better one that never fails.
    """
    costs = exact_costs(overlay.n, overlay.arc_cost).whole.tolist()
    tails, heads = overlay.arc_tail.tolist(), overlay.arc_head.tolist()
    link_may_fail = np.asarray(overlay.failed_link.any(axis=0))[overlay.arc_link].tolist()
    broker_may_fail = np.asarray(overlay.failed_broker.any(axis=0)).tolist()
    start = np.searchsorted(overlay.arc_tail, np.arange(overlay.n + 1)).tolist()
    paths_between: dict[tuple[int, int], list[tuple[int, int, bool]]] = defaultdict(list)
    for first in np.flatnonzero(is_connector[overlay.arc_head]).tolist():
        broker = heads[first]
        for second in range(start[broker], start[broker + 1]):
            if tails[first] != heads[second]:
                may_fail = broker_may_fail[broker] or link_may_fail[first] or link_may_fail[second]
                paths_between[tails[first], heads[second]].append((costs[first] + costs[second], broker, may_fail))
    best = []
    for paths in paths_between.values():
        for _, broker, may_fail in sorted(paths):
            best.append(broker)
            if not may_fail:
                break
    return best


def subnetworks(overlay: Overlay, relays: NDArray[np.bool_]) -> Iterator[Subnetwork]:
    """Yield a subnetwork for each block of destinations, with the entries of the `relays` and of static routes."""
    routed = overlay.destinations
    for first in range(0, overlay.n, _DESTINATIONS):
        last = min(first + _DESTINATIONS, overlay.n)
        rows = routed[(routed >= first) & (routed < last)]
        is_kept = relays | (overlay.base_row[rows] != NO_ROW).any(axis=0)
        is_kept[first:last] = True
        brokers = np.flatnonzero(is_kept)
        dests = range(*np.searchsorted(brokers, (first, last)).tolist())
        part = replace(_restricted(overlay, brokers, rows), transit=relays[brokers])
        yield Subnetwork(with_routes(part, dests, sources=dests), dests, brokers)


def _restricted(overlay: Overlay, brokers: NDArray[np.int64], dests: NDArray[np.int64]) -> Overlay:
    """Renumber some `brokers` in their order. Keep the links between them, and their entries for the routed `dests`."""
    assert overlay.attached is not None
    number = np.full(overlay.n + 1, NO_HOP, np.int32)  # The last value is for `NO_HOP`.
    number[brokers] = np.arange(brokers.size)
    arcs = np.flatnonzero((number[overlay.arc_tail] >= 0) & (number[overlay.arc_head] >= 0))
    colour, dest, loc = overlay.keys.split(overlay.delta_key)
    deltas = np.flatnonzero(np.isin(dest, dests) & (number[loc] >= 0))
    routed, cells = np.isin(brokers, dests), np.ix_(dests, brokers)
    return replace(
        overlay,
        n=brokers.size,
        arc_tail=number[overlay.arc_tail[arcs]],
        arc_head=number[overlay.arc_head[arcs]],
        arc_cost=overlay.arc_cost[arcs],
        arc_latency=overlay.arc_latency[arcs],
        arc_link=overlay.arc_link[arcs],
        base=partial_table(routed, number[overlay.base[cells]]),
        base_row=partial_table(routed, overlay.base_row[cells]),
        attached=partial_table(routed, overlay.attached[cells]),
        routed=routed,
        delta_key=Keys(brokers.size).pack(colour[deltas], number[dest[deltas]], number[loc[deltas]]),
        delta_next=number[overlay.delta_next[deltas]],
        delta_row=overlay.delta_row[deltas],
        failed_broker=overlay.failed_broker[:, brokers],
        pair_source=overlay.pair_source[:0],
        pair_dest=overlay.pair_dest[:0],
    )


def few_relays(overlay: Overlay) -> NDArray[np.bool_] | None:
    """Return `may_relay` if subnetworks pay. Each of them repeats the relays, so these must be few."""
    relays = may_relay(overlay)
    return relays if 2 * np.count_nonzero(relays) < overlay.n else None
