"""Words the root cause that a trial of a change has shown."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from momlint.base.phrasing import counted
from momlint.comparison.causes.quoting import MAX_OTHERS, Quoter
from momlint.comparison.causes.search import Explanation, Remedy
from momlint.findings import Finding, Related, plainest_first
from momlint.findings.meaning import FindingRole
from momlint.findings.root_causes import RootCause
from momlint.revisions.hunks import Hunk


def cause_of(
    explanation: Explanation, quoter: Quoter, required: Collection[tuple[str, int]], *, is_deployment: bool
) -> RootCause:
    """Return the root cause of an explanation's findings. `required` has the lines that state what must hold."""
    remedy, (hunk, *others) = explanation.remedy, explanation.hunks
    lead = plainest_first(sorted(explanation.findings, key=lambda finding: finding.sort_key))[0]
    outcome = "every requirement then holds" if explanation.outcome.holds else "that adds no other finding"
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
    missed = tuple(quoter.place(line, "this line has the old value") for line in explanation.missed[:MAX_OTHERS])
    if missed:
        advice += f"; or make the same change in {counted(len(explanation.missed), 'other line')}"
    elif lead.help and (lead.meaning.role is not FindingRole.FAULT or (is_deployment and _is_within(lead, hunk))):
        advice += f"; or {lead.help}"
    return RootCause(quoter.place(hunk, "the change causes this"), advice, suspects=(*missed, *own_place))


def _incomplete_rename(
    explanation: Explanation, quoter: Quoter, outcome: str, own_place: Sequence[Related]
) -> RootCause:
    assert explanation.rename is not None
    hunk, *others = explanation.hunks
    old, new, (renamed, *_) = explanation.rename
    is_quotable = quoter.words(hunk) and quoter.words(renamed)
    instruction = f"change `{old}` to `{new}`" if is_quotable else "make the same change here"
    if others:
        instruction += f", and likewise in {counted(len(others), 'other line')}"
    places = [quoter.place(other, "the change misses this line too") for other in others[:MAX_OTHERS]]
    places.append(quoter.place(renamed, "renamed here"))
    line = quoter.place(hunk, "the change misses this line")
    return RootCause(line, f"{instruction}; {outcome}", suspects=(*places, *own_place))


def _is_within(finding: Finding, hunk: Hunk) -> bool:
    return finding.file == hunk.file and finding.span.start.line - 1 in hunk.lines
