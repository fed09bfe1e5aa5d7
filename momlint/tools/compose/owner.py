"""Finds what a folder has besides the written files: the owner's files, another design or another Compose project."""

from __future__ import annotations

import contextlib
import os
import posixpath
import re
from collections.abc import Collection, Iterable, Iterator
from typing import Final

import yaml

from momlint.base.access import read_regular
from momlint.base.errors import UsageError
from momlint.base.gitignore import is_left_out_of_clone
from momlint.checking.options import Options
from momlint.model.topology.load import LoadedTopology
from momlint.model.written_files import COMPOSE_FILE, LIST_FILE
from momlint.readers.formats.compose import MAIN_NAMES
from momlint.readers.formats.compose.selection import OVERRIDE_NAMES
from momlint.readers.formats.searched_folders import is_searched
from momlint.readers.inputs.kinds import TOPOLOGY, classify
from momlint.tools.compose.folder import Folder
from momlint.tools.compose.opening import open_alone
from momlint.tools.compose.project import OWNER_FOLDER, SECRETS_FOLDER

_ADVICE: Final = "write to another folder with `-o`"
#: These change nothing that a container reads.
_BOOKKEEPING: Final = (LIST_FILE, ".gitignore", ".gitattributes")
_OUTER_PATH: Final = re.compile(r"(?<![\w./-])(?:\.\./)+(?!\.\.)[\w.@+-][\w./@+-]*")


def require_own_folder(folder: Folder, design: LoadedTopology, options: Options) -> None:
    """Raise `UsageError` if a folder belongs to another Compose project, or to another design that still exists."""
    for name in MAIN_NAMES:
        if name != COMPOSE_FILE and os.path.lexists(folder.located(name)):
            problem = f"nothing was written, because {folder.located(name)} is another Compose project"
            raise UsageError(problem, f"Compose would ignore it beside `{COMPOSE_FILE}`; {_ADVICE}")
    assert design.topology is not None
    file = os.path.normpath(os.path.join(os.path.realpath(folder.path), folder.list.design))
    if not os.path.isfile(file):
        return
    is_same_file = os.path.samefile(file, design.source.file)
    is_same_name = folder.list.topology == design.topology.name
    if is_same_file and is_same_name:
        return
    names = _topology_names(file, options)
    # The other file's design may have been renamed there, unless it is this one, which has moved.
    if folder.list.topology in names or (names and not is_same_file and not is_same_name):
        other = f"the design `{folder.list.topology}` in {os.path.relpath(file)}"
        raise UsageError(f"nothing was written, because {folder.path} has the files of {other}", _ADVICE)


def _topology_names(file: str, options: Options) -> list[str]:
    if classify(file, options.access(file).read(file)) != TOPOLOGY:
        return []
    return [loaded.topology.name for loaded in open_alone(file, options).topologies if loaded.topology]


def owner_contents(folder: Folder, replaced: Collection[str], design: LoadedTopology, most: int) -> dict[str, bytes]:
    """Return the files that stay in a folder beside the `replaced` ones, and those outside it that its overrides name.

    None has more than `most` bytes. Raises `UsageError` for an override that is not valid YAML.
    """
    of_design = {os.path.realpath(source.file) for source in design.sources}

    def read(paths: Iterable[str]) -> Iterator[tuple[str, bytes]]:
        for path in paths:
            if path in replaced or path in _BOOKKEEPING or os.path.realpath(folder.located(path)) in of_design:
                continue
            # It may be a container's data. If a broker needs it, the check reports it as missing.
            with contextlib.suppress(OSError):
                yield path, read_regular(folder.located(path), most)

    contents = dict(read(_paths(folder, folder.path)))
    for name in OVERRIDE_NAMES:
        if name in contents:
            _require_yaml(folder.located(name), contents[name])
            outside = _outer_paths(folder, contents[name].decode(errors="replace"))
            contents.update(read(path for path in outside if design.access.has(folder.located(path))))
    return contents


def _require_yaml(file: str, content: bytes) -> None:
    try:
        list(yaml.compose_all(content))
    except yaml.YAMLError as error:
        mark = getattr(error, "problem_mark", None)
        place = file if mark is None else f"{file}:{mark.line + 1}"
        raise UsageError(f"nothing was written, because {place} is not valid YAML, and Compose would stop") from None


def _outer_paths(folder: Folder, override: str) -> Iterator[str]:
    """Yield the files that a path such as ``../shared/hub.conf`` names in an override."""
    for path in sorted({posixpath.normpath(path) for path in _OUTER_PATH.findall(override)}):
        yield from _paths(folder, folder.located(path)) if os.path.isdir(folder.located(path)) else [path]


def mounted_owner_files(folder: Folder, mounted: Collection[str]) -> Iterator[str]:
    """Yield the files in `OWNER_FOLDER` that lie at or below one of the `mounted` paths."""
    prefixes = tuple(f"{path}/" for path in mounted if path.partition("/")[0] == OWNER_FOLDER)
    return (path for path in _paths(folder, folder.located(OWNER_FOLDER)) if f"{path}/".startswith(prefixes))


def _paths(folder: Folder, top: str) -> Iterator[str]:
    """Yield the folder's files below `top`, except those in folders that hold secrets, data or tools."""
    for parent, folders, names in os.walk(top):
        prefix = "" if parent == folder.path else os.path.relpath(parent, folder.path).replace(os.sep, "/") + "/"
        folders[:] = [name for name in folders if _has_settings(folder, prefix + name)]
        yield from (prefix + name for name in names)


def _has_settings(folder: Folder, path: str) -> bool:
    if path == SECRETS_FOLDER or not is_searched(path.rpartition("/")[2]):
        return False
    if path.partition("/")[0] == OWNER_FOLDER or not is_left_out_of_clone(folder.located(path), is_folder=True):
        return True
    return is_left_out_of_clone(folder.path, is_folder=True)  # Git ignores the whole project.
