"""Collects the clusters that the products describe, and names their parts as the topology does."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import TYPE_CHECKING

from momlint.base.loading import load

if TYPE_CHECKING:
    from momlint.model.facts.stores import Cluster, Location
    from momlint.model.network.broker import Broker, BrokerView
    from momlint.model.network.locations import At
    from momlint.model.network.model import Route
    from momlint.model.network.network import Network


def clusters_of(network: Network) -> Iterator[Cluster]:
    """Yield the clusters of all families that describe theirs."""
    by_hook: dict[str, list[Broker]] = defaultdict(list)
    for broker in network.brokers.values():
        if broker.family.clusters is not None:
            by_hook[broker.family.clusters].append(broker)
    for hook, brokers in by_hook.items():
        for cluster in load(hook)(brokers, network):
            yield _with_placement(cluster, network)


def _with_placement(cluster: Cluster, network: Network) -> Cluster:
    if not any(network.brokers[member.runner].placed for member in cluster.members if member.runner):
        return cluster
    from momlint.model.network.placement import placement_of

    return cluster._replace(placement=placement_of(cluster, network.brokers))


def location_of(broker: BrokerView, at: At) -> Location:
    """Return the file and span of a place in a broker's configuration."""
    return broker.file_of(at), at.span


def link_id(network: Network, broker: Broker, route: Route) -> str:
    """Return the id that a route has as a link of the topology."""
    return f"{network.peers.name_of(broker)}.{route.id}"


def node_names(network: Network, broker: Broker) -> tuple[str, ...]:
    """Return the names that a broker's nodes have as brokers of the topology."""
    return tuple(network.peers.name(broker.id, node.key) for node in broker.nodes)
