"""Render each finding as ``file:line:column: CODE severity message (path)``, for editors and grep."""

from __future__ import annotations

from typing import TYPE_CHECKING

from momlint.base.escaping import printable
from momlint.report.wording import aside, place

if TYPE_CHECKING:
    from momlint.findings import Report


def render(report: Report) -> str:
    """Render one line per finding, in report order. A clean report gives an empty string."""
    return "".join(
        place(finding) + printable(f": {finding.code} {finding.severity} {finding.message}{aside(finding)}") + "\n"
        for finding in report.findings
    )
