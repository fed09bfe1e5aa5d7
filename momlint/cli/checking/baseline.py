"""Implements ``momlint baseline write``: records existing findings for ``check --baseline``."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import chain

from momlint.base.errors import UsageError
from momlint.base.phrasing import counted
from momlint.base.writing import Rewrite, current_content, rewrite_files
from momlint.cli import exits
from momlint.cli.console import Progress, complain, refuse_input
from momlint.cli.outputs import note_printer
from momlint.findings.baseline import of_findings, written
from momlint.run.arguments import Arguments
from momlint.run.checking import all_findings, baseline_run


def write_baseline(arguments: Arguments, output: str) -> int:
    """Check the inputs, write their findings to the baseline `output`, and return the exit code.

    Undecided checks are not recorded, so every run reports them again.
    """
    folder = os.path.dirname(output) or os.curdir
    with _writing(output):
        old = current_content(output)
    with Progress(not arguments.quiet) as progress:
        run = baseline_run(arguments, note_printer(arguments))
        report = all_findings(run, folder, progress)
    refuse_input([("--output", output)], chain(report.sources, run.input_files()))
    baseline = of_findings(report.known, folder)
    with _writing(output):
        rewrite_files([Rewrite(output, old, written(baseline).encode("utf-8", "backslashreplace"))])
    if not arguments.quiet:
        complain(f"momlint: wrote {output}: {counted(sum(baseline.known.values()), 'finding')}")
    if report.findings:
        left = sorted({finding.code for finding in report.findings})
        complain(f"momlint: note: {', '.join(left)} cannot be put in a baseline; check will still report it")
    return exits.OK


@contextmanager
def _writing(output: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise UsageError(f"{output}: the baseline cannot be written: {error.strerror or error}") from error
