"""Builds and merges located mappings. No function changes its arguments."""

from __future__ import annotations

from functools import reduce

from momlint.base.phrasing import phrase
from momlint.source.values import Invalid, Scalar, Table, Value


def build(at: Scalar, /, **entries: Value | str) -> Table:
    """Return a mapping without its null entries. Plain strings are located at `at`."""
    table = Table()
    for key, entry in entries.items():
        value = Scalar(entry, at.source, at.start, at.end, plain=True) if isinstance(entry, str) else entry
        if value is not None:
            table.put((value if isinstance(value, Scalar) else at).with_value(key), value)
    return table


def section(table: Table, path: str) -> Table:
    """Return the mapping at a dotted path."""
    return reduce(Table.table, path.split("."), table)


def pick(table: Table, *keys: str) -> Table:
    """Return the entries that have one of these keys and a value."""
    return Table((table.at[key], table[key]) for key in keys if table.get(key))


def is_on(table: Table, key: str = "enabled") -> bool:
    """Return whether a Go template treats an entry as true."""
    value = table.scalar(key)
    if value and value.unset:
        raise Invalid(value, phrase("key-depends-on", key=key, name=value.unset))
    return bool(value and value.value and not (value.plain and value.value.lower() in ("false", "no", "off", "0")))


def merged(*tables: Table) -> Table:
    """Merge mappings as Helm does: later values win, lists are replaced, and null removes a key."""
    result = Table()
    for table in tables:
        for key, value in table.items():
            before = result.get(key)
            if isinstance(before, Table) and isinstance(value, Table):
                result[key] = merged(before, value)
            elif value is None:
                result.pop(key, None)
            else:
                result.put(table.at[key], value)
    return result
