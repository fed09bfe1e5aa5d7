"""Words what ``momlint render --to compose`` has written, or why it has written nothing."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from momlint.analysers.bridged.plan.design import Design, Refusal
from momlint.base.errors import UsageError
from momlint.base.escaping import printable
from momlint.base.phrasing import counted, listed
from momlint.cli.console import columns
from momlint.findings import Finding, Report, Severity
from momlint.findings.masking import mask, mask_lines
from momlint.findings.verdict import Status
from momlint.model.topology.load import LoadedTopology
from momlint.report import snippet
from momlint.report.entries import Names
from momlint.report.settings import setting_items
from momlint.report.text import WIDTH
from momlint.report.worded import PAGE_WIDTH, Item, TitledList, WordedVerdict, text_lines
from momlint.report.wording import place, shown_path, shown_verdict
from momlint.source.quoting import masked_yaml_name
from momlint.source.readers import read_any
from momlint.tools.compose.folder import Update
from momlint.tools.compose.project import Project

#: The most refusals or findings that are shown.
_SHOWN: Final = 5
_CLIENTS: Final = ("producer", "consumer")


class Written(NamedTuple):
    """A project that is now in `folder`. With `has_stale_volumes`, its topics, queues or streams have changed."""

    design: Design
    project: Project
    folder: str
    update: Update
    has_stale_volumes: bool


def summary(written: Written, report: Report, confirmation: Report) -> str:
    """Return the output of a successful run. `report` concerns the design, and `confirmation` its files."""
    of_clients = [setting for setting in report.verdict.settings if setting.where.kind in _CLIENTS]
    lists = [
        TitledList("Not checked", tuple(Item(text) for text in _unchecked_parts(confirmation))),
        TitledList("Your clients must set", tuple(setting_items(of_clients, Names(report, is_full=False))[0])),
    ]
    lines = [shown_verdict(report).outcome, *_sentences(written, confirmation)]
    worded = WordedVerdict("", "", lists=tuple(titled for titled in lists if titled.items))
    _, *list_lines = text_lines(worded.cleaned(_shown), columns() or PAGE_WIDTH)
    return _text([*map(_shown, lines), *list_lines])


def _sentences(written: Written, confirmation: Report) -> Iterator[str]:
    project, update, folder = written.project, written.update, written.folder
    checked = ", and checked them against the design" if confirmation.verdict.status is Status.PROVED else ""
    yield f"Wrote {counted(len(project.files), 'file')} for {project.summary} to `{folder}`{checked}."
    if update.removed:
        yield f"Removed {listed([*update.removed])}, which the design no longer needs."
    if update.kept:
        yield f"Kept your edits in {listed(update.kept)}. This check did not include them."
    if update.abandoned:
        yield f"Kept your edits in {listed(update.abandoned)}, which the design no longer needs."
    yield from project.notes
    if project.clients:
        yield f"Start the brokers with `docker compose up --detach --wait --remove-orphans` in `{folder}`."
        yield f"Clients log in with the certificates in `{folder}/secrets`, which Git ignores. To try one, run there:"
        yield f"  {project.publish_command}"
    else:
        yield f"The brokers have no TLS and only placeholder logins. Start them with `docker compose up` in `{folder}`."
    if written.has_stale_volumes:
        yield "The topics, queues or streams have changed, and existing volumes keep the old ones."
    loaded = written.design.loaded
    if not _names_deployment(loaded):
        file = loaded.source.file
        relative = os.path.relpath(folder, os.path.dirname(file) or os.curdir).replace(os.sep, "/")
        yield f"To check later edits, add `deployment: {masked_yaml_name(relative)}` and `design: true` to {file}."


def _names_deployment(loaded: LoadedTopology) -> bool:
    """Return whether the design has both keys on disk. The `loaded` one was opened without them."""
    file = loaded.source.file
    documents = read_any(loaded.access.instead({}).read(file), file).documents
    position = loaded.documents[0][1].index
    written = [document for document in documents if document.index == position]
    return any(document.find(("deployment",)) and document.find(("design",)) for document in written)


def _unchecked_parts(confirmation: Report) -> list[str]:
    """Describe each part of the files that keeps their check from a proof."""
    if confirmation.verdict.status is Status.PROVED:
        return []
    serious = [finding for finding in confirmation.findings if finding.severity is not Severity.NOTE]
    return _located_messages(serious or confirmation.findings) or [shown_verdict(confirmation).outcome]


def _located_messages(findings: Sequence[Finding]) -> list[str]:
    lines = [f"{place(finding)}: {finding.code} {finding.message}" for finding in findings[:_SHOWN]]
    if len(findings) > _SHOWN:
        lines.append(f"and {len(findings) - _SHOWN:,} more")
    return lines


def own_fault(confirmation: Report) -> UsageError:
    """Return the error for files that do not implement their design."""
    errors = [finding for finding in confirmation.findings if finding.severity is Severity.ERROR]
    return UsageError(
        "nothing was written, because the files failed their check against the design",
        *(f"  {line}" for line in (*confirmation.failures, *_located_messages(errors or confirmation.findings))),
        "this is a fault in momlint, and not in your design; please report it with the topology file",
    )


def not_proved() -> str:
    """Return the line that follows the report about a design without a proof."""
    return "Nothing was written, because `--to compose` needs a proved design.\n"


def refusal_text(loaded: LoadedTopology, refusals: Sequence[Refusal]) -> str:
    """Return a block for each refused key. An entry that stands for many brokers or links gets one."""
    by_key: dict[object, Refusal] = {}
    for refusal in refusals:
        by_key.setdefault(loaded.locate_entry(refusal.place)[:2], refusal)
    lines: list[str] = []
    for refusal in [*by_key.values()][:_SHOWN]:
        lines += (*_refusal_block(loaded, refusal), "")
    lines.append(f"Nothing was written. The design is proved, but {counted(len(by_key), 'key')} cannot be written.")
    return _text(lines)


def _refusal_block(loaded: LoadedTopology, refusal: Refusal) -> Iterator[str]:
    file, span, _ = loaded.locate(refusal.place)
    source_lines = next((source.lines for source in loaded.sources if source.file == file), ())
    rows = snippet.rows(mask_lines(source_lines), span, (columns() or WIDTH) - 10)
    margin = " " * len(str(span.end.line))
    yield f"error: {_shown(refusal.reason)}"
    yield f"{margin}--> {shown_path(file)}:{span.start.line}:{span.start.column}"
    for row in rows:
        yield f"{row.number:>{len(margin)}} | {row.text}"
        if row.mark is not None:
            yield f"{margin} | {row.mark}"
    if refusal.advice:
        yield f"{margin} = help: {_shown(refusal.advice)}"


def _shown(text: str) -> str:
    return printable(mask(text))


def _text(lines: Iterable[str]) -> str:
    return "".join(f"{line}\n" for line in lines)
