"""Follow messages through the routing tables, singly to replay a counterexample or in bulk to measure paths.

In a partial overlay, each call computes the entries that it lacks. Call `with_routes` first to share that work.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Literal

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.overlay.arcs import NeighbourHops
from momlint.analysers.routed.overlay.form import NO_HOP, NO_ROW, Overlay
from momlint.analysers.routed.overlay.routing import shortest_hops, with_routes
from momlint.analysers.routed.overlay.tables import NEVER

End = Literal["arrived", "stopped", "looped"]


@dataclass(frozen=True, slots=True)
class MessagePath:
    """The path that one message takes.

    `brokers` lists the visited brokers from the source. A loop ends with the first repeated broker: ``(1, 3, 1)``.
    `rows` holds the route used for each hop, plus one if the message was dropped; `NO_ROW` marks a computed or missing
    entry. `refused` is the unusable next hop that stopped the message, or `NO_HOP`.
    """

    brokers: tuple[int, ...]
    rows: tuple[int, ...]
    end: End
    refused: int = NO_HOP


def entry(overlay: Overlay, colour: int, dest: int, loc: int) -> tuple[int, int]:
    """Return a broker's next hop and route index for a destination and colour, even if the hop is unusable."""
    return _stored_entry(overlay, colour, dest, loc) or (int(shortest_hops(overlay, colour, dest)[loc]), NO_ROW)


def _stored_entry(overlay: Overlay, colour: int, dest: int, loc: int) -> tuple[int, int] | None:
    """Return the `entry`, or None if a partial overlay lacks it."""
    key = overlay.keys.pack(colour, dest, loc)
    at = bisect_left(overlay.delta_key, key)
    if at < overlay.delta_key.size and overlay.delta_key[at] == key:
        return int(overlay.delta_next[at]), int(overlay.delta_row[at])
    if not overlay.has_entry(dest, loc):
        return None
    return int(overlay.base[dest, loc]), int(overlay.base_row[dest, loc])


def live_arc(overlay: Overlay, colour: int, tail: int, head: int) -> int | None:
    """Return the cheapest working link from one broker to another in a colour, or None."""
    if overlay.failed_broker[colour, tail] or overlay.failed_broker[colour, head]:
        return None
    first = bisect_left(overlay.arc_tail, tail)
    first = bisect_left(overlay.arc_head, head, first, bisect_left(overlay.arc_tail, tail + 1))
    for arc in range(first, overlay.arc_tail.size):
        if (overlay.arc_tail[arc], overlay.arc_head[arc]) != (tail, head):
            break
        if not overlay.failed_link[colour, overlay.arc_link[arc]]:
            return arc
    return None


def walk(overlay: Overlay, colour: int, source: int, dest: int) -> MessagePath:
    """Follow one message hop by hop through the routing tables and return its path."""
    brokers, rows = [source], []
    visited = {source}
    computed = None
    while (loc := brokers[-1]) != dest:
        if (stored := _stored_entry(overlay, colour, dest, loc)) is not None:
            hop, row = stored
        else:
            if computed is None:
                computed = shortest_hops(overlay, colour, dest)
            hop, row = int(computed[loc]), NO_ROW
        rows.append(row)
        if hop != loc and (hop == NO_HOP or live_arc(overlay, colour, loc, hop) is None):
            return MessagePath(tuple(brokers), tuple(rows), "stopped", hop)
        brokers.append(hop)
        if hop in visited:
            return MessagePath(tuple(brokers), tuple(rows), "looped")
        visited.add(hop)
    return MessagePath(tuple(brokers), tuple(rows), "arrived")


def reached_from(overlay: Overlay, colour: int, source: int) -> set[int]:
    """Return the brokers reachable from `source` in `colour`, using a plain search independent of the engines."""
    reached, waiting = {source}, [source]
    while waiting:
        loc = waiting.pop()
        if loc != source and overlay.transit is not None and not overlay.transit[loc]:
            continue
        first, last = bisect_left(overlay.arc_tail, loc), bisect_left(overlay.arc_tail, loc + 1)
        for head in set(overlay.arc_head[first:last].tolist()) - reached:
            if live_arc(overlay, colour, loc, head) is not None:
                reached.add(head)
                waiting.append(head)
    return reached


