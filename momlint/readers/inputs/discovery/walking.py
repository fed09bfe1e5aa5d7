"""Lists the files in a folder whose names could be those of inputs."""

from __future__ import annotations

import os
from collections import deque
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.access import MAX_MEGABYTES, MEGABYTE, read_start
from momlint.base.escaping import plain_path
from momlint.base.phrasing import phrase
from momlint.base.recording import note_search
from momlint.readers.formats.searched_folders import is_package_copy, is_searched, may_hold_topologies
from momlint.readers.inputs.kinds import TOPOLOGY, classify, is_yaml, may_be_input

if TYPE_CHECKING:
    from momlint.base.gitignore import Ignores


class _Folder(NamedTuple):
    path: str
    ignores: Ignores | None
    is_hidden: bool


class FolderWalk:
    """Searches folders breadth first. It skips linked folders, and those that tools and package managers fill.

    In most hidden folders, it finds only topology files. `ignored` collects the files and folders that ``.gitignore``
    files skip, `linked_folders` the links to folders, and `failures` the unreadable folders.
    """

    def __init__(self, excluded: Callable[[str], bool] = lambda _: False, *, gitignore: bool = False) -> None:
        self._excluded = excluded
        self._gitignore = gitignore
        self.ignored: list[os.DirEntry[str]] = []
        self.linked_folders: list[str] = []
        self.has_excluded = False
        self.failures: list[str] = []

    def files(self, top: str, max_entries: float = float("inf")) -> Iterator[os.DirEntry[str]]:
        """Yield the possible inputs below `top`. Open no further folder after `max_entries` entries."""
        for entry, is_hidden in self._walk(top, may_be_input, max_entries):
            if not is_hidden or _may_be_topology(entry):
                yield entry

    def folders_with(self, name: str, top: str, max_entries: float) -> Iterator[str]:
        """Yield the folders below `top` that have a file with this name."""
        for entry, _ in self._walk(top, name.__eq__, max_entries):
            yield os.path.dirname(entry.path)

    def _walk(
        self, top: str, is_wanted: Callable[[str], bool], max_entries: float
    ) -> Iterator[tuple[os.DirEntry[str], bool]]:
        """Yield each file with a wanted name, and whether it lies in a hidden folder that `is_searched` rejects."""
        from momlint.base.gitignore import inherited

        pending = deque([_Folder(top, inherited(top) if self._gitignore else None, is_hidden=False)])
        while pending and max_entries > 0:
            folder, ignores, is_hidden = pending.popleft()
            entries = self._entries(folder)
            max_entries -= len(entries)
            if max_entries == float("inf"):
                note_search(folder)
            if is_hidden and ".git" in entries:  # A tool keeps a clone or a further work tree here.
                continue
            ignores = ignores and ignores.with_own(folder, entries)
            for name in sorted(entries):
                entry = entries[name]
                is_folder = entry.is_dir(follow_symlinks=False)
                is_linked_folder = entry.is_symlink() and os.path.isdir(entry)
                if not (_is_entered(entry) if is_folder or is_linked_folder else is_wanted(name)):
                    continue
                is_below_hidden = is_hidden or (is_folder and not is_searched(name))
                if self._excluded(entry.path):
                    self.has_excluded = True
                elif ignores and ignores.skips(name, is_folder):
                    if not is_below_hidden:
                        self.ignored.append(entry)
                elif is_folder:
                    pending.append(_Folder(entry.path, ignores and ignores.below(name), is_below_hidden))
                elif is_linked_folder:
                    self.linked_folders.append(slashed(entry.path))
                else:
                    yield entry, is_hidden

    def _entries(self, folder: str) -> dict[str, os.DirEntry[str]]:
        try:
            with os.scandir(folder) as entries:
                return {entry.name: entry for entry in entries}
        except OSError as error:
            self.failures.append(phrase("folder-unreadable", folder=slashed(folder), why=error.strerror or error))
            return {}


def _is_entered(folder: os.DirEntry[str]) -> bool:
    return not is_package_copy(folder.path) if is_searched(folder.name) else may_hold_topologies(folder.path)


def _may_be_topology(file: os.DirEntry[str]) -> bool:
    """Return whether a file is a topology file, or a YAML file that the search must not or cannot read."""
    if not is_yaml(file.name):
        return False
    try:
        return file.is_symlink() or classify(file.path, read_start(file, MAX_MEGABYTES * MEGABYTE)) == TOPOLOGY
    except OSError:
        return True  # Checking the file reports the error.


def slashed(path: str) -> str:
    """Normalise a path for reports, with ``/`` as the separator."""
    return plain_path(os.path.normpath(path).replace(os.sep, "/"))
