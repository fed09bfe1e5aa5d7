"""Follows messages through the routing tables, and computes the next hops that a partial overlay lacks.

`walk` follows one message, to replay a counterexample. `measure` follows many, to count their hops. `Towards` gives the
shortest paths to one destination in one colour, to compare a faulty route with them.

A path depends only on the entries for its destination at its source and at the transit brokers. A partial overlay
therefore holds some destinations, and for each of those only some of the non-transit brokers (*leaves*). It always
holds the entries of static routes, so each missing entry is the lowest next hop on a shortest path.

Each call computes the entries that it lacks. Call `with_routes` first to share that work.

An *entry* is the next hop of the broker `loc` towards `dest`. A *row* is the index of its configured route. The `rows`
of `with_routes` and its helpers are different: they are the destinations that have a row in the arrays.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from heapq import heappop, heappush
from typing import Any, NamedTuple, TypeAlias

import numpy as np
from numpy.typing import NDArray

from momlint.base.progress import announce_step
from momlint.model.routed.arcs import NeighbourHops, dead_arcs, live_arcs
from momlint.model.routed.arrays import distinct
from momlint.model.routed.overlay import NO_HOP, NO_ROW, Overlay, exact_costs, limit_entries, partial_table
from momlint.model.routed.tables import NEVER, MessagePath
from momlint.prove.routed.next_hops.shortest_paths import healed_deltas, solve

Brokers: TypeAlias = "Sequence[int] | NDArray[np.integer]"

#: The number of entries that are computed together, if the overlay has leaves.
_BLOCK = 1 << 19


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
        # An entry that names its own broker needs no link. It counts as a loop below.
        if hop != loc and (hop == NO_HOP or live_arc(overlay, colour, loc, hop) is None):
            return MessagePath(tuple(brokers), tuple(rows), "stopped", hop)
        brokers.append(hop)
        if hop in visited:
            return MessagePath(tuple(brokers), tuple(rows), "looped")
        visited.add(hop)
    return MessagePath(tuple(brokers), tuple(rows), "arrived")


def measure(
    overlay: Overlay, colour: NDArray[np.integer], source: NDArray[np.integer], dest: NDArray[np.integer]
) -> NDArray[np.int32]:
    """Return the hop count of one message per (colour, source, dest), or `NEVER` if it is not delivered."""
    hops = np.full(source.size, NEVER, np.int32)
    for _ in path_steps(overlay, network=NeighbourHops.of(overlay), colour=colour, source=source, dest=dest, hops=hops):
        pass
    return hops


def with_routes(
    overlay: Overlay,
    dests: Brokers | None = None,
    sources: Brokers | None = None,
    colours: NDArray[np.integer] | None = None,
) -> Overlay:
    """Return an overlay that also has the next hops towards `dests`, or towards all brokers.

    `sources` holds one broker for each of `dests`, and limits the new entries to those that these pairs need. With
    `colours`, the new entries are valid only in those colours. Raises `InputTooLarge` if the entries cannot fit.
    """
    if overlay.routed is None:  # The overlay is complete.
        return overlay
    assert overlay.attached is not None
    dests = np.arange(overlay.n) if dests is None else np.asarray(dests, np.int64)
    sources = None if sources is None else np.asarray(sources, np.int64)
    if overlay.routed[dests].all():
        has_entries = overlay.attached[distinct(dests)] if sources is None else overlay.attached[dests, sources]
        if has_entries.all():
            return overlay

    routed = overlay.routed.copy()
    routed[dests] = True
    rows, old_rows = np.flatnonzero(routed), overlay.destinations
    limit_entries(rows.size, overlay.n)
    shape, is_old = (rows.size, overlay.n), overlay.routed[rows]
    base, base_row = np.full(shape, NO_HOP, np.int32), np.full(shape, NO_ROW, np.int32)
    attached = np.zeros(shape, np.bool_)
    base[is_old], base_row[is_old] = overlay.base[old_rows], overlay.base_row[old_rows]
    attached[is_old] = overlay.attached[old_rows]
    is_new = _needed_entries(overlay, rows, dests, sources) & ~attached
    attached |= is_new

    keys, hops, routes = [overlay.delta_key], [overlay.delta_next], [overlay.delta_row]
    failing = overlay if colours is None else _failing_only_in(overlay, colours)
    for block in _blocks(overlay, np.flatnonzero(is_new.any(axis=1))):
        normal, key, hop = _computed(failing, rows[block], is_new[block])
        base[block] = np.where(is_new[block], normal, base[block])
        keys.append(key)
        hops.append(hop)
        routes.append(np.full(key.size, NO_ROW, np.int32))
    overlay = replace(
        overlay, delta_key=np.concatenate(keys), delta_next=np.concatenate(hops), delta_row=np.concatenate(routes)
    )
    # Each part is sorted already, so only a mix of several needs a sort.
    if sum(key.size > 0 for key in keys) > 1:
        overlay = overlay.with_deltas(np.argsort(overlay.delta_key, kind="stable"))
    if routed.all() and attached.all():
        return replace(overlay, base=base, base_row=base_row, routed=None, attached=None)
    return replace(
        overlay,
        base=partial_table(routed, base),
        base_row=partial_table(routed, base_row),
        routed=routed,
        attached=partial_table(routed, attached),
    )


class _LiveCosts(NamedTuple):
    """The costs of the cheapest live links out of and into each broker, and the ends of the `dead` directed links."""

    out: list[dict[int, Any]]
    into: list[dict[int, Any]]
    dead: Sequence[tuple[int, int]] = ()


@dataclass(frozen=True, slots=True)
class DestinationPaths:
    """The shortest paths to one destination.

    `distance[loc]` is in exact units, or None if unreachable. `nearest[loc]` is the best next hop with the lowest id,
    or `NO_HOP` at the destination and if unreachable. `cost[loc]` maps each neighbour to the cost of the cheapest live
    arc.
    """

    distance: list[Any]
    nearest: list[int]
    cost: list[dict[int, Any]]

    def is_shortest(self, loc: int, hop: int) -> bool:
        """Return whether the hop is live and on a shortest path."""
        cost = self.cost[loc].get(hop)
        if cost is None or self.distance[loc] is None or self.distance[hop] is None:
            return False
        return bool(cost + self.distance[hop] == self.distance[loc])


class Towards:
    """Computes and caches exact shortest paths per colour and destination, using Dijkstra's algorithm."""

    def __init__(self, overlay: Overlay) -> None:
        self.overlay = overlay
        self._kept: dict[tuple[int, int], DestinationPaths] = {}
        self._arcs: dict[int, _LiveCosts] = {}
        self._normal: dict[int, DestinationPaths] = {}

    @cached_property
    def _whole(self) -> list[Any]:
        whole: list[Any] = exact_costs(self.overlay.n, self.overlay.arc_cost).whole.tolist()
        return whole

    @cached_property
    def _intact(self) -> _LiveCosts:
        overlay = self.overlay
        out: list[dict[int, Any]] = [{} for _ in range(overlay.n)]
        into: list[dict[int, Any]] = [{} for _ in range(overlay.n)]
        for tail, head, cost in zip(overlay.arc_tail.tolist(), overlay.arc_head.tolist(), self._whole, strict=True):
            if head not in out[tail] or cost < out[tail][head]:
                out[tail][head] = into[head][tail] = cost
        return _LiveCosts(out, into)

    def _live(self, colour: int) -> _LiveCosts:
        """Return the costs in a colour. Only the brokers at a failed link get dictionaries of their own."""
        if colour not in self._arcs:
            if len(self._arcs) > 8:  # callers go colour by colour
                self._arcs.clear()
            overlay = self.overlay
            out, into = list(self._intact.out), list(self._intact.into)
            is_dead = dead_arcs(overlay, np.array([colour]))[0]
            dead = [*zip(overlay.arc_tail[is_dead].tolist(), overlay.arc_head[is_dead].tolist(), strict=True)]
            for tail, head in dead:
                out[tail], into[head] = dict(out[tail]), dict(into[head])
                if (arc := live_arc(overlay, colour, tail, head)) is None:
                    out[tail].pop(head, None)
                    into[head].pop(tail, None)
                else:
                    out[tail][head] = into[head][tail] = self._whole[arc]
            self._arcs[colour] = _LiveCosts(out, into, dead)
        return self._arcs[colour]

    def column(self, colour: int, dest: int) -> DestinationPaths:
        """Return the shortest paths to `dest` in `colour`."""
        key = (colour, dest)
        if key not in self._kept:
            self._kept[key] = self.solve(colour, dest)
        return self._kept[key]

    def solve(self, colour: int, dest: int) -> DestinationPaths:
        """Like `column`, but keep no result. Only the paths that a failure cuts are searched again."""
        costs, normal = self._live(colour), self._without_failures(dest)
        paths = DestinationPaths(list(normal.distance), list(normal.nearest), list(normal.cost))
        for tail in {tail for tail, _ in costs.dead}:
            paths.cost[tail] = self._usable(costs.out[tail], dest)
        cut_off = [*{tail for tail, head in costs.dead if normal.nearest[tail] == head}]
        for at in cut_off:
            paths.distance[at], paths.nearest[at] = None, NO_HOP
        for at in cut_off:  # the list grows by the brokers whose path leads through `at`
            for tail in self._intact.into[at]:
                if paths.nearest[tail] == at:
                    paths.distance[tail], paths.nearest[tail] = None, NO_HOP
                    cut_off.append(tail)
        # The search restarts from the neighbours whose distance still holds.
        border = {hop for at in cut_off for hop in costs.out[at] if paths.distance[hop] is not None}
        self._search(paths, costs, dest, border)
        return paths

    def _without_failures(self, dest: int) -> DestinationPaths:
        if dest not in self._normal:
            usable = [self._usable(neighbours, dest) for neighbours in self._intact.out]
            paths = DestinationPaths([None] * self.overlay.n, [NO_HOP] * self.overlay.n, usable)
            paths.distance[dest] = 0
            self._search(paths, self._intact, dest, [dest])
            self._normal[dest] = paths
        return self._normal[dest]

    def _search(self, paths: DestinationPaths, costs: _LiveCosts, dest: int, settled: Iterable[int]) -> None:
        """Extend `paths` backwards from the `settled` brokers by Dijkstra's algorithm. The lowest id wins a tie."""
        distance, nearest = paths.distance, paths.nearest
        heap = sorted((distance[at], at) for at in settled)
        while heap:
            path_cost, at = heappop(heap)
            if path_cost > distance[at] or not self._onward(at, dest):
                continue
            for tail, cost in costs.into[at].items():
                known, through = distance[tail], path_cost + cost
                if known is None or through < known:
                    distance[tail], nearest[tail] = through, at
                    heappush(heap, (through, tail))
                elif through == known and at < nearest[tail]:
                    nearest[tail] = at

    def _onward(self, hop: int, dest: int) -> bool:
        """Return whether `hop` is the destination or a transit broker."""
        return hop == dest or self.overlay.transit is None or bool(self.overlay.transit[hop])

    def _usable(self, neighbours: dict[int, Any], dest: int) -> dict[int, Any]:
        """Keep the costs of those neighbours that accept a message for `dest`."""
        if self.overlay.transit is None:
            return neighbours
        return {hop: cost for hop, cost in neighbours.items() if self._onward(hop, dest)}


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


