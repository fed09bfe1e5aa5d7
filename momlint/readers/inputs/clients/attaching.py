"""Attaches each client application to the deployments whose brokers it connects to.

`with_clients` resolves the addresses of every client, groups the answers by the broker's project, and adds them to each
deployment that contains that project. Every client gets an entry in the census, also if it reaches no broker.

`Neighbourhoods` collects what the reader of applications needs from outside a project: the nearest brokers, and the
modules.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from typing import Final

from momlint.base.hosts import CLUSTER_NETWORK, server_name
from momlint.findings.census import CensusEntry
from momlint.model.facts.clients import CLIENT_PROTOCOLS, NearbyBroker, Surroundings
from momlint.model.units import DeclaredHosts, DeployedClient, Deployment, Package, remainder_of
from momlint.readers.formats.compose.builds import module_files
from momlint.readers.formats.filesystem import ContainerFiles, root_of
from momlint.readers.formats.kubernetes import KUSTOMIZATIONS
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.reachability import Creator, Placement
from momlint.readers.inputs.addresses.endpoints import (
    BrokerEndpoint,
    ClientEnd,
    NetworkEnd,
    RunningProject,
    place_of,
    workload_of,
)
from momlint.readers.inputs.addresses.resolving import AddressIndex
from momlint.readers.inputs.clients.addresses import (
    ELSEWHERE,
    NOT_STARTED,
    Reach,
    advertised_by,
    advertised_reaches,
    entry_of,
    reaches_of,
)
from momlint.readers.inputs.clients.reading import applications_of, client_projects, containers_of
from momlint.readers.inputs.groups.candidates import CollectedBrokers, DeploymentCandidate
from momlint.readers.inputs.paths.ends import Repository
from momlint.readers.inputs.paths.refining import NetworkPaths
from momlint.readers.products.identification import broker_distribution
from momlint.source.workspace import Workspace

_Reaches = dict[ClientEnd, list[Reach]]

#: A port in a broker's own settings, as in ``JMX_PORT 9101``, ``agent.jar=7071`` or ``0.0.0.0:8081``.
_PORT: Final = re.compile(r"(?i)(?:port\W{1,4}|jar=|:|-m |http\W{1,4})([0-9]{2,5})\b")


def with_clients(
    deployments: Sequence[Deployment],
    collected: CollectedBrokers,
    kinds: Mapping[str, str],
    workspace: Workspace,
    hosts: DeclaredHosts,
) -> list[Deployment]:
    """Add the applications and their files to the deployments. A remainder holds those that belong to none."""
    candidates, claims = collected.candidates, collected.claims
    brokers = [broker for candidate in candidates for broker in (*candidate.endpoints, *candidate.servers)]
    projects = client_projects(collected.projects)
    clients, stopped = [*_clients(projects, brokers, workspace)], [*_stopped(projects, workspace)]
    if not clients:
        return [*deployments, *remainder_of(stopped)]
    repository = Repository([*collected.projects.values()], kinds, claims)
    paths = NetworkPaths(brokers, repository)
    index = AddressIndex(brokers, claims=claims, services=clients, hosts=hosts, with_path=paths.with_path)
    reaches = {client: [*reaches_of(client, index, repository)] for client in clients}
    if advertised := advertised_by(brokers, (peer for deployment in deployments for peer in deployment.cluster_peers)):
        for client, own_reaches in reaches.items():
            own_reaches.extend([*advertised_reaches(client, own_reaches, advertised, index)])
    uses = _by_source(reaches, collected, workspace)
    attached = [_clients_of(deployment, uses) for deployment in deployments]

    # A client that reaches no broker is listed with the deployment of its own project.
    placed = {client for own in attached for client in own}
    unplaced: dict[tuple[str, str], list[CensusEntry]] = defaultdict(list)
    for client in clients:
        if client not in placed:
            unplaced[client.home.package.file, client.variant].append(_entry(client, (), reaches[client]))
    completed, listed = [], set()
    for deployment, own in zip(deployments, attached, strict=True):
        entries = [_entry(client, inside, reaches[client]) for client, inside in own.items()]
        entries += (
            entry for package in deployment.packages for entry in unplaced.get((package.file, package.variant), ())
        )
        listed.update(entries)
        completed.append(_with_applications(deployment, own)._replace(census=(*deployment.census, *entries)))
    others = (entry for entries in unplaced.values() for entry in entries if entry not in listed)
    remainders = remainder_of([*others, *stopped])
    return [*completed, *remainders, *_stopped_broker_remainders(reaches, repository)]


def _stopped_broker_remainders(reaches: _Reaches, repository: Repository) -> Iterator[Deployment]:
    """Yield a remainder with the fault of each stopped broker that a pod needs."""
    pods = (client for client in reaches if client.is_in_kubernetes)
    unanswered = [(pod, host) for pod in pods for host in _unanswered_hosts(reaches[pod])]
    if unanswered and any(project.stopped for project in repository.projects):
        from momlint.readers.inputs.paths.kubernetes import stopped_broker_faults

        for fault in stopped_broker_faults(unanswered, repository):
            assert fault.file is not None
            yield Deployment(fault.file, (fault.file,), unloaded=(fault,), is_remainder=True)


def _unanswered_hosts(reaches: Sequence[Reach]) -> Iterator[str]:
    """Yield the hosts of each session of a client that reaches no broker."""
    answered = {reach.session for reach in reaches if reach.broker}
    for reach in reaches:
        if reach.key and reach.session not in answered:
            _, host, _ = reach.key
            yield host


def _clients(
    projects: Mapping[Package, Project], brokers: Sequence[BrokerEndpoint], workspace: Workspace
) -> Iterator[ClientEnd]:
    """Yield the applications of the projects. A container that runs a broker is not an application."""
    running = {_identity(broker.service) for broker in brokers if broker.service}
    neighbourhoods = Neighbourhoods(brokers)
    for package, project in projects.items():
        names = tuple(
            service.name
            for service in containers_of(project)
            if _identity(service) not in running and broker_distribution(service) is None
        )
        if not names and not project.scalers:
            continue
        folders = place_of(package.file, package.variant, workspace.root_of(package.file)).folders
        surroundings = neighbourhoods.of(project, folders)
        home = RunningProject(package._replace(services=names, surroundings=surroundings), project)
        is_plain = package.format == "kubernetes" and os.path.basename(package.file) not in KUSTOMIZATIONS
        for application, service in applications_of(home.package, project, workspace).values():
            file = application.owner.file_of(application.at) if is_plain else package.file
            place = place_of(file, package.variant, workspace.root_of(file))
            namespace = application.sessions[0].namespace
            yield ClientEnd(
                slot=file,
                variant=package.variant,
                folders=place.folders,
                name=application.name,
                home=home,
                service=service,
                placement=service or _in_namespace(namespace),
                other_services=home.named,
                application=application,
                place=place,
                namespace=namespace,
            )


def _in_namespace(namespace: str) -> Placement:
    return Placement(networks=dict.fromkeys((CLUSTER_NETWORK, f"{CLUSTER_NETWORK}/{namespace}"), frozenset()))


def _identity(service: Service) -> Hashable:
    return workload_of(service), service.container.image


def _stopped(projects: Mapping[Package, Project], workspace: Workspace) -> Iterator[CensusEntry]:
    """Yield the clients that no variant of their project starts."""
    started = {
        (project.file, service.replica_of or service.name)
        for project in projects.values()
        for service in project.services
    }
    for package, project in projects.items():
        idle = (service for service in project.stopped if (project.file, service.name) not in started)
        if names := tuple(service.name for service in idle if broker_distribution(service) is None):
            stopped = replace(project, services=[*project.stopped], scalers=())
            for application, _ in applications_of(package._replace(services=names), stopped, workspace).values():
                yield entry_of(application, project, [NOT_STARTED])


def _by_source(reaches: _Reaches, collected: CollectedBrokers, workspace: Workspace) -> dict[Hashable, _Reaches]:
    """Group the answers by the package or the standalone file of their broker."""
    candidates: dict[NetworkEnd, DeploymentCandidate] = {
        broker: candidate for candidate in collected.candidates for broker in (*candidate.endpoints, *candidate.servers)
    }
    uses: dict[DeploymentCandidate, _Reaches] = defaultdict(dict)
    for client, own in reaches.items():
        for reach in own:
            if reach.broker:
                uses[candidates[reach.broker]].setdefault(client, []).append(reach)
    return {candidate.source: _without_namesakes(own, candidate, workspace) for candidate, own in uses.items()}


def _without_namesakes(uses: _Reaches, candidate: DeploymentCandidate, workspace: Workspace) -> _Reaches:
    """Keep the nearest of the workloads that have one name in one namespace. The others run in other clusters."""
    file, broker = candidate.source.file, (*candidate.endpoints, *candidate.servers)[0]
    words = place_of(file, candidate.variant, workspace.root_of(file)).words

    def rank(client: ClientEnd) -> tuple[bool, int, int]:
        return client.is_with(broker), client.place.shared_depth(file), len(client.place.words & words)

    namesakes: dict[Hashable, list[ClientEnd]] = defaultdict(list)
    for client in uses:
        namesakes[(client.name, client.namespace) if client.is_in_kubernetes else client].append(client)
    kept: _Reaches = {}
    for clients in namesakes.values():
        best = max(map(rank, clients)) if len(clients) > 1 else None
        kept.update((client, uses[client]) for client in clients if best is None or rank(client) == best)
    return kept


def _clients_of(deployment: Deployment, uses: Mapping[Hashable, _Reaches]) -> _Reaches:
    """Return the clients of a deployment's brokers. `uses` has those of each package or standalone file."""
    clients: _Reaches = defaultdict(list)
    # The other variants of a Compose project never run with the one in the deployment.
    variants = {package.file: package.variant for package in deployment.packages}
    for source in (*deployment.packages, *deployment.loose):
        for client, reaches in uses.get(source, {}).items():
            if client.is_in_kubernetes or variants.get(client.slot, client.variant) == client.variant:
                clients[client] += reaches
    return clients


