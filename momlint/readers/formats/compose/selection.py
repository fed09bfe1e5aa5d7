"""Decides which Compose files are main files, overrides, alternatives or only parts of other projects.

A file is *partial* if it cannot start on its own, for example because a service has no image. It is then an override,
and is merged into the nearest *base* file that completes it. A complete file that redefines the services of another is
an *alternative* to it. Both become variants of that other file's project.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.labels import VARIANT_WORDS
from momlint.readers.formats.compose import MAIN_NAMES
from momlint.readers.formats.compose.loading import ComposeModel
from momlint.readers.formats.compose.sources import Sources
from momlint.readers.formats.compose.variables import read_env
from momlint.readers.formats.filesystem import exists
from momlint.readers.formats.known_products import Products
from momlint.source.values import Invalid, Scalar, Table, folder_of, join

OVERRIDE_NAMES = (
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
)
#: The number of parent folders that are searched for the base of an override file.
MAX_PARENTS = 3


class FileSelection(NamedTuple):
    """One way to start the project whose main file is `file`."""

    file: str
    variant: str
    model: ComposeModel


def select(
    files: Sequence[str], access: Access, variables: Mapping[str, str], products: Products
) -> list[FileSelection]:
    """Return the combinations of files that Compose would be started with."""
    return _Selector(sorted({join("", file) for file in files}), access, variables, products).run()


class _Selector:
    def __init__(self, files: list[str], access: Access, variables: Mapping[str, str], products: Products) -> None:
        self._files = files
        self._access = access
        self._variables = variables
        self._sources = Sources(access, products)
        self._models: dict[tuple[tuple[str, ...], str], ComposeModel] = {}
        self._defaults: dict[str, tuple[str, ...]] = {}
        self._roots: defaultdict[str, list[str]] = defaultdict(list)

    def run(self) -> list[FileSelection]:
        """Return a selection for each project and each of its variants, sorted by file and variant."""
        # First load the files that a plain `docker compose up` uses in their folder or in one above it.
        defaults: dict[str, ComposeModel] = {}
        for file in self._files:
            for folder in reversed(list(self._folders(file))):
                if file in self._default_files(folder):
                    defaults[file] = self._load(self._default_files(folder), folder)
                    break
        models = {file: defaults.get(file) or self._load((file,)) for file in self._files}
        roots = _without_parts(models)
        for file in roots:
            self._roots[folder_of(file)].append(file)
        selections = {}
        for file in roots:
            selection = (
                FileSelection(models[file].files[0], "", models[file]) if file in defaults else self._other(file)
            )
            selections[selection.file, selection.variant] = selection
        return [selections[key] for key in sorted(selections)]

    def _load(self, files: tuple[str, ...], start: str = "") -> ComposeModel:
        key = (files, start or folder_of(files[0]))
        if key not in self._models:
            self._models[key] = ComposeModel(files, self._sources, self._variables, start)
        return self._models[key]

    def _folders(self, file: str) -> Iterator[str]:
        folder = folder_of(file)
        for _ in range(MAX_PARENTS + 1):
            if not self._access.has(folder):
                return
            yield folder
            folder = join(folder, "..")

    def _first(self, folder: str, names: Sequence[str]) -> tuple[str, ...]:
        return tuple(file for name in names if exists(self._access, file := join(folder, name)))[:1]

    def _default_files(self, folder: str) -> tuple[str, ...]:
        """Return the files that ``docker compose up`` uses in a folder."""
        if folder not in self._defaults:
            main = self._first(folder, MAIN_NAMES)
            self._defaults[folder] = self._listed(folder) or (main and main + self._first(folder, OVERRIDE_NAMES))
        return self._defaults[folder]

    def _listed(self, folder: str) -> tuple[str, ...]:
        """Return the files in ``COMPOSE_FILE``, if the first of them exists."""
        try:
            found = read_env(self._sources.open(join(folder, ".env")), {"PWD": ".", **self._variables}, [])
        except (OSError, Invalid):
            found = {}  # `ComposeModel` reports a `.env` file that exists but cannot be read.
        values = {name: at.value for name, at in found.items()} | dict(self._variables)
        separator = re.escape(values.get("COMPOSE_PATH_SEPARATOR", "")) or "[:;]"
        names = [name for name in re.split(separator, values.get("COMPOSE_FILE", "")) if name]
        if not self._first(folder, names[:1]) or any(map(os.path.isabs, names)):
            return ()
        return tuple(join(folder, name) for name in names)

    def _bases(self, file: str, folder: str) -> Iterator[str]:
        """Yield the files in a folder that may be the base of `file`, most likely first."""
        yield from self._default_files(folder)[:1]
        for other in sorted(
            self._roots[folder], key=lambda name: (not file.startswith(name.rpartition(".")[0] + "."), name)
        ):
            if other != file and not _is_partial(self._load((other,))):
                yield other

    def _other(self, file: str) -> FileSelection:
        """Classify a file that Compose does not load by default."""
        model = self._load((file,))
        missing = _undefined(model)
        if _is_partial(model):
            # Compose looks for the env files of an override in the folder of its base.
            beside = [path for path in _env_files(model) if exists(self._access, join(model.folder, path))]
            for folder in self._folders(file):
                for base in self._bases(file, folder):
                    merged = self._load((base, file))
                    has_files = all(exists(self._access, join(merged.folder, path)) for path in beside)
                    # The base must find the override's env files, and define at least one thing that the override
                    # lacks.
                    if merged.services and has_files and (not missing or missing - _undefined(merged)):
                        return self._variant(base, file, self._complete(merged))
        folder = folder_of(file)
        # The file is not an override. It may be an alternative to the default file, or to one with a shorter name.
        earlier = [other for other in self._roots[folder] if _rank(other) < _rank(file)]
        for base in (*self._default_files(folder)[:1], *sorted(earlier, key=_rank)):
            other = self._load((base,))
            if _are_alternatives(model, other) and not _is_partial(other):
                model.sources.texts.setdefault(base, other.sources.texts[base])
                return FileSelection(base, os.path.basename(file), model)
        return FileSelection(file, "", model)

    def _variant(self, base: str, file: str, model: ComposeModel) -> FileSelection:
        return FileSelection(base, join("", os.path.relpath(file, folder_of(base))), model)

    def _complete(self, model: ComposeModel) -> ComposeModel:
        """Insert the other files that an override needs, such as the file that adds a service that it changes."""
        for other in dict.fromkeys((*self._default_files(model.folder), *self._roots[model.folder])):
            if other not in model.files and (missing := _undefined(model)):
                merged = self._load((*model.files[:-1], other, model.files[-1]))
                if merged.services and _undefined(merged) < missing:
                    model = merged
        return model


def _are_alternatives(project: ComposeModel, other: ComposeModel) -> bool:
    """Return whether two projects are alternative versions of one deployment.

    They must share a service. They still run side by side if they have different brokers, or if an external network
    joins them and their names differ in more than an environment.
    """
    networks = [_keys(model.root, "networks") for model in (project, other)]
    is_joined = any(
        "external" in _keys(declared, key) for key in networks[0].keys() & networks[1].keys() for declared in networks
    )
    if project.services.keys().isdisjoint(other.services) or _have_different_brokers(project, other):
        return False
    differing = _identity(project, other) ^ _identity(other, project)
    return not (is_joined and differing and differing.isdisjoint(VARIANT_WORDS))


def _have_different_brokers(project: ComposeModel, other: ComposeModel) -> bool:
    """Return whether both projects run brokers, and these share no service name or port mapping."""
    first, second = set(_broker_claims(project)), set(_broker_claims(other))
    is_shared = first & {*second, *other.services} or second & {*project.services}
    return bool(first and second) and not is_shared


def _broker_claims(model: ComposeModel) -> Iterator[str]:
    """Yield the service names and port mappings of a project's brokers."""
    for name in model.services:
        service = _keys(model.services, name)
        image, ports = service.get("image"), service.get("ports")
        if any(
            word in f"{name} {image.value if isinstance(image, Scalar) else ''}"
            for word in model.sources.products.kinds
        ):
            yield name
            if isinstance(ports, list):
                yield from (port.value for port in ports if isinstance(port, Scalar))


