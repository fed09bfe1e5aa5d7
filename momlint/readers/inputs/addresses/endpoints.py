"""Describes the two ends of a connection: where each runs, and under which names.

The resolver gets a `Dial` from one end, and returns an `Answer`.

The words in a project's path name its environment. For example, a client in ``apps/prod`` uses the broker in
``brokers/prod``, not the one in ``brokers/dev``.
"""

from __future__ import annotations

import enum
import os
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Generic, NamedTuple, TypeVar

from momlint.base.environments import environments_in
from momlint.base.hosts import CLUSTER_NETWORK
from momlint.base.phrasing import reason_of
from momlint.base.read_cache import once_per_run
from momlint.base.spelling import WORD
from momlint.model.network.addresses import Address
from momlint.model.network.applications import Application
from momlint.model.network.broker import Broker
from momlint.model.network.peers import Resolution
from momlint.model.units import Package
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.reachability import Placement
from momlint.readers.inputs.reading.outlines import BrokerOutline, outline_of
from momlint.readers.products.naming import host_names_of, stem_of
from momlint.source.gaps import Aspect, Extent, Gap
from momlint.source.workspace import enclosing_folders


@dataclass(eq=False)
class RunningProject:
    """One variant of a project, with its services by name."""

    package: Package
    project: Project

    @cached_property
    def services(self) -> Mapping[str, Service]:
        """Return the services by name."""
        return {service.name: service for service in self.project.services}

    @cached_property
    def named(self) -> Mapping[tuple[str, str], list[Service]]:
        """Return the services that have each pair of a network and a host name."""
        named = defaultdict(list)
        for service in self.project.services:
            for name in names_on_networks(service):
                named[name].append(service)
        return dict(named)

    @cached_property
    def with_sidecars(self) -> frozenset[str]:
        """Return the names of the services whose network stack another service uses."""
        return frozenset(service.shares_network for service in self.project.services if service.shares_network)

    @cached_property
    def unknown_names(self) -> list[tuple[str, Extent]]:
        """Return each host name or network that the repository does not show, after the name of its service."""
        aspects = (Aspect.ALIAS, Aspect.HOST_NAME, Aspect.NETWORK)
        return [
            (service.name, gap.extent)
            for service in self.project.services
            for gap in service.problems
            if isinstance(gap, Gap) and gap.extent and gap.extent.aspect in aspects
            if reason_of(gap.message) != "replicas-as-one"
        ]

    def stack_owner(self, service: Service) -> Service:
        """Return the service whose network stack a service uses. Unless that is a sidecar, it is the same one."""
        return self.services.get(service.shares_network or "", service)


@dataclass(eq=False, kw_only=True)
class NetworkEnd:
    """A broker, an application or a script that opens or accepts connections.

    `slot` identifies the project or standalone file, and `variant` one of its alternative configurations.
    Ends with the same `slot` and `variant` always run together. Those that differ only in `variant` never do.
    """

    slot: str
    variant: str = ""
    #: The enclosing folders, nearest first.
    folders: tuple[str, ...] = ("",)
    #: Its name in a manifest or a packaging file.
    name: str | None = None
    home: RunningProject | None = None
    service: Service | None = None
    #: That of its network stack. A standalone file has none.
    placement: Placement | None = None
    #: The slots of the projects that mount its file but never start it.
    unused_in: frozenset[str] = frozenset()
    #: The network and the host name of the project's services. A broker omits those that have links.
    other_services: Collection[tuple[str, str]] = frozenset()

    def __post_init__(self) -> None:
        if self.home and self.service:
            self.placement = self.home.stack_owner(self.service)

    def sees_other_service(self, host: str) -> bool:
        """Return whether one of the `other_services` has a host name on one of its networks."""
        return any((network, host) in self.other_services for network in self.networks)

    @property
    def networks(self) -> list[str]:
        """Return the real names of its networks."""
        return sorted(self.placement.networks) if self.placement else []

    @property
    def stack(self) -> str:
        """Identify its network stack. That of the machine is ``host``."""
        if self.placement is None or self.placement.shares_network == "host":
            return "host"
        owner = self.home.stack_owner(self.service).name if self.home and self.service else self.name
        return f"{self.slot}#{owner}"

    @cached_property
    def names(self) -> frozenset[tuple[str, str]]:
        """Return the network and the host name of each of its container's names."""
        return names_on_networks(self.placement) if self.placement else frozenset()

    @cached_property
    def service_names(self) -> frozenset[str]:
        """Return the host names of its container on all networks."""
        return frozenset(name for _, name in self.names)

    @cached_property
    def namespaces(self) -> frozenset[str]:
        """Return the Kubernetes namespaces in which it runs or has a name."""
        if self.placement is None or CLUSTER_NETWORK not in self.placement.networks:
            return frozenset()
        return frozenset(name.partition("/")[2] for name in self.placement.networks if name != CLUSTER_NETWORK)


