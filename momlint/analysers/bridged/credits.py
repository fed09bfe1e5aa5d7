"""Names the engines that decided each property of a bridged topology."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from momlint.findings.verdict import Credit, Property, add_credit, counted_credit

if TYPE_CHECKING:
    from momlint.analysers.bridged.propagation.outcomes import Outcomes


def credits_of(
    checked: Iterable[Property], outcomes: Outcomes | None, engine: str, *, specifications: int, confirmed: int
) -> dict[Property, Credit]:
    """Return the engines that answered the queries of each checked property. `confirmed` counts specifications."""
    recorded = dict(outcomes.queries.credits) if outcomes is not None else {}
    by_graph = Credit(("graph",))
    # Each failure scenario repeats the queries of delivery.
    add_credit(recorded, [Property.FAULT_TOLERANCE], recorded.get(Property.DELIVERY, by_graph))
    if engine == "nusmv":
        in_colours = Credit(("ctl", "nusmv") if confirmed else ("ctl",))
    else:
        engines = ("ctl", "smt") if confirmed else ("ctl",)
        in_colours = counted_credit(engines, solved=confirmed, asked=specifications)
    add_credit(recorded, [Property.SPECIFICATIONS], in_colours)
    if outcomes is not None:
        for name, work in sorted(outcomes.queries.trusted):
            recorded[name] = recorded.get(name, by_graph).trusting(work)
    return {name: recorded.get(name, by_graph) for name in checked}
