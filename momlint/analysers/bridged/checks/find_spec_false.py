"""MOM701: reports the specifications that are false."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.bridged.context import BridgedContext
from momlint.findings import Draft
from momlint.findings.verdict import Limit


def find(context: BridgedContext) -> Iterator[Draft]:
    """Yield the findings, and count the specifications that were decided."""
    if not context.topology.specs:
        return
    from momlint.analysers.bridged.specifications.spec_checks import SpecificationChecks

    checks = SpecificationChecks(context.request, context.seconds, context.ask, context.undecided)
    drafts = [*checks.drafts(context.outcomes)]
    context.specifications, context.confirmed_specifications = checks.decided, checks.confirmed
    context.not_covered |= checks.not_covered
    if checks.decided and context.outcomes.relay.has_deduplication:
        context.not_covered.add(Limit("deduplication-in-specifications"))
    yield from context.selected(drafts)
