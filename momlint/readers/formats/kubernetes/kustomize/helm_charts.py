"""Reads the entries of ``helmCharts`` whose workloads are derived from their values."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from momlint.readers.formats.filesystem import open_source
from momlint.readers.formats.kubernetes.charts.sources import release_object
from momlint.readers.formats.kubernetes.kustomize.patches import PATCHES
from momlint.readers.formats.kubernetes.kustomize.tree import KustomizationTree, derived_entries
from momlint.readers.formats.kubernetes.model.mappings import merged
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.source.values import Table, walk
from momlint.source.yaml_values import parse

_UNREAD_KEYS: Final = ("nameTemplate", "valuesMerge")
_GENERATED_KINDS: Final = ("", "StatefulSet", "Service", "ConfigMap", "Secret")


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
