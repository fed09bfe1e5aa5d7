"""Plans the servers of each Kafka cluster, and the broker settings that they share.

Most settings are the replicas of Kafka's internal topics, such as ``offsets.topic.replication.factor``. These topics
must survive the same failures as the required ones (see `internal_topics`).
"""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Iterator
from functools import cache, partial
from typing import Final

from momlint.analysers.bridged.plan.design import Design
from momlint.analysers.bridged.plan.kafka.history import History
from momlint.analysers.bridged.plan.kafka.internal_topics import InternalTopics, Replication
from momlint.analysers.bridged.plan.kafka.records import UNREPLICATED, PlannedCluster, PlannedServer, Value
from momlint.analysers.bridged.plan.kafka.topics import ClusterUse, Inflow
from momlint.analysers.bridged.plan.servers import servers_of, without_number
from momlint.model.facts import product_settings as facts
from momlint.model.facts.designed_stores import EntryStore, store_at
from momlint.model.facts.queue_limits import OFFSETS_RETENTION
from momlint.model.facts.stores import Cluster
from momlint.model.topology.resolved import Tolerate

#: The replicas that Kafka and MirrorMaker give their own topics by default.
_USUAL_REPLICAS: Final = 3


def planned_cluster(
    design: Design, broker: int, declared: Cluster | None, use: ClusterUse, history: History
) -> PlannedCluster:
    """Return the plan of a broker. `declared` is its cluster, if the design lists the members."""
    resolved = design.topology.brokers[broker]
    if declared is None:
        servers = _chosen_servers(design, broker, use, history.servers[resolved.id])
    else:
        servers = _members(design, broker, declared)
    cluster = PlannedCluster(
        resolved.id,
        resolved.place,
        servers=servers,
        topics=use.topics,
        has_members=declared is not None,
        is_external=resolved.external,
        required=use.required,
        has_producers=use.has_producers,
        has_consumers=use.has_consumers,
        consumer_outage=use.consumer_outage,
    )
    if resolved.id in history.voters:
        _keep_voters(cluster, history.voters[resolved.id])
    if declared is not None:
        for inflow in use.inflows.values():
            _replicate_unstated_mirrors(design, declared, inflow)
    choose = _replication_chooser(design, cluster, declared, use)
    # Many operators set `min.insync.replicas` for the whole broker. It then binds the topics without their own.
    highest_minimum = max((replication.minimum for replication, _ in use.required), default=1)
    offsets = choose(Replication(_USUAL_REPLICAS, highest_minimum))
    cluster.mirror_maker_replicas = offsets.replicas
    cluster.values.append(Value(facts.KAFKA_OFFSETS.replicas, offsets.replicas))
    for topic in (facts.KAFKA_TRANSACTIONS, facts.KAFKA_SHARE_GROUPS):
        assert topic.minimum is not None
        replication = choose(Replication(_USUAL_REPLICAS, int(topic.minimum.default or 1)))
        cluster.values += Value(topic.replicas, replication.replicas), Value(topic.minimum, replication.minimum)
    if use.consumer_outage > facts.KAFKA_DEFAULT_RETENTION:
        cluster.values.append(Value(facts.KAFKA_OFFSETS_RETENTION, OFFSETS_RETENTION.text(use.consumer_outage)))
    _choose_defaults(cluster, highest_minimum=offsets.minimum if use.required else math.inf)
    cluster.values += _wildcard_values(cluster)
    return cluster


def _members(design: Design, broker: int, declared: Cluster) -> list[PlannedServer]:
    servers = []
    for server, member in zip(servers_of(design, broker), declared.members, strict=True):
        is_broker = not member.holds_nothing
        servers.append(PlannedServer(server.name, server.host, server, is_broker, member.votes, member.rack))
    return servers


