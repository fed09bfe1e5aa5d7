"""Reduce the topics of a very large routed topology to the routes of some brokers, so that a page can trace them.

Tracing needs the next hops of every broker towards each subscriber, whereas ``check`` does without most of them.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topic, Topology

#: Up to this many subscribing brokers times brokers, a page traces all routes.
MAX_NEXT_HOPS = 5_000_000
#: A larger topology keeps about this many publishers and subscribers, apart from those that findings name.
SAMPLE = 100


def with_sampled_ends(topology: Topology, witnessed: Collection[tuple[str, str]]) -> Topology:
    """Return a topology itself, or a copy whose topics have fewer ends. The `witnessed` pairs of brokers stay."""
    subscribers = {broker for topic in topology.topics for broker in topic.subscribers}
    if len(subscribers) * len(topology.brokers) <= MAX_NEXT_HOPS:
        return topology
    named = {name for pair in witnessed for name in pair}
    kept = {number for number, broker in enumerate(topology.brokers) if broker.id in named}
    kept.update(_spread(range(len(topology.brokers)), SAMPLE))
    topics = []
    for topic in topology.topics:
        # While there is room, each topic keeps some routes, also if its ends are a few hubs.
        if len(kept) < 2 * SAMPLE + len(named):
            kept.update(_spread(topic.publishers, 2), _spread(topic.subscribers, 2))
        topics.append(_with_ends(topic, kept))
    return replace(topology, topics=tuple(topics))


def sampled_topics(whole: Topology, sample: Topology) -> set[str]:
    """Return the names of the topics that lack some routes in a sample."""
    return {topic.name for topic, own in zip(whole.topics, sample.topics, strict=True) if topic is not own}


def _spread(brokers: Sequence[int], count: int) -> Sequence[int]:
    return brokers[:: max(1, len(brokers) // count)]


def _with_ends(topic: Topic, kept: set[int]) -> Topic:
    if kept.issuperset(topic.publishers) and kept.issuperset(topic.subscribers):
        return topic
    publishers, subscribers = (tuple(filter(kept.__contains__, ends)) for ends in (topic.publishers, topic.subscribers))
    return replace(topic, publishers=publishers, subscribers=subscribers)
