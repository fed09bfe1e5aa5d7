"""MOM405: report a missing recovery route to a destination that is reachable in that colour."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.diagnosis.recovery_facts import RecoveryGap
from momlint.analysers.routed.overlay.form import NO_HOP, NO_ROW
from momlint.base.phrasing import counted, listed, phrase
from momlint.findings import Draft


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield a finding for each gap in the recovery tables, grouped by route, table or colour."""
    facts = context.recovery
    if facts is None or not context.is_whole("brokers", "links", "failures.recovery"):
        return
    for gap in facts.gaps:
        keys = facts.affected_by_gap(gap)
        affected = context.affected(keys)
        witness = context.witness(keys)[0] if len(keys) else None
        colour = str(context.colour_name(gap.colour))
        draft = _gap(context, gap, colour)
        related = context.colour_defined(witness) if witness is not None and gap.broker >= 0 else ()
        names = facts.subjects_of_gap(gap)
        if gap.broker < 0:  # the whole colour has no routes
            # The routes of a duplicate colour are listed under the name of the original.
            names |= {("repeated-colour", gap.colour)}
        yield replace(draft, witness=witness, affected=affected, related=related, about=[names])


def _gap(context: CheckContext, gap: RecoveryGap, colour: str) -> Draft:
    """Build the finding for missing routing entries, without its example path or affected topics."""
    facts = context.recovery
    assert facts is not None
    if gap.broker < 0:
        return Draft(
            "MOM405",
            context.topology.colours[gap.colour].place,
            phrase("colour-without-routes", colour=colour),
            label="destinations are reachable in this scenario, but no route leads to them",
            help="run `momlint plan` to generate the routes for this scenario",
            data={"colour": colour},
        )
    broker = context.name(gap.broker)
    # A cell is (broker, destination, first colour, number of colours).
    names = context.names(to for _, to, _, _ in gap.cells)
    entries = sum(count for _, _, _, count in gap.cells)
    _, to, first, _ = gap.cells[0]
    nearest = facts.towards.column(first, to).nearest[gap.broker]
    hint = f"; the shortest path is via `{context.name(nearest)}`" if nearest != NO_HOP else ""
    at = context.tables_place(gap.broker) if gap.row == NO_ROW else context.row_place(gap.row)
    label = "this table lacks the route" if gap.row == NO_ROW else "this route does not list the scenario"
    if entries > 1:
        missing = counted(entries, "entry", "entries")
        label = f"this table lacks {missing}" if gap.row == NO_ROW else f"this route lacks {missing}"
    colour = str(context.colour_name(first))
    return Draft(
        "MOM405",
        at,
        phrase("missing-route", broker=broker, names=listed(names), colour=colour),
        label=label,
        help=f"add scenario `{colour}` to a route for `{context.name(to)}`{hint}",
        data={"broker": broker, "destinations": names, "colour": colour, "entries": entries},
    )
