"""Compares the reports of ``check`` beyond the states of the requirements, for ``momlint diff``.

A requirement that already failed keeps its state when a further route breaks. Its findings may then show the new fault.
They need not, because ``check`` reports only the smallest combination of failures. If ``diff`` has not compared every
failure either, the requirement is undecided, unless the edit cannot harm it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from functools import cached_property

from momlint.base.phrasing import listed
from momlint.findings import Finding, Report, Severity, Witness
from momlint.findings.change_records import DeploymentChanges, FailureScenario, RequirementChange
from momlint.findings.meaning import FindingRole
from momlint.findings.verdict import REQUIRED, Property, RequirementState, State
from momlint.tools.diff.harmless_edits import HarmlessEdits
from momlint.tools.diff.requirement_changes import change_of
from momlint.tools.flow.evaluation import EvaluatedRequirement
from momlint.tools.flow.topology import OpenedTopology

#: Stands for the whole topology in place of the key of a requirement.
_WHOLE = ""


class _Faults:
    """The faults of one report. A routed topology without topics has one requirement, `_WHOLE`."""

    def __init__(self, report: Report) -> None:
        findings = [repeat for finding in report.findings for repeat in (finding, *finding.repeats)]
        self.errors = [finding for finding in findings if _is_error(finding)]
        self.records = {record.topic: record for record in report.verdict.requirements}
        #: The codes behind each failing requirement, including those of hidden findings.
        self.codes: dict[str, set[str]] = {}
        self.findings: dict[str, list[Finding]] = {}
        for key, record in self.records.items():
            if record.state is State.FAILS:
                self.codes[key] = {evidence.code for evidence in record.findings}
        for entry in report.verdict.properties:
            if not self.records and entry.state is State.FAILS and entry.name in REQUIRED:
                self.codes.setdefault(_WHOLE, set()).update(evidence.code for evidence in entry.findings)
        for finding in self.errors:
            keys = {*(finding.affected.topics if finding.affected else ()), _WHOLE}
            for key in keys & self.codes.keys():
                self.findings.setdefault(key, []).append(finding)
                self.codes[key].add(finding.code)


class FurtherFaults:
    """The reports of two versions of one topology. `old_report` is None if the new version has no fault."""

    def __init__(self, old: OpenedTopology, new: OpenedTopology, old_report: Report | None, report: Report) -> None:
        self._old, self._new, self._report = old, new, report
        self._before, self._after = _Faults(old_report or Report()), _Faults(report)

    @property
    def is_sound(self) -> bool:
        """Return whether every requirement of the new version holds."""
        is_refuted = any(not REQUIRED.isdisjoint(finding.meaning.refutes) for finding in self._after.errors)
        return not is_refuted and all(record.state is State.HOLDS for record in self._after.records.values())

    def witnesses(self) -> list[Witness]:
        """Return the counterexamples that only the new version has."""
        known = {finding.witness for finding in self._before.errors}
        refuting = (finding for finding in self._after.errors if finding.meaning.refutes)
        return [finding.witness for finding in refuting if finding.witness and finding.witness not in known]

    def add_to(self, section: DeploymentChanges, left_out: Sequence[FailureScenario] | None) -> list[str]:
        """Add the new faults to a section, and return what stays undecided.

        `left_out` has the failures in which ``diff`` did not compare the routes, or is None if they are too many.
        """
        reported = {change.topic for change in section.requirements if change.breaking}
        for comparison in section.routed:
            reported.update(topic for change in comparison.of("broken") for topic in change.topics or [_WHOLE])
        open_keys, explained = [], set()
        for key, codes in self._after.codes.items():
            if key == _WHOLE and key not in self._before.codes and key not in reported:
                continue
            explained |= codes
            if key in reported or key not in self._before.codes or self._harmless.spares(key, codes):
                continue
            if finding := self._further_fault(key, left_out):
                section.requirements.append(self._change(key, finding))
            elif left_out is None:
                open_keys.append(key)
        if not reported and self._new.loaded.configuration is None:
            errors = [*self._other_errors(explained, has_lost_proof=bool(section.requirements))]
            codes_of_errors = {change.code for change in errors}
            kept = [change for change in section.requirements if change.code not in codes_of_errors]
            section.requirements = [*errors, *kept]
        return [f"the requirements of `{section.name}`: {reason}" for reason in self._undecided(open_keys)]

    @cached_property
    def _harmless(self) -> HarmlessEdits:
        return HarmlessEdits(self._old, self._new)

    def _further_fault(self, key: str, left_out: Sequence[FailureScenario] | None) -> Finding | None:
        """Return a finding which shows that a failing requirement now fails in another way, or for more routes."""
        olds, news = self._before.findings.get(key, []), self._after.findings.get(key, [])
        old_pairs, new_pairs = _pairs_by_code(olds), _pairs_by_code(news)
        known = {_failure_of(finding) for finding in olds}
        for finding in sorted(news, key=lambda finding: _failure_of(finding) in known):
            if finding.code not in self._before.codes[key]:
                return finding
            failed, colour = failure = _failure_of(finding)
            if left_out is not None:
                is_left_out = any({*failed} == {*other.failed} or colour == (other.colour or "") for other in left_out)
                if not is_left_out or failure in known:
                    continue
            if 0 < old_pairs[finding.code] < new_pairs[finding.code]:
                return finding
            # A routed topology has a finding for each single failure that cuts a route.
            is_single_cut = len(failed) == 1 and Property.FAULT_TOLERANCE in finding.meaning.refutes
            if is_single_cut and failure not in known and olds and not self._new.bridged:
                return finding
        return None

    def _other_errors(self, explained: Collection[str], *, has_lost_proof: bool) -> Iterator[RequirementChange]:
        """Yield one new error of each rule that stops the proof, but for which no requirement fails."""
        added = Counter(finding.code for finding in self._after.errors)
        added.subtract(finding.code for finding in self._before.errors)
        known = {finding.message for finding in self._before.errors}
        for finding in self._after.errors:
            is_new = added[finding.code] > 0 and finding.message not in known and finding.code not in explained
            is_fault = finding.meaning.role is FindingRole.FAULT and finding.meaning.affects_verdict
            if is_new and (is_fault or has_lost_proof):
                del added[finding.code]
                yield self._change(_WHOLE, finding)

    def _change(self, key: str, finding: Finding) -> RequirementChange:
        whole = RequirementState(_WHOLE, finding.file, finding.span.start.line, State.FAILS)
        entry = EvaluatedRequirement(self._after.records.get(key, whole), finding, {})
        return change_of(entry, State.FAILS if key in self._before.codes else None, breaking=True)

    def _undecided(self, open_keys: Sequence[str]) -> Iterator[str]:
        if open_keys:
            subject = "delivery" if open_keys == [_WHOLE] else listed(open_keys)
            yield f"`check` fails for {subject} in both versions, and the old fault may hide a new one"
        if not any(record.state is State.UNDECIDED for record in self._after.records.values()):
            for finding in self._report.findings:
                if finding.meaning.role in (FindingRole.UNDECIDED, FindingRole.BUG):
                    yield finding.message


def _is_error(finding: Finding) -> bool:
    is_answer = finding.meaning.role not in (FindingRole.UNDECIDED, FindingRole.BUG)
    return is_answer and finding.severity is Severity.ERROR and not finding.is_enforced  # A doubt is only listed.


def _failure_of(finding: Finding) -> FailureScenario:
    witness = finding.witness or Witness()
    return FailureScenario(tuple(sorted(witness.cut)), witness.colour)


def _pairs_by_code(findings: Sequence[Finding]) -> Counter[str]:
    pairs: Counter[str] = Counter()
    for finding in findings:
        pairs[finding.code] += finding.affected.pairs if finding.affected else 0
    return pairs