Source_co = TypeVar("Source_co", bound=NetworkEnd, covariant=True)


class Purpose(enum.Enum):
    """Why a connection is opened."""

    LINK = enum.auto()
    CLIENT = enum.auto()
    SETUP = enum.auto()


class Dial(NamedTuple, Generic[Source_co]):
    """A connection that `source` opens. Only a client states a `protocol`: a link has that of its broker."""

    source: Source_co
    address: Address
    purpose: Purpose
    protocol: str = ""
    #: Whether the address is in a broker's settings, and not in those of an application.
    is_learnt: bool = False


class Answer(NamedTuple):
    """What a dial leads to. `host` is the host name after all aliases.

    For a set-up, `ends` are the services at the address. For a client, they are brokers of one project: those at the
    address, or those that it may mean if the resolution has no targets.
    """

    resolution: Resolution
    host: str
    ends: Sequence[NetworkEnd] = ()


@dataclass(eq=False, kw_only=True)
class BrokerEndpoint(NetworkEnd):
    """A broker that can connect to others and be connected to."""

    broker: BrokerOutline
    #: Lower-case names that are guessed from its file's path.
    file_names: frozenset[str] = frozenset()
    #: The addresses that a manifest gives it. A port of None matches any port.
    hosts: list[tuple[str, int | None]] = field(default_factory=list)
    #: The whole configuration of a packaged broker. Another process may have read a standalone file.
    packaged: Broker | None = None

    @property
    def identity(self) -> str:
        """Return a key that all variants of this broker share."""
        return self.slot if self.placement is None else self.broker.id

    @cached_property
    def addresses(self) -> dict[tuple[str, int | None], Address]:
        """Return the addresses that the broker connects to, by host and port."""
        return {(address.host, address.port): address for address in self.broker.addresses}

    @cached_property
    def ports(self) -> frozenset[int]:
        """Return the ports of the known listeners."""
        return self.broker.ports

    def publishes(self, port: int | None) -> bool:
        """Return whether the container has a port of the machine, under another number than its own."""
        return self.placement is not None and self.placement.published.get(port or 0, port) != port

    def listens(self, port: int | None) -> bool:
        """Return whether the broker may have a listener on `port`."""
        return port is None or port in self.ports or not self.broker.ports_known

    def forwarded(self, host: str) -> Mapping[int, int | None]:
        """Return the ports that a Kubernetes Service forwards under this host name. Other names have none."""
        return self.placement.ports.get(host, {}) if self.placement else {}

    def accepts(self, port: int | None) -> bool:
        """Return whether `port` is a listener, or is published and leads to one."""
        published = self.placement.published if self.placement is not None else {}
        return self.listens(port) or (port is not None and port in published and self.listens(published[port]))


class ProjectLocation(NamedTuple):
    """One variant of a project. `folders` enclose its main file, nearest first. `words` are in its path and variant."""

    file: str
    variant: str
    folders: tuple[str, ...]
    words: frozenset[str]
    environments: frozenset[str]

    def is_nested_with(self, other: ProjectLocation) -> bool:
        """Return whether the folder of one project contains the other project."""
        return self.folders[0] in other.folders or other.folders[0] in self.folders

    def shared_depth(self, file: str) -> int:
        """Count the folders that enclose both the project and a file."""
        return len({*self.folders}.intersection(enclosing_folders(file)))


