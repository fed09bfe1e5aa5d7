"""Groups Kafka servers into clusters, names the clusters, and finds those that the mirrors use.

A mirror does not attach to a cluster in another project that also runs other brokers or mirrors.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import takewhile

from momlint.base.components import connected
from momlint.base.hosts import is_loopback
from momlint.base.labels import is_written, reserve
from momlint.model.network.addresses import Address, read_address
from momlint.model.network.applications import client_id_of, link_sessions
from momlint.model.network.broker import Broker
from momlint.model.network.locations import TOP
from momlint.model.network.model import Node, NodeId
from momlint.model.network.peers import EXTERNAL, PeerKey, Peers, Resolution
from momlint.readers.products.kafka.model.servers import ZOOKEEPER, KafkaServer
from momlint.source.gaps import is_unread

_WORD = re.compile(r"[0-9]+|[A-Za-z][a-z]*|.")
#: Names that describe only a server's role, and so cannot name a cluster.
_ROLES = ("", "server", "controller", "node")


def is_server(broker: Broker) -> bool:
    """Return whether a broker of the Kafka family is a server, and not a mirror."""
    return isinstance(broker.settings, KafkaServer)


def clusters_among(servers: Sequence[Broker], resolutions: Mapping[PeerKey, Resolution]) -> list[list[Broker]]:
    """Return the servers of each cluster. Alternatives with the same node id stay apart."""
    by_id = {server.id: server for server in servers}
    first_with_key: dict[object, str] = {}
    edges = []
    for server in servers:
        for key in _cluster_keys(server):
            edges.append((server.id, first_with_key.setdefault(key, server.id)))
    for server in servers:
        settings = server.settings_as(KafkaServer)
        if not server.project or settings.uses_zookeeper:
            continue
        for address in settings.coordinators():
            resolution = resolutions.get((server.id, address.host, address.port), EXTERNAL)
            if resolution.path is None or resolution.path.is_open is not False:
                edges += ((server.id, target) for target in resolution.targets if target in by_id)
    clusters = []
    for ids in map(set, connected(by_id, edges)):
        members = [server for server in servers if server.id in ids]
        clusters += [[server] for server in members] if _are_alternatives(members) else [members]
    return clusters


def _cluster_keys(broker: Broker) -> Iterator[object]:
    """Yield values that only the servers of one cluster share."""
    for seed in sorted(broker.seeds):
        if not (broker.has_own_network and is_loopback(read_address(seed, TOP).host)):
            yield broker.project, seed
    # Cluster ids are often copied from examples, so an id counts only if the controllers are unknown.
    server = broker.settings_as(KafkaServer)
    cluster_id = server.cluster_id
    if not broker.seeds and cluster_id and cluster_id.text and cluster_id.location != server.location:
        yield broker.project, cluster_id.text


def _are_alternatives(servers: Sequence[Broker]) -> bool:
    """Return whether servers repeat an id, and may not run together. The containers of one file do."""
    files = {server.file_of(server.nodes[0].at) for server in servers}
    if len(files) == 1 and all(server.has_own_network for server in servers):
        return False
    ids = [number for server in servers if (number := server.settings_as(KafkaServer).node_id) is not None]
    return len(set(ids)) < len(ids)


def is_whole(servers: Sequence[Broker], peers: Peers) -> bool:
    """Return whether the repository shows every server of a cluster."""
    for server in servers:
        settings = server.settings_as(KafkaServer)
        # A refused setting hides no server.
        has_gap = any(problem.code == "MOM101" or is_unread(problem) for problem in server.problems)
        if not settings.has_all_replicas or (has_gap and not settings.is_declared):
            return False
    first = servers[0].settings_as(KafkaServer)
    if first.is_declared:
        return True
    if any(server.replicas is None for server in servers):
        return False
    processes = [process for server in servers for process in server.settings_as(KafkaServer).processes]
    for broker in peers.brokers.values():
        if is_server(broker) and broker.project == servers[0].project and _may_join(broker, servers):
            return False
    if first.is_workload and len(processes) > 1:
        return True
    if not first.uses_zookeeper:
        voters = len({(address.host, address.port) for address in first.coordinators()})
        return 0 < voters <= sum(process.is_controller for process in processes)
    # Other servers may use a ZooKeeper that runs elsewhere.
    kinds = {peers.resolution(servers[0], address).kind for address in first.coordinators()}
    return bool(first.get(ZOOKEEPER).text) and kinds <= {"service", "private", "found"}


def _may_join(other: Broker, servers: Sequence[Broker]) -> bool:
    """Return whether a server outside a cluster may belong to it, because it has the same or unknown coordinators."""
    server = other.settings_as(KafkaServer)
    if other in servers or server.is_declared or not server.processes:
        return False
    return not other.seeds or not set(_cluster_keys(other)).isdisjoint(_cluster_keys(servers[0]))


def _written_addresses(mirror: Broker, node: Node) -> list[Address]:
    """Return the addresses that a packaged mirror dials for one of its clusters."""
    sessions = (own.session for own in link_sessions(mirror) if own.node == node.key) if mirror.project else ()
    return [each.address for session in sessions for each in session.connections if each.address]


def servers_at(mirror: Broker, node: Node, resolutions: Mapping[PeerKey, Resolution]) -> Iterator[str]:
    """Yield the ids of the servers that the bootstrap addresses of a mirror's cluster reach."""
    addresses = [read_address(host.partition(" ")[0], node.at) for host in sorted(node.hosts)]
    for address in (*addresses, *_written_addresses(mirror, node)):
        resolution = resolutions.get((mirror.id, address.host, address.port), EXTERNAL)
        if resolution.kind == "found":
            yield from resolution.targets


