"""Implements ``momlint check``: runs the check, writes the reports and chooses the exit code."""

from __future__ import annotations

import functools
import os
from collections.abc import Iterable, Iterator, Sequence
from contextlib import nullcontext
from itertools import chain
from typing import TYPE_CHECKING, NamedTuple, NoReturn

from momlint.base.access import MAX_MEGABYTES, MEGABYTE
from momlint.base.errors import UsageError
from momlint.base.recording import note_unrepeatable, paused
from momlint.cli import exit_codes
from momlint.cli.console import Progress, clear, complain, read_stdin, refuse_input, write
from momlint.cli.report_files import (
    extra_outputs,
    note_printer,
    render_report,
    report_style,
    require_certifiable,
    require_writable,
    surroundings,
    write_certificate,
)
from momlint.findings import OWN_FAULT, Severity
from momlint.readers.inputs.discovery import discover
from momlint.run.checking import Run
from momlint.run.options import Arguments, baseline_path, config_of, paths_of, policies_of, require_no_file

if TYPE_CHECKING:
    from collections.abc import Callable

    from momlint.cli.checking.hook import SettingsScope
    from momlint.findings import Finding, Report
    from momlint.model.custom_rules.records import CustomRule
    from momlint.run.cache.results import RunCache
    from momlint.run.settings import FailOnName, FormatName


#: The code of an undecided check, which has its own exit code.
UNDECIDED_CODE = "MOM901"
_BY_SEVERITY = (exit_codes.OK, exit_codes.UNDECIDED, exit_codes.FINDINGS, exit_codes.FAULT)


class CheckOutput(NamedTuple):
    """What a check writes: each report with its file or None, the lines for standard error, and the exit code."""

    reports: Sequence[tuple[str, str | None]]
    messages: Sequence[str]
    code: int


def check(arguments: Arguments) -> int:
    """Check the inputs, write the report and return the exit code. With ``--watch``, repeat until interrupted."""
    if arguments.table:
        require_no_file(arguments)
    if arguments.base == "HEAD" and _is_hook(arguments):
        from momlint.cli.checking.hook import with_compared_range

        arguments = with_compared_range(arguments, note_printer(arguments))
    if arguments.deletions:
        from momlint.cli.checking.hook import with_deletions

        if (widened := with_deletions(arguments)) is None:
            return exit_codes.OK
        arguments = widened
    if arguments.base is not None and (arguments.diff or arguments.certificate):
        raise UsageError("--base cannot be used with --diff or --certificate, which describe only the files")
    if arguments.diff or (arguments.fix and discover.STDIN in paths_of(arguments)):
        return _only_fix(arguments)
    if arguments.watch:
        _watch(arguments)
    cache = None
    if not (arguments.no_cache or arguments.fix or arguments.certificate or discover.STDIN in paths_of(arguments)):
        from momlint.run.cache.results import RunCache

        cache = RunCache.open(arguments.cache_dir, (arguments.max_file_mb or MAX_MEGABYTES) * MEGABYTE)
    if arguments.deletions and arguments.config is None and arguments.certificate is None:
        from momlint.cli.checking.hook import settings_scopes

        scopes = settings_scopes(arguments)
        if len(scopes) > 1:
            return _report_on_scopes(scopes, arguments, cache)
    return _report_once(arguments)[0] if cache is None else _report_with_cache(cache, arguments)


def _report_on_scopes(scopes: Sequence[SettingsScope], arguments: Arguments, cache: RunCache | None) -> int:
    """Write a report for each scope that has something to check, and return the most severe exit code."""
    note = functools.cache(note_printer(arguments))  # The runs make the same remarks about the base.
    runs = []
    for scope in scopes:
        with nullcontext() if cache is None else cache.recording():
            runs.append(_output_of(arguments._replace(config=scope.settings.file), note, cache, scope))
    outputs = [output for output, report in runs if output.code or report.summary.files or report.findings]
    # A report file keeps the last one.
    outputs.sort(key=lambda output: _BY_SEVERITY.index(output.code))
    code = exit_codes.OK
    for output in outputs or [runs[0][0]]:
        code = _write(output, arguments)
    return code


def _is_hook(arguments: Arguments) -> bool:
    """Return whether a hook runs the check. pre-commit sets the variable, and starts at the top of the work tree."""
    return arguments.deletions or (os.environ.get("PRE_COMMIT") == "1" and os.path.lexists(".git"))


def _only_fix(arguments: Arguments) -> int:
    """Print a diff, or fixed standard input, in place of a report."""
    from momlint.cli.checking.fix import fix

    if arguments.watch or arguments.output or arguments.also or arguments.certificate or arguments.format:
        cause = "--diff" if arguments.diff else "--fix of standard input"
        raise UsageError(f"{cause} writes no report; remove --watch, --format, --output, --also and --certificate")
    return fix(arguments, diff=arguments.diff, safe=False, only_changes=arguments.diff)


