"""MOM511: reports the relays without a zone or site, on the routes that must survive the loss of one."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from functools import partial

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.findings import Draft
from momlint.model.topology.resolved import UNLISTED, Topic
from momlint.model.topology.service_levels import ServiceLevel


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding for each written broker and missing key."""
    if any(group.noun in ("zone", "site") for group in context.topology.groups):
        from momlint.analysers.unlocated_relays import unlocated_relays

        yield from unlocated_relays(context.topology, partial(_relays, context))


def _relays(
    context: CheckContext, levels: Sequence[ServiceLevel], brokers: Collection[int]
) -> Iterator[tuple[int, str]]:
    """Yield those of some `brokers` that pass on a topic, each with its name. Each topic shows one path."""
    topology = context.topology
    neighbours: dict[int, set[int]] = defaultdict(set)
    for link in topology.links:
        neighbours[link.tail].add(link.head)
        neighbours[link.head].add(link.tail)
    marked = {broker for broker in brokers if topology.brokers[broker].transit and len(neighbours[broker]) > 1}
    if not marked:
        return
    from momlint.analysers.routed.checks.probes import NO_MARKS, marked_walks

    # Each hop into such a broker is marked. The last hop to a subscriber is allowed.
    probes: list[Topic] = []
    names = {}
    for topic in (topic.with_wildcard_subscribers() for level in levels for topic in level.topics):
        for allowed in (0, 1):
            subscribers = tuple(broker for broker in topic.subscribers if (broker in marked) == allowed)
            if subscribers:
                name = str(len(probes))
                names[name] = topic.name
                own = replace(topic, name=name, subscribers=subscribers, subscriber_index=[UNLISTED] * len(subscribers))
                probes.append(replace(own, max_latency_ms=allowed + NO_MARKS, normal_latency_ms=None))
    for name, walk in marked_walks(context, probes, lambda _, head: head in marked):
        yield from ((broker, names[name]) for broker in walk[1:-1] if broker in marked)
