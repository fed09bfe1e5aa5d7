"""Make the file names in a report relative to the repository root, as GitHub and GitLab expect."""

from __future__ import annotations

import os
import re
from collections.abc import Callable
from dataclasses import replace
from functools import cache, partial
from typing import TYPE_CHECKING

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

    return replace(
        report,
        findings=[_of_finding(finding, name) for finding in report.findings],
        sources={name(file): lines for file, lines in report.sources.items()},
        failures=[failure(sentence) for sentence in report.failures],
        verdict=_of_verdict(report.verdict, name),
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

    return replace(
        finding,
        file=name(finding.file),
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
