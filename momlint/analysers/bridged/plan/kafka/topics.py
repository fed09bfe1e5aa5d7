"""Finds the topics that each cluster of a design needs, with their replicas and their retention.

A design states the replicas of a topic where it is published. Its routes also need the mirrors of that topic, and the
topic itself wherever its producers go after a failover.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from typing import NamedTuple

from momlint.analysers.bridged.matching.patterns import Tokens
from momlint.analysers.bridged.model.mirrored_names import MirroredNames
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.plan.design import Design
from momlint.analysers.bridged.plan.foreign_keys import is_left_out
from momlint.analysers.bridged.plan.kafka.internal_topics import Replication
from momlint.analysers.bridged.plan.kafka.records import UNREPLICATED, PlannedTopic
from momlint.analysers.bridged.plan.paths import Hop, hops_of
from momlint.analysers.bridged.storage.route_ends import RouteEnds
from momlint.analysers.bridged.storage.subscriber_backlogs import subscriber_backlogs
from momlint.base.regex import expression_in
from momlint.model.facts.amounts import seconds_of
from momlint.model.facts.designed_stores import EntryStore
from momlint.model.facts.product_settings import KAFKA_DEFAULT_RETENTION
from momlint.model.facts.queue_limits import Amount
from momlint.model.topology.partitions import StatedPartitions
from momlint.model.topology.resolved import Tolerate


class _TopicReplication(NamedTuple):
    replication: Replication
    is_stated: bool


@dataclass(slots=True)
class Inflow:
    """The mirrors that the flow from one source writes at a cluster. `required` is as in `ClusterUse`."""

    mirrors: dict[str, PlannedTopic] = field(default_factory=dict)
    required: set[tuple[Replication, Tolerate | None]] = field(default_factory=set)


@dataclass(slots=True)
class ClusterUse:
    """What the entries of ``topics`` need of one cluster."""

    topics: dict[str, PlannedTopic] = field(default_factory=dict)
    #: The replication of the topics on its routes, each with the ``tolerate`` of its entry.
    required: set[tuple[Replication, Tolerate | None]] = field(default_factory=set)
    #: The flows into it, by the numbers of their sources.
    inflows: dict[int, Inflow] = field(default_factory=lambda: defaultdict(Inflow))
    has_producers: bool = False
    has_consumers: bool = False
    #: The longest ``max_outage`` of its consumers, in seconds.
    consumer_outage: Amount = 0


class TopicUses:
    """Follows each route of a design, and records the topics that it needs at each cluster. Raises `TooLarge`."""

    def __init__(self, design: Design) -> None:
        self._design = design
        self._finder = design.finder
        self._net = design.net
        self.mirrors = MirroredNames(design.net)
        #: The use of each broker, by its number.
        self.clusters: dict[int, ClusterUse] = defaultdict(ClusterUse)
        #: The topics that each arc on a route fills at its target, by their names.
        self.filled: dict[int, dict[str, PlannedTopic]] = defaultdict(dict)
        #: As `PlannedFlow.durable_topics`, for each arc.
        self.durable: dict[int, dict[str, bool]] = defaultdict(dict)
        #: The replication at each broker that the entries with one `RouteFinder.replication_key` share.
        self._by_key: dict[tuple[Hashable, int], _TopicReplication] = {}
        self._partitioned_by = cache(StatedPartitions(design.topology.topics).entry_for)
        self._sizes = {}
        for cluster in design.topology.clusters:
            self._sizes[self._net.numbers[cluster.name]] = sum(not each.holds_nothing for each in cluster.members)
        if self._net.arcs:
            for ends, hops in hops_of(design.outcomes, design.routes):
                self._add_route(ends, hops)
        else:
            for ends in design.routes:
                self._add_route(ends, ())
        self._add_unread_topics()
        self._plan_retentions()

    def _add_route(self, ends: RouteEnds, hops: Sequence[Hop]) -> None:
        # The route's topics, by their broker and their prefix.
        held: dict[tuple[int, Tokens], list[PlannedTopic]] = {}
        for broker in ends.publishers:
            self.clusters[broker].has_producers = True
            held[broker, ()] = self._published_topics(ends, broker)
        for hop in hops:
            (source, _), (target, rewrite) = hop.start, hop.end
            held[target, rewrite.add] = self._topics_at(ends, target, self._net.language.text(rewrite.add))
            is_foreign = is_left_out(self._design, self._net.topology.links[self._net.arcs[hop.arc].link])
            for topic in held[target, rewrite.add]:
                topic.is_mirror = True
                topic.has_foreign_link |= is_foreign
                self.filled[hop.arc][topic.name] = topic
                inflow = self.clusters[target].inflows[source]
                inflow.mirrors[topic.name] = topic
                inflow.required.add((topic.replication, ends.tolerate))
        if ends.requirement.topic.durable:
            self._add_durable_hops(ends, hops, held)
        for broker in ends.subscribers:
            self.clusters[broker].has_consumers = True
        if ends.requirement.topic.max_outage is None:
            return
        # Records wait at the source of each flow, and wherever `max_outage` covers a subscriber.
        outage = seconds_of(ends.requirement.topic.max_outage)
        sources = {(broker, rewrite.add) for broker, rewrite in (hop.start for hop in hops)}
        readers = {backlog.broker for backlog in subscriber_backlogs(self._finder, [ends])}
        for broker in readers:
            self.clusters[broker].consumer_outage = max(self.clusters[broker].consumer_outage, outage)
        for (broker, prefix), topics in held.items():
            if broker in readers or (broker, prefix) in sources:
                for topic in topics:
                    topic.outage = max(topic.outage, outage)
                    topic.waits_for_subscriber |= broker in readers

    def _add_durable_hops(
        self, ends: RouteEnds, hops: Sequence[Hop], held: Mapping[tuple[int, Tokens], Sequence[PlannedTopic]]
    ) -> None:
        for hop in hops:
            (source, rewrite), carried = hop.start, self.durable[hop.arc]
            is_mirror = bool(rewrite.add) or source not in ends.publishers
            for topic in held[source, rewrite.add]:
                carried[topic.name] = is_mirror or carried.get(topic.name, False)

    def _add_unread_topics(self) -> None:
        """Add the published topics of the entries that have no route, such as one that only has ``never``."""
        routed = {ends.requirement.topic.name for ends in self._design.routes}
        for entry in self._design.topology.topics:
            if entry.publishers and entry.name not in routed:
                ends = self._finder.ends_of(Requirement(entry, entry.publishers, (), ()))
                for broker in ends.publishers:
                    self._published_topics(ends, broker)

    def _published_topics(self, ends: RouteEnds, broker: int) -> list[PlannedTopic]:
        """Record and return the topics that the producers of a requirement write at their broker or at a standby."""
        topics = self._topics_at(ends, broker, "")
        for topic in topics:
            if broker in ends.publisher_standbys:
                topic.is_taken_over = True
            else:
                topic.is_published = True
        return topics

    def _topics_at(self, ends: RouteEnds, broker: int, prefix: str) -> list[PlannedTopic]:
        """Record and return the topics of a requirement that have a prefix at a broker."""
        use, topics = self.clusters[broker], []
        for name, (replication, is_stated) in self._replication_at(ends, broker, prefix):
            topic = use.topics.get(name)
            if topic is None:
                topic = use.topics[name] = PlannedTopic(name, ends.requirement.topic, replication)
            topic.is_ambiguous |= is_stated and topic.is_stated and replication != topic.replication
            topic.is_stated |= is_stated
            topic.replication = max(topic.replication, replication)
            # A mirror needs all the partitions of its source.
            source = name.removeprefix(prefix) if name.startswith(prefix) else ends.filter
            for entry in (self._partitioned_by(source), self._partitioned_by(name) if prefix else None):
                if entry and (topic.partitioned_by is None or (entry.partitions or 1) > topic.partitions):
                    topic.partitioned_by = entry
            if ends.requirement.subscribers:
                use.required.add((replication, ends.tolerate))
            topics.append(topic)
        return topics

    def _replication_at(self, ends: RouteEnds, broker: int, prefix: str) -> Sequence[tuple[str, _TopicReplication]]:
        """Return the name and replication of those topics. A filter has several if narrower entries differ."""
        key = self._finder.replication_key(ends)
        if (known := self._by_key.get((key, broker))) is not None:
            return [(prefixed(prefix, ends.filter), known)]
        found = []
        for store in self._finder.stores.kafka_topics(ends.requirement, broker, prefix):
            replicas = min(store.replicas, self._sizes.get(broker, store.replicas))
            replication = Replication(replicas, min(store.min_insync_replicas, replicas))
            numbers = _TopicReplication(replication, is_stated=store.is_stated or store.min_insync_replicas > 1)
            found.append((self._name(store, prefix, ends.filter), numbers))
            if key is not None:
                self._by_key[key, broker] = numbers
        return found or [(prefixed(prefix, ends.filter), _TopicReplication(UNREPLICATED, is_stated=False))]

    def _name(self, store: EntryStore, prefix: str, published: str) -> str:
        """Return the name of a store's topics with `prefix`. An entry for the mirror itself already has it."""
        numbers = self._net.topology.topic_numbers
        entry = numbers.entry(store.name) if numbers else None
        name = (store.name if entry is None else entry.filter) or published
        return name if name != published and name.startswith(prefix) else prefixed(prefix, name)

    def _plan_retentions(self) -> None:
        """Give each topic the highest retention that its links state or its entries need."""
        for broker, use in self.clusters.items():
            stated_by_link = self._stated_ages(broker)
            for topic in use.topics.values():
                stated = [age for link, age in stated_by_link.items() if self.mirrors.may_carry(link, topic.name)]
                if stated or topic.outage > KAFKA_DEFAULT_RETENTION:
                    topic.retention = max([topic.outage, *stated])

    def _stated_ages(self, broker: int) -> dict[int, Amount]:
        """Return the ``max_age`` of each link that leaves a broker and has one, by the number of the link."""
        ages = {}
        for number in self._net.outs[broker]:
            link = self._net.arcs[number].link
            backlog = self._net.topology.links[link].backlog_from(self._net.names[broker])
            if backlog is not None and (age := backlog.amount("max_age")) is not None:
                ages[link] = age
        return ages


def prefixed(prefix: str, name: str) -> str:
    """Return the filter for the mirrors of some topics."""
    expression = expression_in(name) if prefix else None
    return prefix + name if expression is None else f"/{re.escape(prefix)}(?:{expression})/"
