"""Works out what a Compose service keeps when its container is recreated."""

from __future__ import annotations

import posixpath
import re
from collections import Counter

from momlint.readers.formats.compose.loading import ComposeModel
from momlint.readers.formats.compose.networks import service_named
from momlint.readers.formats.filesystem import Volume, container_path, is_host_name_stable, is_host_path_lasting
from momlint.source.origin import Sourced
from momlint.source.values import YAML_BOOLEANS, Scalar, Table


def shared_sources(model: ComposeModel) -> frozenset[str]:
    """Return the volumes that several services mount."""
    tables = (model.services.table(name).table("volumes") for name in model.services)
    uses = Counter(source for table in tables for source in {table.table(target).string("source") for target in table})
    return frozenset(source for source, count in uses.items() if count > 1)


def volumes_of(model: ComposeModel, name: str, shared: frozenset[str]) -> list[Volume] | None:
    """Return the volumes of a service, or None if it takes some from a container outside the project."""
    volumes: dict[str, Volume] = {}
    owners = {name: False}  # Whether the service gets the owner's volumes read-only.
    pending = [name]
    for owner in pending:
        definition = model.services.table(owner)
        entries = definition.table("volumes")
        for target in entries:
            volume = _volume(model, entries.at[target], entries.table(target), shared)
            volumes.setdefault(
                target, volume._replace(is_lasting=False, is_read_only=True) if owners[owner] else volume
            )
        for entry in reversed(definition.scalars("volumes_from")):
            other = service_named(model, entry.value.removesuffix(":ro").removesuffix(":rw"))
            if other is None:
                return None
            if other not in owners:
                owners[other] = owners[owner] or entry.value.endswith(":ro")
                pending.append(other)
    for entry in model.services.table(name).scalars("tmpfs"):
        target = container_path("/", entry.value.partition(":")[0])
        volumes.setdefault(target, Volume(target, entry, is_lasting=False))
    return [*volumes.values()]


def keeps_host_name(definition: Table) -> bool | None:
    """Return whether a recreated container of a service has the same host name."""
    host_name, mode = definition.string("hostname"), definition.string("network_mode")
    if not host_name and "host" in (mode, definition.string("uts")):
        return True
    if not host_name and mode.startswith(("service:", "container:", "$")):
        return None
    return is_host_name_stable(host_name)


def killing_setting(definition: Table) -> Sourced | None:
    """Return the setting that gives the container of a service no time to shut down."""
    if definition.get("pre_stop") is not None:
        return None  # The hook may stop the broker first.
    for key, pattern in (("stop_signal", "(?:SIG)?KILL|9"), ("stop_grace_period", "0+(?:ms|s|m|h)?")):
        if (value := definition.scalar(key)) and re.fullmatch(pattern, value.value, re.IGNORECASE):
            return value.sourced()
    return None


def _volume(model: ComposeModel, target: Scalar, entry: Table, shared: frozenset[str]) -> Volume:
    """Convert an entry of a service's ``volumes``. `shared` holds the volumes that several services mount."""
    source, kind = entry.scalar("source"), entry.string("type")
    if YAML_BOOLEANS.get(entry.string("read_only").lower()) or kind == "image":
        return Volume(target.value, target, is_lasting=False, is_read_only=True)
    if source is None or kind == "tmpfs":
        # A variable may hold both the source and the target. An anonymous volume is lost by `docker compose down`.
        return Volume(target.value, target, None if target.unset else False)
    if kind == "bind":
        path = source.path() or posixpath.normpath(source.value)
        return Volume(target.value, source, is_host_path_lasting(source.value), source=f"host {path}")
    options = model.root.table("volumes").table(source.value).table("driver_opts")
    if options.string("type") in ("tmpfs", "ramfs"):
        return Volume(target.value, source, is_lasting=False)
    name = "" if source.value in shared else source.value
    storage = f"volume {source.value}/{entry.table('volume').string('subpath')}"
    # Without the line `volumes:`, the names below it become services.
    defines_volumes = "volumes" in model.root or source.value in model.services
    is_undefined = defines_volumes and source.value not in model.root.table("volumes") and "$" not in source.value
    is_lasting = is_host_path_lasting(options.string("device"))
    return Volume(target.value, source, is_lasting, name, source=storage, is_undefined=is_undefined)
