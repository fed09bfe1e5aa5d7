"""Finds the routes of a routed topology that depend on the choice of an uplink.

An *edge* is a broker with ``transit: false``. Its *uplinks* are its links to brokers with transit, its *hubs*.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence

from momlint.model.topology.resolved import Topic, Topology
from momlint.model.topology.takeover import Role, targets_of


def required_topics(topology: Topology) -> Sequence[Topic]:
    """Return the topics. If there are none, an unnamed one between all brokers stands for all pairs."""
    if topology.topics:
        return topology.topics
    brokers = tuple(range(len(topology.brokers)))
    return [Topic("", topology.place, brokers, brokers)]


def topics_with_several_uplinks(topology: Topology) -> list[int]:
    """Return the index of each of the `required_topics` that may start or end at an edge with several uplinks."""
    edges = {index for index, broker in enumerate(topology.brokers) if not broker.transit}
    if not edges or topology.protocol == "relay":
        return []
    uplinks: Counter[tuple[int, Role]] = Counter()
    for link in topology.links:
        if (link.tail in edges) != (link.head in edges):
            uplinks.update([(link.tail, "publishers"), (link.head, "subscribers")])
            if not link.one_way:
                uplinks.update([(link.head, "publishers"), (link.tail, "subscribers")])

    def has_choice(homes: Iterable[int], role: Role) -> bool:
        servers = (broker for home in homes for broker in (home, *targets_of(topology.takeover, home, role)))
        return any(broker in edges and uplinks[broker, role] > 1 for broker in servers)

    indices = []
    for index, topic in enumerate(required_topics(topology)):
        has_routes = topic.publishers and topic.subscribers
        if has_routes and (has_choice(topic.publishers, "publishers") or has_choice(topic.subscribers, "subscribers")):
            indices.append(index)
    return indices


def needs_each_uplink(topology: Topology) -> bool:
    """Return whether ``uplinks: one`` requires more of some route than its best path."""
    return topology.uplinks == "one" and bool(topics_with_several_uplinks(topology))
