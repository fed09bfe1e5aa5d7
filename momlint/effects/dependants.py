"""Finds the objects that a broker deletes along with an exchange, a queue or a virtual host."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from momlint.effects.edits import edits_by_effect, value_of
from momlint.effects.records import Change, ChangeEffect, ManagedObject, NamedObject
from momlint.effects.table import Dependant, kinds


def with_dependants(changes: Iterable[Change], kept: Sequence[tuple[ManagedObject, ManagedObject]]) -> Iterator[Change]:
    """Yield the changes, and the loss of their dependants. `kept` pairs the objects that keep their address."""
    for change in changes:
        kind = kinds()[change.old.kind]
        lost: tuple[NamedObject, ...] = ()
        if kind.dependants and change.effect in (ChangeEffect.RECREATED, ChangeEffect.PRUNED, ChangeEffect.REMOVED):
            lost = tuple(
                NamedObject(kinds()[old.kind].noun, old.shown_name)
                for old, new in kept
                if any(_depends(old, change.old, entry) for entry in kind.dependants) and not _is_recreated(old, new)
            )
        if lost:
            yield replace(change, effect=ChangeEffect.CASCADED, dependants=lost)
        if kind.is_store or not change.effect.is_loss:
            yield change
        elif kind.dependants and not lost and change.effect in (ChangeEffect.RECREATED, ChangeEffect.PRUNED):
            yield replace(change, effect=ChangeEffect.CASCADED)  # Applications may have bound it.
        elif not lost:
            yield replace(change, effect=ChangeEffect.HARMLESS)


def _depends(candidate: ManagedObject, parent: ManagedObject, entry: Dependant) -> bool:
    """Return whether an object names `parent` in the same broker, virtual host and environment."""
    if candidate.kind not in entry.kinds or candidate.broker != parent.broker or not parent.name:
        return False
    wanted = {entry.field: parent.name, **entry.where}
    is_named = all(value_of(candidate, field).value == value for field, value in wanted.items())
    return is_named and candidate.may_run_with(parent)


def _is_recreated(old: ManagedObject, new: ManagedObject) -> bool:
    return "triggered" in new.traits or ChangeEffect.RECREATED in edits_by_effect(old, new)
