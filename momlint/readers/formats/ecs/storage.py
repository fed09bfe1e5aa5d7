"""Works out what a container keeps when its ECS task is replaced."""

from __future__ import annotations

from typing import Final

from momlint.readers.formats.containers import Container
from momlint.readers.formats.ecs.resources import tables
from momlint.readers.formats.filesystem import Volume, container_path
from momlint.source.values import Scalar, Table, text_at

#: The network file systems. A volume on an instance is lost if the next task runs on another one.
_LASTING: Final = frozenset(("efsvolumeconfiguration", "fsxwindowsfileservervolumeconfiguration"))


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
