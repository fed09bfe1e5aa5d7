"""Finds the topics that each cluster of a design needs, with their replicas, their retention and their config.

A design states the replicas of a topic where it is published. Its routes also need the mirrors of that topic, and the
topic itself wherever its producers go after a failover. `TopicUses` collects these.

A topic keeps a ``retention.ms`` until something replaces it. So `planned_retentions` gives one to every topic that has
ever had a derived one. What an earlier ``config`` has set is among the `removed_keys` instead.

The plan does not create the topics of wildcards or of MirrorMaker. Kafka and MirrorMaker apply their settings only to a
new topic, so after a change the job must raise the `existing_topics`.
"""

from __future__ import annotations

import math
import re
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from typing import Final, Literal, NamedTuple, TypeAlias

from momlint.base.regex import expression_in
from momlint.base.regex.globs import enclosing_glob
from momlint.findings import Draft
from momlint.model.bridged.filters import Tokens
from momlint.model.bridged.requirements import MirroredNames, Requirement
from momlint.model.facts import settings as facts
from momlint.model.facts.amounts import seconds_of
from momlint.model.facts.backlogs import Amount, Backlog
from momlint.model.facts.designed_stores import EntryStore
from momlint.model.facts.kafka_topics import RETENTION, seconds_in
from momlint.model.facts.settings import KAFKA_DEFAULT_RETENTION
from momlint.model.facts.syntaxes import HEARTBEATS
from momlint.model.topology.covering import as_expression, covers, is_filter
from momlint.model.topology.partitions import StatedPartitions
from momlint.model.topology.tolerated import Tolerate
from momlint.model.written_files import Values
from momlint.plan.design import Design, Hop, hops_of, is_left_out
from momlint.plan.kafka.configs import ConfigPlanner, Held, RoutedTopic
from momlint.plan.kafka.records import UNREPLICATED, History, PlannedCluster, PlannedFlow, PlannedTopic, Replication
from momlint.prove.bridged.durability.backlogs import subscriber_backlogs
from momlint.prove.bridged.stores.routes import RouteEnds

#: The name of a cluster, and that of a topic there.
TopicKey: TypeAlias = tuple[str, str]
DEFAULT_MILLISECONDS: Final = int(facts.retention_ms(facts.KAFKA_DEFAULT_RETENTION))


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
        self._configs = design.topology.topic_configs
        self._history = History(design.earlier)
        #: The sources of each named topic, and the name under which its records are published. Only configs need them.
        self._sources: dict[Held, set[Held]] = defaultdict(set)
        self._published: dict[Held, str] = {}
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
        self._planner = self._plan_configs()

    def config_faults(self) -> Iterator[Draft]:
        """Yield the values of ``config`` that contradict a link, or another source of a topic."""
        return iter(()) if self._planner is None else self._planner.faults()

    def _add_route(self, ends: RouteEnds, hops: Sequence[Hop]) -> None:
        # The route's topics, by their broker and their prefix.
        held: dict[tuple[int, Tokens], list[PlannedTopic]] = {}
        for broker in ends.publishers:
            self.clusters[broker].has_producers = True
            held[broker, ()] = self._published_topics(ends, broker)
        if self._configs is not None:
            self._add_sources(ends, hops)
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

    def _add_sources(self, ends: RouteEnds, hops: Sequence[Hop]) -> None:
        assert self._configs is not None
        for hop in hops:
            (source, before), (target, after) = (
                (broker, self._net.language.text(name.add)) for broker, name in hop[1:]
            )
            for name in self._configs.named(ends.filter, after):
                self._sources[target, after + name].add((source, before + name))
                self._published[target, after + name] = name
        if not ends.publisher_standbys:
            return
        for home in ends.requirement.publishers:
            for standby in self._finder.standbys([home], "publishers", ends.tolerate):
                if standby in ends.publisher_standbys:
                    for name in self._configs.named(ends.filter):
                        self._sources[standby, name].add((home, name))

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
        for name, (replication, is_stated) in self._with_configured(ends, broker, prefix):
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

    def _with_configured(self, ends: RouteEnds, broker: int, prefix: str) -> Sequence[tuple[str, _TopicReplication]]:
        """Add to `_replication_at` the topics of a wildcard that have a config, or that an earlier run gave one."""
        found = self._replication_at(ends, broker, prefix)
        earlier = self._history.configured.get(self._net.names[broker], ())
        if not ((self._configs or earlier) and is_filter(ends.filter, "kafka")):
            return found
        names = [prefix + name for name in self._configs.named(ends.filter, prefix)] if self._configs else []
        names += (name for name in earlier if self._was_in(name, ends.filter, prefix))
        named = dict.fromkeys(names, found[0][1])
        for text, numbers in found:  # The narrower ones come later.
            named.update((name, numbers) for name in names if covers(text, name, "kafka"))
        known = {text for text, _ in found}
        return [*found, *((name, numbers) for name, numbers in named.items() if name not in known)]

    def _was_in(self, name: str, text: str, prefix: str) -> bool:
        """Return whether an earlier topic is one of a filter under a prefix, and no mirror from a further link."""
        published = name.removeprefix(prefix)
        is_further = any(published.startswith(f"{cluster}.") for cluster in self._net.names)
        return name.startswith(prefix) and covers(text, published, "kafka") and not is_further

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
            by_link = self._backlogs(broker)
            for topic in use.topics.values():
                stated = [backlog.amount("max_age") or 0 for backlog in self._carrying(by_link, topic)]
                if stated or topic.outage > KAFKA_DEFAULT_RETENTION:
                    topic.retention = max([topic.outage, *stated])

    def _plan_configs(self) -> ConfigPlanner | None:
        """Give each named topic its config, whose retention replaces the derived one."""
        if self._configs is None:
            return None
        routed = {}
        for broker, use in self.clusters.items():
            by_link = self._backlogs(broker)
            for name, topic in use.topics.items():
                if not topic.is_wildcard:
                    held = broker, name
                    sources, published = self._sources.get(held, ()), self._published.get(held, name)
                    routed[held] = RoutedTopic(topic, published, sources, self._carrying(by_link, topic))
        planner = ConfigPlanner(self._configs, routed, self._net.names)
        for held, (topic, *_) in routed.items():
            topic.config = planner.config_of(held)
            if RETENTION in topic.config:
                topic.retention = seconds_in(topic.config[RETENTION].text)
                topic.is_retention_raised = planner.is_raised(held)
        return planner

    def _carrying(self, by_link: Mapping[int, Backlog], topic: PlannedTopic) -> list[Backlog]:
        return [backlog for link, backlog in by_link.items() if self.mirrors.may_carry(link, topic.name)]

    def _backlogs(self, broker: int) -> dict[int, Backlog]:
        """Return the backlog of each link that leaves a broker and states ``max_age``, by the number of the link."""
        backlogs = {}
        for number in self._net.outs[broker]:
            link = self._net.arcs[number].link
            backlog = self._net.topology.links[link].backlog_from(self._net.names[broker])
            if backlog is not None and backlog.max_age is not None:
                backlogs[link] = backlog
        return backlogs


