"""Finds the topology files that include a *fragment*, which is a file that is no topology on its own."""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Callable, Iterator

from momlint.base.access import Access, work_tree_of
from momlint.base.read_cache import real_path

_VERSION = re.compile(rb"""\bmomlint["']?\s*:\s*["']?\d""")
#: A top-level key of YAML, or any key of JSON, that makes a file complete.
_MAIN_SECTION = re.compile(rb"""(?m)(?:^|["'])(?:brokers|deployment|include|pubsub|sites)["']?\s*:""")
_SUFFIXES = (".yaml", ".yml", ".json")


class Includers:
    """Searches the folder of a fragment and its parents, up to `root`.

    Without a root, the search ends at the top of the Git work tree, or else at the current folder.
    """

    def __init__(self, root: str | None, max_bytes: int, is_excluded: Callable[[str], bool]) -> None:
        self._root = root
        self._max_bytes = max_bytes
        self._is_excluded = is_excluded
        self._by_folder: dict[str, dict[str, list[str]]] = {}

    def of(self, file: str) -> list[str]:
        """Return the nearest topologies that include a file, or none if the file is no fragment."""
        if not file.lower().endswith(_SUFFIXES):
            return []
        data = self._read(file)
        if not data or _is_topology(data):
            return []
        folder = os.path.dirname(file) or os.curdir
        top = Access.of(file, self._root or work_tree_of(folder) or os.curdir)
        while top.has(folder):
            if includers := self._in_folder(folder).get(real_path(file)):
                return includers
            parent = os.path.normpath(os.path.join(folder, os.pardir))
            if real_path(parent) == real_path(folder):
                break
            folder = parent
        return []

    def _in_folder(self, folder: str) -> dict[str, list[str]]:
        """Return the topologies of a folder, by the real path of each file that they include."""
        if folder not in self._by_folder:
            includers = self._by_folder[folder] = {}
            names = []
            with contextlib.suppress(OSError):  # The fragment is then checked alone, which reports an error.
                names = sorted(os.listdir(folder))
            for name in names:
                file = os.path.normpath(os.path.join(folder, name)).replace(os.sep, "/")
                if name.lower().endswith(_SUFFIXES) and not self._is_excluded(file):
                    for included in set(self._included_by(file)):
                        includers.setdefault(included, []).append(file)
        return self._by_folder[folder]

    def _included_by(self, file: str) -> Iterator[str]:
        data = self._read(file)
        if b"include" not in data or not _is_topology(data):
            return
        # Imported late, because the search for inputs needs no parser otherwise.
        from momlint.model.topology.load import read_without_tables
        from momlint.source.readers import read_any

        for loader in read_without_tables(read_any(data, file), self._access(file)):
            yield from loader.included

    def _access(self, file: str) -> Access:
        return Access.of(file, self._root, self._max_bytes)

    def _read(self, file: str) -> bytes:
        try:
            return self._access(file).read(file)
        except OSError:
            return b""  # The check of a named file reports the error.


def _is_topology(data: bytes) -> bool:
    return bool(_VERSION.search(data) and _MAIN_SECTION.search(data))