def shortest_hops(overlay: Overlay, colour: int, dest: int) -> NDArray[np.int32]:
    """Return the next hop that each broker computes for one destination in one colour (int32[N])."""
    live = live_arcs(overlay, colour) if overlay.heals else slice(None)
    tail, head, cost = overlay.arc_tail[live], overlay.arc_head[live], overlay.arc_cost[live]
    hops: NDArray[np.int32] = solve(overlay.n, tail, head, cost, overlay.transit, np.array([dest])).next[0]
    return hops


def _needed_entries(
    overlay: Overlay, rows: NDArray[np.int64], dests: NDArray[np.integer], sources: NDArray[np.integer] | None
) -> NDArray[np.bool_]:
    """Mark (bool[row, loc]) the entries that some pairs may use. `rows` is sorted, and includes all `dests`."""
    is_needed = np.zeros((rows.size, overlay.n), np.bool_)
    row = np.searchsorted(rows, dests)
    if sources is None or overlay.transit is None:
        is_needed[distinct(row)] = True
    else:
        is_needed[distinct(row)] = overlay.transit
        is_needed[row, sources] = is_needed[row, dests] = True
    return is_needed


def _failing_only_in(overlay: Overlay, colours: NDArray[np.integer]) -> Overlay:
    is_chosen = np.zeros((overlay.colours, 1), np.bool_)
    is_chosen[colours] = True
    return replace(
        overlay, failed_link=overlay.failed_link & is_chosen, failed_broker=overlay.failed_broker & is_chosen
    )


