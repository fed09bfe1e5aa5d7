"""Finds the objects that a broker deletes along with an exchange, a queue or a virtual host."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import TypeAlias

from momlint.deployments.changes.effects.edits import edits_by_effect, value_of
from momlint.deployments.changes.effects.records import Change, ChangeEffect, ManagedObject, NamedObject
from momlint.deployments.changes.effects.table import Dependant, kinds
from momlint.source.values import folder_of

#: An object in the base and in the new revision.
_Versions: TypeAlias = tuple[ManagedObject, ManagedObject]


def with_dependants(changes: Iterable[Change], kept: Sequence[_Versions]) -> Iterator[Change]:
    """Yield the changes, and the loss of their dependants. `kept` pairs the objects that keep their address."""
    for change in changes:
        kind = kinds()[change.old.kind]
        lost: tuple[NamedObject, ...] = ()
        if kind.dependants and change.effect in (ChangeEffect.RECREATED, ChangeEffect.PRUNED, ChangeEffect.REMOVED):
            lost = tuple(
                NamedObject(kinds()[old.kind].noun, old.shown_name)
                for old, new in _in_environment(change.old, kept)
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


def _in_environment(parent: ManagedObject, kept: Sequence[_Versions]) -> list[_Versions]:
    """Return the objects that run with `parent`. If other manifests declare it too, each folder is an environment."""
    near = [(old, new) for old, new in kept if old.broker == parent.broker and old.may_run_with(parent)]
    if any((old.kind, old.name) == (parent.kind, parent.name) and old.scope != parent.scope for old, _ in near):
        return [(old, new) for old, new in near if folder_of(old.scope) == folder_of(parent.scope)]
    return near


def _depends(candidate: ManagedObject, parent: ManagedObject, entry: Dependant) -> bool:
    """Return whether an object names `parent`."""
    if candidate.kind not in entry.kinds or not parent.name:
        return False
    wanted = {entry.field: parent.name, **entry.where}
    return all(value_of(candidate, field).value == value for field, value in wanted.items())


def _is_recreated(old: ManagedObject, new: ManagedObject) -> bool:
    return "triggered" in new.traits or ChangeEffect.RECREATED in edits_by_effect(old, new)
