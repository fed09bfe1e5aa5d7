"""Words the root cause that a trial of a change has shown."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Final

from momlint.base.phrasing import counted
from momlint.comparison.causes.search import Explanation, Remedy
from momlint.comparison.revisions.hunks import Hunk, WordEdit, word_edits
from momlint.findings import Finding, Position, Related, Span, plainest_first
from momlint.findings.meaning import FindingRole
from momlint.findings.root_causes import RootCause

#: A cause locates this many further lines.
_MAX_OTHERS: Final = 3
#: An instruction quotes at most this many characters of each version.
_MAX_QUOTED: Final = 60


class Quoter:
    """Locates hunks, and quotes their text unless it may be secret.

    `lines` has the files as they are, and `masked` as the report shows them. `secret_hunks` may put a secret back.
    """

    def __init__(
        self, lines: dict[str, Sequence[str]], masked: dict[str, Sequence[str]], secret_hunks: Collection[Hunk]
    ) -> None:
        self._lines, self._masked, self._secret_hunks = lines, masked, secret_hunks

    def span(self, hunk: Hunk) -> Span:
        """Return the words that a hunk replaces, or else its first line that is not empty."""
        lines = self._lines[hunk.file]
        if hunk.is_one_line and (edit := self._edit(hunk)).start < edit.end:
            return Span(Position(hunk.lines.start + 1, edit.start + 1), Position(hunk.lines.start + 1, edit.end + 1))
        number = next((number for number in hunk.lines if lines[number].strip()), min(hunk.lines.start, len(lines) - 1))
        line = lines[number] if lines else ""
        indent = len(line) - len(line.lstrip())
        return Span(Position(max(number + 1, 1), indent + 1), Position(max(number + 1, 1), len(line) + 1))

    def place(self, hunk: Hunk, label: str) -> Related:
        """Return the location of a hunk with a label."""
        return Related(hunk.file, self.span(hunk), label)

    def words(self, hunk: Hunk) -> tuple[str, str] | None:
        """Return the words that a line has and those that a hunk puts there, unless they must not be quoted."""
        if not hunk.is_one_line or hunk in self._secret_hunks:
            return None
        edit, line = self._edit(hunk), self._lines[hunk.file][hunk.lines.start]
        written = line[edit.start : edit.end]
        if self._masked[hunk.file][hunk.lines.start][edit.start : edit.end] != written:
            return None
        is_one_cell = bool(written) and not any(sign in written + edit.former for sign in ",;\t")
        # The old text of a sheet may be in a column that no output shows.
        if hunk.file.lower().endswith((".csv", ".tsv", ".txt")) and not is_one_cell:
            return None
        if max(len(written), len(edit.former)) > _MAX_QUOTED or "`" in written + edit.former:
            return None
        return written.strip(", "), edit.former.strip(", ")

    def undoing(self, hunk: Hunk) -> str:
        """Return the instruction to undo a hunk."""
        if not hunk.lines:
            where = "before" if hunk.lines.start < len(self._lines[hunk.file]) else "after"
            return f"restore what the change removes {where} this line"
        lines = f"lines {hunk.lines.start + 1} to {hunk.lines.stop}"
        if not hunk.text:
            return f"remove what the change adds {'here' if len(hunk.lines) == 1 else f'in {lines}'}"
        written, former = self.words(hunk) or ("", "")
        if written and former:
            return f"change `{written}` back to `{former}`"
        if written or former:
            return f"restore `{former}`" if former else f"remove `{written}` again"
        return f"undo the change of {'this line' if len(hunk.lines) == 1 else lines}"

    def _edit(self, hunk: Hunk) -> WordEdit:
        """Return one edit that covers all those of a line."""
        line, former = self._lines[hunk.file][hunk.lines.start], hunk.text[0]
        edits = word_edits(former, line)
        start, end = edits[0].start, edits[-1].end
        return WordEdit(start, end, former[start : len(former) - (len(line) - end)])


def cause_of(
    explanation: Explanation, quoter: Quoter, required: Collection[tuple[str, int]], *, is_deployment: bool
) -> RootCause:
    """Return the root cause of an explanation's findings. `required` has the lines that state what must hold."""
    remedy, (hunk, *others) = explanation.remedy, explanation.hunks
    lead = plainest_first(sorted(explanation.findings, key=lambda finding: finding.sort_key))[0]
    outcome = "every requirement then holds" if explanation.holds else "that adds no other finding"
    own_place = (Related(lead.file, lead.span, lead.label or "the finding is here"),) if is_deployment else ()
    is_required = any((hunk.file, number + 1) in required for number in hunk.lines)

    if remedy is Remedy.COMPLETE:
        return _incomplete_rename(explanation, quoter, outcome, own_place)
    if remedy is Remedy.UNDO_SEVERAL:
        return RootCause(None, suspects=tuple(quoter.place(part, "a part of the cause") for part in explanation.hunks))
    if remedy is Remedy.PROMISE_LESS and is_required:
        return RootCause(quoter.place(hunk, "the change requires this"), suspects=own_place)
    if remedy is Remedy.PROMISE_LESS:
        return RootCause(None, suspects=(quoter.place(hunk, "the change adds this"),))

    instruction = "move these lines back" if others else quoter.undoing(hunk)
    if is_required and hunk.lines and not explanation.rename:
        # A stricter requirement is seldom the mistake, so the finding's own advice comes first.
        advice = "; or ".join(filter(None, (lead.help, instruction)))
        return RootCause(quoter.place(hunk, "the change requires this"), advice, suspects=own_place)
    if is_deployment and not hunk.text and _is_within(lead, hunk):
        # Removing a new link or setting would defeat the change.
        return RootCause(Related(lead.file, lead.span, lead.label or "the change adds this"))
    advice = f"{instruction}; {outcome}"
    missed = tuple(quoter.place(line, "this line has the old value") for line in explanation.missed[:_MAX_OTHERS])
    if missed:
        advice += f"; or make the same change in {counted(len(explanation.missed), 'other line')}"
    elif lead.help and (lead.meaning.role is not FindingRole.FAULT or (is_deployment and _is_within(lead, hunk))):
        advice += f"; otherwise {lead.help}"
    return RootCause(quoter.place(hunk, "the change causes this"), advice, suspects=(*missed, *own_place))


def _incomplete_rename(
    explanation: Explanation, quoter: Quoter, outcome: str, own_place: Sequence[Related]
) -> RootCause:
    assert explanation.rename is not None
    hunk, *others = explanation.hunks
    words = quoter.words(hunk)
    instruction = f"change `{words[0]}` to `{words[1]}`" if words else "make the same change here"
    if others:
        instruction += f", and likewise in {counted(len(others), 'other line')}"
    places = [quoter.place(other, "the change misses this line too") for other in others[:_MAX_OTHERS]]
    places.append(quoter.place(explanation.rename.hunks[0], "renamed here"))
    line = quoter.place(hunk, "the change misses this line")
    return RootCause(line, f"{instruction}; {outcome}", suspects=(*places, *own_place))


def _is_within(finding: Finding, hunk: Hunk) -> bool:
    return finding.file == hunk.file and finding.span.start.line - 1 in hunk.lines
