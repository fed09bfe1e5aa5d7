"""Moves a finding to the line that the user should edit."""

from __future__ import annotations

from dataclasses import replace

from momlint.findings import Finding, Related, Span


def moved(finding: Finding, location: tuple[str, Span], old_label: str | None = None) -> Finding:
    """Return a finding at another location. Its own becomes its anchor and its first related location."""
    origin = Related(finding.file, finding.labelled_span, finding.label if old_label is None else old_label)
    file, span = location
    return replace(finding, file=file, span=span, anchor=finding.stable_location, related=(origin, *finding.related))


def at_cause(finding: Finding, setting: tuple[str, Span], label: str) -> Finding:
    """Return a finding at the setting that causes it. The report keeps one such finding for each setting."""
    return replace(moved(finding, setting), label=label, cause=None, is_at_cause=True)
