"""Applies ``namePrefix`` and ``nameSuffix``.

Kustomize updates references after it has built all overlays. An object therefore keeps its name while momlint builds
them, and only records its `final_name`. Each function raises `Inexact` if the result could differ from Kustomize's.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from momlint.readers.formats.kubernetes import AUTOSCALER
from momlint.readers.formats.kubernetes.kustomize.patches import PATCHES
from momlint.readers.formats.kubernetes.kustomize.strategic_merge import Inexact
from momlint.readers.formats.kubernetes.kustomize.tree import GENERATORS
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.source.values import Scalar, Table, Value, text_at, walk

AFFIXES: Final = ("namePrefix", "nameSuffix")
#: The kinds whose references Kustomize updates.
_REFERRERS: Final = (
    "Deployment",
    "StatefulSet",
    "DaemonSet",
    "ReplicaSet",
    "Pod",
    "Job",
    "CronJob",
    "Ingress",
    AUTOSCALER,
)
#: The kind that a field names, by the last two keys of its path.
_REFERENCES: Final = {
    ("configMap", "name"): "ConfigMap",
    ("configMapRef", "name"): "ConfigMap",
    ("configMapKeyRef", "name"): "ConfigMap",
    ("secret", "name"): "Secret",
    ("secret", "secretName"): "Secret",
    ("secretRef", "name"): "Secret",
    ("secretKeyRef", "name"): "Secret",
    ("tls", "secretName"): "Secret",
    ("spec", "serviceName"): "Service",
    ("backend", "serviceName"): "Service",
    ("service", "name"): "Service",
}


def with_affixes(resources: Sequence[KubernetesObject], body: Table) -> list[KubernetesObject]:
    """Record the names that one kustomization gives its objects."""
    prefix, suffix = map(body.string, AFFIXES)
    if not (prefix or suffix):
        return [*resources]
    names = {resource: prefix + (resource.final_name or resource.name.value) + suffix for resource in resources}
    # These two fields apply after the affixes, so they may select an object by its new name.
    late = (entry for field in ("replicas", "patchesJson6902") for entry in walk(body.get(field)))
    selected = [value.value for path, value in late if path[-1:] == ("name",)]
    if any(name in names.values() or not re.fullmatch(r"[\w.-]+", name) for name in selected):
        raise Inexact
    return [replace(resource, final_name=names[resource]) for resource in resources]


def reject_selection(resources: Sequence[KubernetesObject], body: Table) -> None:
    """Raise `Inexact` if a kustomization may select an object by the name that its base has given it."""
    if not any(resource.final_name for resource in resources):
        return
    merges = any("behavior" in path for field in GENERATORS for path, _ in walk(body.get(field)))
    if merges or any(map(body.get, (*PATCHES, "replicas"))):
        raise Inexact


def renamed(resources: Sequence[KubernetesObject]) -> list[KubernetesObject]:
    """Give the objects their final names, and update the references to them."""
    names = {resource.key: resource.final_name for resource in resources}
    if not any(names.values()):
        return [*resources]
    # Two copies of a base make references ambiguous. The readers of custom resources also search files for names.
    if len(names) < len(resources) or any(resource.operator and resource.final_name for resource in resources):
        raise Inexact
    results = []
    for resource in resources:
        body = resource.body
        if resource.kind in _REFERRERS:
            body = _with_references(body, "", resource.namespace, names)
        name = resource.name.with_value(resource.final_name) if resource.final_name else resource.name
        results.append(replace(resource, name=name, body=body, final_name=""))
    return results


def _with_references(table: Table, parent: str, namespace: str, names: Mapping[tuple[str, str, str], str]) -> Table:
    """Copy the mapping under the key `parent`. `names` holds the new name of each object, by its key."""

    def updated(key: str, value: Value) -> Value:
        if isinstance(value, Table):
            return _with_references(value, key, namespace, names)
        if isinstance(value, list):
            return [updated(key, item) for item in value]
        is_scale_target = (parent, key) == ("scaleTargetRef", "name")
        kind = text_at(table, "kind") if is_scale_target else _REFERENCES.get((parent, key), "")
        if isinstance(value, Scalar) and (name := names.get((kind, namespace, value.value))):
            return value.with_value(name)
        return value

    return Table((table.at[key], updated(key, value)) for key, value in table.items())
