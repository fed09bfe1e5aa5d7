"""Converts the service definitions of a loaded Compose model to `Service` records.

`mounts_of` collects the volumes, configs and secrets of a service. `volumes_of` works out what the service keeps when
its container is recreated.
"""

from __future__ import annotations

import posixpath
import re
from collections import Counter
from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.allow_lists import unlisted_keys
from momlint.readers.formats.compose.images import BuiltImage, build_image
from momlint.readers.formats.compose.loading import ComposeModel
from momlint.readers.formats.compose.networks import add_searched_names, connect, replicas, service_named
from momlint.readers.formats.compose.sources import in_checkout, unset
from momlint.readers.formats.compose.variables import read_env
from momlint.readers.formats.containers import Container
from momlint.readers.formats.filesystem import (
    ContainerFiles,
    ContainerPaths,
    Mount,
    Volume,
    below,
    container_path,
    host_mount,
    is_host_name_stable,
    is_host_path_lasting,
)
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Service, ServiceDefinition
from momlint.source.origin import Origin, Sourced
from momlint.source.values import YAML_BOOLEANS, Scalar, Table


def read_services(model: ComposeModel, origins: dict[str, Origin]) -> list[Service]:
    """Return all defined services, and add their embedded texts to `origins`. May raise `Invalid`."""
    definitions = {name: model.services.table(name) for name in model.services}
    builders = {
        _tag(definition): definition
        for definition in definitions.values()
        if definition.get("build") and definition.get("image")
    }
    services, shared = [], shared_sources(model)
    for name, definition in definitions.items():
        builder = definition if definition.get("build") else builders.get(_tag(definition), definition)
        services.append(_read_service(model, name, builder, origins, shared))
    positions = {name: position for position, name in enumerate(definitions)}
    for service in services:
        add_searched_names(service, services, definitions[service.name].scalars("dns_search"))
        awaited = sorted(positions[name] for name in _awaited(definitions[service.name]) if name in positions)
        earlier = (services[position] for position in awaited if _shares_volume(services[position], service))
        service.init = [first for first in earlier if not is_scaled_to_zero(model, first)]
    return services


def is_scaled_to_zero(model: ComposeModel, service: Service) -> bool:
    """Return whether a service has no replica."""
    count = replicas(model.services.table(service.name))
    return count is not None and count.value == "0"


def _awaited(definition: Table) -> Iterator[str]:
    """Yield the services that run to completion before this one starts."""
    dependencies = definition.get("depends_on")
    if not isinstance(dependencies, Table):
        return
    for name, entry in dependencies.items():
        if isinstance(entry, Table) and entry.string("condition") == "service_completed_successfully":
            yield name


def _shares_volume(first: Service, second: Service) -> bool:
    return first is not second and not {*first.volumes.values()}.isdisjoint(second.volumes.values())


def _tag(definition: Table) -> str:
    return definition.string("image").removesuffix(":latest")