def _entry(client: ClientEnd, inside: Sequence[Reach], reaches: Sequence[Reach]) -> CensusEntry:
    """Return the entry of a client, from its addresses `inside` one deployment and those that lead to no broker."""
    answered = {(reach.session, reach.key) for reach in reaches if reach.broker}
    unanswered = (reach for reach in reaches if (reach.session, reach.key) not in answered)
    outcomes = [reach.outcome for reach in (*inside, *unanswered)]
    return entry_of(client.application, client.home.project, outcomes or [ELSEWHERE])


def _with_applications(deployment: Deployment, reaches: _Reaches) -> Deployment:
    if not reaches:
        return deployment
    homes: dict[RunningProject, list[ClientEnd]] = defaultdict(list)
    for client in reaches:
        homes[client.home].append(client)
    files = (file for home, clients in homes.items() for file in _files(home.project, clients))
    deployed = tuple(
        (home.package, tuple(_deployed(client, reaches[client]) for client in clients))
        for home, clients in homes.items()
    )
    return deployment._replace(files=tuple(dict.fromkeys([*deployment.files, *files])), clients=deployed)


def _files(project: Project, clients: Iterable[ClientEnd]) -> Iterator[str]:
    """Yield the files of the repository that describe some applications."""
    yield from (file for file in project.texts if file not in project.origins)
    for owner in (client.application.owner for client in clients):
        names = (*(name for name, _ in owner.texts), *owner.consulted)
        yield from (name for name in names if name not in owner.origins and name not in project.origins)


