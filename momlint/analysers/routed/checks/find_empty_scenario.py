"""MOM503: report failure scenarios that leave no required route to check."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.empty_scenarios import empty_colour, empty_tolerance, exempting_tolerance
from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.findings import Draft
from momlint.model.topology.takeover import ROLES, targets_of


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding for each colour that leaves no route to check, and one if ``tolerate`` leaves none.

    A colour that ``tolerate`` covers is checked with the other tolerated failures, because MOM402 may require it.
    """
    topology = context.topology
    if not topology.colours_declared and topology.tolerate is None:
        return
    if not context.is_whole("brokers", "links", "topics", "groups", "failures.takeover", "failures.tolerate"):
        return
    exemptions = context.exemptions
    if not exemptions.routes:
        return
    tolerance = exemptions.tolerance
    if tolerance.stops_brokers and (exemptions.tolerated == tolerance.failures).all():
        yield empty_tolerance(topology)
    elif topology.unprotected and context.cutting.exempts_every_route():
        yield exempting_tolerance(topology)
    empty = exemptions.empty_colours
    # MOM301 reports the routes that have no path even in normal operation.
    if not empty or len(context.pairs_of(context.cut_without_failure)) == exemptions.routes:
        return
    for index in empty:
        colour = topology.colours[index]
        failed = set(colour.failed_brokers)
        stranded = [
            broker
            for broker in colour.failed_brokers
            if any(
                failed.issuperset(targets_of(topology.takeover, broker, role)) and exemptions.has_clients(broker, role)
                for role in ROLES
            )
        ]
        # MOM409 reports a broker that fails together with its takeover targets.
        if topology.takeover.keys().isdisjoint(stranded):
            yield empty_colour(colour, context.names(stranded))
