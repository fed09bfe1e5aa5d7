"""MOM308: report the working uplinks over which a route loses messages or exceeds a budget, with ``uplinks: one``."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from momlint.analysers.conclusions import Conclusion, StageValue
from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.findings import Draft


@dataclass(frozen=True)
class SlowestUplink(StageValue):
    """The highest latency of a route with a budget, over every uplink."""

    milliseconds: float


def applies(context: CheckContext) -> bool:
    """Return whether some route must hold over several uplinks, and the input that decides this is complete."""
    if not context.needs_each_uplink or not context.cutting.input_complete:
        return False
    return context.is_whole("routing.tables", "groups", "failures.takeover")


def find(context: CheckContext) -> Iterator[Conclusion]:
    """Yield one finding for each set of hubs that a failure separates, and one for each exceeded budget."""
    if applies(context):
        from momlint.analysers.routed.diagnosis.uplinks import UplinkFindings

        findings = UplinkFindings(context, context.model, only_loops=context.checks_only_loops)
        if not context.checks_only_loops:
            yield SlowestUplink(findings.slowest_ms())
            findings.record_queries()
        yield from findings.losses()
        yield from findings.overruns()


def only_findings(context: CheckContext) -> Iterator[Draft]:
    """Like `find`, for a caller that proves nothing about latency."""
    return (conclusion for conclusion in find(context) if isinstance(conclusion, Draft))
