"""Lists the parts of a NATS plan that the keys of the design do not state, for ``You must set``."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from momlint.analysers.bridged.plan.nats.permissions import deliver_prefix
from momlint.analysers.bridged.plan.nats.plan import NatsPlan, rack_tag
from momlint.analysers.bridged.storage.backlog_settings import limit_settings
from momlint.analysers.bridged.storage.stream_layout import Reading, Stream
from momlint.findings.settings import Setting, SettingScope
from momlint.model.facts import nats_settings as facts
from momlint.model.facts.settings import ProductSetting


def nats_settings(plan: NatsPlan) -> Iterator[Setting]:
    """Yield the settings of the servers, the links, the streams and their clients. Raises `TooLarge`."""
    yield from _of_servers(plan)
    yield from _of_connections(plan)
    for stream in plan.layout.streams:
        yield from _of_stream(plan, stream)
    yield from client_settings(plan)


def client_settings(plan: NatsPlan) -> Iterator[Setting]:
    """Yield the settings of the publishers and consumers. Raises `TooLarge`."""
    yield from _of_publishers(plan)
    yield from _of_consumers(plan)


def _of_servers(plan: NatsPlan) -> Iterator[Setting]:
    read_remotely: set[str] = set()
    for stream in plan.layout.streams:
        upstream = (source.stream for source in stream.sources)
        read_remotely.update(plan.domains[each.broker] for each in upstream if plan.is_remote(each, stream.broker))
    for reading in plan.layout.readings:
        if plan.is_remote(reading.stream, reading.broker):
            read_remotely.add(plan.domains[reading.stream.broker])
    for supercluster in plan.superclusters:
        names = tuple(plan.names[broker] for cluster in supercluster.clusters for broker in cluster.brokers)
        everywhere = SettingScope("broker", names)
        if supercluster.needs_system_account:
            yield from facts.ACCOUNTS.needed(everywhere, f'{{"{facts.SYSTEM_ACCOUNT_NAME}": {{}}}}')
            yield from facts.SYSTEM_ACCOUNT.needed(everywhere, f'"{facts.SYSTEM_ACCOUNT_NAME}"')
        if supercluster.has_jetstream:
            yield from facts.JETSTREAM.needed(everywhere, "enabled")
        if supercluster.domain in read_remotely:
            yield from facts.DOMAIN.needed(everywhere, supercluster.domain)
        if supercluster.has_racks:
            yield from facts.UNIQUE_TAG.needed(everywhere, "rack:")
            for server in (server for cluster in supercluster.clusters for server in cluster.servers):
                yield from facts.SERVER_TAGS.needed(SettingScope("broker", (server.name,)), rack_tag(server))


def _of_connections(plan: NatsPlan) -> Iterator[Setting]:
    for connection, subjects in plan.denials.items():
        where = SettingScope("link", (connection.name,))
        for subject in subjects:
            yield from facts.DENY_EXPORTS.needed(where, subject)
            yield from facts.DENY_IMPORTS.needed(where, subject)
    clients = (*plan.layout.consumers(), *plan.layout.writings)
    used = {connection for client in clients for connection in plan.permissions.restricted(client.hops)}
    links = plan.design.topology.links
    for connection in plan.connections:
        if connection in used or any(links[number].is_narrowed for number in connection.links):
            yield from facts.LINK_PERMISSIONS.needed(SettingScope("link", (connection.name,)), "")


def _of_stream(plan: NatsPlan, stream: Stream) -> Iterator[Setting]:
    where = SettingScope("stream", (stream.name,), (plan.names[stream.broker],))
    if (cluster := plan.placement_of(stream)) is not None:
        yield from facts.PLACEMENT.needed(where, cluster)
    if stream in plan.limits and plan.limits[stream].are_needed:
        for key, amount in plan.limits[stream].amounts.items():
            if amount:
                yield from limit_settings(where, "nats", key, amount, None)
    if not stream.sources:
        yield from facts.ORIGIN_SUBJECTS.needed(where, stream.subject)
        # The design settles the replicas, unless the cluster has too few servers for them.
        if stream.replicas != stream.entry.replicas:
            yield from facts.ORIGIN_REPLICAS.needed(where, stream.replicas)
        return
    yield from facts.SOURCE_REPLICAS.needed(where, stream.replicas)
    upstream = {source.stream for source in stream.sources}
    for source in stream.sources:
        yield from facts.SOURCE.needed(where, source.stream.name)
        is_restricted = bool(plan.permissions.restricted(source.hops))
        if is_restricted or len(stream.sources) > 1 or source.stream.filters != [source.filter]:
            setting = facts.SOURCE_FILTER if len(stream.sources) == 1 else facts.SOURCE_FILTERS
            yield from _for_stream(setting, source.stream, len(upstream)).needed(where, source.filter)
        if plan.is_remote(source.stream, stream.broker):
            yield from facts.SOURCE_API.needed(where, f"$JS.{plan.domains[source.stream.broker]}.API")
        if is_restricted:
            yield from facts.SOURCE_DELIVER.needed(where, deliver_prefix(stream))


def _for_stream(setting: ProductSetting, stream: Stream, values: int) -> ProductSetting:
    """Return the setting, qualified by the name of `stream` if there are several `values`."""
    return setting if values == 1 else setting._replace(only_with=facts.for_stream(stream.name))


def _of_publishers(plan: NatsPlan) -> Iterator[Setting]:
    stores = plan.design.finder.stores
    durable = (ends for ends in plan.design.routes if ends.requirement.topic.durable)
    if filters := {ends.filter for ends in durable if stores.subject_of(ends.requirement)}:
        yield from facts.PUBLISH.needed(SettingScope("producer", tuple(filters)), "awaited")
    for writing in plan.layout.writings:
        if (prefix := plan.permissions.inboxes.get(writing.broker)) is not None:
            where = SettingScope("producer", (writing.filter,), (plan.names[writing.broker],))
            yield from facts.INBOX_PREFIX.needed(where, prefix)


def _of_consumers(plan: NatsPlan) -> Iterator[Setting]:
    replicas: dict[str, set[int]] = defaultdict(set)
    for reading in plan.layout.readings:
        replicas[reading.subscription].add(reading.stream.replicas)
    for (broker, subscription), readings in plan.layout.by_subscriber.items():
        yield from _of_subscriber(plan, SettingScope("consumer", (subscription,), (plan.names[broker],)), readings)
    for subscription, counts in replicas.items():
        where = SettingScope("consumer", (subscription,))
        yield from facts.DURABLE_NAME.needed(where, "")
        yield from facts.ACK_POLICY.needed(where, "explicit")
        if max(counts) > 1:
            # With 0, each consumer gets the replicas of its own stream.
            yield from facts.CONSUMER_REPLICAS.needed(where, max(counts) if len(counts) == 1 else 0)


def _of_subscriber(plan: NatsPlan, where: SettingScope, readings: Sequence[Reading]) -> Iterator[Setting]:
    """Yield the consumers of one subscription at one broker."""
    broker = readings[0].broker
    if (prefix := plan.permissions.inboxes.get(broker)) is not None:
        yield from facts.INBOX_PREFIX.needed(where, prefix)
    domains = len({plan.domains[reading.stream.broker] for reading in readings})
    streams = len({reading.stream for reading in readings})
    for reading in readings:
        stream = reading.stream
        yield from facts.CONSUMER_STREAM._replace(only_with=reading.only_with).needed(where, stream.name)
        if plan.is_remote(stream, broker):
            yield from _for_stream(facts.CONSUMER_DOMAIN, stream, domains).needed(where, plan.domains[stream.broker])
        if reading.filter != reading.subscription or plan.permissions.restricted(reading.hops):
            yield from _for_stream(facts.CONSUMER_FILTER, stream, streams).needed(where, reading.filter)
