"""Resolves the fault-tolerance requirement and the temporal specifications."""

from __future__ import annotations

from momlint.findings import Place
from momlint.topology.resolve_context import Context
from momlint.topology.resolved import Spec, Tolerate


def resolve_tolerate(context: Context) -> Tolerate | None:
    """Return the requirement in ``failures.tolerate``, or None if there is none."""
    found: Tolerate | None = None
    first: Place | None = None
    for number, model in context.models:
        tolerate = model.failures.tolerate if model.failures is not None else None
        if tolerate is None:
            continue
        place = Place(number, ("failures", "tolerate"), "key")
        if first is not None:
            context.report_duplicate("`failures.tolerate`", place, first)
            continue
        first = place
        if isinstance(tolerate, str):
            found = Tolerate(int(tolerate == "single-link"), int(tolerate == "single-broker"), place=place)
        else:
            found = Tolerate(tolerate.links, tolerate.brokers, tolerate.groups, place)
    return found


def resolve_specs(context: Context) -> list[Spec]:
    """Return the CTL and LTL specifications of all documents."""
    specs: list[Spec] = []
    for number, model in context.models:
        for position, entry in enumerate(model.specs or ()):
            place = Place(number, ("specs", context.source_index(number, ("specs",), position)))
            if entry.ctl:
                specs.append(Spec(entry.name, place, "ctl", entry.ctl))
            else:
                specs.append(Spec(entry.name, place, "ltl", entry.ltl))
    return specs
