"""Scans the routing tables for detours, failed hops and transient loops, one block of destinations at a time.

The results are plain numeric arrays, so that worker processes can return them.

A scan reads every destination, but only the brokers that *relay*: those that are the next hop of a message for another
broker. `subnetworks` therefore divides a partial overlay into small ones.

A *partial* overlay has next hops only towards some destinations. A *colour* is a failure scenario. An *entry* is a
broker's next hop for a destination, and its *key* is ``(colour * n + dest) * n + broker``.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Literal, NamedTuple, TypeAlias

import numpy as np
from numpy.typing import NDArray

from momlint.base.errors import ReplayError
from momlint.base.phrasing import arrow, phrase
from momlint.model.routed.arrays import Finder, distinct
from momlint.model.routed.blocks import DestinationBlock, LinkData, towards
from momlint.model.routed.excerpt import SHOWN_LOOPS, LoopSummary
from momlint.model.routed.overlay import NO_HOP, NO_ROW, Keys, Overlay, exact_costs, partial_table
from momlint.prove.routed.graph.transient_loops import LoopEntries, MixedLoops, closes, joined, loop_entries_in
from momlint.prove.routed.next_hops.costs import Potentials, dead_base_entries
from momlint.prove.routed.next_hops.routing import with_routes

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence


#: The number of destinations of one subnetwork.
_DESTINATIONS = 256

#: ``longer`` finds delivering entries for destinations that have a detour. ``dead`` finds entries over failed hops.
#: ``loops`` finds transient loops (`momlint.prove.routed.graph.transient_loops`, phase ``back``).
SweepKind: TypeAlias = Literal["longer", "dead", "loops"]


def sweep(kind: SweepKind, overlay: Overlay, block: DestinationBlock, network: LinkData) -> SweepResult:
    """Scan the destinations in `block` for the given kind of fault."""
    none = np.zeros(0, np.int32)
    if kind == "longer":
        return SweepResult(_longer(overlay, block, network), none, none, none)
    if kind == "dead":
        return SweepResult(*_dead(overlay, block, network), none, none)
    loop_entries = loop_entries_in(overlay, block, network)
    return SweepResult(
        overlay.keys.in_column(loop_entries.group, loop_entries.loc), none, loop_entries.before, loop_entries.after
    )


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
    # A broker may relay if it has more than two neighbours, is a best connector, or is the hop of a static route.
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


@dataclass(frozen=True, slots=True)
class SweepResult:
    """The routing entries found by scanning one block of destinations.

    ``longer`` fills only `key`, sorted. ``dead`` fills `key` and `row`, base entries first. ``loops`` fills the sorted
    `key` and the successor indices `before` and `after` (-1 for none). `undecided` gives the reason if the scan did not
    finish.
    """

    key: NDArray[np.int64]
    row: NDArray[np.int32]
    before: NDArray[np.int32]
    after: NDArray[np.int32]
    undecided: str | None = None


def undecided_sweep(reason: str) -> SweepResult:
    """Return an empty, undecided result for a block that could not be scanned."""
    none = np.zeros(0, np.int32)
    return SweepResult(np.zeros(0, np.int64), none, none, none, reason)


def loops_of(overlay: Overlay, parts: Sequence[SweepResult]) -> MixedLoops:
    """Merge the per-block results of a transient loop scan."""
    return joined(overlay, [_left_of(overlay, part) for part in parts])


def summary_of(loops: MixedLoops, name: Callable[[int], str], brokers: NDArray[np.int64] | None = None) -> LoopSummary:
    """Summarise the loops by colour. `name` names a broker in an error.

    `brokers` holds the original ids, if the loops are those of a subnetwork.
    """
    colours, first, counts = np.unique(loops.colour, return_index=True, return_counts=True)
    cycles = tuple(replayed(loops, index, name, brokers) for index in first[:SHOWN_LOOPS].tolist())
    dests = loops.dest[first].astype(np.int64) if brokers is None else brokers[loops.dest[first]]
    return LoopSummary(colours.astype(np.int64), dests, counts, cycles)


def replayed(
    loops: MixedLoops, index: int, name: Callable[[int], str], brokers: NDArray[np.int64] | None = None
) -> tuple[int, ...]:
    """Return the brokers on cycle `index`. Raise `ReplayError` if a hop matches neither routing table."""
    cycle = loops.cycle(index)
    is_closed = closes(loops.overlay, loops, index, cycle)
    if brokers is not None:
        cycle = tuple(brokers[list(cycle)].tolist())
    if not is_closed:
        raise ReplayError(phrase("transient-loop-not-replayed", walk=arrow([*map(name, cycle)])))
    return cycle


def _left_of(overlay: Overlay, part: SweepResult) -> LoopEntries:
    group, loc = overlay.keys.column_and_loc(part.key)
    return LoopEntries(group, loc.astype(np.int32), part.before, part.after)


def _longer(overlay: Overlay, block: DestinationBlock, network: LinkData) -> NDArray[np.int64]:
    """Return the delivering entries of every (colour, destination) in which some entry has a cheaper next hop."""
    potentials = Potentials.of(overlay, block, network)
    columns = distinct(overlay.keys.column_of(potentials.improvable))
    if not columns.size:
        return columns
    arrives = np.asarray(potentials.value < potentials.costs.infinite, bool)
    entries: NDArray[np.int64] = potentials.key[Finder(columns).has(overlay.keys.column_of(potentials.key)) & arrives]
    return entries


def _dead(overlay: Overlay, block: DestinationBlock, network: LinkData) -> tuple[NDArray[np.int64], NDArray[np.int32]]:
    """Return the keys and route indices of the entries whose hop has failed: base entries first, then deltas."""
    keys, part, hops = overlay.keys, towards(overlay, block), network.hops
    base = dead_base_entries(overlay, block, network)
    base = base[~Finder(part.delta_key).has(base)]
    colour, _, loc = keys.split(part.delta_key)
    hop = part.delta_next
    number = np.where((hop == NO_HOP) | (hop == loc), -1, hops.index[loc, np.maximum(hop, 0)])
    known = np.flatnonzero((number >= 0) & (part.delta_row != NO_ROW))
    dead = known[network.is_dead(colour[known], number[known])]
    rows = overlay.base_row.reshape(-1)[keys.cell_of(base)]
    return np.concatenate((base, part.delta_key[dead])), np.concatenate((rows, part.delta_row[dead]))
