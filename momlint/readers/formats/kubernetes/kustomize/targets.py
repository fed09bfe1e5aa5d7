"""Selects the objects that a Kustomize patch applies to."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

from momlint.base.hosts import DEFAULT_NAMESPACE
from momlint.readers.formats.kubernetes.kustomize.strategic_merge import Inexact
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, labels
from momlint.source.values import Table, text_at

_KEYS: Final = frozenset(("group", "version", "kind", "name", "namespace", "labelSelector", "annotationSelector"))
#: The syntax that Go and Python share, without repeated groups. With few repetitions, matching takes little time.
_PATTERN: Final = re.compile(r"(?:[\w.|^$-]|\\[.d-]|\[\^?[\w.-]+\]|\((?!\?)|\)(?![*+])|[*+?](?![*+?])){1,200}")
_MAX_REPETITIONS: Final = 3
#: One term of a selector: ``app``, ``!app``, ``app!=mq`` or ``app in (a, b)``. `_satisfies` names the groups.
_TERM: Final = re.compile(r" *(!)? *([\w./-]+) *(?:(==?|!=) *([\w.-]*)| (in|notin) *\(([\w., -]*)\))? *")


def is_named_by(resource: KubernetesObject, patch: Table) -> bool:
    """Return whether a merge patch without a target identifies an object. Any earlier namespace counts."""
    identity = text_at(patch, "apiVersion"), text_at(patch, "kind"), text_at(patch, "metadata", "name")
    namespace = text_at(patch, "metadata", "namespace") or DEFAULT_NAMESPACE
    return identity == (resource.api_version, resource.kind, resource.name.value) and namespace in _namespaces(resource)


def is_selected(resource: KubernetesObject, target: Table, *, has_known_annotations: bool) -> bool:
    """Return whether the ``target`` of a patch selects an object. Raise `Inexact` if that is unknown."""
    group, _, version = resource.api_version.rpartition("/")
    for key, value in (("kind", resource.kind), ("name", resource.name.value), ("group", group), ("version", version)):
        if not _matches(target.string(key), value):
            return False
    namespaces = _namespaces(resource)
    if not any(_matches(target.string("namespace"), namespace) for namespace in (namespaces[0], namespaces[-1])):
        return False
    if not target.keys() <= _KEYS:
        raise Inexact
    by_labels, by_annotations = target.string("labelSelector"), target.string("annotationSelector")
    # A generated object has no metadata here, but the options of its generator may give it some.
    is_metadata_unknown = "metadata" not in resource.body or resource.has_unapplied_patch
    # A selector cannot be decided if the labels or annotations that it tests are unknown.
    if ((by_labels or by_annotations) and is_metadata_unknown) or (by_annotations and not has_known_annotations):
        raise Inexact
    metadata = resource.body.table("metadata")
    if by_labels and not _satisfies({**labels(metadata.table("labels")), **resource.added_labels}, by_labels):
        return False
    return not by_annotations or _satisfies(labels(metadata.table("annotations")), by_annotations)


def _namespaces(resource: KubernetesObject) -> tuple[str, ...]:
    return *resource.earlier_namespaces, resource.namespace


def _matches(pattern: str, value: str) -> bool:
    if re.fullmatch(r"[\w-]*", pattern):
        return pattern in ("", value)
    if not _PATTERN.fullmatch(pattern) or len(re.findall("[*+?]", pattern)) > _MAX_REPETITIONS:
        raise Inexact
    try:
        return re.fullmatch(pattern, value) is not None
    except re.error as error:
        raise Inexact from error


def _satisfies(pairs: Mapping[str, str], selector: str) -> bool:
    """Return whether labels or annotations satisfy every term of a selector. Raise `Inexact` for a malformed term."""
    # Split at the commas outside brackets.
    for term in re.split(r",(?![^()]*\))", selector):
        match = _TERM.fullmatch(term)
        if match is None:
            raise Inexact
        negation, key, comparison, value, membership, values = match.groups()
        if comparison:
            holds = pairs.get(key) == value
        elif membership:
            holds = pairs.get(key) in [item.strip() for item in values.split(",")]
        else:
            holds = key in pairs
        is_negated = bool(negation) or comparison == "!=" or membership == "notin"
        if holds == is_negated:
            return False
    return True
