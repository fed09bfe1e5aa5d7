"""Splits the requirements into those with a JetStream stream and those without, for the check of `durable`.

A durable consumer that reads its stream across a gateway resumes after an outage. So the first group treats each
gateway as ``durable``. `stream_findings` reports a publisher that needs a gateway to reach its stream.

The same holds for the routes inside a deployed cluster. While one is down, a publisher gets no acknowledgement from its
cluster's stream, and sends the message again. A source resumes too, so a route whose external end copies a deployed
stream, or is copied by one, also survives their outage. It gets its own group, because it still needs the written link.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import filterfalse, product
from typing import NamedTuple

from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.model.required_stores import RequiredStores
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.storage.route_ends import RouteFinder
from momlint.model.facts.nats_settings import SOURCES
from momlint.model.topology.resolved import Link, QueueSubscriber


class RequirementGroup(NamedTuple):
    """Some requirements, and the topology in which each link that keeps their messages is ``durable``."""

    net: BridgedNetwork
    requirements: Sequence[Requirement]
    has_streams: bool = False

    def conditions(self, assumed: Iterable[str]) -> set[str]:
        """Return the `assumed` conditions, without those that the settings of the streams make explicit."""
        return set(assumed) - {SOURCES, "standby-subscriptions"} if self.has_streams else set(assumed)


def requirement_groups(net: BridgedNetwork, requirements: Sequence[Requirement]) -> Iterator[RequirementGroup]:
    """Yield the requirements with a stream, those with an external source, and the others. Omit an empty part."""
    stores = RequiredStores(net)

    def has_stream(requirement: Requirement) -> bool:
        return stores.subject_of(requirement) is not None or _reads_deployed_streams(requirement)

    def has_external_source(requirement: Requirement) -> bool:
        subject = requirement.topic.filter
        brokers = [end.broker for end in requirement.subscribers if not _is_consumer(end.queue)]
        pairs = [*product(requirement.publishers, brokers)] if net.streams else []
        return bool(pairs) and all(stores.crosses_external_source(*pair, subject) for pair in pairs)

    stored = [*filter(has_stream, requirements)]
    unstored = [*filterfalse(has_stream, requirements)]
    copied = [*filter(has_external_source, unstored)]
    if not (stored or copied):
        yield RequirementGroup(net, requirements)
        return
    links = [replace(link, durable=True) if _resumes(link, stores) else link for link in net.topology.links]
    resuming = replace(net, topology=replace(net.topology, links=links))
    if stored:
        yield RequirementGroup(resuming, stored, has_streams=True)
    if copied:
        yield RequirementGroup(resuming, copied)
    if others := [*filterfalse(has_external_source, unstored)]:
        yield RequirementGroup(net, others)


def _reads_deployed_streams(requirement: Requirement) -> bool:
    queues = [subscriber.queue for subscriber in requirement.subscribers]
    return bool(queues) and all(map(_is_consumer, queues))


def _is_consumer(queue: QueueSubscriber | None) -> bool:
    return queue is not None and queue.inlet.consumer is not None


def _resumes(link: Link, stores: RequiredStores) -> bool:
    """Return whether the outage of a link loses no stored message. A deployed consumer has a link of its own."""
    return link.kind == "gateway" if stores.are_streams else link.wiring.noun == "route"


def may_move_from_origin(net: BridgedNetwork, requirements: Sequence[Requirement]) -> bool:
    """Return whether a failure moves publishers to a broker from which they need a link to reach their origin."""
    finder = RouteFinder(net)
    for ends in finder.ends(requirements):
        stored = finder.stores.subject_of(ends.requirement)
        certain = {origin.brokers for origin in stored.origins} if stored else set()
        if any((net.names[standby],) not in certain for standby in ends.publisher_standbys):
            return True
    return False
