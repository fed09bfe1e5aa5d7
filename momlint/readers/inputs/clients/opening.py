"""Reads the client applications of a deployment when it is opened, and gives each a unique name."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Collection, Hashable, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from momlint.base.labels import reserve
from momlint.model.network.applications import Application
from momlint.model.units import DeployedClient, Package
from momlint.readers.formats.model import Project
from momlint.readers.inputs.clients.reading import Running, applications_of, projects_again
from momlint.readers.inputs.joining import Visitor
from momlint.source.workspace import Workspace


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