def _identity(model: ComposeModel, other: ComposeModel) -> set[str]:
    """Return the words in a project's name, and in the container names that both projects set."""
    named = (name for name in model.services if "container_name" in _keys(other.services, name))
    values = (_keys(model.services, name).get("container_name") for name in named)
    return set(
        re.split("[-_.]", "-".join([model.name, *(value.value for value in values if isinstance(value, Scalar))]))
    )


def _rank(file: str) -> tuple[int, str]:
    return len(file), file


def _without_parts(models: dict[str, ComposeModel]) -> list[str]:
    """Return the Compose files that are projects themselves, not just targets of ``include`` or ``extends``."""
    users: defaultdict[str, list[ComposeModel]] = defaultdict(list)
    for model in models.values():
        for file in model.included.union(file for file, _ in model.extended).difference(model.files):
            if model.services:
                users[file].append(model)

    def is_part(file: str) -> bool:
        used = {other for other, _ in models[file].extended} | models[file].included
        parents = [model for model in users[file] if used.isdisjoint(model.files)]
        if not parents or os.path.basename(file) not in MAIN_NAMES:
            return bool(parents)
        parents = [model for model in parents if model.folder != folder_of(file)]
        extended = {name for model in parents for other, name in model.extended if other == file}
        return any(file in model.included for model in parents) or extended.issuperset(models[file].services)

    return [file for file in models if not is_part(file)]


def _is_partial(model: ComposeModel) -> bool:
    services = model.services
    has_tags = services.replaced or any(services.table(name).replaced for name in services if not model.extended)
    return bool(_undefined(model) or has_tags or (model.root and not services))


def _undefined(model: ComposeModel) -> set[tuple[str, str]]:
    """Return the services without an image, and the referenced services, networks and configs without a definition."""
    missing = set()
    for name in model.services:
        service = model.services.table(name)
        if not any(key in service for key in ("image", "build", "extends", "provider")):
            missing.add(("services", name))
        used = [("services", key) for key in _keys(service, "depends_on")]
        used += [("networks", key) for key in _keys(service, "networks") if key != "default"]
        for section in ("configs", "secrets"):
            uses = service.table(section)
            sources = (uses.table(target).get("source") for target in uses)
            used += [(section, source.value) for source in sources if isinstance(source, Scalar)]
        missing.update((section, key) for section, key in used if key not in _keys(model.root, section))
    return missing


def _env_files(model: ComposeModel) -> Iterator[str]:
    """Yield the paths of the env files without which Compose does not start."""
    for files in (_keys(_keys(model.services, name), "env_file") for name in model.services):
        yield from (files.table(key).string("path") for key in files if "required" not in files.table(key))


def _keys(parent: Table, key: str) -> Table:
    """Return the mapping under `key`. Values of other types are reported when the services are read."""
    value = parent.get(key)
    return value if isinstance(value, Table) else Table()
