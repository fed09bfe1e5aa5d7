"""Holds the plan of one NATS design, and says what the user must set or change.

- `NatsPlan` builds each part on first use.
- `nats_settings` lists the parts that the keys of the design do not state, for ``You must set``.
- `nats_refusals` finds the keys that no file of nats-server can have.
- `conflicts_of` finds the stored routes that no plan can serve, which get MOM816 and no proof. For example, a consumer
  of ``sales.>`` would carry ``sales.secret`` across a link that denies it.
- `application_denials` keeps the applications from changing the planned streams. A denial always wins in NATS, and a
  wildcard matches only a whole token. So each planned stream needs its own entries, and the applications keep every
  right on streams of their own.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place
from momlint.findings.settings import Setting, SettingScope
from momlint.model.bridged.requirements import Requirement
from momlint.model.facts import settings as facts
from momlint.model.facts.images import NATS
from momlint.model.facts.settings import SYSTEM_ACCOUNT_NAME, ProductSetting
from momlint.model.topology.covering import TopicIndex, covers, overlap
from momlint.model.topology.nats_paths import Hop, forwards_all
from momlint.model.topology.resolved import Link
from momlint.plan.backlogs import limit_settings
from momlint.plan.design import (
    ASSUME_LINK,
    Design,
    Refusal,
    Server,
    broker_refusals,
    failure_refusals,
    foreign_keys,
    image_refusals,
    is_left_out,
    servers_of,
)
from momlint.plan.nats.connections import (
    DELIVERIES,
    Connection,
    Grant,
    Permissions,
    connections_of,
    deliver_prefix,
    links_from,
)
from momlint.plan.nats.streams import EarlierPlan, Limits, stream_limits
from momlint.prove.bridged.stores.streams import Reading, Stream, StreamLayout

#: The requests that change a stream or remove its messages.
_CHANGES: Final = ("UPDATE", "DELETE", "PURGE", "MSG.DELETE")
#: A new stream at another broker could store what no link carries, and a snapshot holds a whole stream.
_FURTHER_REMOTE_REQUESTS: Final = ("CREATE", "RESTORE", "SNAPSHOT", "PEER", "LEADER")

#: The first release in which a stream can copy another with several filters.
_OLDEST_RELEASE: Final = (2, 10)
_RELEASE: Final = re.compile(r"([0-9]+)\.([0-9]+)(\.[0-9]+)?")


class Cluster(NamedTuple):
    """Servers with routes to each other, or a single server. A design that writes its routes has several `brokers`."""

    name: str
    brokers: tuple[int, ...]
    servers: tuple[Server, ...]


class Supercluster(NamedTuple):
    """Clusters with gateways to each other, or a single cluster. They share one JetStream meta group."""

    clusters: tuple[Cluster, ...]
    has_jetstream: bool
    #: Its JetStream domain. Without a leaf connection, it needs none.
    domain: str
    has_leaf_connection: bool

    @property
    def has_racks(self) -> bool:
        """Return whether it places replicas by rack. Any server may lead the meta group, so all need the setting."""
        servers = (server for cluster in self.clusters for server in cluster.servers)
        return self.has_jetstream and any(server.entry and server.entry.rack for server in servers)

    @property
    def needs_system_account(self) -> bool:
        """Return whether it has gateways and leaf connections. Such a server starts only with a system account."""
        return self.has_leaf_connection and len(self.clusters) > 1


class NatsPlan:
    """What must exist for a design. Brokers are numbers in `names`. Its parts raise `TooLarge`."""

    def __init__(self, design: Design, layout: StreamLayout | None = None) -> None:
        self.design = design
        self.names = design.net.names
        self.earlier = EarlierPlan(design.earlier)
        self.layout = layout or StreamLayout(design.finder, design.routes, self.earlier.stream_names)
        self._routes = self.layout.normal

    @cached_property
    def connections(self) -> list[Connection]:
        """Return the leaf connections."""
        return connections_of(self.design.topology, self._routes.superclusters)

    @cached_property
    def denials(self) -> dict[Connection, list[str]]:
        """Return the subjects that each connection must deny, because it lies between two of their origins."""
        of_link = {number: connection for connection in self.connections for number in connection.links}
        denials: dict[Connection, dict[str, None]] = {}
        for subject, number in self.layout.denials:
            denials.setdefault(of_link[number], {})[subject] = None
        return {connection: [*subjects] for connection, subjects in denials.items()}

    @cached_property
    def domains(self) -> list[str]:
        """Return the domain of each broker. It is that of its whole supercluster."""
        members = self._routes.members
        brokers = [[self.names[broker] for broker in own] for own in members.values()]
        names = dict(zip(members, self.earlier.domain_names(brokers), strict=True))
        return [names[number] for number in self._routes.superclusters]

    @cached_property
    def permissions(self) -> Permissions:
        """Return what JetStream needs of the connections that have allow lists."""
        return Permissions(self.layout, self.connections, self.domains)

    @cached_property
    def limits(self) -> dict[Stream, Limits]:
        """Return the limits of the streams that have or need any."""
        return stream_limits(self.layout, self.design.finder)

    def system_account_of(self, supercluster: Supercluster) -> str:
        """Return the name of a system account. With another, a cluster forgets its streams, and then deletes them."""
        return str(self.earlier.domains.get(supercluster.domain, {}).get("system_account", SYSTEM_ACCOUNT_NAME))

    def is_remote(self, stream: Stream, reader: int) -> bool:
        """Return whether a broker reaches a stream only across a leaf connection."""
        return self.domains[stream.broker] != self.domains[reader]

    def placement_of(self, stream: Stream) -> str | None:
        """Return the ``placement.cluster`` of a stream, if its supercluster has several clusters."""
        has_others = len(self._routes.members[self._routes.superclusters[stream.broker]]) > 1
        return self.cluster_of[stream.broker].name if has_others else None

    @cached_property
    def cluster_of(self) -> dict[int, Cluster]:
        """Return the cluster of each broker."""
        numbers = self._routes.working.components(lambda hop: hop.mesh == "route")
        members: dict[int, list[int]] = {}
        for broker in range(len(self.design.topology.brokers)):
            members.setdefault(numbers[broker], []).append(broker)
        taken = set(self.names)
        clusters = {}
        for brokers in members.values():
            name = self.names[brokers[0]]
            # The servers `hub-eu-1` and `hub-eu-2` form the cluster `hub-eu`.
            stem = re.sub(r"[-_.][^-_.]*$|[0-9]+$", "", name)
            if len(brokers) > 1 and stem and stem not in taken:
                name = stem
                taken.add(name)
            servers = tuple(server for broker in brokers for server in servers_of(self.design, broker))
            clusters.update(dict.fromkeys(brokers, Cluster(name, tuple(brokers), servers)))
        return clusters

    @cached_property
    def superclusters(self) -> list[Supercluster]:
        """Return the superclusters, in the order of the file."""
        numbers = self._routes.superclusters
        with_streams = {numbers[stream.broker] for stream in self.layout.streams}
        with_streams.update(numbers[each] for each in self.cluster_of if self.earlier.has_jetstream(self.names[each]))
        with_leaves = {numbers[end] for connection in self.connections for end in (connection.leaf, *connection.hubs)}
        members: dict[int, list[Cluster]] = {}
        for broker, cluster in self.cluster_of.items():
            if broker == cluster.brokers[0]:
                members.setdefault(numbers[broker], []).append(cluster)
        return [
            Supercluster(
                clusters=tuple(clusters),
                has_jetstream=number in with_streams,
                domain=self.domains[clusters[0].brokers[0]],
                has_leaf_connection=number in with_leaves,
            )
            for number, clusters in members.items()
        ]


def application_denials(supercluster: Supercluster, streams: Sequence[Stream]) -> Iterator[Grant]:
    """Yield the denied subjects at the servers of a supercluster, which has the planned `streams`."""
    for stream in streams:
        yield Grant(f"The stream {stream.name}", [f"$JS.API.STREAM.{request}.{stream.name}" for request in _CHANGES])
    if streams:
        yield Grant("The replicas of streams, and the deliveries to sources", ["$JS.API.STREAM.PEER.>", DELIVERIES])
    if supercluster.has_leaf_connection:
        # A server removes its own domain from a subject before it checks the permission.
        requests = (*_CHANGES, *_FURTHER_REMOTE_REQUESTS)
        yield Grant("The streams of other domains", [f"$JS.*.API.STREAM.{request}.>" for request in requests])


class Conflict(NamedTuple):
    """A MOM816 finding, and the requirements that it leaves unchecked."""

    draft: Draft
    requirements: Sequence[Requirement]


def conflicts_of(plan: NatsPlan) -> Iterator[Conflict]:
    """Yield the conflicts of a design whose routes all deliver. Raises `TooLarge`."""
    by_origin: dict[tuple[int, str, int, str], list[Reading]] = defaultdict(list)
    for reading in plan.layout.readings:
        by_origin[reading.broker, reading.subscription, reading.stream.home, reading.only_with].append(reading)
        yield from _wider_than_link(plan, reading)
    for readings in by_origin.values():
        yield from _read_twice(plan, readings)
    yield from _denied_traffic(plan)


def _hops_from_origin(reading: Reading) -> Iterator[Hop]:
    yield from reading.hops
    for source in reading.stream.sources_of(reading.filter):
        yield from source.hops


def _wider_than_link(plan: NatsPlan, reading: Reading) -> Iterator[Conflict]:
    """Yield a conflict if a consumer would carry a subject across a link that blocks it. No filter can exclude one."""
    for hop in _hops_from_origin(reading):
        link = plan.design.topology.links[hop.link]
        if not forwards_all(link, reading.filter):
            message = phrase(
                "consumer-ignores-link",
                subject=reading.filter,
                broker=plan.names[reading.broker],
                sender=plan.names[hop.tail],
                receiver=plan.names[hop.head],
            )
            help_ = "give the subscribers there only subjects that this link allows in full"
            yield Conflict(Draft("MOM816", link.place.below("topics").key, message, help_), reading.requirements)
            return


def _read_twice(plan: NatsPlan, readings: Sequence[Reading]) -> Iterator[Conflict]:
    """Yield a conflict if two consumers of one subscriber deliver the same message."""
    if len(readings) == 1:
        return
    index = TopicIndex(dict.fromkeys(reading.filter for reading in readings), "nats")
    for reading in readings:
        if other := next((text for text in index.overlapping(reading.filter) if text != reading.filter), None):
            broker = plan.names[reading.broker]
            message = phrase("consumers-overlap", broker=broker, subject=reading.filter, other=other)
            help_ = f"let the links to `{broker}` allow all of `{reading.subscription}`, or subscribe to each subject"
            yield Conflict(
                Draft("MOM816", reading.requirements[0].topic.place.key, message, help_), reading.requirements
            )
            return


def _denied_traffic(plan: NatsPlan) -> Iterator[Conflict]:
    """Yield a conflict for each denial that blocks JetStream's own requests or deliveries."""
    links = plan.design.topology.links
    for connection in plan.connections:
        for direction, is_up in ((connection.up, True), (connection.down, False)):
            grants = plan.permissions.grants(connection, is_up=is_up) if direction.denied else ()
            needed = [subject for grant in grants for subject in grant.subjects]
            blocking = next((text for text in direction.denied if any(_blocks(text, each) for each in needed)), None)
            if blocking is None:
                continue
            entries = (entry for number in connection.links for entry in links[number].filters or ())
            place = next(entry.place for entry in entries if entry.filter == blocking)
            message = phrase("link-denies-jetstream", link=connection.name, subject=blocking)
            help_ = "remove this filter; a link that lists its `topics` passes only what its own streams need"
            requirements = [each for reading in plan.layout.readings for each in reading.requirements]
            yield Conflict(Draft("MOM816", place, message, help_), requirements)


