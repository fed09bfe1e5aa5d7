"""Builds MOM603 for latency budgets that cannot fail, because nothing on their routes states a latency."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.base.phrasing import listed, phrase
from momlint.findings import Affected, Draft
from momlint.model.topology.resolved import Topic


def unmeasured_budgets(topics: Sequence[Topic]) -> Iterator[Draft]:
    """Yield one finding for all such topics, at the first budget."""
    if not topics:
        return
    names = tuple(topic.name for topic in topics)
    yield Draft(
        "MOM603",
        topics[0].latency_place,
        phrase("budget-without-latencies", topics=listed(names)),
        label="every route counts as 0 ms",
        help="give the links a `latency_ms` or the brokers a `processing_ms`, or remove `max_latency_ms`",
        affected=Affected(names),
        data={"topics": tuple(sorted(names))},
    )
