"""Finds the limits of a proof that follow from what a bridged topology declares."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING

from momlint.findings.verdict import Limit, Property

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topology


def declared_limits(topology: Topology, checked: Collection[Property]) -> Iterator[Limit]:
    """Yield the limits of the `checked` properties. A check adds those of its own search to its context."""
    if Property.FAULT_TOLERANCE in checked and _requires_transient_delivery(topology):
        yield Limit("messages-during-failover")


def _requires_transient_delivery(topology: Topology) -> bool:
    """Return whether the topology requires some delivery without ``durable``."""
    if any(not interest.local for interest in topology.subscriptions or ()):
        return True
    return any(topic.routes and not topic.durable for topic in topology.topics)
