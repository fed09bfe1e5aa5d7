"""Keeps test data out of the verdict. A fixture is often wrong on purpose, and nothing deploys it."""

from __future__ import annotations

from dataclasses import replace

from momlint.findings import Finding, Proof, Severity, Summary
from momlint.findings.meaning import FindingRole, Meaning
from momlint.lint.results import FileResult
from momlint.model.units import Unit
from momlint.source.workspace import Workspace

_ADVICE = "this is test data, so name its folder to check it as a deployment"


def is_undeployed(unit: Unit, workspace: Workspace) -> bool:
    """Return whether a unit lies in test data. A topology file elsewhere deploys whatever it names."""
    if isinstance(unit, str):
        return workspace.is_test_data(unit)
    return workspace.is_test_data(unit.described_by.file) if unit.described_by else unit.is_test_data


def as_undeployed(result: FileResult) -> FileResult:
    """Return a result that proves nothing and has no gaps. Its faults are notes."""
    return replace(
        result,
        findings=[*map(_as_note, result.findings)],
        summary=Summary(files=result.summary.files),
        proof=Proof(in_test_data=result.summary.deployments),
        census=(),
        certificates=[],
        uncertified=[],
    )


def _as_note(finding: Finding) -> Finding:
    if finding.meaning.role is FindingRole.BUG:
        return finding
    meaning = Meaning(finding.meaning.fault, finding.meaning.faults)
    help_ = "; ".join(filter(None, (finding.help, _ADVICE)))
    return replace(finding, severity=Severity.NOTE, meaning=meaning, help=help_, doubts=())
