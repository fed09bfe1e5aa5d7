"""Finds the limits of a proof that follow from what a bridged topology declares."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING

from momlint.analysers.broker_losses import BrokerLosses
from momlint.findings.verdict import Limit, Property

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topology


def declared_limits(topology: Topology, checked: Collection[Property]) -> Iterator[Limit]:
    """Yield the limits of the `checked` properties. A check adds those of its own search to its context."""
    if Property.FAULT_TOLERANCE in checked and _requires_transient_delivery(topology):
        yield Limit("messages-during-failover")
    if any(topic.durable for topic in topology.topics) and _may_lose_whole_broker(topology):
        yield Limit("lost-broker")
    if Property.SPECIFICATIONS in checked:
        yield from _limits_of_specifications(topology)
    if Property.FAULT_TOLERANCE in checked and _has_subscriptions_beside_stores(topology):
        yield Limit("stores-of-subscriptions")
    if any(cluster.is_designed for cluster in topology.clusters):
        yield Limit("network-partitions")


def _limits_of_specifications(topology: Topology) -> Iterator[Limit]:
    if topology.has_choices:
        yield Limit("picks-in-specifications")
    if any(link.deduplicated for link in topology.links):
        yield Limit("deduplication-in-specifications")
    if topology.tolerate is not None and topology.tolerate.domain_counts:
        yield Limit("specifications-in-domains", tuple(topology.tolerate.domain_counts))


def _may_lose_whole_broker(topology: Topology) -> bool:
    """Return whether a declared failure stops a plain broker, or all members of a cluster."""
    return any(map(BrokerLosses(topology).may_lose, range(len(topology.brokers))))


def _has_subscriptions_beside_stores(topology: Topology) -> bool:
    """Return whether ``subscriptions`` may depend on a deployed store, which only ``topics`` can require."""
    has_stores = any(cluster.stores and not cluster.is_designed for cluster in topology.clusters)
    return has_stores and _has_subscriptions(topology)


def _has_subscriptions(topology: Topology) -> bool:
    return any(not interest.local for interest in topology.subscriptions or ())


def _requires_transient_delivery(topology: Topology) -> bool:
    """Return whether the topology requires some delivery without ``durable``."""
    if _has_subscriptions(topology):
        return True
    return any(topic.routes and not topic.durable for topic in topology.topics)
