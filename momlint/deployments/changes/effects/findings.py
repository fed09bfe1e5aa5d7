"""Reports changes as problems, at the edited line and with the old one, unless ``changes.discard`` accepts them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any

from momlint.base.old_files import old_name
from momlint.base.phrasing import phrase
from momlint.deployments.changes.effects.addresses import steps_of
from momlint.deployments.changes.effects.mentions import Mention
from momlint.deployments.changes.effects.records import (
    Change,
    ChangeEffect,
    FieldValue,
    NamedObject,
    Persistence,
    RevisionSpan,
)
from momlint.deployments.changes.effects.table import kinds
from momlint.deployments.changes.effects.wording import describe, remedy
from momlint.findings import Problem, Related, Severity
from momlint.findings.masking.harmless import SECRET_FIELD

__all__ = ["CODES", "LOSSES", "count_judged", "describe", "locate", "needs_uses", "not_compared", "problems_of"]

CODES = {
    ChangeEffect.RECREATED: "MOM841",
    ChangeEffect.REFUSED: "MOM842",
    ChangeEffect.UNSUPPORTED: "MOM842",
    ChangeEffect.REPLACED: "MOM843",
    ChangeEffect.CASCADED: "MOM843",
    ChangeEffect.PRUNED: "MOM843",
    ChangeEffect.REMOVED: "MOM844",
    ChangeEffect.IGNORED: "MOM845",
    ChangeEffect.LEFT_BEHIND: "MOM846",
    ChangeEffect.TRIMMED: "MOM847",
    ChangeEffect.APPLIED: "MOM847",
    ChangeEffect.UNCHECKED: "MOM848",
}
#: The effects whose help offers ``changes.discard``, and all those that it accepts.
LOSSES = tuple(effect for effect in ChangeEffect if effect.is_loss or effect is ChangeEffect.TRIMMED)
_DISCARDABLE = (*LOSSES, ChangeEffect.APPLIED, ChangeEffect.CASCADED)


def needs_uses(changes: Sequence[Change]) -> bool:
    """Return whether the severity of a change depends on the names that clients and requirements use."""
    return any(change.effect is ChangeEffect.REMOVED for change in changes)


def problems_of(
    changes: Sequence[Change], added: Sequence[Mention], uses: Sequence[Mention], advice: Callable[[Change], str]
) -> list[Problem]:
    """Return a problem for each change that is not accepted, and for each `added` ``discard`` entry without a change.

    `advice` returns the instruction that accepts a loss.
    """
    changes = [*_reported(changes)]
    used = {entry.at for entry in added if any(map(entry.is_about, changes))}
    problems = [_unused(entry) for entry in added if entry.at not in used]
    for change in changes:
        problem = _problem(change)
        use = next((use for use in uses if use.is_about(change)), None)
        if change.effect is ChangeEffect.REMOVED and use and not kinds()[change.old.kind].is_broker:
            problem = _still_used(problem, use)
        elif change.effect in _DISCARDABLE and any(entry.is_about(change) for entry in added):
            continue
        elif change.effect in LOSSES:
            problem = replace(problem, help=f"{problem.help}; {advice(change)}")
        problems.append(problem)
    # The environments of one root module often have the same change.
    return [*{(problem.file, problem.span, problem.message): problem for problem in problems}.values()]


def _reported(changes: Iterable[Change]) -> Iterator[Change]:
    """Yield the changes that have a finding. Each unknown value has its own, and objects share other notes."""
    unlisted: dict[Hashable, list[Change]] = defaultdict(list)
    for change in changes:
        if change.effect is ChangeEffect.UNCHECKED and change.edits:
            unknown = [edit for edit in change.edits if edit.needs_value]
            maps = tuple(f"{edit.field}." for edit in unknown)
            yield from (replace(change, edits=(edit,)) for edit in unknown if not edit.field.startswith(maps))
            if others := tuple(edit for edit in change.edits if not edit.needs_value):
                rest = replace(change, edits=others)
                unlisted[locate(rest), *(edit.field for edit in others)].append(rest)
        elif change.effect is not ChangeEffect.HARMLESS:
            yield change
    for alike in unlisted.values():
        sharers = {NamedObject(kinds()[change.old.kind].noun, change.old.shown_name) for change in alike}
        yield replace(alike[0], sharers=tuple(sorted(sharers)))


def count_judged(changes: Iterable[Change]) -> int:
    """Count the edits whose effect is known. One that several environments share counts once, if all can judge it."""
    judged: set[Hashable] = set()
    unchecked: set[Hashable] = set()
    for change in changes:
        edits = unchecked if change.effect is ChangeEffect.UNCHECKED else judged
        # One edited value may change several fields, as the name of a StatefulSet does.
        places = [_edited(edit.new, edit.old) or edit.field for edit in change.edits] or [""]
        edits.update((change.old.at, change.old.shown_name, place) for place in places)
    return len(judged - unchecked)


def not_compared(noun: str, name: str, at: RevisionSpan, advice: str) -> Problem:
    """Return the note that names an edited input which the comparison cannot read, such as a submodule."""
    message = phrase("change-not-compared", subject=phrase("change-subject", noun=noun, name=name))
    data = {"effect": ChangeEffect.UNCHECKED.value, "name": name, "address": name}
    return Problem(CODES[ChangeEffect.UNCHECKED], at.span, message, advice, file=at.file, data=data)


def locate(change: Change) -> RevisionSpan:
    """Return the edited text. It is in the base if the object is no longer declared."""
    before, after = _locations(change)
    return after or before


def _locations(change: Change) -> tuple[RevisionSpan, RevisionSpan | None]:
    """Return the edited text in the base and in the new revision."""
    old, new = change.old, change.new
    if new is None:
        return old.called_at or old.at, None
    if change.edits:
        edit = change.edits[0]
        if change.effect is ChangeEffect.UNCHECKED and not edit.needs_value and SECRET_FIELD.search(edit.field):
            return old.at, new.at  # The text that supplies a secret may not look like one, and so escape masking.
        return _edited(edit.old, edit.new) or old.at, _edited(edit.new, edit.old) or new.at
    if change.is_between_scopes or steps_of(old.address)[:1] != steps_of(new.address)[:1]:
        return old.called_at or old.at, new.called_at or new.at
    return old.at, new.at


def _edited(value: FieldValue, other: FieldValue) -> RevisionSpan | None:
    """Return the last supplier of a value that the other revision lacks, or else the field itself."""
    shared = {supplier.digest for supplier in other.via}
    return next((supplier.at for supplier in reversed(value.via) if supplier.digest not in shared), value.at)


def _problem(change: Change) -> Problem:
    before, after = _locations(change)
    file, span = after or (old_name(before.file), before.span)
    data: dict[str, Any] = {"effect": change.effect.value, "name": change.old.shown_name, "address": change.old.address}
    if change.effect is ChangeEffect.UNCHECKED and change.edits and not change.edits[0].needs_value:
        data["fields"] = tuple(edit.field for edit in change.edits)
    return Problem(
        code=CODES[change.effect],
        span=span,
        message=describe(change),
        help=remedy(change),
        related=(Related(old_name(before.file), before.span, "before the change"),) if after else (),
        file=file,
        data=data,
        severity=_severity(change),
    )


def _severity(change: Change) -> Severity | None:
    """Return the severity, or None for that of the rule."""
    is_idle = change.effect is ChangeEffect.LEFT_BEHIND and not kinds()[change.old.kind].is_route
    is_possible = change.effect is ChangeEffect.CASCADED and not change.dependants
    if is_idle or is_possible or change.effect is ChangeEffect.APPLIED or change.persistence is not Persistence.KEPT:
        return Severity.NOTE
    if change.effect is ChangeEffect.PRUNED and kinds()[change.old.kind].is_created_once:
        return Severity.WARNING
    return Severity.WARNING if change.effect in (ChangeEffect.UNSUPPORTED, ChangeEffect.CASCADED) else None


def _still_used(problem: Problem, use: Mention) -> Problem:
    return replace(
        problem,
        message=phrase("change-still-used", effect=problem.message, user=use.user),
        help=f"remove that use first; {problem.help}",
        related=(Related(*use.at, "still named here"),),
    )


def _unused(entry: Mention) -> Problem:
    message = phrase("unused-discard", name=entry.name)
    return Problem("MOM109", entry.at.span, message, "correct the name, or remove the entry", file=entry.at.file)
