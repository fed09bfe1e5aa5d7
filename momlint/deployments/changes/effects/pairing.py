"""Pairs the resources and the importing brokers of two revisions, and compares each pair.

Kubernetes does not track files, so a resource keeps its identity when it moves to another file, overlay or chart.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from momlint.deployments.changes.effects.deployed import (
    Deployed,
    DeployedResource,
    ImportingBroker,
    can_exist,
    imported_object,
)
from momlint.deployments.changes.effects.matching import (
    compare_pair,
    matched_groups,
    may_be_equal,
    with_dependants,
    with_persistence,
)
from momlint.deployments.changes.effects.records import (
    Change,
    ChangeEffect,
    FieldValue,
    ManagedObject,
    NamedObject,
    Persistence,
    Protection,
    document_fields,
    persistence_of,
)
from momlint.deployments.changes.effects.resulting import ResultingState
from momlint.deployments.changes.effects.table import kinds
from momlint.deployments.changes.effects.workloads.comparison import workload_changes
from momlint.source.values import folder_of

_KIND: Final = re.compile(rb"""(?m)^[^#\n]{0,200}?\bkind["']? *[:=] *["']?(\w+)""")
#: Matches a command such as ``clear_parameter shovel to-hub``. The group holds its operands.
_DELETION: Final = re.compile(r"(?m)^[^#\n]{0,300}?\b(?:clear|delete)_(?:parameter|policy|queue|shovel) (.*)")
_KEEPING: Final = (ChangeEffect.IGNORED, ChangeEffect.LEFT_BEHIND)
_PROSE: Final = (".md", ".adoc", ".rst", ".txt")


class DeployedChanges(NamedTuple):
    """The effects on resources and definitions, and the state that they leave."""

    changes: list[Change]
    state: ResultingState


def compare_deployed(old: Deployed, new: Deployed, changed: Mapping[str, bytes]) -> DeployedChanges:
    """Compare two revisions. `changed` has the new content of the files that differ."""
    state = ResultingState()
    changes = [*_resource_changes(old, new, changed, state)]
    changes += workload_changes(old.workloads.values(), new.workloads.values(), new.unread, changed)
    deleted = _deleted_names(changed)
    for before, after in _broker_pairs(old, new):
        changes += _import_changes(before, after, deleted, state)
    # Overlays share their bases, and the nodes of a cluster share their definitions.
    unique: dict[Hashable, Change] = {}
    for change in sorted(changes, key=lambda change: change.persistence is not Persistence.KEPT):
        # Each overlay must accept a loss for itself.
        overlay = change.old.deployed_by if change.effect.is_loss else ""
        unique.setdefault((change.effect, change.old.at, change.old.name, change.edits, overlay), change)
    return DeployedChanges([*unique.values()], state)


def _compared(old: ManagedObject, new: ManagedObject | None) -> list[Change]:
    """Compare an object with its successor."""
    if new is None:
        return compare_pair(old, None)
    return compare_pair(_comparable(old, new), _comparable(new, old))


def _with_other_fields(entry: DeployedResource, managed: ManagedObject, other: ManagedObject) -> ManagedObject:
    """Return a resource with the fields that its product describes in both revisions, and the rest of its body."""
    described = _comparable(managed, other).fields
    locations = {value.at for value in described.values()}
    paths = tuple(f"spec.{name}." for name in described)
    others = {
        name: value if entry.facts.resource.is_exact else replace(value, value=None)
        for name, value in document_fields(entry.facts.resource.body, entry.projects[0]).items()
        if value.at not in locations and not f"{name}.".startswith(paths)
    }
    return replace(managed, fields={**described, **others})


def _comparable(managed: ManagedObject, other: ManagedObject) -> ManagedObject:
    """Keep the fields that both versions have, so that a new JBOD volume is no edit. A new argument or config is."""
    fields = {name: value for name, value in managed.fields.items() if name in other.fields}
    if "arguments" in managed.fields or "arguments" in other.fields:  # A placeholder stands for all of them.
        fields["arguments"] = managed.fields.get("arguments", FieldValue(None))
    else:
        fields |= {name: value for name, value in managed.fields.items() if name.startswith(("arguments.", "config."))}
    for name, value in other.fields.items():
        if name.startswith("config.") and name in fields and value.at is None and fields[name].at is None:
            del fields[name]  # The finding of its cluster stands for a value that both revisions inherit.
        # The same text is no edit, even if only one revision can evaluate it.
        if value.value is None and name in fields and fields[name].expression == value.expression:
            fields[name] = replace(fields[name], value=None)
    return replace(managed, fields=fields)


def _resource_changes(
    old: Deployed, new: Deployed, changed: Mapping[str, bytes], state: ResultingState
) -> Iterator[Change]:
    unread_kinds = _unread_kinds(old, new, changed)
    changes: list[Change] = []
    kept = []
    for before, successors in _resource_pairs(old, new):
        managed = before.managed
        has_overlay = managed.deployed_by in changed or managed.deployed_by in new.read_files
        if not can_exist(before.facts):
            continue
        if len(successors) > 1:
            changes += _ambiguous_changes(before, successors)
        elif successors and not (has_overlay and _is_unlisted(managed, successors[0].managed)):
            changes += _edit_changes(before, successors[0], state)
            if _may_share_address(before, successors[0]):
                kept.append((managed, successors[0].managed))
        elif managed.kind not in unread_kinds and new.unread.isdisjoint((managed.scope, managed.at.file)):
            changes += _compared(managed, None)
        elif kinds()[managed.kind].is_store:
            changes.append(with_persistence(Change(ChangeEffect.UNCHECKED, managed)))
    return with_dependants(_with_whole_clusters(_with_guards(changes, old, new), old), kept)


def _with_guards(changes: Iterable[Change], old: Deployed, new: Deployed) -> list[Change]:
    """Keep the stores of each broker that refuses deletions in both revisions.

    The old resource then stays, and goes on managing the store. So the operator refuses a second resource for it.
    """
    before, after = _clusters_by_name(old), _clusters_by_name(new)
    result = []
    for change in changes:
        store = change.old
        is_deleted = change.effect in (ChangeEffect.REMOVED, ChangeEffect.PRUNED) and not kinds()[store.kind].is_broker
        guards = _guards_of(store, before) if is_deleted else set()
        if guards and guards == _guards_of(store, after):
            effect = ChangeEffect.LEFT_BEHIND if change.new is None else ChangeEffect.REFUSED
            result.append(replace(change, effect=effect, is_deletion_pending=True))
        else:
            result.append(change)
    return result


def _clusters_by_name(deployed: Deployed) -> dict[str, list[ManagedObject]]:
    clusters: dict[str, list[ManagedObject]] = {}
    for managed, _, _ in deployed.resources.values():
        if kinds()[managed.kind].is_broker and not managed.broker:
            clusters.setdefault(managed.shown_name, []).append(managed)
    return clusters


def _guards_of(store: ManagedObject, clusters: Mapping[str, Sequence[ManagedObject]]) -> set[str]:
    """Return the addresses of the clusters that may hold a store, or none if one of them would delete it."""
    namesakes = clusters.get(store.broker, ())
    holders = [cluster for cluster in namesakes if store.may_run_with(cluster)] or namesakes
    if all(Protection.GUARDS_STORES in cluster.protections for cluster in holders):
        return {cluster.address for cluster in holders}
    return set()


def _ambiguous_changes(before: DeployedResource, successors: Sequence[DeployedResource]) -> list[Change]:
    """Return what is certain about a resource, whichever of several continues it."""
    namesakes = [successor for successor in successors if _may_share_address(before, successor)]
    if not namesakes and kinds()[before.managed.kind].is_broker:
        return _compared(before.managed, None)
    if any(_body(before) == _body(successor) for successor in namesakes):
        return []
    return [Change(ChangeEffect.UNCHECKED, before.managed)]


def _body(entry: DeployedResource) -> dict[str, str]:
    fields = document_fields(entry.facts.resource.body, entry.projects[0])
    return {name: value.written for name, value in fields.items()}


def _with_whole_clusters(changes: Sequence[Change], old: Deployed) -> Iterator[Change]:
    """Name the stores of each lost cluster or pool. The loss of a cluster stands for the moves of its parts."""
    lost = [change.old for change in changes if change.effect.is_loss and kinds()[change.old.kind].is_broker]
    for change in changes:
        managed, kind = change.old, kinds()[change.old.kind]
        follows = change.effect is ChangeEffect.LEFT_BEHIND or (kind.is_broker and change.effect.is_loss)
        if follows and any(_is_in(managed, cluster, cluster.shown_name) for cluster in lost if not cluster.broker):
            yield replace(change, effect=ChangeEffect.HARMLESS)
        elif kind.is_broker and change.effect.is_loss:
            stores = (entry.managed for entry in old.resources.values() if kinds()[entry.managed.kind].retain)
            held = (store for store in stores if _is_in(store, managed, managed.broker or managed.shown_name))
            contents = tuple(NamedObject(kinds()[store.kind].noun, store.shown_name) for store in held)
            yield replace(change, old=replace(managed, contents=contents))
        else:
            yield change


def _is_in(part: ManagedObject, holder: ManagedObject, cluster: str) -> bool:
    return part.broker.partition(" ")[0] == cluster and part.may_run_with(holder)


def _is_unlisted(old: ManagedObject, new: ManagedObject) -> bool:
    """Return whether an overlay no longer lists a file. It is then read as a plain manifest, but not applied."""
    return old.scope != old.at.file and new.scope == old.at.file


def _edit_changes(before: DeployedResource, after: DeployedResource, state: ResultingState) -> Iterator[Change]:
    old, new = before.managed, after.managed
    if _may_share_address(before, after):
        old = replace(old, address=new.address, ignored_fields=new.ignored_fields)
        if after.facts.has_webhook:
            old, new = replace(old, persistence=Persistence.KEPT), replace(new, persistence=Persistence.KEPT)
        elif old.broker != new.broker and not kinds()[old.kind].is_broker:
            # Another broker creates the object anew, and nothing deletes the old one.
            yield with_persistence(Change(ChangeEffect.LEFT_BEHIND, old))
            return
        elif (subjects := before.facts.exclusive_subjects) is not None and old.name != new.name:
            if old.name and new.name and subjects.isdisjoint(after.facts.exclusive_subjects or ()):
                yield with_persistence(Change(ChangeEffect.LEFT_BEHIND, old))
                return
            new = replace(new, ignored_fields=new.ignored_fields | (new.fields.keys() - {"name"}))
    elif kinds()[old.kind].is_broker:  # Its pods and claims are named after it.
        yield with_persistence(Change(ChangeEffect.REPLACED, old, new))
        return
    for change in compare_pair(_with_other_fields(before, old, new), _with_other_fields(after, new, old)):
        if change.effect is ChangeEffect.REFUSED and change.persistence is Persistence.KEPT:
            state.restore(change, before, after)
        yield change


def _may_share_address(before: DeployedResource, after: DeployedResource) -> bool:
    """Return whether two resources may be one."""
    old, new = before.facts.resource, after.facts.resource
    return may_be_equal(old.name.value, new.name.value) and may_be_equal(old.namespace, new.namespace)


def _resource_pairs(old: Deployed, new: Deployed) -> Iterator[tuple[DeployedResource, list[DeployedResource]]]:
    """Yield each old resource with its possible successors."""
    identities: tuple[Callable[[DeployedResource], Hashable], ...] = (
        lambda entry: (entry.managed.scope, entry.managed.address),
        lambda entry: entry.managed.address,
        lambda entry: (entry.managed.scope, _broker_name(entry)),
        lambda entry: (entry.managed.scope, entry.managed.kind, entry.facts.resource.name.value),
        _broker_name,
        _cluster_role,
    )
    # Two plain manifests may declare one resource, and the removal of one of them deletes nothing.
    plain = {_in_folder(entry.managed) for entry in new.resources.values()} - {None}
    for olds, news in matched_groups(old.resources.values(), new.resources.values(), identities):
        for entry in olds:
            if news or _in_folder(entry.managed) not in plain:
                # A successor that several resources share is as uncertain as several successors.
                yield entry, news * len(olds)


def _cluster_role(entry: DeployedResource) -> Hashable:
    """Return what a renamed cluster or node pool keeps, or None for any other resource."""
    managed = entry.managed
    return (folder_of(managed.scope), managed.kind, managed.traits) if kinds()[managed.kind].is_broker else None


def _broker_name(entry: DeployedResource) -> Hashable:
    return entry.managed.kind, entry.managed.broker, entry.facts.name or entry.managed.address


def _in_folder(managed: ManagedObject) -> tuple[str, str] | None:
    is_plain = managed.scope == managed.at.file
    return (managed.scope.rpartition("/")[0], managed.address) if is_plain else None


def _unread_kinds(old: Deployed, new: Deployed, changed: Mapping[str, bytes]) -> set[str]:
    """Return the kinds that the change may declare in a way that was not read, such as in a new template."""
    added = (entry.managed for key, entry in new.resources.items() if key not in old.resources)
    kinds = {managed.kind for managed in added if managed.name is None}
    for file, data in changed.items():
        if (file in new.unread or file not in new.read_files) and not file.endswith(_PROSE):
            kinds.update(kind.decode() for kind in _KIND.findall(data))
    return kinds


def _broker_pairs(old: Deployed, new: Deployed) -> Iterator[tuple[ImportingBroker, ImportingBroker]]:
    """Yield the brokers that accept both imports, and that look for their data in the same place."""
    added = [broker for key, broker in new.brokers.items() if key not in old.brokers]
    for key, before in old.brokers.items():
        after = new.brokers.get(key) or _moved(before, added)
        if after is None or not (before.imports.is_accepted and after.imports.is_accepted):
            continue
        locations = zip(before.imports.data_location, after.imports.data_location, strict=True)
        if all(first == second or not (first and second) for first, second in locations):
            yield before, after


def _moved(broker: ImportingBroker, added: Iterable[ImportingBroker]) -> ImportingBroker | None:
    """Return the same service under another main file."""
    namesakes = [other for other in added if broker.service and other.key[1:] == broker.key[1:]]
    return namesakes[0] if len(namesakes) == 1 else None


def _deleted_names(changed: Mapping[str, bytes]) -> set[str]:
    """Return the operands of the delete commands in edited scripts. A script that only deletes joins no deployment."""
    scripts = (data.decode(errors="replace") for file, data in changed.items() if file.endswith(".sh"))
    commands = (operands for script in scripts for operands in _DELETION.findall(script))
    return {word.strip("\"'") for operands in commands for word in operands.split()}


def _import_changes(
    before: ImportingBroker, after: ImportingBroker, deleted: set[str], state: ResultingState
) -> Iterator[Change]:
    scope, persistence = "#".join(filter(None, after.key)), persistence_of(*after.imports.data)
    # Of two entries for one queue or exchange, the first counts.
    declared = {entry.address: entry for entry in reversed(after.imports.objects)}
    existing = {entry.address: entry for entry in reversed(before.imports.objects)}
    for entry in reversed(existing.values()):
        successor = declared.get(entry.address)
        if after.imports.may_delete(entry) or (successor is None and after.imports.may_declare(entry)):
            continue
        if entry.name in deleted or (successor is not None and successor.settings == entry.settings):
            continue
        old = imported_object(entry, before.project, scope)
        if old.persistence is Persistence.KEPT or persistence is Persistence.LOST:
            old = replace(old, persistence=persistence)
        new = None
        if successor is not None:
            new = replace(imported_object(successor, after.project, scope), persistence=old.persistence)
        changes = _compared(old, new) if entry.kind else []
        yield from changes
        change = next((change for change in changes if change.effect in _KEEPING), None)
        if old.persistence is Persistence.KEPT and (change or successor is None):
            state.keep(entry, successor, source=before.project, broker=after, change=change)
