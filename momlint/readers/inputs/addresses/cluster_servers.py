"""Resolves the addresses that lead to the servers of shared clusters, such as Kafka's.

A *mirror* is a replicator such as MirrorMaker. A server's *coordinators* (`seeds`) are the addresses through which it
joins its cluster. A *slot* is the path of a project or standalone file.

A server has no links of its own. It therefore takes no part in the grouping of other brokers, and never joins two of
their deployments. A deployment borrows the clusters that its mirrors use.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise

from momlint.base.hosts import is_loopback
from momlint.model.network.addresses import Address, read_address
from momlint.model.network.applications import client_id_of
from momlint.model.network.locations import TOP
from momlint.model.network.peers import PeerKey, Resolution
from momlint.readers.inputs.addresses.endpoints import BrokerEndpoint, runs_in_container
from momlint.readers.inputs.addresses.resolving import AddressIndex

ClusterPeers = Mapping[BrokerEndpoint, Mapping[PeerKey, Resolution]]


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
        addresses = tuple(_addresses(source))
        resolutions = index.peers(replace(source, broker=replace(source.broker, addresses=addresses, clusters=())))
        peers[source] = {
            key: resolution
            for key, resolution in resolutions.items()
            if resolution.kind in ("service", "private")
            or (resolution.kind == "found" and _is_near(source, by_id[resolution.targets[0]], key[1]))
        }
    exact = AddressIndex(servers)
    for mirror in others:
        if mirror.broker.shares_nodes and not runs_in_container(mirror):
            peers[mirror].update(_of_sessions(mirror, exact, by_id))
    return peers


def _of_sessions(
    mirror: BrokerEndpoint, index: AddressIndex, servers: Mapping[str, BrokerEndpoint]
) -> Iterator[tuple[PeerKey, Resolution]]:
    """Yield the servers and ports that the sessions of a mirror reach, if the files do not show where it runs."""
    source = replace(mirror, broker=replace(mirror.broker, addresses=mirror.broker.clusters, clusters=()))
    for (_, host, port), resolution in index.peers(source).items():
        if resolution.kind in ("found", "closed") and _is_near(mirror, servers[resolution.targets[0]], host):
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


def used_slots(sources: Collection[BrokerEndpoint], peers: ClusterPeers) -> set[str]:
    """Return the projects and standalone files that have a server which a mirror among the `sources` reaches."""
    targets: set[str] = set()
    mirrors = [source for source in sources if source.broker.shares_nodes]
    for mirror in mirrors:
        for (caller, _, _), resolution in peers.get(mirror, {}).items():
            # The address of a session may only be meant for its target.
            if caller == mirror.broker.id:
                targets.update(resolution.targets)
    return {server.slot for server in peers if server.broker.id in targets} if targets else set()
