"""Finds and opens the files that a framework loads, in a module's source and in the container."""

from __future__ import annotations

import os
import posixpath
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from momlint.readers.formats.filesystem import ContainerFiles, container_path, exists
from momlint.readers.products.applications.files.finding import folder_entries
from momlint.readers.products.applications.frameworks.modules import Module, settings_files
from momlint.readers.products.applications.frameworks.table import Framework
from momlint.source.files import File
from momlint.source.values import join


class FileLocation(NamedTuple):
    """A path in the container, or in the repository if it `is_in_source`."""

    path: str
    is_in_source: bool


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