def _missed_servers(mirror: Broker, node: Node, resolutions: Mapping[PeerKey, Resolution]) -> Iterator[str]:
    """Yield the ids of the servers that have the name of an alias, and that its broken addresses evidently mean."""
    for address in _written_addresses(mirror, node):
        resolution = resolutions.get((client_id_of(mirror.id), address.host, address.port), EXTERNAL)
        if resolution.path is not None and resolution.path.is_open is False:
            yield from (id_ for id_ in resolution.targets if id_.endswith(f"#{node.key}"))


def dialled_clusters(
    mirrors: Sequence[Broker], clusters: Sequence[Sequence[Broker]], peers: Peers
) -> dict[NodeId, int]:
    """Return the position in `clusters` of the one cluster that the addresses of each alias reach."""
    number_of = {server.id: number for number, servers in enumerate(clusters) for server in servers}
    dialled = {}
    for mirror in mirrors:
        for node in mirror.nodes:
            numbers = {number_of[id_] for id_ in servers_at(mirror, node, peers.resolutions) if id_ in number_of}
            if len(numbers) == 1:
                dialled[NodeId(mirror.id, node.key)] = numbers.pop()
    return dialled


def name_clusters(brokers: Sequence[Broker], aliases: Mapping[NodeId, str], peers: Peers) -> dict[NodeId, str]:
    """Return the name of the cluster of each server, and of each node in `aliases`.

    A cluster that a mirror uses has the name in `aliases`, unless its own name identifies it better. An alias
    never gives a cluster the name of another one.
    """
    clusters = clusters_among([*filter(is_server, brokers)], peers.resolutions)
    number_of = {server.id: number for number, servers in enumerate(clusters) for server in servers}
    reached: dict[str, set[int]] = defaultdict(set)
    for mirror in brokers:
        for node in mirror.nodes:
            if alias := aliases.get(NodeId(mirror.id, node.key)):
                ids = [*servers_at(mirror, node, peers.resolutions)] or _missed_servers(mirror, node, peers.resolutions)
                reached[alias].update(number_of[id_] for id_ in ids if id_ in number_of)
    names: dict[int, str] = {}
    for alias, numbers in reached.items():
        # Several sites may run one manifest. Only the first of them gets its members.
        if len(numbers) == 1:
            names.setdefault(min(numbers), alias)
    taken = {*aliases.values(), *(name for id_, name in peers.names.items() if id_ not in number_of)}
    shared = _shared_aliases(brokers, aliases)
    own_names = [_own_name(servers, peers) for servers in clusters]
    misleading = shared.union(own_names)
    dropped = {
        number: alias
        for number, alias in names.items()
        if own_names[number] != alias
        and (alias in misleading or _prefers_own(own_names[number], alias, peers.manifest.written))
    }
    taken.difference_update(dropped.values())
    for number, own in enumerate(own_names):
        if number in dropped or number not in names:
            names[number] = reserve(own, taken)
    renamed = {alias: names[number] for number, alias in dropped.items()}
    of_mirrors = {node: renamed.get(alias, alias) for node, alias in aliases.items()}
    return of_mirrors | {NodeId(id_): names[number] for id_, number in number_of.items()}


def _shared_aliases(brokers: Sequence[Broker], aliases: Mapping[NodeId, str]) -> set[str]:
    """Return the names of the clusters whose alias means another cluster to a mirror of another project."""
    projects = {broker.id: broker.project for broker in brokers}
    meanings: dict[str, set[tuple[str, str]]] = defaultdict(set)
    for node, name in aliases.items():
        meanings[node.key].add((projects[node.broker], name))
    return {
        name
        for uses in meanings.values()
        for project, name in uses
        if any(project != other_project and name != other_name for other_project, other_name in uses)
    }


def _prefers_own(own: str, alias: str, written: str) -> bool:
    """Return whether a cluster keeps its own name, because the topology file has that name and not the alias.

    A name such as ``east/events`` stays unless only the alias is `written`.
    """
    if "/" in own:
        return is_written([own], written) or not is_written([alias], written)
    words = written.split()
    # The word `kafka` is also the value of `product` and `syntax`.
    return own in words and alias not in words and (own != "kafka" or not is_written([alias], written))


def _own_name(servers: Sequence[Broker], peers: Peers) -> str:
    """Name a cluster after what the names of its brokers have in common: ``kafka-1`` and ``kafka-2`` give ``kafka``."""
    if len(servers) == 1:
        return peers.name_of(servers[0])
    brokers = [
        server for server in servers if any(process.is_broker for process in server.settings_as(KafkaServer).processes)
    ]
    names = [peers.name_of(server) for server in brokers or servers]
    columns = zip(*(_WORD.findall(name) for name in names), strict=False)
    common = takewhile(lambda words: len(set(words)) == 1, columns)
    name = "".join(words[0] for words in common).rstrip("-_./")
    name = "kafka" if name in _ROLES else name
    members = {process.name for server in servers for process in server.settings_as(KafkaServer).processes}
    return f"{name}-cluster" if name in members else name
