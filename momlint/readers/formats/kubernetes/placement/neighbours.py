"""Finds the budgets and workloads of a repository that a project does not list, but that may run beside its brokers.

Plain manifests are grouped by their references, and nothing refers to a budget. ``pdb.yaml`` beside ``cluster.yaml`` is
therefore found here.
"""

from __future__ import annotations

import enum
import os
import re
from collections.abc import Collection, Iterator
from functools import cached_property
from pathlib import PurePath

from momlint.base.drives import relative_path
from momlint.base.hosts import DEFAULT_NAMESPACE
from momlint.readers.formats.kubernetes import KUSTOMIZATIONS
from momlint.readers.formats.kubernetes.discovery.repository import YAML, ManifestRepository, environment_of, words_of
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.source.values import Scalar, folder_of, join, text_at


class Relation(enum.Enum):
    """Whether an object is applied with a project."""

    APPLIED = enum.auto()
    POSSIBLE = enum.auto()
    #: It lies in a folder of the project's kustomizations, which do not list it.
    UNLISTED = enum.auto()
    #: It belongs to another environment or overlay.
    FOREIGN = enum.auto()


class Neighbours:
    """The rest of the repository, as seen from the objects `owners` that start a project's brokers."""

    def __init__(
        self, cluster: KubernetesCluster, owners: Collection[KubernetesObject], repository: ManifestRepository
    ) -> None:
        self.repository, self._project, self._owners = repository, cluster.project, owners
        self._cluster = cluster
        self._listed = {(resource.kind, resource.name.value) for resource in cluster.resources}
        self._files = {join("", file) for file in (cluster.project.file, *cluster.project.texts)}
        self._folders = set(map(folder_of, self._files))
        self._paths = {path for file in self._files for path in _paths_to(file)}
        self._is_built = any(os.path.basename(file) in KUSTOMIZATIONS for file in self._files)
        self._objects: dict[str, list[KubernetesObject]] = {}

    def objects(self, *choices: Collection[str]) -> Iterator[KubernetesObject]:
        """Yield the unlisted objects of the files that contain a word from each of the `choices`."""
        having = [{file for word in words for file in self.repository.containing(word)} for words in choices]
        for file in sorted(set.intersection(*having)):
            if file not in self._objects:
                found = self._objects_in(file)
                self._objects[file] = [item for item in found if not self._is_listed(item)]
            yield from self._objects[file]

    def _is_listed(self, resource: KubernetesObject) -> bool:
        """Return whether the project has an object, or another version of it. Kustomize may change its namespace."""
        if self._is_built or not resource.has_namespace:
            return (resource.kind, resource.name.value) in self._listed
        return self._cluster.find(resource.kind, resource.name.value, resource.namespace) is not None

    def mention(self, word: str, start: str, rest: str) -> str:
        """Return a file of this environment that contains a word and matches two adjacent patterns, or an empty string.

        Only `rest` may depend on the pods, because the whole repository is searched for each distinct `start`.
        """
        for file, passages in self.repository.passages(word, start).items():
            if any(re.search(start + rest, passage) for passage in passages) and not self._is_in_other_environment(
                file
            ):
                return relative_path(file, self.repository.root)
        return ""

    def unparsed(self, *words: str) -> str:
        """Return a template or malformed file that has all the words and may be applied, or an empty string."""
        for file in self.repository.containing(words[0]):
            if file in self.repository.errors and all(file in self.repository.containing(word) for word in words):
                is_rendered = file in self._project.rendered
                if not is_rendered and not self._is_foreign(file) and self._is_in_own_chart_or_plain(file):
                    return relative_path(file, self.repository.root)
        return ""

    def _is_in_own_chart_or_plain(self, file: str) -> bool:
        chart, is_template, _ = f"./{file}".rpartition("/templates/")
        return not is_template or join("", chart) in self._folders

    def is_near(self, resource: KubernetesObject) -> bool:
        """Return whether an object lies in one of the project's folders."""
        return folder_of(join("", resource.file)) in self._folders

    def relation(self, resource: KubernetesObject) -> Relation:
        """Return whether an unlisted object is applied with the project."""
        file = join("", resource.file)
        if self._is_foreign(file):
            return Relation.FOREIGN
        relation = self._relation_by_folder(resource, file)
        is_optional = not environment_of(self.repository.words(file)) <= self._environment
        return Relation.POSSIBLE if relation is Relation.APPLIED and is_optional else relation

    def _relation_by_folder(self, resource: KubernetesObject, file: str) -> Relation:
        folder = folder_of(file)
        if file in self._files:  # A patch or a condition may have removed or renamed the object.
            return Relation.FOREIGN if self._is_built or self._project.rendered else Relation.APPLIED
        kustomization = b"".join(self.repository.files.get(join(folder, name), b"") for name in KUSTOMIZATIONS)
        if folder in self._folders:
            return Relation.UNLISTED if self._is_built else Relation.APPLIED
        if self._is_built and re.search(rb"\.\./|kind: *Component", kustomization):
            return Relation.FOREIGN
        is_plain = not (kustomization or self._is_built or "templates" in PurePath(file).parts)
        namespaces = {owner.namespace for owner in self._owners if owner.has_namespace}
        is_certain = is_plain and resource.has_namespace and resource.namespace in namespaces
        return Relation.APPLIED if is_certain else Relation.POSSIBLE

    def _is_foreign(self, file: str) -> bool:
        return self._is_in_other_environment(file) or self._has_nearer_namesake(file)

    def _is_in_other_environment(self, file: str) -> bool:
        other = environment_of(self.repository.words(file))
        return bool(other - self._environment and self._environment - other)

    @cached_property
    def _environment(self) -> frozenset[str]:
        names = " ".join(f"{owner.namespace} {owner.name.value}" for owner in self._owners)
        words = words_of(f"{self._project.variant} {names}").union(*map(self.repository.words, self._files))
        return environment_of(words)

    def _has_nearer_namesake(self, file: str) -> bool:
        """Return whether another definition of a broker is closer to a file than all of the project's files are."""
        branch = next((path for path in _paths_to(file) if path not in self._paths), None)
        return branch is not None and branch in self._namesake_paths

    @cached_property
    def _namesake_paths(self) -> set[tuple[str, ...]]:
        """Return the parts of each other file that defines one of the brokers, and of each folder above it."""
        keys = {(owner.kind, owner.name.value) for owner in self._owners}
        files = {join("", file) for _, name in keys for file in self.repository.containing(name)} - self._files
        paths: set[tuple[str, ...]] = set()
        for file in sorted(files):
            if any((item.kind, item.name.value) in keys for item in self._objects_in(file)):
                paths.update(_paths_to(file))
        return paths

    def _objects_in(self, file: str) -> Iterator[KubernetesObject]:
        data = self.repository.files.get(file, b"")
        if not file.lower().endswith(YAML) or b"openAPIV3Schema" in data:
            return
        for body in self.repository.documents(file):
            kind, namespace = text_at(body, "kind"), text_at(body, "metadata", "namespace")
            if kind and text_at(body, "metadata", "name"):
                name = body.table("metadata")["name"]
                assert isinstance(name, Scalar)
                yield KubernetesObject(
                    kind=kind,
                    api_version=text_at(body, "apiVersion"),
                    name=name,
                    namespace=namespace or DEFAULT_NAMESPACE,
                    body=body,
                    has_namespace=bool(namespace),
                )


def _paths_to(file: str) -> list[tuple[str, ...]]:
    """Return the parts of each folder above a file, outermost first, and then those of the file."""
    parts = PurePath(os.path.abspath(file)).parts
    return [parts[: depth + 1] for depth in range(len(parts))]
