"""Test that failover findings translate to their released wording for every combination of causes."""

from __future__ import annotations

from itertools import combinations

import pytest

from momlint.base.phrasing import phrase
from momlint.findings.wording import released
from momlint.rules.protocols.sites.queries import describe_causes

RELEASED_CAUSES = {
    "counters": "without `counters` in `replicate`",
    "subscriptions": "without `subscriptions` in `replicate`",
    "seen": "without `seen` in `replicate`",
    "acknowledge": "with `acknowledge: before-forwarding`",
    "retransmit": "with `retransmit: false`",
}


@pytest.mark.parametrize(
    ("code", "summary", "wording"),
    [
        (
            "MOM826",
            phrase("same-sequence-number", names="`A1` and `A2`"),
            "two events can have one number, `A1` and `A2`,",
        ),
        ("MOM826", phrase("event-lost", who="`q`"), "subscriber `q` can lose an event"),
        ("MOM827", phrase("event-lost", who="`q`"), "subscriber `q` can lose an event"),
        ("MOM828", phrase("event-repeated", who="`q`"), "subscriber `q` can get an event twice"),
        (
            "MOM829",
            phrase("orders-differ", who="`p` and `q`"),
            "subscribers `p` and `q` can get two events in different orders",
        ),
        (
            "MOM829",
            phrase("events-reordered", who="`q`"),
            "subscriber `q` can get a publisher's events out of their order",
        ),
    ],
)
def test_every_combination_of_causes(code: str, summary: str, wording: str) -> None:
    for size in range(len(RELEASED_CAUSES) + 1):
        for causes in combinations(RELEASED_CAUSES, size):
            expected = wording + " and".join(f" {RELEASED_CAUSES[cause]}" for cause in causes)
            message = phrase("failover-fault", summary=summary, causes=describe_causes(causes))
            assert released(code, message).message == expected
