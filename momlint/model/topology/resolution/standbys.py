"""Moves the publishers and subscribers of a backup broker to its primary.

A backup serves no clients while its primary runs. Its nodes are therefore *idle*, and the *active* nodes of the primary
represent both brokers of the pair. A requirement that names the backup is checked at the primary.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from momlint.model.topology.forbidden import ForbiddenBrokers
from momlint.model.topology.resolved import Interest, QueueSubscriber, Topic, Topology
from momlint.model.topology.takeover import ROLES, FailoverTargets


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
