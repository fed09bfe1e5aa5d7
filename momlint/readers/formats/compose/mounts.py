"""Collects the volumes, configs and secrets of a service."""

from __future__ import annotations

import posixpath

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.allow_lists import unlisted_keys
from momlint.readers.formats.compose.checkout import in_checkout
from momlint.readers.formats.compose.loading import ComposeModel
from momlint.readers.formats.compose.networks import service_named
from momlint.readers.formats.compose.sources import unset
from momlint.readers.formats.filesystem import Mount, below, container_path, host_mount
from momlint.source.values import Scalar, Table


def mounts_of(model: ComposeModel, name: str) -> tuple[list[Mount], list[Problem]]:
    """Return the mounts of a service, and their problems. A nested mount comes before the mount that contains it."""
    mounts: dict[str, Mount] = {}
    owners, problems = _volume_owners(model, name)
    for owner in reversed(owners):
        volumes = model.services.table(owner).table("volumes")
        mounts.update((target, _volume(model, volumes.at[target], volumes.table(target))) for target in volumes)
        for source in (volumes.table(target).string("source") for target in volumes):
            problems += unlisted_keys("compose", "volumes", model.root.table("volumes").get(source))
    for entry in model.services.table(name).scalars("tmpfs"):
        target = container_path("/", entry.value.partition(":")[0])
        mounts.setdefault(target, Mount(target, entry))
    for section in ("configs", "secrets"):
        uses = model.services.table(name).table(section)
        for target in uses:
            source = uses.table(target).string("source")
            mounts[target] = _config(model, name, section, uses.at[target], source)
            problems += unlisted_keys("compose", section, model.root.table(section).get(source))
    for target, mount in [*mounts.items()]:
        if mount.name:
            _hide_replaced_files(model, target, mount.name, mounts)
        if (path := mount.at.with_value(target)).unset:
            problems.append(unset(path, "the target of this mount"))
    return sorted(mounts.values(), key=lambda mount: -len(mount.target)), problems


def _hide_replaced_files(model: ComposeModel, target: str, source: str, mounts: dict[str, Mount]) -> None:
    """Add an unknown mount for each file that the start command replaces in `source`, which is mounted at `target`."""
    for file, at in model.replaced.items():
        rest = file if source == "." else below(file, source)
        if rest is None:
            continue
        inner = container_path(target, rest)
        if not rest or inner not in mounts:
            mounts[inner] = Mount(inner, at, unknown=phrase("source-replaced"))


def _volume_owners(model: ComposeModel, name: str) -> tuple[list[str], list[Problem]]:
    """Return the service and the services that it reaches through ``volumes_from``, highest precedence first.

    Also return a problem for each entry that names no service of the project.
    """
    owners, problems = [name], []
    for owner in owners:
        for entry in reversed(model.services.table(owner).scalars("volumes_from")):
            other = service_named(model, entry.value.removesuffix(":ro").removesuffix(":rw"))
            if other is None:
                message = phrase("foreign-volumes", service=entry.value)
                problems.append(entry.problem(message, "mount the broker's config files under `volumes`"))
            elif other not in owners:
                owners.append(other)
    return owners, problems


def _volume(model: ComposeModel, target: Scalar, volume: Table) -> Mount:
    source, kind = volume.scalar("source"), volume.string("type")
    if source is None:
        return Mount(target.value, target, hides=kind == "tmpfs")
    if kind == "bind":
        return host_mount(target.value, in_checkout(source, model.sources.access), model.sources.access)
    options = model.root.table("volumes").table(source.value).table("driver_opts")
    if "bind" in options.string("o") and (device := options.scalar("device")):
        path = posixpath.join(device.value, volume.table("volume").string("subpath"))
        return host_mount(
            target.value, in_checkout(device.with_value(path), model.sources.access), model.sources.access
        )
    # Docker fills a new volume with the image's files, unless `nocopy` is set.
    hides = kind != "volume" or volume.table("volume").string("nocopy") == "true"
    return Mount(target.value, source, unknown=phrase("in-volume", source=source.value), hides=hides)


def _config(model: ComposeModel, service: str, section: str, target: Scalar, name: str) -> Mount:
    definition = model.root.table(section).table(name)
    content = definition.scalar("content")
    if variable := definition.scalar("environment"):
        value = model.scopes.get(service, model.variables).get(variable.value)
        if value is None:
            return Mount(target.value, target, unknown=phrase("from-variable", variable=variable.value))
        content = variable.with_value(value)
    if content is not None:
        suffix = posixpath.splitext(target.value)[1]
        return Mount(
            target.value, target, f"{content.source.file}#{section}.{name.removesuffix(suffix)}{suffix}", content
        )
    if file := definition.scalar("file"):
        return host_mount(target.value, in_checkout(file, model.sources.access), model.sources.access)
    return Mount(target.value, target, unknown=phrase("external-entry", name=name, section=section))
