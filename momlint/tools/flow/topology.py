"""Connects a topology to its source lines, its unread input and what ``check`` decides about its requirements.

``diff``, ``why`` and ``trace`` read these records.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

from momlint.findings.masking.lengths import before_masks, shortened_line
from momlint.findings.masking.understood import excerpt_lines
from momlint.model.opened import gaps, real_location
from momlint.model.read_names import Understanding
from momlint.model.topology.spellings import SCENARIO_KEYS

if TYPE_CHECKING:
    from momlint.findings import Finding, Place, Report, Span
    from momlint.findings.verdict import RequirementState
    from momlint.model.opened import Opened
    from momlint.model.topology import LoadedTopology


class EvaluatedRequirement(NamedTuple):
    """An entry of the verdict, and the most severe reported finding behind its state."""

    record: RequirementState
    finding: Finding | None
    #: A reported finding for each of ``machines``, ``zones`` and ``drains`` that the requirement does not survive.
    by_domain: Mapping[str, Finding]

    @property
    def reason(self) -> str:
        """Return a clause that explains why the requirement does not hold."""
        return self.record.reason if self.finding is None else str(self.finding.message)

    @property
    def cause(self) -> tuple[str, int]:
        """Return the file and line of the finding, or else those of the requirement."""
        if self.finding is None:
            return self.record.file, self.record.line
        return self.finding.file, self.finding.span.start.line


#: The requirements of one topology, by their key in ``topics``.
Evaluation = Mapping[str, EvaluatedRequirement]


def evaluation_of(topology: OpenedTopology, report: Report) -> Evaluation:
    """Return the entries of a report's verdict that belong to a topology."""
    records = {(record.topic, record.file, record.line): record for record in report.verdict.requirements}
    findings = {(finding.code, finding.file, finding.span.start.line): finding for finding in reversed(report.findings)}
    of_domains: dict[tuple[str, str, int], dict[str, Finding]] = {}
    for finding in report.findings:
        if domain := finding.data.get("domain"):
            of_domains.setdefault((finding.code, finding.file, finding.span.start.line), {})[str(domain)] = finding
    evaluation = {}
    for topic in topology.topology.topics:
        file, span = real_location(topology.opened, *topology.loaded.locate(topic.place.key)[:2])
        if record := records.get((topic.name, file, span.start.line)):
            reported = (findings[evidence[:3]] for evidence in record.findings if evidence[:3] in findings)
            worst = min(reported, key=lambda finding: finding.severity.rank, default=None)
            by_domain = dict(item for evidence in record.findings for item in of_domains.get(evidence[:3], {}).items())
            evaluation[topic.name] = EvaluatedRequirement(record, worst, by_domain)
    return evaluation


class SourceLine(NamedTuple):
    """A location in the user's files. `text` is the line, with secrets masked."""

    file: str
    span: Span
    text: str

    @property
    def location(self) -> str:
        """Return ``file:line``."""
        return f"{self.file}:{self.span.start.line}"


