"""Words the exempt routes of a verdict, for ``--verbose``."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.phrasing import listed
from momlint.findings.verdict import ExemptionReason, ExemptRoute

_REASONS: Final[dict[ExemptionReason, str]] = {
    "publisher-down": "the publisher is down",
    "subscriber-down": "the subscriber is down",
    "no-path": "no path is left",
    "tolerated-failure": "the failure stops the publisher or the subscriber",
}


def exemption_lines(routes: Sequence[ExemptRoute]) -> Iterator[str]:
    """Yield a sentence for each group of routes that share a scenario, a reason, a topic and their subscribers."""
    subscribers_of: dict[ExemptRoute, list[str]] = {}
    for route in dict.fromkeys(routes):
        subscribers_of.setdefault(route._replace(subscriber=""), []).append(route.subscriber)
    publishers_of: dict[tuple[ExemptRoute, tuple[str, ...]], list[str]] = {}
    for route, own_subscribers in subscribers_of.items():
        publishers_of.setdefault((route._replace(publisher=""), tuple(own_subscribers)), []).append(route.publisher)
    for (route, subscribers), publishers in publishers_of.items():
        when = "after a tolerated failure" if route.colour is None else f"in scenario `{route.colour}`"
        topic = "messages" if route.topic is None else f"`{route.topic}`"
        ends = f"from {listed(publishers, len(publishers))} to {listed(subscribers, len(subscribers))}"
        yield f"Exempt {when}: {topic} {ends}, because {_REASONS[route.reason]}."
