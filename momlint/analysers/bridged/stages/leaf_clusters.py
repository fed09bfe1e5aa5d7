"""Checks the leaf clusters of NATS whose hub is a cluster too, in designs and in deployments.

Before 2.10.23, such a hub can miss the messages of a leaf cluster in which a client also subscribes to their subject.
A proof assumes a later release if none is stated. With an older one, it assumes that there is no such client. If the
file declares one, MOM816 withholds the proof.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterator
from typing import Final, NamedTuple

from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.storage.relaying_clusters import possible_steps
from momlint.analysers.conclusions import (
    Assumed,
    Conclusion,
    Gap,
)
from momlint.analysers.ledger import (
    Unchecked,
)
from momlint.base.components import connected
from momlint.base.phrasing import phrase
from momlint.base.search import reachable
from momlint.base.versions import Version
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.covering import TopicIndex
from momlint.model.topology.resolved import Topology

_REPAIRED_IN: Final = 2, 10, 23


class _Servers(NamedTuple):
    """The `brokers` of a cluster of several servers, and the release of each server. An empty one is unknown."""

    brokers: frozenset[int]
    releases: tuple[tuple[int, ...], ...]


def old_hubs(context: BridgedContext, *, checks_routes: bool) -> Iterator[Conclusion]:
    """Yield the condition of each such pair of clusters. With `checks_routes`, also yield what contradicts it."""
    for leaf, hub in _pairs(context.topology):
        old = [release for release in hub.releases if not Version(release).at_least(*_REPAIRED_IN)]
        if old:
            yield Assumed({"leaf-cluster-subscriptions"})
            if checks_routes:
                yield from _contradictions(context, leaf, hub, min(old))
        elif not all(hub.releases):
            yield Assumed({"hub-release"})


def _pairs(topology: Topology) -> list[tuple[_Servers, _Servers]]:
    """Return each leaf cluster with its hub cluster. Either end of a designed link without ``kind`` may be the hub."""
    ends = []
    for link in topology.links:
        if link.wiring.leads_to_hub:
            ends.append((link.tail, link.head))
        elif topology.forwarding.has_leaf_nodes and link.kind is None and not link.wiring.noun:
            ends += [(link.tail, link.head), (link.head, link.tail)]
    clusters = dict(_clusters(topology)) if ends else {}
    pairs = ((clusters[leaf], clusters[hub]) for leaf, hub in ends if leaf in clusters and hub in clusters)
    return [(leaf, hub) for leaf, hub in dict.fromkeys(pairs) if leaf != hub]


def _clusters(topology: Topology) -> Iterator[tuple[int, _Servers]]:
    """Yield each broker that is a cluster of several servers, or a part of one."""
    routes = [(link.tail, link.head) for link in topology.links if link.kind == "route"]
    for joined in connected({end for route in routes for end in route}, routes):
        servers = _Servers(frozenset(joined), tuple(topology.releases.get(broker) or () for broker in joined))
        yield from ((broker, servers) for broker in joined)
    numbers = {broker.id: number for number, broker in enumerate(topology.brokers)}
    for cluster in topology.clusters:
        if len(cluster.members) > 1 or not cluster.is_size_known:
            brokers = frozenset(numbers[node] for node in cluster.nodes if node in numbers)
            servers = _Servers(brokers, tuple(member.release for member in cluster.members))
            yield from ((broker, servers) for broker in brokers)


def _contradictions(
    context: BridgedContext, leaf: _Servers, hub: _Servers, release: tuple[int, ...]
) -> Iterator[Conclusion]:
    """Yield each subscriber in a leaf cluster whose subject a required route takes from there to the hub."""
    net = context.outcomes.net
    subscribed = dict(_subscriptions(context.topology, leaf.brokers))
    if not subscribed:
        return
    neighbours: dict[int, set[int]] = defaultdict(set)
    for tail, head, _ in possible_steps(net):
        if head not in leaf.brokers:
            neighbours[tail].add(head)
    behind_hub = {*hub.brokers, *reachable(hub.brokers, neighbours.__getitem__)}
    index = TopicIndex(subscribed, "nats")
    reported: set[Hashable] = set()
    for requirement in context.outcomes.listed.required:
        is_sent = not behind_hub.issuperset(requirement.publishers)
        if not (is_sent and any(subscriber.broker in behind_hub for subscriber in requirement.subscribers)):
            continue
        for subject in index.overlapping(requirement.topic.filter)[:1]:
            yield Unchecked("an old hub cluster can miss its messages", [requirement.topic.name])
            if context.where(subscribed[subject]) not in reported:
                reported.add(context.where(subscribed[subject]))
                draft = _draft(requirement, subscribed[subject], release)
                yield draft
                yield Gap(draft)


def _subscriptions(topology: Topology, brokers: Collection[int]) -> Iterator[tuple[str, Place]]:
    """Yield the subjects that clients subscribe to at some brokers. A stream listens in the same way."""
    for interest in topology.subscriptions or ():
        if interest.broker in brokers:
            yield interest.filter, interest.place
    for topic in topology.topics:
        places = [place for broker, place in topic.subscriber_places() if broker in brokers]
        places += (queue.place for queue in topic.queues if queue.broker in brokers)
        if places:
            yield topic.arrives_as or topic.filter, places[0]


def _draft(requirement: Requirement, subscriber: Place, release: tuple[int, ...]) -> Draft:
    message = phrase("old-hub-misses-messages", topic=requirement.label, release=".".join(map(str, release)))
    help_ = f"upgrade the hub to {'.'.join(map(str, _REPAIRED_IN))} or later, or move this subscriber to the hub"
    return Draft(
        "MOM816", subscriber, message, help_, related=(RelatedDraft(requirement.topic.place.key, "required here"),)
    )