def _read_service(
    model: ComposeModel, name: str, builder: Table, origins: dict[str, Origin], shared: frozenset[str]
) -> Service:
    """Read one service, and add its embedded texts to `origins`.

    `builder` builds or names its image. Several services mount the `shared` volumes.
    """
    definition = model.services.table(name)
    image = build_image(builder, model.sources, model.scopes.get(name, model.variables))
    problems = [*image.problems, *model.shared_problems, *unlisted_keys("compose", "service", definition)]
    mounts, mount_problems = mounts_of(model, name)
    mounts += reversed(image.copies)
    problems += mount_problems
    for mount in mounts:
        if content := mount.content:
            from momlint.source.generated_text import embedded

            origins[mount.name] = embedded(mount.name, content)[1]
    files = ContainerFiles(mounts, definition.string("working_dir") or image.working_dir, model.sources.access)
    env_problems: list[Problem] = []
    environment = image.environment | _read_environment(model, name, env_problems)
    if hostname := definition.scalar("hostname"):
        environment.setdefault("HOSTNAME", hostname)
    env_files = definition.table("env_file")
    # Setting `entrypoint` also discards the image's command.
    default_command = image.command if definition.get("entrypoint") is None else []
    container = Container(
        service=model.services.at[name].sourced(),
        image=image.base,
        is_built=bool(builder.get("build")) or image != BuiltImage(image.base),
        is_build_plain=image.is_plain,
        entrypoint=[word.sourced() for word in _words(definition, "entrypoint", image.entrypoint)],
        command=[word.sourced() for word in _words(definition, "command", default_command)],
        environment={
            key: at.with_value(model.overrides.get(key, at.value)).sourced() for key, at in environment.items()
        },
        has_optional_variables=any(_is_optional(env_files.table(key)) for key in env_files),
        paths=ContainerPaths(files, problems),
        opaque=files.opaque(mounts),
        platform="docker",
        working_dir=definition.string("working_dir") or image.working_dir.rstrip("/"),
        volumes=volumes_of(model, name, shared),
        has_stable_host_name=keeps_host_name(definition),
        killed_by=killing_setting(definition),
    )
    # One of several files could also override a value that another file sets.
    if env_problems and (
        len(definition.table("env_file")) > 1
        or container.is_built
        or _uses_environment(container, model.sources.products)
    ):
        problems += env_problems
    service = Service(name, container, files, problems=problems, environment_known=not env_problems, build=image.steps)
    service.definition = ServiceDefinition("service", model.services.at[name], definition, root=model.root)
    service.built_from = image.context
    volumes = definition.table("volumes")
    sources = {target: volumes.table(target).string("source") for target in volumes}
    service.volumes = {target: source.replace("/", ":") for target, source in sources.items() if source}
    hooks = [hook for hook in definition.entries("post_start") if isinstance(hook, Table)]
    service.post_start = [word.sourced() for word in _words(hooks[0], "command", [])] if len(hooks) == 1 else []
    if len(hooks) > 1:
        problems.append(definition.at["post_start"].problem(phrase("several-hooks"), "join them into one command"))
    connect(model, service)
    return service


def _uses_environment(container: Container, products: Products) -> bool:
    """Return whether a variable can affect a container even if its configuration file does not refer to it."""
    words = [word.value for word in (*container.entrypoint, *container.command)]
    is_direct = not words or words[0].startswith("-") or products.starts_broker(words)
    is_stock = re.fullmatch(
        rf"(?:docker\.io/)?(?:library/)?(?:{products.images.ignore_environment})", container.repository
    )
    return not (is_stock and is_direct) or any(path.endswith("/docker-entrypoint.sh") for path in container.paths)


def _words(definition: Table, key: str, default: list[Scalar]) -> list[Scalar]:
    value = definition.get(key)
    if value is None:
        return default
    return value.words() if isinstance(value, Scalar) else definition.scalars(key)


def _is_optional(env_file: Table) -> bool:
    return env_file.string("required").lower() == "false"


def _read_environment(model: ComposeModel, name: str, problems: list[Problem]) -> dict[str, Scalar]:
    """Read a service's variables, and report the problems of its env files.

    Later env files override earlier ones, and ``environment`` overrides all.
    """
    variables = model.scopes.get(name, model.variables)
    definition = model.services.table(name)
    table, files = definition.table("environment"), definition.table("env_file")
    declared = {key: table.scalar(key) or table.at[key].with_value(variables.get(key, f"${{{key}}}")) for key in table}
    values: dict[str, Scalar] = {}
    for entry in map(files.table, files):
        (path,) = entry.scalars("path")
        is_optional = _is_optional(entry) and not path.unset
        scope = {key: at.value for key, at in (values | declared).items()} | dict(variables)
        file, raw = None if is_optional else path.path(), entry.string("format") == "raw"
        if file and (sampled := model.sample_values(file, scope, raw=raw)) is not None:
            values |= sampled
        elif source := model.sources.follow(path, "environment file", [] if is_optional else problems):
            model.problems += model.sources.encoding_problems(source)
            values |= read_env(source, scope, problems, raw=raw)
    return values | declared


def mounts_of(model: ComposeModel, name: str) -> tuple[list[Mount], list[Problem]]:
    """Return the mounts of a service, and their problems. A nested mount comes before the mount that contains it."""
    mounts: dict[str, Mount] = {}
    owners, problems = _volume_owners(model, name)
    for owner in reversed(owners):
        volumes = model.services.table(owner).table("volumes")
        mounts.update((target, _volume_mount(model, volumes.at[target], volumes.table(target))) for target in volumes)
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


def _volume_mount(model: ComposeModel, target: Scalar, volume: Table) -> Mount:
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
