"""Describes each NATS cluster with its servers as members and its streams as stores.

The meta group is not among the stores. Without it, clients can create no stream or consumer, but streams still store
messages, elect leaders and copy from each other (confirmed on 2.9.10 and 2.15.1).
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from momlint.model.facts.stores import Cluster, ClusterMember, Location, Store, StoreSetting
from momlint.model.facts.streams import Exposure
from momlint.model.network.broker import Broker
from momlint.model.network.clusters import link_id, location_of, node_names
from momlint.model.network.network import Network
from momlint.readers.products.nats.jetstream.holders import (
    Servers,
    cluster_name,
    has_unique_tag,
    holders_of,
    is_complete,
    may_have_jetstream,
)
from momlint.readers.products.nats.jetstream.hosting import loose_folder
from momlint.readers.products.nats.jetstream.stores import replicas_of, store_of
from momlint.readers.products.nats.server import server_of

_CORE_ADVICE: Final = "store the subjects in a JetStream stream, and require them in that stream"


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
