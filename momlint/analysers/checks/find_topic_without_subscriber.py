"""MOM201: report topics that have no subscriber."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.findings import Draft
from momlint.model.topology.resolved import Topology


def find(topology: Topology) -> Iterator[Draft]:
    """Yield one finding per topic without subscribers, unless it refers to an unknown broker (MOM104)."""
    for topic in topology.topics:
        if not (topic.subscribers or topic.incomplete or topic.wildcard_subscribers):
            yield Draft(
                "MOM201",
                topic.place.key,
                phrase("no-subscriber", topic=topic.name),
                label="messages on this topic are never received",
                help="list the brokers that subscribe under `subscribers`, or remove the topic",
                data={"topic": topic.name},
            )
