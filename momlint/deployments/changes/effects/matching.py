"""Decides what happens to each object of the base when the new revision is applied.

The tool deletes a store if its address is gone, or if an edit needs a new object. The store's *successor* is the object
that declares its name afterwards. With a successor the store is recreated, and without one it is replaced or removed.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import replace

from momlint.deployments.changes.effects.addresses import is_within, steps_of
from momlint.deployments.changes.effects.dependants import with_dependants
from momlint.deployments.changes.effects.edits import edits_by_effect, name_of
from momlint.deployments.changes.effects.records import (
    Change,
    ChangeEffect,
    FieldEdit,
    ManagedObject,
    ManagedObjects,
    Persistence,
    Protection,
    ScopedAddress,
    Unread,
)
from momlint.deployments.changes.effects.table import DeployingTool, kinds
from momlint.deployments.changes.effects.tracking import ObjectPair, pairs_of, scopes_of

#: The effects that an effect of the same object makes irrelevant.
_OVERRIDES = {
    ChangeEffect.RECREATED: frozenset(ChangeEffect) - {ChangeEffect.RECREATED},
    ChangeEffect.REFUSED: frozenset({ChangeEffect.APPLIED, ChangeEffect.TRIMMED, ChangeEffect.REPLACED}),
    ChangeEffect.REPLACED: frozenset({ChangeEffect.APPLIED, ChangeEffect.TRIMMED, ChangeEffect.UNSUPPORTED}),
}


def compare(old: ManagedObjects, new: ManagedObjects) -> list[Change]:
    """Return the effects of applying `new` to a system that runs `old`."""
    comparison = _Comparison(old, new)
    changes = [change for pair in comparison.pairs for change in comparison.changes_of(pair)]
    changes += _unread_changes(old, new)
    kept = [(pair.old, pair.new) for pair in comparison.pairs if pair.new]
    return [change for change in with_dependants(changes, kept) if change.old.scope not in old.invalid_scopes]


def compare_pair(old: ManagedObject, new: ManagedObject | None) -> list[Change]:
    """Compare an object with its successor, without its dependants."""
    scope = (new or old).scope
    successors = ManagedObjects([new] if new else [], scopes={scope})
    comparison = _Comparison(ManagedObjects([replace(old, scope=scope)], scopes={scope}), successors)
    return [with_persistence(change) for change in comparison.changes_of(comparison.pairs[0])]


def with_persistence(change: Change) -> Change:
    """Make a change harmless if no data is at stake. Only a broker's old data counts, and its refusal needs none."""
    if kinds()[change.old.kind].is_broker:
        persistence = Persistence.KEPT if change.effect is ChangeEffect.REFUSED else change.old.persistence
        if persistence is Persistence.ROLLING and change.effect.is_loss:
            persistence = Persistence.LOST
        new = change.new and replace(change.new, persistence=persistence)
        change = replace(change, old=replace(change.old, persistence=persistence), new=new)
    return replace(change, effect=ChangeEffect.HARMLESS) if change.persistence is Persistence.LOST else change


def _identity(managed: ManagedObject) -> tuple[str, str, str]:
    return managed.kind, managed.broker, name_of(managed)