def _blocks(denied: str, needed: str) -> bool:
    """Return whether a denial blocks a subject of JetStream. ``*.secret`` matches none of its real names."""
    return covers(denied, needed, "nats") if denied.startswith("*") else overlap(denied, needed, "nats")


def left_out_connections(plan: NatsPlan) -> list[Connection]:
    """Return the connections that another party makes."""
    links = plan.design.topology.links
    return [
        connection
        for connection in plan.connections
        if is_left_out(plan.design, links[connection.links[0]], [*_of_connection(plan, connection)])
    ]


def nats_refusals(plan: NatsPlan) -> Iterator[Refusal]:
    """Yield each key that cannot be written."""
    yield from broker_refusals(plan.design)
    yield from failure_refusals(plan.design)
    yield from image_refusals(plan.design, NATS)
    for supercluster in plan.superclusters:
        for cluster in supercluster.clusters:
            if cluster.name != cluster.servers[0].name and len(cluster.brokers) == 1:
                yield from _of_word(cluster.name, "the name of a cluster", cluster.servers[0].place.below("cluster"))
            for server in cluster.servers:
                yield from _of_server(server)
    left_out = set(left_out_connections(plan))
    written = [connection for connection in plan.connections if connection not in left_out]
    for connection in written:
        yield from _of_connection(plan, connection)
    yield from _second_hubs(plan, written)
    yield from _of_topics(plan)


