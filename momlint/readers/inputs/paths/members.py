"""Resolves the addresses that the servers of a shared cluster dial from their containers.

A server is a client of the other servers, so the rules for clients apply: no guesses, and a closed path for a name that
does not resolve. A *coordinator*, such as ZooKeeper, is no broker. Its family recognises its containers.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence

from momlint.base.environments import are_apart
from momlint.base.hosts import service_of
from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.model.facts.stores import Coordinator
from momlint.model.network.applications import Application
from momlint.model.network.hop_facts import MemberAddresses, NetworkPath
from momlint.model.network.locations import TOP
from momlint.model.network.peers import EXTERNAL, PeerKey, Resolution
from momlint.readers.formats.containers import Container
from momlint.readers.formats.model import Service
from momlint.readers.inputs.addresses.dials import Answer, Dial, Purpose
from momlint.readers.inputs.addresses.endpoints import BrokerEndpoint, ClientEnd, runs_in_container
from momlint.readers.inputs.addresses.places import place_of
from momlint.readers.inputs.addresses.resolving import AddressIndex
from momlint.readers.inputs.paths.ends import Packaged, client_end
from momlint.readers.inputs.paths.refining import NetworkPaths
from momlint.readers.inputs.paths.repository import Repository

_Peers = Mapping[BrokerEndpoint, Mapping[PeerKey, Resolution]]


def with_member_paths(peers: _Peers, servers: Sequence[BrokerEndpoint], repository: Repository) -> _Peers:
    """Return `peers` with the exact resolutions of each server that has a container of its own."""
    projects: dict[Hashable, dict[BrokerEndpoint, MemberAddresses]] = defaultdict(dict)
    for server in servers:
        hooks = server.broker.family.members
        if hooks and runs_in_container(server) and server.packaged and server.packaged.has_own_network:
            projects[server.home][server] = load(hooks.addresses)(server.packaged)
    if not projects:
        return peers
    index = AddressIndex(servers, claims=repository.claims, with_path=NetworkPaths(servers, repository).with_path)
    completed = dict(peers)
    for members in projects.values():
        for server, own in members.items():
            others = (other for other in members if not other.broker.seeds.isdisjoint(server.broker.seeds))
            learnt = tuple(address for other in others for address in members[other].advertised)
            addresses = own._replace(dialled=(*own.dialled, *learnt))
            completed[server] = {**peers.get(server, {}), **dict(_resolved(server, addresses, index, repository))}
    return completed


def _resolved(
    server: BrokerEndpoint, addresses: MemberAddresses, index: AddressIndex, repository: Repository
) -> Iterator[tuple[PeerKey, Resolution]]:
    assert server.packaged is not None
    family = server.broker.family
    client = client_end(server, Application(server.name or "", server.packaged, TOP, ()), repository.claims.workspace)
    assert family.members is not None
    for address in dict.fromkeys((*addresses.dialled, *addresses.coordinators)):
        if address.unknown or not address.host:
            continue
        answer = index.resolve(Dial(client, address, Purpose.CLIENT, family.client_protocols[0], is_learnt=True))[0]
        resolution = answer.resolution
        if address in addresses.coordinators:
            ports_of = load(family.members.coordinator_ports)
            resolution = _at_coordinator(client, answer, address.port, ports_of=ports_of, repository=repository)
            volatile = _volatile_at(client, answer.host, load(family.members.volatile_coordinator), repository)
            resolution = resolution._replace(volatile_coordinator=volatile)
        yield (server.broker.id, address.host, address.port), resolution


def _volatile_at(
    client: ClientEnd, host: str, describe: Callable[[Container], Coordinator | None], repository: Repository
) -> Coordinator | None:
    """Return the coordinator at a host, if none of the containers with that name keeps its data."""
    named = (service for network in client.networks for service in client.home.named.get((network, host), ()))
    # A Service whose pods are not known yet has a stand-in without an image.
    services = [service for service in named if service.container.image] or _pods_nearby(client, host, repository)
    described = [describe(service.container) if service.environment_known else None for service in services]
    return described[0] if described and all(described) else None


def _pods_nearby(client: ClientEnd, host: str, repository: Repository) -> list[Service]:
    """Return the pods that a Service selects in the projects in and beside a server's folder."""
    if not client.is_in_kubernetes or client.placement is None:
        return []
    name, namespace = service_of(host, client.namespace)
    selectors = [*repository.around(Packaged(client, client.home.project, client.placement)).selectors_of(name)]
    if not selectors or not all(selectors):
        return []
    pods = []
    for project in repository.projects:
        place = place_of(project.file, project.variant, repository.claims.workspace.root_of(project.file))
        is_near = not {*place.folders[:2]}.isdisjoint(client.folders[:2])
        if is_near and not are_apart(place.environments, client.place.environments):
            selected = [service for service in project.services if _is_selected(service, namespace, selectors)]
            if any(service.container.service.file in project.origins for service in selected):
                return []  # Only a rendered project's own deployment can locate its lines.
            pods += selected
    return pods


def _is_selected(service: Service, namespace: str, selectors: Sequence[Mapping[str, str]]) -> bool:
    pod = service.pod
    if pod is None or pod.namespace.name != namespace:
        return False
    return any(selector.items() <= pod.labels.items() for selector in selectors)


def _is_port_deployed(client: ClientEnd, port: int | None, repository: Repository) -> bool:
    """Return whether a manifest has a container with a port. A coordinator in a file of its own joins no project."""
    if not client.is_in_kubernetes or client.placement is None or port is None:
        return False
    source = Packaged(client, client.home.project, client.placement)
    return repository.around(source).mentions(rb"containerPort\W+%d\b" % port)


def _at_coordinator(
    client: ClientEnd,
    answer: Answer,
    port: int | None,
    ports_of: Callable[[Container], frozenset[int] | None],
    repository: Repository,
) -> Resolution:
    """Return what the address of a coordinator leads to. The resolver itself knows only the ports of brokers."""
    resolution, host, _ = answer
    services = client.home.project.services
    has_coordinator = any(ports_of(service.container) is not None for service in services)
    if (path := resolution.path) and path.is_open is False:
        if has_coordinator or _is_port_deployed(client, port, repository):
            return Resolution("service", path=path)
        doubt = path.doubt or "a file that is started with this one has that service"
        return EXTERNAL if client.is_in_kubernetes else EXTERNAL._replace(path=path._replace(doubt=doubt))
    closed = Resolution(
        "service", path=NetworkPath(is_open=False, reason=phrase("no-listener", broker=host, port=port))
    )
    named = [service for network in client.networks for service in client.home.named.get((network, host), ())]
    if (
        resolution.kind == "service"
        and named
        and named[0].environment_known
        and (ports := ports_of(named[0].container))
    ):
        if forwarded := named[0].ports.get(host):
            ports = frozenset(outer for outer, inner in forwarded.items() if inner is None or inner in ports)
        if port not in ports and named[0].name not in client.home.with_sidecars:
            return closed
    if resolution.kind == "closed" and has_coordinator and not client.is_in_kubernetes:
        return closed
    return resolution._replace(kind="found") if resolution.kind == "closed" else resolution