@dataclass(eq=False, kw_only=True)
class ClientEnd(NetworkEnd):
    """An application. A KEDA scaler has no `service`, and `namespace` is empty outside Kubernetes."""

    home: RunningProject
    application: Application
    place: ProjectLocation
    namespace: str
    #: The brokers that a host name without a broker cannot mean, because the client uses them for something else.
    other_brokers: Collection[BrokerEndpoint] = frozenset()

    @property
    def is_in_kubernetes(self) -> bool:
        """Return whether the client is a pod or a KEDA scaler."""
        return bool(self.namespace)

    @property
    def stack(self) -> str:
        """Identify its network stack. One client stands for all pods of its workload."""
        return workload_of(self.service) if self.is_in_kubernetes and self.service else super().stack

    def shares_project(self, other: NetworkEnd) -> bool:
        """Return whether an end belongs to the same variant of the same project."""
        own = self.home.package
        return other.home is not None and (own.file, own.variant) == (
            other.home.package.file,
            other.home.package.variant,
        )

    def is_with(self, other: NetworkEnd) -> bool:
        """Return whether an end is deployed with the client. Several Kubernetes projects may share a manifest."""
        if self.is_in_kubernetes and other.home and (self.slot == other.slot or self.slot in other.home.project.texts):
            return True
        return self.shares_project(other)


def runs_in_container(endpoint: BrokerEndpoint) -> bool:
    """Return whether the files show the networks of a broker, so that the rules for clients apply."""
    return endpoint.service is not None and endpoint.service.container.platform in ("docker", "kubernetes")


def workload_of(service: Service) -> str:
    """Identify the Compose service or the workload that defines a container, in whichever project it is read."""
    at = service.container.service
    return f"{at.file}:{at.span.start.line}:{at.span.start.column}"


def names_on_networks(placement: Placement) -> frozenset[tuple[str, str]]:
    """Return the network and the host name of each name of a container."""
    return frozenset((network, name) for network, names in placement.networks.items() for name in names)


def endpoint_of(broker: Broker) -> BrokerEndpoint:
    """Create the endpoint for a broker whose deployment is already known, so that folders do not matter."""
    return BrokerEndpoint(broker=outline_of(broker), slot=broker.id, file_names=host_names_of(broker.file))


@once_per_run
def place_of(file: str, variant: str, root: str) -> ProjectLocation:
    """Return the place of a project. Only the part of its path below `root` names an environment."""
    words = frozenset(WORD.findall(f"{os.path.splitext(os.path.relpath(file, root))[0]} {variant}".lower()))
    # The usual name of a Compose file does not name an environment.
    if "compose" in words:
        words -= {"docker"}
    return ProjectLocation(file, variant, enclosing_folders(file), words, environments_in(words))


def own_folder(file: str) -> str | None:
    """Return the absolute path of the folder that a broker is named after, or None if its file names it."""
    name = stem_of(file)
    return next((folder for folder in enclosing_folders(file) if os.path.basename(folder) == name), None)


def site_parent(file: str) -> str:
    """Return the absolute path of the folder that holds a standalone broker's file, or its `own_folder`."""
    return os.path.dirname(own_folder(file) or os.path.abspath(file))


def fitting(client: ProjectLocation, rivals: Sequence[ProjectLocation]) -> list[ProjectLocation]:
    """Choose among the projects that have the same address. The result is empty if the choice would be a guess."""
    if len(rivals) == 1:
        return [*rivals]
    common = frozenset.intersection(*(rival.words for rival in rivals))
    distinctive = {rival: rival.words - common for rival in rivals}
    environments = {rival: environments_in(words) for rival, words in distinctive.items()}
    # A rival matches if the client's path has its distinctive words, or names its environments.
    scores = {}
    for rival, words in distinctive.items():
        shares_environment = bool(environments[rival]) and environments[rival] <= client.environments
        if words and (words <= client.words or shares_environment):
            scores[rival] = len(words & client.words) + len(environments[rival])
    if scores:
        best = max(scores.values())
        chosen = [rival for rival, score in scores.items() if score == best]
        return chosen if len({rival.file for rival in chosen}) == 1 else []
    # No rival is meant for the client's environment, so only a generic one fits.
    if client.environments - environments_in(common):
        return [rival for rival, words in distinctive.items() if not words][:1]
    # A client without variants runs in each environment.
    are_variants = len({rival.file for rival in rivals}) == 1
    are_environments = len({*environments.values()} - {frozenset()}) == len(rivals)
    return [*rivals] if not client.variant and (are_variants or are_environments) else []
