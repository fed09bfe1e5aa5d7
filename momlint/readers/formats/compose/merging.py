"""Expands the short forms of service attributes, and merges Compose files."""

from __future__ import annotations

import re

from momlint.base.phrasing import phrase
from momlint.readers.formats.filesystem import container_path
from momlint.source.values import Invalid, Scalar, Table, Value, table_of


def normalise(service: Table) -> None:
    """Rewrite a service in place, so that each attribute has one form. Mounts become mappings keyed by target."""
    if isinstance(context := service.get("build"), Scalar):
        service["build"] = build = table_of(context=context)
        if "dockerfile" in service:  # Version 1 has this key next to `build`.
            build.put(service.at["dockerfile"], service["dockerfile"])
    if isinstance(parent := service.get("extends"), Scalar):
        service["extends"] = table_of(service=parent)
    for key in ("environment", "networks", "depends_on"):
        _list_to_table(service, key)
    for key in ("args", "additional_contexts"):
        _list_to_table(service.table("build"), key)
    if isinstance(hosts := service.get("extra_hosts"), Table):
        service["extra_hosts"] = [at.with_value(f"{host}={at.value}") for host in hosts for at in hosts.scalars(host)]
    if service.get("env_file"):
        files = Table()
        for item in service.entries("env_file"):
            entry = table_of(path=item) if isinstance(item, Scalar) else item
            if path := entry.scalar("path"):
                files.put(path.with_value(path.path() or path.value), entry)
        service["env_file"] = files
    for key in ("volumes", "configs", "secrets"):
        if service.get(key):
            service[key] = _mounts(service, key)


def merge(base: Table, override: Table, path: tuple[str, ...] = ()) -> Table:
    """Return `base` with `override` applied. `path` holds the keys that lead to both mappings."""
    merged = Table((base.at[key], value) for key, value in base.items() if key not in override.replaced)
    merged.replaced = override.replaced
    for key, value in override.items():
        old = merged.get(key)
        if old is None or _is_atomic((*path, key)):
            merged.put(override.at[key], value)
        else:
            merged[key] = _merge_values(old, value, (*path, key))
    return merged


def _is_atomic(path: tuple[str, ...]) -> bool:
    match path:
        case ("services", _, "command" | "entrypoint") | ("services", _, "build", "args", _):
            return True
        case ("services", _, "environment" | "env_file" | "volumes" | "configs" | "secrets", _):
            return True
    return False


def _merge_values(old: Value, new: Value, path: tuple[str, ...]) -> Value:
    """Merge two mappings, or append a list without the scalars that `old` has. Otherwise prefer a non-empty `new`."""
    if isinstance(old, Table) and isinstance(new, Table):
        return merge(old, new, path)
    if isinstance(old, list) and isinstance(new, list):
        seen = {item.value for item in old if isinstance(item, Scalar)}
        return old + [item for item in new if not (isinstance(item, Scalar) and item.value in seen)]
    return new or old


def _list_to_table(parent: Table, key: str) -> None:
    if isinstance(parent.get(key), list):
        table = Table()
        for item in parent.scalars(key):
            name, equals, value = item.value.partition("=")
            table.put(item.with_value(name), item.with_value(value) if equals else None)
        parent[key] = table


def _mounts(service: Table, key: str) -> Table:
    mounts = Table()
    for item in service.entries(key):
        if isinstance(item, Table):
            mount = item
        elif key == "volumes":
            mount = _short_volume(item)
        else:
            mount = table_of(source=item)
        target = mount.scalar("target" if key == "volumes" or "target" in mount else "source")
        if target is None:
            raise Invalid(service.at[key], phrase("entry-without-target", key=key))
        mounts.put(target.with_value(container_path("/run/secrets" if key == "secrets" else "/", target.value)), mount)
    return mounts


def _short_volume(item: Scalar) -> Table:
    match = re.match(r"((?:[A-Za-z]:(?=[\\/].*:/))?[^:]*):([^:]+)", item.value)
    if match is None:
        return table_of(type=item.with_value("volume"), target=item)
    kind = "volume" if re.fullmatch(r"\w[\w.-]*", match[1]) else "bind"
    volume = table_of(type=item.with_value(kind), source=item.with_value(match[1]), target=item.with_value(match[2]))
    if "ro" in item.value[match.end() + 1 :].split(","):
        volume.put(item.with_value("read_only"), item.with_value("true"))
    return volume
