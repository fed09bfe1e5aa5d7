"""Evaluates a kustomization without running ``kustomize``.

This includes the entries of ``helmCharts`` whose workloads are derived from their values.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.filesystem import open_source
from momlint.readers.formats.kubernetes import WORKLOADS
from momlint.readers.formats.kubernetes.charts.releases import release_object
from momlint.readers.formats.kubernetes.kustomize.incomplete_objects import incomplete_objects, repeated_keys
from momlint.readers.formats.kubernetes.kustomize.patch_formats import Inexact
from momlint.readers.formats.kubernetes.kustomize.patching import (
    AFFIXES,
    Patcher,
    reject_selection,
    renamed,
    with_affixes,
)
from momlint.readers.formats.kubernetes.kustomize.tree import (
    ADDING,
    GENERATORS,
    KustomizationTree,
    derived_entries,
    generate,
)
from momlint.readers.formats.kubernetes.kustomize.unapplied_patches import PATCHES
from momlint.readers.formats.kubernetes.model.mappings import build, merged
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, labels, tables
from momlint.readers.formats.kubernetes.parsing.app_template import as_written, expanded
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest
from momlint.source.values import Invalid, Scalar, Table, rewritten, walk
from momlint.source.yaml_values import parse

MAX_OBJECTS = 20_000
MAX_COMPONENTS = 1_000
_ENTRIES = {**dict.fromkeys(GENERATORS, "generator"), "images": "image", "labels": "label", "replicas": "replica"}
_SCALED = ("Deployment", "ReplicaSet", "ReplicationController", "StatefulSet")

_UNREAD_KEYS: Final = ("nameTemplate", "valuesMerge")
_GENERATED_KINDS: Final = ("", "StatefulSet", "Service", "ConfigMap", "Secret")


class KustomizeBuild:
    """The `resources` of a kustomization, the `manifests` that they come from, and the `problems` of missing ones.

    `top` is as for `after_sync`, and `unapplied` as in `Patcher`. It raises `Inexact` if it cannot rename the objects.
    """

    def __init__(self, tree: KustomizationTree, variables: Mapping[str, str], top: Table) -> None:
        self._tree, self._variables = tree, variables
        self._built: dict[str, list[KubernetesObject]] = {}
        self._components = 0
        self.manifests: list[Manifest] = []
        self.problems: list[Problem] = []
        self._patcher = Patcher(tree.products, variables, tree)
        objects = self._objects(tree.file)
        reject_selection(objects, top)
        self.resources = after_sync(renamed(objects), top, self._patcher)
        self.problems += [*repeated_keys(self.resources, self.problems)]
        self.unapplied = self._patcher.unapplied
        if self.unapplied and first_affix(tree):
            raise Inexact

    def _objects(self, file: str) -> list[KubernetesObject]:
        if file not in self._built:
            if file in self._tree.documents:
                self._built[file] = self._kustomization(self._tree.documents[file][0], [])
            else:
                manifest = self._tree.take_manifest(file, self._variables)
                self.manifests.append(manifest)
                self.problems += incomplete_objects(manifest, self._tree.products)
                self._built[file] = as_written(manifest.resources)
        return self._built[file]

    def _kustomization(self, body: Table, resources: list[KubernetesObject]) -> list[KubernetesObject]:
        """Apply a kustomization. That of a component starts with the `resources` of its parent."""
        for path in (*body.scalars("resources"), *body.scalars("bases")):
            if path in self._tree.missing:
                self.problems.append(self._tree.missing[path])
            else:
                resources += self._objects(self._tree.targets[path])
            if len(resources) > MAX_OBJECTS:
                raise Invalid(path, phrase("too-many-objects", limit=MAX_OBJECTS))
        resources += chart_releases(self._tree, body)
        reject_selection(resources, body)
        for field, kind in GENERATORS.items():
            for entry in tables(body, field):
                generate(self._tree, kind, entry, resources)
        if body.get("generators"):  # A plugin such as KSOPS may replace the values of any Secret.
            resources = [resource for resource in resources if resource.kind != "Secret"]
        for path in body.scalars("components"):
            if path in self._tree.missing:
                self.problems.append(self._tree.missing[path])
            elif (file := self._tree.targets[path]) in self._tree.documents:
                self._components += 1
                if self._components > MAX_COMPONENTS:
                    raise Invalid(path, phrase("too-many-entries", key="components", limit=MAX_COMPONENTS))
                resources = self._kustomization(self._tree.documents[file][0], resources)
                reject_selection(resources, body)
            else:
                raise Invalid(path, phrase("component-not-folder"))
        return with_affixes(_customised(resources, body, self._patcher), body)


def first_unsupported(tree: KustomizationTree) -> Scalar | None:
    """Return the first field that only ``kustomize`` can apply, apart from patches."""
    bodies = (body for documents in tree.documents.values() for body in documents)
    is_renaming = first_affix(tree) is not None
    for body in bodies:
        ignored = ("configurations",) if _only_names(tree, body) and not is_renaming else AFFIXES
        if field := unsupported_in(body, ignored):
            return field
    return None


def first_affix(tree: KustomizationTree) -> Scalar | None:
    """Return the first field that renames objects."""
    bodies = (body for documents in tree.documents.values() for body in documents)
    return next((body.at[key] for body in bodies for key in AFFIXES if body.get(key)), None)


def unsupported_in(body: Table, ignored: Sequence[str] = ()) -> Scalar | None:
    """Return the first field of one kustomization that is not on the allow-list, or has such an entry."""
    lists = allow_lists("kustomize")
    for key in lists["direct"].gaps(key for key in body if body[key] and key not in (*ignored, *ADDING)):
        return body.at[key]
    for path, value in walk(body):
        if path[0] in _ENTRIES and value.value != "false" and lists[_ENTRIES[path[0]]].gaps(path[1:2]):
            return body.at[path[0]]
    return None


def _only_names(tree: KustomizationTree, body: Table) -> bool:
    """Return whether `configurations` only lists references to generated names, which keep their names here."""
    files = [tree.files.get(tree.targets.get(path, ""), b"") for _, path in walk(body.get("configurations"))]
    return all(re.findall(rb"(?m)^[^\s#-][^:\n]*", data) == [b"nameReference"] for data in files)


def after_sync(resources: Sequence[KubernetesObject], top: Table, patcher: Patcher) -> list[KubernetesObject]:
    """Return the objects after the kustomization `top`, which Flux or Argo CD adds and which lists no files."""
    return [*expanded(_customised(as_written(resources), top, patcher), patcher.products)]


def _customised(resources: list[KubernetesObject], body: Table, patcher: Patcher) -> list[KubernetesObject]:
    """Apply the patches, namespace, labels, replicas and images of a kustomization, in the order of Kustomize."""
    for field in ("patchesStrategicMerge", "patches"):
        resources = patcher.patched(resources, body, field)
    resources = patcher.patched([_labelled(resource, body) for resource in resources], body, "patchesJson6902")
    return [_with_images(_scaled(resource, body), body) for resource in resources]


def _labelled(resource: KubernetesObject, body: Table) -> KubernetesObject:
    """Return an object with the labels and the namespace of a kustomization."""
    common, added = dict(resource.common_labels), dict(resource.added_labels)
    for entry in tables(body, "labels"):
        added |= labels(entry.table("pairs"))
        if entry.string("includeSelectors") == "true":
            common |= labels(entry.table("pairs"))
    everywhere = labels(body.table("commonLabels"))
    resource = replace(resource, common_labels=common | everywhere, added_labels=added | everywhere)
    if namespace := body.string("namespace"):
        resource.earlier_namespaces += (resource.namespace,)
        resource.namespace, resource.has_namespace = namespace, True
    return resource


def _scaled(resource: KubernetesObject, body: Table) -> KubernetesObject:
    for entry in tables(body, "replicas"):
        if resource.kind in _SCALED and entry.string("name") == resource.name.value:
            at = resource.body.at["kind"]
            count = build(at, replicas=entry.scalar("count") or "0")
            resource = replace(resource, body=merged(resource.body, build(at, spec=count)), is_patched=True)
    return resource


def _with_images(resource: KubernetesObject, body: Table) -> KubernetesObject:
    if resource.kind in WORKLOADS:
        for image in tables(body, "images"):
            resource = replace(resource, body=rewritten(resource.body, partial(_with_image, image)))
    return resource


def _with_image(change: Table, key: str, value: Scalar) -> Scalar:
    if key != "image" or (name := re.sub(r"[:@][^/]*$", "", value.value)) != change.string("name"):
        return value
    version = "".join(sign + change.string(key) for sign, key in ((":", "newTag"), ("@", "digest")) if change.get(key))
    return value.with_value((change.string("newName") or name) + (version or value.value[len(name) :]))


def chart_releases(tree: KustomizationTree, body: Table) -> Iterator[KubernetesObject]:
    """Yield the releases of one kustomization. May raise `Invalid`."""
    for source, entry in derived_entries(body, tree.products):
        layers = [*entry.scalars("valuesFile"), entry.table("valuesInline"), *entry.scalars("additionalValuesFiles")]
        values, is_changed = Table(), any(map(entry.get, _UNREAD_KEYS))
        for layer in layers:
            if isinstance(layer, Table):
                values = merged(values, layer)
            elif layer in tree.targets:
                values = merged(values, *parse(open_source(tree.targets[layer], tree.access), unique_keys=False))
            else:
                is_changed = True
        name = entry.string("releaseName") or "release-name"
        is_changed = is_changed or _may_be_patched(tree, values.string("fullnameOverride") or name)
        release = release_object(source, name, values, tree.products).placed(entry.string("namespace"))
        yield replace(release, has_unread_change=is_changed)


def _may_be_patched(tree: KustomizationTree, prefix: str) -> bool:
    """Return whether an overlay may select the objects of a chart, whose names start with `prefix`."""
    bodies = (body for documents in tree.documents.values() for body in documents)
    for entry in (entry for body in bodies for field in (*PATCHES, "replicas") for entry in body.entries(field)):
        target = entry.table("target") if isinstance(entry, Table) else Table()
        if target and target.string("kind") in _GENERATED_KINDS and not re.fullmatch(r"[\w-]+", target.string("name")):
            return True
        for path, value in walk(entry):
            text = tree.files[tree.targets[value]].decode("latin-1") if value in tree.targets else value.value
            if re.search(rf"""name["']?: *["']?{re.escape(prefix)}""", f"{'.'.join(path)}: {text}"):
                return True
    return False
