"""Converts the service definitions of a loaded Compose model to `Service` records."""

from __future__ import annotations

import re
from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.allow_lists import unlisted_keys
from momlint.readers.formats.compose.env_files import read_env
from momlint.readers.formats.compose.images import BuiltImage, build_image
from momlint.readers.formats.compose.loading import ComposeModel
from momlint.readers.formats.compose.mounts import mounts_of
from momlint.readers.formats.compose.networks import add_searched_names, connect, replicas
from momlint.readers.formats.compose.storage import keeps_host_name, killing_setting, shared_sources, volumes_of
from momlint.readers.formats.containers import Container
from momlint.readers.formats.filesystem import ContainerFiles, ContainerPaths
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Service, ServiceDefinition
from momlint.source.origin import Origin
from momlint.source.values import Scalar, Table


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
