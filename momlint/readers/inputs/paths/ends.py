"""Finds the project and the placement of each end of a connection that runs in a container.

`Repository` searches the rest of the repository for what may open a path that the two ends leave closed.
"""

from __future__ import annotations

import contextlib
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Generic, NamedTuple, TypeAlias, TypeVar

from momlint.base.hosts import is_internal, is_loopback
from momlint.base.phrasing import reason_of
from momlint.model.network.applications import Application
from momlint.model.network.hop_facts import NetworkPath
from momlint.model.network.peers import Resolution
from momlint.readers.formats.model import Project, Service, UnreadWorkload
from momlint.readers.formats.reachability import Placement
from momlint.readers.inputs.addresses.claims import Claims
from momlint.readers.inputs.addresses.endpoints import (
    BrokerEndpoint,
    ClientEnd,
    Dial,
    NetworkEnd,
    names_on_networks,
    place_of,
)
from momlint.readers.inputs.addresses.searching import run_together
from momlint.readers.inputs.packagings import known_products
from momlint.readers.products.identification import broker_distribution
from momlint.source.workspace import Workspace

if TYPE_CHECKING:
    from momlint.readers.formats.kubernetes.addresses.surroundings import Surroundings


_MISSED_NAMES = ("no-such-host", "no-such-pod", "no-such-service", "own-container")
End_co = TypeVar("End_co", bound=NetworkEnd, covariant=True)


class Repository:
    """The `projects` of a run, and its other files. Nothing is read until a path needs it."""

    def __init__(self, projects: Sequence[Project], kinds: Mapping[str, str], claims: Claims) -> None:
        self.projects, self.claims = projects, claims
        self._kinds, self._workspace = kinds, claims.workspace
        self._surroundings: dict[str, Surroundings] = {}

    def projects_naming(self, networks: Iterable[str], host: str) -> list[Project]:
        """Return the projects in which a service, even a stopped one, has a host name on one of the networks."""
        return [project for network in networks for project, _ in self._naming.get((network, host), ())]

    def unread_broker_at(self, dial: Dial[NetworkEnd], host: str) -> str:
        """Return the name of the unread broker that a host leads to, or an empty string.

        The Services of an unread chart are unknown, but they are named after its release or after the chart.
        """
        source = dial.source
        named = (entry for network in source.networks for entry in self._naming.get((network, host), ()))
        for project, service in named:
            distribution = broker_distribution(service)
            is_own = source.home is not None and project is source.home.project and source.sees_other_service(host)
            if distribution and dial.protocol in distribution.protocols and (is_own or not distribution.reader):
                return service.name
        if not source.namespaces or is_loopback(host) or not (is_internal(host) or host.count(".") == 1):
            return ""
        if source.home is not None and _names_replica(host, source.home.project):
            return ""
        label = f"-{host.partition('.')[0]}-"
        for workload in self.unread_beside(source.home.project if source.home else None):
            distribution = workload.distribution
            if distribution and dial.protocol in distribution.protocols:
                names = (workload.name, *distribution.charts)
                if any(f"-{name}-" in label for name in names):
                    return workload.name
        return ""

    def unread_beside(self, project: Project | None) -> list[UnreadWorkload]:
        """Return the unread workloads, except for the copies that other overlays make of a project's own."""
        services = (*project.services, *project.stopped) if project else ()
        own = {(service.container.service.file, service.replica_of or service.name) for service in services}
        unread_here = project.unread if project else ()
        return [entry for entry in self.unread if entry in unread_here or (entry.file, entry.name) not in own]

    @cached_property
    def unread(self) -> list[UnreadWorkload]:
        """Return the charts and containers that no reader expanded."""
        return [workload for project in self.projects for workload in project.unread]

    @cached_property
    def _naming(self) -> Mapping[tuple[str, str], list[tuple[Project, Service]]]:
        naming = defaultdict(list)
        for project in self.projects:
            for service in (*project.services, *project.stopped):
                for name in names_on_networks(service):
                    naming[name].append((project, service))
        return naming

    @cached_property
    def published_ports(self) -> frozenset[int]:
        """Return the ports of the machine that any service publishes."""
        return frozenset(
            port for project in self.projects for service in project.services for port in service.published
        )

    @cached_property
    def has_policies(self) -> bool:
        """Return whether the run may have a NetworkPolicy."""
        if any(project.policies for project in self.projects):
            return True
        return any(b"NetworkPolicy" in data for data in self._manifests.values())

    @cached_property
    def _manifests(self) -> dict[str, bytes]:
        manifests = {}
        for file, kind in self._kinds.items():
            if kind == "kubernetes":
                with contextlib.suppress(OSError):  # The Kubernetes reader reports the file.
                    manifests[file] = self._workspace.access(file).read(file)
        return manifests

    def around(self, end: PackagedEnd) -> Surroundings:
        """Return the files below the root of an end's project."""
        from momlint.readers.formats.kubernetes.addresses.surroundings import Surroundings
        from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository

        file, workspace = end.project.file, self._workspace
        root = workspace.root_of(file)
        if root not in self._surroundings:
            access = workspace.access(file)
            access.excludes = workspace.excludes
            manifests = ManifestRepository(file, access, workspace.variables, known_products())
            self._surroundings[root] = Surroundings(manifests, self._manifests)
        return self._surroundings[root]


