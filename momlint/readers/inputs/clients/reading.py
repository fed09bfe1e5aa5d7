"""Reads the client applications in packaging files, such as Compose services and Kubernetes workloads.

Grouping has the projects of a run. When a deployment is opened, `read_clients` reads the projects of its own clients
again, and gives each client a unique name. A *scaler* is a KEDA trigger, which connects to a broker but has no
container.
"""

from __future__ import annotations

import os
from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from momlint.base.labels import reserve
from momlint.base.loading import load
from momlint.base.read_cache import Parsed
from momlint.model.network.applications import Application
from momlint.model.units import DeployedClient, Package
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.registry import FORMATS
from momlint.readers.inputs.joining import Visitor
from momlint.readers.inputs.reading.brokers import PROJECTS, read_projects
from momlint.readers.inputs.reading.scoped_variables import variables_of
from momlint.source.workspace import Workspace

_READ = "momlint.readers.products.applications.reading:read_applications"


class DeploymentClients(NamedTuple):
    """The applications of a deployment under unique names, and their projects."""

    visitors: Sequence[Visitor]
    projects: Collection[Project]


class _Found(NamedTuple):
    package: Package
    client: DeployedClient
    application: Application


def read_clients(
    clients: Sequence[tuple[Package, Sequence[DeployedClient]]], workspace: Workspace, read: Mapping[Package, Project]
) -> DeploymentClients:
    """Read the applications that grouping has attached. `read` has the brokers' projects. May raise `OSError`."""
    projects = projects_again([package for package, _ in clients], workspace, read)
    unique: dict[Hashable, _Found] = {}
    for package, package_clients in clients:
        # A trial edit may have removed a project or an application.
        running = applications_of(package, projects[package], workspace) if package in projects else {}
        for client in package_clients:
            if client.id in running:
                application = _with_replicas(running[client.id])
                unique.setdefault(_content(application), _Found(package, client, application))
    visitors = [
        Visitor(entry.application._replace(name=name), entry.client.reaches)
        for entry, name in zip(unique.values(), _unique_names(unique.values()), strict=True)
    ]
    return DeploymentClients(visitors, projects.values())


def _with_replicas(running: Running) -> Application:
    """Give the owner of an application the number of replicas that have the same settings."""
    application, service = running.application, running.service
    # A pod that was read as a possible broker has its own name in its variables.
    if service is None or service.container.replicas == 1 or (service.pod and not service.is_application):
        return application
    return application._replace(owner=replace(application.owner, replicas=service.container.replicas))


def _content(application: Application) -> Hashable:
    """Return a value that is equal for the variants of an application that do not differ."""
    sessions = tuple(
        (session._replace(connections=()), *(connection.address for connection in session.connections))
        for session in application.sessions
    )
    return application.name, application.owner.file_of(application.at).partition("#")[0], sessions


def _unique_names(entry: Collection[_Found]) -> list[str]:
    """Add the namespace, the variant or the folder to the names that several applications have."""

    def choices(package: Package, application: Application) -> list[str]:
        name, namespace = application.name, application.sessions[0].namespace
        folder = os.path.basename(os.path.dirname(os.path.abspath(package.file)))
        qualified = [f"{name}.{namespace}"] if namespace else []
        variant = [f"{name}:{package.variant}"] if package.variant else []
        return [name, *qualified, *variant, f"{folder}/{name}"]

    options = [choices(package, application) for package, _, application in entry]
    uses = Counter(name for names in options for name in names)
    taken: set[str] = set()
    chosen = []
    for names in options:
        first_unique = next((name for name in names if uses[name] == 1), names[0])
        chosen.append(reserve(first_unique, taken))
    return chosen


class Running(NamedTuple):
    """An application and its container. A scaler has none."""

    application: Application
    service: Service | None


_APPLICATIONS: Parsed[dict[str, Running]] = Parsed()


def client_projects(projects: Mapping[Package, Project]) -> dict[Package, Project]:
    """Return the projects of the formats whose containers may be clients."""
    kinds = {kind for kind, format_ in FORMATS.items() if format_.has_clients}
    return {package: project for package, project in projects.items() if package.format in kinds}


def projects_again(
    packages: Sequence[Package], workspace: Workspace, read: Mapping[Package, Project] = {}
) -> dict[Package, Project]:
    """Return the projects that grouping has read, as far as they still exist. May raise `OSError`.

    After a trial edit they must be read again, except for those that the caller has just `read`.
    """
    known = {package._replace(services=()): project for package, project in read.items() if not package.setups}
    projects: dict[Package, Project] = {}
    batches: dict[tuple[str, object], list[Package]] = defaultdict(list)
    for package in packages:
        plain = package._replace(services=(), surroundings=None)
        if project := PROJECTS.get(plain, workspace) or known.get(plain):
            projects[package] = project
        else:
            # A format that renders searches the whole repository for releases, so it reads all packages at once.
            batches[package.format, None if FORMATS[package.format].renders else package.files].append(package)
    for (kind, _), wanted in batches.items():
        files = sorted({file for package in wanted for file in package.files})
        by_variant = {(project.file, project.variant): project for project in read_projects(kind, files, workspace)}
        for package in wanted:
            key = (package.file, package.variant)
            if key in by_variant:
                projects[package] = by_variant[key]
    return projects


def containers_of(project: Project) -> Iterator[Service]:
    """Yield the containers of a project that may be clients."""
    return (service for service in project.services if not service.unmanaged)


def applications_of(package: Package, project: Project, workspace: Workspace) -> Mapping[str, Running]:
    """Return the scalers of a project and the applications among the package's services, by the id of their owner."""
    cached = _APPLICATIONS.get(package, workspace)
    if cached is not None:
        return cached
    names = set(package.services)
    services = {
        f"{project.file}#{service.name}": service for service in containers_of(project) if service.name in names
    }
    applications: dict[str, Running] = {}
    taken: set[str] = set()
    variables = variables_of(project, workspace.variables)
    clients = replace(project, services=[*map(_as_written, services.values())])
    for application in load(_READ)(clients, variables, package.surroundings):
        # Several variants of a project may use one broker.
        owner = replace(application.owner, id=reserve(f"{application.owner.id}#client:{package.variant}", taken))
        applications[owner.id] = Running(application._replace(owner=owner), services.get(application.owner.id))
    _APPLICATIONS.put(package, workspace, applications)
    return applications


def _as_written(service: Service) -> Service:
    """Return a service without the variables that its platform injects."""
    if not service.injected:
        return service
    environment = {name: value for name, value in service.container.environment.items() if name not in service.injected}
    return replace(service, container=service.container._replace(environment=environment))
