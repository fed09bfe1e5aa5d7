"""Reports each change at the edited line and with the old one, unless ``changes.discard`` accepts it.

A problem describes the change, and the safe way to make it. ``check --base`` cannot compare the broker containers of
Terraform and CloudFormation, so `edited_containers` only names them.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any

from momlint.base.old_files import old_name
from momlint.base.phrasing import joined, listed, phrase
from momlint.base.shell_words import shell_word
from momlint.checking.base_revision import is_grouped, text_of
from momlint.deployments.changes.effects.discarding import Mention
from momlint.deployments.changes.effects.records import (
    Change,
    ChangeEffect,
    FieldEdit,
    FieldValue,
    ManagedObject,
    NamedObject,
    Persistence,
    RevisionSpan,
)
from momlint.deployments.changes.effects.table import DeployingTool, edits_by_effect, kinds
from momlint.deployments.changes.effects.terraform_addresses import steps_of, without_keys
from momlint.findings import Problem, Related, Severity
from momlint.findings.masking.harmless import SECRET_FIELD, is_harmless
from momlint.model.units import Deployment, Unit
from momlint.readers.formats.model import real_place
from momlint.readers.products.distributions import DISTRIBUTIONS
from momlint.source.workspace import Workspace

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

#: The data of a finding lists the other fields too.
_FIELDS_NAMED = 10
_CASCADE_REMEDIES = {
    DeployingTool.TERRAFORM: "undo this edit, or apply twice; `replace_triggered_by` on each dependant needs one apply",
    DeployingTool.KUBERNETES: "keep the old resource; the operator does not notice at once that the objects are gone",
}


def problems_of(
    changes: Sequence[Change], added: Sequence[Mention], uses: Sequence[Mention], advice: Callable[[Change], str]
) -> list[Problem]:
    """Return a problem for each change that is not accepted, and for each `added` ``discard`` entry without a change.

    `advice` returns the instruction that accepts a loss.
    """
    changes = [*_reported(changes)]
    used = {entry.at for entry in added if any(map(entry.is_about, changes))}
    problems = [_unused(entry) for entry in added if entry.at not in used]
    accepted = [change.effect in _DISCARDABLE and any(entry.is_about(change) for entry in added) for change in changes]
    open_changes = [change for change, is_accepted in zip(changes, accepted, strict=True) if not is_accepted]
    lost_parts = [change.old for change in open_changes if change.effect.is_loss and kinds()[change.old.kind].is_broker]
    for change, is_accepted in zip(changes, accepted, strict=True):
        if _follows_from(change, lost_parts):
            continue
        problem = _problem(change)
        use = next((use for use in uses if use.is_about(change)), None)
        if change.effect is ChangeEffect.REMOVED and use and not kinds()[change.old.kind].is_broker:
            problem = _still_used(problem, use)
        elif is_accepted:
            continue
        elif change.is_protected:
            unprotect = f"first apply `{kinds()[change.old.kind].protection} = false` in a change of its own"
            problem = replace(problem, help=f"{problem.help}; to delete it with its messages, {unprotect}")
        elif change.effect in LOSSES:
            problem = replace(problem, help=f"{problem.help}; {advice(change)}")
        problems.append(problem)
    # The environments of one root module often have the same change.
    return [*{(problem.file, problem.span, problem.message): problem for problem in problems}.values()]


def _follows_from(change: Change, lost_parts: Iterable[ManagedObject]) -> bool:
    """Return whether an edit of a cluster is unsupported because it loses a part, such as a pool of controllers."""
    if change.effect is not ChangeEffect.UNSUPPORTED:
        return False
    suppliers = {supplier.digest for edit in change.edits for supplier in edit.old.via}
    own_parts = (part for part in lost_parts if part.broker == change.old.name and part.may_run_with(change.old))
    return any(part.name in suppliers for part in own_parts)


def edited_containers(units: Iterable[Unit], edited: Collection[str], workspace: Workspace) -> Iterator[Problem]:
    """Yield each broker container that an edited Terraform file or CloudFormation template defines."""
    deployments = (unit for unit in units if isinstance(unit, Deployment) and not is_grouped(unit))
    # Reading a project again is slow, and most have no container.
    packages = [
        package
        for deployment in deployments
        for package in deployment.packages
        if any(file in edited and _has_image(file, workspace) for file in deployment.files)
    ]
    if not packages:
        return
    from momlint.readers.inputs.clients.reading import projects_again

    brokers = {}
    for project in projects_again(packages, workspace).values():
        for service in project.broker_services:
            stated = service.container.service
            at = RevisionSpan(*real_place(project, stated.file, stated.span))
            if at.file in edited and DISTRIBUTIONS.of_image(service.container.image) and not service.container.product:
                brokers[at] = stated.value
    for at, name in brokers.items():
        yield not_compared("file of the broker", name, at, "review what the deploying tool plans for its volumes")


def _has_image(file: str, workspace: Workspace) -> bool:
    text = text_of(file, workspace)
    return text is not None and "image" in text.text.lower()


def needs_uses(changes: Sequence[Change]) -> bool:
    """Return whether the severity of a change depends on the names that clients and requirements use."""
    return any(change.effect is ChangeEffect.REMOVED for change in changes)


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
    is_active = kinds()[change.old.kind].is_route or change.is_deletion_pending
    is_idle = change.effect is ChangeEffect.LEFT_BEHIND and not is_active
    is_possible = change.effect is ChangeEffect.CASCADED and not change.dependants
    if is_idle or is_possible or change.effect is ChangeEffect.APPLIED or change.persistence is not Persistence.KEPT:
        return Severity.NOTE
    if change.effect is ChangeEffect.PRUNED and kinds()[change.old.kind].is_created_once:
        return Severity.WARNING
    if any(edit.fails for edit in change.edits):
        return None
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


def describe(change: Change) -> str:
    """Return the sentence that states a change."""
    if change.is_deletion_pending:
        return _pending_deletion(change)
    effect = change.reason or _effect(change)
    if change.effect.is_loss and change.old.contents:
        effect = phrase("change-with-contents", effect=effect, stores=_listed(change.old.contents))
    if change.effect is ChangeEffect.UNCHECKED or change.persistence is Persistence.KEPT:
        return effect
    if change.persistence is Persistence.ROLLING:
        return phrase("change-if-rolling", effect=effect)
    return phrase("change-if-kept", effect=effect)


def _pending_deletion(change: Change) -> str:
    kind = kinds()[change.old.kind]
    subject = phrase("change-subject", noun=kind.noun, name=change.old.shown_name)
    if change.new is None:
        return phrase("change-deletion-pending", subject=subject)
    return phrase("change-still-managed", actor=kind.actor, subject=subject, address=change.old.address)


def _listed(objects: Iterable[NamedObject]) -> str:
    """List objects by their noun, as in "the queues `a` and `b`"."""
    names_of: dict[str, set[str]] = defaultdict(set)
    for noun, name in objects:
        names_of[noun].add(name)
    groups = []
    for noun, names in sorted(names_of.items()):
        plural = re.sub("y$", "ie", noun) + "s"
        groups.append(f"the {noun if len(names) == 1 else plural} {listed(sorted(names))}")
    return joined(groups)


def _effect(change: Change) -> str:
    kind = kinds()[change.old.kind]
    subject = phrase("change-subject", noun=kind.noun, name=change.old.shown_name)
    if change.effect is ChangeEffect.UNCHECKED:
        return _unchecked(change, subject)
    if change.effect.is_loss or change.effect is ChangeEffect.TRIMMED:
        return _loss(change, subject)
    cause = _cause(change)
    match change.effect:
        case ChangeEffect.REFUSED if change.is_prevented:
            return phrase("change-prevented", subject=subject, cause=cause)
        case ChangeEffect.REFUSED if change.is_protected:
            return phrase("change-protected", subject=subject, field=kind.protection, cause=cause)
        case ChangeEffect.REFUSED if kind.tool is DeployingTool.CLOUDFORMATION:
            return phrase("change-name-taken", subject=subject, cause=cause)
        case ChangeEffect.REFUSED:
            actor = next((edit.actor for edit in change.edits if edit.actor), kind.actor)
            return phrase("change-refused", actor=actor, subject=subject, cause=cause)
        case ChangeEffect.UNSUPPORTED:
            return phrase("change-unsupported", actor=change.edits[0].actor or kind.actor, subject=subject, cause=cause)
        case ChangeEffect.CASCADED if change.dependants:
            return phrase("change-cascaded", subject=subject, dependants=_listed(change.dependants), cause=cause)
        case ChangeEffect.CASCADED:
            return phrase("change-may-cascade", subject=subject, cause=cause)
        case ChangeEffect.IGNORED if change.old.kind.startswith("command."):
            return phrase("change-not-recreated", subject=subject, cause=cause)
        case ChangeEffect.IGNORED:
            return phrase("change-ignored", subject=subject, cause=cause)
        case ChangeEffect.LEFT_BEHIND if kind.tool is DeployingTool.CLOUDFORMATION:
            return phrase("change-retained", subject=subject, cause=cause)
        case ChangeEffect.LEFT_BEHIND:
            return phrase("change-left-behind", subject=subject)
    return phrase("change-applied", subject=subject, cause=cause)


def _loss(change: Change, subject: str) -> str:
    kind = kinds()[change.old.kind]
    match change.effect:
        case ChangeEffect.RECREATED:
            return phrase("change-recreated", subject=subject, cause=_cause(change))
        case ChangeEffect.REPLACED if kind.is_broker and kind.tool in (DeployingTool.KUBERNETES, DeployingTool.RUNTIME):
            return phrase("change-abandons-data", subject=subject, cause=_cause(change))
        case ChangeEffect.REPLACED:
            return phrase("change-replaced", subject=subject, cause=_cause(change))
        case ChangeEffect.TRIMMED if kind.is_store:
            return phrase("change-trimmed", subject=subject, cause=_cause(change))
        case ChangeEffect.TRIMMED:
            return phrase("change-trimmed-by-policy", subject=subject, cause=_cause(change))
        case ChangeEffect.PRUNED:
            return phrase("change-pruned", subject=subject, address=change.old.address)
    if kind.is_broker:
        return phrase("change-removed-broker", subject=subject)
    return phrase("change-removed", subject=subject)


def _unchecked(change: Change, subject: str) -> str:
    if not change.edits:
        return phrase("change-unread", subject=subject)
    if change.edits[0].needs_value:
        return phrase("change-unknown-value", subject=subject, field=change.edits[0].field)
    if len(change.sharers) > 1:
        subject = _listed(change.sharers)
    fields = listed([edit.field for edit in change.edits], _FIELDS_NAMED)
    return phrase("change-unlisted-fields", subject=subject, fields=fields)


def _cause(change: Change) -> str:
    if change.edits:
        first, *others = change.edits
        if others:
            return phrase("change-of-fields", first=_edit(first), others=listed([edit.field for edit in others]))
        return _edit(first)
    if change.new is None:
        return phrase("change-without-address", address=change.old.address)
    if change.is_between_scopes and kinds()[change.old.kind].tool is DeployingTool.CLOUDFORMATION:
        return phrase("change-of-stack")
    if change.is_between_scopes:
        return phrase("change-of-root")
    return phrase("change-of-address", old=change.old.address, new=change.new.address)


def _edit(edit: FieldEdit) -> str:
    if not all(is_harmless(edit.field, value.written or value.value) for value in (edit.old, edit.new) if value.value):
        return phrase("change-of-secret", field=edit.field)
    if edit.old.value == "":
        return phrase("change-sets-field", field=edit.field, new=_value(edit.new))
    if edit.new.value == "":
        return phrase("change-unsets-field", field=edit.field)
    return phrase("change-of-field", field=edit.field, old=_value(edit.old), new=_value(edit.new))


def _value(value: FieldValue) -> str:
    text = value.written or value.value
    return f"`{text}`" if value.at else phrase("change-default", value=text)


def remedy(change: Change) -> str:
    """Return the safe way to make a change."""
    old, kind = change.old, kinds()[change.old.kind]
    if change.advice:
        return change.advice
    if change.effect is ChangeEffect.UNCHECKED and change.edits and not change.edits[0].needs_value:
        return f"check in the product's manual that an existing {kind.noun} accepts this edit and keeps its data"
    if change.effect is ChangeEffect.CASCADED and change.new is not None:
        return _CASCADE_REMEDIES[kind.tool]
    if change.effect is ChangeEffect.CASCADED:
        return f"keep the {kind.noun}, or remove what depends on it too"
    if change.effect is ChangeEffect.UNCHECKED:
        return "supply the missing value with `--var`, or review what the deploying tool plans before you apply it"
    if change.effect is ChangeEffect.LEFT_BEHIND and not change.is_deletion_pending:
        when = "once it is drained" if kind.is_store else "when you apply this change"
        return f"delete it from the broker {when}" + (f": `{old.delete_command}`" if old.delete_command else "")
    if change.edits:
        return "; ".join(dict.fromkeys(edit.remedy for edit in change.edits))
    if kind.tool is DeployingTool.TERRAFORM:
        return _terraform_remedy(change)
    if kind.tool is DeployingTool.CLOUDFORMATION:
        retain = f"to keep the {kind.noun}, first deploy `DeletionPolicy: Retain` in a change of its own"
        return retain if change.new is None else f"keep the logical id `{old.address}` in its stack; or, {retain}"
    if not kind.retain:
        return f"keep the old {kind.noun} until its data and clients have moved"
    if change.new is None:
        return f"to keep the {kind.noun}, first apply {kind.retain} to its resource in a change of its own"
    return f"keep the old resource, or first apply {kind.retain} to it in a change of its own"


def _terraform_remedy(change: Change) -> str:
    old, new = change.old, change.new
    if old.address == without_keys(old.address):
        forget = f"add a `removed` block with `from = {old.address}` and `lifecycle {{ destroy = false }}`"
    else:  # A `removed` block cannot name an instance.
        forget = f"run `terraform state rm {shell_word(old.address)}`"
    if new is None or change.effect is ChangeEffect.PRUNED:
        return f"to keep the {kinds()[old.kind].noun}, {forget}"
    if change.is_between_scopes:
        return f"{forget} in the old root module, and add an `import` block with `to = {new.address}` in the new one"
    if change.is_address_reused:
        return "keep each name at its old address, or use `for_each` with a `moved` block for each instance"
    advice = f"add a `moved` block with `from = {old.address}` and `to = {new.address}`"
    if forcing := edits_by_effect(old, new).get(ChangeEffect.RECREATED):
        advice += f", and undo the edit of {listed([edit.field for edit in forcing])}"
    return advice
