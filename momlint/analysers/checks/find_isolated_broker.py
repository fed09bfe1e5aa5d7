"""MOM203: report brokers that have no links."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.findings import Draft
from momlint.model.topology.resolved import Topology


def find(topology: Topology) -> Iterator[Draft]:
    """Yield one finding per broker without links, unless it is the only broker."""
    if len(topology.brokers) == 1 or "links" in topology.incomplete:
        return
    linked = {end for link in topology.links if link.tail != link.head for end in (link.tail, link.head)}
    for number, broker in enumerate(topology.brokers):
        if number not in linked:
            yield Draft(
                "MOM203",
                broker.declaration,
                phrase("isolated-broker", broker=broker.id),
                label="no message reaches it or leaves it",
                help="add a link to it, or remove it from `brokers`",
                data={"broker": broker.id},
                about=[frozenset({("broker", number)})],
            )
