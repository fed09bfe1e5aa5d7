"""Finds and opens the files that a framework loads, in a module's source and in the container.

A *module* is a folder with a build file, such as ``pom.xml``. `module_of` finds the one that a container runs. A
Dockerfile usually copies only the compiled application, so its settings are not among the container's files.
"""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import Final, NamedTuple

from momlint.base.drives import nearness
from momlint.readers.formats.filesystem import ContainerFiles, below, container_path, exists
from momlint.readers.formats.model import BuildContext
from momlint.readers.products.applications.files.reading import folder_entries
from momlint.readers.products.applications.frameworks.table import Framework
from momlint.readers.products.applications.settings import Launch
from momlint.source.files import File
from momlint.source.values import folder_of, join

_PATH_PART: Final = re.compile(r"[\w.-]+")
#: What a file's name adds to that of its module, as in ``orders-1.0-SNAPSHOT.jar``.
_ARTIFACT_SUFFIX: Final = re.compile(r"(?:-[0-9][\w.-]{0,60})?\.(?:jar|war|dll|[cf]sproj)$")
#: A build context that holds only the output or the Dockerfiles of the module above it.
_OUTPUT_FOLDER: Final = re.compile(r"/(?:target|build(?:/libs)?|src/main/docker)$")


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


class FrameworkFiles:
    """The files that one container offers to a framework."""

    def __init__(self, framework: Framework, files: ContainerFiles, module: Module | None) -> None:
        self._framework = framework
        self._files = files
        self._module = module
        #: The repository names of the files that were looked at, and of those that could not be read.
        self.consulted: dict[str, None] = {}
        self.unreadable: list[str] = []
        self._in_container = [*self._container_paths()]

    def all_files(self) -> list[File]:
        """Return the files with the usual names, for all profiles."""
        in_source = settings_files(self._module, self._framework) if self._module else []
        locations = [FileLocation(path, is_in_source=True) for path in in_source]
        locations += (FileLocation(path, is_in_source=False) for path in self._in_container)
        return [*filter(None, map(self.open, locations))]

    def usual_groups(self, stem: str) -> list[list[FileLocation]]:
        """Return the files without a profile. Those for profiles override the files of their own group."""
        framework, module = self._framework, self._module
        in_source = [join(module.folder, folder) for folder in framework.source_folders] if module else []
        # The image may set a working directory, so every folder with a mounted file counts.
        in_container = sorted(set(map(posixpath.dirname, self._in_container)))
        groups = [
            [file for folder in folders for file in self._in_folder(FileLocation(folder, is_in_source), stem)]
            for folders, is_in_source in ((in_source, True), (in_container, False))
        ]
        return [[*groups[0], *groups[1]]] if framework.replaces_files else groups

    def named(self, written: str, stem: str, parent: FileLocation | None = None) -> list[FileLocation] | None:
        """Return the files of a location such as ``classpath:bus.yml`` or ``/config/``, or None if it is remote."""
        scheme, _, path = written.removeprefix("optional:").rpartition(":")
        if scheme == "classpath" and self._module:
            resources = join(self._module.folder, self._framework.source_folders[0])
            location = FileLocation(join(resources, path.lstrip("/")), is_in_source=True)
        elif scheme not in ("", "file") or not {*"$*[;"}.isdisjoint(path):
            return None
        elif parent and not scheme and not path.startswith("/"):
            location = parent._replace(path=join(posixpath.dirname(parent.path), path))
        else:
            location = FileLocation(container_path(self._files.working_dir, path), is_in_source=False)
        return [location] if path.endswith(tuple(self._framework.suffixes)) else self._in_folder(location, stem)

    def of_profile(self, group: Sequence[FileLocation], profile: str) -> list[FileLocation]:
        """Return the files of a group for one profile, or for none if it is empty."""
        infix = self._framework.profile_separator + profile if profile else ""
        locations = [location._replace(path=infix.join(posixpath.splitext(location.path))) for location in group]
        present = [location for location in locations if self._name_of(location)]
        return present[-1:] if self._framework.replaces_files else present

    def open(self, location: FileLocation) -> File | None:
        """Read a file. Return None if it is missing or unreadable."""
        name = self._name_of(location)
        if name is None:
            return None
        self.consulted[name] = None
        try:
            if location.is_in_source:
                return File(name, self._files.access.read(name))
            return self._files.read("", location.path)
        except OSError:
            self.unreadable.append(name)
            return None

    def is_built_in(self, location: FileLocation) -> bool:
        """Return whether a file is a part of the image or of the mounted source."""
        found = None if location.is_in_source else self._files.find(location.path)
        if found is None or not found[0].hides:
            return True
        return self._module is not None and found[1] in settings_files(self._module, self._framework)

    def has_hidden_file(self) -> bool:
        """Return whether a mount with unknown content may supply settings."""
        names = (posixpath.basename(mount.target) for mount in self._files.mounts if mount.unknown and mount.hides)
        return any(self._framework.reads(name) or name in self._framework.container_folders for name in names)

    def _name_of(self, location: FileLocation) -> str | None:
        if not location.path.isprintable():
            return None
        if location.is_in_source:
            return location.path if exists(self._files.access, location.path) else None
        found = self._files.find(location.path)
        return found[1] if found else None

    def _in_folder(self, folder: FileLocation, stem: str) -> list[FileLocation]:
        return [folder._replace(path=join(folder.path, stem + suffix)) for suffix in self._framework.suffixes]

    def _container_paths(self) -> Iterator[str]:
        """Yield the mounted files with the usual names, and the copied ones in the usual folders."""
        usual = {container_path(self._files.working_dir, folder) for folder in self._framework.container_folders}
        for mount in self._files.mounts:
            paths = [mount.target] if mount.name else []
            if mount.name and not mount.content and os.path.isdir(mount.name):
                folders, names = folder_entries(mount.name)
                paths = [posixpath.join(mount.target, name) for name in names]
                for folder in filter(folders.__contains__, self._framework.container_folders):
                    inner = folder_entries(join(mount.name, folder))[1]
                    paths += (posixpath.join(mount.target, folder, name) for name in inner)
            for path in paths:
                folder, name = posixpath.split(path)
                if self._framework.reads(name) and (mount.hides or folder in usual):
                    yield path


class FileLocation(NamedTuple):
    """A path in the container, or in the repository if it `is_in_source`."""

    path: str
    is_in_source: bool


class Module(NamedTuple):
    """A module. `names` are those of its folder and its project file, without case and separators."""

    folder: str
    build_file: str
    names: frozenset[str]
    absolute_folder: str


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
