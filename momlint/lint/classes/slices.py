"""Defines a slice, which holds all its data, so that any process or Spark executor can check it."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from momlint.base.read_cache import ReadCache
from momlint.findings import Affected
from momlint.lint.classes.tallies import Tally, tally_of
from momlint.lint.failures import guarded
from momlint.lint.options import Options
from momlint.lint.results import FileResult
from momlint.model.facts.designed_stores import different_numbers
from momlint.model.topology.written_nodes import written_path
from momlint.source.collector import collecting_afterwards
from momlint.source.large_tables import CsvPart, TablePart
from momlint.units.opening import open_bytes

if TYPE_CHECKING:
    from momlint.findings import CheckedRequirement, Finding
    from momlint.lint.classes.units import Stems
    from momlint.model.opened import Opened
    from momlint.model.topology.resolved import Topology

#: The ordinary stages after opening.
Check: TypeAlias = Callable[["Opened", Options], FileResult]
#: The unit at each file and line of a slice's tables.
UnitsByLine: TypeAlias = Mapping[tuple[str, int], int]
_NO_LINES: UnitsByLine = {}


class SliceResult(NamedTuple):
    """The `result` of a slice, without the text of its tables."""

    result: FileResult
    #: The key of the written entry and the filter of each requirement, and the requirements with ``durable``.
    entries: Mapping[str, str]
    filters: Mapping[str, str]
    durable: frozenset[str]
    #: The unit at each line that a finding points to.
    lines: UnitsByLine = _NO_LINES
    tally: Tally = Tally()
    #: The ``replicas`` and ``min_insync_replicas`` of its topics, if a stopped mirror can stop a shared flow.
    mirror_numbers: frozenset[tuple[int, int]] = frozenset()
    #: The weighted requirements of the sound units, which the `result` lacks. See `momlint.lint.classes.folding`.
    folded: Sequence[CheckedRequirement] = ()

    def units_in(self, finding: Finding, unit_of: Callable[[str], int | None]) -> set[int]:
        """Return the units that a finding points to, concerns or affects."""
        units = {self.lines.get(location) for location in locations_of(finding)}
        keys = [key for _, _, key in finding.concerns or ()]
        keys += (route.topic for route in finding.faults)
        for key in (*keys, *(finding.affected or Affected()).topics):
            units.add(unit_of(self.filters.get(key, key)))
        if finding.witness is not None and finding.witness.topic:
            units.add(unit_of(finding.witness.topic))
        return {unit for unit in units if unit is not None}


class OwnUnits(NamedTuple):
    """The units of a slice that are no anchors. `by_stem` has each, with the number of units that it stands for."""

    stems: Stems
    by_stem: Mapping[str, tuple[int, int]]

    def unit_of(self, name: str) -> int | None:
        """Return the unit of a name, if it is one of these."""
        return self.by_stem.get(self.stems.split(name)[1], (None,))[0]


class Slice(NamedTuple):
    """The topology `file` with a part of each table. `texts` has the content of that file and of its includes."""

    file: str
    texts: Mapping[str, bytes]
    tables: Mapping[str, TablePart]
    options: Options
    lines: UnitsByLine = _NO_LINES
    own: OwnUnits | None = None

    def open(self) -> tuple[Opened, Options]:
        """Open the slice. Return it with options under which the trials of an edit read the same rows."""
        contents = dict(self.texts)
        parquet = {}
        for file, part in self.tables.items():
            if isinstance(part, CsvPart):
                contents[file] = part.data()
            else:
                parquet[os.path.realpath(file)] = part
        # The whole file was read within the limits of the run, and a worker may have another folder.
        options = replace(self.options, piped=contents, tables=parquet, root=os.path.abspath(os.sep))
        workspace = options.workspace()
        access = workspace.topology_access(self.file)
        read = partial(open_bytes, contents[self.file], self.file, access, settings=workspace)
        return workspace.in_time(read, sum(text.count(b"\n") for text in self.texts.values())), options

    def opened(self) -> Opened:
        """Open the slice for a command that checks other inputs in the same run."""
        with ReadCache().active():  # The whole tables have the same names.
            return self.open()[0]

    def check(self, check: Check) -> SliceResult:
        """Check the slice. A failure becomes part of the result."""
        entries: dict[str, str] = {}
        filters: dict[str, str] = {}
        durable, tally = set(), Tally()
        numbers: set[tuple[int, int]] = set()

        def run() -> FileResult:
            nonlocal tally
            opened, options = self.open()
            loaded = opened.topologies[0]
            tally = tally_of(loaded, self.lines)
            topics = loaded.topology.topics if loaded.topology else ()
            for topic in topics:
                entries[topic.name] = str(written_path(loaded, topic.place)[-1])
                filters[topic.name] = topic.filter
                if topic.durable:
                    durable.add(topic.name)
            if loaded.topology is not None:
                numbers.update(_mirror_numbers(loaded.topology))
            return check(opened, options)

        # The parts of one table have the same name, so they must not share a cache.
        with collecting_afterwards(), ReadCache().active():
            result = guarded(run, self.file, self.options)
        result.sources = {file: lines for file, lines in result.sources.items() if file in self.texts}
        locations = {location for finding in result.findings for location in locations_of(finding)}
        lines = {location: self.lines[location] for location in locations if location in self.lines}
        return SliceResult(result, entries, filters, frozenset(durable), lines, tally, frozenset(numbers))


def _mirror_numbers(topology: Topology) -> Iterator[tuple[int, int]]:
    has_failures = topology.tolerate is not None or any(colour.has_failures for colour in topology.colours)
    if topology.clustering.shares_flows and topology.links and has_failures:
        for entry in different_numbers(topology.entry_stores):
            yield entry.replicas, entry.min_insync_replicas


def locations_of(finding: Finding) -> Iterator[tuple[str, int]]:
    """Yield each file and line that a finding points to."""
    for file, span in ((finding.file, finding.span), finding.stable_location):
        yield file, span.start.line
    for related in (*finding.related, *finding.steps):
        yield related.file, related.span.start.line
