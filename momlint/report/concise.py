"""Render each finding as ``file:line:column: CODE severity message (path)``, for editors and grep."""

from __future__ import annotations

from typing import TYPE_CHECKING

from momlint.base.escaping import printable
from momlint.report.brief import Folded, by_entry, is_advice
from momlint.report.causes import is_undecided
from momlint.report.wording import aside, place

if TYPE_CHECKING:
    from momlint.findings import Report


def render(report: Report, *, shows_advice: bool = True) -> str:
    """Render one line per finding, in report order, with undecided checks last. A clean report gives an empty string.

    Without `shows_advice`, the notes of `momlint.report.brief` get one line for each entry, and none beside an error.
    """
    entries = [Folded(finding) for finding in report.findings if shows_advice or not is_advice(finding)]
    if not shows_advice and not report.summary.errors:
        entries += by_entry(filter(is_advice, report.findings))
    positions = {id(finding): position for position, finding in enumerate(report.findings)}
    entries.sort(key=lambda entry: (is_undecided(entry.finding), positions[id(entry.finding)]))
    return "".join(map(_line, entries))


def _line(entry: Folded) -> str:
    finding = entry.finding
    others = f" (and {len(entry.others):,} more for this entry, which `--verbose` shows)" if entry.others else ""
    message = (finding.root_cause and finding.root_cause.message) or finding.message
    text = f": {finding.code} {finding.severity} {message}{aside(finding)}{others}"
    return f"{place(finding)}{printable(text)}\n"
