"""Finds the *module* that a container runs: a folder with a build file, such as ``pom.xml``.

A Dockerfile usually copies only the compiled application, so its settings are not among the container's files.
"""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import Final, NamedTuple

from momlint.base.drives import nearness
from momlint.readers.formats.filesystem import ContainerFiles, below
from momlint.readers.formats.model import BuildContext
from momlint.readers.products.applications.files.finding import folder_entries
from momlint.readers.products.applications.frameworks.table import Framework
from momlint.readers.products.applications.settings import Launch
from momlint.source.values import folder_of, join

_PATH_PART: Final = re.compile(r"[\w.-]+")
#: What a file's name adds to that of its module, as in ``orders-1.0-SNAPSHOT.jar``.
_ARTIFACT_SUFFIX: Final = re.compile(r"(?:-[0-9][\w.-]{0,60})?\.(?:jar|war|dll|[cf]sproj)$")
#: A build context that holds only the output or the Dockerfiles of the module above it.
_OUTPUT_FOLDER: Final = re.compile(r"/(?:target|build(?:/libs)?|src/main/docker)$")


class Module(NamedTuple):
    """A module. `names` are those of its folder and its project file, without case and separators."""

    folder: str
    build_file: str
    names: frozenset[str]
    absolute_folder: str


def module_of(launch: Launch, framework: Framework, build_files: Sequence[str]) -> Module | None:
    """Return the module with settings that a container runs, if exactly one fits."""
    modules = _modules(tuple(build_files), tuple(framework.build_files), os.getcwd())
    if not modules:
        return None
    build = launch.service.built_from
    runs_framework = re.search(framework.runtime, f"{launch.service.container.image} {launch.command}")
    has_own_variable = bool(framework.proof) and any(re.match(framework.proof, name) for name in launch.environment)
    if build is None:
        choices = _of_image(launch, modules, is_runtime=bool(runs_framework))
    elif runs_framework or has_own_variable or re.search(framework.runtime, build.instructions):
        choices = _of_build(launch, build, modules)
    else:
        return None
    for candidates in choices:
        configured = [module for module in candidates if settings_files(module, framework)]
        if len(configured) == 1:
            return configured[0]
    return None


def settings_files(module: Module, framework: Framework) -> list[str]:
    """Return a module's settings files for all profiles."""
    folders = (join(module.folder, folder) for folder in framework.source_folders)
    return [join(folder, name) for folder in folders for name in folder_entries(folder)[1] if framework.reads(name)]


@lru_cache(maxsize=16)
def _modules(build_files: tuple[str, ...], endings: tuple[str, ...], working_dir: str) -> list[Module]:
    modules = {}
    for file in build_files:
        if file.endswith(endings):
            folder, name = posixpath.split(join(working_dir, file))
            names = [posixpath.basename(folder)] if name in endings else [posixpath.basename(folder), name]
            modules[folder] = Module(folder_of(file), file, frozenset(map(_plain, names)), folder)
    return [*modules.values()]


def _of_build(launch: Launch, build: BuildContext, modules: Sequence[Module]) -> Iterator[list[Module]]:
    """Yield the modules in a build context that each kind of evidence suggests, strongest first."""
    context, beside = (_OUTPUT_FOLDER.sub("", _absolute(path)) for path in (build.folder, folder_of(build.dockerfile)))
    inside = [module for module in modules if below(module.absolute_folder, context) is not None]
    artifacts = " ".join(part for part in _PATH_PART.findall(launch.command) if _ARTIFACT_SUFFIX.search(part))
    started = _named_in(artifacts, inside)
    yield started
    if started and ".dll" in artifacts:
        return  # It runs a project without settings.
    yield _named_in(" ".join(build.arguments), inside)
    own = [module for module in inside if module.absolute_folder == beside]
    yield own
    if own and beside != context:
        return
    mentioned = _named_in(build.instructions, inside)
    yield _named_in(launch.service.replica_of or launch.service.name, inside)
    yield mentioned
    if len(inside) == 1 and re.search(r"\b(?:target|build|src|publish)\b", build.instructions):
        yield inside


def _of_image(launch: Launch, modules: Sequence[Module], *, is_runtime: bool) -> Iterator[list[Module]]:
    """Yield the modules that a container mounts, and those that its image is named after."""
    service = launch.service
    if is_runtime and isinstance(service.files, ContainerFiles):
        paths = (_absolute(mount.name) for mount in service.files.mounts if mount.name and not mount.content)
        mounted = {_OUTPUT_FOLDER.sub("", folder_of(path) if path.endswith(".jar") else path) for path in paths}
        yield [module for module in modules if module.absolute_folder in mounted]
    # `shop-order-service` may be built from `order-service`, but not from `service`.
    words = re.split(r"[._-]", service.container.image_name)
    names = ["".join(words[start:]) for start in range(max(len(words) - 1, 1))]
    if "".join(words).endswith(own_name := _plain(service.name)):
        names.append(own_name)
    file = _absolute(service.container.service.file)
    for name in names:
        named = [module for module in modules if name in module.names]
        depths = [nearness(file, module.absolute_folder) for module in named]
        yield [module for module, depth in zip(named, depths, strict=True) if depth == max(depths)]


def _named_in(text: str, modules: Sequence[Module]) -> list[Module]:
    # Nearly every Dockerfile has a folder or a jar with these names.
    names = set(map(_plain, _PATH_PART.findall(text))) - {"app", "application", "src", "build"}
    return [module for module in modules if not names.isdisjoint(module.names)]


def _plain(name: str) -> str:
    return re.sub(r"[._-]", "", _ARTIFACT_SUFFIX.sub("", name)).lower()


def _absolute(path: str) -> str:
    return join("", os.path.abspath(path))
