"""Compares the parts of a container that its unread code may act on."""

from __future__ import annotations

from collections.abc import Collection

from momlint.base.read_cache import real_path
from momlint.model.network.addresses import Address
from momlint.readers.formats.containers import commands_of
from momlint.readers.formats.filesystem import ContainerFiles
from momlint.readers.formats.model import Service
from momlint.source.values import walk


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


def mounted_contents(service: Service) -> set[tuple[str, str]]:
    """Return the target of each of a container's mounts, with its embedded text or else its path."""
    mounts = service.files.mounts if isinstance(service.files, ContainerFiles) else ()
    return {(mount.target, mount.content.value if mount.content else mount.name) for mount in mounts}


def variable_at(service: Service, file: str, address: Address) -> str:
    """Return the variable whose value has an address, or an empty string if it comes from elsewhere."""
    for name, value in service.container.environment.items():
        if value.file == file and value.span.start <= address.at.span.start <= value.span.end:
            return name
    return ""


def has_same_start(before: Service, after: Service) -> bool:
    """Return whether a container keeps its image, its commands and its variables."""
    is_same = before.container.image == after.container.image and commands_in(before) == commands_in(after)
    return is_same and not changed_variables(before, after)


def asks_for(service: Service, broker: str, variable: str) -> bool:
    """Return whether a service's definition depends on a broker, or selects a variable of a ConfigMap or Secret."""
    if service.definition is None:
        return False
    for keys, value in walk(service.definition.body):
        if keys[0] in ("depends_on", "links") and broker in (*keys[1:2], value.value.partition(":")[0]):
            return True
        if keys[-2:] == ("env", "name") and value.value == variable:
            return True
    dependencies = service.definition.body.get("depends_on")
    return isinstance(dependencies, dict) and broker in dependencies


def unread_sources(service: Service, files: Collection[str]) -> set[str]:
    """Name the sources of a container's settings that momlint has not read. `files` are those of its project."""
    sources = set()
    if not service.environment_known or "*" in service.container.environment:
        sources.add("variables")
    if service.definition is not None:
        for keys, value in walk(service.definition.body):
            is_unread_file = keys[0] == "env_file" and keys[-1] == "path" and value.path() not in files
            if is_unread_file or keys[0] == "secrets":
                sources.add(value.value)
    return sources
