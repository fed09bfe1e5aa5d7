"""Render a `momlint.findings.Report` in one of the output formats, and render the results of ``momlint diff``.

Start with `render`. Each format has a module with a ``render(report, …) -> str`` function, such as
`momlint.report.text`. Callers pass in the rule catalogue, so this package does not depend on the checks. The same
report always gives the same bytes.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.loading import load
from momlint.findings.folded import abridged
from momlint.findings.verdict import BASE_RUNS
from momlint.report.options import FORMATS, FailOn, Format, Notes, RuleInfo

if TYPE_CHECKING:
    from momlint.findings import Report

__all__ = ["FORMATS", "FailOn", "Format", "Notes", "RenderedReport", "RuleInfo", "render"]


class RenderedReport(NamedTuple):
    """A rendered report, with notices for standard error about any findings that it omits."""

    text: str
    notices: tuple[str, ...] = ()


def render(
    name: Format,
    report: Report,
    *,
    rules: Sequence[RuleInfo] = (),
    colour: bool = False,
    width: int | None = None,
    quiet: bool = False,
    fail_on: FailOn = "error",
    notes: Notes = "brief",
    statistics: bool = False,
    verbose: bool = False,
    shows_advice: bool = True,
) -> RenderedReport:
    """Render `report` in the format `name`.

    Only ``sarif`` uses the catalogue `rules`. Only ``text`` uses `colour`, `width` (terminal columns) and `quiet` (no
    summary). `fail_on` selects the failures for ``junit``. `statistics` replaces the findings with a count per rule, as
    JSON for ``json`` and as text otherwise. `verbose` adds reasons and full lists to the verdict of ``text`` and
    ``markdown``. Without `shows_advice`, ``text``, ``concise``, ``github`` and ``markdown`` shorten the notes that
    `momlint.report.brief` describes.
    """
    if statistics:
        from momlint.report.statistics import render_json, render_text

        return RenderedReport(render_json(report) if name == "json" else render_text(report, quiet=quiet))
    if name not in ("text", "json") and BASE_RUNS in report.proof.assumed:
        from momlint.report.old_lines import with_old_lines_quoted

        report = with_old_lines_quoted(report)
    if report.findings and any(entry.row for entry in abridged(report.proof.requirements)):
        from momlint.report.row_names import with_row_names

        report = with_row_names(report, keeps_keys=name in ("json", "sarif"))
    advice: list[str] = []
    if not shows_advice and name in ("text", "github", "markdown"):
        from momlint.report.brief import without_advice

        report, advice = without_advice(report)
    if report.findings and name not in ("text", "sarif"):  # Carets and fingerprints need the exact spans.
        from momlint.report.placing import with_stated_columns

        report = replace(report, findings=[with_stated_columns(finding, report) for finding in report.findings])
    match name:
        case "text":
            from momlint.report import text

            return RenderedReport(
                text.render(
                    report, colour=colour, width=width, quiet=quiet, notes=notes, verbose=verbose, advice=advice
                )
            )
        case "concise":
            from momlint.report import concise

            return RenderedReport(concise.render(report, shows_advice=shows_advice))
        case "markdown":
            from momlint.report import markdown

            return RenderedReport(markdown.render(report, advice, verbose=verbose))
        case "sarif":
            from momlint.report import sarif

            notice = sarif.omission_notice(report)
            return RenderedReport(sarif.render(report, rules), (notice,) if notice else ())
        case "junit":
            from momlint.report import junit

            return RenderedReport(junit.render(report, fail_on=fail_on))
        case _:
            return RenderedReport(load(f"momlint.report.{name}:render")(report))
