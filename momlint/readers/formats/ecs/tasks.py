"""Adds the containers of ECS tasks to a project.

Each container definition becomes a service. It gets the names that Cloud Map, Service Connect, load balancers and Route
53 give to its ECS service. `with_storage` works out what it keeps when its task is replaced.

A service's names lead to its first replica. An ECR image is not associated with a Dockerfile, so if all brokers run
such images, the repository's configuration files are checked on their own.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import Final, NamedTuple

from momlint.base.access import Access
from momlint.base.labels import reserve
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.model.facts.choices import SharedAddress
from momlint.readers.formats import unread
from momlint.readers.formats.config_services import symbolic_host
from momlint.readers.formats.containers import MAX_REPLICAS, Container, replica_gaps
from momlint.readers.formats.ecs import has_broker_image, mentions_broker
from momlint.readers.formats.ecs.resources import AwsResource, EcsResources, integer, known, tables, unlisted
from momlint.readers.formats.filesystem import ContainerFiles, Mount, Volume, container_path
from momlint.readers.formats.known_products import BrokerSummary, Products
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.resources import REFERENCE
from momlint.source.gaps import Effect, with_effect
from momlint.source.origin import Sourced
from momlint.source.values import Invalid, Scalar, Table, Value, text_at, walk

MAX_CONTAINERS = 2_000

#: The lists of mappings that can change what a broker reads, and the key that identifies an entry.
_LISTS = {"environment": "name", "secrets": "name", "mountPoints": "containerpath", "extraHosts": "hostname"}
_UNREAD = {
    "environmentFiles": "list the variables in `environment`",
    "volumesFrom": "share a named volume through `mountPoints`",
}

_UNKNOWN_DOMAIN = "${domain}"

#: The network file systems. A volume on an instance is lost if the next task runs on another one.
_LASTING: Final = frozenset(("efsvolumeconfiguration", "fsxwindowsfileservervolumeconfiguration"))


def add_tasks(project: Project, declared: Iterable[AwsResource], access: Access, products: Products) -> bool:
    """Add all containers, and return whether one configures a broker that can have links. May raise `Invalid`.

    The project then accounts for each task that `is_evaluated`.
    """
    resources = EcsResources(declared)
    workloads = list(_workloads(resources))
    hosts = {host.name for workload in workloads for host in workload.names}
    reader = _Reader(project, partial(with_attributes, resources=resources, hosts=hosts), access, products)
    for workload in workloads:
        reader.add(workload)
    for service in reader.services:
        service.is_application = not (reader.can_link or reader.has_servers)
    project.services += reader.services
    if reader.can_link:
        project.problems += reader.problems
    else:
        project.problems += (with_effect(problem, Effect.CLIENTS) for problem in reader.problems)
    return reader.can_link


class HostName(NamedTuple):
    """A name, which may have placeholders. If it has a `port`, it forwards that to the container port `target`."""

    name: str
    port: int | None = None
    target: int | None = None


class _Workload(NamedTuple):
    """A task definition and the ECS service that runs it. A definition without a service is its own `owner`."""

    task: AwsResource
    owner: AwsResource
    names: Sequence[HostName]


def is_evaluated(task: AwsResource) -> bool:
    """Return whether all containers of a task are known, with their lists of arguments and variables."""
    containers = task.properties.get("containerdefinitions")
    keys = "entrypoint", "command", "environment"
    return isinstance(containers, list) and all(
        isinstance(container, Table) and not any(isinstance(container.get(key), Scalar) for key in keys)
        for container in containers
    )


def _workloads(resources: EcsResources) -> Iterator[_Workload]:
    by_family: dict[str, list[AwsResource]] = {}
    for service in resources.all("service"):
        family = service.properties.string("taskdefinition").rpartition("/")[2].partition(":")[0]
        by_family.setdefault(family, []).append(service)
    for task in resources.all("task"):
        family = task.properties.string("family")
        services = dict.fromkeys([*resources.referrers(task, "service"), *by_family.get(family or task.address, ())])
        for owner in services or [task]:
            names = list(host_names(owner, task, resources))
            yield _Workload(task, owner, names or [HostName(f"{family}.${{domain}}")])


class _Reader:
    def __init__(self, project: Project, fill: Callable[[Scalar], Scalar], access: Access, products: Products) -> None:
        self._network, self._fill, self._access = project.file, fill, access
        self._products = products
        self._taken = {service.name for service in project.services}
        self.services: list[Service] = []
        self.problems: list[Problem] = []
        #: Whether a container is a broker that can have links, and whether one is the server of a cluster.
        self.can_link = self.has_servers = False

    def add(self, workload: _Workload) -> None:
        """Add the containers and replicas of a workload, and report its gaps. A count of 0 adds nothing."""
        task, owner, _ = workload
        products = self._products
        count = integer(owner.properties, "desiredcount")
        if count == 0:
            return
        services = self._replica(workload, owner.name.value, workload.names)
        replicas = count if owner.properties.scalar("desiredcount") else 1
        brokers = []
        for service in services:
            service.container = service.container._replace(shared_address=_shared_address(workload, count))
            summary = products.broker_in(service.container, service.files)
            if summary and summary.kind in products.kinds:
                brokers.append((service, summary))
            elif summary:
                self.has_servers = True
                service.container = service.container._replace(replicas=replicas)
        for broker, summary in brokers:
            broker.problems += [*unlisted(task.properties, "task"), *task.unlisted]
            if _is_configured(broker, summary):
                self.can_link = True
            elif not summary.has_problems:
                message = phrase("custom-image")
                broker.problems.append(task.name.problem(message, "state the configuration in the task definition"))
        read = {member.name for broker, _ in brokers for member in (broker, *broker.init)}
        others = (member for service in services for member in (service, *service.init) if member.name not in read)
        self.problems += [problem for member in others for problem in _unread_links(member, products)]
        if not is_evaluated(task) and not brokers and _may_run_broker(task, products):
            message = phrase("containers-unknown")
            self.problems.append(task.name.problem(message, "pass the missing values with `--var`"))
        if all(re.search(products.images.clustered, summary.kind) for _, summary in brokers):
            for broker, _ in brokers:
                broker.container = broker.container._replace(replicas=replicas, has_shared_address=bool(workload.names))
        else:
            self.problems += replica_gaps(owner.properties.scalar("desiredcount"))
            # A connection reaches one replica, and the first stands for all.
            for number in range(2, min(count or 1, MAX_REPLICAS) + 1):
                self._replica(workload, f"{owner.name.value}-{number}", ())

    def _replica(self, workload: _Workload, name: str, names: Sequence[HostName]) -> list[Service]:
        """Add the containers of one running task."""
        task, owner, _ = workload
        definitions = tables(task.properties, "containerdefinitions")
        if len(self._taken) + len(definitions) > MAX_CONTAINERS:
            raise Invalid(task.name, phrase("too-many-containers", limit=MAX_CONTAINERS))
        finished = {first for definition in definitions for first in _awaited(definition)}
        running = [definition for definition in definitions if definition.string("name") not in finished]

        def service(definition: Table, *, is_alone: bool = False) -> Service:
            unique_name = reserve(name if is_alone else f"{name}-{definition.string('name')}", self._taken)
            return service_of(definition, task.name.with_value(unique_name), self._fill, self._access)

        inits = {
            definition.string("name"): service(definition)
            for definition in definitions
            if definition.string("name") in finished
        }
        services = [service(definition, is_alone=len(running) == 1) for definition in running]
        shares_stack = task.properties.string("networkmode") not in ("", "bridge")
        for container_service, definition in zip(services, running, strict=True):
            container_service.init = list(inits.values()) if _awaited(definition) else []
            container_service.container = with_storage(container_service.container, definition, task.properties)
            container_service.problems += owner.problems or task.problems
            container_service.shares_network = (
                services[0].name if shares_stack and container_service is not services[0] else None
            )
            self._connect(container_service, definition, names)
            container_service.networks = {
                **container_service.networks,
                f"{self._network}#{services[0].name}": _aliases(definition, running),
            }
        self.services += services
        return services

    def _connect(self, service: Service, definition: Table, names: Sequence[HostName]) -> None:
        """Put a container on the network under its host `names`, and map their ports to container ports.

        If a name has an unknown part, only its first label is recorded.
        """
        # No host has a name with a slash. It puts the container on the network, and lets MOM815 find similar addresses.
        hosts, labels = {f"{service.name.lower()}/"}, set()
        ports: dict[str, dict[int, int | None]] = {}
        for name, port, target in names:
            if "${" not in name:
                hosts.add(name.lower())
                ports.setdefault(name.lower(), {}).update({port: target} if port else {})
            elif label := re.match(r"([\w-]+)\.", name):
                labels.add(label[1].lower())
        service.networks, service.ports = {self._network: frozenset(hosts)}, ports
        service.first_labels = frozenset(labels)
        if labels:
            container_ports = (integer(mapping, "containerport") for mapping in tables(definition, "portmappings"))
            forwarded = {port: target for _, port, target in names if port and target}
            service.published = {port: port for port in container_ports if port} | forwarded


def _awaited(definition: Table) -> list[str]:
    """Return the containers that exit before this one starts."""
    entries = tables(definition, "dependson")
    return [entry.string("containername") for entry in entries if known(entry, "condition") in ("COMPLETE", "SUCCESS")]


def _aliases(definition: Table, siblings: Sequence[Table]) -> frozenset[str]:
    """Return the names of a container within its task. The `links` of other containers may add some."""
    name = definition.string("name").lower()
    links = (link.value.lower().split(":") for sibling in siblings for link in sibling.scalars("links"))
    return frozenset(["/", *(link[-1] for link in links if link[0] == name)])


def _shared_address(workload: _Workload, count: int | None) -> SharedAddress | None:
    at = workload.owner.properties.scalar("desiredcount")
    if at is None or count is None or count < 2 or not workload.names:
        return None
    hosts = frozenset(host.name.lower() for host in workload.names)
    ports = frozenset(host.target for host in workload.names if host.target)
    return SharedAddress(workload.owner.name.value, count, (at.source.file, at.span), hosts, ports)


def _is_configured(service: Service, summary: BrokerSummary) -> bool:
    """Return false for a private image that starts unchanged. Its configuration is checked where it is built."""
    container = service.container
    is_private = "dkr.ecr." in container.image or container.image.startswith("${")
    return not is_private or any((container.entrypoint, container.command, service.init, summary.has_remote_addresses))


def _may_run_broker(task: AwsResource, products: Products) -> bool:
    texts = [task.name, *(scalar for path, scalar in walk(task.properties) if path[-1] in ("family", "image"))]
    is_named = mentions_broker(" ".join(scalar.value for scalar in texts).encode(errors="replace"), products)
    return is_named or any(has_broker_image(scalar.value, products) for _, scalar in walk(task.properties))


def _unread_links(service: Service, products: Products) -> list[Problem]:
    """Search a container that no product reads for signs of links."""
    container, at = service.container, service.container.service
    command = " ".join(word.value for word in (*container.entrypoint, *container.command))
    if re.match(r"\S*\b(?:ba)?sh -\w*c ", command):
        command = ""  # The shell evaluator reads it, and reports what it cannot follow.
    variables = (f"{name}={value.value}\n{value.value}" for name, value in container.environment.items())
    text = "\n".join([f"image: {container.image}", command, *variables]).encode(errors="replace")
    message = phrase("container-not-read", service=service.name)
    found = unread.find("task.yaml", text, products) or unread.find("task.sh", text, products)
    return [Scalar.of(at).problem(message, problem.help) for problem in found[:1]]


def service_of(definition: Table, name: Scalar, fill: Callable[[Scalar], Scalar], access: Access) -> Service:
    """Return a service without host names. `fill` completes a string. Raise `Invalid` for a malformed definition."""

    def words(key: str) -> list[Sourced]:
        return [fill(word).sourced() for word in definition.scalars(key)]

    volumes = {
        path.with_value(container_path("/", path.value)): mount.string("sourcevolume")
        for mount in tables(definition, "mountpoints")
        if (path := mount.scalar("containerpath"))
    }
    image = definition.scalar("image")
    container = Container(
        service=name.sourced(),
        image=fill(image).value if image else "",
        entrypoint=words("entrypoint"),
        command=words("command"),
        environment={key: fill(value).sourced() for key, value in _environment(definition)},
        paths=(),
        opaque=[path.sourced() for path in volumes],
    )
    mounts = [Mount(path.value, path, unknown=phrase("on-task-volume")) for path in volumes]
    files = ContainerFiles(mounts, definition.string("workingdirectory") or "/", access)
    service = Service(name.value, container, files, problems=list(_gaps(definition)))
    service.volumes = {path.value: volume for path, volume in volumes.items()}
    service.extra_hosts = {
        entry.string("hostname"): entry.string("ipaddress") for entry in tables(definition, "extrahosts")
    }
    # An unknown value of the template looks like a shell variable, and must not expand to nothing.
    has_placeholder = any("${" in word.value for word in (*container.entrypoint, *container.command))
    service.environment_known = not (service.problems or has_placeholder)
    return service


def _environment(definition: Table) -> Iterator[tuple[str, Scalar]]:
    """Yield the name and value of each variable of a container. A secret has the unknown value ``${NAME}``."""
    if hostname := definition.scalar("hostname"):
        yield "HOSTNAME", hostname
    for entry in tables(definition, "environment"):
        if name := entry.scalar("name"):
            yield name.value, entry.scalar("value") or name.with_value("")
    for entry in tables(definition, "secrets"):
        if name := entry.scalar("name"):
            yield name.value, name.with_value(f"${{{name.value}}}")


def _gaps(definition: Table) -> Iterator[Problem]:
    for key, identifier in _LISTS.items():
        if not all(isinstance(entry, Table) and known(entry, identifier) for entry in definition.entries(key.lower())):
            message = phrase("container-list-unknown", key=key)
            yield definition.at[key.lower()].problem(message, "pass the missing values with `--var`")
    yield from unlisted(definition, "container", [*map(str.lower, _UNREAD)])
    for key, help_ in _UNREAD.items():
        if definition.get(key.lower()):
            yield definition.at[key.lower()].problem(phrase("container-key-not-read", key=key), help_)


def host_names(service: AwsResource, task: AwsResource, resources: EcsResources) -> Iterator[HostName]:
    """Yield the names that lead to the tasks of a service."""
    for registry in resources.referenced(service.properties.get("serviceregistries")):
        yield HostName(f"{registry.properties.string('name')}.{_domain(registry.properties, resources)}")
    for config in tables(service.properties, "serviceconnectconfiguration"):
        if config.string("enabled").lower() != "false":
            yield from _service_connect(config, task, resources)
    for entry in tables(service.properties, "loadbalancers"):
        for group in resources.referenced(entry.get("targetgrouparn")):
            for listener in resources.referrers(group, "listener"):
                ports = integer(listener.properties, "port"), integer(entry, "containerport")
                for balancer in resources.referenced(listener.properties.get("loadbalancerarn")):
                    yield from (HostName(name, *ports) for name in _balancer_names(balancer, resources))


def with_attributes(value: Scalar, resources: EcsResources, hosts: set[str]) -> Scalar:
    """Fill in the attributes that AWS computes. A load balancer's address stays unknown unless it is in `hosts`."""

    def attribute(match: re.Match[str]) -> str:
        resource, name = resources.find(match[1]), match[1].rpartition(".")[2]
        if resource and name in ("dns_name", "DNSName") and _balancer_host(resource) in hosts:
            return _balancer_host(resource)
        if resource and name in ("repository_url", "RepositoryUri"):
            return f"dkr.ecr.computed/{resource.properties.string('name')}"
        if resource and name == "Name":
            return resource.properties.string("name") or match[0]
        return match[0]

    text = REFERENCE.sub(attribute, value.value)
    return value if text == value.value else value.with_value(text)


