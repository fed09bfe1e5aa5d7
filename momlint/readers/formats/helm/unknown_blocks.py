"""Marks the objects that contain the unknown output of an absent helper, unless no check reads that part."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.helm.stand_ins import BLOCK_MARKER
from momlint.readers.formats.kubernetes import WORKLOADS, document_ranges
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.model.workloads import pod_labels, selector
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest
from momlint.source.gaps import Effect, with_effect
from momlint.source.values import Scalar

DOWNLOAD: Final = "run `helm dependency build` first"
_MARKER: Final = re.compile(rf"{BLOCK_MARKER}([\w./-]+)")
_KEY: Final = re.compile(r"( *(?:- +)?)([\w./-]+):")
_NEVER_READ: Final = re.compile(r"annotations|resources|imagePullSecrets|securityContext|\w+Probe")
#: These matter only for a broker.
_PLACEMENT: Final = frozenset(("affinity", "nodeSelector", "tolerations", "topologySpreadConstraints"))


def mark_unknown_blocks(manifest: Manifest) -> Iterator[Problem]:
    """Set `has_unread_change` on each object with an unknown block that matters, and yield a gap for the block."""
    text = manifest.source.text.text
    if BLOCK_MARKER not in text:
        return
    unknown_labels: Scalar | None = None
    for start, end in document_ranges(text):
        resource = next((resource for resource in manifest.resources if start <= resource.name.start < end), None)
        for marker in _MARKER.finditer(text, start, end):
            keys = _keys_above(text[start : marker.start()])
            at = Scalar(marker[1], manifest.source, *marker.span())
            if resource is None:
                if not re.search(r"(?m)^kind:", text[start:end]):  # The helper prints whole objects.
                    yield _gap(at)
            elif resource.kind in WORKLOADS and keys[-3:] == ["template", "metadata", "labels"]:
                unknown_labels = at
            elif _matters(keys, resource, manifest):
                yield _marked(resource, at, manifest)
    if unknown_labels is not None:
        for service in _without_pods(manifest):
            yield _marked(service, unknown_labels, manifest)


def _keys_above(before: str) -> list[str]:
    """Return the keys that lead to the end of a text, from the outermost."""
    *lines, last = before.split("\n")
    keys = []
    indent = len(last) - len(last.lstrip())
    if key := _KEY.match(last):
        keys, indent = [key[2]], len(key[1])
    for line in reversed(lines):
        key = _KEY.match(line)
        if key and len(key[1]) < indent:
            keys.append(key[2])
            indent = len(key[1])
    return keys[::-1]


def _matters(keys: list[str], resource: KubernetesObject, manifest: Manifest) -> bool:
    if keys[:2] == ["metadata", "labels"] and resource.kind in (*WORKLOADS, "Service", "ConfigMap", "Secret"):
        return resource.kind == "Pod"
    if resource.kind not in WORKLOADS:
        return "annotations" not in keys
    if keys[:2] == ["spec", "selector"] or any(map(_NEVER_READ.fullmatch, keys)):
        return False
    return resource in manifest.relevant or _PLACEMENT.isdisjoint(keys)


def _without_pods(manifest: Manifest) -> Iterator[KubernetesObject]:
    """Yield the Services whose selector matches none of the known labels."""
    labels = [pod_labels(resource) for resource in manifest.resources if resource.kind in WORKLOADS]
    for resource in manifest.resources:
        if resource.kind == "Service" and not any(selector(resource).items() <= own.items() for own in labels):
            yield resource


def _marked(resource: KubernetesObject, at: Scalar, manifest: Manifest) -> Problem:
    resource.has_unread_change = True
    is_client = resource.kind in WORKLOADS and resource not in manifest.relevant
    return with_effect(_gap(at), Effect.CLIENTS) if is_client else _gap(at)


def _gap(at: Scalar) -> Problem:
    return at.problem(phrase("helper-unknown", name=at.value), DOWNLOAD)
