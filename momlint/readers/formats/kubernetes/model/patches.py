"""Applies a chart's patches and Helm's ``--set`` to located values, and lists the fields that a patch changes.

`fields_of` reads the merge patches and JSON patches of Kustomize and ``kubectl patch``. No function changes its
arguments.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import reduce

from momlint.base.phrasing import phrase
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.kubernetes.model.mappings import merged
from momlint.source.decoding import Text
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, Value, walk
from momlint.source.yaml_values import parse_values

#: The workloads whose container lists a patch merges by name.
MERGED = ("Deployment", "StatefulSet", "DaemonSet")
_SELECTS = re.compile(r"/(?:apiVersion|kind|metadata/name(?:space)?|spec/template/spec/containers/\d+/name)")
#: The pointer to a field of a workload, its pod or a container, such as ``/spec/template/spec/containers/0/image``.
#: Group 1 matches inside the pod, group 2 matches inside a container, and group 3 holds the field's name.
_FIELD = re.compile(r"/spec/(template/spec/(containers/\d+/)?)?(?!volumeClaimTemplates)(\w+)")


def customised(defaults: Table, values: Table) -> Table:
    """Apply the ``merge`` and ``patch`` entries of a section."""
    document: Value = merged(defaults, values.table("merge"))
    for operation in values.entries("patch"):
        if isinstance(operation, Scalar) or not (path := operation.scalar("path")):
            raise Invalid(values.at["patch"], phrase("patch-without-path"))
        kind, value = operation.string("op"), operation.get("value")
        if kind in ("copy", "move"):
            source = operation.scalar("from") or path
            value = reduce(_child, _steps(source), document)
            if kind == "move":
                document = _changed(document, _steps(source), "remove", None)
        if kind != "test":
            document = _changed(document, _steps(path), kind, value)
    return document if isinstance(document, Table) else Table()


def with_setting(values: Table, path: Scalar, value: Value) -> Table:
    """Return the values with one entry set, as by ``helm --set a.b[0].c=VALUE``."""
    steps = [path.with_value(key.replace("\\.", ".")) for key in re.findall(r"(?:\\\.|[^.\[\]])+", path.value)[:32]]
    result = _changed(values, steps, "replace", value)
    return result if isinstance(result, Table) else values


def _steps(path: Scalar) -> list[Scalar]:
    return [path.with_value(segment.replace("~1", "/").replace("~0", "~")) for segment in path.value.split("/", 32)[1:]]


def _index(items: list[Value], step: Scalar) -> int:
    if step.value != "-" and not (re.fullmatch("[0-9]{1,9}", step.value) and int(step.value) <= len(items)):
        raise Invalid(step, phrase("patch-item-missing"))
    return len(items) if step.value == "-" else int(step.value)


def _child(parent: Value, step: Scalar) -> Value:
    if isinstance(parent, list):
        index = _index(parent, step)
        return parent[index] if index < len(parent) else None
    return parent.get(step.value) if isinstance(parent, Table) else None


def _changed(parent: Value, steps: list[Scalar], kind: str, value: Value) -> Value:
    """Return a copy of `parent` with the JSON Patch operation `kind` applied at the path `steps`."""
    if not steps:
        return None if kind == "remove" else value
    step, *rest = steps
    parent = [] if parent is None and step.value in ("0", "-") else parent
    child = _changed(_child(parent, step), rest, kind, value)
    if isinstance(parent, list):
        index = _index(parent, step)
        replaces = bool(rest) or kind in ("remove", "replace")
        inserted = [] if child is None else [child]
        following = parent[index + 1 :] if replaces else parent[index:]
        return [*parent[:index], *inserted, *following]
    table = merged(parent) if isinstance(parent, Table) else Table()
    table.put(step, child)
    return merged(table)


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
