"""MOM308: report the working uplinks over which a route loses messages or exceeds a budget, with ``uplinks: one``."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.findings import Draft


def applies(context: CheckContext) -> bool:
    """Return whether some route must hold over several uplinks, and the input that decides this is complete."""
    if not context.needs_each_uplink or not context.cutting.input_complete:
        return False
    return context.is_whole("routing.tables", "groups", "failures.takeover")


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding for each set of hubs that a failure separates, and one for each exceeded budget."""
    if applies(context):
        from momlint.analysers.routed.diagnosis.uplinks import UplinkFindings

        findings = UplinkFindings(context, context.model, only_loops=context.checks_only_loops)
        if not context.checks_only_loops:
            context.slowest_uplink_ms = findings.slowest_ms()
            findings.record_queries()
        yield from findings.losses()
        yield from findings.overruns()
