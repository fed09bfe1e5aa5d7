"""MOM407: report transient loops that can occur while brokers switch colours."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from momlint.analysers.routed.diagnosis.context import Context
from momlint.analysers.routed.overlay.sweeps import loops_of
from momlint.analysers.routed.overlay.transients import MixedLoops, closes
from momlint.base.errors import ReplayError
from momlint.base.phrasing import arrow, counted, phrase
from momlint.findings import Draft, RelatedDraft, Witness

#: The maximum number of colours listed as related locations. The finding counts all of them.
RELATED_COLOURS = 20


def find(context: Context) -> Iterator[Draft]:
    """Yield one finding at ``colours``, with a cycle for the first affected colour and destination."""
    place = context.topology.section_places.get("failures.colours")
    if place is None or not has_normal(context):
        return
    overlay = context.declared_overlay
    loops = loops_of(overlay, context.swept("loops", overlay, phrase("whether-mixed-colours-loop")))
    if not loops.size:
        return
    colours, first = np.unique(loops.colour, return_index=True)
    counts = np.diff(np.append(first, loops.size)).tolist()
    cycles = [replayed(context, loops, index) for index in first[:RELATED_COLOURS].tolist()]
    witness = Witness(
        colour=context.colour_name(int(colours[0])), destination=context.name(int(loops.dest[0])), walk=cycles[0]
    )
    related = []
    for colour, index, cycle, count in zip(colours.tolist(), first.tolist(), cycles, counts, strict=False):
        dest = context.name(int(loops.dest[index]))
        more = f", and {counted(count - 1, 'other destination')}" if count > 1 else ""
        related.append(
            RelatedDraft(
                context.topology.colours[colour].place,
                f"colour `{context.colour_name(colour)}`: {arrow(cycle)}, for `{dest}`{more}",
            )
        )
    changing = f"{len(colours):,} of {counted(len(context.topology.colours), 'colour')}"
    yield Draft(
        "MOM407",
        place,
        phrase("mixed-colour-loop", colour=witness.colour, destination=witness.destination),
        label=f"loops are possible in {changing}, for {counted(loops.size, 'destination')} in total",
        help="run `momlint check --explain-transients` to search for an update order that avoids loops",
        data={
            "colour": str(witness.colour),
            "destination": str(witness.destination),
            "colours": len(colours),
            "destinations": loops.size,
        },
        witness=witness,
        related=related,
    )


def has_normal(context: Context) -> bool:
    """Return whether the routes for normal operation are fully known."""
    sections = ("brokers", "links", "routing.tables", "failures.colours", "failures.recovery")
    return context.is_whole(*sections) and (not context.rows_are_recovery or bool(context.without_failure.any()))


def replayed(context: Context, loops: MixedLoops, index: int) -> tuple[str, ...]:
    """Return the broker names on cycle `index`. Raise `ReplayError` if a hop matches neither routing table."""
    cycle = loops.cycle(index)
    if not closes(context.declared_overlay, loops, index, cycle):
        raise ReplayError(phrase("transient-loop-not-replayed", walk=arrow(context.names(cycle))))
    return context.names(cycle)
