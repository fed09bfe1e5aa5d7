"""Check topologies with trial contents in place of their files."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Finding
from momlint.lint import Options, merge, undecided_file
from momlint.lint.results import with_understanding
from momlint.lint.trials.budget import Budget
from momlint.lint.trials.running import Depth, Trials
from momlint.model.opened import Opened
from momlint.model.units import first_file
from momlint.readers.products.registry import kind_of
from momlint.tools.fixing.acceptance import first_regression, is_advisory
from momlint.tools.fixing.deliveries import input_loses
from momlint.units.listing import affected_by, units_of

if TYPE_CHECKING:
    from momlint.analysers.interface import EngineChoice
    from momlint.lint import Unit

#: A check of `fix` may take this many times the steps of other trials, because it also searches for repairs.
_EFFORT = 100


class Snapshot(NamedTuple):
    """One version of the file contents, with its topologies and findings."""

    contents: dict[str, bytes]
    opened: Opened
    findings: list[Finding]
    #: The file and description of each link edit that led to this version.
    changes: tuple[tuple[str, str], ...] = ()
    #: The masked lines of each file.
    sources: Mapping[str, Sequence[str]] = {}


class Checker:
    """Opens and checks the deployments and topologies of one run. `files` holds the file names of each."""

    def __init__(self, options: Options) -> None:
        self.options = options
        self.files: dict[Unit, frozenset[str]] = {}
        self._parsed: dict[Unit, tuple[dict[str, bytes], Opened]] = {}
        #: The input files of the run, each with its kind if that is known.
        self.inputs: dict[str, str] = {}
        #: The content from which the edits of each file start, by real path.
        self.originals: dict[str, bytes] = {}
        self._current: dict[Unit, Snapshot] = {}
        self._groupings: dict[frozenset[tuple[str, bytes]], list[Unit]] = {}

    def register(self, unit: Unit, contents: Mapping[str, bytes]) -> None:
        """Parse a deployment or topology and record its files, or raise `OSError`."""
        opened = self.open(unit, contents)
        self._parsed[unit] = dict(contents), opened
        names = {source.file for loaded in opened.topologies for source in loaded.sources}
        self.files[unit] = frozenset(names | {first_file(unit)})

    def check(
        self, unit: Unit, contents: dict[str, bytes], engine: EngineChoice = "graph", opened: Opened | None = None
    ) -> Snapshot:
        """Check `unit` with the given contents. Pass `opened` if those contents are already parsed."""
        # Reuse the first parse until a file changes.
        original, known = self._parsed.pop(unit, (None, None))
        if opened is None:
            opened = known if known is not None and contents == original else self.open(unit, contents)
        # `fix` needs the single faults for which MOM411 stands.
        options = replace(self.options, engine=engine, ignore=(*self.options.ignore, "MOM411"), finds_corrections=False)
        # A finding that an input error has concealed must not look like the result of its fix.
        options = replace(options, stops_early=False)
        outcome = self._trials(unit).check(opened, Depth.WHOLE, options=options)
        if outcome is None:
            result = undecided_file(first_file(unit), phrase("search-too-large"), "make the edit by hand", options)
        else:
            result = outcome.result
        report = merge([with_understanding(result, opened)], options)
        findings = [finding for finding in report.findings if not is_advisory(finding)]
        return Snapshot(contents, opened, findings, sources=report.sources)

    def current(self, unit: Unit, contents: Mapping[str, bytes]) -> Snapshot:
        """Check `unit` with the accepted contents. Reuse the result until one of its files changes."""
        known = self._current.get(unit)
        changed = [file for file, data in contents.items() if known and known.contents.get(file) != data]
        if known is None or (changed and affected_by(changed, [unit], self.options.workspace(contents))):
            known = self._current[unit] = self.check(unit, dict(contents))
        return known._replace(contents=dict(contents))

    def units_reading(self, files: Collection[str], contents: Mapping[str, bytes]) -> list[Unit]:
        """Group the inputs with these contents, and return the deployments and topologies that read an edited file."""
        workspace, key = self.options.workspace(contents), frozenset(contents.items())
        if key not in self._groupings:
            self._groupings[key] = units_of([*self.inputs], workspace, self.inputs)
        return affected_by([*files], self._groupings[key], workspace)

    def regroup(self, files: Collection[str], contents: Mapping[str, bytes]) -> None:
        """Replace the deployments that read an edited file, because they store what its addresses led to."""
        for unit in affected_by([*files], [*self.files], self.options.workspace(contents)):
            del self.files[unit]
        for unit in self.units_reading(files, contents):
            self.register(unit, contents)

    def sharing(self, unit: Unit, files: Collection[str]) -> Iterator[tuple[Unit, set[str]]]:
        """Yield the other deployments and topologies that read any of these files.

        Each comes with the files that it shares, including those that it reads through symbolic links.
        """
        for other, names in self.files.items():
            if other != unit and unit not in names and other not in self.files[unit]:
                paths = set(map(os.path.realpath, names))
                if shared := {file for file in files if os.path.realpath(file) in paths}:
                    yield other, shared

    def harmed_unit(self, unit: Unit, before: dict[str, bytes], after: dict[str, bytes]) -> Unit | None:
        """Return another input in which the change adds or worsens a finding, or loses a bridged delivery."""
        for other, _ in self.sharing(unit, {name for name, data in after.items() if before.get(name) != data}):
            old, new = self.check(other, before), self.check(other, after)
            if first_regression(old.findings, new.findings) or input_loses(old.opened, new.opened):
                return other
        return None

    def read(self, file: str, unit: Unit, contents: Mapping[str, bytes]) -> bytes:
        """Read a file of a deployment or topology, preferring `contents`."""
        if file in contents:
            return contents[file]
        access = self.options.access(unit) if isinstance(unit, str) else self.options.workspace().access(file)
        return self.originals.setdefault(os.path.realpath(file), access.read(file))

    def empties(self, unit: Unit, contents: Mapping[str, bytes]) -> bool:
        """Return whether momlint would no longer recognise a standalone configuration file after a change."""
        files = () if isinstance(unit, str) else [config.file for config in unit.loose]
        return any(kind_of(name, contents[name]) is None for name in files if name in contents)

    def open(self, unit: Unit, contents: Mapping[str, bytes]) -> Opened:
        """Open a deployment or topology with `contents` in place of the files on disk."""
        return self._trials(unit).open(contents)

    def _trials(self, unit: Unit) -> Trials:
        # Each search for a fix has a budget of its own.
        return Trials(unit, self.options, Budget(), effort=_EFFORT)
