"""Compares the parts of a container that its unread code may act on."""

from __future__ import annotations

from collections.abc import Collection

from momlint.base.read_cache import real_path
from momlint.model.network.addresses import Address
from momlint.readers.formats.commands import commands_of
from momlint.readers.formats.filesystem import ContainerFiles
from momlint.readers.formats.model import Service


def start_of(service: Service) -> object:
    """Return a value that is equal for two containers with the same image, commands and mounts."""
    container = service.container
    mounts = service.files.mounts if isinstance(service.files, ContainerFiles) else ()
    targets = [(mount.target, mount.name) for mount in mounts]
    return container.image, commands_in(service), targets, service.built_from, [*map(start_of, service.init)]


def commands_in(service: Service) -> object:
    """Return the words of a container's commands, and whether they get variables that were not read."""
    commands = (*commands_of(service.container), service.post_start)
    is_known = service.environment_known and "*" not in service.container.environment
    return [[word.value for word in command] for command in commands], is_known


def changed_variables(before: Service, after: Service) -> set[str]:
    """Return the variables that are added, removed or edited. Those that the platform injects do not count."""
    old = {name: variable.value for name, variable in before.container.environment.items()}
    new = {name: variable.value for name, variable in after.container.environment.items()}
    return {name for name, _ in old.items() ^ new.items()}.difference(before.injected, after.injected)


def mounted_paths(service: Service) -> Collection[str]:
    """Return the real paths of the files and folders that a container mounts or copies."""
    mounts = service.files.mounts if isinstance(service.files, ContainerFiles) else ()
    return {real_path(mount.name) for mount in mounts if mount.name}


def variable_at(service: Service, file: str, address: Address) -> str:
    """Return the variable whose value has an address, or an empty string if it comes from elsewhere."""
    for name, value in service.container.environment.items():
        if value.file == file and value.span.start <= address.at.span.start <= value.span.end:
            return name
    return ""
