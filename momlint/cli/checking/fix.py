"""Implements ``momlint fix``: applies verified fixes and counts the remaining findings."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING

from momlint.base.errors import UsageError
from momlint.base.phrasing import counted
from momlint.base.writing import FileChanged, Rewrite, rewrite_files
from momlint.cli import exit_codes
from momlint.cli.console import Progress, complain, read_stdin, write
from momlint.cli.report_files import note_printer
from momlint.findings import OWN_FAULT, Severity
from momlint.readers.inputs.discovery import discover
from momlint.run.checking import Run
from momlint.run.options import Arguments

if TYPE_CHECKING:
    from momlint.findings import Finding
    from momlint.tools.fixing.fixer import Fixer, FixResult


def fix(arguments: Arguments, *, diff: bool, safe: bool, only_changes: bool = False) -> int:
    """Fix the inputs in place, or print a patch if `diff` is set. Return the exit code.

    `safe` allows only fixes that involve no choice. Fixed standard input is written to standard output. With
    `only_changes`, the findings that remain do not affect the exit code.
    """
    run = Run(arguments, note_printer(arguments))
    options, files, failures = run.options, run.inputs.files, run.inputs.failures
    from momlint.tools.fixing.fixer import Fixer

    piped = {}
    if discover.STDIN in files:
        if len(files) > 1:
            raise UsageError("standard input cannot be fixed together with files")
        files = [options.stdin_name]
        piped[files[0]] = read_stdin(options.max_bytes)
    fixer = Fixer(options, piped, safe=safe)
    with Progress(not arguments.quiet) as progress, run.inputs.reading():
        results = fixer.fix(files, progress) if piped else fixer.fix_units(run.inputs.units(), progress, _inputs(run))
    failures += [result.failure for result in results if result.failure is not None]
    if piped:
        (name,) = piped
        after = fixer.contents[name]
        write(_diff(name, piped[name], after, results) if diff else after.decode("utf-8", "backslashreplace"))
    elif diff:
        write("".join(_diff(file, old or b"", new, results) for file, old, new in _changes(results, fixer)))
    else:
        _write_back(_changes(results, fixer))
        if not arguments.quiet:
            write("".join(_edit_lines(results)) + f"{_summary(results, done=True)}\n")
    if not arguments.quiet:
        for note in _notes(results):
            complain(note)
        if diff or piped:
            complain(f"momlint: {_summary(results, done=not diff)}")
    for failure in failures:
        complain(f"momlint: error: {failure}")
    code = _exit_code(results, failures, diff=diff)
    has_changes = any(result.contents for result in results)
    if only_changes and code != exit_codes.FAULT and not has_changes:
        return exit_codes.OK
    return code


def fix_in_place(run: Run) -> None:
    """Fix the files of ``check --fix``, and list the edits on standard error. The check reports what is left."""
    from momlint.tools.fixing.fixer import Fixer

    fixer = Fixer(run.options)
    with Progress(not run.arguments.quiet) as progress, run.inputs.reading():
        results = fixer.fix_units(run.inputs.units(), progress, _inputs(run))
    _write_back(_changes(results, fixer))
    if not run.arguments.quiet:
        complain(*(line.rstrip("\n") for line in _edit_lines(results)), *_notes(results))
        complain(f"momlint: {_fixed(results, done=True)}")


def _inputs(run: Run) -> dict[str, str]:
    return {file: run.inputs.kinds.get(file, "") for file in run.inputs.files}


def _notes(results: Iterable[FixResult]) -> list[str]:
    """Return the notes of all results. Overlays repeat those about their base."""
    return [*dict.fromkeys(f"momlint: note: {note}" for result in results for note in result.notes)]


def _changes(results: Iterable[FixResult], fixer: Fixer) -> list[Rewrite]:
    """Return the original and the final content of each changed file."""
    last = {file: data for result in results for file, data in result.contents.items()}
    return [Rewrite(file, fixer.original(file), last[file]) for file in sorted(last)]


def _write_back(changes: Sequence[Rewrite]) -> None:
    """Replace the files, preserving symbolic links, owners, groups and modes."""
    names = {os.path.realpath(change.path): change.path for change in changes}
    try:
        rewrite_files([change._replace(path=os.path.realpath(change.path)) for change in changes], keep_owner=True)
    except OSError as error:
        file = names.get(error.filename, error.filename)
        outcome = "no file was written" if isinstance(error, FileChanged) else "it cannot be written"
        raise UsageError(f"{file}: {outcome}: {error.strerror or error}") from error


def _diff(file: str, old: bytes, new: bytes, results: Sequence[FixResult]) -> str:
    """Return the patch of one file, and say so if its masks keep it from applying."""
    from momlint.tools.fixing.unified_diff import unified_diff

    diff = unified_diff(file, old, new, results)
    if diff.is_masked:
        why = "the diff masks a secret or an unused column, so `patch` cannot apply it"
        complain(f"momlint: note: {file}: {why}; run `momlint fix`")
    return diff.text


def _edit_lines(results: Iterable[FixResult]) -> Iterator[str]:
    for result in results:
        for finding in result.gone:
            start = result.stated_span(finding).start
            yield f"{finding.file}:{start.line}:{start.column}: fixed {finding.code}: {finding.message}\n"
        for file, description in result.changes:
            yield f"{file}: applied: {description}\n"
        named = {file for file, _ in result.changes} | {finding.file for finding in result.gone}
        yield from (f"{file}: updated\n" for file in sorted(result.contents.keys() - named))


def _fixed(results: Sequence[FixResult], *, done: bool) -> str:
    """Return a summary such as "Fixed 2 findings in 1 file." Without `done`, it starts with "Would fix"."""
    gone = sum(len(result.gone) for result in results)
    files = len({file for result in results for file in result.contents})
    rows = sum(result.rows for result in results)
    if gone:
        by_routes = f" by changing {counted(rows, 'route')}" if rows else ""
        return f"{'Fixed' if done else 'Would fix'} {counted(gone, 'finding')}{by_routes} in {counted(files, 'file')}."
    return "Nothing could be fixed." if any(result.left for result in results) else "Nothing to fix."


def _summary(results: Sequence[FixResult], *, done: bool) -> str:
    text, left = _fixed(results, done=done), [finding for result in results for finding in result.left]
    errors = sum(finding.severity is Severity.ERROR for finding in left)
    others = len(left) - errors
    if left:
        counts = [counted(errors, "error")] if errors else []
        counts += [counted(others, "other finding")] if others else []
        verb = "is" if len(left) == 1 else "are"
        text += f" {' and '.join(counts)} {verb} left: see `momlint check`."
    return text


def _exit_code(results: Iterable[FixResult], failures: Iterable[str], *, diff: bool) -> int:
    """Return the exit code for the findings that remain. With `diff`, a proposed change also counts as a finding.

    The result is undecided if all remaining errors are MOM901.
    """
    all_results = list(results)
    left: list[Finding] = [finding for result in all_results for finding in result.left]
    if list(failures) or any(finding.code == OWN_FAULT for finding in left):
        return exit_codes.FAULT
    errors = [finding for finding in left if finding.severity is Severity.ERROR]
    if any(finding.code != "MOM901" for finding in errors) or (diff and any(result.contents for result in all_results)):
        return exit_codes.FINDINGS
    return exit_codes.UNDECIDED if errors else exit_codes.OK
