"""Lets one finding about outdated recovery tables stand for the faults that planning them again removes.

Suppose that you add a broker after ``momlint plan``. Each scenario then lacks its routes, and all those findings have
one remedy: run ``plan`` again. They become hidden findings, so they still decide the verdict.
"""

from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.base.phrasing import counted
from momlint.base.shell_words import path_argument, shell_command
from momlint.checking.suppressions import FindingFilter, with_severity
from momlint.findings import Finding, Related, Severity, Span
from momlint.findings.meaning import FindingRole
from momlint.findings.verdict import Property
from momlint.model.topology.files import is_address

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology


def with_outdated_tables(findings: list[Finding], loaded: LoadedTopology, selection: FindingFilter) -> list[Finding]:
    """Return the findings of a topology that has planned tables. Tables without a fault need no new plan."""
    outdated = next((finding for finding in findings if finding.reason == "outdated-tables"), None)
    if outdated is None or selection.hides(outdated):
        return findings
    options, planned = selection.options, PlannedText(loaded)
    faults, others = [], []
    for finding in findings:
        if finding is outdated:
            continue
        is_superseded = outdated.code in options.yields_to(finding.code) or planned.is_cause_of(finding)
        # A failover fault has a path only if links remain and the tables lose the message.
        is_superseded |= finding.code == "MOM409" and finding.witness is not None and bool(finding.witness.walk)
        if is_superseded and not selection.hides(finding):
            faults.append(with_severity(finding, options.severities))
        else:
            others.append(finding)
    if all(fault.severity is Severity.NOTE for fault in faults):
        return [*others, *faults]
    causes = ((outdated.code, outdated.file, outdated.span),)
    hidden = (replace(fault, is_hidden=True, causes=causes) for fault in faults)
    return [*others, _summary(outdated, faults, loaded), *hidden]


def _summary(outdated: Finding, faults: Sequence[Finding], loaded: LoadedTopology) -> Finding:
    """Give the finding the severity of the worst fault, and show that fault. A lost message comes first."""
    assert loaded.topology is not None
    worst = min(faults, key=lambda fault: (fault.severity.rank, fault.witness is None, fault.sort_key))
    command = ["momlint", "plan", "--in-place", path_argument(loaded.source.file)]
    if len(loaded.source.documents) > 1:
        command += ["--topology", loaded.topology.name]
    if (tables := loaded.topology.recovery_file) is not None:
        command += ["--output", path_argument(tables)]
        if is_address(tables):
            command += ["--spark", "MASTER"]
        elif os.path.isdir(tables):
            command += ["--jobs", "auto"]
    return replace(
        outdated,
        severity=worst.severity,
        label=f"this stands for {counted(len(faults), 'finding')}, which `--ignore {outdated.code}` shows instead",
        help=f"run `{shell_command(command)}`, which replaces every recovery route",
        related=(Related(worst.file, worst.span, f"{worst.message} ({worst.code})"),),
        witness=worst.witness,
    )


class PlannedText:
    """The parts of a topology that ``plan`` has written: the recovery tables and the scenarios that it added."""

    def __init__(self, loaded: LoadedTopology) -> None:
        topology = loaded.topology
        assert topology is not None
        assert topology.planned is not None
        colours = (colour.place for colour in topology.colours if colour.name in topology.planned.scenarios)
        self._spans = [loaded.locate(place)[:2] for place in (topology.planned.tables, *colours)]
        self._file = topology.recovery_file
        self._has_patterns = self._file is None and any(row.is_shared for row in topology.recovery_rows or ())

    def is_cause_of(self, finding: Finding) -> bool:
        """Return whether this text causes a finding, such as an unknown name.

        Exact routes loop only if someone has edited them, so such a loop is reported anyway. Patterns can also loop for
        a broker that the plan did not know.
        """
        locations = [(finding.file, finding.span), *((related.file, related.span) for related in finding.related)]
        is_inside = [self._contains(*location) for location in locations]
        if finding.meaning.role is not FindingRole.FAULT:
            return all(is_inside)  # The user must correct an unknown name that stands elsewhere too.
        refutes = finding.meaning.refutes
        return any(is_inside) and (not refutes or (self._has_patterns and Property.LOOP_FREEDOM in refutes))

    def _contains(self, file: str, span: Span) -> bool:
        return file == self._file or any(
            file == planned_file and planned.start <= span.start <= planned.end for planned_file, planned in self._spans
        )
