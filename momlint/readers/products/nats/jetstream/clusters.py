"""Describes each NATS cluster with its servers as members and its streams as stores.

`holders_of` finds the servers that may hold the copies of a stream. Its rules follow ``selectPeerGroup`` in the server.

The meta group is not among the stores. Without it, clients can create no stream or consumer, but streams still store
messages, elect leaders and copy from each other (confirmed on 2.9.10 and 2.15.1).

A restart counts as safe if another server has a replica. On 2.9.10, a stream with two replicas can still lose its
messages in rare cases, when one server returns without its folder. The placement ignores memory and disk limits.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, Literal, NamedTuple, TypeAlias

from momlint.model.facts.stores import Cluster, ClusterMember, Location, Racks, Store, StoreSetting, majority
from momlint.model.facts.streams import Exposure
from momlint.model.network.broker import Broker
from momlint.model.network.clusters import link_id, location_of, node_names
from momlint.model.network.network import Network
from momlint.model.network.peers import Peers
from momlint.readers.products.nats.jetstream.hosting import loose_folder
from momlint.readers.products.nats.jetstream.limits import acknowledgement_of, count_of, limits_of
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.nats.streams import MAX_REPLICAS, Stream
from momlint.readers.products.nats.syntax import block_of, known_text, text_of, tokens_of
from momlint.source.placeholders import unknown_names

_CORE_ADVICE: Final = "store the subjects in a JetStream stream, and require them in that stream"

_REPLICAS_ADVICE: Final = "set the stream's replicas to {count}, which `nats stream edit` can do in place"
_PLACEMENT_ADVICE: Final = "change the stream's placement, or the tags of the servers"
_TAG_ADVICE: Final = "give the servers that fail together one value of the `unique_tag`"
_STORAGE_ADVICE: Final = "use `file` storage"
_STORAGE_MIGRATION: Final = (
    "a stream's storage cannot change, so create a new stream and copy the messages with a source"
)
_PERSIST_ADVICE: Final = "remove the `async` persist mode"
_PERSIST_MIGRATION: Final = "the mode cannot change, so create a new stream and copy the messages with a source"
#: The ``nats`` tool accepts the first letter too.
_MEDIA: Final[dict[str, Literal["disk", "memory"]]] = {"file": "disk", "f": "disk", "memory": "memory", "m": "memory"}

#: The servers of one cluster.
Servers: TypeAlias = Sequence[Broker]
#: A server with this tag gets no streams.
_EXCLUDED: Final = "!jetstream"


def describe(brokers: Sequence[Broker], network: Network) -> Iterator[Cluster]:
    """Yield a cluster for each set of servers that routes join."""
    clusters: dict[str, list[Broker]] = defaultdict(list)
    for broker in brokers:
        clusters[server_of(broker).membership.cluster].append(broker)
    stores = _stores(clusters, network)
    sizes = Counter(server_of(servers[0]).membership.system for servers in clusters.values())
    stream_nodes = {store.node for cluster_stores in stores.values() for store in cluster_stores}
    uses = Counter([*map(cluster_name, clusters.values()), *network.peers.names.values()])
    for id_, servers in clusters.items():
        first, name = servers[0], cluster_name(servers)
        location = location_of(first, server_of(first).cluster_at or first.nodes[0].at)
        accounts = (node for broker in servers for node in node_names(network, broker) if node not in stream_nodes)
        is_placed = any(store.holders for store in stores[id_])
        # Otherwise the worst placement stops every stream no later than the meta group.
        may_lose_meta_group = is_placed or sizes[server_of(first).membership.system] > 1
        is_silent = any("cluster" in server_of(broker).unadvertised for broker in servers)
        yield Cluster(
            name if len(servers) > 1 and name and uses[name] == 1 else network.peers.name_of(first),
            location,
            (*accounts, *(store.node for store in stores[id_])),
            tuple(_member(broker, network) for broker in servers),
            tuple(stores[id_]),
            subscriber_store=_subscriptions(location),
            undeclared_store=_undeclared_stream(servers, location),
            is_size_known=is_complete(servers),
            server_noun="server",
            has_shared_address=_has_shared_address(servers),
            assumes=("existing-consumers",) if may_lose_meta_group else (),
            advertises_to="" if is_silent else "nats",
        )


def _stores(clusters: Mapping[str, Servers], network: Network) -> dict[str, list[Store]]:
    """Return the streams by the cluster that holds them. In a supercluster, another one may have created them."""
    stores: dict[str, list[Store]] = defaultdict(list)
    creators = [broker for servers in clusters.values() for broker in servers if _has_nodes(broker)]
    if not creators:
        return stores
    systems: dict[str, list[Servers]] = defaultdict(list)
    for servers in clusters.values():
        systems[server_of(servers[0]).membership.system].append(servers)
    links: dict[str, list[str]] = defaultdict(list)
    for link in (link for broker in creators for link in network.links[broker.id]):
        for end in {link.tail, link.head}:
            links[end].append(link_id(network, link.owner, link.route))
    for broker in creators:
        membership = server_of(broker).membership
        own_cluster = clusters[membership.cluster]
        for key, stream in membership.streams.items():
            holders = holders_of(stream, replicas_of(stream) or 1, own_cluster, systems[membership.system])
            node = network.peers.name(broker.id, key)
            store = store_of(stream, holders, network.peers)
            facts = membership.stream_facts[key]
            facts = facts._replace(exposures=tuple(_over_present_links(each, network) for each in facts.exposures))
            store = store._replace(node=node, links=tuple(links[node]), stream=facts)
            stores[server_of(holders.cluster[0] if holders else broker).membership.cluster].append(store)
        for key, consumer in membership.consumers.items():
            node, location = network.peers.name(broker.id, key), location_of(broker, broker.nodes[0].at)
            # Its clients can use any server of the cluster.
            store = Store(consumer.filter, "consumer", location, node, copies=len(own_cluster), holds_nothing=True)
            stores[membership.cluster].append(store._replace(consumer=consumer))
    return stores


def _over_present_links(exposure: Exposure, network: Network) -> Exposure:
    """Drop the nodes behind a link that the network lacks. One check assumes that unknown permissions block all."""
    blocked = {
        node
        for node, broker, route_id in exposure.doubts
        if all(route.id != route_id for route in network.brokers[broker].routes)
    }
    return exposure._replace(nodes=tuple(entry for entry in exposure.nodes if entry[0] not in blocked))


def _has_nodes(broker: Broker) -> bool:
    membership = server_of(broker).membership
    return bool(membership.streams or membership.consumers)


def _member(broker: Broker, network: Network) -> ClusterMember:
    name, server = network.peers.name_of(broker), server_of(broker)
    member = ClusterMember(
        name,
        location_of(broker, broker.nodes[0].at),
        name,
        holds_nothing=not may_have_jetstream(broker),
        runner=broker.id,
        release=server.version.numbers,
        has_unique_tag=has_unique_tag(broker),
    )
    if server.hosting is not None:
        return member._replace(data=server.hosting.data, changing_name=server.hosting.changing_name)
    return member._replace(data=loose_folder(broker)) if server.has_jetstream else member


def _subscriptions(location: Location) -> Store:
    """Describe where core NATS keeps the messages of a subscriber: in the buffer of its connection."""
    return Store("", "subscription", location, medium="memory", medium_setting=StoreSetting(location, _CORE_ADVICE))


def _undeclared_stream(servers: Servers, location: Location) -> Store | None:
    """Describe a stream that an application creates. Only a single server shows how many copies it has."""
    server = server_of(servers[0])
    is_alone = len(servers) == 1 and is_complete(servers) and not (server.gateway_at or server.system_hubs)
    return Store("", "stream", location) if is_alone and server.has_jetstream else None


def _has_shared_address(servers: Servers) -> bool:
    """Return whether the servers are the replicas of one workload, and one address leads to all of them."""
    hostings = [hosting for broker in servers if (hosting := server_of(broker).hosting)]
    is_one_workload = len(hostings) == len(servers) and len({hosting.workload for hosting in hostings}) == 1
    return is_one_workload and any(hosting.has_shared_address for hosting in hostings)


def replicas_of(stream: Stream) -> int | None:
    """Return the number of copies that a stream asks for, or None if it is unknown. Zero stands for one."""
    if stream.replicas is None:
        return 1 if stream.has_defaults else None
    count = count_of(stream.replicas.value)
    return None if count is None else max(count, 1)


def store_of(stream: Stream, holders: Holders | None, peers: Peers) -> Store:
    """Describe a stream, without its node and links. `holders` is None if the stream's cluster is unknown."""
    store = Store(
        stream.name.value,
        "stream",
        stream.name.location,
        copies=None,
        needs=None,
        copies_setting=StoreSetting((stream.replicas or stream.name).location, _REPLICAS_ADVICE),
        is_majority=True,
        medium=_medium(stream),
        medium_setting=StoreSetting((stream.storage or stream.name).location, _STORAGE_ADVICE, _STORAGE_MIGRATION),
        max_copies=MAX_REPLICAS,
        limits=limits_of(stream),
        acknowledged=acknowledgement_of(stream),
    )
    if holders is None:
        return store
    if store.medium != "memory":
        store = store._replace(save_interval=_save_interval(stream, holders.servers))
    copies, servers = replicas_of(stream), holders.servers
    if copies is not None:
        store = store._replace(copies=copies, needs=majority(copies))
    is_restricted = holders.capacity < sum(map(may_have_jetstream, holders.cluster))
    if copies is not None and copies > holders.capacity:
        if not stream.doubts and not any(server_of(broker).launch.is_scripted for broker in holders.cluster):
            store = store._replace(requested_copies=copies, copies=0 if is_complete(holders.cluster) else copies)
        if is_restricted:
            at = next(iter(stream.tags), stream.cluster) or stream.replicas or stream.name
            store = store._replace(copies_setting=StoreSetting(at.location, _PLACEMENT_ADVICE))
            servers = [zone[0] for zone in holders.zones] or servers
    elif any(zone[1:] for zone in holders.zones):
        store = store._replace(zones=tuple(tuple(map(peers.name_of, zone)) for zone in holders.zones))
    elif holders.has_unknown_zones:
        store = store._replace(racks=Racks(StoreSetting(store.location, _TAG_ADVICE), is_known=False))
    return store._replace(holders=tuple(map(peers.name_of, servers))) if is_restricted else store