def _blocks(overlay: Overlay, rows: NDArray[np.intp]) -> Iterator[NDArray[np.intp]]:
    """Divide the rows to compute. Each block searches the transit brokers again, which pays only if they are few."""
    has_few = overlay.transit is not None and 2 * np.count_nonzero(overlay.transit) < overlay.n
    step = max(1, _BLOCK // overlay.n if has_few else rows.size)
    for first in range(0, rows.size, step):
        if step < rows.size:
            announce_step("routing to broker", first, rows.size)
        yield rows[first : first + step]


def _computed(
    overlay: Overlay, dests: NDArray[np.int64], is_new: NDArray[np.bool_]
) -> tuple[NDArray[np.int32], NDArray[np.int64], NDArray[np.int32]]:
    """Return the normal next hops (int32[dest, loc]), and the keys and next hops of the deltas of the new entries."""
    solved = solve(overlay.n, overlay.arc_tail, overlay.arc_head, overlay.arc_cost, overlay.transit, dests)
    if not overlay.heals:
        return solved.next, overlay.delta_key[:0], overlay.delta_next[:0]
    if overlay.transit is not None:
        # No failure affects a leaf without a next hop, and no other entry depends on it.
        solved.next[~(is_new | overlay.transit)] = NO_HOP
    key, hop = healed_deltas(solved, overlay.arc_link, overlay.failed_link, overlay.failed_broker, dests)
    if not is_new.all():
        _, dest, loc = overlay.keys.split(key)
        kept = is_new[np.searchsorted(dests, dest), loc]
        key, hop = key[kept], hop[kept]
    return solved.next, key, hop
