"""MOM406: report recovery routes that are longer than the shortest remaining path."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.diagnosis.subjects import row
from momlint.analysers.routed.diagnosis.wording import colour_names, in_colours
from momlint.analysers.routed.overlay.ragged import distinct
from momlint.base.phrasing import arrow, phrase
from momlint.findings import Draft


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding per recovery route that takes a detour.

    The example is the first required delivery that uses the route, or else a message from the route's own broker.
    """
    facts = context.recovery
    if facts is None or not context.is_whole("brokers", "links"):
        return
    for fault in facts.longer:
        affected, keys = facts.affected_through(fault)
        witness, walk = context.walk_of(keys if len(keys) else fault.keys)
        colours = distinct(context.overlay.keys.colour_of(fault.keys)).tolist()
        names = colour_names(context, colours)
        at, via = int(facts.table.broker[fault.row]), int(facts.table.via[fault.row])
        dest = int(facts.table.to[fault.row])
        colour = next(candidate for candidate in colours if context.colour_name(candidate) == witness.colour)
        column = facts.towards.column(colour, dest)
        shortest = [walk.brokers[0]]
        while shortest[-1] != dest:
            shortest.append(column.nearest[shortest[-1]])
        better = context.name(column.nearest[at])
        yield Draft(
            "MOM406",
            context.row_place(fault.row),
            phrase(
                "recovery-detour",
                broker=context.name(at),
                dest=context.name(dest),
                via=context.name(via),
                colours=in_colours(names),
                better=better,
            ),
            label=f"the shortest remaining path is {arrow(context.names(shortest))}",
            help=f"use `{better}` as next hop in {in_colours(names)}",
            data={
                "broker": context.name(at),
                "via": context.name(via),
                "destinations": (context.name(dest),),
                "colours": names,
                "better": better,
                "shortest": context.names(shortest),
            },
            witness=witness,
            steps=context.steps(walk),
            affected=affected,
            about=[frozenset({row(fault.row)})],
            related=context.colour_defined(witness),
        )
