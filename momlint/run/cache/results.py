"""Looks up and stores the result of a whole run, and that of each deployment and topology file.

`RunCache` answers a run whose files are all unchanged. After an edit, `UnitCache` still answers for the units that do
not read the edited file. It stores no text of their files.
"""

from __future__ import annotations

import contextlib
import os
import sys
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

from momlint import version
from momlint.base import resources
from momlint.base.access import Access
from momlint.base.clock import limited
from momlint.base.credentials import FileCredentials, SourceLines, credentials_of
from momlint.base.fingerprints import fingerprint
from momlint.base.read_cache import ReadCache
from momlint.base.recording import Recording, paused, stamp_of
from momlint.base.tracing import Query
from momlint.checking.options import Options
from momlint.checking.results import FileResult
from momlint.findings import OWN_FAULT
from momlint.findings.masking.reports import as_printed, mask_problem
from momlint.findings.masking.text import mask_lines
from momlint.model.read_names import Understanding
from momlint.model.units import Unit
from momlint.run.cache.evidence import evidence_of, has_held_still, is_current, recall_searches, searches_of
from momlint.run.cache.steps import StepTable
from momlint.run.cache.store import default_folder, digest_of, read_entry, remove_outdated_entries, write_entry
from momlint.source.decoding import decode
from momlint.version import __version__

if TYPE_CHECKING:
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


class StoredSource(NamedTuple):
    """A file of a result, and the positions of its credentials. `digest` is empty if no report needs its lines."""

    file: str
    digest: str
    credentials: tuple[tuple[int, int], ...]


class UnitCache:
    """The results of the units of one run."""

    def __init__(self, table: StepTable, options: Options) -> None:
        self._table = table
        self._access = Access(None, options.max_bytes)
        self._settings = fingerprint(replace(options, jobs=1))

    def get(self, unit: Unit) -> FileResult | None:
        """Return the stored result of a unit, or None if something that it depends on has changed."""
        key = self._key(unit)
        stored = self._table.get(key) if key else None
        if stored is None:
            return None
        entry: tuple[FileResult, list[StoredSource]] = stored[0]
        result, sources = entry
        for source in sources:
            lines = self._lines(source)
            if lines is None:
                return None
            credentials_of(lines).ranges.update(source.credentials)
            result.sources[source.file] = lines
        return result

    def put(self, unit: Unit, result: FileResult, queries: Collection[Query]) -> None:
        """Store a result, unless it could differ in the next run or quotes a secret."""
        key = self._key(unit)
        if key is None or not _is_final(result) or result.misplaced_secrets or _quotes_secret(result):
            return
        is_shown = bool(result.findings or result.suppressions)
        sources = [_stored(file, lines, is_shown=is_shown) for file, lines in result.sources.items()]
        secrets = {value for lines in result.sources.values() for value in credentials_of(lines).values}
        # A worker has dropped these lines, so the positions of their credentials are unknown.
        if not any(credentials_of(lines).values for lines in result.sources.values() if not lines):
            self._table.put(key, (replace(result, sources={}), sources), queries, secrets)

    def _key(self, unit: Unit) -> str | None:
        return self._settings and fingerprint((self._settings, unit))

    def _lines(self, source: StoredSource) -> Sequence[str] | None:
        if not source.digest:
            return SourceLines((), FileCredentials())
        try:
            lines = decode(self._access.read(source.file))[0].lines
        except OSError:
            return None
        return lines if _digest(lines) == source.digest else None


def _is_final(result: FileResult) -> bool:
    """Return whether the check has ended without an error, a limit or a request for remote tables."""
    if result.failure or result.faults or result.wanted or result.summary.undecided:
        return False
    return all(finding.code not in (OWN_FAULT, "MOM901") for finding in result.findings)


def _quotes_secret(result: FileResult) -> bool:
    """Return whether a report would mask a part of a finding, because of the place that the finding quotes."""
    understanding = Understanding(frozenset(result.topology_files), frozenset(result.read_words))
    sources = {file: understanding.masked(file, lines) for file, lines in result.sources.items()}
    for finding in result.findings:
        masked = as_printed(finding, sources)
        if (masked, masked.root_cause) != (finding, finding.root_cause):
            return True
    return any(mask_problem(gap, sources.get(gap.file or "", ())) != gap for gap in result.proof.gaps)


def _stored(file: str, lines: Sequence[str], *, is_shown: bool) -> StoredSource:
    digest = _digest(lines) if is_shown and lines else ""
    return StoredSource(file, digest, tuple(sorted(mask_lines(lines).evaluated())))


def _digest(lines: Sequence[str]) -> str:
    return digest_of("\n".join(lines).encode(errors="surrogatepass"))