def _medium(stream: Stream) -> Literal["disk", "memory"] | None:
    if stream.storage is None:
        return "disk" if stream.has_defaults else None
    return _MEDIA.get(stream.storage.value.lower())


def _save_interval(stream: Stream, servers: Servers) -> StoreSetting | None:
    """Return the setting under which a server acknowledges a message that is not yet on its disk."""
    if stream.persist_mode is not None and stream.persist_mode.value.lower() == "async":
        return StoreSetting(stream.persist_mode.location, _PERSIST_ADVICE, _PERSIST_MIGRATION)
    for broker in servers:
        server = server_of(broker)
        entry = block_of(server.settings, "jetstream").get("sync", "sync_interval")
        interval = text_of(entry)
        if interval is None or interval.text.lower() != "always":
            setting = entry or server.settings.get("jetstream")
            advice = "to survive a power loss too, set `sync_interval: always`, which slows down publishers"
            upgrade = "" if server.version.at_least(2, 10) else "this needs nats-server 2.10"
            return StoreSetting(location_of(broker, setting.key_at if setting else broker.nodes[0].at), advice, upgrade)
    return None


class Holders(NamedTuple):
    """The `servers` of `cluster` that may hold a copy. If ``unique_tag`` applies, `zones` groups them by its value."""

    cluster: Servers
    servers: Servers
    zones: Sequence[Servers] = ()
    #: Whether ``unique_tag`` may apply, but a tag is unknown.
    has_unknown_zones: bool = False

    @property
    def capacity(self) -> int:
        """Return the most copies that fit."""
        return len(self.zones or self.servers)


