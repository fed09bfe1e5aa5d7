"""Reads the sites of one revision: their servers and passwords, and the addresses of their containers.

A *site* is a set of workloads that run together. In a Kubernetes project, it includes all Services and workloads,
whether or not momlint knows what they run.
"""

from __future__ import annotations

import posixpath
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass, field
from functools import cached_property
from typing import Final, Literal, NamedTuple

from momlint.base.environments import environments_in
from momlint.base.hosts import DEFAULT_NAMESPACE, service_of
from momlint.base.loading import load
from momlint.deployments.changes.connections.addresses import (
    Setting,
    WrittenAddress,
    addresses_in,
    setting_of,
    settings_in_words,
    variable_key,
)
from momlint.deployments.changes.connections.edits import EditableSpan
from momlint.deployments.changes.renames.files import is_markup, is_settings, suffix_of, word_lists
from momlint.deployments.changes.renames.scanning import literals_in
from momlint.deployments.changes.renames.services import Service, built_folder
from momlint.model.facts.clients import CLIENT_PROTOCOLS
from momlint.model.network.broker import Broker
from momlint.model.network.locations import At
from momlint.model.network.model import Listener
from momlint.model.network.users import Password, PlainPassword, UserList
from momlint.readers.formats.compose.networks import replicas
from momlint.readers.formats.filesystem import ContainerFiles, Mount
from momlint.readers.formats.kubernetes import WORKLOADS
from momlint.readers.formats.kubernetes.admission.refusals import is_final
from momlint.readers.formats.kubernetes.model.cluster import dns_names
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, number, tables
from momlint.readers.formats.kubernetes.model.workloads import pod_labels, pod_spec, selector
from momlint.readers.formats.kubernetes.policies.selectors import is_automatic
from momlint.readers.formats.model import Project, real_place
from momlint.readers.formats.model import Service as Container
from momlint.readers.inputs.reading.brokers import read_service
from momlint.readers.products.applications.keys import key_table, read_key, words_of
from momlint.readers.products.distributions import DISTRIBUTIONS
from momlint.readers.products.registry import PRODUCTS
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names
from momlint.source.values import Invalid, Scalar, Value, walk
from momlint.source.workspace import Workspace

_LOGIN_WORDS: Final = frozenset(("token", "creds", "credentials", "nkey", "jwt", "jaas"))

COMPOSE: Final = "compose"
KUBERNETES: Final = "kubernetes"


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
        for position, started in enumerate((container, *(container.init if self.platform == KUBERNETES else ()))):
            words = (*started.container.entrypoint, *started.container.command)
            yield from settings_in_words([self.setting("", word, position) for word in words])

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


class Login(NamedTuple):
    """A password of a server. Only a reader knows its `user`."""

    user: str | None
    password: Password
    place: EditableSpan

    @property
    def text(self) -> str:
        """Return the password, unless it is hashed."""
        return self.password.text if isinstance(self.password, PlainPassword) else ""

    @property
    def token(self) -> str:
        """Return the user name if it needs no password, as a NATS token does."""
        is_token = isinstance(self.password, PlainPassword) and not self.password.text
        return self.user if self.user and is_token else ""

    @property
    def secret(self) -> str:
        """Return the text that no output may show."""
        return self.text or self.token

    def admits(self, address: WrittenAddress) -> bool:
        """Return whether an address has this login."""
        if self.token and address.password is None:
            return address.user == self.token
        if address.password is None or len({self.user, address.user} - {None}) > 1:
            return False
        return bool(self.password.matches(address.password.value))


def logins_of(server: Server) -> dict[str, Login]:
    """Return the logins by user. If no reader shows any, return the passwords in the server's settings by key."""
    return dict(_users(server)) or dict(_settings(server))


def may_have_login(client: Client, host: str) -> bool:
    """Return whether a container's variables or flags hold a login for a broker, even one with an unknown value."""
    for setting in client.site.settings_of(client.container):
        key = read_key(setting.key)
        is_login = key.role in ("user", "password") or not _LOGIN_WORDS.isdisjoint(key.words)
        if (is_login and key.protocol is not None) or f"@{host}" in setting.value.lower():
            return True
    return False


def admits_anybody(server: Server) -> bool:
    """Return whether a server certainly checks no password."""
    lists = [*map(server.users_at, server.client_listeners)]
    return bool(lists) and all(users and users.admits_any_user for users in lists)