def _report_with_cache(cache: RunCache, arguments: Arguments) -> int:
    """Repeat the output of an earlier run if it still holds. Otherwise check the inputs and store the output."""
    is_hook = _is_hook(arguments)
    key = "output", arguments._replace(paths=paths_of(arguments), cache_dir=None), surroundings(), is_hook
    # The recording does not cover the revisions or the staged changes, so such runs reuse only their steps.
    is_repeatable = arguments.base is None and not (is_hook and arguments.changed)
    if is_repeatable and (stored := cache.get(key, lambda value: not is_hook or _has_same_untracked(*value[2]))):
        notes, output = stored[0], CheckOutput(*stored[1])
        for text in notes:
            note_printer(arguments)(text)
        return _write(output, arguments)
    from momlint.findings.masking import mask

    notes = []

    def note(text: str) -> None:
        notes.append(text)
        note_printer(arguments)(text)

    with cache.recording():
        output, report = _output_of(arguments, note, cache)
        if output.code == exit_codes.FAULT or report.summary.undecided:
            note_unrepeatable()
        if is_repeatable:
            masked = output._replace(messages=[*map(mask, output.messages)])
            tracking = [[*report.sources], report.proof.untracked] if is_hook else None
            cache.put_result(key, [[*map(mask, notes)], masked, tracking])
    return _write(output, arguments)


def _has_same_untracked(files: Sequence[str], untracked: Sequence[str]) -> bool:
    """Return whether Git still lacks the same `files` as when the output of a hook was stored."""
    from momlint.cli.checking.hook import untracked_files

    return untracked_files(files) == tuple(untracked)


def _watch(arguments: Arguments) -> NoReturn:
    """Run the check, and repeat it whenever an input, the configuration, the baseline or a rule file changes."""
    from momlint.cli.checking.watch import Watched, watch

    if discover.STDIN in paths_of(arguments):
        raise UsageError("--watch cannot watch standard input; name files or folders")
    written = [arguments.output, arguments.certificate, *(file for _, file in extra_outputs(arguments))]
    watched = Watched(
        tuple(paths_of(arguments)),
        tuple(filter(None, (arguments.config, arguments.baseline))),
        frozenset(os.path.realpath(file) for file in written if file is not None),
    )
    input_files: set[str] | None = None

    def once() -> set[str]:
        nonlocal input_files
        clear()
        try:
            report = _report_once(arguments)[1]
            settings = config_of(arguments)
            baseline = baseline_path(arguments, settings)
            rules = [policy.file for policy in policies_of(settings)]
        except UsageError as error:
            # An error in the first run is fatal. Later, the user may be editing the configuration.
            if input_files is None:
                raise
            complain(f"momlint: error: {error}", *error.more)
        else:
            input_files = {
                *report.sources,
                *(finding.file for finding in report.findings),
                *filter(None, [baseline]),
                *rules,
            }
        return input_files

    watch(watched, once, lambda words: None if arguments.quiet else complain(f"momlint: {words}"))


def _report_once(arguments: Arguments) -> tuple[int, Report]:
    """Run one check and write its outputs. Return the exit code and the report."""
    output, report = _output_of(arguments, note_printer(arguments))
    code = _write(output, arguments)
    if arguments.certificate is not None:
        code = write_certificate(arguments.certificate, report, code, force=arguments.force)
    return code, report


def _write(output: CheckOutput, arguments: Arguments) -> int:
    for text, file in output.reports:
        write(text, file, force=arguments.force)
    for message in output.messages:
        complain(message)
    return output.code


def _output_of(
    arguments: Arguments, note: Callable[[str], None], cache: RunCache | None = None, scope: SettingsScope | None = None
) -> tuple[CheckOutput, Report]:
    """Validate the arguments, fix and lint the inputs, render the reports and choose the exit code."""
    also = _validate_output_paths(arguments)
    start = functools.partial(Run, arguments)
    if scope is not None:
        start = functools.partial(start, settings=scope.settings, owns=scope.owns)
    run = start(note, cache=cache)
    style = report_style(arguments, run.settings, run.options)
    written = [("--output", arguments.output), ("--certificate", arguments.certificate)]
    written += [("--also", file) for _, file in also]
    refuse_input(written, run.inputs.all_files())
    _require_replaceable(arguments, [file for _, file in also])
    if arguments.certificate is not None:
        require_certifiable(arguments.certificate, run.inputs.files, arguments.output)

    if arguments.fix:
        from momlint.cli.checking.fix import fix_in_place

        fix_in_place(run)
        run = start()
    with Progress(not arguments.quiet) as progress, run.on_all_cores():
        report = _lint(run, style.fail_on, progress)
        progress("writing the report")
        main = render_report(report, arguments, style)
        extra = [(render_report(report, arguments, style.of_extra(form), also=file), file) for form, file in also]
    # The included files are known only after the check.
    with paused():
        refuse_input(written, chain(report.sources, run.inputs.all_files()))

    notices = chain(main.notices, *(rendered.notices for rendered, _ in extra))
    reports = [(rendered.text, file) for rendered, file in (*extra, (main, arguments.output))]
    code = exit_code(report, style.fail_on, fails_strictly=run.options.strict and _is_unproved(report))
    return CheckOutput(reports, _messages(run, report, notices), code), report


