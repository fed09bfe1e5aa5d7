"""Adds the containers of ECS tasks to a project."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.labels import reserve
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.model.facts.choices import SharedAddress
from momlint.readers.formats import unread
from momlint.readers.formats.containers import MAX_REPLICAS, replica_gaps
from momlint.readers.formats.ecs import has_broker_image, mentions_broker
from momlint.readers.formats.ecs.containers import service_of
from momlint.readers.formats.ecs.host_names import HostName, host_names, with_attributes
from momlint.readers.formats.ecs.resources import AwsResource, EcsResources, integer, known, tables, unlisted
from momlint.readers.formats.ecs.storage import with_storage
from momlint.readers.formats.known_products import BrokerSummary, Products
from momlint.readers.formats.model import Project, Service
from momlint.source.gaps import Effect, with_effect
from momlint.source.values import Invalid, Scalar, Table, walk

MAX_CONTAINERS = 2_000


class _Workload(NamedTuple):
    """A task definition and the ECS service that runs it. A definition without a service is its own `owner`."""

    task: AwsResource
    owner: AwsResource
    names: Sequence[HostName]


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
