"""Adjust the locations of findings for an output: their file names, and the columns that lie behind a secret."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import TYPE_CHECKING

from momlint.findings.citations import citing_instead
from momlint.findings.masking.lengths import before_masks
from momlint.findings.verdict import BASE_RUNS

if TYPE_CHECKING:
    from momlint.findings import Finding, Related, Report, Span
    from momlint.findings.root_causes import RootCause
    from momlint.findings.verdict import Evidence, Verdict

_ADDRESS = re.compile(r"[A-Za-z][A-Za-z0-9+.-]*://")


def quotable(finding: Finding, report: Report) -> dict[str, Sequence[str]]:
    """Return what the excerpts of a finding may show of its files."""
    from momlint.findings.masking.comparisons import quotable_sources  # compiling its patterns would slow every start

    return quotable_sources(finding, report.sources, has_base=BASE_RUNS in report.proof.assumed)


def with_stated_columns(finding: Finding, report: Report) -> Finding:
    """Return a finding of `report` with the spans that an output states, which reveal the length of no secret."""
    sources = quotable(finding, report)

    def stated(file: str, span: Span) -> Span:
        return before_masks(sources.get(file, ()), span)

    def of_related(related: Related) -> Related:
        return replace(related, span=stated(related.file, related.span))

    label = finding.label_location
    return replace(
        finding,
        span=stated(finding.file, finding.span),
        root_cause=finding.root_cause and _cause_with_stated_columns(finding.root_cause, report.sources),
        label_location=label and (label[0], stated(*label)),
        related=tuple(map(of_related, finding.related)),
        steps=tuple(map(of_related, finding.steps)),
    )


def _cause_with_stated_columns(cause: RootCause, sources: Mapping[str, Sequence[str]]) -> RootCause:
    """Return a root cause with stated spans. It loses its edits if one would move, because that would damage a file."""
    from momlint.findings.masking.understood import excerpt_lines

    def stated(file: str, span: Span) -> Span:
        return before_masks(excerpt_lines(sources.get(file, ()), [cause.help]), span)

    def of_related(related: Related) -> Related:
        return replace(related, span=stated(related.file, related.span))

    is_exact = all(stated(edit.file, edit.span) == edit.span for edit in cause.edits)
    return cause._replace(
        line=cause.line and of_related(cause.line),
        suspects=tuple(map(of_related, cause.suspects)),
        edits=cause.edits if is_exact else (),
    )


def placed(report: Report, root: str, working: str) -> Report:
    """Return `report` with file names relative to `root` instead of `working`. Both folders must be absolute.

    GitHub and GitLab expect that. Files outside `root`, standard input and URLs keep their names. Findings keep their
    order.
    """
    name = cache(partial(_placed, root=root, working=working))

    def failure(sentence: str) -> str:
        file, colon, rest = sentence.partition(": ")
        return f"{name(file)}{colon}{rest}"

    findings = [_of_finding(finding, name) for finding in report.findings]
    return replace(
        report,
        findings=findings,
        sources={name(file): lines for file, lines in report.sources.items()},
        failures=[failure(sentence) for sentence in report.failures],
        verdict=citing_instead(_of_verdict(report.verdict, name), zip(report.findings, findings, strict=True)),
    )


def _of_verdict(verdict: Verdict, name: Callable[[str], str]) -> Verdict:
    def of_findings(findings: tuple[Evidence, ...]) -> tuple[Evidence, ...]:
        return tuple(evidence._replace(file=name(evidence.file)) for evidence in findings)

    return verdict._replace(
        properties=tuple(checked._replace(findings=of_findings(checked.findings)) for checked in verdict.properties),
        requirements=tuple(
            requirement._replace(file=name(requirement.file), findings=of_findings(requirement.findings))
            for requirement in verdict.requirements
        ),
    )


def _of_finding(finding: Finding, name: Callable[[str], str]) -> Finding:
    def of_related(related: Related) -> Related:
        return replace(related, file=name(related.file))

    cause, label = finding.root_cause, finding.label_location
    if cause is not None:
        line = cause.line and of_related(cause.line)
        cause = cause._replace(line=line, suspects=tuple(map(of_related, cause.suspects)))
    return replace(
        finding,
        file=name(finding.file),
        root_cause=cause,
        label_location=label and (name(label[0]), label[1]),
        related=tuple(map(of_related, finding.related)),
        steps=tuple(map(of_related, finding.steps)),
    )


def _placed(file: str, root: str, working: str) -> str:
    if file == "<stdin>" or _ADDRESS.match(file):
        return file
    try:
        relative = os.path.relpath(os.path.join(working, file), root)
    except ValueError:  # another drive on Windows
        return file
    return file if relative.split(os.sep)[0] == os.pardir else relative.replace(os.sep, "/")