def holders_of(stream: Stream, copies: int, own: Servers, system: Sequence[Servers]) -> Holders | None:
    """Place a stream that is created in the cluster `own`. Return None if its cluster is unknown.

    `system` lists all clusters of the JetStream system.
    """
    server = server_of(own[0])
    if len(system) == len(own) == 1 and not (server.cluster_at or server.gateway_at):
        return Holders(own, own)  # A server without a cluster ignores the placement.
    is_open = any(map(_may_have_other_clusters, own))
    if stream.cluster is not None:
        named = [servers for servers in system if cluster_name(servers) == stream.cluster.value]
        if named:
            return _within(named[0], stream)
        if is_open or len(system) > 1:
            return None
        is_wrong = cluster_name(own) and not unknown_names(stream.cluster.value)
        return Holders(own, ()) if is_wrong else _within(own, stream)
    own_holders = _within(own, stream)
    if (
        own_holders.capacity >= copies
        or not is_complete(own)
        or not any(server_of(broker).gateway_at for broker in own)
    ):
        return own_holders
    # The server then tries the other clusters of its supercluster, in the order of their round-trip times.
    fitting = [holders for servers in system if (holders := _within(servers, stream)).capacity >= copies]
    return fitting[0] if len(fitting) == 1 else None


def cluster_name(servers: Servers) -> str:
    """Return the name that the servers give their cluster, or an empty string."""
    names = (server.cluster or server.gateway for server in map(server_of, servers))
    return next((name.text for name in names if name), "")


