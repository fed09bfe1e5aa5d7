"""Pairs each object of the base with the object that has its address in the new revision."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable
from typing import NamedTuple

from momlint.deployments.changes.effects.addresses import destinations
from momlint.deployments.changes.effects.records import ManagedObject, ManagedObjects
from momlint.deployments.changes.effects.table import DeployingTool, kinds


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
