"""Lists the custom resources of a whole repository, including those in templates and in other projects.

If a resource's reference names no broker cluster, `meant_cluster` finds the one that it probably means.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

from momlint.base.compound_names import misspells
from momlint.base.read_cache import Parsed
from momlint.readers.formats.filesystem import root_of
from momlint.readers.formats.kubernetes import document_ranges
from momlint.readers.formats.kubernetes.discovery.go_templates import parse_template
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.source.placeholders import unknown_names
from momlint.source.values import Invalid, Scalar, Table, Value, text_at


def meant_cluster(cluster: KubernetesCluster, kind: str, group: str, written: str) -> Scalar | None:
    """Return the name of the object of a `kind`, anywhere in the repository, that `written` misspells.

    Return None if any object has that name or an unknown one. A quite different name gives None too, because that
    cluster may be deployed from elsewhere.
    """
    names = [resource.name for resource in cluster.of_kind(kind, group=group)]
    if not written or unknown_names(written) or any(name.value == written for name in names):
        return None
    names += [listed.name for listed in listed_elsewhere(cluster, kind, group)]
    if any(name.value == written or unknown_names(name.value) for name in names):
        return None
    return next((name for name in names if misspells(written, name.value)), None)


class ListedObject(NamedTuple):
    """An object as its file states it. An unknown part of a value is a placeholder, and `body` may be empty."""

    name: Scalar
    body: Table

    @property
    def file(self) -> str:
        """Return the file that defines the object."""
        return self.name.source.file


class ObjectInventory:
    """Finds objects by their kind. It parses only the documents that mention the kind, and each of them once."""

    def __init__(self, repository: ManifestRepository) -> None:
        self.repository = repository
        self._files: dict[tuple[str, str], list[str]] = {}
        self._objects: dict[tuple[str, str], list[ListedObject]] = {}
        self._matches: dict[bytes, bool] = {}

    def files(self, kind: str, group: str) -> list[str]:
        """Return the files that may define an object of a kind. `group` is a part of its ``apiVersion``."""
        if (kind, group) not in self._files:
            pattern, repository = re.compile(_kind_pattern(kind).encode()), self.repository
            files = repository.having(group.encode())
            self._files[kind, group] = [file for file in files if pattern.search(repository.files[file])]
        return self._files[kind, group]

    def objects(self, file: str, kind: str) -> list[ListedObject]:
        """Return the objects of a kind in one of the `files`."""
        if (file, kind) not in self._objects:
            self._objects[file, kind] = [*self._parse(file, kind)]
        return self._objects[file, kind]

    def mentions(self, pattern: bytes) -> bool:
        """Return whether a manifest or a script matches a regular expression."""
        if pattern not in self._matches:
            self._matches[pattern] = bool(self.repository.matching(pattern))
        return self._matches[pattern]

    def _parse(self, file: str, kind: str) -> Iterator[ListedObject]:
        source = self.repository.source(file)
        text, pattern = source.text.text, re.compile(_kind_pattern(kind))
        for start, end in document_ranges(text):
            match = pattern.search(text, start, end)
            if match is None or "CustomResourceDefinition" in text[start:end]:
                continue
            unknown = Scalar("${name}", source, *match.span())
            try:
                bodies = [*_with_kind([*parse_template(source, start, end)], kind)]
            except Invalid:
                bodies = [Table()]  # The template may define any object of the kind.
            for body in bodies:
                metadata = body.get("metadata")
                name = metadata.get("name") if isinstance(metadata, Table) else None
                yield ListedObject(name if isinstance(name, Scalar) else unknown, body)


_INVENTORIES: Parsed[ObjectInventory] = Parsed()


def inventory_of(cluster: KubernetesCluster) -> ObjectInventory:
    """Return the inventory of the repository that contains a project. All projects of a run share it."""
    file, access = cluster.project.file, cluster.access
    root = root_of(file, access)
    inventory = _INVENTORIES.get(root, access.contents)
    if inventory is None:
        inventory = ObjectInventory(ManifestRepository(file, access, cluster.variables, cluster.products))
        _INVENTORIES.put(root, access.contents, inventory)
    return inventory


def listed_elsewhere(cluster: KubernetesCluster, kind: str, group: str) -> Iterator[ListedObject]:
    """Yield the objects of a kind in the files that a project has neither read nor rendered."""
    inventory, project = inventory_of(cluster), cluster.project
    read_files = {resource.file for resource in cluster.of_kind(kind, group=group)} | project.rendered
    for file in inventory.files(kind, group):
        if file not in read_files:
            yield from inventory.objects(file, kind)


def _kind_pattern(kind: str) -> str:
    return rf"""kind["']? *: *["']?{kind}\b"""


def _with_kind(value: Value, kind: str) -> Iterator[Table]:
    """Yield the objects of a kind. They may be nested, as in a ``List`` or in the values of a chart."""
    if isinstance(value, Table) and text_at(value, "kind") == kind and "metadata" in value:
        yield value
    elif isinstance(value, (Table, list)):
        children = value.values() if isinstance(value, Table) else value
        for item in children:
            yield from _with_kind(item, kind)
