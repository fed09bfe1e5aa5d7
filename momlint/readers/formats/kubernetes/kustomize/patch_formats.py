"""Applies a strategic merge patch or a JSON patch (RFC 6902) as Kustomize does. Every value keeps its location."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from momlint.source.values import Scalar, Table, Value, overlaid, text_at, walk
from momlint.source.yaml_values import MAX_DEPTH, MAX_VALUES

#: The number of values that one patch may copy or move.
_MAX_COPIED = 10_000

_DIRECTIVE: Final = "$patch"


class Inexact(Exception):
    """Kustomize may reject the patch, or give a result that momlint does not reproduce."""


def merged_object(body: Table, patch: Table, api_version: str) -> Table | None:
    """Return an object after a patch, or None if the patch deletes it. May raise `Inexact`."""
    if text_at(patch, _DIRECTIVE) == "replace":
        raise Inexact
    schema = _SCHEMAS.get(f"{api_version}/{text_at(body, 'kind')}")
    return _merged_table(body, patch, schema)


def with_json_patch(body: Table, operations: Sequence[Value]) -> Table:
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


class _Schema(NamedTuple):
    """The `fields` that lead to merged lists. Such a list matches its items by `key`, and by `second_key` if set."""

    fields: Mapping[str, _Schema] = {}
    key: str = ""
    second_key: str = ""


_CONTAINERS: Final = _Schema(
    {
        "env": _Schema(key="name"),
        "ports": _Schema(key="containerPort", second_key="protocol"),
        "volumeDevices": _Schema(key="devicePath"),
        "volumeMounts": _Schema(key="mountPath"),
    },
    key="name",
)
_POD_SPEC: Final = _Schema(
    {
        "containers": _CONTAINERS,
        "ephemeralContainers": _CONTAINERS,
        "hostAliases": _Schema(key="ip"),
        "imagePullSecrets": _Schema(key="name"),
        "initContainers": _CONTAINERS,
        "topologySpreadConstraints": _Schema(key="topologyKey", second_key="whenUnsatisfiable"),
        "volumes": _Schema(key="name"),
    }
)
_POD: Final = _Schema({"spec": _POD_SPEC})
_WORKLOAD: Final = _Schema({"spec": _Schema({"template": _POD})})
_CRON_JOB: Final = _Schema({"spec": _Schema({"jobTemplate": _WORKLOAD})})
#: The kinds in Kustomize's built-in schema whose merged lists momlint reads. A patch replaces any other list.
_SCHEMAS: Final = {
    "apps/v1/DaemonSet": _WORKLOAD,
    "apps/v1/Deployment": _WORKLOAD,
    "apps/v1/ReplicaSet": _WORKLOAD,
    "apps/v1/StatefulSet": _WORKLOAD,
    "batch/v1/CronJob": _CRON_JOB,
    "batch/v1/Job": _WORKLOAD,
    "batch/v1beta1/CronJob": _CRON_JOB,
    "v1/Pod": _POD,
    "v1/ReplicationController": _WORKLOAD,
    "v1/Service": _Schema({"spec": _Schema({"ports": _Schema(key="port", second_key="protocol")})}),
}


def _merged(before: Value, patch: Value, schema: _Schema | None) -> Value:
    """Return a value after its patch, or None if the patch deletes the value.

    Mappings merge, and so do lists whose schema has a key. The patch replaces any other value.
    """
    if before is not None and patch is not None and type(before) is not type(patch):
        raise Inexact
    if isinstance(patch, Table):
        return _merged_table(before if isinstance(before, Table) else Table(), patch, schema)
    if isinstance(patch, list) and schema and schema.key:
        return _merged_list(before if isinstance(before, list) else [], patch, schema)
    if any(_DIRECTIVE in path for path, _ in walk(patch)):
        raise Inexact
    return patch


def _merged_table(before: Table, patch: Table, schema: _Schema | None) -> Table | None:
    """Return a mapping after its patch, or None for ``$patch: delete``. A null value in the patch removes its key."""
    directive = text_at(patch, _DIRECTIVE)
    if directive == "delete":
        return None
    if directive not in ("", "merge", "replace") or any(key.startswith("$") for key in patch.keys() - {_DIRECTIVE}):
        raise Inexact
    result = Table() if directive == "replace" else overlaid(before)
    # Kustomize also recognises an object that a custom resource embeds.
    schema = schema or _SCHEMAS.get(_type_of(result) or _type_of(patch))
    fields = schema.fields if schema else {}
    for key in (fields.keys() & result.keys()) - patch.keys():
        _check_lists(result[key], fields[key])
    for key, value in patch.items():
        if key == _DIRECTIVE:
            continue
        new = _merged(result.get(key), value, fields.get(key))
        if new is None:
            result.pop(key, None)
            result.at.pop(key, None)
        elif isinstance(new, Table) and key in result:
            result[key] = new
        else:
            result.put(patch.at[key], new)
    return result


def _type_of(table: Table) -> str:
    api_version, kind = text_at(table, "apiVersion"), text_at(table, "kind")
    return f"{api_version}/{kind}" if api_version and kind else ""


def _check_lists(value: Value, schema: _Schema) -> None:
    """Raise `Inexact` for a list with repeated or missing keys. Kustomize rewrites it, even if no patch names it."""
    tables: list[Value] = [*_by_key(value, schema).values()] if isinstance(value, list) and schema.key else [value]
    for table in tables:
        if isinstance(table, Table):
            for key in schema.fields.keys() & table.keys():
                _check_lists(table[key], schema.fields[key])


def _by_key(items: Sequence[Value], schema: _Schema) -> dict[str, Table]:
    keyed = {text_at(item, schema.key): item for item in items if isinstance(item, Table)}
    if len(keyed) < len(items) or "" in keyed:
        raise Inexact
    return keyed


def _merged_list(before: Sequence[Value], patch: Sequence[Value], schema: _Schema) -> list[Value]:
    """Return a list after its patch, and match their items by `schema.key`.

    A patch item that has only ``$patch: replace`` discards the old items.
    """
    items = [item for item in patch if not _is_list_directive(item)]
    directives = [text_at(item, _DIRECTIVE) for item in patch if _is_list_directive(item)]
    if directives not in ([], ["replace"]) or (directives and not before):
        raise Inexact
    old, changes = _by_key([] if directives else before, schema), _by_key(items, schema)
    has_second_key = any(text_at(item, schema.second_key) for item in (*old.values(), *changes.values()))
    results: dict[str, Table | None] = {}
    for key, change in changes.items():
        is_other_item = key in old and text_at(old[key], schema.second_key) != text_at(change, schema.second_key)
        directive = text_at(change, _DIRECTIVE)
        # momlint does not reproduce these cases: a different second key, `$patch: replace` in an item, and a directive
        # for a new item or in a list that uses second keys.
        if is_other_item or directive == "replace" or (directive and (key not in old or has_second_key)):
            raise Inexact
        results[key] = _merged_table(old.get(key, Table()), change, schema)
    for key in old.keys() - changes.keys():
        _check_lists(old[key], schema._replace(key=""))
    # The items of the patch come first. With two keys, the items that the list already has keep their order.
    first = [key for key in changes if not (has_second_key and key in old)]
    current: dict[str, Table | None] = {**old, **results}
    return [current[key] for key in dict.fromkeys([*first, *old]) if current[key] is not None]


def _is_list_directive(item: Value) -> bool:
    return isinstance(item, Table) and item.keys() == {_DIRECTIVE} and isinstance(item[_DIRECTIVE], Scalar)
