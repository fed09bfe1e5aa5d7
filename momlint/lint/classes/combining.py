"""Merges the results of slices into that of the whole topology file.

A unit counts in one slice, as often as its class has units. The anchors and the written entries are in every slice.
They count once, with their worst result.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Hashable, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.rule_files import traits_of
from momlint.base.table_limit import Dependent
from momlint.findings import Affected, CheckedRequirement, Finding, RequirementId, Severity
from momlint.findings.folded import abridged, concatenated, unabridged
from momlint.lint.classes.folding import weighted
from momlint.lint.classes.proofs import combined_proof
from momlint.lint.classes.slices import SliceResult
from momlint.lint.classes.tallies import require_all_rows, total_rows
from momlint.lint.results import FileResult

if TYPE_CHECKING:
    from momlint.lint.classes.index import ClassIndex

_UNUSED_FILTER: Final = "MOM805"


class CheckedSlice(NamedTuple):
    """The `outcome` of a slice. `weights` says how many units each of its own stands for, and omits the anchors.

    A slice `is_repeat` if it has units of faulty classes.
    """

    outcome: SliceResult
    weights: Mapping[int, int]
    catalogue: ClassIndex
    is_repeat: bool = False

    @property
    def result(self) -> FileResult:
        """Return the result of the ordinary stages."""
        return self.outcome.result

    def units_of(self, finding: Finding) -> set[int]:
        """Return those of the slice's own units that a finding points to, concerns or affects."""
        if finding.severity is Severity.NOTE and not finding.concerns:
            # A note about the network, such as a single point of failure, names a topic only as an example.
            unit = self.outcome.lines.get((finding.file, finding.span.start.line))
            return {unit} if unit is not None and unit in self.weights else set()
        return {unit for unit in self.outcome.units_in(finding, self.catalogue.unit_of) if unit in self.weights}

    def weight_of(self, name: str) -> int | None:
        """Return the number of topics that a name stands for here, or None if every slice has it."""
        unit = self.catalogue.unit_of(name)
        return None if unit is None else self.weights.get(unit)

    def without(self, units: Collection[int]) -> CheckedSlice:
        """Return the slice in which some units stand for nothing, because they are checked again."""
        return self._replace(weights={**self.weights, **dict.fromkeys(self.weights.keys() & units, 0)})


def input_error_of(slices: Sequence[CheckedSlice]) -> CheckedRequirement | None:
    """Return a requirement that the first input error has left unchecked, if a slice has such an error."""
    errors: list[CheckedRequirement] = []
    for checked in slices:
        errors += (entry for entry in checked.result.proof.requirements[:1] if entry.input_error is not None)
    return min(errors, key=lambda entry: entry.input_error[1:] if entry.input_error else (), default=None)


def combined(catalogue: ClassIndex, slices: Sequence[CheckedSlice]) -> FileResult:
    """Return the result of the whole file. Raise `Dependent` if the slices disagree about what they share."""
    for checked in slices:
        if checked.result.failure is not None:
            return checked.result
    # A slice that has timed out or crashed has only the finding that says so, which prevents a proof.
    finished = [checked for checked in slices if checked.result.file is not None]
    if not finished:
        return slices[0].result
    error = input_error_of(slices)
    is_stopped = any(checked.result.is_stopped for checked in slices)
    first = finished[0].result
    is_whole = error is None and not is_stopped and all(_is_read(checked) for checked in slices)
    sizes = {(checked.result.summary.brokers, checked.result.summary.links) for checked in finished}
    if is_whole and len(sizes) > 1:
        raise Dependent("the number of its links depends on their filters")
    tallies, weights = [checked.outcome.tally for checked in slices], [checked.weights for checked in slices]
    if error is None and not is_stopped and len(finished) == len(slices):
        require_all_rows(total_rows([tally.accounted for tally in tallies], weights), catalogue.row_counts)
        _require_requirements(slices)
    unselected = total_rows([tally.unselected for tally in tallies], weights)
    folded = concatenated([_requirements(finished, is_whole=is_whole), *(part.outcome.folded for part in finished)])
    requirements = abridged(folded)
    if error is not None:
        requirements = [
            entry._replace(unchecked=error.unchecked, input_error=error.input_error) for entry in requirements
        ]
    findings = _findings(slices, finished)
    if is_stopped:
        # The ordinary check ends before its search.
        stopped = {finding for checked in slices if checked.result.is_stopped for finding in checked.result.findings}
        findings = [finding for finding in findings if finding in stopped or finding.code.startswith(("MOM1", "MOM9"))]
        requirements = [entry._replace(violated=frozenset(), undecided="") for entry in requirements]
    summary = replace(
        first.summary,
        # An input error in one slice may remove a link.
        links=min(links for _, links in sizes),
        topics=sum(requirement.alike for requirement in requirements),
        undecided=sum(checked.result.summary.undecided for checked in slices),
        complete=all(checked.result.summary.complete for checked in slices),
    )
    searched = [checked.outcome for checked in finished if checked.result.is_stopped == is_stopped]
    return replace(
        first,
        findings=findings,
        summary=summary,
        proof=combined_proof(catalogue, searched, unabridged(folded, requirements), unselected),
        sources=dict(first.sources),
        topology_files=tuple(sorted({file for checked in slices for file in checked.result.topology_files})),
        had_extra_copies=any(checked.result.had_extra_copies for checked in slices),
        is_stopped=is_stopped,
    )


def _is_read(checked: CheckedSlice) -> bool:
    """Return whether a slice has no mistake that drops a row, and with it perhaps a link."""
    return not any(finding.code in ("MOM101", "MOM102", "MOM104") for finding in checked.result.findings)