def _deployed(client: ClientEnd, reaches: Sequence[Reach]) -> DeployedClient:
    return DeployedClient(
        client.application.owner.id, tuple((reach.session, reach.key, reach.resolution) for reach in reaches)
    )


class Neighbourhoods:
    """The brokers of a run, by their projects and their folders."""

    def __init__(self, brokers: Sequence[BrokerEndpoint]) -> None:
        self._at: dict[str, list[BrokerEndpoint]] = defaultdict(list)
        for broker in brokers:
            own_protocol = next(iter(broker.broker.family.client_protocols), "")
            if own_protocol in CLIENT_PROTOCOLS and not broker.broker.shares_nodes:
                for place in (broker.slot, *broker.folders):
                    self._at[place].append(broker)
        self._described = cache(self._describe)

    def of(self, project: Project, folders: Sequence[str]) -> Surroundings:
        """Return the surroundings of a project. `folders` enclose it, nearest first."""
        # The manifests of one cluster are often several projects.
        is_cluster = any(service.pod for service in project.services)
        places = folders if is_cluster else (project.file, *folders)
        place = next(filter(self._at.__contains__, places), None)
        files = next((service.files for service in project.services if isinstance(service.files, ContainerFiles)), None)
        if place is None or files is None:
            return Surroundings()
        return Surroundings(self._described(place), module_files(root_of(project.file, files.access)))

    def _describe(self, place: str) -> tuple[NearbyBroker, ...]:
        return tuple(sorted({_nearby(broker) for broker in self._at[place] if broker.packaged}))


def _nearby(endpoint: BrokerEndpoint) -> NearbyBroker:
    broker, placement, service = endpoint.packaged, endpoint.placement, endpoint.service
    assert broker is not None
    protocols = tuple(known for name in broker.family.client_protocols for known in CLIENT_PROTOCOLS if known == name)
    ports = {
        listener.port: protocol
        for listener in broker.listeners
        for protocol in protocols
        if CLIENT_PROTOCOLS[protocol].service in listener.services or (not listener.services and len(protocols) == 1)
    }
    other_ports = set(endpoint.ports)
    if placement:
        forwarded = {port: target for targets in placement.ports.values() for port, target in targets.items()}
        ports |= {port: ports[target] for port, target in forwarded.items() if target is not None and target in ports}
        other_ports.update(forwarded, placement.published.values())
    services = {host for host in placement.ports if "." not in host} if placement else set()
    if not services and service and service.pod and service.pod.creator is not Creator.WORKLOAD:
        services.add(service.container.service.value)  # An operator names the Service for clients after its resource.
    is_alone = False
    if service:
        container = service.container
        texts = [f"{name} {value.value}" for name, value in container.environment.items()]
        texts += (word.value for word in container.command)
        texts += (text.text for name, text in broker.texts if name != container.service.file)
        other_ports.update(map(int, _PORT.findall(" ".join(texts))))
        has_sidecar = endpoint.home is not None and service.name in endpoint.home.with_sidecars
        is_alone = container.platform in ("docker", "kubernetes") and not service.shares_network and not has_sidecar
    return NearbyBroker(
        hosts=tuple(sorted(set(map(server_name, endpoint.service_names)) - {"localhost"})),
        protocols=tuple(protocol for protocol in protocols if protocol == protocols[0] or protocol in ports.values()),
        ports=tuple(sorted(ports.items())),
        other_ports=tuple(sorted(other_ports)),
        is_alone=is_alone,
        services=tuple(sorted(services)),
    )
