"""Test that failover findings translate to their released wording for every combination of causes."""

from __future__ import annotations

from itertools import combinations

import pytest

from momlint.analysers.sites.reporting import describe_causes
from momlint.compat import released_message

RELEASED_CAUSES = {
    "counters": "without `counters` in `replicate`",
    "subscriptions": "without `subscriptions` in `replicate`",
    "seen": "without `seen` in `replicate`",
    "acknowledge": "with `acknowledge: before-forwarding`",
    "retransmit": "with `retransmit: false`",
}


@pytest.mark.parametrize(
    ("code", "summary", "released"),
    [
        (
            "MOM826",
            "events `A1` and `A2` can get the same sequence number",
            "two events can have one number, `A1` and `A2`,",
        ),
        ("MOM826", "subscriber `q` can lose an event", None),
        ("MOM827", "subscriber `q` can lose an event", None),
        ("MOM828", "subscriber `q` can get an event twice", None),
        ("MOM829", "subscribers `p` and `q` can get two events in different orders", None),
        (
            "MOM829",
            "subscriber `q` can get a publisher's events in the wrong order",
            "subscriber `q` can get a publisher's events out of their order",
        ),
    ],
)
def test_every_combination_of_causes(code: str, summary: str, released: str | None) -> None:
    for size in range(len(RELEASED_CAUSES) + 1):
        for causes in combinations(RELEASED_CAUSES, size):
            expected = (released or summary) + " and".join(f" {RELEASED_CAUSES[cause]}" for cause in causes)
            assert released_message(code, summary + describe_causes(causes)) == expected
