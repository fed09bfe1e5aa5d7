"""Renders the reports of ``check`` and validates the files that it writes."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.errors import UsageError
from momlint.cli import exit_codes
from momlint.cli.console import coloured, columns, complain, write
from momlint.findings import Severity
from momlint.readers.inputs.discovery import discover
from momlint.run import settings as config
from momlint.run.options import Arguments

if TYPE_CHECKING:
    from momlint.checking import Options
    from momlint.findings import Report
    from momlint.model.custom_rules.records import CustomRule
    from momlint.report import RenderedReport
    from momlint.report.options import Notes
    from momlint.run.settings import Config, FailOnName, FormatName


#: The environment variables that hold the repository root, for formats whose paths are relative to it.
_ROOTS: dict[FormatName, tuple[str, ...]] = {
    "github": ("GITHUB_WORKSPACE",),
    "sarif": ("GITHUB_WORKSPACE", "CI_PROJECT_DIR"),
    "gitlab": ("CI_PROJECT_DIR",),
    "markdown": ("GITHUB_WORKSPACE", "CI_PROJECT_DIR"),
}


class ReportStyle(NamedTuple):
    """The validated choices for one report. `policies` are the custom rules, which SARIF describes."""

    form: FormatName
    fail_on: FailOnName
    notes: Notes
    shows_advice: bool
    policies: Sequence[CustomRule]

    def of_extra(self, form: FormatName) -> ReportStyle:
        """Return the style of a report for ``--also``, which has all notes."""
        return self._replace(form=form, notes="full", shows_advice=self.shows_advice or form == "text")


def report_style(arguments: Arguments, settings: Config, options: Options) -> ReportStyle:
    """Return the style of the main report. Raise `UsageError` if an option does not suit its format."""
    form: FormatName = config.choice("--format", arguments.format or settings.format or "text", config.FORMATS)
    supported_sections = {"coverage"} if form == "json" else set()
    if form != "text" and not supported_sections.issuperset(options.sections):
        named = (("--explain-transients", arguments.explain_transients), ("--report", bool(arguments.report)))
        asked = next((option for option, is_given in named if is_given), "--coverage")
        raise UsageError(f"{asked} adds a section to the text report and cannot be used with --format {form}")
    if arguments.statistics and form not in ("text", "concise", "json"):
        raise UsageError(f"--statistics prints text or json and cannot be used with --format {form}")
    if arguments.statistics and options.sections:
        raise UsageError("--statistics cannot be used with --explain-transients, --report or --coverage")
    fail_on: FailOnName = config.choice("--fail-on", arguments.fail_on or settings.fail_on or "error", config.FAIL_ON)
    notes: Notes = config.choice("--notes", arguments.notes or "brief", ("full", "brief"))
    if arguments.notes is not None and form != "text":
        raise UsageError(f"--notes applies only to the text report; --format {form} lists every note")
    asks_for_notes = bool(options.select) or "transients" in options.sections
    shows_advice = arguments.verbose or notes == "full" or fail_on == "note" or asks_for_notes
    return ReportStyle(form, fail_on, notes, shows_advice, options.policies)


def render_report(report: Report, arguments: Arguments, style: ReportStyle, also: str | None = None) -> RenderedReport:
    """Render the report for the main output, or for the extra file `also`."""
    from momlint.findings.catalogue import load_rules
    from momlint.report import render

    root = next(filter(None, map(os.environ.get, _ROOTS.get(style.form, ()))), None)
    if root is not None:
        from momlint.report.placing import placed

        report = placed(report, os.path.realpath(root), os.path.realpath(os.curdir))
    to_terminal = also is None and arguments.output is None
    return render(
        style.form,
        report,
        rules=(*load_rules(), *(policy.rule for policy in style.policies)) if style.form == "sarif" else (),
        colour=to_terminal and coloured(),
        width=columns() if to_terminal else None,
        quiet=arguments.quiet or (arguments.changed and not report.summary.files),
        fail_on=style.fail_on,
        notes=style.notes,
        verbose=arguments.verbose,
        shows_advice=style.shows_advice,
        statistics=arguments.statistics and also is None,
    )


def note_printer(arguments: Arguments) -> Callable[[str], None]:
    """Return a function that prints a note to standard error, unless ``--quiet`` is set."""
    return lambda text: None if arguments.quiet else complain(f"momlint: note: {text}")


def surroundings() -> tuple[object, ...]:
    """Return everything that `render_report` takes from the environment and the terminal."""
    return coloured(), columns(), [os.environ.get(name) for names in _ROOTS.values() for name in names]


def extra_outputs(arguments: Arguments) -> list[tuple[FormatName, str]]:
    """Return the format and file of each ``--also`` argument."""
    outputs: list[tuple[FormatName, str]] = []
    taken = {os.path.realpath(file) for file in (arguments.output, arguments.certificate) if file is not None}
    for word in arguments.also:
        name, equals, file = word.partition("=")
        if not equals or not file:
            raise UsageError(f"--also takes FORMAT=FILE, as in sarif=momlint.sarif, not {word!r}")
        form: FormatName = config.choice("--also", name, config.FORMATS)
        require_writable("--also", file)
        if os.path.realpath(file) in taken:
            raise UsageError(f"--also: {file} is already used by this run; choose another file")
        taken.add(os.path.realpath(file))
        outputs.append((form, file))
    return outputs


def require_writable(option: str, output: str) -> None:
    """Raise `UsageError` if `output` is a folder or its parent folder is missing."""
    folder = os.path.dirname(output) or "."
    if os.path.isdir(output):
        raise UsageError(f"{option}: {output} is a folder; name a file")
    if not os.path.isdir(folder):
        raise UsageError(f"{option}: there is no folder {folder}")


def require_certifiable(certificate: str, files: Sequence[str], output: str | None) -> None:
    """Raise `UsageError` if the run reads standard input or the report would overwrite the certificate."""
    if discover.STDIN in files:
        raise UsageError("--certificate: a certificate names its files, and standard input has no name")
    if output is not None and os.path.realpath(certificate) == os.path.realpath(output):
        raise UsageError(f"--certificate: {certificate} is already used by this run; choose another file")


def write_certificate(certificate: str, report: Report, code: int, *, force: bool = False) -> int:
    """Write the certificate if every topology can be certified, and return the exit code."""
    wrong = report.failures or any(finding.severity is Severity.ERROR for finding in report.findings)
    if wrong or report.summary.undecided:
        complain(f"momlint: note: {certificate} is not written: only a run without errors can be certified")
        return code
    for reason in report.uncertified:
        complain(f"momlint: error: {reason}")
    if report.uncertified or not report.certificates:
        complain(f"momlint: error: {certificate} is not written: a certificate must cover every topology")
        return exit_codes.FAULT
    from momlint.cli.output_files import FileKind
    from momlint.prove.certificates.routed.form import write as certificate_of

    write(certificate_of(report.certificates), certificate, force=force, kind=FileKind.CERTIFICATE)
    return code