def _domain(value: Value, resources: EcsResources) -> str:
    domains = (resource for resource in resources.referenced(value) if resource.kind in ("namespace", "zone"))
    return next((resource.properties.string("name").rstrip(".") for resource in domains), "") or _UNKNOWN_DOMAIN


def _service_connect(config: Table, task: AwsResource, resources: EcsResources) -> Iterator[HostName]:
    """Yield a host name for each client alias of Service Connect, with the alias's port and the container's port."""
    domain = known(config, "namespace")
    if not domain or domain.startswith("arn:"):
        domain = _domain(config.get("namespace"), resources)
    mappings = (
        mapping
        for container in tables(task.properties, "containerdefinitions")
        for mapping in tables(container, "portmappings")
    )
    targets = {mapping.string("name"): integer(mapping, "containerport") for mapping in mappings}
    for entry in tables(config, "services"):
        port_name = entry.string("portname")
        default = f"{entry.string('discoveryname') or port_name}.{domain}"
        for alias in tables(entry, "clientaliases"):
            yield HostName(alias.string("dnsname") or default, integer(alias, "port"), targets.get(port_name))


def _balancer_host(balancer: AwsResource) -> str:
    return symbolic_host(f"{balancer.name.value}-elb")


def _balancer_names(balancer: AwsResource, resources: EcsResources) -> Iterator[str]:
    yield _balancer_host(balancer)
    for owner in resources.referrers(balancer, "record"):
        for record in tables(owner.properties, "recordsets") or [owner.properties]:
            if balancer in resources.referenced(record):
                name, zone = record.string("name").rstrip("."), _domain(record.get("zoneid"), resources)
                # Terraform appends the zone to a relative name.
                is_whole = "." in name if zone == _UNKNOWN_DOMAIN else name.endswith(zone)
                yield name if is_whole else f"{name}.{zone}".lstrip(".")