def knows_all_users(server: Server) -> bool:
    """Return whether a server's files show everybody who may log in."""
    lists = [*map(server.users_at, server.client_listeners)]
    return bool(lists) and all(
        users and users.is_complete and not (users.has_unread_users or users.admits_any_user) for users in lists
    )


def _users(server: Server) -> Iterator[tuple[str, Login]]:
    if server.broker is None:
        return
    for users in filter(None, (server.broker.users, *(listener.users for listener in server.client_listeners))):
        for name, user in users.users.items():
            if user.password is not None and (at := user.at or users.at):
                yield name, Login(name, user.password, server.place_of(at))


def _settings(server: Server) -> Iterator[tuple[str, Login]]:
    for setting in server.settings:
        if read_key(setting.key).role == "password" and setting.value and not unknown_names(setting.value):
            yield setting.key, Login(None, PlainPassword(setting.value), setting.place)


class Reading(NamedTuple):
    """The inputs of a revision. Their names apply inside `entered`."""

    kinds: Mapping[str, str]
    workspace: Workspace
    entered: Callable[[], AbstractContextManager[None]]


class Forward(NamedTuple):
    """A TCP port of a Service. `target` is a number or the name of a container port."""

    place: EditableSpan
    target: str
    target_place: EditableSpan

    @property
    def number(self) -> int | None:
        """Return the target, unless it is a name."""
        return number(self.target)


class KubernetesService(NamedTuple):
    """A Service. Its `namespace` is empty if that is chosen when it is applied."""

    key: str
    name: str
    namespace: str
    place: EditableSpan
    selector: Mapping[str, str]
    #: The values of the selector, its key, and the namespace.
    selector_places: Sequence[EditableSpan]
    ports: Mapping[int, Forward]
    is_headless: bool
    #: False if a patch, a placeholder or a label that Kubernetes adds may decide where it leads.
    is_certain: bool

    @property
    def hosts(self) -> frozenset[str]:
        """Return its host names."""
        return dns_names(self.name, self.namespace or DEFAULT_NAMESPACE) | {self.name}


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


def environments_of(words: Iterable[str]) -> frozenset[str]:
    """Return the environments that the words of a path name. Any of them may run in Docker."""
    return environments_in(words) - {"docker"}


def _namespace_of(container: Container) -> str:
    return container.pod.namespace.name if container.pod and container.pod.namespace.is_stated else ""


def _has_no_replicas(container: Container) -> bool:
    count = replicas(container.definition.body) if container.definition else None
    return count is not None and count.value == "0"


class Workload(NamedTuple):
    """An object that starts pods. `ports` (names and numbers) and `images` are by the name of the container."""

    name: str
    namespace: str
    place: EditableSpan
    labels: Mapping[str, str]
    label_places: Sequence[EditableSpan]
    ports: Mapping[str, Sequence[tuple[str, int | None]]]
    images: Mapping[str, str]
    #: The count of its replicas, if that is zero.
    stopped_at: EditableSpan | None
    is_certain: bool

    def port_named(self, target: str) -> int | None:
        """Return the number of a ``targetPort``, or None if the pod has no port of that name."""
        named = (port for ports in self.ports.values() for name, port in ports if name == target)
        return number(target) or next(named, None)

    def containers_with(self, port: int | None) -> set[str]:
        """Return the names of the containers that declare a port."""
        return {name for name, ports in self.ports.items() if any(port == own for _, own in ports)}


