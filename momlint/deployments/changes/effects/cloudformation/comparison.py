"""Decides what a stack update does to each resource.

CloudFormation creates a replacement before it deletes the old resource. It therefore cannot replace a resource under
the same name. ``UpdateReplacePolicy`` keeps a replaced resource, and ``DeletionPolicy`` keeps a removed one.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.deployments.changes.effects.edits import edits_by_effect, name_of, value_of
from momlint.deployments.changes.effects.records import Change, ChangeEffect, ManagedObject, ManagedObjects
from momlint.deployments.changes.effects.table import kinds
from momlint.deployments.changes.effects.tracking import ObjectPair, pairs_of, scopes_of


def compare_stacks(old: ManagedObjects, new: ManagedObjects) -> Iterator[Change]:
    """Yield the effects of updating the stacks of `old`."""
    pairs = pairs_of(old, new)
    paired = {pair.new for pair in pairs}
    added = [managed for managed in new.objects if managed not in paired]
    for pair in pairs:
        if not _can_exist(pair.old):
            if pair.new is None or edits_by_effect(pair.old, pair.new):
                yield Change(ChangeEffect.HARMLESS, pair.old, pair.new)
        elif pair.new is not None:
            yield from _edited(pair.old, pair.new)
        elif any(entry.scope == pair.scope and pair.address.startswith(entry.address) for entry in new.unread):
            yield Change(ChangeEffect.UNCHECKED, pair.old)
        else:
            yield _undeclared(pair, _successor(pair, added), has_stack=pair.scope in scopes_of(new))


def _can_exist(managed: ManagedObject) -> bool:
    """Return whether AWS accepts the name. Only that of a FIFO queue ends with ``.fifo``."""
    name, is_fifo = value_of(managed, kinds()[managed.kind].name_field), value_of(managed, "FifoQueue").value
    text = name.value or name.written
    return not text or text.endswith("}") or is_fifo is None or text.endswith(".fifo") == (is_fifo == "true")


def _edited(old: ManagedObject, new: ManagedObject) -> Iterator[Change]:
    edits = edits_by_effect(old, new)
    if forcing := edits.pop(ChangeEffect.REPLACED, ()):
        keeps_name = bool(name_of(old)) and name_of(old) == name_of(new)
        effect = _unless_retained(ChangeEffect.REPLACED, new, "UpdateReplacePolicy")
        yield Change(ChangeEffect.REFUSED if keeps_name else effect, old, new, forcing)
    yield from (Change(effect, old, new, fields) for effect, fields in edits.items())


def _undeclared(pair: ObjectPair, successor: ManagedObject | None, *, has_stack: bool) -> Change:
    old = pair.old
    if successor is None:
        return Change(_unless_retained(ChangeEffect.REMOVED, old, "DeletionPolicy"), old)
    effect = _unless_retained(ChangeEffect.REPLACED, old, "DeletionPolicy")
    if not name_of(old) or name_of(old) != name_of(successor):
        return Change(effect, old, successor)
    conditions = {value_of(managed, "Condition").expression for managed in (old, successor)}
    if effect is not ChangeEffect.REPLACED or not has_stack or len(conditions) > 1:
        return Change(ChangeEffect.UNCHECKED, old, successor)  # Someone may import it, or only one of them exists.
    if successor.scope == pair.scope:
        return Change(ChangeEffect.REFUSED, old, successor)
    # Another stack has other values for its placeholders.
    return Change(ChangeEffect.RECREATED if old.name else effect, old, successor, is_between_scopes=True)


def _unless_retained(effect: ChangeEffect, managed: ManagedObject, attribute: str) -> ChangeEffect:
    policy = value_of(managed, attribute).value
    if policy is None:
        return ChangeEffect.UNCHECKED
    return ChangeEffect.LEFT_BEHIND if policy in ("Retain", "RetainExceptOnCreate") else effect


def _successor(pair: ObjectPair, added: Sequence[ManagedObject]) -> ManagedObject | None:
    """Return the added resource with the old name, or else the one in the same stack that differs least."""
    old = pair.old
    candidates = [managed for managed in added if managed.kind == old.kind]
    if namesakes := [managed for managed in candidates if name_of(old) and name_of(managed) == name_of(old)]:
        return min(namesakes, key=lambda managed: managed.scope != pair.scope)

    def distance(managed: ManagedObject) -> tuple[int, int]:
        edits = sum(map(len, edits_by_effect(old, managed).values()))
        return edits, abs(managed.at.span.start.line - old.at.span.start.line)

    return min((managed for managed in candidates if managed.scope == pair.scope), key=distance, default=None)
