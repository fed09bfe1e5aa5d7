"""Words a change, and the safe way to make it."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable

from momlint.base.phrasing import joined, listed, phrase
from momlint.base.shell_words import shell_word
from momlint.deployments.changes.effects.addresses import without_keys
from momlint.deployments.changes.effects.edits import edits_by_effect
from momlint.deployments.changes.effects.records import (
    Change,
    ChangeEffect,
    FieldEdit,
    FieldValue,
    NamedObject,
    Persistence,
)
from momlint.deployments.changes.effects.table import DeployingTool, kinds
from momlint.findings.masking.harmless import is_harmless

#: The data of a finding lists the other fields too.
_FIELDS_NAMED = 10
_CASCADE_REMEDIES = {
    DeployingTool.TERRAFORM: "undo this edit, or apply twice; `replace_triggered_by` on each dependant needs one apply",
    DeployingTool.KUBERNETES: "keep the old resource; the operator does not notice at once that the objects are gone",
}


def describe(change: Change) -> str:
    """Return the sentence that states a change."""
    effect = change.reason or _effect(change)
    if change.effect.is_loss and change.old.contents:
        effect = phrase("change-with-contents", effect=effect, stores=_listed(change.old.contents))
    if change.effect is ChangeEffect.UNCHECKED or change.persistence is Persistence.KEPT:
        return effect
    if change.persistence is Persistence.ROLLING:
        return phrase("change-if-rolling", effect=effect)
    return phrase("change-if-kept", effect=effect)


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
    if change.effect is ChangeEffect.LEFT_BEHIND:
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
