"""Checks a bridged topology with temporal specifications."""

from __future__ import annotations

from collections import Counter

from momlint.checking import Options, lint_bytes
from momlint.checking.merging import merge
from momlint.findings import Report


def checked(text: str, options: Options | None = None) -> Report:
    options = options or Options(engine="graph")
    return merge([lint_bytes(text.encode(), "topology.yaml", options)], options)


def codes(report: Report) -> Counter[str]:
    return Counter(finding.code for finding in report.findings)
