"""MOM701: reports the specifications that are false."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.bridged.context import BridgedContext
from momlint.findings import Draft


def find(context: BridgedContext) -> Iterator[Draft]:
    """Yield the findings, and count the specifications that were decided."""
    if not context.topology.specs:
        return
    from momlint.analysers.bridged.specifications.spec_checks import SpecificationChecks

    checks = SpecificationChecks(context.request, context.seconds, context.ask, context.undecided)
    drafts = [*checks.drafts(context.outcomes)]
    context.specifications, context.confirmed_specifications = checks.decided, checks.confirmed
    context.not_covered |= checks.not_covered
    yield from context.selected(drafts)
