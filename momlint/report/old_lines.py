"""Quotes the lines of a base revision, for the formats that can only link to the work tree."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from momlint.base.old_files import is_old, plain_name
from momlint.findings import Finding, Related, Report
from momlint.findings.masking.comparisons import quotable_sources
from momlint.findings.masking.lengths import shortened_line, shortened_span

_MAX_QUOTES, _MAX_CHARACTERS = 3, 120


def with_old_lines_quoted(report: Report) -> Report:
    """Return a report in which each label quotes the finding's old lines, and no location is in the base."""
    return replace(
        report,
        findings=[_quoting(finding, quotable_sources(finding, report.sources)) for finding in report.findings],
        sources={file: lines for file, lines in report.sources.items() if not is_old(file)},
    )


def _quoting(finding: Finding, sources: Mapping[str, Sequence[str]]) -> Finding:
    old_places = [place for place in (*finding.related, *finding.steps) if is_old(place.file)]
    quotes = [*dict.fromkeys(_quote(place, sources.get(place.file, ())) for place in old_places)]
    return replace(
        finding,
        label="; ".join(filter(None, (finding.label, *quotes[:_MAX_QUOTES]))),
        related=tuple(place for place in finding.related if not is_old(place.file)),
        steps=tuple(place for place in finding.steps if not is_old(place.file)),
    )


def _quote(place: Related, masked_lines: Sequence[str]) -> str:
    number, column = shortened_span(masked_lines, place.span).start
    line = shortened_line(masked_lines, number)
    if len(line) > _MAX_CHARACTERS:
        line = line[column - 1 : column - 1 + _MAX_CHARACTERS] + "…"
    return f"the base has `{' '.join(line.split())}` at {plain_name(place.file)}:{number}"
