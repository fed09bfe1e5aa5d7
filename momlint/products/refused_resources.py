"""Words and grades the findings about a custom resource that Kubernetes or its operator refuses (MOM813)."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.checks.certainty import graded
from momlint.findings import Fix, Problem
from momlint.formats.kubernetes import KUSTOMIZATIONS
from momlint.formats.kubernetes.discovery.inventory import inventory_of, listed_elsewhere
from momlint.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.formats.kubernetes.model.objects import KubernetesObject
from momlint.source.template_variables import unknown_names
from momlint.source.values import YAML_BOOLEANS, Scalar, Table, Value, text_at

#: The folders in which the tests of a program keep partial resources.
_TEST_DATA: Final = re.compile(r"(?:^|/)(?:src/test|testdata|fixtures)/")
_PATCH: Final = re.compile(r"(?i)(?<![a-z])patch(?:es)?(?![a-z])")
#: The annotations of ytt, which compute values in comments.
_YTT: Final = re.compile(r"#@(?: |overlay/)")


class Refusal(NamedTuple):
    """One reason to refuse a resource. `why` is a phrase."""

    at: Scalar
    why: str
    advice: str
    doubt: str = ""
    #: Whether the fault is that something is absent, as it is in any patch.
    is_omission: bool = False
    fix: Fix | None = None


def missing(at: Scalar, field: str, advice: str = "") -> Refusal:
    """Return the refusal for a required field."""
    return Refusal(at, phrase("field-missing", field=field), advice or f"add `{field}`", is_omission=True)


def is_final(resource: KubernetesObject) -> bool:
    """Return whether Kubernetes gets a resource with the fields that were read."""
    return resource.is_exact and not (resource.has_unapplied_patch or resource.has_unread_change)


def is_placeholder(text: str) -> bool:
    """Return whether a template or a script may replace a key or a value."""
    return bool(unknown_names(text)) or "{" in text or "$" in text


def lacks(value: Value, *keys: str) -> bool:
    """Return whether there is certainly nothing at a path of keys. Kubernetes drops a field that is null."""
    for key in keys:
        if not isinstance(value, Table) or any(map(is_placeholder, value)):
            break
        value = value.get(key)
    return value is None


def switch_at(value: Value, *keys: str) -> bool | None:
    """Return the boolean at a path of keys, or None if there is none."""
    return YAML_BOOLEANS.get(text_at(value, *keys).lower())


def is_test_data(resource: KubernetesObject, cluster: KubernetesCluster) -> bool:
    """Return whether a resource is input for the tests of a program."""
    return _TEST_DATA.search(_path_of(resource, cluster)) is not None


def is_excerpt(resource: KubernetesObject, cluster: KubernetesCluster) -> bool:
    """Return whether the file of a resource shows that it is not applied as it stands."""
    if is_test_data(resource, cluster) or _YTT.search(resource.body.at["kind"].source.text.text):
        return True
    return not is_built(cluster) and _PATCH.search(_path_of(resource, cluster)) is not None


def is_built(cluster: KubernetesCluster) -> bool:
    """Return whether Kustomize or Helm lists the objects, so that they are whole and are applied together."""
    return os.path.basename(cluster.project.file) in KUSTOMIZATIONS or bool(cluster.project.rendered)


def refusal_problems(
    resource: KubernetesObject, refusals: Iterable[Refusal], cluster: KubernetesCluster
) -> Iterator[Problem]:
    """Yield a problem for each refusal, unless something may change the resource first."""
    if not is_final(resource):
        return
    for refusal in refusals:
        if is_excerpt(resource, cluster):
            return
        doubt = refusal.doubt
        if refusal.is_omission and _may_be_patch(resource, cluster):
            doubt = "the file is only a patch"
        message = phrase("resource-refused", kind=resource.kind, name=resource.name.value, why=refusal.why)
        at = refusal.at
        yield graded(Problem("MOM813", at.span, message, refusal.advice, file=at.source.file, fix=refusal.fix), doubt)


def _may_be_patch(resource: KubernetesObject, cluster: KubernetesCluster) -> bool:
    if is_built(cluster):
        return False
    group = resource.api_version.partition("/")[0]
    if any(other.name.value == resource.name.value for other in listed_elsewhere(cluster, resource.kind, group)):
        return True
    name = re.escape(os.fsencode(os.path.basename(resource.file)))
    return inventory_of(cluster).mentions(rb"\b(?:patch|yq) .{0,300}" + name)


def _path_of(resource: KubernetesObject, cluster: KubernetesCluster) -> str:
    return os.path.relpath(resource.file, inventory_of(cluster).repository.root).replace(os.sep, "/")
