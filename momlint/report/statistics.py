"""Render the number of findings per rule for ``check --statistics``."""

from __future__ import annotations

import json
from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

from momlint.findings import Severity
from momlint.report.json import VERSION, summary_object
from momlint.report.verdict import totals_line

if TYPE_CHECKING:
    from momlint.findings import Report


class Count(NamedTuple):
    """The number of findings of one rule."""

    code: str
    rule: str
    severity: Severity
    number: int


def counts(report: Report) -> list[Count]:
    """Count the findings per rule. Sort by descending count, then by code."""
    return _rows(Counter((finding.code, finding.rule, finding.severity) for finding in report.findings))


def _rows(by_rule: Counter[tuple[str, str, Severity]]) -> list[Count]:
    rows = [Count(*key, number) for key, number in by_rule.items()]
    return sorted(rows, key=lambda row: (-row.number, row.code))


def render_text(report: Report, *, quiet: bool = False) -> str:
    """Render one line per rule or kind, followed by the totals unless `quiet` is set."""
    rows = _rows(Counter((finding.code, finding.rule_name, finding.severity) for finding in report.findings))
    width = max((len(f"{row.number:,}") for row in rows), default=0)
    lines = [f"{row.number:>{width},}  {row.code}  {row.severity.value:7}  {row.rule}" for row in rows]
    if not quiet:
        lines.append(totals_line(report))
    return "".join(line + "\n" for line in lines)


def render_json(report: Report) -> str:
    """Render the report summary and the counts per rule as one JSON object."""
    summary = summary_object(report)
    lines = [
        json.dumps({"code": row.code, "rule": row.rule, "severity": row.severity.value, "count": row.number})
        for row in counts(report)
    ]
    listed = "[\n  " + ",\n  ".join(lines) + "\n ]" if lines else "[]"
    return f'{{"version": {VERSION},\n "summary": {json.dumps(summary)},\n "statistics": {listed}}}\n'
