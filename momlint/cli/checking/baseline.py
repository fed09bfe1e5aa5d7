"""Implements ``momlint baseline write``: records existing findings for ``check --baseline``."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import chain

from momlint.base.access import Access, reason
from momlint.base.errors import UsageError
from momlint.base.phrasing import counted
from momlint.base.writing import Rewrite, current_content, rewrite_files
from momlint.cli import exit_codes
from momlint.cli.console import Progress, complain, refuse_input
from momlint.cli.output_files import FileKind, require_replaceable
from momlint.cli.report_files import note_printer
from momlint.findings.baseline import of_findings, written
from momlint.run.checking import all_findings, baseline_run
from momlint.run.options import Arguments, baseline_path, config_of

_DEFAULT_FILE = "momlint-baseline.json"


def write_baseline(arguments: Arguments, output: str | None) -> int:
    """Check the inputs, write their findings to the baseline `output`, and return the exit code.

    Undecided checks are not recorded, so every run reports them again.
    """
    option = "--output"
    if output is None:
        option, output = _default_output(arguments)
    folder = os.path.dirname(output) or os.curdir
    with _writing(output):
        old = current_content(output)
    with Progress(not arguments.quiet) as progress:
        run = baseline_run(arguments, note_printer(arguments))
        report = all_findings(run, folder, progress)
    refuse_input([(option, output)], chain(report.sources, run.inputs.all_files()))
    require_replaceable(output, force=arguments.force, kind=FileKind.BASELINE)
    baseline = of_findings(report.known, folder)
    with _writing(output):
        rewrite_files([Rewrite(output, old, written(baseline).encode("utf-8", "backslashreplace"))])
    if not arguments.quiet:
        complain(f"momlint: wrote {output}: {counted(sum(baseline.known.values()), 'finding')}")
    if report.findings:
        left = sorted({finding.code for finding in report.findings})
        complain(f"momlint: note: {', '.join(left)} cannot be put in a baseline; check will still report it")
    return exit_codes.OK


def _default_output(arguments: Arguments) -> tuple[str, str]:
    """Return the setting or option that names the baseline, and its path.

    A configuration file is untrusted. It may name only a path below its own folder, and no file but a baseline.
    """
    settings = config_of(arguments)
    path = baseline_path(arguments, settings)
    if path is None:
        return "--output", _DEFAULT_FILE
    where = f"{settings.file}: baseline"
    try:
        Access(settings.base).check(path)
    except OSError as error:
        raise UsageError(f"{where}: {path}: {reason(error)}") from error
    with _writing(path):
        content = current_content(path) or b""
        # A baseline with merge conflicts does not parse, and writing it again is the repair.
        if content.strip() and b'"findings"' not in content:
            raise UsageError(f"{where}: {path} is not a baseline; to overwrite it, pass it with --output")
        os.makedirs(os.path.dirname(path) or os.curdir, exist_ok=True)
    return where, path


@contextmanager
def _writing(output: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise UsageError(f"{output}: the baseline cannot be written: {error.strerror or error}") from error
