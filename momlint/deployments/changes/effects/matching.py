"""Decides what happens to each object of the base when the new revision is applied.

Each object is paired with the one that has its address in the new revision. An object may also have moved to another
file, overlay or name.

The tool deletes a store if its address is gone, or if an edit needs a new object. The store's *successor* is the object
that declares its name afterwards. With a successor the store is recreated, and without one it is replaced or removed.

A broker also deletes the *dependants* of an exchange, a queue or a virtual host.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple, TypeAlias, TypeVar

from momlint.deployments.changes.effects.records import (
    Change,
    ChangeEffect,
    FieldEdit,
    FieldValue,
    ManagedObject,
    ManagedObjects,
    NamedObject,
    Persistence,
    Protection,
    ScopedAddress,
    Unread,
)
from momlint.deployments.changes.effects.table import (
    Dependant,
    DeployingTool,
    edits_by_effect,
    kinds,
    name_of,
    value_of,
)
from momlint.deployments.changes.effects.terraform_addresses import destinations, is_within, steps_of
from momlint.readers.formats.kubernetes import KUSTOMIZATIONS
from momlint.readers.formats.model import Project
from momlint.source.placeholders import unknown_names
from momlint.source.values import folder_of

#: The effects that an effect of the same object makes irrelevant.
_OVERRIDES = {
    ChangeEffect.RECREATED: frozenset(ChangeEffect) - {ChangeEffect.RECREATED},
    ChangeEffect.REFUSED: frozenset({ChangeEffect.APPLIED, ChangeEffect.TRIMMED, ChangeEffect.REPLACED}),
    ChangeEffect.REPLACED: frozenset({ChangeEffect.APPLIED, ChangeEffect.TRIMMED, ChangeEffect.UNSUPPORTED}),
}

#: The placeholder for the id of another Terraform resource. The group is its `ManagedObject.reference`.
_ID_REFERENCE = re.compile(r"\$\{([\w.-]+)\.(?:id|arn)\}")

#: An object in the base and in the new revision.
_Versions: TypeAlias = tuple[ManagedObject, ManagedObject]

T = TypeVar("T")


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
        #: The address in the new revision of each resource to which a field may refer.
        self._old_targets = {(pair.old.scope, pair.old.reference): pair.address for pair in self.pairs}
        self._new_targets = {(managed.scope, managed.reference): managed.address for managed in new.objects}

    def changes_of(self, pair: ObjectPair) -> Iterator[Change]:
        """Yield the effects on one old object."""
        if pair.new is None and Protection.UNMANAGED in pair.old.protections:
            pair = pair._replace(new=self._successor(pair))  # Another resource adopts the object, and edits it.
        is_unmanaged = Protection.UNMANAGED in (pair.new or pair.old).protections
        if pair.new is None:
            changes = [*self._undeclared(pair)] or [Change(ChangeEffect.HARMLESS, pair.old)]
        else:
            changes = [*self._edited(pair, pair.new)]
        protection = kinds()[pair.old.kind].protection
        is_protected = bool(protection) and value_of(pair.old, protection).value == "true"
        for change in changes:
            if is_unmanaged:
                yield replace(change, effect=ChangeEffect.HARMLESS)
            elif is_protected and change.effect.is_loss:
                yield replace(change, effect=ChangeEffect.REFUSED, is_protected=True)
            else:
                yield change

    def _with_namespaces(self, old: ManagedObject, new: ManagedObject) -> _Versions:
        """Give a value to each unknown field of a namespace, if it is certain whether the namespace changes.

        That is so if both revisions refer to a resource, such as a cluster, or if only one of them has the field.
        """
        old_fields, new_fields = {**old.fields}, {**new.fields}
        for field in kinds()[old.kind].namespace:
            before, after = value_of(old, field), value_of(new, field)
            source, target = _target(old, before, self._old_targets), _target(new, after, self._new_targets)
            if source and target:
                old_fields[field], new_fields[field] = replace(before, value=source), replace(after, value=target)
            elif {before.value, after.value} == {None, ""}:
                old_fields[field] = replace(before, value=before.written)
                new_fields[field] = replace(after, value=after.written)
        return replace(old, fields=old_fields), replace(new, fields=new_fields)

    def _edited(self, pair: ObjectPair, new: ManagedObject) -> Iterator[Change]:
        edits = edits_by_effect(*self._with_namespaces(pair.old, new))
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


def _target(managed: ManagedObject, value: FieldValue, addresses: Mapping[tuple[str, str], str]) -> str | None:
    """Return the address of the resource whose id is the value of a field, if there is one."""
    match = _ID_REFERENCE.fullmatch(value.expression)
    return addresses.get((managed.scope, match[1])) if match else None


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


class ObjectPair(NamedTuple):
    """An old object, the `scope` and `address` that it has after all moves, and the object that is declared there."""

    old: ManagedObject
    scope: str
    address: str
    new: ManagedObject | None


def scopes_of(revision: ManagedObjects) -> set[str]:
    """Return the scopes that exist in a revision, whether or not they could be read."""
    return revision.scopes | {entry.scope for entry in revision.objects} | {entry.scope for entry in revision.unread}


def pairs_of(old: ManagedObjects, new: ManagedObjects) -> list[ObjectPair]:
    """Return a pair for each old object."""
    renamed, declared = _renamed_scopes(old, new), _by_scope(new.objects)
    pairs = []
    for old_scope, objects in _by_scope(old.objects).items():
        scope = renamed.get(old_scope, old_scope)
        tracked = {address for kind, address in objects if kinds()[kind].tool is DeployingTool.TERRAFORM}
        moves = [move for move in new.moves if move.scope == scope]
        moved = destinations(tracked, {address for _, address in declared[scope]}, moves)
        for managed in objects.values():
            address = moved.get(managed.address, managed.address)
            pairs.append(ObjectPair(managed, scope, address, declared[scope].get((managed.kind, address))))
    return pairs


def _by_scope(objects: Iterable[ManagedObject]) -> dict[str, dict[tuple[str, str], ManagedObject]]:
    scopes: dict[str, dict[tuple[str, str], ManagedObject]] = defaultdict(dict)
    for managed in objects:
        scopes[managed.scope][managed.kind, managed.address] = managed
    return scopes


def _renamed_scopes(old: ManagedObjects, new: ManagedObjects) -> dict[str, str]:
    """Map each scope that is gone to the added scope that continues it, as after renaming a folder.

    That scope has the same Terraform state, or else the most objects and values in common. A tie gives no result.
    """
    old_scopes, new_scopes = scopes_of(old), scopes_of(new)
    before, after = _by_scope(old.objects), _by_scope(new.objects)
    renamed = {}
    for scope in sorted(old_scopes - new_scopes):
        backend = old.backends.get(scope)
        scores: Counter[str] = Counter()
        for candidate in sorted(new_scopes - old_scopes):
            if backend and candidate in new.backends:
                if new.backends[candidate] != backend:
                    continue
                scores[candidate] += 1
            for key in before[scope].keys() & after[candidate].keys():
                scores[candidate] += _similarity(before[scope][key], after[candidate][key])
        best = [candidate for candidate, score in scores.items() if score and score == max(scores.values())]
        if len(best) == 1:
            renamed[scope] = best[0]
    claims = Counter(renamed.values())
    return {scope: successor for scope, successor in renamed.items() if claims[successor] == 1}


def _similarity(old: ManagedObject, new: ManagedObject) -> int:
    if (old.name, old.broker) != (new.name, new.broker):
        return 0
    return 1 + sum(old.fields[name].value == new.fields[name].value for name in old.fields if name in new.fields)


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


def scope_in(project: Project, file: str) -> str:
    """Return the overlay, release or Compose project that applies a file. A plain manifest is applied by itself."""
    if project.rendered or project.compose_files or project.file.rpartition("/")[2] in (*KUSTOMIZATIONS, "Chart.yaml"):
        return f"{project.file}#{project.variant}".removesuffix("#")
    return file


def may_be_equal(first: str, second: str) -> bool:
    """Return whether two names or namespaces may be one. An omitted value or a placeholder may stand for any."""
    return first == second or not (first and second) or bool(unknown_names(first + second))


def matched_groups(
    old: Iterable[T], new: Iterable[T], identities: Iterable[Callable[[T], Hashable]]
) -> Iterator[tuple[list[T], list[T]]]:
    """Yield the old and new entries that share an identity, trying each in turn. The identity None matches nothing.

    Each remaining old entry follows, without new ones.
    """
    before, after = dict(enumerate(old)), dict(enumerate(new))
    for identity in identities:
        successors = _grouped(after, identity)
        for shared, keys in _grouped(before, identity).items():
            if shared is not None and shared in successors:
                yield [before.pop(key) for key in keys], [after.pop(key) for key in successors[shared]]
    yield from (([entry], []) for entry in before.values())


def _grouped(entries: Mapping[int, T], identity: Callable[[T], Hashable]) -> dict[Hashable, list[int]]:
    groups = defaultdict(list)
    for key, entry in entries.items():
        groups[identity(entry)].append(key)
    return groups
