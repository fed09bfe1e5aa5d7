"""Names the edits of what brokers store their data in: volumes, storage classes and coordinators such as ZooKeeper.

No reader describes these objects, so they are read from the edited files. The table has no rows for them.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from momlint.deployments.changes.effects.documents import document_fields, documents_in
from momlint.deployments.changes.effects.identities import matched_groups
from momlint.deployments.changes.effects.matching import compare_pair
from momlint.deployments.changes.effects.records import Change, ChangeEffect, ManagedObject, location_of
from momlint.readers.formats.kubernetes import WORKLOADS
from momlint.readers.formats.model import Project
from momlint.readers.products.managed import value_at
from momlint.source.values import Scalar, Table, Value, folder_of, text_at, walk

_STORAGE_KINDS = ("PersistentVolume", "StorageClass")
_COORDINATOR = "coordinator"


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