def _require_requirements(slices: Sequence[CheckedSlice]) -> None:
    """Raise `Dependent` if a unit declares a topic, but has no requirement. Its class would pass unchecked."""
    for checked in slices:
        names = (entry.stated_filter or entry.topic for entry in checked.result.proof.requirements)
        if checked.outcome.tally.declaring.difference(map(checked.catalogue.unit_of, names)):
            raise Dependent("the topic that stands for one of its classes has no requirement")


def _requirements(slices: Sequence[CheckedSlice], *, is_whole: bool) -> list[CheckedRequirement]:
    """Return one record for each shared requirement, and for each one of a class that is not folded."""
    own = []
    shared: dict[RequirementId, CheckedRequirement] = {}
    seen: Counter[RequirementId] = Counter()
    for checked in slices:
        for entry in checked.result.proof.requirements:
            weight = checked.weight_of(entry.stated_filter or entry.topic)
            if weight is None:
                earlier = shared.get(entry.id, entry)
                if is_whole and (earlier.routes, earlier.forbidden) != (entry.routes, entry.forbidden):
                    raise Dependent(f"the routes of `{entry.topic}` depend on other topics")
                shared[entry.id] = _worse(earlier, entry)
                seen[entry.id] += 1
            elif weight:
                own.append(weighted(entry, weight))
    for (_, _, key), count in seen.items():
        if is_whole and count != len(slices):
            raise Dependent(f"the requirement `{key}` depends on other topics")
    return [*shared.values(), *own]


def _worse(first: CheckedRequirement, second: CheckedRequirement) -> CheckedRequirement:
    return first._replace(
        exempt=max(first.exempt, second.exempt),
        violated=first.violated | second.violated,
        undecided=first.undecided or second.undecided,
        unchecked=first.unchecked or second.unchecked,
    )


def _identity(finding: Finding) -> Hashable:
    """Return what the findings of different slices about one fault of the network have in common."""
    match = finding.shared_entry.match if finding.shared_entry else ""
    return finding.code, finding.reason, finding.stable_location, match


def _findings(slices: Sequence[CheckedSlice], finished: Sequence[CheckedSlice]) -> list[Finding]:
    """Return the findings of all slices. Those of the repeated units replace the ones of their classes."""
    repeats = [checked for checked in slices if checked.is_repeat]
    repeated_codes = {finding.code for checked in repeats for finding in checked.result.findings}
    refuted = _refuted_by_other_slices(finished)
    findings: list[Finding] = []
    # The position and the slice of the first finding with each identity that concerns no unit of its own slice.
    shared: dict[Hashable, tuple[int, CheckedSlice]] = {}
    for checked in (*repeats, *(checked for checked in slices if not checked.is_repeat)):
        for finding in checked.result.findings:
            units, identity = checked.units_of(finding), _identity(finding)
            if identity in refuted:
                continue
            if units and not any(checked.weights[unit] for unit in units) and finding.code in repeated_codes:
                continue
            position, source = shared.setdefault(identity, (len(findings), checked))
            is_same = source is not checked and not units
            if is_same or (source is not checked and findings[position].message == finding.message):
                findings[position] = _joined(findings[position], finding)
            else:
                findings.append(finding)
    return findings


def _joined(first: Finding, second: Finding) -> Finding:
    """Return a finding that also concerns the topics of an equal one. The more severe one stays."""
    if (second.is_hidden, second.severity.rank) < (first.is_hidden, first.severity.rank):
        first, second = second, first
    affected = first.affected or second.affected
    if first.affected and second.affected:
        topics = tuple(dict.fromkeys((*first.affected.topics, *second.affected.topics)))
        # The topics may need the same pairs of brokers, so only the larger number is certain.
        pairs = max(first.affected.pairs, second.affected.pairs)
        affected = Affected(topics, pairs, (*first.affected.routes, *second.affected.routes))
    concerns = None if first.concerns is None or second.concerns is None else first.concerns | second.concerns
    if first.meaning.is_about_repeats and first.meaning.refutes and concerns is None:
        concerns = second.concerns if first.concerns is None else first.concerns  # Here, None stands for no entry.
    return replace(first, affected=affected, concerns=concerns, faults=(*first.faults, *second.faults))


def _refuted_by_other_slices(slices: Sequence[CheckedSlice]) -> set[Hashable]:
    """Return the findings that a written filter, entry or failure is of no use, although some slice uses it."""
    counts: Counter[Hashable] = Counter()
    about_routes = set()
    for checked in slices:
        identities = set()
        for finding in checked.result.findings:
            is_at_row = checked.outcome.lines.get((finding.file, finding.span.start.line)) in checked.weights
            if traits_of(finding.code).must_hold_in_every_slice and not is_at_row:
                identities.add(_identity(finding))
                if finding.code != _UNUSED_FILTER:
                    about_routes.add(_identity(finding))
        counts.update(identities)
    refuted = {identity for identity, count in counts.items() if count < len(slices)}
    # A slice without any route of an entry says nothing about it, and must not outvote the others.
    if refuted & about_routes and len({_entries_with_routes(checked) for checked in slices}) > 1:
        raise Dependent("a finding about all its topics differs between them")
    return refuted


def _entries_with_routes(checked: CheckedSlice) -> frozenset[str]:
    requirements = (*checked.result.proof.requirements, *abridged(checked.outcome.folded))
    return frozenset(checked.outcome.entries[entry.topic] for entry in requirements if entry.routes)
