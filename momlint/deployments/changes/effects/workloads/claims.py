"""Compares the PersistentVolumeClaims that hold brokers' data. They are read from the edited files."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from momlint.base.drives import nearness
from momlint.deployments.changes.effects.documents import document_fields, documents_in
from momlint.deployments.changes.effects.identities import matched_groups, may_be_equal
from momlint.deployments.changes.effects.matching import compare_pair
from momlint.deployments.changes.effects.records import (
    Change,
    ChangeEffect,
    ManagedObject,
    ManagedObjects,
    Unread,
    location_of,
)
from momlint.deployments.changes.effects.workloads.reading import Workload
from momlint.readers.formats.model import Project
from momlint.readers.products.managed import value_at
from momlint.source.values import Scalar, text_at

CLAIM: Final = "PersistentVolumeClaim"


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
