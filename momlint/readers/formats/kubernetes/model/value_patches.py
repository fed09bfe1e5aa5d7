"""Applies a chart's patches and Helm's ``--set`` to located values. No function changes its arguments."""

from __future__ import annotations

import re
from functools import reduce

from momlint.base.phrasing import phrase
from momlint.readers.formats.kubernetes.model.mappings import merged
from momlint.source.values import Invalid, Scalar, Table, Value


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
