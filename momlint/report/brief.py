"""Group the notes of each rule into one compact block, so that many notes do not hide an error."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import islice
from typing import TYPE_CHECKING

from momlint.base.escaping import printable
from momlint.base.phrasing import counted
from momlint.findings import Severity
from momlint.report.wording import place, shown_path

if TYPE_CHECKING:
    from momlint.findings import Finding

#: The maximum number of lines per rule. `--notes full` shows every note.
LINES = 12
#: If a block covers more files than this, each file gets one line.
FEW_FILES = 3


def gathered(findings: Sequence[Finding]) -> tuple[list[Finding], list[list[Finding]]]:
    """Split `findings` into those shown individually and blocks of two or more notes with the same code."""
    by_code: dict[str, list[Finding]] = {}
    for finding in findings:
        if finding.severity is Severity.NOTE:
            by_code.setdefault(finding.code, []).append(finding)
    blocks = [by_code[code] for code in sorted(by_code) if len(by_code[code]) > 1]
    gone = {id(finding) for block in blocks for finding in block}
    return [finding for finding in findings if id(finding) not in gone], blocks


def weight(finding: Finding) -> int:
    """Return the number of publisher-subscriber pairs that `finding` affects."""
    return finding.affected.pairs if finding.affected is not None else 0


def lines(block: Sequence[Finding], width: int) -> Iterator[str]:
    """Yield up to `LINES` lines for a block of notes, followed by the number of notes omitted.

    Notes are grouped by file, with the largest impact first. Notes about a named link or broker share lines of `width`
    columns. Every other note has its own line.
    """
    by_file: dict[str, list[Finding]] = {}
    for finding in sorted(block, key=weight, reverse=True):
        by_file.setdefault(finding.file, []).append(finding)
    listed = shown = 0
    for_each = LINES // len(by_file) if len(by_file) <= FEW_FILES else 1
    for file, findings in by_file.items():
        head = f"{shown_path(file)}: " if len(by_file) > 1 and "element" in findings[0].data else ""
        for line, number in islice(_packed(head, findings, width), for_each):
            if shown == LINES:
                break
            yield line
            shown += 1
            listed += number
    if listed < len(block):
        yield f"and {counted(len(block) - listed, 'more', 'more')}"


def _packed(head: str, findings: Sequence[Finding], width: int) -> Iterator[tuple[str, int]]:
    """Pack notes into lines, and yield each line with the number of notes in it."""
    line, number = head, 0
    for finding in findings:
        element = _element(finding)
        if number and (len(line) + 2 + len(element) > width or "element" not in finding.data):
            yield line, number
            line, number = " " * 2 if head else "", 0
        line += (", " if number else "") + element
        number += 1
    if number:
        yield line, number


def _element(finding: Finding) -> str:
    if "element" not in finding.data:
        pairs = f" ({counted(weight(finding), 'pair')})" if weight(finding) else ""
        # A note about incomplete input is of little use without the advice on how to supply it.
        advice = f"; {finding.help}" if finding.code == "MOM816" else ""
        return printable(f"{place(finding)}: {finding.message}{pairs}{advice}")
    name = printable(f"{finding.data['kind']} `{finding.data['element']}`")
    return f"{name} (line {finding.span.start.line}, {counted(weight(finding), 'pair')})"