def _chosen_servers(design: Design, broker: int, use: ClusterUse, earlier: Collection[str]) -> list[PlannedServer]:
    """Return one server for a cluster without members, or enough for the replicas of its topics.

    Two servers would stop with either of them, so it then gets at least three. It keeps its `earlier` hosts.
    """
    (server,) = servers_of(design, broker)
    replicas = max((topic.replication.replicas for topic in use.topics.values()), default=1)
    kept = [host for host in earlier if server.host in (host, without_number(host))]
    if server.is_external or (replicas == 1 and kept in ([], [server.host])):
        return [PlannedServer(server.name, server.host, server)]
    hosts = [f"{server.host}-{number}" for number in range(1, max(replicas, _USUAL_REPLICAS, len(kept)) + 1)]
    if server.host in kept:
        hosts[0] = server.host
    return [PlannedServer(server.name if host == server.host else host, host, server) for host in hosts]


def _keep_voters(cluster: PlannedCluster, voters: Collection[str]) -> None:
    """Let each further server join as a broker only. New controllers could outvote those that have the metadata."""
    for position, server in enumerate(cluster.servers):
        if server.is_broker and server.is_controller and server.host not in voters:
            cluster.servers[position] = server._replace(is_controller=False)
            cluster.non_voters.append(server)


def _replication_chooser(
    design: Design, cluster: PlannedCluster, declared: Cluster | None, use: ClusterUse
) -> Callable[[Replication], Replication]:
    """Return a function from the default `Replication` of an internal topic to the one that it needs here."""
    if declared is None:
        # It fails as a whole, so the numbers only have to fit. An external one is assumed to fit the defaults.
        return partial(_capped, _USUAL_REPLICAS if cluster.is_external else len(cluster.servers))
    return cache(_internal_topics(design, declared, use.required).nearest)


def _internal_topics(
    design: Design, declared: Cluster, required: Collection[tuple[Replication, Tolerate | None]]
) -> InternalTopics:
    location = declared.location
    example = store_at(declared, EntryStore("", location, 1, 1, location, location))
    return InternalTopics(design.finder, declared, example, required)


def _replicate_unstated_mirrors(design: Design, declared: Cluster, inflow: Inflow) -> None:
    """Give each mirror without stated replicas enough to survive what the other mirrors of its flow survive.

    A flow has one producer. Once the records for a stopped mirror fill its buffer, it copies no topic.
    """
    unstated = [topic for topic in inflow.mirrors.values() if not (topic.is_stated or topic.is_published)]
    if unstated:
        replication = _internal_topics(design, declared, inflow.required).nearest(UNREPLICATED)
        for topic in unstated:
            topic.replication = max(topic.replication, replication)


def _capped(brokers: int, present: Replication) -> Replication:
    replicas = min(max(present), brokers)
    return Replication(replicas, min(present.minimum, replicas))


def _choose_defaults(cluster: PlannedCluster, highest_minimum: float) -> None:
    """Set the cluster's default replication to that of its wildcard topics, if they agree.

    The default ``min.insync.replicas`` also applies to the internal topics, so it must not exceed `highest_minimum`. A
    topic without stated replicas need survive no failure in its cluster, so any default suits it.
    """
    replicated = [topic for topic in cluster.wildcards if topic.is_stated]
    for topic in replicated:
        if topic.replication != replicated[0].replication or topic.replication.minimum > highest_minimum:
            cluster.unserved_wildcard = topic
            return
    if replicated:
        cluster.defaults = replicated[0].replication


def _wildcard_values(cluster: PlannedCluster) -> Iterator[Value]:
    """Yield the broker settings for automatically created topics: replicas, minimum and retention."""
    yield Value(facts.KAFKA_DEFAULT_REPLICAS, cluster.defaults.replicas)
    yield Value(facts.KAFKA_DEFAULT_MINIMUM, cluster.defaults.minimum)
    # A lower retention would also shorten that of all other topics.
    retention = max((topic.retention or 0 for topic in cluster.wildcards), default=0)
    if retention > facts.KAFKA_DEFAULT_RETENTION:
        yield Value(facts.KAFKA_BROKER_RETENTION, facts.retention_ms(retention))
