"""Render a GitLab Code Quality report.

GitLab compares the fingerprints of two branches to show the findings that a merge request adds. A fingerprint therefore
contains no line number and uses the released wording (see `momlint.findings.wording`). A counter separates identical
findings.

Format: https://docs.gitlab.com/ci/testing/code_quality/#code-quality-report-format
"""

from __future__ import annotations

import hashlib
import json
import os
from collections import Counter
from typing import TYPE_CHECKING, Any

from momlint.base.escaping import json_printable, printable
from momlint.findings import Severity
from momlint.findings.verdict import BASE_RUNS
from momlint.findings.wording import released, without_lines
from momlint.report.causes import by_cause
from momlint.report.json import data_object
from momlint.report.wording import details

if TYPE_CHECKING:
    from momlint.findings import Finding, Report

_SEVERITIES = {Severity.ERROR: "major", Severity.WARNING: "minor", Severity.NOTE: "info"}


def render(report: Report) -> str:
    """Render the report as a JSON array with one finding per line. Each unreadable file also gets an entry."""
    seen: Counter[str] = Counter()
    has_base = BASE_RUNS in report.proof.assumed
    entries = [_entry(finding, seen, has_base=has_base) for finding in report.findings]
    entries += [_failure(sentence, seen) for sentence in report.failures]
    lines = [json.dumps(entry, ensure_ascii=False) for entry in entries]
    return json_printable("[\n  " + ",\n  ".join(lines) + "\n]\n" if lines else "[]\n")


def _entry(finding: Finding, seen: Counter[str], *, has_base: bool) -> dict[str, Any]:
    # A merge request marks a finding only on a line of its diff.
    shown = by_cause([finding])[0] if has_base else finding
    start, end = shown.span
    code, message = released(finding.code, finding.phrase)
    about = data_object(finding.data) if finding.data else without_lines(message)
    name = finding.rule_name
    return {
        "description": f"{finding.code} {name}: {printable(finding.message.removeprefix(f'{name}: '))}",
        "content": {"body": "\n".join(details(shown))},
        "check_name": finding.code,
        "fingerprint": _fingerprint([_path(finding.stable_location[0]), code, about], seen),
        "severity": _SEVERITIES[finding.severity],
        "location": {
            "path": _path(shown.file),
            "positions": {"begin": start._asdict(), "end": end._asdict()},
        },
    }


def _failure(sentence: str, seen: Counter[str]) -> dict[str, Any]:
    # GitLab ignores an entry without a file and a line.
    return {
        "description": printable(sentence),
        "check_name": "unreadable",
        "fingerprint": _fingerprint(["unreadable", released("", sentence).message], seen),
        "severity": "blocker",
        "location": {"path": _path(sentence.partition(": ")[0]), "lines": {"begin": 1}},
    }


def _fingerprint(about: list[Any], seen: Counter[str]) -> str:
    text = json.dumps(about, sort_keys=True, ensure_ascii=True)
    number = seen[text]
    seen[text] += 1
    return hashlib.sha256(f"{text} {number}".encode()).hexdigest()


def _path(file: str) -> str:
    """Normalise a path. It stays relative to the working directory, which is the repository root in a GitLab job."""
    return printable(os.path.normpath(file).replace(os.sep, "/"))