def _names_replica(host: str, project: Project) -> bool:
    """Return whether a host names a pod of one of a project's own StatefulSets, with any number."""
    workload, _, number = host.partition(".")[0].rpartition("-")
    replicas = (name for service in project.services for name in service.container.replica_names[:1])
    return number.isdecimal() and any(name.rpartition("-")[0] == workload for name in replicas)


class Packaged(NamedTuple, Generic[End_co]):
    """An end in a container. A sidecar has the `placement` of the service that owns its network stack."""

    endpoint: End_co
    project: Project
    placement: Placement

    @property
    def name(self) -> str:
        """Return the name of its own service."""
        return self.endpoint.name or ""


PackagedEnd: TypeAlias = Packaged[NetworkEnd]
PackagedBroker: TypeAlias = Packaged[BrokerEndpoint]


def may_restrict_paths(project: Project) -> bool:
    """Return whether a project has pods, or Compose services on different or internal networks."""
    networks = {frozenset(service.networks) for service in project.services if service.membership}
    if len(networks) > 1 or frozenset() in networks:
        return True
    return any(service.pod or (service.membership and service.membership.is_internal) for service in project.services)


def running_with(source: PackagedEnd, ends: Sequence[PackagedBroker]) -> list[PackagedBroker]:
    """Return the brokers that may run with `source`. Variants with the same name are deployed together."""
    possible = [end for end in ends if run_together(source.endpoint, end.endpoint)]
    return [end for end in possible if end.endpoint.variant == source.endpoint.variant] or possible


def broken_connection(source: PackagedEnd, target: PackagedBroker, path: NetworkPath) -> Resolution:
    """Return the broker that an address is meant for, with the closed path that keeps `source` from connecting."""
    own, broker = source.endpoint, target.endpoint.broker
    is_foreign = isinstance(own, BrokerEndpoint) and not own.broker.family.connects_to(broker.family)
    return Resolution("foreign" if is_foreign else "found", (broker.id,), path=path)


def misses_name(resolution: Resolution) -> bool:
    """Return whether an address only means its target, because the host itself leads to no broker."""
    return resolution.path is not None and reason_of(resolution.path.reason) in _MISSED_NAMES


def client_end(broker: BrokerEndpoint, application: Application, workspace: Workspace) -> ClientEnd:
    """Return the container of a broker as a client that has the sessions of `application`."""
    assert broker.home is not None
    pod = broker.placement.pod if broker.placement else None
    return ClientEnd(
        slot=broker.slot,
        variant=broker.variant,
        folders=broker.folders,
        name=broker.name,
        home=broker.home,
        service=broker.service,
        other_services=broker.home.named,
        application=application,
        place=place_of(broker.slot, broker.variant, workspace.root_of(broker.slot)),
        namespace=pod.namespace.name if pod else "",
    )
