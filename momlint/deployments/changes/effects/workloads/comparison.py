"""Pairs the brokers of two revisions, and compares each pair and its Service.

Kubernetes refuses some edits of a Service. For example, a Service keeps its ``clusterIP`` for life.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Hashable, Iterator, Mapping
from dataclasses import replace

from momlint.deployments.changes.effects.matching import compare_pair, matched_groups, may_be_equal
from momlint.deployments.changes.effects.records import (
    Change,
    ChangeEffect,
    FieldValue,
    ManagedObject,
    Persistence,
    document_fields,
    documents_in,
    location_of,
)
from momlint.deployments.changes.effects.table import value_of
from momlint.deployments.changes.effects.workloads.reading import (
    DATA_FOLDER,
    FIXED_FIELDS,
    LIMIT_FIELDS,
    NODE_NAME,
    RETENTION,
    Workload,
)
from momlint.readers.formats.model import Project
from momlint.readers.products.managed import value_at
from momlint.source.values import Scalar, folder_of, text_at, walk

_ADDRESS = "spec.clusterIP"
#: No address, a headless Service, or an IP address. Anything else is a placeholder.
_LITERAL = re.compile(r"|None|[0-9.]+|[0-9a-f]*:[0-9a-f:]+")

#: The annotations with which Argo CD and Flux delete and create an object whose update is refused.
_FORCING = {
    "metadata.annotations.argocd.argoproj.io/sync-options": "force=true",
    "metadata.annotations.kustomize.toolkit.fluxcd.io/force": "enabled",
}
_WORKLOAD = re.compile(r"""(?im)^[ "]*kind"?: *["']?(?:StatefulSet|Deployment|DaemonSet)""")
_IDENTITIES: tuple[Callable[[Workload], Hashable], ...] = (
    lambda entry: (entry.managed.scope, entry.managed.address),
    lambda entry: (entry.managed.at.file, entry.managed.address),
    lambda entry: (entry.managed.address, folder_of(entry.managed.scope).rpartition("/")[2]),
    lambda entry: entry.managed.address,
    lambda entry: (entry.managed.scope, entry.managed.name),
    lambda entry: (entry.managed.scope, value_of(entry.managed, DATA_FOLDER).expression),
    lambda entry: (entry.managed.scope, entry.product),
    lambda entry: (folder_of(entry.managed.scope), entry.product, entry.managed.kind == "workload.service"),
)


def workload_changes(
    old: Collection[Workload], new: Collection[Workload], unread: set[str], changed: Mapping[str, bytes]
) -> Iterator[Change]:
    """Yield the effects on each broker of the base.

    `unread` has the new files and scopes that were not read in full, and `changed` the new content of the edited files.
    """
    remaining = {(entry.managed.at.file, entry.managed.address) for entry in new}
    for olds, news in matched_groups(old, new, _IDENTITIES):
        is_paired = len(olds) == len(news) and len({entry.managed.scope for entry in olds}) == 1
        for number, before in enumerate(olds):
            managed = before.managed
            if is_paired:
                for change in _edited(before, news[number]):
                    yield change if before.can_exist else replace(change, effect=ChangeEffect.HARMLESS)
            elif not before.can_exist or managed.persistence in (Persistence.LOST, Persistence.ROLLING):
                yield Change(ChangeEffect.HARMLESS, managed)
            elif news or (managed.at.file, managed.address) in remaining or _may_remain(managed, unread, changed):
                yield Change(ChangeEffect.UNCHECKED, managed)
            else:
                yield Change(ChangeEffect.REMOVED, managed)


def service_changes(old: Mapping[str, bytes], new: Mapping[str, bytes], ports: Collection[str]) -> Iterator[Change]:
    """Yield the effects of a new ``clusterIP`` on each Service that has one of the `ports`."""
    for file, data in old.items():
        later = _services(file, new.get(file, b""), ports)
        for key, before in _services(file, data, ports).items():
            if key in later:
                yield from compare_pair(before, later[key])


def _services(file: str, data: bytes, ports: Collection[str]) -> dict[tuple[str, str], ManagedObject]:
    """Return the Services of a file by namespace and name, with only their address as a field."""
    services = {}
    for document in documents_in(file, data):
        name = value_at(document, "metadata.name")
        if text_at(document, "kind") != "Service" or not isinstance(name, Scalar):
            continue
        # A patch seldom repeats the selector, and an `ExternalName` Service has no address.
        if not value_at(document, "spec.selector") or text_at(document, "spec", "type") == "ExternalName":
            continue
        has_port = any(value.value in ports for _, value in walk(value_at(document, "spec.ports")))
        fields = document_fields(document, Project(file))
        address = text_at(document, "spec", "clusterIP")
        if has_port and _LITERAL.fullmatch(address) and not is_forced(fields):
            services[text_at(document, "metadata", "namespace"), name.value] = ManagedObject(
                kind="Service",
                scope=file,
                address=f"Service/{name.value}",
                name=name.value,
                at=location_of(name),
                fields={_ADDRESS: fields[_ADDRESS]} if address else {},
            )
    return services


def is_forced(fields: Mapping[str, FieldValue]) -> bool:
    """Return whether an annotation makes Argo CD or Flux recreate an object whose update is refused."""
    return any(field in fields and word in fields[field].written.lower() for field, word in _FORCING.items())


def _may_remain(managed: ManagedObject, unread: set[str], changed: Mapping[str, bytes]) -> bool:
    """Return whether a broker may still be declared: in a template, without replicas or with an unknown image."""
    if managed.kind == "workload" or not unread.isdisjoint((managed.scope, managed.at.file)):
        return True
    name = re.escape(managed.shown_name)
    documents = (part for data in changed.values() for part in data.decode(errors="replace").split("\n---"))
    if managed.kind == "workload.service":
        return any(re.search(rf"""(?m)^ +["']?{name}["']?:""", document) for document in documents)
    named = re.compile(rf"""\bname"?: *["']?(?:{name}(?![\w.-])|\{{\{{)""")
    return any(_WORKLOAD.search(document) and named.search(document) for document in documents)


def _edited(before: Workload, after: Workload) -> list[Change]:
    old, new = before.managed, after.managed
    old_fields, new_fields, traits = {**old.fields}, {**new.fields}, {*new.traits}
    is_moved = not may_be_equal(before.namespace, after.namespace)
    is_renamed = old.kind != new.kind or not may_be_equal(old.shown_name, new.shown_name)
    # Another API version may have other defaults.
    is_converted = value_of(old, "apiVersion").value != value_of(new, "apiVersion").value
    # A new overlay of the same file may be another environment. Only its path may give a release its name.
    is_guess = old.scope != new.scope if old.at.file == new.at.file else new.kind == "workload" and is_renamed
    if not (is_moved or is_renamed or is_forced(new.fields) or is_converted or is_guess):
        traits.add("updated")
    if old.persistence in (Persistence.KEPT, Persistence.UNKNOWN):
        traits.add("keeps-data")
    if is_guess and old.persistence is Persistence.KEPT:
        old = replace(old, persistence=Persistence.UNKNOWN)
    if is_moved:
        old_fields["namespace"] = FieldValue(before.namespace, old.at)
        new_fields["namespace"] = FieldValue(after.namespace, new.at)
    elif is_renamed:
        old_fields["address"], new_fields["address"] = FieldValue(old.address, old.at), FieldValue(new.address, new.at)
    if before.folder_name and after.folder_name and folder_of(old.scope) == folder_of(new.scope):
        old_fields = _in_project(old_fields, before.folder_name, after.folder_name)
    for field in (DATA_FOLDER, NODE_NAME):
        if (field in old_fields) != (field in new_fields):
            old_fields.setdefault(field, FieldValue(None))
            new_fields.setdefault(field, FieldValue("" if new.persistence is Persistence.LOST else None))
    old_fields, new_fields = _with_known_limits(old_fields, new_fields), _with_known_limits(new_fields, old_fields)
    if RETENTION in new_fields:
        traits.add("has-retention")
    comparable = [field for field in FIXED_FIELDS if field in old_fields and field in new_fields]
    old_fields, new_fields = _with_fixed(old_fields, comparable), _with_fixed(new_fields, comparable)
    folders = {fields.get(DATA_FOLDER, FieldValue(None)).value for fields in (old_fields, new_fields)}
    # A node finds no data in another folder, whatever its name.
    ignored = frozenset({NODE_NAME, "address"} if len(folders - {None}) > 1 else ())
    new = replace(new, fields=new_fields, traits=frozenset(traits), ignored_fields=ignored)
    changes = compare_pair(replace(old, kind=new.kind, address=new.address, fields=old_fields), new)
    changes = [replace(change, old=replace(change.old, address=old.address)) for change in changes]
    if not any(change.effect.is_loss for change in changes):
        changes += _trimmed_stores(before, after)
    return changes


def _trimmed_stores(before: Workload, after: Workload) -> Iterator[Change]:
    """Yield the topics and queues that a command or a policy gives a lower limit."""
    successors = {(store.kind, store.address): store for store in after.stores}
    for old in before.stores:
        new = successors.get((old.kind, old.address))
        if new is not None and not new.ignored_fields.issuperset(LIMIT_FIELDS):
            old_fields, fields = _with_known_limits(old.fields, new.fields), _with_known_limits(new.fields, old.fields)
            changes = compare_pair(replace(old, fields=old_fields), replace(new, fields=fields))
            yield from (change for change in changes if change.effect is ChangeEffect.TRIMMED)


def _with_known_limits(fields: Mapping[str, FieldValue], others: Mapping[str, FieldValue]) -> dict[str, FieldValue]:
    """Omit the limits that are unknown in the other revision. The edit of their setting is then not compared."""
    return {field: value for field, value in fields.items() if field in others or field not in LIMIT_FIELDS}


def _with_fixed(fields: Mapping[str, FieldValue], comparable: Collection[str]) -> dict[str, FieldValue]:
    """Keep only the `comparable` ones of the `FIXED_FIELDS`. Each replaces the value of the release that states it."""
    replaced = {(fields[field].at, fields[field].written) for field in comparable}
    kept = {}
    for field, value in fields.items():
        if field in comparable or (field not in FIXED_FIELDS and (value.at, value.written) not in replaced):
            kept[field] = value
    return kept


def _in_project(fields: Mapping[str, FieldValue], old_name: str, new_name: str) -> dict[str, FieldValue]:
    """Name the volumes of the base after the work tree. The folder of a copy does not name the running project."""
    renamed = {**fields}
    for field, value in fields.items():
        if field.startswith((DATA_FOLDER, "volume at ")) and value.value and value.value.startswith(f"{old_name}_"):
            renamed[field] = replace(value, value=new_name + value.value.removeprefix(old_name))
    return renamed
