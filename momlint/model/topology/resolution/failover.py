"""Adds where the clients and links of a bridged topology may be before, during and after a failure.

A backup serves no clients while its primary runs. Its nodes are therefore *idle*, and the *active* nodes of the primary
represent both brokers of the pair. A requirement that names the backup is checked at the primary.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from momlint.model.topology.forbidden import ForbiddenBrokers
from momlint.model.topology.membership import ClusterMembership
from momlint.model.topology.resolution.clients import add_client_takeovers
from momlint.model.topology.resolved import Interest, QueueSubscriber, Topic, Topology
from momlint.model.topology.service_levels import union_of
from momlint.model.topology.takeover import ROLES, FailoverTargets
from momlint.model.topology.tolerated import Tolerate


def complete_failover(topology: Topology, membership: ClusterMembership, written: int) -> None:
    """Complete a topology for its failures. The documents from number `written` on come from configuration files."""
    serve_at_active_nodes(topology, membership.active)
    _place_in_failures(topology, membership, written)


def _place_in_failures(topology: Topology, membership: ClusterMembership, written: int) -> None:
    links, takeover = topology.links, topology.takeover
    add_client_takeovers(topology, membership)
    if any(link.alternatives or link.wiring.noun for link in links):
        from momlint.model.topology.resolution.wiring import complete_links

        complete_links(topology, membership, written)
    topology.before_failover = links, takeover, written, topology.links


def with_further_failures(topology: Topology, tolerate: Tolerate) -> Topology:
    """Return the topology as it would be resolved if an entry of ``topics`` had one more ``tolerate``."""
    combined = tolerate if topology.tolerate is None else union_of([topology.tolerate, tolerate])
    topology = replace(topology, tolerate=combined)
    if topology.before_failover is None:
        return topology
    links, takeover, written, placed_links = topology.before_failover
    if placed_links is topology.links:  # Otherwise a trial has replaced the links.
        topology.links, topology.takeover, topology.links_without_pools = links, takeover, None
        _place_in_failures(topology, ClusterMembership(topology.brokers, topology.clusters), written)
    return topology


def serve_at_active_nodes(topology: Topology, active: Mapping[int, int]) -> None:
    """Replace the idle nodes in the requirements of a topology. `active` maps each to its active node."""
    if not active:
        return
    topology.topics = [_topic(topic, active) for topic in topology.topics]
    topology.publications = topology.publications and _interests(topology.publications, active)
    topology.subscriptions = topology.subscriptions and _interests(topology.subscriptions, active)
    topology.takeover = {
        broker: FailoverTargets(*(_targets(broker, targets.of(role), active) for role in ROLES))
        for broker, targets in topology.takeover.items()
    }


def _targets(failed: int, targets: Sequence[int], active: Mapping[int, int]) -> tuple[int, ...]:
    return tuple(target for target in _unique(targets, range(len(targets)), active) if target != failed)


def _unique(brokers: Sequence[int], positions: Sequence[int], active: Mapping[int, int]) -> dict[int, int]:
    """Return the active node of each broker in a list, with its first position."""
    first_positions: dict[int, int] = {}
    for broker, position in zip(brokers, positions, strict=True):
        first_positions.setdefault(active.get(broker, broker), position)
    return first_positions


def _with_active(forbidden: Mapping[int, int], active: Mapping[int, int]) -> tuple[dict[int, int], list[int]]:
    """Add the active node of each forbidden backup, which gets a copy of what it stores. Also return these nodes."""
    nodes = _unique(list(forbidden), list(forbidden.values()), active)
    implied = {node: position for node, position in nodes.items() if node not in forbidden}
    return {**forbidden, **implied}, list(implied)


def _topic(topic: Topic, active: Mapping[int, int]) -> Topic:
    publishers = _unique(topic.publishers, topic.publisher_index, active)
    subscribers = _unique(topic.subscribers, topic.subscriber_index, active)
    always, implied = _with_active(topic.never.always, active)
    others, implied_others = _with_active(topic.never.others, active)
    own = topic.never.subscribers
    # A backup gets a copy of what a subscriber's node stores.
    own = own.union(active.get(broker, broker) for broker in own)
    own = own.union(backup for backup, node in active.items() if node in own)
    queues = {(queue.broker, queue.name): queue for queue in (_queue(queue, active) for queue in topic.queues)}
    return replace(
        topic,
        publishers=tuple(publishers),
        publisher_index=tuple(publishers.values()),
        subscribers=tuple(subscribers),
        subscriber_index=tuple(subscribers.values()),
        never=ForbiddenBrokers(always, others, own),
        never_hosted=(*topic.never_hosted, *((broker, (broker,)) for broker in (*implied, *implied_others))),
        queues=tuple(queues.values()),
    )


def _queue(queue: QueueSubscriber, active: Mapping[int, int]) -> QueueSubscriber:
    standbys = tuple(_queue(standby, active) for standby in queue.standbys)
    broker, node = active.get(queue.broker, queue.broker), active.get(queue.node, queue.node)
    return replace(queue, broker=broker, node=node, standbys=standbys)


def _interests(interests: Sequence[Interest], active: Mapping[int, int]) -> list[Interest]:
    """Move the declared clients. A `local` subscription is part of its broker's configuration, and stays."""
    return [
        replace(interest, broker=active[interest.broker])
        if interest.broker in active and not interest.local
        else interest
        for interest in interests
    ]
