"""Builds MOM603 for the latency limits whose routes may take a link without a latency."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.phrasing import listed, phrase
from momlint.findings import Affected, Draft, RelatedDraft
from momlint.model.topology.resolved import Link, Topic

#: A finding locates this many links.
_MAX_RELATED: Final = 5


def unmeasured_budgets(topics: Sequence[Topic], links: Sequence[Link]) -> Iterator[Draft]:
    """Yield one finding for all such topics, at the first limit. Their routes may take the `links`."""
    if not topics:
        return
    names = tuple(topic.name for topic in topics)
    ids = [*dict.fromkeys(link.shown_id for link in links)]
    places = [*dict.fromkeys(link.place for link in links)]
    yield Draft(
        "MOM603",
        topics[0].latency_place,
        phrase("budget-without-latencies", topics=listed(names)),
        label="depends on a missing latency",
        help=f"add `latency_ms` to {listed(ids)} under `links`; write `latency_ms: 0` if a delay is negligible",
        related=[RelatedDraft(place, "this link has no latency") for place in places[:_MAX_RELATED]],
        affected=Affected(names),
        data={"topics": tuple(sorted(names))},
    )