def is_complete(servers: Servers) -> bool:
    """Return whether a cluster certainly has no other servers."""
    first = server_of(servers[0])
    if len(servers) == 1 and first.has_jetstream and first.cluster_at and first.routes and not first.gateways:
        return False  # JetStream does not start on a lone server with routes, so the others connect from elsewhere.
    return all(
        broker.replicas == 1 and is_read(broker) and not server_of(broker).membership.has_external_route
        for broker in servers
    )


def is_read(broker: Broker) -> bool:
    """Return whether a setting that a server's files lack is certainly absent."""
    return broker.ports_known and not server_of(broker).settings.partial


def may_have_jetstream(broker: Broker) -> bool:
    """Return false only for a server that certainly runs no JetStream."""
    return server_of(broker).has_jetstream or not is_read(broker)


def has_unique_tag(broker: Broker) -> bool:
    """Return whether a server has ``unique_tag``, and a tag with that prefix."""
    prefix = _unique_prefix(broker)
    return bool(prefix) and any(tag.startswith(prefix) for tag in _tags(broker) or ())


def _may_have_other_clusters(broker: Broker) -> bool:
    server = server_of(broker)
    return bool(server.gateway_at or server.system_hubs or "leafnodes" in server.ports) or not is_read(broker)


def _within(cluster: Servers, stream: Stream) -> Holders:
    """Select the servers of a cluster by their tags. An unknown tag excludes no server."""
    required_tags = [tag.value.strip().lower() for tag in stream.tags if not unknown_names(tag.value)]
    tags = {broker.id: _tags(broker) for broker in cluster}
    servers = [
        broker for broker in cluster if may_have_jetstream(broker) and _matches(broker, tags[broker.id], required_tags)
    ]
    # The leader of the meta group applies its own `unique_tag`, and any server may be the leader.
    prefixes = {_unique_prefix(broker) for broker in cluster if may_have_jetstream(broker)}
    prefix = prefixes.pop() if len(prefixes) == 1 else ""
    is_known = len(required_tags) == len(stream.tags) and all(tags[broker.id] is not None for broker in servers)
    if not prefix or any(tag.startswith(prefix) for tag in required_tags):
        return Holders(cluster, servers)
    if not is_known:
        return Holders(cluster, servers, has_unknown_zones=True)
    zones: dict[str, list[Broker]] = {}
    for broker in servers:
        if zone := next((tag for tag in tags[broker.id] or () if tag.startswith(prefix)), None):
            zones.setdefault(zone, []).append(broker)
    return Holders(cluster, [broker for zone in zones.values() for broker in zone], [*zones.values()])


def _tags(broker: Broker) -> list[str] | None:
    """Return the tags of a server, or None if one of them is unknown."""
    tags = [tag.text for tag in tokens_of(server_of(broker).settings.get("server_tags"))]
    return [tag.strip().lower() for tag in tags] if is_read(broker) and not any(map(unknown_names, tags)) else None


def _matches(broker: Broker, tags: Sequence[str] | None, required_tags: Sequence[str]) -> bool:
    if tags is None:
        return True
    has_negation = server_of(broker).version.at_least(2, 12)
    return _EXCLUDED not in tags and all(
        tag[1:] not in tags if has_negation and tag.startswith("!") else tag in tags for tag in required_tags
    )


def _unique_prefix(broker: Broker) -> str:
    prefix = known_text(block_of(server_of(broker).settings, "jetstream").get("unique_tag"))
    return prefix.text.strip().lower() if prefix else ""
