"""MOM302: report forwarding loops that affect a topic."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.routed.diagnosis.about import rows_of
from momlint.analysers.routed.diagnosis.context import Context
from momlint.analysers.routed.diagnosis.wording import OWN_NEXT_HOP, destinations, nearer_hop, no_nearer, other_faults
from momlint.base.phrasing import listed, phrase
from momlint.findings import Draft, RelatedDraft


def find(context: Context) -> Iterator[Draft]:
    """Yield one finding per looping route, located at the route that moves the message no closer."""
    for cause in context.causes.needed:
        if cause.kind != "loop":
            continue
        keys = cause.key_array
        witness, walk = context.witness(keys)
        row = cause.subject[0]
        affected = context.affected(context.causes.lost_by(row))
        also, elsewhere = other_faults(context, row, "loop")
        entry = cause.entries[0]
        closing = walk.rows[-1]
        related = []
        if closing != row and context.has_row(closing):
            related.append(
                RelatedDraft(context.row_place(closing), (f"this route sends the message back to `{witness.walk[-1]}`"))
            )
        related += [
            RelatedDraft(context.row_place(other), f"`{context.name(at)}` moves the message no closer either")
            for at, other in entry.rivals
            if context.has_row(other) and other not in {row, closing}
        ]
        at, to = context.name(entry.location), context.name(entry.hop)
        names = destinations(context, cause)
        if at == to:
            message, label = phrase("route-to-self", broker=at, names=listed(names)), OWN_NEXT_HOP
        else:
            message = phrase("forwarding-loop", broker=at, names=listed(names), to=to, count=len(names))
            label = no_nearer(to, names)
        yield Draft(
            "MOM302",
            context.row_place(row),
            message,
            label=label,
            help=nearer_hop(at, names),
            data={"broker": at, "via": to, "destinations": names, **({"also": also} if also else {})},
            witness=witness,
            steps=context.steps(walk),
            affected=affected,
            about=rows_of(context, cause),
            rank=int(keys[0]),
            related=[*related, *context.colour_defined(witness), *elsewhere],
        )
