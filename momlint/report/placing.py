"""Make the file names in a report relative to the repository root, as GitHub and GitLab expect."""

from __future__ import annotations

import os
import re
from collections.abc import Callable
from dataclasses import replace
from functools import cache, partial
from typing import TYPE_CHECKING

from momlint.findings.citations import citing_instead

if TYPE_CHECKING:
    from momlint.findings import Finding, Related, Report
    from momlint.findings.verdict import Evidence, Verdict

_ADDRESS = re.compile(r"[A-Za-z][A-Za-z0-9+.-]*://")


def placed(report: Report, root: str, working: str) -> Report:
    """Return `report` with file names relative to `root` instead of `working`. Both folders must be absolute.

    Files outside `root`, standard input and URLs keep their names. Findings keep their order.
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