def _require_replaceable(arguments: Arguments, extra_files: Sequence[str]) -> None:
    """Refuse an output before the check starts, so that no other output is written either."""
    reports = [*filter(None, (arguments.output, *extra_files))]
    if not (reports or arguments.certificate):
        return
    from momlint.cli.output_files import FileKind, require_replaceable

    with paused():
        require_replaceable(arguments.certificate, force=arguments.force, kind=FileKind.CERTIFICATE)
        for file in reports:
            require_replaceable(file, force=arguments.force)


def _validate_output_paths(arguments: Arguments) -> list[tuple[FormatName, str]]:
    """Raise `UsageError` if an output cannot be written. Return the format and file of each ``--also``."""
    if arguments.output is not None:
        require_writable("--output", arguments.output)
    also = extra_outputs(arguments)
    if arguments.certificate is not None:
        require_writable("--certificate", arguments.certificate)
    return also


def _lint(run: Run, fail_on: FailOnName, progress: Callable[[str], None]) -> Report:
    """Return the report of a run, with the verdict that ``--fail-on`` gives it."""
    from momlint.checking.verdict import as_reported

    report = run.check(lambda: read_stdin(run.options.max_bytes), progress)
    if _is_hook(run.arguments):
        from momlint.cli.checking.hook import untracked_files

        with paused():
            report.proof.untracked = untracked_files(report.sources)
    if fail_on in ("warning", "note"):
        report.verdict = as_reported(report.verdict, report.findings, fails_on_warnings=True)
    return report


def _is_unproved(report: Report) -> bool:
    from momlint.checking.verdict import fails_strict_run

    return not report.summary.complete or fails_strict_run(report.verdict, report.proof)


def _messages(run: Run, report: Report, notices: Iterable[str]) -> list[str]:
    """Return the lines for standard error. `notices` are those of the rendered reports."""
    remarks = [*dict.fromkeys(notices)]
    baseline = baseline_path(run.arguments, run.settings)
    if baseline is not None:
        remarks += _baseline_notes(baseline, report)
    if report.summary.brokers:
        remarks += _unused_rule_notes(run.options.policies, report)
    messages = [] if run.arguments.quiet else [f"momlint: note: {remark}" for remark in remarks]
    return messages + [f"momlint: error: {failure}" for failure in report.failures]


def _unused_rule_notes(policies: Sequence[CustomRule], report: Report) -> Iterator[str]:
    """Yield a note for each custom rule that matches no topic, because a tag may be misspelt."""
    for policy in policies:
        if policy.code in report.idle_rules:
            topics = policy.topics.words("topics")
            yield f"{policy.code} ({policy.rule.id}) matches nothing: there are no {topics}"


def _baseline_notes(baseline: str, report: Report) -> Iterator[str]:
    """Yield notes on how many findings the baseline hides and how many of its entries are outdated."""
    from momlint.base.phrasing import counted

    if report.known:
        yield f"{baseline} hides {counted(len(report.known), 'finding')}"
    if report.outdated:
        gone = counted(report.outdated, "finding")
        yield f"{baseline} has {gone} that this run did not find; run `momlint baseline write`"


def exit_code(report: Report, fail_on: FailOnName, *, fails_strictly: bool = False) -> int:
    """Return 2 for unreadable input or an internal error, 1 for findings, 3 for undecided checks, or else 0.

    Undecided checks give 3 only if no other finding is an error. A run that `fails_strictly` gives 3 in place of 0.
    A lost proof does not replace that code. An open requirement gives 3 in place of 0 too. With ``never``, findings,
    undecided checks and open requirements give 0.
    """
    if report.failures or any(finding.code == OWN_FAULT for finding in report.findings):
        return exit_codes.FAULT
    if fail_on == "never":
        return exit_codes.OK
    decided = [finding for finding in report.findings if finding.code != UNDECIDED_CODE]
    own_severities = [*filter(None, map(_own_severity, decided))]
    undecided = report.summary.undecided > 0 or len(decided) < len(report.findings)
    if undecided and Severity.ERROR not in own_severities:
        return exit_codes.UNDECIDED
    limit = Severity(fail_on).rank
    if fails_strictly and all(severity.rank > limit for severity in own_severities):
        return exit_codes.UNDECIDED
    if any(finding.severity.rank <= limit for finding in decided):
        return exit_codes.FINDINGS
    return exit_codes.UNDECIDED if report.has_open_requirement else exit_codes.OK


def _own_severity(finding: Finding) -> Severity | None:
    """Return the severity that a finding has without the comparison of proofs, or None if it then does not exist."""
    severities = []
    for copy in (finding, *finding.repeats):
        if copy.lost_proof is None:
            severities.append(copy.severity)
        elif copy.lost_proof.former_severity:
            severities.append(Severity(copy.lost_proof.former_severity))
    return min(severities, key=lambda severity: severity.rank, default=None)