def with_storage(container: Container, definition: Table, task: Table) -> Container:
    """Add the volumes and the host name of a container definition to its container. May raise `Invalid`."""
    is_named_by_task = text_at(task, "networkmode") in ("", "bridge", "awsvpc")
    has_stable_host_name: bool | None = None
    if definition.string("hostname"):
        has_stable_host_name = True
    elif is_named_by_task:
        has_stable_host_name = False
    container = container._replace(
        platform="ecs", working_dir=definition.string("workingdirectory"), has_stable_host_name=has_stable_host_name
    )
    mounts = definition.entries("mountpoints")
    if "volumesfrom" in definition or any(isinstance(mount, Scalar) for mount in mounts):
        return container
    declared = {text_at(volume, "name"): volume for volume in tables(task, "volumes")}
    volumes = [
        _volume(path, mount, declared.get(mount.string("sourcevolume")))
        for mount in tables(definition, "mountpoints")
        if (path := mount.scalar("containerpath"))
    ]
    return container._replace(volumes=volumes)


def _volume(path: Scalar, mount: Table, declared: Table | None) -> Volume:
    target = container_path("/", path.value)
    if text_at(mount, "readonly").lower() == "true":
        return Volume(target, path, is_lasting=False, is_read_only=True)
    if declared is None:
        return Volume(target, path, is_lasting=None)
    if not _LASTING.isdisjoint(declared):
        return Volume(target, path, is_lasting=True, name=mount.string("sourcevolume"))
    return Volume(target, path, False if declared.keys() == {"name"} else None)
