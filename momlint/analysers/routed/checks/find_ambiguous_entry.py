"""MOM404: report a broker that has two routes for the same destination and colour."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.diagnosis.subjects import hop
from momlint.analysers.routed.diagnosis.subjects import row as row_subject
from momlint.analysers.routed.diagnosis.wording import colour_names, in_colours
from momlint.base.phrasing import listed, phrase
from momlint.findings import Draft, RelatedDraft

#: The maximum number of conflicting routes to show.
RELATED_ROWS = 20


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding for each route that conflicts with another route."""
    if context.recovery is not None:
        yield from _recovery_conflicts(context)
    else:
        yield from _static_conflicts(context)


def _static_conflicts(context: CheckContext) -> Iterator[Draft]:
    """Report conflicts in static tables at the later route, because the earlier route takes effect."""
    first: dict[tuple[int, int], int] = {}  # (broker, destination) -> its first route
    clashes: dict[tuple[int, int], list[int]] = {}  # (earlier route, later route) -> their common destinations
    for index, row in enumerate(context.topology.table_rows):
        for dest in row.destinations:
            earlier = first.setdefault((row.location, dest), index)
            if earlier != index:
                clashes.setdefault((earlier, index), []).append(dest)
    for earlier, later in sorted(clashes, key=lambda rows: (rows[1], rows[0])):
        dests = clashes[earlier, later]
        earlier_route, later_route = context.topology.table_rows[earlier], context.topology.table_rows[later]
        names = context.names(sorted(set(dests)))
        at, to, other_hop = context.names((earlier_route.location, earlier_route.via, later_route.via))
        advice = f"list {listed(names)} in one of the two routes only"
        if not later_route.spells_out(dests[0]):
            advice = (
                "a second route is not a fallback: remove one of the two, "
                f"or list {listed(names)} by name in the table of `{at}`"
            )
        yield Draft(
            "MOM404",
            context.row_place(later),
            phrase("two-routes", broker=at, names=listed(names), to=to, also=other_hop),
            label=f"this route uses next hop `{other_hop}`",
            help=advice,
            related=[RelatedDraft(context.row_place(earlier), f"the first route, via `{to}`, is the one used")],
            data={"broker": at, "destinations": names, "via": to, "other": other_hop},
        )


def _recovery_conflicts(context: CheckContext) -> Iterator[Draft]:
    """Report conflicts in recovery tables at the incorrect route, or at the later one if neither is worse."""
    facts = context.recovery
    assert facts is not None
    if not facts.ambiguities:
        return
    lost: dict[int, list[int]] = {}  # route -> the keys of the deliveries that it breaks
    for blamed in context.causes.blamed:
        lost.setdefault(blamed.entry.row, []).extend(blamed.keys)
    for ambiguity in facts.ambiguities:
        row, table = ambiguity.row, facts.table
        other = ambiguity.others[0]
        broker, to = context.name(int(table.broker[row])), context.name(int(table.to[row]))
        keys = np.array(sorted(lost.get(row, [])), np.int64)
        affected = context.affected(keys)
        colours = np.intersect1d(table.colours_of(row), table.colours_of(other)).tolist()
        names = colour_names(context, colours or [ambiguity.colour])
        via, other_via = context.name(int(table.via[row])), context.name(int(table.via[other]))
        apart = phrase("via-both", via=via, other_via=other_via) if via != other_via else phrase("both-via", via=via)
        yield Draft(
            "MOM404",
            context.row_place(row),
            phrase("two-recovery-routes", broker=broker, to=to, colours=in_colours(names), apart=apart),
            label=f"this route uses next hop `{via}`",
            help="list each failure scenario in only one route for a destination",
            witness=context.witness(keys)[0] if len(keys) else None,
            affected=affected,
            about=[frozenset({row_subject(row), hop(*context.row_hop(row))} if len(keys) else {row_subject(row)})],
            related=[
                RelatedDraft(
                    context.row_place(other_row),
                    f"this route uses next hop `{context.name(int(table.via[other_row]))}`",
                )
                for other_row in ambiguity.others[:RELATED_ROWS]
            ],
            data={"broker": broker, "destinations": (to,), "via": via, "other": other_via, "colours": names},
        )
