"""Renders the reports of ``check`` and validates the files that it writes."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from momlint.base.errors import UsageError
from momlint.cli import exits
from momlint.cli.console import coloured, columns, complain, write
from momlint.findings import Severity
from momlint.readers.inputs.discovery import discover
from momlint.run import config
from momlint.run.arguments import Arguments

if TYPE_CHECKING:
    from momlint.analysers.custom_rules.form import CustomRule
    from momlint.findings import Report
    from momlint.report import RenderedReport
    from momlint.report.options import Notes
    from momlint.run.config import FailOnName, FormatName


#: The environment variables that hold the repository root, for formats whose paths are relative to it.
_ROOTS: dict[FormatName, tuple[str, ...]] = {
    "github": ("GITHUB_WORKSPACE",),
    "sarif": ("GITHUB_WORKSPACE", "CI_PROJECT_DIR"),
    "gitlab": ("CI_PROJECT_DIR",),
    "markdown": ("GITHUB_WORKSPACE", "CI_PROJECT_DIR"),
}


def render_report(
    form: FormatName,
    report: Report,
    arguments: Arguments,
    fail_on: FailOnName,
    notes: Notes,
    policies: Sequence[CustomRule],
    also: str | None = None,
    *,
    shows_advice: bool = True,
) -> RenderedReport:
    """Render the report for the main output, or for the extra file `also`."""
    from momlint.analysers.catalogue import load_rules
    from momlint.report import render

    root = next(filter(None, map(os.environ.get, _ROOTS.get(form, ()))), None)
    if root is not None:
        from momlint.report.placing import placed

        report = placed(report, os.path.realpath(root), os.path.realpath(os.curdir))
    to_terminal = also is None and arguments.output is None
    return render(
        form,
        report,
        rules=(*load_rules(), *(policy.rule for policy in policies)) if form == "sarif" else (),
        colour=to_terminal and coloured(),
        width=columns() if to_terminal else None,
        quiet=arguments.quiet or (arguments.changed and not report.summary.files),
        fail_on=fail_on,
        notes=notes,
        verbose=arguments.verbose,
        shows_advice=shows_advice,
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


def write_certificate(certificate: str, report: Report, code: int) -> int:
    """Write the certificate if every topology can be certified, and return the exit code."""
    wrong = report.failures or any(finding.severity is Severity.ERROR for finding in report.findings)
    if wrong or report.summary.undecided:
        complain(f"momlint: note: {certificate} is not written: only a run without errors can be certified")
        return code
    for reason in report.uncertified:
        complain(f"momlint: error: {reason}")
    if report.uncertified or not report.certificates:
        complain(f"momlint: error: {certificate} is not written: a certificate must cover every topology")
        return exits.FAULT
    from momlint.analysers.routed.certificate.form import write as certificate_of

    write(certificate_of(report.certificates), certificate)
    return code
