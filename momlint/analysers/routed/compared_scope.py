"""Chooses the paths that ``diff`` lists for a large routed topology. ``check`` decides the others."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topology

#: The most next hops that one version computes for one failure.
MAX_ENTRIES = 250_000


def compared_destinations(old: Topology, new: Topology, preferred: Collection[str]) -> set[str] | None:
    """Return the subscribers whose paths are compared, or None for all.

    The `preferred` ones come first, then those with the most routes, and then those whose links have changed.
    """
    if not all(topology.protocol == "shortest-path" and topology.recovery_rows is None for topology in (old, new)):
        return None  # The input holds the whole tables anyway.
    routes = routes_to(old) | routes_to(new)
    most = max(1, MAX_ENTRIES // max(len(old.brokers), len(new.brokers)))
    if len(routes) <= most:
        return None
    edited = {end for ends, _ in _links(old) ^ _links(new) for end in ends}
    return set(sorted(routes, key=lambda name: (name not in preferred, -routes[name], name not in edited))[:most])


def routes_to(topology: Topology) -> Counter[str]:
    """Count the publishers of each subscriber, once for each topic. Without topics, each broker subscribes."""
    if not topology.topics:
        return Counter(broker.id for broker in topology.brokers)
    routes: Counter[str] = Counter()
    for topic in topology.topics:
        for subscriber in topic.subscribers:
            routes[topology.brokers[subscriber].id] += len(topic.publishers)
    return routes


def serving_brokers(topology: Topology, homes: Iterable[int]) -> set[int]:
    """Return some brokers and their failover targets."""
    brokers = set(homes)
    return brokers.union(*(topology.takeover[home].brokers for home in brokers & topology.takeover.keys()))


def _links(topology: Topology) -> set[tuple[frozenset[str], tuple[float | None, ...]]]:
    names = [broker.id for broker in topology.brokers]
    return {(frozenset((names[link.tail], names[link.head])), (link.cost, link.cost_back)) for link in topology.links}
