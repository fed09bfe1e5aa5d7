"""Removes the configuration that may not apply, so that a deployment can also be checked without it.

This covers config fragments under a condition that momlint cannot evaluate, and commands in documents.
"""

from __future__ import annotations

from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.readers.formats.filesystem import OPTIONAL, ContainerFiles, Mount
from momlint.readers.formats.model import Project, Service


def has_optional_fragments(project: Project) -> bool:
    """Return whether any service has such a fragment or command."""
    if any(service.possible for service in project.services):
        return True
    files = (service.files for service in project.services if isinstance(service.files, ContainerFiles))
    return any(
        mount.content and OPTIONAL in mount.content.value
        for container_files in files
        for mount in container_files.mounts
    )


def without_optional_fragments(service: Service) -> Service:
    """Return a service whose optional fragments are empty, with an MOM816 at each condition or command."""
    service = _without_possible_requests(service)
    files, problems = service.files, [*service.problems]
    if not isinstance(files, ContainerFiles):
        return service
    mounts: list[Mount] = []
    for mount in files.mounts:
        content = mount.content
        if content and (start := content.value.find(OPTIONAL)) >= 0:
            end = start + len(OPTIONAL)
            message = phrase("conditional-fragment", target=mount.target.rpartition("/")[2])
            help_ = "pass the condition's variables with `--var`, or check the configuration that the script produces"
            problems.append(content._replace(start=start, end=end - 1).problem(message, help_))
            content = content.with_value(content.value[:end])
        mounts.append(mount._replace(content=content))
    return replace(service, files=ContainerFiles(mounts, files.working_dir, files.access), problems=problems)


def _without_possible_requests(service: Service) -> Service:
    if not service.possible:
        return service
    requests = [request for request in service.container.requests if request not in service.possible]
    help_ = "move the command to a shell script if it is part of the deployment; otherwise exclude this file"
    problem = service.possible[0].at.problem(phrase("command-in-document"), help_)
    container = service.container._replace(requests=requests)
    return replace(service, container=container, problems=[*service.problems, problem])
