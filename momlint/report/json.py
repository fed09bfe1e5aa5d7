"""Writes the JSON report. Its schema and key order are stable.

The report has no timestamps or engine names, so the same input always gives the same bytes.
"""

from __future__ import annotations

import dataclasses
import json
from typing import TYPE_CHECKING, Any

from momlint.base.escaping import json_printable

if TYPE_CHECKING:
    from momlint.findings import Affected, Data, Finding, Report, Span, Witness

#: Increase this when a key is removed or changes its meaning. Adding a key does not need a new version.
VERSION = 1


def summary_object(report: Report) -> dict[str, int]:
    """Return the ``summary`` of a JSON report."""
    counts = dataclasses.asdict(report.summary)
    if not counts["properties"]:
        del counts["properties"]  # This key is optional.
    return counts | {"queries": report.proof.questions, "confirmed": report.proof.decided_twice}


def render(report: Report) -> str:
    """Render the report as a JSON object with one finding per line."""
    summary = json.dumps(summary_object(report), ensure_ascii=False)
    findings = [json.dumps(finding_object(finding), ensure_ascii=False) for finding in report.findings]
    listed = "[\n  " + ",\n  ".join(findings) + "\n ]" if findings else "[]"
    # Only --coverage adds section data.
    sections = [json.dumps(section.data, ensure_ascii=False) for section in report.sections if section.data is not None]
    coverage = ',\n "coverage": [\n  ' + ",\n  ".join(sections) + "\n ]" if sections else ""
    return json_printable(f'{{"version": {VERSION},\n "summary": {summary},\n "findings": {listed}{coverage}}}\n')


def finding_object(finding: Finding) -> dict[str, Any]:
    """Convert a finding to a JSON object. Omit ``witness``, ``affected``, ``label`` and ``data`` if they are empty."""
    result: dict[str, Any] = {
        "code": finding.code,
        "rule": finding.rule,
        "severity": finding.severity.value,
        "file": finding.file,
        "span": span_object(finding.span),
        "message": finding.message,
        "help": finding.help,
        "url": finding.url,
    }
    if finding.witness is not None:
        result["witness"] = witness_object(finding.witness)
    if finding.affected is not None:
        result["affected"] = affected_object(finding.affected)
    result["related"] = [
        {"file": other.file, "span": span_object(other.span), "message": other.message} for other in finding.related
    ]
    if finding.label:
        result["label"] = finding.label
    if finding.data:
        result["data"] = data_object(finding.data)
    return result


def data_object(data: Data) -> dict[str, Any]:
    """Convert a finding's data to a JSON object, keeping the key order."""
    return {name: list(value) if isinstance(value, tuple) else value for name, value in data.items()}


def span_object(span: Span) -> dict[str, Any]:
    """Convert a span to a JSON object. Lines and columns start at 1, and the end is exclusive."""
    return {"start": span.start._asdict(), "end": span.end._asdict()}


def witness_object(witness: Witness) -> dict[str, Any]:
    """Convert a counterexample to a JSON object.

    Omit ``source`` if the path starts with it. A client trace has ``clients`` instead of ``walk``.
    """
    result: dict[str, Any] = {}
    if witness.colour is not None:
        result["colour"] = witness.colour
    if witness.source is not None and witness.walk[:1] != (witness.source,):
        result["source"] = witness.source
    if witness.destination is not None:
        result["destination"] = witness.destination
    if witness.topic is not None:
        result["topic"] = witness.topic
    if witness.clients:
        result["clients"] = list(witness.clients)
    else:
        result["walk"] = list(witness.walk)
    if witness.paths:
        result["paths"] = list(witness.paths)
    if witness.cut:
        result["cut"] = list(witness.cut)
    if witness.trace or witness.clients:
        result["trace"] = list(witness.trace)
    return result


def affected_object(affected: Affected) -> dict[str, Any]:
    """Convert the affected topics and the number of broker pairs to a JSON object."""
    return {"topics": list(affected.topics), "pairs": affected.pairs}
