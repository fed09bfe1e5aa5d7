"""Applies the help lines of a report to a generated topology."""

from __future__ import annotations

from collections import Counter
from pathlib import Path

from momlint.checking import Options
from momlint.findings import Finding
from tests.prove.bridged.fleets import Fleet, config_files, follow_help, simulate
from tests.support.checking import lint_files

OPTIONS = Options(engine="graph", ignore=("MOM805",))


def check(names: list[str], fleet: Fleet) -> list[Finding]:
    files = config_files(names, fleet)
    for file, text in files.items():
        Path(file).write_text(text)
    return [reported for reported in lint_files([*files], OPTIONS).findings if reported.code in ("MOM801", "MOM804")]


def follow_all(names: list[str], fleet: Fleet, findings: list[Finding]) -> tuple[Fleet, list[Finding]]:
    """Follow one help line at a time. Return the final fleet and its findings."""
    while finding := next((reported for reported in findings if not reported.help.startswith("no safe fix")), None):
        edited = follow_help(fleet, finding.help)
        assert simulate(names, edited).deliveries == simulate(names, fleet).deliveries
        assert all(edited[name].lines == bridge.lines for name, bridge in fleet.items() if len(bridge.addresses) > 1)
        old, new = (config_files(names, version)[finding.file].splitlines() for version in (fleet, edited))
        assert old[finding.span.start.line - 1] in Counter(old) - Counter(new), "the reported line must change"
        fleet, findings = edited, check(names, edited)
        assert (finding.message, finding.witness) not in [(reported.message, reported.witness) for reported in findings]
    return fleet, findings
