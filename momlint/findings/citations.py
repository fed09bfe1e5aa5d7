"""Names a finding in the verdict, as the reason why a requirement does not hold."""

from __future__ import annotations

from collections.abc import Iterable

from momlint.findings import Finding
from momlint.findings.folded import abridged, unabridged
from momlint.findings.verdict import Verdict


def citation(finding: Finding) -> str:
    """Name a finding. Its message may quote a secret, so this gives only its kind and line."""
    return f"{finding.meaning.fault} at {finding.file}:{finding.span.start.line} ({finding.code})"


def citing_instead(verdict: Verdict, replacements: Iterable[tuple[Finding, Finding]]) -> Verdict:
    """Return a verdict whose requirements cite the second finding of each pair in place of the first."""
    reasons = {citation(old): citation(new) for old, new in replacements}
    requirements = [
        entry._replace(reason=reasons[entry.reason]) if entry.reason in reasons else entry
        for entry in abridged(verdict.requirements)
    ]
    return verdict._replace(requirements=unabridged(verdict.requirements, requirements))
