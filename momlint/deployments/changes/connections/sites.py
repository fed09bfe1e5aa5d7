"""Reads the sites of one revision: their servers, their Kubernetes Services, and the addresses of their containers."""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from functools import cached_property
from typing import Final, Literal, NamedTuple

from momlint.base.environments import environments_in
from momlint.base.hosts import service_of
from momlint.base.loading import load
from momlint.deployments.changes.connections.addresses import Setting, WrittenAddress, addresses_in, variable_key
from momlint.deployments.changes.connections.edits import EditableSpan
from momlint.deployments.changes.connections.kubernetes import KubernetesObjects, KubernetesService, Workload
from momlint.deployments.changes.connections.settings import setting_of, settings_in_words
from momlint.deployments.changes.renames.files import is_markup, is_settings, suffix_of, word_lists
from momlint.deployments.changes.renames.scanning import literals_in
from momlint.deployments.changes.renames.services import Service, built_folder
from momlint.model.facts.clients import CLIENT_PROTOCOLS
from momlint.model.network.broker import Broker
from momlint.model.network.locations import At
from momlint.model.network.model import Listener
from momlint.model.network.users import UserList
from momlint.readers.formats.compose.networks import replicas
from momlint.readers.formats.filesystem import ContainerFiles, Mount
from momlint.readers.formats.kubernetes import WORKLOADS
from momlint.readers.formats.model import Project, real_place
from momlint.readers.formats.model import Service as Container
from momlint.readers.inputs.reading.brokers import read_service
from momlint.readers.products.applications.keys import key_table, read_key, words_of
from momlint.readers.products.distributions import DISTRIBUTIONS
from momlint.readers.products.registry import PRODUCTS
from momlint.source.origin import Sourced
from momlint.source.values import walk
from momlint.source.workspace import Workspace

COMPOSE: Final = "compose"
KUBERNETES: Final = "kubernetes"


class Reading(NamedTuple):
    """The inputs of a revision. Their names apply inside `entered`."""

    kinds: Mapping[str, str]
    workspace: Workspace
    entered: Callable[[], AbstractContextManager[None]]


