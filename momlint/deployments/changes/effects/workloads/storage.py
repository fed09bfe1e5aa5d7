"""Finds the edits of what brokers store their data in.

No reader describes these objects, so they are read from the edited files. PersistentVolumeClaims are compared. The
table has no rows for volumes, storage classes and coordinators such as ZooKeeper, so their edits are only named.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from momlint.base.drives import nearness
from momlint.deployments.changes.effects.matching import compare_pair, matched_groups, may_be_equal
from momlint.deployments.changes.effects.records import (
    Change,
    ChangeEffect,
    ManagedObject,
    ManagedObjects,
    Unread,
    document_fields,
    documents_in,
    location_of,
)
from momlint.deployments.changes.effects.workloads.reading import Workload
from momlint.readers.formats.kubernetes import WORKLOADS
from momlint.readers.formats.model import Project
from momlint.readers.products.managed import value_at
from momlint.source.values import Scalar, Table, Value, folder_of, text_at, walk

CLAIM: Final = "PersistentVolumeClaim"

_STORAGE_KINDS = ("PersistentVolume", "StorageClass")
_COORDINATOR = "coordinator"


def claim_changes(
    old: ManagedObjects, new: ManagedObjects, old_brokers: Collection[Workload], new_brokers: Collection[Workload]
) -> Iterator[Change]:
    """Yield the effects on the claims that a broker mounts in both revisions."""
    mounted = {(broker.managed.scope, broker.claim) for broker in new_brokers}
    identities = (lambda claim: (claim.scope, claim.broker, claim.name), lambda claim: claim.name)
    for olds, news in matched_groups(old.objects, new.objects, identities):
        for claim in olds:
            user = _user(claim, old_brokers)
            if user is not None and (news or (user.managed.scope, user.claim) in mounted):
                held = replace(claim, contents=user.managed.contents, deployed_by=user.managed.deployed_by)
                yield from _compared(held, news, may_remain=bool(new.unread))


def supporting_changes(
    old: Mapping[str, bytes], new: Mapping[str, bytes], deployed: Mapping[str, bytes], coordinators: str
) -> Iterator[Change]:
    """Yield the edits between the `old` and `new` files that may concern the brokers in the `deployed` files.

    `coordinators` matches the image of a coordinator.
    """
    used = [managed for managed in _objects(old, coordinators) if _may_be_used(managed, deployed)]
    identities = (lambda managed: (managed.scope, managed.address), lambda managed: managed.address)
    for olds, news in matched_groups(used, _objects(new, coordinators), identities):
        for managed in olds:
            if len(news) == 1:
                yield from compare_pair(managed, news[0])
            else:
                yield Change(ChangeEffect.UNCHECKED, managed)


def read_claims(contents: Mapping[str, bytes]) -> ManagedObjects:
    """Return the claims in some files. The `broker` of a claim is its namespace."""
    claims = ManagedObjects()
    for file, data in contents.items():
        if CLAIM.encode() not in data or not file.endswith((".yaml", ".yml", ".json")):
            continue
        documents = documents_in(file, data)
        if not documents or b"{{" in data:
            claims.unread.append(Unread(file))
        for document in documents:
            name, namespace = value_at(document, "metadata.name"), text_at(document, "metadata", "namespace")
            if text_at(document, "kind") == CLAIM and isinstance(name, Scalar):
                claim = ManagedObject(
                    kind=CLAIM,
                    scope=file,
                    address=f"{CLAIM}/{name.value}",
                    name=name.value,
                    at=location_of(name),
                    fields=document_fields(document, Project(file)),
                    broker=namespace,
                )
                claims.objects.append(claim)
    return claims


def files_naming(claims: ManagedObjects, contents: Mapping[str, bytes]) -> set[str]:
    """Return the files that may mount one of the claims."""
    names = [claim.shown_name.encode() for claim in claims.objects]
    return {file for file, data in contents.items() if any(name in data for name in names)}


def _compared(claim: ManagedObject, successors: Sequence[ManagedObject], *, may_remain: bool) -> list[Change]:
    # A document without access modes is a patch, or Kubernetes has refused it.
    is_whole = "spec.accessModes" in claim.fields
    if len(successors) == 1 and may_be_equal(claim.broker, successors[0].broker):
        return compare_pair(claim, replace(successors[0], traits=frozenset({"updated"} if is_whole else ())))
    is_removed = is_whole and not (successors or may_remain)
    return [Change(ChangeEffect.REMOVED if is_removed else ChangeEffect.UNCHECKED, claim)]


def _user(claim: ManagedObject, brokers: Collection[Workload]) -> Workload | None:
    """Return the nearest broker that names a claim. The others may be in other environments."""
    users = (
        broker for broker in brokers if broker.claim == claim.name and may_be_equal(broker.namespace, claim.broker)
    )
    return max(users, key=lambda user: nearness(user.managed.at.file, claim.at.file), default=None)


def _objects(contents: Mapping[str, bytes], coordinators: str) -> Iterator[ManagedObject]:
    for file, data in contents.items():
        for document in documents_in(file, data):
            for kind, name, body in _definitions(document, coordinators):
                yield ManagedObject(
                    kind=kind,
                    scope=file,
                    address=f"{kind}/{name.value}",
                    name=name.value,
                    at=location_of(name),
                    fields=document_fields(body, Project(file)),
                )


def _definitions(document: Value, coordinators: str) -> Iterator[tuple[str, Scalar, Value]]:
    """Yield the kind, the name and the body of each supporting object in a manifest or a Compose file."""
    kind, name = text_at(document, "kind"), value_at(document, "metadata.name")
    services = value_at(document, "services")
    if isinstance(name, Scalar) and kind in _STORAGE_KINDS:
        yield kind, name, document
    elif isinstance(name, Scalar) and kind in WORKLOADS and _keeps_metadata(document, coordinators):
        yield _COORDINATOR, name, document
    elif isinstance(services, Table):
        for key, service in services.items():
            if _keeps_metadata(service, coordinators):
                yield _COORDINATOR, services.at[key], service


def _keeps_metadata(workload: Value, coordinators: str) -> bool:
    """Return whether a workload runs a coordinator that has a volume."""
    entries = [*walk(workload)]
    has_image = any(path[-1:] == ("image",) and re.search(coordinators, value.value) for path, value in entries)
    return has_image and any("volumes" in path or "volumeClaimTemplates" in path for path, _ in entries)


def _may_be_used(managed: ManagedObject, deployed: Mapping[str, bytes]) -> bool:
    """Return whether an object lies beside a broker, or a broker's file has its name, its class or its claim."""
    if folder_of(managed.scope) in map(folder_of, deployed):
        return True
    fields = (managed.fields.get(key) for key in ("spec.storageClassName", "spec.claimRef.name"))
    names = [managed.name, *(field.value for field in fields if field)]
    return any(name.encode(errors="replace") in data for name in filter(None, names) for data in deployed.values())
