"""Holds what ``check`` decides about the requirements of one topology, for ``diff``, ``why`` and ``trace``."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, NamedTuple

from momlint.model.opened import real_location

if TYPE_CHECKING:
    from momlint.findings import Finding, Report
    from momlint.findings.verdict import RequirementState
    from momlint.tools.flow.topology import OpenedTopology


class EvaluatedRequirement(NamedTuple):
    """An entry of the verdict, and the most severe reported finding behind its state."""

    record: RequirementState
    finding: Finding | None
    #: A reported finding for each of ``machines``, ``zones`` and ``drains`` that the requirement does not survive.
    by_domain: Mapping[str, Finding]

    @property
    def reason(self) -> str:
        """Return a clause that explains why the requirement does not hold."""
        return self.record.reason if self.finding is None else str(self.finding.message)

    @property
    def cause(self) -> tuple[str, int]:
        """Return the file and line of the finding, or else those of the requirement."""
        if self.finding is None:
            return self.record.file, self.record.line
        return self.finding.file, self.finding.span.start.line


#: The requirements of one topology, by their key in ``topics``.
Evaluation = Mapping[str, EvaluatedRequirement]


def evaluation_of(topology: OpenedTopology, report: Report) -> Evaluation:
    """Return the entries of a report's verdict that belong to a topology."""
    records = {(record.topic, record.file, record.line): record for record in report.verdict.requirements}
    findings = {(finding.code, finding.file, finding.span.start.line): finding for finding in reversed(report.findings)}
    of_domains: dict[tuple[str, str, int], dict[str, Finding]] = {}
    for finding in report.findings:
        if domain := finding.data.get("domain"):
            of_domains.setdefault((finding.code, finding.file, finding.span.start.line), {})[str(domain)] = finding
    evaluation = {}
    for topic in topology.topology.topics:
        file, span = real_location(topology.opened, *topology.loaded.locate(topic.place.key)[:2])
        if record := records.get((topic.name, file, span.start.line)):
            reported = (findings[evidence[:3]] for evidence in record.findings if evidence[:3] in findings)
            worst = min(reported, key=lambda finding: finding.severity.rank, default=None)
            by_domain = dict(item for evidence in record.findings for item in of_domains.get(evidence[:3], {}).items())
            evaluation[topic.name] = EvaluatedRequirement(record, worst, by_domain)
    return evaluation
