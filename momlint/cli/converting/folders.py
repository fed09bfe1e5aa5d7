"""Implements ``momlint render --to compose`` and ``--to strimzi``: proves a design, and writes its brokers' files.

The command then lists what it has written, or explains why it has written nothing.
"""

from __future__ import annotations

import importlib
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import Final, NamedTuple

from momlint.base.access import reason
from momlint.base.errors import TooLarge, UsageError
from momlint.base.escaping import printable
from momlint.base.phrasing import counted, joined, listed, phrase
from momlint.base.shell_words import shell_word
from momlint.checking.pipeline import report_on
from momlint.cli import exit_codes, topologies
from momlint.cli.console import Progress, columns, write
from momlint.cli.report_files import ReportStyle, render_report
from momlint.deployments.plans.comparison import Change, Effect, with_effect
from momlint.findings import Finding, Position, Report, Severity, Span
from momlint.findings.masking import mask, mask_lines
from momlint.findings.masking.lengths import before_masks, shortened_line
from momlint.findings.settings import Setting, merged_settings
from momlint.findings.verdict import Status
from momlint.model.opened import Opened, without_included
from momlint.model.topology.load import LoadedTopology
from momlint.plan.design import Design, Refusal, design_of
from momlint.readers.inputs.discovery import discover
from momlint.readers.inputs.kinds import TOPOLOGY
from momlint.report import snippet
from momlint.report.entries import Names
from momlint.report.placing import with_stated_columns
from momlint.report.settings import setting_items
from momlint.report.text import WIDTH
from momlint.report.worded_verdict import (
    ASSUMED,
    EXEMPT,
    NOT_COVERED,
    PAGE_WIDTH,
    Item,
    TitledList,
    WordedVerdict,
    general_line,
    text_lines,
)
from momlint.report.wording import location, place, shown_verdict
from momlint.run.checking import Run
from momlint.run.options import ReadingOptions
from momlint.tools.folders import opening
from momlint.tools.folders.confirming import Confirmation, blamed_line, check_files
from momlint.tools.folders.folder import Conflicts, Edits, Folder, Update, find_edits
from momlint.tools.folders.owner import require_own_folder
from momlint.tools.folders.target import Account, Edited, Printout, Refused, Target

_STYLE: Final = ReportStyle("text", fail_on="error", notes="brief", shows_advice=True, policies=())

#: The most refusals or findings that are shown.
_SHOWN: Final = 5
#: The most edited lines of a file that are shown.
_SHOWN_LINES: Final = 12
_CLIENTS: Final = ("producer", "consumer")


def render_folder(
    to: str, path: str, name: str | None, output: str | None, reading: ReadingOptions, *, allows_loss: bool
) -> int:
    """Write the files of the design at `path` to the folder `output`, and return the exit code."""
    target: Target = importlib.import_module(f"momlint.tools.{to}.target").TARGET
    if not output:
        raise UsageError(f"--to {to} writes several files; name their folder with `-o`, such as `-o deploy`")
    if path == discover.STDIN:
        raise UsageError(f"--to {to} records the path of its design, so it cannot read standard input")
    try:
        with Progress() as progress:
            run = topologies.run_of([path], reading)
            return _render(run, target, path, name, output, progress, allows_loss=allows_loss)
    except TooLarge:
        raise UsageError(f"{path}: this design has too many topic classes or paths; render a part of it") from None
    except OSError as error:
        problem = f"{error.filename or output}: {reason(error)}"
        raise UsageError(problem, "no edit was lost; correct this, and run the command again") from error


