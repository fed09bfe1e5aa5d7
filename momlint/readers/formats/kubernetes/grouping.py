"""Groups plain manifests into the sets that are applied together.

The manifests of a folder belong together, and references join folders. A workload refers to its ConfigMaps and Secrets,
a Service to the workloads that it selects, and a custom resource to its cluster. Each reference leads to the nearest
folder that has a matching object.

Files or folders *clash* if they define the same object. They are then alternatives, so each of them gets a set of its
own. For example, ``base/``, ``dev/`` and ``prod/`` give two sets if ``dev/`` and ``prod/`` both define the broker that
``base/`` refers to.

`plain_scope` finds the path by which a user can limit ``--var`` to one set. Advice needs that path only if other
projects may use the same variable. momlint assumes so if other files define objects of the same kind as the project's
broker.
"""

from __future__ import annotations

import os
import re
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import PurePath
from typing import NamedTuple, TypeAlias

from momlint.base.labels import VARIANT_WORDS, reserve
from momlint.readers.formats.kubernetes import BUILT_IN, CONFIG_KINDS, EXTERNAL_SECRET, ROUTES, WORKLOADS
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository
from momlint.readers.formats.kubernetes.model.external_secrets import templated_secret
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, sites_of
from momlint.readers.formats.kubernetes.model.workloads import POD_INDEX, POD_NAME, pod_labels, selector
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest
from momlint.readers.formats.kubernetes.parsing.relevance import consulted, references
from momlint.readers.formats.model import Project
from momlint.source.values import folder_of, walk

Path: TypeAlias = tuple[str, ...]
#: Maps the key of each object to a value that differs between definitions that cannot be applied together.
Definitions: TypeAlias = dict[tuple[str, ...], object]
_REPEATABLE = (*CONFIG_KINDS, EXTERNAL_SECRET, "Service")


def groups(manifests: Sequence[Manifest]) -> dict[str, dict[str, list[Manifest]]]:
    """Return the sets by main file and variant.

    A project is read again from its own files only. Each result is therefore computed from exactly those files.
    """
    projects: dict[str, dict[str, list[Manifest]]] = {}
    pending, seen = [frozenset(manifests)], set()
    for files in pending:
        for main, sets in _partition(sorted(files, key=lambda manifest: manifest.file)).items():
            used = frozenset(manifest for members in sets for manifest in members)
            if used == files:
                projects.setdefault(main, _variants(sets))
            elif used not in seen:
                seen.add(used)
                pending.append(used)
    return projects


class _Choice(NamedTuple):
    """Manifests without a clash. `words` are those of their paths below the current folder."""

    manifests: list[Manifest]
    definitions: Definitions
    words: frozenset[str]


def _partition(manifests: Sequence[Manifest]) -> dict[str, list[list[Manifest]]]:
    """Return the sets of manifests without a clash, by the file that names their project."""
    joins = Joins(manifests)
    sets = defaultdict(list)
    for component in _components(manifests, joins):
        for choice in _choices(component, 0, joins):
            if mains := [manifest for manifest in choice.manifests if manifest.relevant or manifest.is_broken]:
                main = min(mains, key=_main_file_rank)
                sets[main.file].append(sorted(choice.manifests, key=lambda manifest: manifest.file))
    return sets


def _main_file_rank(manifest: Manifest) -> tuple[bool, str]:
    """Rank a file that has only ConfigMaps and Secrets for brokers after the other files."""
    return all(resource.kind in CONFIG_KINDS for resource in manifest.relevant), manifest.file


def _components(manifests: Sequence[Manifest], joins: Joins) -> Iterator[list[Manifest]]:
    """Yield the manifests of each group of folders that references connect."""
    folders: dict[Path, list[Manifest]] = defaultdict(list)
    for manifest in manifests:
        if manifest.problems or any(
            resource in joins.members or resource.kind in ("Service", *ROUTES) for resource in manifest.resources
        ):
            folders[joins.paths[manifest.file][:-1]].append(manifest)
    neighbours = defaultdict(list)
    for first, second in joins.edges:
        neighbours[first].append(second)
        neighbours[second].append(first)
    while folders:
        component: list[Manifest] = []
        pending = [next(iter(folders))]
        for folder in pending:
            component += folders.pop(folder, ())
            pending += neighbours.pop(folder, ())
        yield sorted(component, key=lambda manifest: manifest.file)