@dataclass(eq=False)
class Server:
    """A Compose service, a known broker in Kubernetes, or a Kubernetes Service that leads to no known broker."""

    name: str
    site: Site
    place: EditableSpan
    #: The network and the host name of each of its names.
    names: frozenset[tuple[str, str]]
    #: What it still has after a rename, such as its image.
    trait: object
    #: The names that forward only some ports, as in `momlint.readers.formats.reachability.Placement.ports`.
    forwards: Mapping[str, Mapping[int, int | None]] = field(default_factory=dict)
    #: It is empty in Compose, and if it is chosen when the objects are applied.
    namespace: str = ""
    container: Container | None = None
    kubernetes_service: KubernetesService | None = None
    is_stopped: bool = False

    @cached_property
    def broker(self) -> Broker | None:
        """Return the broker that it runs, if momlint can read one."""
        return self.site.broker_in(self.container) if self.container and not self.container.is_application else None

    @property
    def key(self) -> str:
        """Return its key in `Site.servers`."""
        service = self.kubernetes_service
        return f"Service/{service.key}" if service else self.name

    @cached_property
    def hosts(self) -> frozenset[str]:
        """Return its host names on all networks."""
        return frozenset(host for _, host in self.names)

    @property
    def is_known_broker(self) -> bool:
        """Return whether its image or its settings are those of a broker."""
        if self.broker is not None:
            return bool(self.broker.family.client_protocols or self.broker.listeners)
        distribution = self.container and DISTRIBUTIONS.of_image(self.container.container.image)
        return bool(distribution and distribution.ports)

    @cached_property
    def workload(self) -> Workload | None:
        """Return the Kubernetes workload that runs it, unless an operator does or several do."""
        if self.kubernetes_service is not None:
            selected = self.site.objects.selected_by(self.kubernetes_service)
            return selected[0] if len(selected) == 1 else None
        definition = self.container.definition if self.container else None
        if definition is None or definition.kind not in WORKLOADS:
            return None
        return self.site.objects.workload_named(definition.name.value, definition.namespace)

    @cached_property
    def stated_ports(self) -> frozenset[int]:
        """Return the ports of its known listeners, and each number in its definition that may be another one."""
        definition = self.container.definition if self.container else None
        values = [value.value for path, value in walk(definition.body) if path[0] != "ports"] if definition else []
        if self.container is not None:
            values += (variable.value for variable in self.container.container.environment.values())
            values += map(str, self.container.published.values())
        numbers = frozenset(map(int, re.findall(r"\b[0-9]{2,5}\b", " ".join(values))))
        return numbers.union(self.broker.ports if self.broker else ())

    @property
    def has_known_ports(self) -> bool:
        """Return whether its files show all its listeners."""
        broker = self.broker
        return broker is not None and broker.ports_known and broker.is_fully_read and not broker.doubt

    @cached_property
    def client_listeners(self) -> list[Listener]:
        """Return the known listeners that serve clients, and not operators or other servers."""
        services = {*(facts.service for facts in CLIENT_PROTOCOLS.values()), "amqp10"}
        listeners = self.broker.listeners if self.broker else ()
        product = PRODUCTS.get(self.broker.kind) if self.broker else None
        if product is not None and product.unlinked_listeners:
            listeners = load(product.unlinked_listeners)(self.broker)
        return [
            listener
            for listener in listeners
            if listener.services & services or not (listener.services or listener.port in key_table().other_ports)
        ]

    @cached_property
    def settings(self) -> list[Setting]:
        """Return the values of its variables and flags."""
        return [*self.site.settings_of(self.container)] if self.container else []

    @property
    def sidecars(self) -> Sequence[Container]:
        """Return the other containers that use its network stack."""
        return self.site.sidecars.get(self.container.name, ()) if self.container else ()

    def users_at(self, listener: Listener) -> UserList | None:
        """Return who may log in at one of its listeners, or None if that is unknown."""
        return listener.users or (self.broker.users if self.broker else None)

    def name_for(self, host: str, namespace: str = "") -> str:
        """Return the name under which it answers a caller in a namespace, or an empty string."""
        if host in self.hosts:
            is_elsewhere = "." not in host and namespace and self.namespace not in ("", namespace)
            return "" if is_elsewhere else host
        short, stated = service_of(host, "")
        is_qualified = ".svc" in host or (stated and stated == namespace)
        is_open = self.site.platform == KUBERNETES and not self.namespace
        return short if is_open and is_qualified and short in self.hosts else ""

    def accepts(self, name: str, port: int | None) -> bool:
        """Return whether a port may be open under one of its names."""
        if port is None:
            return True
        if forwarded := self.forwards.get(name):
            return port in forwarded
        return not self.has_known_ports or (self.broker is not None and port in self.broker.ports)

    def place_of(self, at: At) -> EditableSpan:
        """Return the location of one of its broker's settings."""
        assert self.broker is not None
        file, span = self.broker.file_of(at), at.span
        while file in self.broker.origins:
            file, span = self.broker.origins[file].locate(span)
        return EditableSpan(*real_place(self.site.project, file, span))

    @cached_property
    def files(self) -> frozenset[str]:
        """Return the files besides those of its site that configure it."""
        return frozenset((*dict(self.broker.texts), *self.broker.consulted)) if self.broker else frozenset()


