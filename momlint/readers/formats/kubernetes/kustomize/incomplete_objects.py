"""Finds the resources of operators that have lost a line which every object needs, or that repeat a key.

The readers skip such a resource, or see only a part of it, and Kustomize or kubectl refuses it. A file in the
``resources`` of a kustomization is neither a patch nor a template, so its objects must be whole.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes import document_ranges, operators
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest
from momlint.source.values import PackagingFile, Scalar, table_at

_IDENTITY_LINE: Final = re.compile(r"""(?m)^["']?(?P<key>apiVersion|kind)["']? *: *["']?(?P<value>[\w./-]*)""")
#: The fields of Kubernetes' ``ObjectMeta``.
_METADATA: Final = frozenset((
    "annotations", "clusterName", "creationTimestamp", "deletionGracePeriodSeconds", "deletionTimestamp", "finalizers",
    "generateName", "generation", "labels", "managedFields", "name", "namespace", "ownerReferences", "resourceVersion",
    "selfLink", "uid",
))  # fmt: skip


def incomplete_objects(manifest: Manifest, products: Products) -> Iterator[Problem]:
    """Yield a gap for each such resource in a file."""
    yield from _without_identity(manifest.source, products)
    for resource in manifest.resources:
        metadata = table_at(resource.body, "metadata")
        strays = [metadata.at[field] for field in metadata if field not in _METADATA]
        if strays and resource.operator is not None and "spec" not in resource.body:
            message = phrase("kustomization-not-read", why=phrase("field-missing", field="spec"))
            yield strays[0].problem(message, "add the line `spec:` above this field")


def repeated_keys(built: Sequence[KubernetesObject], reported: Sequence[Problem]) -> Iterator[Problem]:
    """Yield a gap for each built resource that repeats a key. Kustomize accepts one that a patch deletes.

    A missing ``---`` also repeats a key, and is among the `reported` problems.
    """
    places = {(problem.file, problem.span) for problem in reported}
    for key in dict.fromkeys(resource.repeated_key for resource in built if resource.operator):
        if key is not None and key.location not in places:
            message = phrase("kustomization-not-read", why=phrase("key-twice", key=key.value[:80]))
            yield key.problem(message, "Kustomize refuses this; remove one of them, or add the missing line above it")


def _without_identity(source: PackagingFile, products: Products) -> Iterator[Problem]:
    """Yield a gap for each document that lacks its ``apiVersion``, its ``kind`` or the ``---`` after it."""
    text = source.text.text
    for start, end in document_ranges(text):
        found = [*_IDENTITY_LINE.finditer(text, start, end)]
        keys = [match["key"] for match in found]
        if sorted(keys) in ([], ["apiVersion", "kind"]) or not _is_of_operator(found, products):
            continue
        if len(set(keys)) < len(keys):
            at = next(match for number, match in enumerate(found) if match["key"] in keys[:number])
            why, advice = phrase("key-twice", key=at["key"]), "put `---` between two objects"
        else:
            at, absent = found[0], "kind" if keys == ["apiVersion"] else "apiVersion"
            why, advice = phrase("field-missing", field=absent), f"add `{absent}`"
        key = Scalar(at["key"], source, at.start(), at.end("key"))
        yield key.problem(phrase("kustomization-not-read", why=why), advice)


def _is_of_operator(lines: Sequence[re.Match[str]], products: Products) -> bool:
    values = {match["value"] for match in lines}
    kinds = {kind for operator in operators(products) for kind in operator.kinds}
    groups = {operator.group for operator in operators(products) if operator.group}
    return not values.isdisjoint(kinds) or any(group in value for group in groups for value in values)
