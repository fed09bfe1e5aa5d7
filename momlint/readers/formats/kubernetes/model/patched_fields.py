"""Lists the fields that a merge patch or JSON patch changes, for Kustomize and ``kubectl patch``."""

from __future__ import annotations

import re
from collections.abc import Iterator

from momlint.readers.formats.allow_lists import allow_lists
from momlint.source.decoding import Text
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, Value, walk
from momlint.source.yaml_values import parse_values

#: The workloads whose container lists a patch merges by name.
MERGED = ("Deployment", "StatefulSet", "DaemonSet")
_SELECTS = re.compile(r"/(?:apiVersion|kind|metadata/name(?:space)?|spec/template/spec/containers/\d+/name)")
#: The pointer to a field of a workload, its pod or a container, such as ``/spec/template/spec/containers/0/image``.
#: Group 1 matches inside the pod, group 2 matches inside a container, and group 3 holds the field's name.
_FIELD = re.compile(r"/spec/(template/spec/(containers/\d+/)?)?(?!volumeClaimTemplates)(\w+)")


def fields_of(patch: str) -> list[str] | None:
    """Return the JSON pointers of the fields that a patch changes, or None if it is empty or malformed."""
    try:
        documents = parse_values(PackagingFile("", Text(patch), ""))
    except Invalid:
        return None
    operations: list[Value] = [document for document in documents if isinstance(document, list)]  # JSON patches.
    fields = [value.value for path, value in walk(operations) if path in (("path",), ("from",))]
    fields += (field for document in documents if not isinstance(document, list) for field in _leaves(document))
    return fields if documents else None


def is_harmless(patch: str) -> bool:
    """Return whether a patch of a `MERGED` workload sets only harmless fields, such as limits and tolerations."""
    fields = fields_of(patch)
    return fields is not None and all(map(_is_harmless_field, fields))


def _is_harmless_field(pointer: str) -> bool:
    match = _FIELD.match(pointer)
    if match is None:
        return False
    in_pod, in_container, name = match.groups()
    if in_container:
        section = "container"
    elif in_pod:
        section = "pod"
    else:
        section = "workload"
    return allow_lists("kubernetes")[section].status(name) == "harmless"


def _leaves(value: Value, path: str = "") -> Iterator[str]:
    """Yield the JSON pointer of each field that a merge patch sets or deletes."""
    parts: list[tuple[object, Value]] = []
    if isinstance(value, Table):
        parts += value.items()
    elif isinstance(value, list):
        parts += enumerate(value)
    yield from (leaf for key, part in parts for leaf in _leaves(part, f"{path}/{key}"))
    if not parts and not (isinstance(value, Scalar) and _SELECTS.fullmatch(path)):
        yield path
