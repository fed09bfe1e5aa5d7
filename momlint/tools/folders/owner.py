"""Finds what a folder has besides the written files: the owner's files, or those of another design or target."""

from __future__ import annotations

import contextlib
import os
import posixpath
import re
from collections.abc import Callable, Collection, Iterable, Iterator
from typing import Final, NamedTuple

import yaml

from momlint.base.access import read_regular
from momlint.base.errors import UsageError
from momlint.base.gitignore import is_left_out_of_clone
from momlint.checking.options import Options
from momlint.model.topology.load import LoadedTopology
from momlint.model.written_files import LIST_FILE
from momlint.readers.formats.searched_folders import is_searched
from momlint.readers.inputs.kinds import TOPOLOGY, classify
from momlint.tools.folders.folder import Folder
from momlint.tools.folders.opening import open_alone

OTHER_FOLDER: Final = "write to another folder with `-o`"
#: These change nothing that a container reads.
_BOOKKEEPING: Final = (LIST_FILE, ".gitignore", ".gitattributes")
_OUTER_PATH: Final = re.compile(r"(?<![\w./-])(?:\.\./)+(?!\.\.)[\w.@+-][\w./@+-]*")


class OwnerLayout(NamedTuple):
    """Where the owner of a target's folder keeps settings."""

    #: The program that reads the overrides.
    program: str
    #: Whether a path is that of an override. Such a YAML file may name files outside the folder.
    is_override: Callable[[str], bool]
    #: The folder that counts even if Git ignores it, and the one that never counts.
    settings_folder: str
    secrets_folder: str = ""


def require_own_folder(folder: Folder, target: str, design: LoadedTopology, options: Options) -> None:
    """Raise `UsageError` if a folder belongs to another target, or to another design that still exists."""
    if folder.list.files and folder.list.target != target:
        problem = f"nothing was written, because {folder.path} has the files of `--to {folder.list.target}`"
        raise UsageError(problem, f"a folder has one target; {OTHER_FOLDER}")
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
        raise UsageError(f"nothing was written, because {folder.path} has the files of {other}", OTHER_FOLDER)


def _topology_names(file: str, options: Options) -> list[str]:
    if classify(file, options.access(file).read(file)) != TOPOLOGY:
        return []
    return [loaded.topology.name for loaded in open_alone(file, options).topologies if loaded.topology]


def owner_contents(
    folder: Folder, layout: OwnerLayout, replaced: Collection[str], design: LoadedTopology, most: int
) -> dict[str, bytes]:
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

    contents = dict(read(paths_below(folder, layout, folder.path)))
    overrides = [*filter(layout.is_override, contents)]
    for override in overrides:
        _require_yaml(folder.located(override), contents[override], layout.program)
        outside = _outer_paths(folder, layout, override, contents[override].decode(errors="replace"))
        found = dict(read(path for path in outside if path not in contents and design.access.has(folder.located(path))))
        contents |= found
        overrides += filter(layout.is_override, found)
    return contents


def _require_yaml(file: str, content: bytes, program: str) -> None:
    try:
        list(yaml.compose_all(content))
    except yaml.YAMLError as error:
        mark = getattr(error, "problem_mark", None)
        place = file if mark is None else f"{file}:{mark.line + 1}"
        problem = f"nothing was written, because {place} is not valid YAML, and {program} would stop"
        raise UsageError(problem) from None


def _outer_paths(folder: Folder, layout: OwnerLayout, override: str, text: str) -> Iterator[str]:
    """Yield the files outside the folder that a path such as ``../shared/hub.conf`` names in an override."""
    parent = posixpath.dirname(override)
    for path in sorted({posixpath.normpath(posixpath.join(parent, path)) for path in _OUTER_PATH.findall(text)}):
        if path.startswith(f"{os.pardir}/"):
            located = folder.located(path)
            yield from paths_below(folder, layout, located) if os.path.isdir(located) else [path]


def paths_below(folder: Folder, layout: OwnerLayout, top: str) -> Iterator[str]:
    """Yield the folder's files below `top`, except those in folders that hold secrets, data or tools."""
    for parent, folders, names in os.walk(top):
        prefix = "" if parent == folder.path else os.path.relpath(parent, folder.path).replace(os.sep, "/") + "/"
        folders[:] = [name for name in folders if _has_settings(folder, layout, prefix + name)]
        yield from (prefix + name for name in names)


def _has_settings(folder: Folder, layout: OwnerLayout, path: str) -> bool:
    if path == layout.secrets_folder or not is_searched(path.rpartition("/")[2]):
        return False
    if path.partition("/")[0] == layout.settings_folder:
        return True
    # Git may ignore the whole folder.
    is_ignored = is_left_out_of_clone(folder.located(path), is_folder=True)
    return not is_ignored or is_left_out_of_clone(folder.path, is_folder=True)