def _render(
    run: Run, target: Target, path: str, name: str | None, output: str, progress: Progress, *, allows_loss: bool
) -> int:
    folder = Folder(output)
    progress("checking the design")
    opened = _chosen_design(run, target, path, name)
    _require_writable_size(opened)
    with run.on_all_cores():
        report = report_on(opened, replace(run.options, finds_root_causes=True))
    if report.verdict.status is not Status.PROVED:
        write(render_report(report, run.arguments, _STYLE).text)
        write(f"Nothing was written, because `--to {target.name}` needs a proved design.\n")
        return exit_codes.FINDINGS

    progress("planning the files")
    require_own_folder(folder, target.name, opened.topologies[0], run.options)
    design = design_of(opened.topologies[0], report.verdict.settings)
    try:
        rendering = target.rendering_of(design, folder, run.options, allows_loss)
    except Refused as refused:
        write(refusal_text(design.loaded, refused.refusals))
        return exit_codes.FINDINGS
    except Edited as edited:
        raise conflict_error(edited.conflicts, folder, edited.printout) from None
    if text := refused_changes_text(design.loaded, rendering.changes, allows_loss=allows_loss):
        write(text)
        return exit_codes.FINDINGS

    progress("checking the files")
    unedited, future = rendering.unedited, rendering.future
    check = partial(
        check_files,
        design.loaded,
        output,
        progress=progress,
        max_file_mb=run.arguments.max_file_mb,
        target=target.name,
        design_settings=report.proof.settings,
    )
    confirmation = check(future)
    if confirmation.has_failed:
        without_owner = confirmation if future == unedited else check(unedited)
        of_quorums = rendering.printout.quorum_refusals
        if refusals := [refusal for cluster, refusal in of_quorums.items() if without_owner.has_lost_quorum(cluster)]:
            write(refusal_text(design.loaded, refusals))
            return exit_codes.FINDINGS
        if without_owner.has_failed:
            raise own_fault(without_owner)
        write(confirmation.with_real_paths(render_report(confirmation.report, run.arguments, _STYLE).text))
        if (line := blamed_line(unedited, future, confirmation, check)) is not None:
            write(blame_text(folder.located(line.path), future[line.path], line.position))
        write(broken_by_owner(output))
        return exit_codes.FINDINGS

    progress("writing the files")
    account = target.write(design, folder, rendering)
    written = Written(design, rendering.printout, rendering.update, output, account)
    write(summary(written, report, confirmation))
    return exit_codes.OK


def _chosen_design(run: Run, target: Target, path: str, name: str | None) -> Opened:
    """Return the only design among the inputs, or the one called `name`. Broker files are no candidates."""
    if failures := [failure for failure in run.inputs.failures if not discover.is_nothing_found(failure)]:
        raise UsageError(*failures)
    files = [file for file in run.inputs.files if run.inputs.kinds.get(file) == TOPOLOGY]
    units = []
    for file in files:
        try:
            units.append(opening.open_alone(file, run.options))
        except OSError as error:
            raise UsageError(phrase("input-failed", file=file, why=reason(error))) from error
    units = without_included(units)
    designs: list[LoadedTopology] = []
    for opened in units:
        designs += (loaded for loaded in opened.topologies if _is_design(loaded, target))
    if designs:
        loaded = topologies.choose(designs, name, path)
        return Opened(loaded.source, [loaded])
    # A mistake may have hidden the product, so show its finding.
    for opened in units:
        if opened.source.problems or _has_error(opened.topologies):
            return opened
    products = joined([f"`{product}`" for product in target.products], "or")
    raise UsageError(f"{path}: --to {target.name} needs a topology file whose `routing.product` is {products}")


def _is_design(loaded: LoadedTopology, target: Target) -> bool:
    topology = loaded.topology
    return topology is not None and topology.product in target.products and bool(topology.brokers)


def _has_error(candidates: Sequence[LoadedTopology]) -> bool:
    problems = [problem for loaded in candidates for problem in loaded.problems]
    return any(problem.code == "MOM102" and problem.severity is not Severity.WARNING for problem in problems)


def _require_writable_size(opened: Opened) -> None:
    for loaded in opened.topologies:
        if loaded.topology is None:
            continue
        members = loaded.origins.members
        servers = len(loaded.topology.brokers) - len(members) + sum(map(len, members.values()))
        if servers > opening.MAX_SERVERS:
            raise opening.too_large(loaded.source.file, f"{opening.MAX_SERVERS:,} servers")
        if len(loaded.topology.topics) > opening.MAX_TOPICS:
            raise opening.too_large(loaded.source.file, f"{opening.MAX_TOPICS:,} topics")


class Written(NamedTuple):
    """A printout that is now in `folder`."""

    design: Design
    printout: Printout
    update: Update
    folder: str
    account: Account


