"""Finds the edits of a broker's Service that Kubernetes refuses. A Service keeps its ``clusterIP`` for life."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping

from momlint.deployments.changes.effects.documents import document_fields, documents_in
from momlint.deployments.changes.effects.matching import compare_pair
from momlint.deployments.changes.effects.records import Change, ManagedObject, location_of
from momlint.deployments.changes.effects.workloads.comparison import is_forced
from momlint.readers.formats.model import Project
from momlint.readers.products.managed import value_at
from momlint.source.values import Scalar, text_at, walk

_ADDRESS = "spec.clusterIP"
#: No address, a headless Service, or an IP address. Anything else is a placeholder.
_LITERAL = re.compile(r"|None|[0-9.]+|[0-9a-f]*:[0-9a-f:]+")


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
