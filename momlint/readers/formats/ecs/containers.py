"""Converts one container definition to a service."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from momlint.base.access import Access
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.containers import Container
from momlint.readers.formats.ecs.resources import known, tables, unlisted
from momlint.readers.formats.filesystem import ContainerFiles, Mount, container_path
from momlint.readers.formats.model import Service
from momlint.source.origin import Sourced
from momlint.source.values import Scalar, Table

#: The lists of mappings that can change what a broker reads, and the key that identifies an entry.
_LISTS = {"environment": "name", "secrets": "name", "mountPoints": "containerpath", "extraHosts": "hostname"}
_UNREAD = {
    "environmentFiles": "list the variables in `environment`",
    "volumesFrom": "share a named volume through `mountPoints`",
}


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
