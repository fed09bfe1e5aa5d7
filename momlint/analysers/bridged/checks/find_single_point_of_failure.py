"""MOM501: reports the brokers and links whose failure alone loses a required message."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from momlint.analysers.bridged.context import BridgedContext
from momlint.base.phrasing import phrase
from momlint.findings import Draft


def find(context: BridgedContext) -> Iterator[Draft]:
    """Yield the single points of failure, if the rule is selected."""
    if context.outcomes.finished and context.request.selects("MOM501"):
        yield from context.run(phrase("single-failure-check"), _single_points)


def _single_points(context: BridgedContext) -> Iterable[Draft]:
    from momlint.analysers.bridged.fault_tolerance.resilience import single_points

    return () if context.verdict is None else single_points(context.outcomes, context.verdict)