class OpenedTopology:
    """A topology with brokers, and the input that it was read from."""

    def __init__(self, opened: Opened, loaded: LoadedTopology) -> None:
        assert loaded.topology is not None
        self.opened = opened
        self.loaded = loaded
        self.topology = loaded.topology
        self.bridged = self.topology.protocol == "relay"
        self.brokers = [broker.id for broker in self.topology.brokers]
        self._masked: dict[str, Sequence[str]] = {}

    @cached_property
    def other_parts(self) -> list[OpenedTopology]:
        """Return the other topologies of the same network."""
        parts = self.opened.network_of(self.loaded)
        return [OpenedTopology(self.opened, part) for part in parts if part is not self.loaded]

    @cached_property
    def name(self) -> str:
        """Return the name of the network."""
        return self.opened.network_name(self.topology)

    def is_called(self, name: str) -> bool:
        """Return whether `name` is the name of this part, of its network or of its deployment."""
        return name in (self.topology.name, self.name, self.opened.deployment and self.opened.deployment.name)

    @cached_property
    def failure_lists(self) -> dict[str, Sequence[str]]:
        """Return the names in each group and scenario of the topology file that describes the deployment."""
        lists: dict[str, Sequence[str]] = {}
        for model in self.opened.describing_files:
            scenarios = [getattr(model.failures, key) for key in SCENARIO_KEYS] if model.failures else []
            for section in filter(None, (*scenarios, model.groups)):
                lists.update((name, members or ()) for name, members in section.items())
        return lists

    def line(self, place: Place) -> SourceLine:
        """Return the source line of a topology entry."""
        return self.line_at(*self.loaded.locate(place)[:2])

    def line_at(self, file: str, span: Span) -> SourceLine:
        """Return a line of one of the topology's sources."""
        text = shortened_line(self._masked_lines(file), span.start.line)
        return self.quoted(*real_location(self.opened, file, span), text.strip())

    def quoted(self, file: str, span: Span, text: str) -> SourceLine:
        """Return a location in a real file with its masked `text`. Its span reveals the length of no secret."""
        return SourceLine(file, before_masks(self._masked_lines(file), span), text)

    def _masked_lines(self, file: str) -> Sequence[str]:
        if file not in self._masked:
            lines = self.lines_of(file) or self._file_lines.get(file, ())
            self._masked[file] = excerpt_lines(self._understanding.masked(file, lines))
        return self._masked[file]

    @cached_property
    def _file_lines(self) -> dict[str, Sequence[str]]:
        return self.opened.file_lines()

    @cached_property
    def _understanding(self) -> Understanding:
        return self.opened.understanding()

    def has_line_of(self, other: OpenedTopology, file: str, span: Span) -> bool:
        """Return whether a line of `other` is in any source of this topology, or is blank or missing."""
        return "".join(other.lines_of(file)[span.start.line - 1 : span.start.line]).strip() in self._all_lines

    def lacks(self, other: OpenedTopology, file: str) -> list[int]:
        """Return the numbers of the lines in a source of `other` that no source of this topology has."""
        return [number for number, line in enumerate(other.lines_of(file), 1) if line.strip() not in self._all_lines]

    @property
    def files(self) -> Iterable[str]:
        """Return the names of the topology's sources."""
        return self._sources.keys()

    def lines_of(self, file: str) -> Sequence[str]:
        """Return the lines of one of the topology's sources, with their secrets."""
        return self._sources.get(file, ())

    @cached_property
    def _sources(self) -> dict[str, Sequence[str]]:
        joined = self.opened.joined.get(self.loaded.index)
        applications = () if joined is None else joined.network.attached.applications
        of_clients = {file: text.lines for application in applications for file, text in application.owner.texts}
        return of_clients | {source.file: source.lines for source in reversed(self.loaded.sources)}

    @cached_property
    def _all_lines(self) -> set[str]:
        return {"", *(line.strip() for lines in self._sources.values() for line in lines)}


def topologies_of(units: Iterable[Opened]) -> list[OpenedTopology]:
    """Return the topologies that have brokers."""
    return [
        OpenedTopology(unit, loaded)
        for unit in units
        for loaded in unit.topologies
        if loaded.topology and loaded.topology.brokers
    ]


def unread_input(units: Iterable[Opened], selected: Iterable[OpenedTopology]) -> list[str]:
    """Describe the unread input of the `selected` topologies, and of units in which no broker could be read."""
    chosen = {id(topology.loaded) for topology in selected}
    descriptions: list[str] = []
    for unit in units:
        selected_here = [loaded for loaded in unit.topologies if id(loaded) in chosen]
        if not selected_here and topologies_of([unit]):
            continue
        problems = [
            *gaps(
                unit,
                [
                    *selected_here,
                    *(loaded for loaded in unit.topologies if not (loaded.topology and loaded.topology.brokers)),
                ],
            )
        ]
        descriptions += [f"{problem.file}:{problem.span.start.line}: {problem.message}" for problem in problems]
        if not problems:
            descriptions += [
                f"{loaded.source.file}: `{section}` has errors"
                for loaded in selected_here
                if loaded.topology is not None
                for section in sorted(loaded.topology.incomplete)
            ]
    return [*dict.fromkeys(descriptions)]
