"""Finds the folders whose manifests refer to each other, so that `grouping` can put them in one project.

A workload refers to its ConfigMaps and Secrets, a Service to the workloads that it selects, and a custom resource to
its cluster. Each reference leads to the nearest folder that has a matching object.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import PurePath
from typing import TypeAlias

from momlint.readers.formats.kubernetes import BUILT_IN, CONFIG_KINDS, EXTERNAL_SECRET, ROUTES, WORKLOADS
from momlint.readers.formats.kubernetes.model.external_secrets import templated_secret
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, sites_of
from momlint.readers.formats.kubernetes.model.workloads import POD_INDEX, POD_NAME, pod_labels, selector
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest
from momlint.readers.formats.kubernetes.parsing.relevance import consulted, references
from momlint.source.values import walk

Path: TypeAlias = tuple[str, ...]
#: Maps the key of each object to a value that differs between definitions that cannot be applied together.
Definitions: TypeAlias = dict[tuple[str, ...], object]
_REPEATABLE = (*CONFIG_KINDS, EXTERNAL_SECRET, "Service")


def clash(first: Definitions, second: Definitions) -> bool:
    """Return whether two sets of objects are alternatives or copies."""
    return any(first[key] != second[key] for key in first.keys() & second.keys())


class Joins:
    """Follows the references of the objects that concern brokers, each to the nearest folder that resolves it.

    `members` are the objects that concern brokers directly or through a reference. `edges` are pairs of folders.
    """

    def __init__(self, manifests: Sequence[Manifest]) -> None:
        self.paths = {manifest.file: PurePath(os.path.abspath(manifest.file)).parts for manifest in manifests}
        self.members = {resource for manifest in manifests for resource in manifest.relevant}
        self.edges: list[tuple[Path, Path]] = []
        resources = [resource for manifest in manifests for resource in manifest.resources]
        self._sites = sites_of(resources)
        #: The objects below each folder, by each of their `_keys`.
        self._index: dict[tuple[Path, object], list[KubernetesObject]] = defaultdict(list)
        self._workloads: dict[Path, set[object]] = defaultdict(set)
        for resource in resources:
            keys = [*self._keys(resource)]
            for folder in self._folders(resource):
                for key in keys:
                    self._index[folder, key].append(resource)
                if resource in self.members and resource.kind not in CONFIG_KINDS:
                    self._workloads[folder].add(resource.key)
        self._relevant = configs = frozenset(self.members)
        for resource in sorted(resources, key=_order):
            targets = [*self._targets(resource)]
            is_source = resource in configs or (resource.kind == EXTERNAL_SECRET and resource in self.members)
            attracting = configs if resource.kind in WORKLOADS else self.members
            if is_source or not attracting.isdisjoint(targets):
                self.members.update(targets, [resource])
                self.edges += [(self.paths[resource.file][:-1], self.paths[target.file][:-1]) for target in targets]

    def definitions(self, manifest: Manifest) -> Definitions:
        """Return the members in a file. Identical ConfigMaps, Secrets and Services may be repeated in other files."""
        members = filter(self.members.__contains__, manifest.resources)
        return {
            (*member.key, self._sites.get(member, "")): member.digest if member.kind in _REPEATABLE else member.file
            for member in members
        }

    def _keys(self, resource: KubernetesObject) -> Iterator[object]:
        """Yield the keys under which references look an object up. An empty kind means any custom resource."""
        yield resource.kind, resource.name.value
        if secret := templated_secret(resource):
            yield "Secret", secret
        if resource.operator and resource.operator.has_links and resource.kind not in BUILT_IN:
            yield "", resource.name.value
        if resource.kind in WORKLOADS:
            yield from (("label", *label) for label in pod_labels(resource).items())
            yield from (("uses", key) for key in references(resource))
        if resource in self.members:
            yield "member"

    def _folders(self, resource: KubernetesObject) -> list[Path]:
        path = self.paths[resource.file]
        return [path[:depth] for depth in range(len(path) - 1, 0, -1)]

    def _targets(self, resource: KubernetesObject) -> Iterator[KubernetesObject]:
        """Yield the objects that one object refers to or selects."""
        for key in dict.fromkeys(references(resource)):
            # A custom resource refers to its cluster, which may be in another namespace.
            yield from self._nearest(resource, key, partial(_share_namespace, resource) if key[0] else _is_cluster)
        for kind, name, field in dict.fromkeys(consulted(resource)):
            others = self._nearest(resource, (kind, name), partial(_share_namespace, resource))
            yield from (other for other in others if any(path[-1:] == (field,) for path, _ in walk(other.body)))
        if resource.kind != "Service":
            return
        wanted = selector(resource)
        shared = {label for label in wanted.items() if label[0] not in (POD_NAME, POD_INDEX)}

        def is_selected(candidate: KubernetesObject) -> bool:
            return (
                candidate.kind in WORKLOADS
                and _share_namespace(resource, candidate)
                and shared <= pod_labels(candidate).items()
            )

        if "externalName" in resource.spec:
            yield from self._nearest(resource, "member", partial(_mentions, resource.name.value))
        elif POD_NAME in wanted:
            yield from self._nearest(resource, ("StatefulSet", wanted[POD_NAME].rpartition("-")[0]), is_selected)
        elif shared:
            selected = self._nearest(resource, ("label", *min(shared)), is_selected)
            # Operators label their pods with the name of the custom resource.
            if selected:
                yield from selected
            else:
                for _, name in shared:
                    yield from self._nearest(resource, ("", name), _is_cluster)

    def _nearest(
        self, source: KubernetesObject, key: object, accept: Callable[[KubernetesObject], bool]
    ) -> list[KubernetesObject]:
        """Return the accepted objects under `key` in the nearest folder, at or above the source's, that has any."""
        source_path = self.paths[source.file]
        for folder in self._folders(source):
            candidates = [
                candidate
                for candidate in self._index.get((folder, key), ())
                if candidate is not source and accept(candidate)
            ]
            if candidates:
                beside = [candidate for candidate in candidates if self.paths[candidate.file][:-1] == source_path[:-1]]
                return beside or [
                    candidate for candidate in candidates if self._may_join(source, candidate, len(folder) + 1)
                ]
        return []

    def _may_join(self, source: KubernetesObject, target: KubernetesObject, depth: int) -> bool:
        """Return whether an object may use one in another folder. Their paths first differ at `depth`."""
        source_folder, target_folder = self.paths[source.file][:depth], self.paths[target.file][:depth]
        # A config that its own folder mounts belongs to another application.
        is_config = target in self._relevant and source.kind != "Service"
        if is_config and (target_folder, ("uses", (target.kind, target.name.value))) in self._index:
            return False
        # A folder with the same workloads is another environment.
        return self._workloads[source_folder].isdisjoint(self._workloads[target_folder])


def _order(resource: KubernetesObject) -> tuple[bool, ...]:
    """Sort an object after those that can make it a member."""
    return resource.kind in ROUTES, resource.kind == "Service", resource.kind == EXTERNAL_SECRET


def _share_namespace(first: KubernetesObject, second: KubernetesObject) -> bool:
    return first.may_be_in(second.namespace) or not second.has_namespace


def _is_cluster(resource: KubernetesObject) -> bool:
    """Return whether a custom resource refers to no other custom resource, as a cluster does."""
    return all(kind for kind, _ in references(resource))


def _mentions(host: str, resource: KubernetesObject) -> bool:
    values = resource.data.values() if resource.kind in CONFIG_KINDS else (scalar for _, scalar in walk(resource.body))
    return any(re.search(rf"(?<![\w.-]){re.escape(host)}(?![\w-])", scalar.value) for scalar in values)