class Needs(NamedTuple):
    """The least numbers of some topics. An empty retention leaves theirs."""

    replicas: int
    partitions: int = 1
    retention_ms: str = ""
    #: Whether they need the ``min.insync.replicas`` of the brokers. An earlier design may have given one its own.
    takes_default_minimum: bool = False


def existing_topics(clusters: Iterable[PlannedCluster], flows: Iterable[PlannedFlow]) -> dict[str, dict[Needs, str]]:
    """Return, by the name of each cluster, a regular expression for the topics with the same needs."""
    expressions: dict[str, dict[Needs, list[str]]] = defaultdict(lambda: defaultdict(list))
    for cluster in clusters:
        for topic in cluster.wildcards:
            expressions[cluster.name][_of_wildcard(cluster, topic)].append(_expression(topic.name))
    for flow in flows:
        for cluster, replicas, expression in _of_flow(flow):
            expressions[cluster.name][Needs(replicas)].append(expression)
    joined: dict[str, dict[Needs, str]] = defaultdict(dict)
    for name, by_needs in expressions.items():
        joined[name] = {needs: "|".join(dict.fromkeys(each)) for needs, each in by_needs.items() if needs != Needs(1)}
    return joined


def _of_wildcard(cluster: PlannedCluster, topic: PlannedTopic) -> Needs:
    # A flow gives a mirror the partitions of its source.
    partitions = topic.partitions if topic.is_published or topic.is_taken_over else 1
    retention = max(topic.retention or 0, topic.outage)
    return Needs(
        topic.replication.replicas,
        partitions,
        facts.retention_ms(retention) if retention else "",
        takes_default_minimum=topic.is_stated and len(cluster.brokers) > 1,
    )


def _of_flow(flow: PlannedFlow) -> Iterator[tuple[PlannedCluster, int, str]]:
    """Yield the cluster, the replicas and an expression for each group of topics that a flow creates."""
    source, target = flow.source, flow.target
    yield source, source.mirror_maker_replicas, as_expression(flow.offset_syncs_topic)
    for name in (*flow.worker_topics, f"{flow.config_topics_prefix}*", flow.checkpoints_topic, HEARTBEATS):
        yield target, target.mirror_maker_replicas, as_expression(name)
    # A flow has one producer, so any stopped mirror can block it.
    replicas = flow.mirror_replicas
    yield target, replicas, as_expression(f"{source.name}.*")
    if flow.keeps_names:
        for text in [each.written for each in flow.allowed] or ["*"]:
            yield target, replicas, _expression(text)


