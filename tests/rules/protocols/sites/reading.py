"""Lints topologies given as text, for the delivery tests."""

from __future__ import annotations

from momlint.checking import Options, lint_bytes, merge
from momlint.findings import Finding, Report


def report_of(text: str, *select: str) -> Report:
    """Lint one topology with the selected rules, or with all rules."""
    options = Options(select=select)
    return merge([lint_bytes(text.encode(), "sites.yaml", options)], options)


def findings_of(text: str, code: str = "") -> list[Finding]:
    """Return the topology's findings, optionally only those with a code prefix."""
    return [finding for finding in report_of(text, *([code] if code else [])).findings if finding.code.startswith(code)]
