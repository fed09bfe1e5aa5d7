"""MOM501: reports the brokers and links whose failure alone loses a required message."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from momlint.analysers.bridged.context import BridgedContext
from momlint.base.phrasing import phrase
from momlint.findings import Draft
from momlint.model.topology.service_levels import has_service_levels


def find(context: BridgedContext) -> Iterator[Draft]:
    """Yield the single points of failure, if the rule is selected."""
    if context.outcomes.finished and context.request.selects("MOM501"):
        yield from context.run(phrase("single-failure-check"), _single_points)


def _single_points(context: BridgedContext) -> Iterable[Draft]:
    from momlint.analysers.bridged.fault_tolerance.resilience import single_points

    if (verdict := context.verdict) is None:
        return ()
    if not has_service_levels(context.topology):
        return single_points(context.outcomes, verdict)  # The findings before a time limit stay.
    return context.in_levels(lambda search: single_points(search.outcomes, verdict))