def summary(written: Written, report: Report, confirmation: Confirmation) -> str:
    """Return the output of a successful run. `report` concerns the design, and `confirmation` its files."""
    account = written.account
    of_clients = _client_settings(report, written.printout)
    of_design = shown_verdict(report)
    lists = [
        TitledList("Not checked", tuple(Item(text) for text in _unchecked_parts(confirmation))),
        *(titled for titled in of_design.lists if titled.title == EXEMPT),
        TitledList("Your clients must set", tuple(setting_items(of_clients, Names(report, is_full=False))[0])),
        *(titled for titled in of_design.lists if titled.title in (ASSUMED, NOT_COVERED)),
    ]
    width = columns() or PAGE_WIDTH
    claims = text_lines(WordedVerdict("", of_design.outcome, (), of_design.entries, of_design.details), width)
    lines = [*account.warnings, *_changes(written, confirmation), *account.sentences]
    worded = WordedVerdict("", "", lists=tuple(titled for titled in lists if titled.items))
    _, *list_lines = text_lines(worded.cleaned(_shown), width)
    file = shell_word(written.design.loaded.source.file)
    if general := general_line(of_design, f"momlint check --verbose {file}"):
        list_lines.append(_shown(general))
    command = [printable(f"  {account.command}")] if account.command else []
    return _text([*claims, *map(_shown, lines), *command, *list_lines])


def _client_settings(report: Report, printout: Printout) -> Sequence[Setting]:
    """Return what the clients must set, with the names that the folder keeps."""
    replaced = {setting.name for setting in printout.client_settings}
    listed_ones = (setting for setting in report.verdict.settings if setting.where.kind in _CLIENTS)
    return merged_settings([*(each for each in listed_ones if each.name not in replaced), *printout.client_settings])


def _changes(written: Written, confirmation: Confirmation) -> Iterator[str]:
    """Yield what the run has done to the folder."""
    update, files = written.update, counted(written.account.files, "file")
    checked = ", and checked them against the design" if confirmation.is_proved else ""
    yield f"Wrote {files} for {written.printout.summary} to `{written.folder}`{checked}."
    if update.removed:
        yield f"Removed {listed([*update.removed])}, which the design no longer needs."
    if update.kept:
        yield f"Kept your edits in {listed(update.kept)}. The check included them."
    if update.abandoned:
        yield f"Kept your edits in {listed(update.abandoned)}, which the design no longer needs."


def _unchecked_parts(confirmation: Confirmation) -> list[str]:
    """Describe each part of the files that keeps their check from a proof."""
    if confirmation.is_proved:
        return []
    report = confirmation.report
    serious = [finding for finding in report.findings if finding.severity is not Severity.NOTE]
    lines = _located_messages([with_stated_columns(finding, report) for finding in serious or report.findings])
    return [*map(confirmation.with_real_paths, lines or [shown_verdict(report).outcome])]


def _located_messages(findings: Sequence[Finding]) -> list[str]:
    lines = [f"{place(finding)}: {finding.code} {finding.message}" for finding in findings[:_SHOWN]]
    if len(findings) > _SHOWN:
        lines.append(f"and {len(findings) - _SHOWN:,} more")
    return lines


def own_fault(confirmation: Confirmation) -> UsageError:
    """Return the error for files that do not implement their design."""
    report = confirmation.report
    errors = [finding for finding in report.findings if finding.severity is Severity.ERROR]
    lines = (*report.failures, *_located_messages(errors or report.findings))
    return UsageError(
        "nothing was written, because the files failed their check against the design",
        *(f"  {confirmation.with_real_paths(line)}" for line in lines),
        "this is a fault in momlint, and not in your design; please report it with the topology file",
    )


def blame_text(file: str, content: bytes, index: int) -> str:
    """Return the error at the owner's line that breaks a promise."""
    lines = content.decode(errors="replace").split("\n")
    start = Position(index + 1, len(lines[index]) - len(lines[index].lstrip()) + 1)
    span = Span(start, Position(index + 1, len(lines[index].rstrip()) + 1))
    advice = "remove it, or change the design so that it allows this setting"
    return _text(["", *_error_block(file, lines, span, "this setting breaks a promise of the design", advice), ""])


def broken_by_owner(folder: str) -> str:
    """Return the line that follows the report about a folder whose own settings break a promise."""
    return _text([_shown(f"Nothing was written. The design is proved, but your settings in `{folder}` break it.")])


def conflict_error(conflicts: Conflicts, folder: Folder, printout: Printout) -> UsageError:
    """Return the error for a run that would lose an edit, or a file that momlint did not write."""
    paths = [folder.located(path) for path in (*conflicts.edited, *conflicts.foreign)]
    lines = [f"nothing was written, because that would replace {listed(paths)}"]
    for path, present in islice(conflicts.edited.items(), _SHOWN):
        digests = {folder.list.files[path], folder.list.earlier_files.get(path, "")}
        edits = find_edits(present, printout.files[path].encode(), digests)
        what = "your edits in" if edits.are_exact else "your edits and the changes of the design in"
        lines += (f"{what} {folder.located(path)}:", *_edited_lines(present, edits))
        target = printout.settings_file_for(path)
        # A list of format 1 has no plan, so the run needs the original file.
        step = "undo these edits" if folder.list.is_format_1 else f"remove {folder.located(path)}"
        lines.append(f"move your settings to {folder.located(target)}, {step}, and run again")
    if conflicts.foreign:
        rule = "momlint replaces only its own files, and follows no symbolic link"
        lines.append(f"{rule}; write to another folder with `-o`, and compare the two")
    return UsageError(*lines)


