"""Chooses the files of a container that may hold its settings.

A mounted file is there to be read. A folder of source code has many other files, so only usual names count in it.
"""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from momlint.base.read_cache import once_per_run
from momlint.readers.formats.filesystem import ContainerFiles, Mount, container_path, listing
from momlint.readers.products.applications.files.flattening import syntax_of
from momlint.readers.products.applications.keys import words_of
from momlint.readers.products.applications.settings import Launch
from momlint.readers.products.applications.table import key_table
from momlint.source.values import folder_of, join

#: A mounted folder with more files is no folder of settings.
_MAX_FILES: Final = 20
_PATH: Final = re.compile(r"[\w./-]+")


class SettingsPath(NamedTuple):
    """A path in the container. Files with the same `document` are merged, and a variant overrides the others."""

    path: str
    document: str
    is_built_in: bool = False
    #: False if only its name suggests that the application reads it.
    is_chosen: bool = True
    is_variant: bool = False


def settings_paths(launch: Launch, files: ContainerFiles) -> list[SettingsPath]:
    """Return the files to read. If the command or a variable names one, the others beside it are not in use."""
    texts = (launch.command, *(value.value for value in launch.environment.values()))
    named = [word for text in texts if "." in text for word in _PATH.findall(text) if syntax_of(word)]
    names = {posixpath.basename(word) for word in named}
    offered = [entry for mount in files.mounts if mount.name for entry in _offered(mount, launch, names)]
    for path in (container_path(files.working_dir, word) for word in named):
        if found := files.find(path):
            offered.append(SettingsPath(path, path, is_built_in=not found[0].hides))
    chosen_in = {posixpath.dirname(entry.path) for entry in offered if posixpath.basename(entry.path) in names}
    paths: dict[str, SettingsPath] = {}
    for entry in offered:
        folder, name = posixpath.split(entry.path)
        if name in names:
            paths.setdefault(entry.path, entry._replace(is_chosen=True))
        elif folder not in chosen_in and key_table().words["unused_files"].isdisjoint(words_of(name)):
            paths.setdefault(entry.path, entry)
    return sorted(paths.values(), key=lambda entry: entry.is_variant)


@once_per_run
def folder_entries(folder: str) -> tuple[list[str], list[str]]:
    """Return the sorted names of the folders and the files in a folder."""
    folders, names = listing(folder)
    return sorted(folders), sorted(names)


def _offered(mount: Mount, launch: Launch, named: set[str]) -> Iterator[SettingsPath]:
    """Yield the files of one mount or ``COPY`` instruction."""
    if mount.content or not os.path.isdir(mount.name):
        name = posixpath.basename(mount.target)
        if not syntax_of(name):
            return
        if mount.hides:
            yield SettingsPath(mount.target, mount.target)
        elif name in named or _is_in_use(name, launch):
            yield _of_source(mount.target, launch)._replace(is_chosen=True)
        return
    folders, names = folder_entries(mount.name)
    is_project = join(mount.name, ".") == join(folder_of(mount.at.source.file), ".")
    is_source = not mount.hides or is_project or not key_table().words["source_files"].isdisjoint(names)
    is_small = sum(1 for name in names if syntax_of(name)) <= _MAX_FILES
    for name in filter(syntax_of, names):
        path = posixpath.join(mount.target, name)
        is_usual = name in named or _is_in_use(name, launch)
        if is_source and is_usual:
            yield _of_source(path, launch)
        elif not is_source and (is_usual or (is_small and not name.startswith(".") and not name.endswith(".json"))):
            yield SettingsPath(path, path)
    if is_source and not (is_project and mount.hides):
        for folder in filter(key_table().words["settings_folders"].__contains__, folders):
            for name in filter(syntax_of, folder_entries(join(mount.name, folder))[1]):
                if name in named or _is_in_use(name, launch):
                    yield _of_source(posixpath.join(mount.target, folder, name), launch)


def _of_source(path: str, launch: Launch) -> SettingsPath:
    folder, name = posixpath.split(path)
    return SettingsPath(path, folder, is_built_in=True, is_chosen=False, is_variant=bool(_variant_words(name, launch)))


def _is_in_use(name: str, launch: Launch) -> bool:
    """Return whether a name is like ``config.yaml``, or like ``config.docker.yaml`` with ``APP_ENV=docker``."""
    words = _variant_words(name, launch)
    selectors = (value for key, value in launch.environment.items() if key.endswith(("ENV", "ENVIRONMENT", "PROFILE")))
    return words <= {value.value.lower() for value in selectors}


def _variant_words(name: str, launch: Launch) -> set[str]:
    """Return the words of a file's name that name neither settings, a protocol nor the application."""
    table, service = key_table(), launch.service
    words = set(words_of(name if name.startswith(".") else posixpath.splitext(name)[0]))
    own = words_of(f"{service.name} {service.container.image_name}")
    return words.difference(table.words["settings_files"], table.markers, own)
