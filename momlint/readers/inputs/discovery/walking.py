"""Lists the files in a folder whose names could be those of inputs."""

from __future__ import annotations

import os
import re
from collections import deque
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.access import MAX_MEGABYTES, MEGABYTE, read_start
from momlint.base.escaping import plain_path
from momlint.base.labels import ARCHIVE_WORDS
from momlint.base.phrasing import phrase
from momlint.base.recording import note_search
from momlint.readers.formats.searched_folders import is_package_copy, is_searched, may_hold_topologies
from momlint.readers.inputs.kinds import TOPOLOGY, classify, is_yaml, may_be_input

if TYPE_CHECKING:
    from momlint.base.gitignore import Ignores

#: The number of bytes that identify a broker's configuration in a folder that is only sampled.
MAX_BYTES: Final = 65_536


class _Folder(NamedTuple):
    path: str
    ignores: Ignores | None
    #: Whether it lies in a hidden folder that `is_searched` rejects.
    is_hidden: bool = False
    has_only_topologies: bool = False


class FolderWalk:
    """Searches folders breadth first. It skips linked folders, and those that tools and package managers fill.

    In a hidden folder without a broker's configuration, it finds only topology files. `ignored` collects the files and
    folders that ``.gitignore`` files skip, `linked_folders` the links to folders, `backups` the hidden folders with old
    copies of broker files, and `failures` the unreadable folders.
    """

    def __init__(self, excluded: Callable[[str], bool] = lambda _: False, *, gitignore: bool = False) -> None:
        self._excluded = excluded
        self._gitignore = gitignore
        self.ignored: list[os.DirEntry[str]] = []
        self.linked_folders: list[str] = []
        self.backups: list[str] = []
        self.has_excluded = False
        self.failures: list[str] = []

    def files(self, top: str, max_entries: float = float("inf")) -> Iterator[os.DirEntry[str]]:
        """Yield the possible inputs below `top`. Open no further folder after `max_entries` entries."""
        for entry, has_only_topologies in self._walk(self._top(top), may_be_input, max_entries):
            if not has_only_topologies or _may_be_topology(entry):
                yield entry

    def folders_with(self, name: str, top: str, max_entries: float) -> Iterator[str]:
        """Yield the folders below `top` that have a file with this name."""
        for entry, _ in self._walk(self._top(top), name.__eq__, max_entries):
            yield os.path.dirname(entry.path)

    def _top(self, path: str) -> _Folder:
        from momlint.base.gitignore import inherited

        return _Folder(path, inherited(path) if self._gitignore else None)

    def _walk(
        self, top: _Folder, is_wanted: Callable[[str], bool], max_entries: float
    ) -> Iterator[tuple[os.DirEntry[str], bool]]:
        """Yield each file with a wanted name, and whether only topology files count in its folder."""
        pending = deque([top])
        while pending and max_entries > 0:
            folder, ignores, is_hidden, has_only_topologies = pending.popleft()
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
                if self._excluded(entry.path):
                    self.has_excluded = True
                elif ignores and ignores.skips(name, is_folder):
                    if not has_only_topologies:
                        self.ignored.append(entry)
                elif is_folder:
                    below = _Folder(entry.path, ignores and ignores.below(name), is_hidden, has_only_topologies)
                    pending.append(below if is_searched(name) else self._hidden(below, max_entries))
                elif is_linked_folder:
                    self.linked_folders.append(slashed(entry.path))
                else:
                    yield entry, has_only_topologies

    def _hidden(self, folder: _Folder, max_entries: float) -> _Folder:
        """Return a hidden folder, which is searched like any other if it has a broker's file and is no backup."""
        limited = folder._replace(is_hidden=True, has_only_topologies=True)
        if folder.has_only_topologies:
            return limited
        files = FolderWalk(self._excluded)._walk(limited, may_be_input, max_entries)
        if not any(is_broker_file(file) for file, _ in files):
            return limited
        if not ARCHIVE_WORDS.isdisjoint(re.findall(r"[a-z]+", os.path.basename(folder.path).lower())):
            self.backups.append(slashed(folder.path))
            return limited
        return limited._replace(has_only_topologies=False)

    def _entries(self, folder: str) -> dict[str, os.DirEntry[str]]:
        try:
            with os.scandir(folder) as entries:
                return {entry.name: entry for entry in entries}
        except OSError as error:
            self.failures.append(phrase("folder-unreadable", folder=slashed(folder), why=error.strerror or error))
            return {}


def _is_entered(folder: os.DirEntry[str]) -> bool:
    return not is_package_copy(folder.path) if is_searched(folder.name) else may_hold_topologies(folder.path)


def is_broker_file(file: os.DirEntry[str]) -> bool:
    """Return whether the start of a file is a broker's configuration. A link or an unreadable file is none."""
    from momlint.readers.products.registry import kind_of, may_be_native

    if file.is_symlink() or not may_be_native(file.name):
        return False
    try:
        return kind_of(file.path, read_start(file, MAX_BYTES)) is not None
    except OSError:
        return False  # A file that the search only samples must not fail the run.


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