class _Comparison:
    def __init__(self, old: ManagedObjects, new: ManagedObjects) -> None:
        self.pairs = pairs_of(old, new)
        self._new, self._new_scopes = new, scopes_of(new)
        self._old_names = {(pair.scope, _identity(pair.old)) for pair in self.pairs}
        self._paired = {pair.new for pair in self.pairs}
        #: The new objects that had their name in the base already.
        self._continued = {pair.new for pair in self.pairs if pair.new and name_of(pair.new) == name_of(pair.old)}
        self._named: dict[tuple[str, str, str], list[ManagedObject]] = defaultdict(list)
        for managed in filter(name_of, new.objects):
            self._named[_identity(managed)].append(managed)

    def changes_of(self, pair: ObjectPair) -> Iterator[Change]:
        """Yield the effects on one old object."""
        is_unmanaged = any(Protection.UNMANAGED in managed.protections for managed in (pair.old, pair.new) if managed)
        if pair.new is None:
            changes = [*self._undeclared(pair)] or [Change(ChangeEffect.HARMLESS, pair.old)]
        else:
            changes = [*self._edited(pair, pair.new)]
        for change in changes:
            yield replace(change, effect=ChangeEffect.HARMLESS) if is_unmanaged else change

    def _edited(self, pair: ObjectPair, new: ManagedObject) -> Iterator[Change]:
        edits = edits_by_effect(pair.old, new)
        overridden = {other for effect in edits for other in _OVERRIDES.get(effect, ())}
        if Protection.RETAINED in new.protections:
            overridden.add(ChangeEffect.RECREATED)
        for effect, fields in edits.items():
            if effect in overridden:
                yield Change(ChangeEffect.HARMLESS, pair.old, new, fields)
            elif effect is ChangeEffect.RECREATED:
                yield self._replacement(pair, new, fields)
            else:
                yield Change(effect, pair.old, new, fields)

    def _replacement(self, pair: ObjectPair, new: ManagedObject, edits: tuple[FieldEdit, ...]) -> Change:
        """Return the effect of edits that need a new object."""
        old = pair.old
        if _covers(self._new.indestructible, pair):
            return Change(ChangeEffect.REFUSED, old, new, edits, is_prevented=True)
        if name_of(old) and name_of(old) == name_of(new):
            return Change(ChangeEffect.RECREATED, old, new, edits)
        # The names may have moved between addresses, as when a list under `count` loses its first item.
        successor = self._successor(pair)
        if successor is not None and successor not in self._continued:
            return self._relocation(pair, successor)
        if name_of(new) and (pair.scope, _identity(new)) in self._old_names:
            return Change(ChangeEffect.REMOVED, old)
        return Change(ChangeEffect.REPLACED, old, new, edits)

    def _undeclared(self, pair: ObjectPair) -> Iterator[Change]:
        """Yield the effects on an object whose address is gone."""
        old, kind = pair.old, kinds()[pair.old.kind]
        matters = kind.is_store or kind.dependants or kind.tool is DeployingTool.IMPORT
        if Protection.RETAINED in old.protections or not matters:
            return
        successor = self._successor(pair)
        if _covers(self._new.forgotten, pair):
            if successor is not None:
                adopted = ObjectPair(old, successor.scope, successor.address, successor)
                if _covers(self._new.imported, adopted):
                    yield from self._edited(adopted, successor)
        elif _covers(self._new.unread, pair):
            yield Change(ChangeEffect.UNCHECKED, old)
        elif kind.tool is DeployingTool.IMPORT:
            if pair.scope in self._new_scopes:
                yield Change(ChangeEffect.LEFT_BEHIND, old)
        elif successor is None and _covers(self._new.indestructible, pair):
            yield Change(ChangeEffect.REFUSED, old, is_prevented=True)
        elif successor is None:
            yield Change(ChangeEffect.REMOVED, old)
        elif kind.tool is DeployingTool.KUBERNETES or successor in self._continued:
            yield Change(ChangeEffect.PRUNED, old, successor)
        elif pair.scope in self._new_scopes:  # Nobody applies a root module that is gone, so it destroys nothing.
            yield self._relocation(pair, successor)
        elif ChangeEffect.RECREATED in edits_by_effect(old, successor):  # The new root may have taken over the state.
            yield Change(ChangeEffect.UNCHECKED, old, successor)

    def _relocation(self, pair: ObjectPair, successor: ManagedObject) -> Change:
        """Return the effect of declaring a store at another Terraform address."""
        is_prevented = _covers(self._new.indestructible, pair)
        return Change(
            effect=ChangeEffect.REFUSED if is_prevented else ChangeEffect.RECREATED,
            old=pair.old,
            new=successor,
            is_prevented=is_prevented,
            is_between_scopes=successor.scope != pair.scope,
            is_address_reused=pair.new is not None or successor in self._paired,
        )

    def _successor(self, pair: ObjectPair) -> ManagedObject | None:
        """Return the object that now has the old name. One that another scope had before is another environment's."""
        namesakes = self._named.get(_identity(pair.old), [])
        candidates = [other for other in namesakes if other.scope == pair.scope or other not in self._continued]
        return min(candidates, key=lambda other: (other.scope != pair.scope, other in self._continued), default=None)


def _covers(entries: Iterable[ScopedAddress | Unread], pair: ObjectPair) -> bool:
    """Return whether an object is at or below the address of an entry."""
    addresses = (entry.address for entry in entries if entry.scope == pair.scope)
    if kinds()[pair.old.kind].tool is DeployingTool.TERRAFORM:
        return any(is_within(steps_of(pair.address), steps_of(address)) for address in addresses)
    return any(address in ("", pair.address) for address in addresses)


def _unread_changes(old: ManagedObjects, new: ManagedObjects) -> Iterator[Change]:
    """Yield the blocks of the base whose objects are unknown, and which are edited or gone."""
    current = {(entry.scope, entry.address): entry for entry in new.unread}
    scopes = scopes_of(new)
    for entry in old.unread:
        later = current.get((entry.scope, entry.address))
        is_same = later is not None and later.expression == entry.expression
        if entry.expression and not is_same and entry.scope in scopes and (block := _as_object(entry)):
            yield Change(ChangeEffect.UNCHECKED, block, _as_object(later))


def _as_object(entry: Unread | None) -> ManagedObject | None:
    if entry is None or entry.at is None:
        return None
    return ManagedObject("terraform.block", entry.scope, entry.address or entry.at.file, None, entry.at)
