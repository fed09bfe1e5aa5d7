"""Evaluates a kustomization that has no patches and renames nothing, without running ``kustomize``."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace
from functools import partial

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.formats.filesystem import open_source
from momlint.formats.kubernetes import WORKLOADS
from momlint.formats.kubernetes.kustomize.generators import generate
from momlint.formats.kubernetes.kustomize.tree import GENERATORS, Tree
from momlint.formats.kubernetes.manifests import Manifest, read_manifest
from momlint.formats.kubernetes.objects import KubernetesObject, labels, rewritten, tables
from momlint.source.values import Invalid, Scalar, Table, walk

MAX_OBJECTS = 20_000
_SUPPORTED = (
    "apiVersion", "kind", "metadata", "resources", "bases", "namespace", "commonLabels", "labels", "commonAnnotations",
    "images", "generatorOptions", "sortOptions", "buildMetadata", *GENERATORS,
)  # fmt: skip


def first_unsupported(tree: Tree) -> Scalar | None:
    """Return the first field that only ``kustomize`` can apply."""
    for body in (one for documents in tree.documents.values() for one in documents):
        for key in body:
            if body[key] and key not in _SUPPORTED and not (key == "configurations" and _only_names(tree, body)):
                return body.at[key]
        for path, value in walk(body):
            if path[0] == "labels" and path[1:2] in (("includeTemplates",), ("fields",)) and value.value != "false":
                return body.at["labels"]
    return None


def _only_names(tree: Tree, body: Table) -> bool:
    """Return whether `configurations` only lists references to generated names, which keep their names here."""
    files = [tree.files.get(tree.targets.get(path, ""), b"") for _, path in walk(body["configurations"])]
    return all(re.findall(rb"(?m)^[^\s#-][^:\n]*", data) == [b"nameReference"] for data in files)


class Build:
    """The `resources` of a kustomization, the `manifests` that they come from, and the `problems` of missing ones."""

    def __init__(self, tree: Tree, variables: Mapping[str, str]) -> None:
        self._tree, self._variables = tree, variables
        self._built: dict[str, list[KubernetesObject]] = {}
        self.manifests: list[Manifest] = []
        self.problems: list[Problem] = []
        self.resources = self._objects(tree.file)

    def _objects(self, file: str) -> list[KubernetesObject]:
        if file not in self._built:
            if file in self._tree.documents:
                self._built[file] = self._kustomization(self._tree.documents[file][0])
            else:
                self.manifests.append(
                    read_manifest(open_source(file, self._tree.access), self._variables, self._tree.products)
                )
                self._built[file] = self.manifests[-1].resources
        return self._built[file]

    def _kustomization(self, body: Table) -> list[KubernetesObject]:
        resources: list[KubernetesObject] = []
        for path in (*body.scalars("resources"), *body.scalars("bases")):
            if path in self._tree.missing:
                self.problems.append(self._tree.missing[path])
            else:
                resources += self._objects(self._tree.targets[path])
            if len(resources) > MAX_OBJECTS:
                raise Invalid(path, phrase("too-many-objects", limit=MAX_OBJECTS))
        for field, kind in GENERATORS.items():
            for entry in tables(body, field):
                generate(self._tree, kind, entry, resources)
        return [_transformed(one, body) for one in resources]


def _transformed(resource: KubernetesObject, body: Table) -> KubernetesObject:
    common = dict(resource.common_labels)
    for entry in tables(body, "labels"):
        if entry.string("includeSelectors") == "true":
            common |= labels(entry.table("pairs"))
    resource = replace(resource, common_labels=common | labels(body.table("commonLabels")))
    if namespace := body.string("namespace"):
        resource.namespace, resource.has_namespace = namespace, True
    for image in tables(body, "images") if resource.kind in WORKLOADS else ():
        resource.body = rewritten(resource.body, partial(_with_image, image))
    return resource


def _with_image(change: Table, key: str, value: Scalar) -> Scalar:
    if key != "image" or (name := re.sub(r"[:@][^/]*$", "", value.value)) != change.string("name"):
        return value
    version = "".join(sign + change.string(key) for sign, key in ((":", "newTag"), ("@", "digest")) if change.get(key))
    return value.with_value((change.string("newName") or name) + (version or value.value[len(name) :]))
