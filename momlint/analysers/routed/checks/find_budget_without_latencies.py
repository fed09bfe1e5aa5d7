"""MOM603: report latency budgets that cannot fail, because nothing on their routes states a latency."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.unmeasured_budgets import unmeasured_budgets
from momlint.findings import Draft


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding for all such topics, at the first budget."""
    if context.latencies is not None:
        yield from unmeasured_budgets(context.latencies.unmeasured_topics())