def _edited_lines(present: bytes, edits: Edits) -> list[str]:
    """Return the lines that the owner has added, with their numbers, and those that the owner has removed."""
    masked = mask_lines([line.decode(errors="replace") for line in present.splitlines()])
    rows: list[str] = []
    for change in edits.changes:
        indices = range(change.start, change.start + len(change.edited))
        rows += (f"{index + 1:>6} + {shortened_line(masked, index + 1)}" for index in indices)
        rows += (f"{'':>6} - {line.decode().rstrip()}" for line in change.written)
    shown = [_shown(row)[:WIDTH] for row in rows[:_SHOWN_LINES]]
    return [*shown, f"  and {len(rows) - _SHOWN_LINES:,} more"] if len(rows) > _SHOWN_LINES else shown


def refusal_text(loaded: LoadedTopology, refusals: Sequence[Refusal]) -> str:
    """Return a block for each refused key. An entry that stands for many brokers or links gets one."""
    by_key: dict[object, Refusal] = {}
    for refusal in refusals:
        by_key.setdefault(loaded.locate_entry(refusal.place)[:2], refusal)
    ending = f"{counted(len(by_key), 'key')} cannot be written"
    return _refusal_blocks(loaded, [*by_key.values()][:_SHOWN], ending)


def refused_changes_text(loaded: LoadedTopology, changes: Sequence[Change], *, allows_loss: bool) -> str:
    """Return the blocks of the changes that stop a run, or nothing. Losses come once no change is refused."""
    refused = with_effect(changes, Effect.REFUSED)
    if refused:
        refusals = [Refusal(change.place, change.outcome.reason, change.outcome.advice) for change in refused]
        ending = f"running brokers cannot follow {counted(len(refused), 'change')}"
        return _refusal_blocks(loaded, refusals[:_SHOWN], ending)
    losses = with_effect(changes, Effect.LOSS)
    if allows_loss or not losses:
        return ""
    advice = "undo this change, or wait until those messages are no longer needed, and add `--allow-loss`"
    refusals = [Refusal(change.place, change.outcome.reason, change.outcome.advice or advice) for change in losses]
    # The option accepts every loss, so none may be hidden.
    others = [f"error: {_shown(refusal.reason)}" for refusal in refusals[_SHOWN:]]
    ending = f"{counted(len(losses), 'change')} can discard messages"
    return _refusal_blocks(loaded, refusals[:_SHOWN], ending, others)


def _refusal_blocks(
    loaded: LoadedTopology, refusals: Sequence[Refusal], ending: str, others: Sequence[str] = ()
) -> str:
    lines: list[str] = []
    for refusal in refusals:
        lines += (*_refusal_block(loaded, refusal), "")
    return _text([*lines, *others, f"Nothing was written. The design is proved, but {ending}."])


def _refusal_block(loaded: LoadedTopology, refusal: Refusal) -> Iterator[str]:
    file, span, _ = loaded.locate(refusal.place)
    source_lines = next((source.lines for source in loaded.sources if source.file == file), ())
    return _error_block(file, source_lines, span, refusal.reason, refusal.advice)


def _error_block(file: str, source_lines: Sequence[str], span: Span, reason: str, advice: str) -> Iterator[str]:
    masked = mask_lines(source_lines)
    rows = snippet.rows(masked, span, (columns() or WIDTH) - 10)
    margin = " " * len(str(span.end.line))
    yield f"error: {_shown(reason)}"
    yield f"{margin}--> {location(file, before_masks(masked, span))}"
    for row in rows:
        yield f"{row.number:>{len(margin)}} | {row.text}"
        if row.mark is not None:
            yield f"{margin} | {row.mark}"
    if advice:
        yield f"{margin} = help: {_shown(advice)}"


def _shown(text: str) -> str:
    return printable(mask(text))


def _text(lines: Iterable[str]) -> str:
    return "".join(f"{line}\n" for line in lines)
