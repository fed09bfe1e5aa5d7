"""Finds the pairs of projects and standalone files that belong to the same deployment.

Each project or file is identified by its *slot*. The pairs are the edges of a graph, whose components are deployments.
Standalone brokers may also find each other by discovery, such as multicast, instead of by address. A *segment* is a set
of brokers that share a discovery group.

`with_shared_client_ids` compares sites that no edge joins.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Container, Hashable, Iterable, Iterator, Mapping, Sequence
from itertools import pairwise
from typing import Final

from momlint.base.components import connected
from momlint.base.environments import environments_in
from momlint.base.hosts import is_loopback, is_public, local_network_of
from momlint.base.labels import ARCHIVE_WORDS, VARIANT_WORDS
from momlint.model.network.peers import PeerKey, Resolution
from momlint.readers.inputs.addresses.endpoints import BrokerEndpoint, own_folder, place_of, site_parent
from momlint.readers.inputs.reading.outlines import BrokerOutline, ClientIdentity
from momlint.readers.products.discovery import segments
from momlint.readers.products.naming import stem_of
from momlint.source.workspace import Workspace

#: A path with such a word holds a sample, a release, or the step of a tutorial.
_SAMPLE: Final = re.compile(r"(?:example|sample|demo|template|tutorial|doc)s?|(?:v|step|lesson)\d+|0\d")

Peers = Mapping[BrokerEndpoint, Mapping[PeerKey, Resolution]]
#: Brokers that dial more private hosts than these are the sites of a fleet, and each has a peer of its own.
_MAX_MUTUAL_HOSTS = 8


def joined_slots(peers: Peers, workspace: Workspace) -> list[tuple[str, str]]:
    """Return the pairs of slots that are checked together (see `DeploymentCandidate`)."""
    return _edges(
        {source: _evidence(source, resolutions, with_brokers=True) for source, resolutions in peers.items()}, workspace
    )


def with_shared_client_ids(peers: Peers, workspace: Workspace) -> Peers:
    """Record in each resolution the client ids that a sibling site uses at the same public host.

    Sites that use one client id and login at one public host are separate deployments, so no check sees two of them.
    Two brokers are *siblings* if the paths of their folders differ in one name, as ``leeds/mqtt`` and ``york/mqtt`` do,
    and name the same environments. A copy or a sample is no site.
    """
    users: dict[ClientIdentity, list[BrokerEndpoint]] = defaultdict(list)
    for source, resolutions in peers.items():
        for identity in source.broker.identities:
            if resolutions[source.broker.id, identity.host, identity.port].kind == "external":
                users[identity].append(source)
    marked = dict(peers)
    for identity, sources in users.items():
        if len(sources) < 2 or not is_public(identity.host):
            continue
        for source, sibling in _with_siblings(sources, workspace).items():
            key = source.broker.id, identity.host, identity.port
            shared = (*marked[source][key].shared_ids, (identity.client_id, sibling.broker.file))
            marked[source] = {**marked[source], key: marked[source][key]._replace(shared_ids=shared)}
    return marked


def _with_siblings(sources: list[BrokerEndpoint], workspace: Workspace) -> dict[BrokerEndpoint, BrokerEndpoint]:
    """Return one sibling for each of the brokers that has any."""
    groups: dict[Hashable, list[BrokerEndpoint]] = defaultdict(list)
    for source in sources:
        for pattern in _patterns(source, workspace):
            groups[pattern].append(source)
    siblings = {}
    for group in groups.values():
        # Identical files are copies, so one stands for all.
        originals = {source.broker.digest: source for source in group}.values()
        for source in group:
            for other in originals:
                if other.broker.digest != source.broker.digest and other.folders != source.folders:
                    siblings[source] = other
                    break
    return siblings


def _patterns(source: BrokerEndpoint, workspace: Workspace) -> Iterator[Hashable]:
    """Yield a key for each folder in the path of a site. Its siblings that differ in that folder have the same key."""
    top = workspace.searched_folder(source.slot) or os.curdir
    words = re.findall(r"[^\W_]+", f"{os.path.relpath(source.slot, top)} {source.variant}".lower())
    if not ARCHIVE_WORDS.isdisjoint(words) or any(map(_SAMPLE.fullmatch, words)):
        return
    # The usual name of a Compose file does not name an environment.
    environments = environments_in(words) - {"docker"}
    names = source.folders[0].split(os.sep)
    for position in range(len(names)):
        yield environments, *names[:position], None, *names[position + 1 :]


def mirrored_slots(
    dialled: Iterable[tuple[BrokerEndpoint, BrokerEndpoint]], linking: Container[str]
) -> Iterator[tuple[str, str]]:
    """Yield the pairs of slots that the `dialled` servers of mirrors join. The `linking` slots may have links.

    A cluster without links joins two mirrors only if one writes to it and the other reads from it.
    """
    readers: dict[str, list[str]] = defaultdict(list)
    writers: dict[str, list[str]] = defaultdict(list)
    for mirror, server in dialled:
        if server.slot in linking:
            yield mirror.slot, server.slot
            continue
        for sources, targets in _flows(mirror):
            for users, servers in ((readers, sources), (writers, targets)):
                if any(re.split("[: ]", address)[0] in server.service_names for address in servers):
                    users[server.broker.id].append(mirror.slot)
    for cluster in sorted(readers.keys() & writers.keys()):
        yield from pairwise((*readers[cluster], *writers[cluster]))


def router_groups(peers: Peers, workspace: Workspace) -> dict[str, str]:
    """Return a group name for each router id. Routers that share only a broker are in different groups."""
    routers = [source for source in peers if source.broker.family.routed]
    if not routers:
        return {}
    edges = _edges(
        {source: _evidence(source, resolutions, with_brokers=False) for source, resolutions in peers.items()}, workspace
    )
    groups = map(sorted, connected({source.slot for source in peers}, edges))
    names = {slot: slots[0] for slots in groups for slot in slots}
    return {router.broker.id: names[router.slot] for router in routers}


def _evidence(
    source: BrokerEndpoint, peers: Mapping[PeerKey, Resolution], *, with_brokers: bool
) -> Mapping[PeerKey, Resolution]:
    """Keep the addresses that join a deployment. Unless `with_brokers`, drop those between routers and brokers."""
    router = source.broker.router
    if source.broker.family.is_client and not with_brokers:
        return {}
    if router is None:
        if with_brokers:
            return peers
        return {key: resolution for key, resolution in peers.items() if resolution.kind != "foreign"}
    # A shared broker or external host is no evidence of a shared network.
    to_routers = {
        key: resolution
        for key, resolution in peers.items()
        if resolution.kind == "found" or (key[1:] in router.routers and (resolution.targets or is_loopback(key[1])))
    }
    if not with_brokers:
        return to_routers
    to_brokers = {
        key: resolution
        for key, resolution in peers.items()
        if resolution.kind == "foreign" or (resolution.kind == "external" and key[1:] in router.brokers)
    }
    return to_routers | to_brokers


def _edges(peers: Peers, workspace: Workspace) -> list[tuple[str, str]]:
    return [
        *_router_edges(peers),
        *_address_edges(peers, workspace),
        *_site_edges(peers),
        *_mutual_edges(peers),
        *_shared_cluster_edges([*peers]),
        *discovery_edges(peers),
    ]


def _address_edges(peers: Peers, workspace: Workspace) -> Iterator[tuple[str, str]]:
    """Yield the pairs of projects or standalone files that a broker address connects."""
    by_id = {endpoint.broker.id: endpoint for endpoint in peers}
    # The first slot that connects to each external address. Later ones are joined to it.
    first_client: dict[tuple[object, ...], str] = {}
    for source, resolutions in peers.items():
        for (_, host, port), (kind, targets, *_) in resolutions.items():
            # A single similar broker joins too, so that MOM815 can report what linking the two would reveal.
            if kind != "claimed" and len({by_id[target].identity for target in targets}) == 1:
                yield source.slot, by_id[targets[0]].slot
            elif kind == "external" and source.broker.family.is_client and _is_shared(source, host):
                environment = frozenset(re.findall(r"[^\W_]+", source.slot.lower())) & VARIANT_WORDS
                yield source.slot, first_client.setdefault((environment, host, port), source.slot)
            elif kind == "external" and source.placement is None:
                # Files in one folder, or named together, can loop or clash through the same external broker.
                folder = source.folders[0] if workspace.searched_folder(source.broker.file) else None
                yield source.slot, first_client.setdefault((folder, source.broker.family.name, host, port), source.slot)


def _is_shared(source: BrokerEndpoint, host: str) -> bool:
    """Return whether a host name may mean the same server in other folders."""
    services = source.other_services
    return not is_loopback(host) and all(name != host for _, name in services)


def _site_edges(peers: Peers) -> Iterator[tuple[str, str]]:
    """Join single brokers in sibling folders that can clash or loop through the same external brokers.

    The folders must form a series (``site1``, ``site2``), or the brokers must have the same two or more peers.
    Identical files and folders that are named after an environment are copies, so they stay apart.
    """
    sites: dict[tuple[object, ...], dict[str, str]] = defaultdict(dict)
    for source, resolutions in peers.items():
        broker = source.broker
        external = {
            (host, port) for (_, host, port), resolution in resolutions.items() if resolution.kind == "external"
        }
        if not external or len(external) < len(resolutions) or (folder := own_folder(broker.file)) is None:
            continue
        parent, name = os.path.split(folder)
        words = re.findall(r"\d+|[^\W\d_]+", name.lower())
        if VARIANT_WORDS.isdisjoint(words):
            # Only a name with a domain certainly means the same host at each site.
            shared = frozenset((host, port) for host, port in external if re.search(r"\.[a-z]", host))
            keys: list[object] = [(words[0], address) for address in shared if len(words) > 1]
            if len(shared) > 1:
                keys.append(shared)
            for key in keys:
                sites[parent, broker.family.name, key].setdefault(broker.digest, source.slot)
    for slots in sites.values():
        yield from pairwise(slots.values())


def _mutual_edges(peers: Peers) -> Iterator[tuple[str, str]]:
    """Join the standalone brokers that may dial each other, by private addresses that match no broker.

    They must be in one folder, or in sibling folders and dial hosts of one local network. Brokers of different
    environments stay apart. `momlint.deployments.unmatched_addresses` then decides whether the addresses matter.
    """
    groups: dict[tuple[object, ...], dict[str, list[BrokerEndpoint]]] = defaultdict(lambda: defaultdict(list))
    for source, resolutions in peers.items():
        if source.placement is not None or source.broker.family.routed:
            continue
        file = source.broker.file
        # A broker can be the peer of one like itself only if it listens on the port that it dials.
        open_ports = _open_ports(source)
        for (_, host, port), resolution in resolutions.items():
            if resolution.kind == "external" and port in open_ports and (network := local_network_of(host)) is not None:
                parent = site_parent(file)
                environments = place_of(file, source.variant, parent).environments
                key = parent, source.broker.family.name, environments, network if own_folder(file) else None
                groups[key][host].append(source)
    for by_host in groups.values():
        if 1 < len(by_host) <= _MAX_MUTUAL_HOSTS:
            yield from pairwise(source.slot for sources in by_host.values() for source in sources)


def _open_ports(source: BrokerEndpoint) -> set[int]:
    """Return the ports on which a broker listens for the network. Mosquitto does so only with a listener of its own."""
    broker = source.broker
    stated = (listener for listener in broker.listeners if listener.bind is not None or broker.kind != "mosquitto")
    return {listener.port for listener in stated if not listener.is_on_loopback}


def _router_edges(peers: Peers) -> Iterator[tuple[str, str]]:
    """Join the routers in one folder or in sibling folders, if one of them connects to another.

    A router that lacks its connector is then reported. Repeated ids show that the files are alternatives instead.
    """
    siblings: dict[str, list[BrokerEndpoint]] = defaultdict(list)
    for endpoint in peers:
        broker = endpoint.broker
        is_router = broker.router and broker.router.takes_part and endpoint.placement is None and not broker.fragment
        if is_router and VARIANT_WORDS.isdisjoint(re.split(r"[\W_]", stem_of(broker.file).lower())):
            siblings[site_parent(broker.file)].append(endpoint)
    for group in siblings.values():
        files = {endpoint.broker.id for endpoint in group}
        has_unique_ids = len({endpoint.broker.called or endpoint.slot for endpoint in group}) == len(group)
        if has_unique_ids and any(
            resolution.kind != "foreign" and files.issuperset(resolution.targets)
            for router in group
            for resolution in peers[router].values()
        ):
            yield from pairwise(endpoint.slot for endpoint in group)


def _shared_cluster_edges(endpoints: Sequence[BrokerEndpoint]) -> Iterator[tuple[str, str]]:
    """Join each replicator, such as MirrorMaker, to the nearest ones that use the same cluster."""
    uses = [
        (endpoint, host)
        for endpoint in endpoints
        if endpoint.broker.shares_nodes
        for node in endpoint.broker.nodes
        for host in node.hosts
        if endpoint.placement is None or all(host.partition(":")[0] != name for _, name in endpoint.other_services)
    ]
    # The replicators in or below each folder that use each host, and the directions in which each slot replicates.
    users: dict[tuple[str, str], list[BrokerEndpoint]] = defaultdict(list)
    flows: dict[str, set[object]] = defaultdict(set)
    for endpoint in dict(uses):
        flows[endpoint.slot].add(frozenset(_flows(endpoint)))
    for endpoint, host in uses:
        for folder in endpoint.folders:
            users[folder, host].append(endpoint)
    for endpoint, host in uses:
        for folder in endpoint.folders:
            others = [other for other in users[folder, host] if other.slot != endpoint.slot]
            # The same flows in another folder belong to another environment.
            if folder != endpoint.folders[0] and any(flows[other.slot] & flows[endpoint.slot] for other in others):
                break
            if folder != endpoint.folders[0] and _are_numbered_alternatives(users[folder, host], folder):
                break
            yield from ((endpoint.slot, other.slot) for other in others)
            if others:
                break


def _are_numbered_alternatives(endpoints: Sequence[BrokerEndpoint], folder: str) -> bool:
    """Return whether replicators are in numbered subfolders that repeat a flow, as the steps of a tutorial do.

    Either sign alone is too weak: sites may be numbered, and two teams may replicate in the same direction.
    """
    flows: dict[str, set[object]] = defaultdict(set)
    for endpoint in endpoints:
        flows[os.path.relpath(endpoint.folders[0], folder).partition(os.sep)[0]].update(_flows(endpoint))
    is_repeated = sum(map(len, flows.values())) > len(set().union(*flows.values()))
    return is_repeated and all(re.match(r"\d+[-_]", name) for name in flows)


def _flows(endpoint: BrokerEndpoint) -> set[tuple[frozenset[str], frozenset[str]]]:
    """Return the hosts of the local and the remote cluster of each of a replicator's routes."""
    hosts = {node.key: node.hosts for node in endpoint.broker.nodes}
    return {(hosts[local], hosts[remote]) for local, remote in endpoint.broker.flows}


def discovery_edges(endpoints: Iterable[BrokerEndpoint]) -> Iterator[tuple[str, str]]:
    """Yield the pairs of slots whose brokers share a discovery group."""
    loose = [endpoint for endpoint in endpoints if endpoint.placement is None and endpoint.broker.settings is not None]
    for kind in sorted({endpoint.broker.kind for endpoint in loose}):
        brokers = {endpoint.slot: endpoint.broker for endpoint in loose if endpoint.broker.kind == kind}
        slots = {broker.id: slot for slot, broker in brokers.items()}
        for members in _distinct_segments([*brokers.values()]):
            yield from pairwise(slots[broker.id] for broker in members)


def _distinct_segments(brokers: Sequence[BrokerOutline]) -> Iterator[list[BrokerOutline]]:
    """Yield the segments, except those whose files all have the same name and content. Such files are copies."""
    for members in segments(brokers):
        if len({(stem_of(broker.file), broker.digest) for broker in members}) > 1:
            yield members
