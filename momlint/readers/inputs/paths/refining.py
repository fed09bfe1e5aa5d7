"""Checks whether the container network lets a link, a client or a cluster's server reach its broker.

Address resolution finds the broker that an address is meant for. This module then sets `Resolution.path` if Compose
networks, a Kubernetes Service or a NetworkPolicy block the connection, or may block it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING

from momlint.base.environments import are_apart
from momlint.base.hosts import is_loopback, service_of
from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.base.spelling import is_misspelling, is_slip
from momlint.model.facts.stores import Coordinator
from momlint.model.network.applications import Application
from momlint.model.network.hop_facts import MemberAddresses, NetworkPath
from momlint.model.network.locations import TOP
from momlint.model.network.peers import EXTERNAL, PeerKey, Resolution
from momlint.readers.formats.containers import Container
from momlint.readers.formats.model import Service
from momlint.readers.inputs.addresses.endpoints import (
    Answer,
    BrokerEndpoint,
    ClientEnd,
    Dial,
    NetworkEnd,
    Purpose,
    place_of,
    runs_in_container,
)
from momlint.readers.inputs.addresses.resolving import AddressIndex
from momlint.readers.inputs.paths.compose_networks import no_way_out, separate_networks
from momlint.readers.inputs.paths.ends import (
    Packaged,
    PackagedBroker,
    PackagedEnd,
    Repository,
    broken_connection,
    client_end,
    running_with,
)

if TYPE_CHECKING:
    from momlint.readers.inputs.paths.client_addresses import ClientAddresses
    from momlint.readers.inputs.paths.kubernetes import PodPaths


_Peers = Mapping[BrokerEndpoint, Mapping[PeerKey, Resolution]]

#: The resolutions of a link that leads to no certain broker.
_UNRESOLVED = ("external", "similar", "private")


class NetworkPaths:
    """The paths to the `brokers` that run in containers."""

    def __init__(self, brokers: Sequence[BrokerEndpoint], repository: Repository) -> None:
        self._repository = repository
        #: By id, by project, by the Compose names in their project, and by the names of the Services that miss them.
        self._brokers: dict[Hashable, list[PackagedBroker]] = defaultdict(list)
        #: The brokers that an address may mean, by the project and the family of its link, its host and its port.
        self._meant: dict[Hashable, list[PackagedBroker]] = {}
        for broker in brokers:
            if broker.home and (placement := broker.placement):
                names = placement.membership.names if placement.membership else ()
                missed = {name for service in placement.missed_by for name in service.hosts}
                for key in (broker.broker.id, broker.home, *((broker.home, name) for name in names), *missed):
                    self._brokers[key].append(Packaged(broker, broker.home.project, placement))

    def with_path(self, dial: Dial[NetworkEnd], answer: Answer) -> Answer:
        """Return an answer with the path that the packaging closes or may close."""
        end, resolution = dial.source, answer.resolution
        if end.home is None or end.placement is None or dial.address.unknown or resolution.kind == "declared":
            return answer
        source = Packaged(end, end.home.project, end.placement)
        if not is_loopback(answer.host):
            check = self._between_pods if end.namespaces else self._between_containers
            resolution = check(dial, source, answer)
        is_closed = resolution.path is not None and resolution.path.is_open is False
        if isinstance(end, ClientEnd) and answer.ends and (is_closed or not resolution.targets):
            resolution = self._clients.judged(
                Packaged(end, source.project, source.placement), dial, answer._replace(resolution=resolution)
            )
        elif isinstance(end, BrokerEndpoint) and resolution.kind in _UNRESOLVED and resolution.path is None:
            resolution = (
                self._mistaken(Packaged(end, source.project, source.placement), dial, answer.host) or resolution
            )
        return answer if resolution is answer.resolution else answer._replace(resolution=resolution)

    def _mistaken(self, source: PackagedBroker, dial: Dial[NetworkEnd], host: str) -> Resolution | None:
        """Return a broken connection if a link evidently means one other broker of its project, and misses it.

        That broker has the port. The host is loopback, or else its name, apart from a slip or the namespace.
        """
        link, port = source.endpoint, dial.address.port
        if link.packaged is None or not runs_in_container(link) or port is None:
            return None
        key = link.home, link.broker.family.name, host, port
        if key not in self._meant:
            self._meant[key] = [other for other in self._brokers.get(link.home, ()) if _fits(link, other, host, port)]
        meant = [other for other in self._meant[key][:3] if other.endpoint is not link]
        path = self._clients.of_link(source, dial, host, meant[0]) if len(meant) == 1 else None
        return None if path is None else broken_connection(source, meant[0], path)

    def _between_containers(self, dial: Dial[NetworkEnd], source: PackagedEnd, answer: Answer) -> Resolution:
        resolution, host, ends = answer
        if path := no_way_out(source, host, self._repository):
            return resolution._replace(path=path)
        if dial.purpose is Purpose.CLIENT and resolution.targets:
            return resolution
        named = self._brokers.get(((ends[0] if ends else dial.source).home, host), ())
        broken = separate_networks(source, named, host, self._repository)
        # A link that may reach another broker remains a guess, so that it closes no loop.
        if broken is None or (dial.purpose is Purpose.LINK and broken.path and broken.path.doubt):
            return resolution
        return broken

    def _between_pods(self, dial: Dial[NetworkEnd], source: PackagedEnd, answer: Answer) -> Resolution:
        resolution, host, ends = answer

        def running(keys: Sequence[Hashable]) -> list[PackagedBroker]:
            brokers = [broker for key in dict.fromkeys(keys) for broker in self._brokers.get(key, ())]
            if dial.purpose is Purpose.LINK:
                return running_with(source, brokers)
            return [broker for broker in brokers if broker.endpoint in ends and not broker.endpoint.broker.shares_nodes]

        if missed := running([(network, host) for network in source.placement.networks]):
            resolution = self._pods.through_selector(source, missed, host, resolution)
        if resolution.kind not in ("found", "foreign") or resolution.path is not None:
            return resolution
        targets = running((*resolution.targets, *resolution.replicas))
        return self._pods.to_pods(source, targets, host, dial.address.port, resolution)

    @cached_property
    def _pods(self) -> PodPaths:
        from momlint.readers.inputs.paths.kubernetes import PodPaths

        return PodPaths(self._repository)

    @cached_property
    def _clients(self) -> ClientAddresses:
        from momlint.readers.inputs.paths.client_addresses import ClientAddresses

        return ClientAddresses(self._repository)


def with_member_paths(peers: _Peers, servers: Sequence[BrokerEndpoint], repository: Repository) -> _Peers:
    """Return `peers` with the exact resolutions of each server that has a container of its own.

    A server is a client of the other servers, so the rules for clients apply: no guesses, and a closed path for a name
    that does not resolve. A *coordinator*, such as ZooKeeper, is no broker. Its family recognises its containers.
    """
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


def _fits(link: BrokerEndpoint, other: PackagedBroker, host: str, port: int) -> bool:
    """Return whether a broker serves a link on a port, and `host` is loopback or nearly one of its names."""
    broker, name = other.endpoint, host.partition(".")[0]
    if port not in broker.ports or not link.broker.family.connects_to(broker.broker.family):
        return False
    if is_loopback(host) or name in broker.service_names:
        return True
    return any(is_slip(name, known) and is_misspelling(name, known) for known in broker.service_names)
