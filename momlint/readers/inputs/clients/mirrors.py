"""Resolves the addresses of the mirrors that run in containers, by the rules for clients.

One rule differs. The broker beside an application is evidently the one that a wrong address means. A mirror uses
several clusters, and one of them often runs elsewhere. So a name that leads nowhere is a fault only if the files have a
cluster that the mirror does not use for another end. It is an error only if it is nearly the name of that cluster.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence

from momlint.base.hosts import DOCKER_HOST, is_loopback
from momlint.base.phrasing import reason_of
from momlint.base.spelling import differ_in_number, is_misspelling, is_near
from momlint.model.network.addresses import read_address
from momlint.model.network.applications import Application, LinkSession, as_client, link_sessions
from momlint.model.network.locations import TOP
from momlint.model.network.peers import PeerKey, Resolution
from momlint.readers.inputs.addresses.clusters import ClusterPeers, session_peers
from momlint.readers.inputs.addresses.endpoints import (
    BrokerEndpoint,
    ClientEnd,
    Dial,
    NetworkEnd,
    Purpose,
    runs_in_container,
)
from momlint.readers.inputs.addresses.resolving import AddressIndex
from momlint.readers.inputs.clients.addresses import Reach, advertised_by, advertised_reaches, reaches_of
from momlint.readers.inputs.paths.ends import Repository, client_end, misses_name
from momlint.readers.inputs.paths.refining import NetworkPaths
from momlint.source.workspace import Workspace


def with_mirror_paths(peers: ClusterPeers, servers: Sequence[BrokerEndpoint], repository: Repository) -> ClusterPeers:
    """Return `peers` with what the sessions of each mirror reach, and the addresses to which they are sent."""
    mirrors = [mirror for mirror in peers if mirror.broker.shares_nodes and runs_in_container(mirror)]
    if not mirrors:
        return peers
    clients = {mirror: _sessions_by_node(mirror, repository.claims.workspace) for mirror in mirrors}
    ends = [client for by_node in clients.values() for client in by_node]
    index = AddressIndex(servers, claims=repository.claims, services=ends)
    paths = NetworkPaths(servers, repository)
    advertised = advertised_by(servers, (peer for own in peers.values() for peer in own.items()))
    clusters: dict[Hashable, list[BrokerEndpoint]] = defaultdict(list)
    for server in servers:
        for key in _cluster_keys(server):
            clusters[key].append(server)
    # What each client reaches decides what a wrong address of the others may mean.
    reached = {client: {*_reached_clusters(client, index)} for client in ends}
    index.with_path = paths.with_path
    completed = dict(peers)
    as_links, by_id = AddressIndex(servers), {server.broker.id: server for server in servers}
    for mirror, by_node in clients.items():
        reaches: list[Reach] = []
        for client in by_node:
            used = {key for other in by_node if other is not client for key in reached[other]}
            client.other_brokers = {server for key in used for server in clusters[key]}
            own_reaches = [*reaches_of(client, index, repository)]
            reaches += (*map(_with_doubt, own_reaches), *advertised_reaches(client, own_reaches, advertised, index))
        # Many manifests may share a namespace, so a pod that reaches no cluster may belong to other ones.
        is_placed = any(reached[client] for client in by_node)
        inside = [reach for reach in reaches if not _may_lead_outside(reach, is_placed=is_placed)]
        sessions = _resolutions(inside, peers[mirror])
        if mirror.namespaces:
            sessions = _following_links(sessions, dict(session_peers(mirror, as_links, by_id)))
            ambiguous = {key[1:] for key, resolution in peers[mirror].items() if resolution.kind == "ambiguous"}
            sessions = {key: resolution for key, resolution in sessions.items() if key[1:] not in ambiguous}
        completed[mirror] = {**peers[mirror], **sessions}
    return completed


def _following_links(
    sessions: Mapping[PeerKey, Resolution], as_links: Mapping[PeerKey, Resolution]
) -> dict[PeerKey, Resolution]:
    """Add the servers that only the rules for links find. Unlike a client, a mirror may dial another environment."""
    reached = {key: found for key, found in sessions.items() if found.targets and not misses_name(found)}
    return {**sessions, **as_links, **reached}


def _sessions_by_node(mirror: BrokerEndpoint, workspace: Workspace) -> list[ClientEnd]:
    """Return a client for each cluster that a mirror names. It has one session for each list of addresses."""
    assert mirror.packaged is not None
    by_node: dict[str, dict[object, LinkSession]] = defaultdict(dict)
    for link_session in link_sessions(mirror.packaged):
        by_node[link_session.node].setdefault(link_session.session.at, link_session)
    owner = as_client(mirror.packaged)
    clients = []
    for distinct in by_node.values():
        sessions = tuple(link_session.session for link_session in distinct.values())
        clients.append(client_end(mirror, Application(mirror.name or "", owner, TOP, sessions), workspace))
    return clients


def _reached_clusters(client: ClientEnd, index: AddressIndex) -> Iterator[Hashable]:
    """Yield the `_cluster_keys` of the servers at a client's addresses."""
    for session in client.application.sessions:
        for connection in session.connections:
            if connection.address is None or connection.address.unknown:
                continue
            for answer in index.resolve(Dial(client, connection.address, Purpose.CLIENT, session.protocol)):
                if not answer.resolution.targets:
                    continue
                for server in answer.ends:
                    assert isinstance(server, BrokerEndpoint)
                    yield from _cluster_keys(server)


