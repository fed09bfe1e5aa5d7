"""MOM305: report routes that are longer than the shortest path."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import pairwise
from typing import TypeAlias

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.diagnosis.blame import Columns
from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.diagnosis.subjects import row as row_subject
from momlint.analysers.routed.overlay.detours import longer_entries, walks_through
from momlint.analysers.routed.overlay.following import walk as follow
from momlint.analysers.routed.overlay.form import NO_ROW
from momlint.analysers.routed.overlay.ragged import distinct
from momlint.analysers.routed.overlay.tables import hops_towards
from momlint.base.phrasing import arrow, listed, phrase
from momlint.findings import Draft

#: The next hop of each broker, by destination.
_NextHops: TypeAlias = Mapping[int, NDArray[np.int32]]
#: The number of entries that are examined together, if the overlay is partial.
_BLOCK = 1 << 19


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding per configured route that is not on a shortest path in normal operation.

    The witness is the first required pair that uses the route, or else the route's own broker and destination. MOM406
    covers detours after a failure.
    """
    if not context.without_failure.any() or not context.has_rows or not context.is_whole("brokers", "links"):
        return
    overlay = context.overlay
    colour = int(np.argmax(context.without_failure))
    detoured, longer, row_of = longer_routes(context)
    if not detoured.size:
        return
    # List each use of a detouring entry by a required pair: the pair's index, and the broker that holds the entry.
    pair, place = walks_through(overlay, colour, longer, detoured, overlay.pair_source, overlay.pair_dest)
    used_row = row_of[np.searchsorted(detoured, overlay.pair_dest[pair]), place]
    position, loc_of = np.nonzero(longer)
    dest_of, entry_row = detoured[position], row_of[position, loc_of]
    columns = Columns(overlay)
    columns.enter(colour)
    shortest = dict(zip(detoured.tolist(), columns.towards(detoured)[1], strict=True))
    for row in distinct(entry_row).tolist():
        pairs = distinct(pair[used_row == row])
        of_row = entry_row == row
        dests = distinct(dest_of[of_row]).tolist()
        location = int(loc_of[of_row][0])
        if len(pairs):
            keys = overlay.keys.pack(colour, overlay.pair_dest[pairs], overlay.pair_source[pairs])
        else:
            keys = overlay.keys.pack(colour, dest_of[of_row], loc_of[of_row])
        witness, walk = context.walk_of(keys)
        affected = context.affected(keys)
        source, dest = walk.brokers[0], walk.brokers[-1]
        better = _shortest_walk(shortest, source, dest)
        via = int(shortest[dest][location])
        to = context.name(context.row_hop(row)[1])
        names = context.names(dests)
        yield Draft(
            "MOM305",
            context.row_place(row),
            phrase("detour", broker=context.name(location), names=listed(names), to=to, via=context.name(via)),
            label=f"the shortest path is {arrow(context.names(better))}",
            help=_advice(context.name(via), _colour_that_needs_detour(context, shortest, location, dests)),
            data={
                "broker": context.name(location),
                "via": to,
                "destinations": names,
                "better": context.name(via),
                "shortest": context.names(better),
            },
            witness=witness,
            steps=context.steps(walk),
            affected=affected,
            about=[frozenset({row_subject(row)})],
        )


def longer_routes(context: CheckContext) -> tuple[NDArray[np.int64], NDArray[np.bool_], NDArray[np.int32]]:
    """Return the destinations that have a detour in normal operation, and two matrices with one row for each.

    The first marks the configured entries that take a detour. The second holds the route index of every entry.
    """
    overlay, colour = context.overlay, int(np.argmax(context.without_failure))
    dests = overlay.destinations
    _, row_of = hops_towards(overlay, colour, dests)
    longer = row_of != NO_ROW
    # The best uplink of an edge is not the one that it must use.
    longer[context.has_several_hubs[dests]] = False
    configured = np.flatnonzero(longer.any(axis=1))
    step = max(1, configured.size if overlay.routed is None else _BLOCK // overlay.n)
    for first in range(0, configured.size, step):
        block = configured[first : first + step]
        longer[block] &= longer_entries(overlay, colour, dests[block])
    has_detour = longer.any(axis=1)
    return dests[has_detour], longer[has_detour], row_of[has_detour]


def _advice(via: str, needed_in: str | None) -> str:
    costs = "set link costs that make this path the shortest"
    if needed_in is None:
        return f"use `{via}` as next hop, or {costs}"
    return f"{costs}; this path works in scenario `{needed_in}`, and the shorter one fails there"


def _colour_that_needs_detour(context: CheckContext, shortest: _NextHops, broker: int, dests: list[int]) -> str | None:
    """Return the first declared colour that breaks the shortest path from `broker`, but not its configured route."""
    overlay, declared = context.overlay, context.named_colours
    if not declared:
        return None
    for dest in dests:
        is_broken = np.zeros(declared, np.bool_)
        for tail, head in pairwise(_shortest_walk(shortest, broker, dest)):
            links = overlay.arc_link[(overlay.arc_tail == tail) & (overlay.arc_head == head)]
            is_broken |= overlay.failed_link[:declared, links].all(axis=1) | overlay.failed_broker[:declared, head]
        for colour in np.flatnonzero(is_broken).tolist():
            path = follow(overlay, colour, broker, dest)
            if path.end == "arrived" and path.rows[0] == overlay.base_row[dest, broker]:
                return context.colour_name(colour)
    return None


def _shortest_walk(shortest: _NextHops, source: int, dest: int) -> list[int]:
    walk = [source]
    while walk[-1] != dest:
        walk.append(int(shortest[dest][walk[-1]]))
    return walk