def path_steps(
    overlay: Overlay,
    network: NeighbourHops,
    colour: NDArray[np.integer],
    source: NDArray[np.integer],
    dest: NDArray[np.integer],
    hops: NDArray[np.int32],
) -> Iterator[tuple[NDArray[np.intp], NDArray[np.intp], NDArray[np.int64]]]:
    """Move one message per (colour, source, dest), and write the hop count of each that arrives to `hops`.

    Each step yields the indices of the moving messages, their arcs and their new brokers. A message takes the cheapest
    live parallel arc. Ties go to the first link. A message with a negative end is not sent.
    """
    colours, dests = colour.astype(np.int64, copy=False), dest.astype(np.int64, copy=False)
    going = np.flatnonzero((source >= 0) & (dests >= 0))
    loc = source[going].astype(np.int64)
    if overlay.routed is not None:
        overlay = with_routes(overlay, dests[going], loc, colours[going])
    for step in range(max(overlay.n, 1)):  # a delivered message takes fewer than n hops
        has_arrived = loc == dests[going]
        hops[going[has_arrived]] = step
        going, loc = going[~has_arrived], loc[~has_arrived]
        if not going.size:
            break
        hop = entries(overlay, colours[going], dests[going], loc)
        arc = cheapest_live_arcs(overlay, network, colours[going], loc, hop)
        moves = arc >= 0
        going, loc = going[moves], hop[moves].astype(np.int64)
        yield going, arc[moves], loc


def measure(
    overlay: Overlay, colour: NDArray[np.integer], source: NDArray[np.integer], dest: NDArray[np.integer]
) -> NDArray[np.int32]:
    """Return the hop count of one message per (colour, source, dest), or `NEVER` if it is not delivered."""
    hops = np.full(source.size, NEVER, np.int32)
    for _ in path_steps(overlay, network=NeighbourHops.of(overlay), colour=colour, source=source, dest=dest, hops=hops):
        pass
    return hops


def entries(
    overlay: Overlay, colour: NDArray[np.int64], dest: NDArray[np.int64], loc: NDArray[np.int64]
) -> NDArray[np.int32]:
    """Return the next hop for each (colour, dest, loc), even if unusable. The arrays must have equal length."""
    overlay = with_routes(overlay, dest, loc, colour)
    hop = overlay.base[dest, loc]
    if overlay.delta_key.size:
        key = overlay.keys.pack(colour, dest, loc)
        at = np.minimum(np.searchsorted(overlay.delta_key, key), overlay.delta_key.size - 1)
        hop = np.where(overlay.delta_key[at] == key, overlay.delta_next[at], hop)
    return hop


def cheapest_live_arcs(
    overlay: Overlay,
    network: NeighbourHops,
    colour: NDArray[np.int64],
    tail: NDArray[np.int64],
    head: NDArray[np.int32],
) -> NDArray[np.intp]:
    """Return the cheapest working directed link for each hop, or -1 if there is none.

    The result is also -1 if `head` is `NO_HOP` or equals `tail`.
    """
    index = np.where(head == NO_HOP, np.int32(-1), network.index[tail, np.maximum(head, 0)])
    index[head == tail] = -1
    arc = np.where(index < 0, -1, network.start[index])
    # Parallel links are sorted by cost. Advance past each dead one until a live one is found or none is left.
    unsure = np.flatnonzero(index >= 0)
    while unsure.size:
        candidate = arc[unsure]
        dead = overlay.failed_link[colour[unsure], overlay.arc_link[candidate]]
        dead |= overlay.failed_broker[colour[unsure], tail[unsure]]
        dead |= overlay.failed_broker[colour[unsure], head[unsure]]
        unsure = unsure[dead]
        arc[unsure] += 1
        is_exhausted = arc[unsure] == network.start[index[unsure] + 1]
        arc[unsure[is_exhausted]] = -1
        unsure = unsure[~is_exhausted]
    return arc