def _cluster_keys(server: BrokerEndpoint) -> Iterator[Hashable]:
    """Yield values that a server shares with its variants, and with the other members of its cluster."""
    yield server.broker.id
    for seed in server.broker.seeds:
        if not is_loopback(read_address(seed, TOP).host):
            yield server.slot, seed


def _may_lead_outside(reach: Reach, *, is_placed: bool) -> bool:
    """Return whether a cluster outside the files may have a host name, and no broker in them has a similar one.

    `is_placed` means that the files show a cluster with which the mirror runs.
    """
    path = reach.resolution.path
    if reach.key is None or reach.broker is None or path is None:
        return False
    is_stranger = reason_of(path.reason) == "no-such-service" and not is_placed
    if not (path.may_be_elsewhere or is_stranger):
        return False
    _, host, _ = reach.key
    if is_loopback(host) or host in DOCKER_HOST:
        return False
    return not _nearly_names(host, reach.broker)


def _with_doubt(reach: Reach) -> Reach:
    """Add a doubt to an unknown host, if the only sign of a fault is a cluster that the mirror does not use."""
    path = reach.resolution.path
    if reach.key is None or reach.broker is None or path is None or path.doubt:
        return reach
    _, host, _ = reach.key
    if reason_of(path.reason) not in ("no-such-host", "no-such-service") or _nearly_names(host, reach.broker):
        return reach
    advice = f"if the mirror should reach that broker, {path.advice}"
    path = path._replace(advice=advice, doubt="a cluster outside the files has that name")
    return reach._replace(resolution=reach.resolution._replace(path=path))


def _nearly_names(host: str, server: NetworkEnd) -> bool:
    """Return whether a host has the name of a server, apart from its domain and one typing error."""
    name = host.partition(".")[0]
    for known in server.service_names:
        if name == known or is_misspelling(name, known):
            return True
        # Siblings differ in a number, a short word or a letter at one end.
        has_same_ends = name[:1] == known[:1] and name[-1:] == known[-1:]
        if name.isalnum() and has_same_ends and is_near(name, known, 1) and not differ_in_number(name, known):
            return True
    return False


def _resolutions(reaches: Sequence[Reach], named: Mapping[PeerKey, Resolution]) -> dict[PeerKey, Resolution]:
    """Choose one answer for each address. `named` leads to the servers that give the mirror's clusters their members.

    Several variants of a project may answer. A fault counts only if all of them have it.
    """
    members = {target for resolution in named.values() for target in resolution.targets}

    def rank(resolution: Resolution) -> tuple[bool, bool]:
        is_closed = resolution.kind == "closed" or (resolution.path is not None and resolution.path.is_open is False)
        return members.isdisjoint(resolution.targets), is_closed

    answers: dict[PeerKey, list[Resolution]] = defaultdict(list)
    for reach in reaches:
        if reach.key is not None:
            answers[reach.key].append(reach.resolution)
    return {key: min(resolutions, key=rank) for key, resolutions in answers.items()}
