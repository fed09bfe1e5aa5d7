"""Looks up and stores the results of one run."""

from __future__ import annotations

import contextlib
import os
import sys
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any

from momlint import version
from momlint.base import resources
from momlint.base.clock import limited
from momlint.base.read_cache import ReadCache
from momlint.base.recording import Recording, paused, stamp_of
from momlint.run.cache.evidence import evidence_of, has_held_still, is_current
from momlint.run.cache.searches import recall_searches, searches_of
from momlint.run.cache.store import default_folder, digest_of, read_entry, remove_outdated_entries, write_entry
from momlint.version import __version__

if TYPE_CHECKING:
    from momlint.run.cache.table import StepTable
    from momlint.source.workspace import Workspace

_MAX_VALIDATION_SECONDS = 60
#: Fewer files are quick to search again. A run on a few named files must not replace the entry of a whole search.
MIN_RULED_OUT = 100


class RunCache:
    """The cache of one run. A key is any value whose `repr` covers the settings of a result."""

    def __init__(self, folder: str, max_bytes: int) -> None:
        self._folder = folder
        self._max_bytes = max_bytes
        self._context = _installation(), os.getcwd(), max_bytes
        self._recording = Recording()
        self._pending: dict[str, object] = {}
        self._tables: dict[str, StepTable] = {}

    @classmethod
    def open(cls, folder: str | None, max_bytes: int) -> RunCache | None:
        """Return the cache in a folder or in the default one, or None if the cache is turned off or unavailable."""
        folder = folder or default_folder()
        # On Windows, `os.path` bypasses the recording, and files have no time of last change.
        if folder is None or os.name != "posix" or os.environ.get("MOMLINT_NO_CACHE", "") not in ("", "0"):
            return None
        try:
            os.makedirs(folder, 0o700, exist_ok=True)
            remove_outdated_entries(folder)
            return cls(folder, max_bytes)
        except OSError:
            return None

    def get(self, key: object, is_useful: Callable[[Any], bool] = bool) -> Any:
        """Return the stored value, or None if it is missing, not useful, or depends on something that has changed."""
        with paused(), ReadCache().active():
            entry = read_entry(self._folder, self._name(key))
            if entry is None or not is_useful(entry["value"]):
                return None
            if not limited(_MAX_VALIDATION_SECONDS, lambda: is_current(entry["evidence"], self._max_bytes)):
                return None
        # The run skips the work behind this value, so its own recording lacks what that work consulted.
        self._recording.is_complete = False
        return entry["value"]

    def put(self, key: object, value: object) -> None:
        """Store a JSON value without secrets when the `recording` block ends."""
        self._pending[self._name(key)] = value

    def put_result(self, key: object, value: object) -> None:
        """Like `put`, for the result of a finished check. It is dropped if rendering has failed."""
        if not self._recording.has_failed_rendering:
            self.put(key, value)

    def table(self, workspace: Workspace) -> StepTable:
        """Return the results of single steps for the searched folders. The `recording` block stores new ones."""
        from momlint.run.cache.table import StepTable

        name = self._name(("steps", workspace.folders))
        if name not in self._tables:
            with paused():
                records = read_entry(self._folder, name)
            self._tables[name] = StepTable(records if isinstance(records, dict) else {}, workspace)
        return self._tables[name]

    @contextlib.contextmanager
    def recording(self) -> Iterator[None]:
        """Record what the block consults. If it succeeds, store its values with that evidence."""
        searches = self._name("searches")
        if stored := read_entry(self._folder, searches):
            recall_searches(self._recording, stored)
        with self._recording.active():
            yield
        if sum(map(len, self._recording.ruled_out.values())) >= MIN_RULED_OUT:
            write_entry(self._folder, searches, searches_of(self._recording))
        with ReadCache().active():
            evidence = evidence_of(self._recording, self._max_bytes) if self._pending else None
        if evidence:
            for name, value in self._pending.items():
                write_entry(self._folder, name, {"evidence": evidence, "value": value})
        for name, table in self._tables.items():
            if table.has_changed and (evidence or has_held_still(self._recording)):
                write_entry(self._folder, name, table.records())

    def _name(self, key: object) -> str:
        return digest_of(ascii((self._context, key)).encode())


def _installation() -> str:
    """Identify Python, the installed packages and momlint's own files."""
    installed = [name for folder in sys.path if os.path.isdir(folder) for name in _distributions(folder)]
    return digest_of(ascii((__version__, sys.version, sys.getfilesystemencoding(), _own_stamps(), installed)).encode())


def _own_stamps() -> object:
    """Return stamps that change with momlint's code, which can change without a new version."""
    package = os.path.dirname(version.__file__)
    # Each installation of a wheel writes this file. A checkout has none, so all its files count.
    if record := stamp_of(f"{package}-{__version__}.dist-info/RECORD"):
        return record
    stamps = []
    for top in (package, resources.folder("rules"), resources.folder("templates")):
        for parent, folders, names in os.walk(top):
            folders[:] = sorted(set(folders) - {"__pycache__"})
            stamps += [(name, stamp_of(f"{parent}/{name}")) for name in sorted(names)]
    return stamps


def _distributions(folder: str) -> list[str]:
    return sorted(name for name in os.listdir(folder) if name.endswith((".dist-info", ".egg-info")))
