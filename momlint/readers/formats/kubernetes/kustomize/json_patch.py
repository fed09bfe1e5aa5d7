"""Applies the operations of a JSON patch (RFC 6902) as Kustomize does. Every value keeps its location."""

from __future__ import annotations

import re
from collections.abc import Sequence

from momlint.readers.formats.kubernetes.kustomize.strategic_merge import Inexact
from momlint.source.values import Scalar, Table, Value, overlaid, text_at
from momlint.source.yaml_values import MAX_DEPTH, MAX_VALUES

#: The number of values that one patch may copy or move.
_MAX_COPIED = 10_000


def operated(body: Table, operations: Sequence[Value]) -> Table:
    """Return an object after the operations. Raise `Inexact` if one of them fails."""
    result: Value = body
    copied = 0
    for operation in operations:
        if not isinstance(operation, Table):
            raise Inexact
        if text_at(operation, "op") in ("move", "copy"):  # Each copy may double the object.
            copied += _size(_value_at(result, _steps(operation, "from")), len(_steps(operation, "path")))
        if copied > _MAX_COPIED:
            raise Inexact
        result = _after(result, operation)
    if not isinstance(result, Table):
        raise Inexact
    _size(result, 0)
    return result


def _after(body: Value, operation: Table) -> Value:
    """Return `body` after one operation. Raise `Inexact` if the operation is invalid, or is a ``test`` that fails."""
    action, steps = text_at(operation, "op"), _steps(operation, "path")
    at = operation.at["path"]
    if action in ("add", "replace") and "value" in operation:
        return _changed(body, steps, action, operation["value"], at)
    if action == "remove":
        return _changed(body, steps, action, None, at)
    if action == "test" and "value" in operation and _plain(_value_at(body, steps)) == _plain(operation["value"]):
        return body
    if action not in ("move", "copy"):
        raise Inexact
    origin = _steps(operation, "from")
    value = _value_at(body, origin)
    if action == "move":
        body = _changed(body, origin, "remove", None, at)
    return _changed(body, steps, "add", value, at)


def _steps(operation: Table, key: str) -> list[str]:
    pointer = text_at(operation, key)
    if not pointer.startswith("/") or pointer.count("/") > MAX_DEPTH:
        raise Inexact
    return [step.replace("~1", "/").replace("~0", "~") for step in pointer.split("/")[1:]]


def _value_at(value: Value, steps: Sequence[str]) -> Value:
    for step in steps:
        if isinstance(value, list):
            value = value[_index(step, len(value))]
        elif isinstance(value, Table) and step in value:
            value = value[step]
        else:
            raise Inexact
    return value


def _index(step: str, length: int) -> int:
    if not re.fullmatch(r"[0-9]{1,6}", step) or int(step) >= length:
        raise Inexact
    return int(step)


def _changed(before: Value, steps: Sequence[str], action: str, value: Value, at: Scalar) -> Value:
    """Return a copy of a value after ``add``, ``replace`` or ``remove`` at the path `steps`."""
    step, *rest = steps
    if rest:
        action, value = "replace", _changed(_value_at(before, [step]), rest, action, value, at)
    if isinstance(before, list):
        items = [*before]
        if action == "add":
            items.insert(len(items) if step == "-" else _index(step, len(items) + 1), value)
        elif action == "replace":
            items[_index(step, len(items))] = value
        else:
            del items[_index(step, len(items))]
        return items
    if not isinstance(before, Table) or (action != "add" and step not in before):
        raise Inexact
    table = overlaid(before)
    if action == "remove":
        del table[step], table.at[step]
    elif rest:
        table[step] = value
    else:
        table.put(at.with_value(step), value)
    return table


def _plain(value: Value) -> object:
    if isinstance(value, Table):
        return {key: _plain(entry) for key, entry in value.items()}
    if isinstance(value, list):
        return [*map(_plain, value)]
    return value.value if value else None


def _size(value: Value, depth: int) -> int:
    """Count the parts of a value. Raise `Inexact` if it exceeds the limits of a parsed document."""
    size = 1
    parts = [*value.values()] if isinstance(value, Table) else value
    if isinstance(parts, list):
        for part in parts:
            if depth >= MAX_DEPTH or (size := size + _size(part, depth + 1)) > MAX_VALUES:
                raise Inexact
    return size
