"""Sets aside the notes that a sound design often has, so that a report for people gives each kind one line."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from momlint.base.faults import FaultTrait, fault_of
from momlint.base.phrasing import counted
from momlint.findings import Severity

if TYPE_CHECKING:
    from momlint.findings import Finding, Report

_SINGLE_POINT: Final = "MOM501"


def without_advice(report: Report) -> tuple[Report, list[str]]:
    """Return a report without those notes, and the lines that stand for them. There are no lines beside an error."""
    advice = [finding for finding in report.findings if is_advice(finding)]
    if not advice:
        return report, []
    shorter = replace(
        report,
        findings=[finding for finding in report.findings if not is_advice(finding)],
        summary=replace(report.summary, notes=report.summary.notes - len(advice)),
    )
    return shorter, [] if report.summary.errors else [*_lines(advice)]


def is_advice(finding: Finding) -> bool:
    """Return whether a finding is one of those notes."""
    if finding.severity is not Severity.NOTE:
        return False
    return finding.code == _SINGLE_POINT or FaultTrait.WHILE_REROUTING in fault_of(finding.phrase).traits


def _lines(advice: Sequence[Finding]) -> Iterator[str]:
    single_points = [note for note in advice if note.code == _SINGLE_POINT]
    if single_points:
        count = counted(len(single_points), "single point of failure", "single points of failure")
        yield f"Note: {count} ({_SINGLE_POINT}), which `--verbose` shows."
    for code in sorted({note.code for note in advice} - {_SINGLE_POINT}):
        yield f"Note: messages can loop briefly while brokers compute new routes ({code})."
