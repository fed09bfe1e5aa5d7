"""MOM305: report routes that are longer than the shortest path.

A *colour* is a failure scenario.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.diagnosis.blame import Columns
from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.diagnosis.subjects import row as row_subject
from momlint.analysers.routed.overlay.detours import longer_entries, walks_through
from momlint.analysers.routed.overlay.following import walk as follow
from momlint.analysers.routed.overlay.form import NO_ROW
from momlint.analysers.routed.overlay.ragged import distinct
from momlint.analysers.routed.overlay.tables import next_hops
from momlint.base.phrasing import arrow, listed, phrase
from momlint.findings import Draft


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding per configured route that is not on a shortest path in normal operation.

    The witness is the first required pair that uses the route, or else the route's own broker and destination. MOM406
    covers detours after a failure.
    """
    if not context.without_failure.any() or not context.has_rows or not context.is_whole("brokers", "links"):
        return
    overlay = context.overlay
    colour = int(np.argmax(context.without_failure))
    longer, row_of = longer_routes(context)
    if not longer.any():
        return
    # List each use of a detouring entry by a required pair: the pair's index, and the broker that holds the entry.
    pair, place = walks_through(overlay, colour, longer, overlay.pair_source, overlay.pair_dest)
    used_row = row_of[overlay.pair_dest[pair], place]
    dest_of, loc_of = np.nonzero(longer)
    entry_row = row_of[dest_of, loc_of]
    columns = Columns(overlay)
    columns.enter(colour)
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
        better = _shortest_walk(columns, source, dest)
        via = int(columns.paths.next[dest, location])
        to = context.name(context.row_hop(row)[1])
        names = context.names(dests)
        yield Draft(
            "MOM305",
            context.row_place(row),
            phrase("detour", broker=context.name(location), names=listed(names), to=to, via=context.name(via)),
            label=f"the shortest path is {arrow(context.names(better))}",
            help=_advice(context.name(via), _colour_that_needs_detour(context, columns, location, dests)),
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


def longer_routes(context: CheckContext) -> tuple[NDArray[np.bool_], NDArray[np.int32]]:
    """Return two [destination, broker] matrices for normal operation.

    The first marks the configured entries that take a detour. The second holds the route index of every entry.
    """
    colour = int(np.argmax(context.without_failure))
    _, row_of = next_hops(context.overlay, colour)
    configured = row_of != NO_ROW
    return longer_entries(context.overlay, colour, np.flatnonzero(configured.any(axis=1))) & configured, row_of


def _advice(via: str, needed_in: str | None) -> str:
    costs = "set link costs that make this path the shortest"
    if needed_in is None:
        return f"use `{via}` as next hop, or {costs}"
    return f"{costs}; this path works in scenario `{needed_in}`, and the shorter one fails there"


def _colour_that_needs_detour(context: CheckContext, columns: Columns, broker: int, dests: list[int]) -> str | None:
    """Return the first declared colour that breaks the shortest path from `broker`, but not its configured route."""
    overlay, declared = context.overlay, context.named_colours
    for dest in dests:
        is_broken = np.zeros(declared, np.bool_)
        for tail, head in pairwise(_shortest_walk(columns, broker, dest)):
            links = overlay.arc_link[(overlay.arc_tail == tail) & (overlay.arc_head == head)]
            is_broken |= overlay.failed_link[:declared, links].all(axis=1) | overlay.failed_broker[:declared, head]
        for colour in np.flatnonzero(is_broken).tolist():
            path = follow(overlay, colour, broker, dest)
            if path.end == "arrived" and path.rows[0] == overlay.base_row[dest, broker]:
                return context.colour_name(colour)
    return None


def _shortest_walk(columns: Columns, source: int, dest: int) -> list[int]:
    walk = [source]
    while walk[-1] != dest:
        walk.append(int(columns.paths.next[dest, walk[-1]]))
    return walk
