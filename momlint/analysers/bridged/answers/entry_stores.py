"""Finds the deployed stores that hold the messages of an entry of ``topics``."""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING

from momlint.analysers.bridged.model.form import relay_of
from momlint.analysers.bridged.model.required_stores import ClusterStore, RequiredStores
from momlint.analysers.bridged.model.requirements import Subscriber, requirements_of
from momlint.analysers.bridged.search.following import Follower
from momlint.analysers.bridged.storage.passed_topics import passed_topics
from momlint.model.topology.takeover import targets_of

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topology


def stores_of_entries(topology: Topology, keys: Collection[str]) -> dict[str, list[ClusterStore]]:
    """Return the stores of some entries: at their ends, on the way, and at failover targets. Raises `TooLarge`."""
    relay = relay_of(topology)
    required = RequiredStores(relay)
    stores_of = {}
    for requirement in requirements_of(relay):
        if requirement.topic.name not in keys:
            continue
        queues = tuple(subscriber for subscriber in requirement.subscribers if subscriber.queue is not None)
        stores = [*required.written(requirement._replace(subscribers=queues))]
        # `arrives_as` may match unrelated topics, so follow the messages to find the names of their copies.
        ends = [*requirement.subscribers]
        for subscriber in requirement.subscribers:
            for target in targets_of(topology.takeover, subscriber.broker, "subscribers"):
                ends.append(Subscriber(target, subscriber.place))
        widened = requirement._replace(subscribers=tuple(ends))
        if required.with_topics:
            passed = passed_topics(widened, Follower(relay, [widened]), required, {end.broker for end in ends})
            stores += (held for _, held in passed)
        stores_of[requirement.topic.name] = [*dict.fromkeys(stores)]
    return stores_of