class KubernetesObjects:
    """The objects of a project. A malformed one is left out, because the project's own check reports it."""

    def __init__(self, project: Project, objects: Sequence[object]) -> None:
        self._project = project
        resources = (resource for resource in objects if isinstance(resource, KubernetesObject))
        self._objects = [*{resource.key: resource for resource in resources}.values()]

    @cached_property
    def services(self) -> dict[str, KubernetesService]:
        """Return the Services by name. A name that several namespaces have starts with the namespace."""
        services = {}
        for key, resource in self._keyed(("Service",)):
            with suppress(Invalid):
                services[key] = self._service(key, resource)
        return services

    @cached_property
    def workloads(self) -> dict[str, Workload]:
        """Return the workloads, with keys like those of the Services."""
        workloads = {}
        for key, resource in self._keyed(WORKLOADS):
            with suppress(Invalid):
                workloads[key] = self._workload(resource)
        return workloads

    @cached_property
    def stopped_resources(self) -> dict[tuple[str, str], EditableSpan]:
        """Return the count of each custom resource that has no replicas, by its kind and name."""
        counts = {}
        for resource in self._project.custom_resources:
            for path, value in walk(resource.body):
                if path == ("spec", "replicas") and value.value == "0":
                    counts[resource.kind, resource.name.value] = self._place(value)
        return counts

    def workload_named(self, name: str, namespace: str) -> Workload | None:
        """Return a workload. Its namespace matters only if several have the name."""
        return self.workloads.get(name) or self.workloads.get(f"{namespace or DEFAULT_NAMESPACE}/{name}")

    def selected_by(self, service: KubernetesService) -> list[Workload]:
        """Return the workloads whose pods a Service selects."""
        wanted = service.selector.items()
        fewest = min((self._labelled.get(label, ()) for label in wanted), key=len, default=())
        matching = (workload for workload in fewest if wanted <= workload.labels.items())
        return [workload for workload in matching if len({workload.namespace, service.namespace} - {""}) < 2]

    def selecting(self, workload: Workload) -> Sequence[str]:
        """Return the keys of the Services that select a workload."""
        return self._selecting.get((workload.namespace, workload.name), ())

    @cached_property
    def _selecting(self) -> Mapping[tuple[str, str], Sequence[str]]:
        keys = defaultdict(list)
        for key, service in self.services.items():
            for workload in self.selected_by(service):
                keys[workload.namespace, workload.name].append(key)
        return keys

    @cached_property
    def _labelled(self) -> Mapping[tuple[str, str], Sequence[Workload]]:
        labelled = defaultdict(list)
        for workload in self.workloads.values():
            for label in workload.labels.items():
                labelled[label].append(workload)
        return labelled

    def _keyed(self, kinds: Sequence[str]) -> Iterator[tuple[str, KubernetesObject]]:
        resources = [resource for resource in self._objects if resource.kind in kinds]
        uses = Counter(resource.name.value for resource in resources)
        for resource in resources:
            name = resource.name.value
            yield name if uses[name] == 1 else f"{resource.namespace}/{name}", resource

    def _service(self, key: str, resource: KubernetesObject) -> KubernetesService:
        spec, ports = resource.spec, {}
        for entry in tables(spec, "ports"):
            port = entry.scalar("port")
            if port and (outer := number(port.value)) and entry.string("protocol") in ("", "TCP"):
                target = entry.scalar("targetPort") or port
                ports[outer] = Forward(self._place(port), target.value, self._place(target))
        labels = selector(resource) if spec.table("selector") and "externalName" not in spec else {}
        places = [*self._places_in(spec.get("selector")), self._place(spec.at.get("selector", resource.name))]
        values = (value.value for part in ("selector", "ports") for _, value in walk(spec.get(part)))
        return KubernetesService(
            key=key,
            name=resource.name.value.lower(),
            namespace=resource.namespace if resource.has_namespace else "",
            place=self._place(resource.name),
            selector=labels,
            selector_places=[*places, *self._places_in(resource.body.table("metadata").get("namespace"))],
            ports=ports,
            is_headless=spec.string("clusterIP") == "None",
            is_certain=is_final(resource) and not (any(map(unknown_names, values)) or any(map(is_automatic, labels))),
        )

    def _workload(self, resource: KubernetesObject) -> Workload:
        spec, labels = pod_spec(resource), pod_labels(resource)
        ports, images = {}, {}
        for container in (*tables(spec, "containers"), *tables(spec, "initContainers")):
            entries = tables(container, "ports")
            images[container.string("name")] = container.string("image")
            ports[container.string("name")] = [
                (entry.string("name"), number(entry.string("containerPort"))) for entry in entries
            ]
        count = resource.spec.scalar("replicas")
        places = self._places_in(resource.spec.table("template").table("metadata").get("labels"))
        return Workload(
            name=resource.name.value,
            namespace=resource.namespace if resource.has_namespace else "",
            place=self._place(resource.name),
            labels=labels,
            label_places=[*places, *self._places_in(resource.body.table("metadata").get("namespace"))],
            ports=ports,
            images=images,
            stopped_at=self._place(count) if count and count.value == "0" else None,
            is_certain=is_final(resource) and not any(map(unknown_names, labels.values())),
        )

    def _places_in(self, value: Value) -> list[EditableSpan]:
        return [self._place(scalar) for _, scalar in walk(value)]

    def _place(self, value: Scalar) -> EditableSpan:
        return EditableSpan(*real_place(self._project, value.source.file, value.span))
