"""Finds the containers of a project whose commands need evaluation. Plain commands load no shell parser."""

from __future__ import annotations

import hashlib
import posixpath
import re
from collections.abc import Mapping
from copy import copy
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from momlint.base.tracing import reusable
from momlint.readers.formats.filesystem import ContainerFiles
from momlint.readers.formats.model import Project, Service
from momlint.source.origin import Sourced

if TYPE_CHECKING:
    from momlint.readers.formats.known_products import Products

_APPLICATION = re.compile(r"node|npm|yarn|java|dotnet|go|nginx|postgres|redis-server|sleep|tail")


def evaluate_containers(
    project: Project, variables: Mapping[str, str], products: Products, *, is_compose: bool
) -> None:
    """Evaluate the start commands of a project's services, and update the project with the result.

    Each service gets the files that its commands write, and only the command that starts its broker. API calls become
    set-ups. `variables` take precedence over the containers' values.
    """
    names = [service.name for service in project.services if _needs_evaluation(service, products)]
    if not names:
        return
    evaluate = partial(_evaluated, project, variables, products, is_compose=is_compose)
    result = reusable(("containers", project.file, names), evaluate)
    project.services, project.setups, project.problems = result.services, result.setups, result.problems
    project.texts, project.origins = result.texts, result.origins
    project.covers |= result.covers


def _evaluated(original: Project, variables: Mapping[str, str], products: Products, *, is_compose: bool) -> Project:
    """Return an evaluated copy of a project. Its variants share the objects of the original."""
    from momlint.readers.formats.scripts.startup import Startups

    project = replace(
        original,
        services=[replace(service) for service in original.services],
        setups=[*original.setups],
        problems=[*original.problems],
        texts={**original.texts},
        origins={**original.origins},
        covers={*original.covers},
    )
    startups = Startups(project, variables, products, is_compose=is_compose)
    for service in project.services:
        if _has_supervisor(service, products):
            service.container = service.container._replace(entrypoint=())
        if _needs_evaluation(service, products):
            # The paths are listed on first use, and the original must stay as it is.
            service.container = service.container._replace(paths=copy(service.container.paths))
            startups.evaluate(service, _command(service, products))
    startups.cover_packaging()
    return project


def _has_supervisor(service: Service, products: Products) -> bool:
    """Return whether a container's entry point is a known script that only watches its command."""
    words = [word.value for word in service.container.entrypoint]
    if len(words) != 2 or words[0] != "sh" or not service.container.command:
        return False
    try:
        script = service.files.read("", words[1])
    except (OSError, ValueError):
        return False  # The evaluation reports the missing script.
    return hashlib.sha256(script.data).hexdigest() in products.scripts.supervisors


def _command(service: Service, products: Products) -> list[Sourced]:
    """Return the command that a container runs, including the entry point of a well-known image."""
    container = service.container
    if container.image_name == "curl" and not container.entrypoint and container.command:
        first = container.command[0]
        if first.value.startswith(("-", "http")):
            return [first._replace(value="curl"), *container.command]
        return [*container.command]
    entrypoint, default = products.images.entrypoints.get(container.image_name, ("", ""))
    if container.entrypoint or not entrypoint or entrypoint not in container.paths:
        return [*container.entrypoint, *container.command]
    words = [container.service._replace(value=word) for word in (entrypoint, *default.split())]
    return [words[0], *(container.command or words[1:])]


def _needs_evaluation(service: Service, products: Products) -> bool:
    if service.is_application:
        return False
    has_steps = service.init or service.post_start or service.build
    command = _command(service, products)
    return isinstance(service.files, ContainerFiles) and bool(has_steps or not _is_plain(command, products))


def _is_plain(command: list[Sourced], products: Products) -> bool:
    """Return whether a command only starts a broker or an application, so that it writes no config."""
    words = [word.value for word in command]
    is_plain = not words or products.starts_broker(words) or words[0].startswith("-")
    return is_plain or _APPLICATION.fullmatch(posixpath.basename(words[0])) is not None
