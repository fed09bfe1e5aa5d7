"""Words the findings about an object that Kubernetes or an operator refuses (MOM813)."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from momlint.base.drives import relative_path
from momlint.base.phrasing import phrase
from momlint.findings import Fix, Problem
from momlint.readers.formats.kubernetes import KUSTOMIZATIONS
from momlint.readers.formats.kubernetes.discovery.custom_resources import inventory_of, listed_elsewhere
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.source.placeholders import unknown_names
from momlint.source.values import YAML_BOOLEANS, Scalar, Table, Value, text_at

#: The folders in which the tests of a program keep partial resources.
_TEST_DATA: Final = re.compile(r"(?:^|/)(?:src/test|testdata|fixtures)/")
_PATCH: Final = re.compile(r"(?i)(?<![a-z])patch(?:es)?(?![a-z])")
#: The annotations of ytt, which compute values in comments.
_YTT: Final = re.compile(r"#@(?: |overlay/)")
#: Text that a script may replace, such as ``REPLICAS`` or ``%size%``.
STAND_IN: Final = re.compile(r"[A-Z][A-Z0-9_-]{2,}|[#%@_<(].*|(?i:.*(?:xx|change.?me|replace|placeholder).*)")
#: Unquoted text that YAML does not read as a string.
NOT_A_STRING: Final = re.compile(r"true|false|-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?")
#: A part of a name that a script may replace, as in ``kafka-ID`` or ``kafka-%i%``.
_MARKER: Final = re.compile(r"(?<![A-Za-z0-9])[A-Z]{2,}(?![a-z])|[A-Z]{4}|[#@<(]|%.|__")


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


def may_be_replaced(text: str) -> bool:
    """Return whether an invalid value looks like one that a template or a script replaces."""
    return is_placeholder(text) or bool(STAND_IN.fullmatch(text) or _MARKER.search(text))


def is_template_tag(value: Table | list[Value]) -> bool:
    """Return whether a collection is how YAML reads a tag such as ``{name}`` or ``[[ name ]]``."""
    if isinstance(value, list):
        return len(value) == 1 and isinstance(value[0], list)
    return [*value.values()] == [None] or any(map(is_placeholder, value))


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


def doubted_refusals(
    resource: KubernetesObject, refusals: Iterable[Refusal], cluster: KubernetesCluster
) -> Iterator[tuple[Problem, str]]:
    """Yield a problem and its doubt for each refusal, unless something may change the resource first."""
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
        yield Problem("MOM813", at.span, message, refusal.advice, file=at.source.file, fix=refusal.fix), doubt


def _may_be_patch(resource: KubernetesObject, cluster: KubernetesCluster) -> bool:
    if is_built(cluster):
        return False
    group = resource.api_version.partition("/")[0]
    if any(other.name.value == resource.name.value for other in listed_elsewhere(cluster, resource.kind, group)):
        return True
    name = re.escape(os.fsencode(os.path.basename(resource.file)))
    return inventory_of(cluster).mentions(rb"\b(?:patch|yq) .{0,300}" + name)


def _path_of(resource: KubernetesObject, cluster: KubernetesCluster) -> str:
    return relative_path(resource.file, inventory_of(cluster).repository.root)
