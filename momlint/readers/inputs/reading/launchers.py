"""Collects the workloads that files start in a way that no format expands, such as an Ansible ``docker_container``."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Mapping
from functools import partial
from pathlib import PurePath

from momlint.model.units import Package
from momlint.readers.formats import unread_workloads
from momlint.readers.formats.filesystem import ContainerFiles
from momlint.readers.formats.model import Project, UnreadWorkload
from momlint.readers.inputs.kinds import LAUNCHER
from momlint.readers.inputs.packagings import known_products
from momlint.readers.products.distributions import DISTRIBUTIONS
from momlint.source.decoding import as_utf8
from momlint.source.values import folder_of
from momlint.source.workspace import Workspace, attempt


def launcher_projects(
    files: list[str], projects: Mapping[Package, Project], loose: Mapping[str, str], workspace: Workspace
) -> dict[Package, Project]:
    """Return a project for each of the `files` that has unread workloads. `loose` has the standalone configurations."""
    readers: dict[str, list[Project]] = defaultdict(list)
    for project in projects.values():
        for file in {project.file, *project.texts}:
            readers[file].append(project)
    values = [project for package, project in projects.items() if package.format == "helm-values"]
    launchers = {}
    for file in files:
        # The check of the file's own unit reports a failure to read it.
        data = as_utf8(attempt(partial(workspace.access(file).read, file)) or b"")
        # A values file is read in place of the release that names it, or that is in its folder.
        related = readers[file] + [
            project
            for project in values
            if PurePath(file).parent == PurePath(project.file).parent
            or os.fsencode(PurePath(project.file).name) in data
        ]
        unread = [
            with_syntax_error(workload, readers[file])
            for workload in unread_workloads.find(file, data, known_products())
            if not any(_accounts_for(project, workload) for project in related)
            and not _mounts_config(workload, data, loose)
            and not (workload.is_read_if_mounted and _is_mounted(file, projects))
        ]
        if unread:
            launchers[Package(LAUNCHER, file, "", (file,))] = Project(file, unread=unread)
    return launchers


def _accounts_for(project: Project, workload: UnreadWorkload) -> bool:
    """Return whether a project that has read the file of a workload starts the same product, or lists clients."""
    if any(other.distribution == workload.distribution for other in project.unread):
        return True
    containers = (service.container for service in project.services)
    if workload.distribution is None:
        return any(not container.product for container in containers)
    return any(DISTRIBUTIONS.of_image(container.image) == workload.distribution for container in containers)


def _is_mounted(file: str, projects: Mapping[Package, Project]) -> bool:
    """Return whether a container mounts a file or its folder."""
    services = (service for project in projects.values() for service in project.services)
    mounts = (
        mount for service in services if isinstance(service.files, ContainerFiles) for mount in service.files.mounts
    )
    return any(mount.name in (file, folder_of(file)) for mount in mounts)


def _mounts_config(workload: UnreadWorkload, data: bytes, loose: Mapping[str, str]) -> bool:
    """Return whether the file of a workload names a configuration of its product, or mounts the folder of one.

    That configuration then stands for the broker.
    """
    if workload.distribution is None:
        return False
    configs = (file for file, kind in loose.items() if kind == workload.distribution.reader)
    names = (name for file in map(PurePath, configs) for name in (file.name, f"/{file.parent.name}:"))
    return any(os.fsencode(name) in data for name in names)


def with_syntax_error(workload: UnreadWorkload, readers: list[Project]) -> UnreadWorkload:
    """Give the syntax error of a Compose file as the reason."""
    for project in readers:
        if project.compose_files and project.problems:
            problem = project.problems[-1]
            place = f"{problem.file or project.file}:{problem.span.start.line}"
            return workload._replace(
                reason=f"its project is invalid at {place}", advice="correct that line", has_gap=True
            )
    return workload
