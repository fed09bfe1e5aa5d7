"""MOM403: report routes that use a link or broker that has failed in the route's own colour."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.diagnosis.subjects import hop, row
from momlint.analysers.routed.diagnosis.wording import colour_names, in_colours, other_faults, them
from momlint.analysers.routed.overlay.ragged import distinct
from momlint.base.phrasing import listed, phrase
from momlint.findings import LAST_RANK, Draft


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding per route that uses a failed link or broker, listing all affected colours."""
    facts = context.recovery
    if facts is None or not context.is_whole("brokers", "links"):
        return
    overlay = context.overlay
    lost: dict[int, list[int]] = {}
    for cause in context.causes.needed:
        if cause.kind == "failed-hop":
            lost.setdefault(cause.subject[0], []).extend(cause.keys)
    for fault in facts.dead:
        colours = distinct(overlay.keys.colour_of(fault.keys)).tolist()
        first = colours[0]
        at, to = int(facts.table.broker[fault.row]), int(facts.table.via[fault.row])
        dest = int(facts.table.to[fault.row])
        failure = (
            phrase("broker-failed", broker=context.name(to))
            if overlay.failed_broker[first, to]
            else phrase("link-between-failed", broker=context.name(at), to=context.name(to))
        )
        keys = np.array(sorted(lost.get(fault.row, [])), np.int64)
        witness, _ = context.witness(keys) if len(keys) else context.walk_of(fault.keys)
        affected = context.affected(context.causes.lost_by(fault.row))
        also, elsewhere = other_faults(context, fault.row, "failed-hop")
        names = colour_names(context, colours)
        yield Draft(
            "MOM403",
            context.row_place(fault.row),
            phrase(
                "route-over-failure",
                broker=context.name(at),
                dest=context.name(dest),
                to=context.name(to),
                colours=in_colours(names),
                what=failure,
            ),
            label="the route is used in a scenario in which this hop has failed",
            help=f"remove {listed(names)} from the route's `colours`; add a route with another next hop for "
            f"{them(names)}",
            data={
                "broker": context.name(at),
                "via": context.name(to),
                "destinations": (context.name(dest),),
                "colours": names,
                **({"also": also} if also else {}),
            },
            witness=witness,
            affected=affected,
            # An unused route must not supersede findings about other routes over the same hop.
            about=[frozenset({row(fault.row), hop(at, to)} if len(keys) else {row(fault.row)})],
            rank=int(keys[0]) if len(keys) else LAST_RANK,
            related=[*context.colour_defined(witness), *elsewhere],
        )