def _choices(manifests: list[Manifest], depth: int, joins: Joins) -> list[_Choice]:
    """Return sets without a clash that together contain every manifest. The paths share their first `depth` parts."""
    if len(manifests) == 1:
        words = _words("/".join(joins.paths[manifests[0].file][depth:]))
        return [_Choice(manifests, joins.definitions(manifests[0]), words)]
    children = defaultdict(list)
    for manifest in manifests:
        children[joins.paths[manifest.file][depth]].append(manifest)
    parts = [
        choice._replace(words=choice.words | _words(name))
        for name, members in children.items()
        for choice in _choices(members, depth + 1, joins)
    ]
    return [*_combine(parts)]


def _combine(parts: Sequence[_Choice]) -> Iterator[_Choice]:
    """Build a set around each part that is in no set yet. Parts with similar names are preferred.

    For example, ``a-prod`` is combined with ``b-prod``.
    """
    definers = defaultdict(set)
    for part in parts:
        for key, value in part.definitions.items():
            definers[key].add(value)
    # The rivals are the parts that clash with another one.
    rivals = [index for index, part in enumerate(parts) if any(len(definers[key]) > 1 for key in part.definitions)]
    environments = VARIANT_WORDS & {word for index in rivals for word in parts[index].words}
    used: set[int] = set()
    for first in (*rivals, *range(len(parts))):
        if first in used:
            continue
        first_words = parts[first].words
        chosen: list[_Choice] = []
        definitions: Definitions = {}
        # Try the first part itself, then those that share the most words with it, then those with the fewest words.
        ranks = [
            (index != first, -len(first_words & other.words), len(other.words), index)
            for index, other in enumerate(parts)
        ]
        for *_, index in sorted(ranks):
            part = parts[index]
            is_foreign = (
                first_words & environments and part.words & environments and not first_words & part.words & environments
            )
            if not is_foreign and not clash(definitions, part.definitions):
                chosen.append(part)
                definitions |= part.definitions
                used.add(index)
        manifests = [*dict.fromkeys(manifest for part in chosen for manifest in part.manifests)]
        yield _Choice(manifests, definitions, first_words if rivals else frozenset())


def _words(path: str) -> frozenset[str]:
    return frozenset(re.findall(r"[^\W_]+", os.path.splitext(path)[0].lower()))


def _variants(sets: Sequence[list[Manifest]]) -> dict[str, list[Manifest]]:
    """Name each set after the words that distinguish its files from those of the other sets."""
    shared = set(sets[0]).intersection(*sets)
    words = [
        {word for manifest in members if manifest not in shared for word in _words(manifest.file)} for members in sets
    ]
    common = words[0].intersection(*words)
    taken: set[str] = set()
    return {
        reserve("-".join(sorted(set_words - common)[:3]), taken): members
        for set_words, members in zip(words, sets, strict=True)
    }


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


def plain_scope(project: Project, main: Manifest, repository: ManifestRepository) -> str:
    """Return the scope of plain manifests, or an empty string if no other file has their main kind of object."""
    project_files = {os.path.abspath(file) for file in project.texts}
    resource = next((resource for resource in main.resources if resource in main.relevant), None)
    namesakes = repository.defining(resource.kind) if resource else []
    if all(file in project_files for file in namesakes):
        return ""
    folder = folder_of(project.file)
    prefix = os.path.join(os.path.abspath(folder), "")
    for position in range(bisect_left(namesakes, prefix), len(namesakes)):
        if not namesakes[position].startswith(prefix):
            break
        if namesakes[position] not in project_files:
            return project.file
    return folder
