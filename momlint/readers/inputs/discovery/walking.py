"""Lists the files in a folder whose names could be those of inputs."""

from __future__ import annotations

import os
from collections import deque
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

from momlint.base.escaping import plain_path
from momlint.base.phrasing import phrase
from momlint.base.recording import note_search
from momlint.readers.formats.searched_folders import is_package_copy, is_searched
from momlint.readers.inputs.kinds import may_be_input

if TYPE_CHECKING:
    from momlint.base.gitignore import Ignores


class FolderWalk:
    """Searches folders breadth first. It skips linked folders, most hidden ones, and the copies of package managers.

    `ignored` collects the files and folders that ``.gitignore`` files skip, and `failures` the unreadable folders.
    """

    def __init__(self, excluded: Callable[[str], bool] = lambda _: False, *, gitignore: bool = False) -> None:
        self._excluded = excluded
        self._gitignore = gitignore
        self.ignored: list[os.DirEntry[str]] = []
        self.has_excluded = False
        self.failures: list[str] = []

    def files(self, top: str, max_entries: float = float("inf")) -> Iterator[os.DirEntry[str]]:
        """Yield the possible inputs below `top`. Open no further folder after `max_entries` entries."""
        from momlint.base.gitignore import inherited

        pending: deque[tuple[str, Ignores | None]] = deque([(top, inherited(top) if self._gitignore else None)])
        while pending and max_entries > 0:
            folder, ignores = pending.popleft()
            entries = self._entries(folder)
            max_entries -= len(entries)
            if max_entries == float("inf"):
                note_search(folder)
            ignores = ignores and ignores.with_own(folder, entries)
            for name in sorted(entries):
                entry = entries[name]
                is_folder = entry.is_dir(follow_symlinks=False)
                if is_folder and (not is_searched(name) or is_package_copy(entry.path)):
                    continue
                if not is_folder and not may_be_input(name):
                    continue
                if self._excluded(entry.path):
                    self.has_excluded = True
                elif ignores and ignores.skips(name, is_folder):
                    self.ignored.append(entry)
                elif is_folder:
                    pending.append((entry.path, ignores and ignores.below(name)))
                elif not (entry.is_symlink() and os.path.isdir(entry)):
                    yield entry

    def _entries(self, folder: str) -> dict[str, os.DirEntry[str]]:
        try:
            with os.scandir(folder) as entries:
                return {entry.name: entry for entry in entries}
        except OSError as error:
            self.failures.append(phrase("folder-unreadable", folder=slashed(folder), why=error.strerror or error))
            return {}


def slashed(path: str) -> str:
    """Normalise a path for reports, with ``/`` as the separator."""
    return plain_path(os.path.normpath(path).replace(os.sep, "/"))
