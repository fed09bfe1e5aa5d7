"""Holds the requirements that ``momlint init`` drafts, and checks them before they are saved.

A requirement that the check does not prove becomes a comment, so that the saved draft passes.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

import yaml

from momlint.base.phrasing import fields_of
from momlint.base.read_cache import caching
from momlint.checking import report_on
from momlint.checking.broken_links import without_broken_links
from momlint.checking.reading import open_unit
from momlint.cli.drafting.entries import DraftedTopic, labelled
from momlint.findings import Report
from momlint.findings.baseline import Baseline
from momlint.findings.verdict import STATED, Property, State
from momlint.model.opened import Opened
from momlint.model.topology import LoadedTopology
from momlint.readers.inputs.lookup import named_by
from momlint.rules.bridged.analyser import check_only_requirements
from momlint.rules.interface import Request
from momlint.run.checking import Run
from momlint.source.quoting import commented, yaml_list, yaml_name
from momlint.tools.flow.topology import OpenedTopology, topologies_of

_REMARK: Final = (
    "The requirements in comments are not proved yet. Uncomment one, and `momlint check` shows what prevents its proof."
)

_REQUEST = Request(selects=lambda _: True, engine="graph")
#: A name with a list of brokers.
Named = tuple[str, tuple[str, ...]]


def with_unproved_commented(drafted: Requirements, trial: DraftChecker) -> tuple[Requirements, list[str]]:
    """Return the largest part of a draft that was found to hold, and a remark if that is not all."""
    if not drafted.text or _holds(drafted, trial):
        return drafted, []
    keys = frozenset(trial.unproved_keys(drafted))
    for sections in ((), ("failures",), ("queues",), ("failures", "queues")):
        candidate = drafted._replace(unproved_keys=keys, unproved_sections=sections)
        if candidate.has_active_entries and _holds(candidate, trial):
            return candidate, [_REMARK]
    everything = frozenset(entry.key for entry in labelled(drafted.entries))
    return drafted._replace(unproved_keys=everything, unproved_sections=("failures", "queues")), [_REMARK]


def _holds(candidate: Requirements, trial: DraftChecker) -> bool:
    """Return whether the drafted requirements hold. Those of an existing file do not count."""
    if trial.unproved_keys(candidate):
        return False
    if trial.is_addition:
        return True
    report = trial.report(candidate)
    # An error in the broker files can refute delivery on a route that no entry has. Only `queues` has no entries.
    has_queues = bool(candidate.queues) and "queues" not in candidate.unproved_sections
    names = STATED if has_queues else STATED - {Property.DELIVERY}
    states = {entry.state for entry in report.verdict.properties if entry.name in names}
    has_new_error = any(finding.is_enforced for finding in report.findings)
    return report.summary.complete and states <= {State.HOLDS} and not (has_new_error or report.has_open_requirement)


class DraftedQueue(NamedTuple):
    """An entry of ``queues``."""

    name: str
    producers: tuple[str, ...]
    consumers: tuple[str, ...]


class Requirements(NamedTuple):
    """The sections of a topology file. `brokers`, `restarts` and `links` are the numbers for ``tolerate``."""

    entries: Sequence[DraftedTopic]
    brokers: int = 0
    restarts: int = 0
    links: int = 0
    colours: tuple[Named, ...] = ()
    takeover: tuple[Named, ...] = ()
    queues: tuple[DraftedQueue, ...] = ()
    #: A sentence about each thing that works today, and that could break without a failed check.
    unprotected: tuple[str, ...] = ()
    #: Those of ``machines``, ``zones`` and ``drains`` that are 1 in ``tolerate``.
    domains: tuple[str, ...] = ()
    fewest_zones: int = 0
    #: A sentence about each direction of a client that its settings only suggest.
    inferred: tuple[str, ...] = ()
    #: The scenarios that cut off a working broker today. The draft accepts those cuts.
    accepted_cuts: frozenset[str] = frozenset()
    #: The entries of ``topics`` and the other sections that `text` has as comments, because they are not proved.
    unproved_keys: frozenset[str] = frozenset()
    unproved_sections: tuple[str, ...] = ()

    @property
    def has_active_entries(self) -> bool:
        """Return whether a topic or a queue is required, and not only a comment."""
        has_queues = bool(self.queues) and "queues" not in self.unproved_sections
        return has_queues or len(self.entries) > len(self.unproved_keys)

    @property
    def text(self) -> str:
        """Return the sections that are not empty."""
        queues = (
            f"  {yaml_name(name)}: {{producers: {yaml_list(producers)}, consumers: {yaml_list(consumers)}}}\n"
            for name, producers, consumers in self.queues
        )
        others = {"queues": _section("queues", queues), "failures": _section("failures", self._failures())}
        return self._topics() + "".join(
            commented(text) if key in self.unproved_sections else text for key, text in others.items()
        )

    def _topics(self) -> str:
        entries = labelled(self.entries)
        if len(entries) == len(self.unproved_keys):
            return commented(_section("topics", (entry.text for entry in entries)))
        texts = (commented(entry.text) if entry.key in self.unproved_keys else entry.text for entry in entries)
        return _section("topics", texts)

    def leaving(self, *sentences: str) -> Requirements:
        """Return the requirements with further sentences about what they leave `unprotected`."""
        return self._replace(unprotected=tuple(dict.fromkeys((*self.unprotected, *sentences))))

    def _failures(self) -> list[str]:
        numbers = {"links": self.links, "brokers": self.brokers, "restarts": self.restarts}
        numbers |= dict.fromkeys(self.domains, 1)
        counts = [f"{key}: {count}" for key, count in numbers.items() if count]
        lines = [f"  tolerate: {{{', '.join(counts)}}}\n"] if counts else []
        if self.fewest_zones:
            lines.append(f"  domains: {{zones: {self.fewest_zones}}}\n")
        if any({*failed} - dict(self.takeover).keys() for _, failed in self.colours):
            lines.append("  # A scenario also lists the connections without that standby, to exempt their routes.\n")
        comments = dict.fromkeys(self.accepted_cuts, "  # momlint: ignore[MOM506]")
        scenarios = (
            f"    {yaml_name(name)}: {yaml_list(failed)}{comments.get(name, '')}\n" for name, failed in self.colours
        )
        takeover = (f"    {yaml_name(name)}: {yaml_list(targets)}\n" for name, targets in self.takeover)
        return [*lines, _section("  scenarios", scenarios), _section("  takeover", takeover)]


def _section(key: str, lines: Iterable[str]) -> str:
    body = "".join(lines)
    return body and f"{key}:\n{body}"


class DraftChecker:
    """Checks requirements as if they were saved in `file`, below `header`."""

    #: Whether the file exists, and may have requirements of its own.
    is_addition = False

    def __init__(self, run: Run, file: str, header: str) -> None:
        self._run = run
        self._file = file
        self._header = header
        self._document = 0
        self._reports: dict[str, Report] = {}

    def parts(self, candidate: Requirements) -> list[OpenedTopology]:
        """Return all topologies of the deployment."""
        return topologies_of([self._open(candidate)])

    def load(self, candidate: Requirements) -> list[LoadedTopology]:
        """Return the bridged topologies whose links have topic filters."""
        parts = self.parts(candidate)
        return [part.loaded for part in parts if part.bridged and part.loaded.content is None]

    def holding(self, candidate: Requirements) -> list[DraftedTopic]:
        """Return the entries that the delivery check proves. It does not search for other faults."""
        if not candidate.entries:
            return []
        proved, unproved, refused = set[str](), set[str](), set[str | None]()
        for loaded in self.load(candidate):
            # The reader of a broker's configuration reports a key that no client may publish.
            refusals = (problem for problem in loaded.problems if problem.code == "MOM803")
            refused.update(fields_of(problem.message).get("key") for problem in refusals)
            working, _ = without_broken_links(loaded)
            with_caveats = (topic for topic in working.topics if any(queue.inlet.caveats for queue in topic.queues))
            unproved.update(topic.name for topic in with_caveats)
            for result in check_only_requirements(replace(loaded, topology=working), _REQUEST):
                if result.violated or result.undecided or result.unchecked:
                    unproved.add(result.topic)
                else:
                    proved.add(result.topic)
        entries = zip(candidate.entries, labelled(candidate.entries), strict=True)
        # One entry's key can be another's filter. Only a refusal applies to all entries with that filter.
        proved -= unproved
        return [
            entry for entry, named in entries if named.key in proved and refused.isdisjoint((named.key, named.filter))
        ]

    def report(self, candidate: Requirements) -> Report:
        """Return the report of a whole check, without a baseline."""
        if candidate.text not in self._reports:
            options = replace(self._run.options, engine="graph", baseline=Baseline(), finds_corrections=False)
            options = replace(options, piped={**options.piped, self._file: self._data(candidate)})
            self._reports[candidate.text] = report_on(self._open(candidate), options)
        return self._reports[candidate.text]

    def unproved_keys(self, candidate: Requirements) -> set[str]:
        """Return the keys of the drafted entries that a whole check does not prove. One entry may have many topics."""
        requirements = self.report(candidate).verdict.requirements
        lines = {entry.line for entry in requirements if entry.state is not State.HOLDS and entry.file == self._file}
        topics = _value_of("topics", [*yaml.compose_all(self._data(candidate), yaml.CSafeLoader)][self._document])
        keys = {key.value for key, _ in topics.value if key.start_mark.line + 1 in lines} if topics else set()
        return keys.intersection(entry.key for entry in labelled(candidate.entries))

    def accepting_cuts(self, candidate: Requirements) -> Requirements:
        """Return the requirements with a suppression for each scenario that cuts off a working broker."""
        if not candidate.colours:
            return candidate
        findings = self.report(candidate._replace(accepted_cuts=frozenset())).findings
        cuts = (str(finding.data["colour"]) for finding in findings if finding.code == "MOM506")
        return candidate._replace(accepted_cuts=frozenset(cuts))

    def adds_findings(self, before: Requirements, after: Requirements) -> bool:
        """Return whether a whole check of `after` has a finding that a check of `before` lacks."""
        earlier, later = (
            Counter(
                (finding.code, finding.severity) for finding in self.report(self.accepting_cuts(candidate)).findings
            )
            for candidate in (before, after)
        )
        return not later <= earlier

    def _data(self, candidate: Requirements) -> bytes:
        return (self._header + candidate.text).encode()

    def _open(self, candidate: Requirements) -> Opened:
        """Open the draft as a check of its folder would. That reuses the search and the rendering of this run."""
        workspace = self._run.options.workspace({self._file: self._data(candidate)})
        with caching():
            deployments = named_by(self._file, workspace)
            return open_unit(deployments[self._document] if deployments else self._file, workspace)


class AdditionChecker(DraftChecker):
    """Checks entries of ``topics`` as if they were added to the `document` with this index of an existing `file`."""

    is_addition = True

    def __init__(self, run: Run, file: str, document: int) -> None:
        super().__init__(run, file, "")
        self._document = document
        self._existing = run.options.workspace().access(file).read(file)

    def _data(self, candidate: Requirements) -> bytes:
        documents = [*yaml.compose_all(self._existing, yaml.CSafeLoader)]
        root, added = documents[self._document], yaml.compose(candidate.text, yaml.CSafeLoader)
        if added is not None:
            ((key, topics),) = added.value
            if own := _value_of("topics", root):
                topics.value[:0] = own.value
            pairs = [*(pair for pair in root.value if pair[0].value != "topics"), (key, topics)]
            # In block style, the line of an entry identifies it.
            documents[self._document] = yaml.MappingNode(root.tag, pairs, flow_style=False)
        return str(yaml.serialize_all(documents, allow_unicode=True)).encode()


def _value_of(key: str, mapping: yaml.Node) -> yaml.MappingNode | None:
    values = (value for name, value in mapping.value if name.value == key)
    return next((value for value in values if isinstance(value, yaml.MappingNode)), None)
