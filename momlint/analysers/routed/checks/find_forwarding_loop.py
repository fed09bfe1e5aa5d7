"""MOM302: report forwarding loops that affect a topic."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

import numpy as np

from momlint.analysers.routed.diagnosis import subjects
from momlint.analysers.routed.diagnosis.blame import blame
from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.diagnosis.wording import (
    OWN_NEXT_HOP,
    FaultyRoute,
    nearer_hop,
    no_nearer,
)
from momlint.analysers.routed.overlay.following import walk
from momlint.analysers.routed.overlay.ragged import without
from momlint.base.phrasing import listed, phrase
from momlint.findings import Draft, RelatedDraft


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding per looping route, located at the route that moves the message no closer."""
    reported: set[int] = set()
    for cause in context.causes.needed:
        if cause.kind != "loop":
            continue
        route = FaultyRoute(context, cause, "loop")
        reported.update((route.row, *(other for entry in cause.entries for _, other in entry.rivals)))
        closing = route.walk.rows[-1]
        related = []
        if closing != route.row and context.has_row(closing):
            related.append(
                RelatedDraft(
                    context.row_place(closing), (f"this route sends the message back to `{route.witness.walk[-1]}`")
                )
            )
        related += [
            RelatedDraft(context.row_place(other), f"`{context.name(at)}` moves the message no closer either")
            for at, other in cause.entries[0].rivals
            if context.has_row(other) and other not in {route.row, closing}
        ]
        at, to, names = route.at, route.to, route.names
        if at == to:
            message, label = phrase("route-to-self", broker=at, names=listed(names)), OWN_NEXT_HOP
        else:
            message = phrase("forwarding-loop", broker=at, names=listed(names), to=to, count=len(names))
            label = no_nearer(to, names)
        yield route.draft("MOM302", message, label, nearer_hop(at, names), related)
    if context.checks_only_loops and context.has_rows:
        for row, keys in _other_loops(context, reported).items():
            yield _other_loop(context, row, keys)


def _other_loops(context: CheckContext, reported: set[int]) -> dict[int, list[int]]:
    """Group the looping deliveries that have no path, or whose brokers keep their next hops, by a route of the cycle.

    The rules about delivery report these only for the service levels that tolerate the failure.
    """
    overlay = context.overlay
    keys_by_row: dict[int, list[int]] = defaultdict(list)
    others = without(context.not_arriving, without(context.broken, context.cut))
    if overlay.routed is not None:
        others = others[overlay.routed[overlay.keys.dest_of(others)]]  # Computed paths have no loops.
    if not len(others):
        return {}
    for blamed in blame(overlay, others):
        entry = blamed.entry
        if entry.end != "loop":
            continue
        rows = [row for row in walk(overlay, entry.colour, entry.location, entry.dest).rows if context.has_row(row)]
        if rows and reported.isdisjoint(rows):
            keys_by_row[rows[0]] += blamed.keys
    return keys_by_row


def _other_loop(context: CheckContext, row: int, keys: list[int]) -> Draft:
    lost = np.array(sorted(keys), np.int64)
    witness, path = context.witness(lost)
    at, to = context.names(context.row_hop(row))
    names = context.names(np.unique(context.overlay.keys.dest_of(lost)).tolist())
    colour = int(context.overlay.keys.colour_of(lost)[0])
    return Draft(
        "MOM302",
        context.row_place(row),
        phrase("forwarding-loop", broker=at, names=listed(names), to=to, count=len(names)),
        label=f"they come back {context.when(colour)}",
        help="change the routes of this cycle, so that the messages arrive or a broker drops them",
        data={"broker": at, "via": to, "destinations": names},
        witness=witness,
        steps=context.steps(path),
        affected=context.affected(lost),
        about=[frozenset([subjects.row(row)])],
        related=context.colour_defined(witness),
    )