def _of_word(text: str, noun: str, place: Place) -> Iterator[Refusal]:
    if not text.isprintable() or " " in text:
        yield Refusal(place, f"NATS allows no space or control character in {noun}", "use `-` or `_` in its place")


def _of_server(server: Server) -> Iterator[Refusal]:
    if server.is_external:
        return
    yield from _of_word(server.name, "the name of a server", server.place.key)
    if server.entry is not None and server.entry.rack:
        yield from _of_word(server.entry.rack, "a tag", server.place.below("rack"))
    if server.version is not None:
        release = _RELEASE.fullmatch(server.version)
        if release is None or (int(release[1]), int(release[2])) < _OLDEST_RELEASE:
            reason = "the files need a release of nats-server from 2.10 on"
            advice = f"write one such as `{NATS.release}`, or remove `version`"
            yield Refusal(server.place.below("version"), reason, advice)


def _of_connection(plan: NatsPlan, connection: Connection) -> Iterator[Refusal]:
    topology = plan.design.topology
    links = [topology.links[number] for number in connection.links]
    for link in links:
        yield from foreign_keys(plan.design, link)
        yield from _of_filters(link)
        if len(link.alternatives) > 1 or connection.leaf in dict(link.alternatives):
            reason = "only the hub of a leaf connection can have standbys"
            yield Refusal(link.place.below("alternatives").key, reason, "give standbys to one end")
    for sender in (connection.leaf, connection.hubs[0]):
        for second in [*links_from(sender, links)][1:]:
            reason = "a leaf connection has one list of subjects for each direction"
            yield Refusal(second.place, reason, "move these `topics` to the first link between the two brokers")
    if connection.has_allow_list and any(topology.brokers[hub].external for hub in connection.hubs):
        reason = "only the hub can restrict a leaf connection to some subjects, and it is external"
        yield Refusal(links[0].place.below("topics").key, reason, ASSUME_LINK)