class Client(NamedTuple):
    """A container of a site. `stack` is the one whose network it uses, which may be itself."""

    site: Site
    container: Container
    stack: Container
    service: Service

    @property
    def namespace(self) -> str:
        """Return its namespace, if that is stated."""
        return _namespace_of(self.container)

    @property
    def profiles(self) -> set[str]:
        """Return the words in the variables that may select one of its settings files."""
        words: set[str] = set()
        for name, variable in self.container.container.environment.items():
            if not word_lists()["profiles"].isdisjoint(words_of(name)):
                words.update(words_of(variable.value))
        return words

    @property
    def mounts(self) -> Sequence[Mount]:
        """Return the files and folders that it has besides its image."""
        files = self.container.files
        return files.mounts if isinstance(files, ContainerFiles) else ()


class ContainerAddress(NamedTuple):
    """An address in a container's variables and commands, or in one of its embedded settings files."""

    address: WrittenAddress
    source: Literal["variable", "setting"]
    client: Client


class Site:
    """One variant of a project. Both revisions of a site have the same `key`.

    One that `is_plain` consists of Kubernetes manifests as they are written.
    """

    def __init__(self, platform: str, project: Project, reading: Reading, *, is_plain: bool) -> None:
        self.is_plain = is_plain
        self.platform, self.project, self._reading = platform, project, reading
        self.key = platform, project.file, project.variant
        self.files = frozenset((project.file, *project.texts, *project.values)) - project.origins.keys()
        self.environments = environments_of(words_of(f"{project.file} {project.variant}"))
        self.objects = KubernetesObjects(project, project.objects)

    def broker_in(self, container: Container) -> Broker | None:
        """Read the broker that a container runs."""
        with self._reading.entered():
            return read_service(self.project, container, self._reading.workspace)

    @cached_property
    def clients(self) -> list[Client]:
        """Return the containers that the site starts."""
        by_name = {container.name: container for container in self.project.services}
        clients = []
        for container in self.project.services:
            build = container.built_from
            service = Service(
                workloads=frozenset([container.replica_of or container.name]),
                folder=built_folder(build.folder, build.dockerfile) if build else "",
                platform=self.platform,
                images=frozenset(() if build else [container.container.image_name]),
            )
            clients.append(Client(self, container, by_name.get(container.shares_network or "", container), service))
        return clients

    @cached_property
    def sidecars(self) -> Mapping[str, list[Container]]:
        """Return the containers that use the network of another one, by its name."""
        sidecars = defaultdict(list)
        for container in self.project.services:
            sidecars[container.shares_network or ""].append(container)
        return sidecars

    @cached_property
    def servers(self) -> dict[str, Server]:
        """Return the servers by name. The first replica stands for all."""
        servers: dict[str, Server] = {}
        stacks = [(client.container, client.stack) for client in self.clients]
        if self.platform == COMPOSE:
            stacks += [(container, container) for container in self.project.stopped]
        for container, stack in stacks:
            server = self._server(container, stack)
            if first := servers.get(server.name):
                first.names, first.forwards = first.names | server.names, {**first.forwards, **server.forwards}
            elif self.platform == COMPOSE or (not container.is_application and server.broker):
                servers[server.name] = server
        taken = {host for server in servers.values() for _, host in server.names}
        for service in self.objects.services.values():
            if service.name not in taken:
                server = self._service_server(service)
                servers[server.key] = server
        return servers

    @cached_property
    def addresses(self) -> list[ContainerAddress]:
        """Return the addresses of its containers."""
        addresses: list[ContainerAddress] = []
        for client in self.clients:
            if client.container.container.image_name in key_table().other_images:
                continue
            variables, files = self.settings_of(client.container), self._embedded_settings(client)
            addresses += (ContainerAddress(address, "variable", client) for address in addresses_in(variables))
            addresses += (ContainerAddress(address, "setting", client) for address in addresses_in(files))
        return addresses

    @cached_property
    def hosts_in_variables(self) -> Mapping[tuple[str, str], str]:
        """Return the variables that hold only a host, by the name of their container and their `variable_key`."""
        hosts = {}
        for address, _, client in self.addresses:
            host = address.host
            variable = client.container.container.environment.get(host.key)
            if variable and variable.value.lower() == host.value:
                hosts[client.container.name, variable_key(host.key)] = host.value
        return hosts

    @cached_property
    def selected_environments(self) -> frozenset[str]:
        """Return the environments that its path, or a profile of one of its containers, names."""
        return self.environments | environments_of(word for client in self.clients for word in client.profiles)

    @property
    def has_brokers(self) -> bool:
        """Return whether it starts a broker that momlint can read."""
        return any(server.broker for server in self.servers.values())

    def setting(self, key: str, value: Sourced, group: Hashable = ()) -> Setting:
        """Convert a value of a container."""
        start, end = value.span
        written = "".join(value.text.lines[start.line - 1 : end.line])
        place = EditableSpan(*real_place(self.project, value.file, value.span))
        return Setting(key, value.value, place, group, has_expression="$" in written)

    def settings_of(self, container: Container) -> Iterator[Setting]:
        """Yield the values of a container's variables and commands."""
        for name, value in container.container.environment.items():
            if name == "HOSTNAME" or name in container.injected:
                continue
            setting = self.setting(name, value, "environment")
            if " " in value.value.replace(", ", ",").replace("; ", ";").strip() and not read_key(name).role:
                yield from settings_in_words([setting._replace(group=name)])
            else:
                yield setting
        for number, started in enumerate((container, *(container.init if self.platform == KUBERNETES else ()))):
            words = (*started.container.entrypoint, *started.container.command)
            yield from settings_in_words([self.setting("", word, number) for word in words])

    def _embedded_settings(self, client: Client) -> Iterator[Setting]:
        """Yield the values in the files that come from a ConfigMap, a Secret or a Compose ``configs`` entry."""
        for mount in client.mounts:
            content = mount.content
            if content is None or not (is_settings(mount.target) or is_markup(mount.target)):
                continue
            for literal in literals_in(content.value, suffix_of(mount.target)):
                setting = setting_of(literal, EditableSpan(content.source.file, content.span))
                if ":" in setting.value or read_key(setting.key).role:  # Locating a value is slow.
                    span = content.locate(literal.start, literal.start + len(literal.value))
                    place = EditableSpan(*real_place(self.project, content.source.file, span))
                    yield setting._replace(place=place, group=(posixpath.basename(mount.target), literal.document))

    def _server(self, container: Container, stack: Container) -> Server:
        started, build = container.container, container.built_from
        at = container.definition.name.sourced() if container.definition else started.service
        return Server(
            name=container.replica_of or container.name,
            site=self,
            place=EditableSpan(*real_place(self.project, at.file, at.span)),
            names=frozenset((network, host) for network, hosts in stack.networks.items() for host in hosts),
            trait=(started.product, started.repository, bool(build)),
            forwards=stack.ports,
            namespace=_namespace_of(container),
            container=container,
            is_stopped=self.platform == COMPOSE and _has_no_replicas(container),
        )

    def _service_server(self, service: KubernetesService) -> Server:
        selected = self.objects.selected_by(service)
        ports = {port: forward.number for port, forward in service.ports.items()}
        return Server(
            name=service.name,
            site=self,
            place=service.place,
            names=frozenset(("", host) for host in service.hosts),
            trait=(frozenset(service.selector.items()), service.is_headless),
            forwards={} if service.is_headless else dict.fromkeys(service.hosts, ports),
            namespace=service.namespace,
            kubernetes_service=service,
            is_stopped=bool(selected) and all(workload.stopped_at for workload in selected),
        )


def environments_of(words: Iterable[str]) -> frozenset[str]:
    """Return the environments that the words of a path name. Any of them may run in Docker."""
    return environments_in(words) - {"docker"}


def _namespace_of(container: Container) -> str:
    return container.pod.namespace.name if container.pod and container.pod.namespace.is_stated else ""


def _has_no_replicas(container: Container) -> bool:
    count = replicas(container.definition.body) if container.definition else None
    return count is not None and count.value == "0"
