"""Resolves the addresses that lead to the servers of shared clusters, such as Kafka's.

A *mirror* is a replicator such as MirrorMaker. A server's *coordinators* (`seeds`) are the addresses through which it
joins its cluster. A *slot* is the path of a project or standalone file.

A server has no links of its own. A project that has only servers therefore joins no deployments: each deployment
borrows the clusters that its mirrors use. A project that also has links joins the mirrors that dial its servers.

Two addresses may lead to the same cluster. For example, one mirror may use the external host name of a Kubernetes
Service, and another its internal name. The external name then gets the internal one as an *alias*.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import TypeVar

from momlint.base.hosts import NODE_PORTS, is_loopback, server_name
from momlint.model.network.addresses import Address, read_address
from momlint.model.network.applications import client_id_of, link_sessions
from momlint.model.network.broker import Broker
from momlint.model.network.locations import TOP
from momlint.model.network.peers import EXTERNAL, PeerKey, Resolution
from momlint.readers.inputs.addresses.claims import Claims
from momlint.readers.inputs.addresses.endpoints import BrokerEndpoint, runs_in_container
from momlint.readers.inputs.addresses.resolving import AddressIndex
from momlint.readers.inputs.addresses.searching import ids_of, run_together
from momlint.readers.inputs.reading.outlines import BrokerOutline

ClusterPeers = Mapping[BrokerEndpoint, Mapping[PeerKey, Resolution]]

B = TypeVar("B", Broker, BrokerOutline)

_MAX_ALIASES = 8


def resolve_clusters(
    servers: Sequence[BrokerEndpoint], others: Sequence[BrokerEndpoint], *, pipelines: bool = False
) -> ClusterPeers:
    """Resolve the coordinators of each server, and the bootstrap servers of each mirror among the `others`.

    With `pipelines`, also resolve the bootstrap servers of the pipelines among them.
    """
    if not servers:
        return {}
    # The host alone identifies a cluster, whichever of its ports the address has.
    index = AddressIndex([replace(server, broker=replace(server.broker, ports_known=False)) for server in servers])
    by_id = {server.broker.id: server for server in servers}
    peers = {}
    users = (other for other in others if other.broker.shares_nodes or (pipelines and other.broker.clusters))
    for source in (*servers, *users):
        # The address of a pod's session can be ambiguous or lost, so it counts in the form in which it is written.
        written = source.broker.clusters if source.broker.shares_nodes and source.namespaces else ()
        addresses = (*_addresses(source), *written)
        resolutions = index.peers(replace(source, broker=replace(source.broker, addresses=addresses, clusters=())))
        sessions = {(source.broker.id, address.host, address.port) for address in written}
        peers[source] = {
            key: resolution
            for key, resolution in resolutions.items()
            if resolution.kind in ("service", "private")
            or (resolution.kind == "found" and _is_near(source, by_id[resolution.targets[0]], key[1]))
            or (key in sessions and _spans_clusters(resolution, by_id))
        }
        if written and source.packaged:
            peers[source].update(_namesakes(source, resolutions, servers))
    exact = AddressIndex(servers)
    for mirror in others:
        if mirror.broker.shares_nodes and not runs_in_container(mirror):
            peers[mirror].update(session_peers(mirror, exact, by_id))
    return peers


def _spans_clusters(resolution: Resolution, servers: Mapping[str, BrokerEndpoint]) -> bool:
    """Return whether an address may lead to the pods of several projects."""
    targets = [servers[target] for target in resolution.targets] if resolution.kind == "ambiguous" else []
    return len({target.slot for target in targets}) > 1 and all(target.namespaces for target in targets)


def _namesakes(
    mirror: BrokerEndpoint, resolutions: Mapping[PeerKey, Resolution], servers: Sequence[BrokerEndpoint]
) -> Iterator[tuple[PeerKey, Resolution]]:
    """Yield a guess for a mirror's outside address if its alias is the name of a cluster in Kubernetes.

    The address may be an external listener of that cluster. A requirement that uses the name could mean either.
    """
    assert mirror.packaged is not None
    reached = {target for found in resolutions.values() if found.kind == "found" for target in found.targets}
    unused = [server for server in servers if server.namespaces and server.broker.id not in reached]
    for own in link_sessions(mirror.packaged):
        addresses = [connection.address for connection in own.session.connections if connection.address]
        keys = [(mirror.broker.id, address.host, address.port) for address in addresses]
        # A cluster-local name that leads nowhere is a fault of its own.
        is_outside = all("." in each.host and ".svc" not in each.host and not each.unknown for each in addresses)
        if keys and is_outside and all(resolutions.get(key, EXTERNAL).kind in ("external", "similar") for key in keys):
            named = (server for server in unused if server.name == own.node and run_together(mirror, server))
            if targets := ids_of(named):
                yield keys[0], Resolution("similar", targets)


def session_peers(
    mirror: BrokerEndpoint, index: AddressIndex, servers: Mapping[str, BrokerEndpoint]
) -> Iterator[tuple[PeerKey, Resolution]]:
    """Yield the servers and ports that the sessions of a mirror reach, by the rules for links."""
    source = replace(mirror, broker=replace(mirror.broker, addresses=mirror.broker.clusters, clusters=()))
    for (_, host, port), resolution in index.peers(source).items():
        is_reached = resolution.kind in ("found", "closed") and _is_near(mirror, servers[resolution.targets[0]], host)
        if is_reached or resolution.is_dead_port:
            yield (client_id_of(mirror.broker.id), host, port), resolution


def _addresses(source: BrokerEndpoint) -> Iterator[Address]:
    if source.broker.family.is_client:
        return iter(source.broker.clusters)
    if not source.broker.shares_nodes:
        return (read_address(seed, TOP) for seed in sorted(source.broker.seeds))
    hosts = (host for node in source.broker.nodes for host in sorted(node.hosts))
    return (read_address(host.partition(" ")[0], TOP) for host in hosts)


def _is_near(source: BrokerEndpoint, target: BrokerEndpoint, host: str) -> bool:
    """Return whether a host name may lead from one project to another. Many unrelated examples use localhost."""
    if not is_loopback(host):
        return True
    return source.folders[0] in target.folders[:2] or target.folders[0] in source.folders[:2]


def file_edges(servers: Sequence[BrokerEndpoint]) -> Iterator[tuple[str, str]]:
    """Join the standalone files in one folder, or in sibling folders, that have the same coordinators."""
    slots: dict[tuple[str, str], list[str]] = defaultdict(list)
    for server in servers:
        if server.placement is not None:
            continue
        for seed in server.broker.seeds:
            is_local = is_loopback(read_address(seed, TOP).host)
            folder = server.folders[0] if is_local else os.path.dirname(server.folders[0])
            slots[folder, seed].append(server.slot)
    for group in slots.values():
        yield from pairwise(group)


def dialled_servers(peers: ClusterPeers) -> Iterator[tuple[BrokerEndpoint, BrokerEndpoint]]:
    """Yield each mirror with each server that it reaches as a pod, or on a network that both have."""
    servers = defaultdict(list)
    for server in peers:
        servers[server.broker.id].append(server)
    for mirror in peers:
        if not mirror.broker.shares_nodes:
            continue
        found = (resolution for key, resolution in peers[mirror].items() if key[0] == mirror.broker.id)
        targets = {target for resolution in found if resolution.kind == "found" for target in resolution.targets}
        for server in (server for target in sorted(targets) for server in servers[target]):
            if server.namespaces or not {*mirror.networks}.isdisjoint(server.networks):
                yield mirror, server


def used_slots(sources: Collection[BrokerEndpoint], peers: ClusterPeers) -> set[str]:
    """Return the projects and standalone files that have a server which a mirror among the `sources` reaches."""
    targets: set[str] = set()
    mirrors = [source for source in sources if source.broker.shares_nodes]
    for mirror in mirrors:
        for (caller, _, _), resolution in peers.get(mirror, {}).items():
            # The address of a session may only be meant for its target.
            if caller == mirror.broker.id and resolution.kind == "found":
                targets.update(resolution.targets)
    return {server.slot for server in peers if server.broker.id in targets} if targets else set()


def cluster_aliases(brokers: Sequence[BrokerOutline], claims: Claims) -> dict[str, str]:
    """Map each bootstrap server that leads to a Kubernetes Service to the internal name of that Service."""
    nodes = (node for broker in brokers if broker.shares_nodes for node in broker.nodes)
    servers = sorted({server for node in nodes for server in node.hosts if " " not in server})
    aliases: dict[str, str] = {}
    # For each internal name, the files that expose it.
    files: dict[str, set[str]] = defaultdict(set)
    # The domains of the servers that match only by their first label or their node port.
    domains: dict[str, set[str]] = defaultdict(set)
    for server in servers:
        identifiers = set()
        host, _, port = server.partition(":")
        node_port = int(port) if port.isdecimal() and int(port[:6]) in NODE_PORTS else None
        for name, namespace, file in _services(host, node_port, claims, _MAX_ALIASES):
            # Prefer a spelling of the Service that another mirror already uses.
            named = [other for other in servers if other != server and server_name(other) == name]
            in_namespace = [other for other in named if f".{namespace}." in other]
            unqualified = [other for other in named if not (namespace and ".svc" in other)]
            for other in in_namespace or unqualified or [name]:
                identifiers.add(other)
                if file:
                    files[other].add(file)
                if any("*" in claim.host for claim in claims.of(host, node_port)):
                    domains[other].add(host.partition(".")[2])
        if len(identifiers) == 1 and server_name(server) not in identifiers:
            aliases[server] = identifiers.pop()
    # Several sites may each define a cluster with the same name.
    return {server: other for server, other in aliases.items() if len(files[other]) < 2 and len(domains[other]) < 2}


def with_aliases(broker: B, aliases: Mapping[str, str]) -> B:
    """Add the identifiers in `aliases` to a replicator's clusters, unless it uses one of them for another cluster."""
    if not aliases or not broker.shares_nodes:
        return broker
    used = {server for node in broker.nodes for server in node.hosts}
    nodes = (
        node._replace(hosts=node.hosts | {aliases[server] for server in node.hosts & aliases.keys()} - used)
        for node in broker.nodes
    )
    return replace(broker, nodes=tuple(nodes))


def _services(host: str, node_port: int | None, claims: Claims, depth: int) -> Iterator[tuple[str, str, str]]:
    """Yield the name and namespace of each Service behind a host, and the file that exposes it outside the cluster.

    At most `depth` DNS aliases are followed.
    """
    if not depth:
        return
    for claim in claims.of(host, node_port):
        is_node_port = node_port is not None and claim.port == node_port
        if not claim.is_internal and (is_node_port or not claim.host.startswith("*")):
            yield from ((name, claim.namespace, claim.file) for name in claim.backends)
        for alias in claim.aliases:
            namespace = alias.split(".")[1] if ".svc" in alias else ""
            behind_alias = list(_services(alias, None, claims, depth - 1))
            yield from behind_alias or [(server_name(alias), namespace, "")]