def _expression(text: str) -> str:
    """Return an alternative of a longer expression. ``kafka-topics`` splits one at each comma, and drops spaces."""
    expression = as_expression(text)
    if "," in expression or not expression.isascii() or len(expression.split()) > 1:
        return as_expression(enclosing_glob(expression))
    return f"(?:{expression})" if "(?" in expression else expression


class Retention(NamedTuple):
    """A value of ``retention.ms``. It comes from the brokers, the design, the source of a flow or an earlier run."""

    milliseconds: int
    origin: Literal["brokers", "design", "flow", "earlier"]

    @property
    def is_written(self) -> bool:
        """Return whether the job sets it."""
        return self.origin in ("design", "earlier")


def duration(milliseconds: int) -> float:
    """Return a retention, in time or in bytes, as a number that can be compared. Kafka takes -1 for no limit."""
    return math.inf if milliseconds < 0 else milliseconds


def default_retention(cluster: PlannedCluster) -> int:
    """Return the milliseconds of the topics without a retention of their own."""
    stated = (value for setting, value in cluster.values if setting is facts.KAFKA_BROKER_RETENTION)
    return int(next(stated, DEFAULT_MILLISECONDS))


def planned_retentions(
    clusters: Sequence[PlannedCluster], flows: Sequence[PlannedFlow], mirrors: MirroredNames, history: History
) -> dict[TopicKey, Retention]:
    """Return the retention of each topic and wildcard."""
    own: dict[TopicKey, Retention] = {}
    for cluster in clusters:
        default = default_retention(cluster)
        for name, topic in cluster.topics.items():
            if topic.is_wildcard:
                own[cluster.name, name] = Retention(default, "brokers")
            elif topic.retention is not None:
                own[cluster.name, name] = Retention(int(facts.retention_ms(topic.retention)), "design")
            else:
                own[cluster.name, name] = _unstated(default, history.topics[cluster.name].get(name))
    sources: dict[TopicKey, list[TopicKey]] = defaultdict(list)
    for flow in flows:
        if all(setting is not facts.MIRROR_SYNC_CONFIGS for setting, _ in flow.values):
            for name in flow.target.topics:
                source = name.removeprefix(flow.prefix)
                is_mirror = name.startswith(flow.prefix) and source in flow.source.topics
                if is_mirror and any(mirrors.may_carry(link, source) for link in flow.link_numbers):
                    sources[flow.target.name, name].append((flow.source.name, source))
    return with_copied_retentions(own, sources)


def removed_keys(topic: PlannedTopic, retention: Retention, earlier: Values | None) -> list[str]:
    """Return the settings that any earlier run has given a topic from ``config``, and that it must no longer have."""
    if earlier is None:
        return []
    # The job or a flow replaces any other retention. Without it, the default could delete records meanwhile.
    kept = {*topic.config, *(() if retention.origin == "brokers" else [RETENTION])}
    return sorted({*earlier.get("config", ()), *earlier.get("removed", ())} - kept)


def with_copied_retentions(
    own: Mapping[TopicKey, Retention], sources: Mapping[TopicKey, Sequence[TopicKey]]
) -> dict[TopicKey, Retention]:
    """Give each mirror the shortest retention that a flow copies to it from one of its `sources`."""
    retentions = dict(own)
    for _ in sources:  # Each round follows one more flow.
        copied = {}
        for mirror, of_mirror in sources.items():
            stated = [retentions[each].milliseconds for each in of_mirror if retentions[each].origin != "brokers"]
            if stated and own[mirror].origin != "design":
                copied[mirror] = Retention(min(stated, key=duration), "flow")
        if copied.items() <= retentions.items():
            break
        retentions |= copied
    return retentions


def _unstated(default: int, earlier: Values | None) -> Retention:
    """Return the retention of a topic for which the design states none. Only the design's own edit shortens it."""
    if earlier is None or earlier["retention_from"] == "brokers" or RETENTION in earlier.get("config", ()):
        return Retention(default, "brokers")
    if earlier["retention_from"] == "design":
        return Retention(default, "earlier")
    return Retention(max(default, earlier["retention"], key=duration), "earlier")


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


def prefixed(prefix: str, name: str) -> str:
    """Return the filter for the mirrors of some topics."""
    expression = expression_in(name) if prefix else None
    return prefix + name if expression is None else f"/{re.escape(prefix)}(?:{expression})/"
