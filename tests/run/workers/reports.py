"""Render reports for comparison."""

from __future__ import annotations

from collections.abc import Iterable

from momlint.findings import Report
from momlint.findings.catalogue import load_rules
from momlint.report import render
from momlint.run.settings import FORMATS


def rendered(report: Report, forms: Iterable[str] = FORMATS) -> dict[str, str]:
    """Return the report in some output formats, by default in all."""
    return {
        form: render(form, report, rules=load_rules(), colour=False, width=None, quiet=False, fail_on="error").text  # type: ignore[arg-type]
        for form in forms
    }