def _of_filters(link: Link) -> Iterator[Refusal]:
    filters = link.filters or ()
    for position, entry in enumerate(filters):
        yield from _of_word(entry.filter, "a subject", entry.place)
        for key in ("strip", "add", "to"):
            if getattr(entry, key):
                reason = "a leaf connection cannot rename a subject"
                yield Refusal(entry.place.below(key).key, reason, f"remove `{key}`; {ASSUME_LINK}")
        if not entry.deny:
            continue
        overlapping = [
            number
            for number, other in enumerate(filters)
            if not other.deny and overlap(entry.filter, other.filter, "nats")
        ]
        if overlapping and overlapping[0] < position < overlapping[-1]:
            reason = "in NATS, a denial also overrides the allowed subjects above it"
            yield Refusal(entry.place, reason, "narrow this filter, and move it above those without `deny`")


def _second_hubs(plan: NatsPlan, connections: list[Connection]) -> Iterator[Refusal]:
    """Refuse a link without ``kind`` whose leaf node must dial another hub too. The proof assumes that none does."""
    dialled = Counter(connection.leaf for connection in connections)
    for connection in connections:
        link = plan.design.topology.links[connection.links[0]]
        if link.kind is None and dialled[connection.leaf] > 1:
            reason = f"`{plan.names[connection.leaf]}` would dial two hubs, and pass nothing between them"
            yield Refusal(link.place, reason, "add `kind: leaf`, and put the end that dials first")


def _of_topics(plan: NatsPlan) -> Iterator[Refusal]:
    for topic in plan.design.topology.topics:
        yield from _of_word(topic.filter, "a subject", topic.place.key)
    for ends in plan.design.routes:
        topic = ends.requirement.topic
        if topic.durable and plan.design.finder.stores.subject_of(ends.requirement) is None:
            reason = f"`{ends.requirement.label}` is `durable`, but the design gives it no stream"
            advice = "add `replicas: 1`; it needs a cluster, which may have one server, as in `hub-1: {cluster: hub}`"
            yield Refusal(topic.durable_place, reason, advice)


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


def rack_tag(server: Server) -> str:
    """Return the tag of a server in a supercluster with racks. One without a tag would get no replica."""
    return f"rack:{(server.entry and server.entry.rack) or server.name}"
