"""Looks up values in a parsed EMQX or NanoMQ configuration."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.model.network.locations import Token
from momlint.readers.products.config_tree import ConfigEntry, ConfigScalar, Items, Map, Value


def entry_at(block: Map | None, *path: str) -> ConfigEntry | None:
    """Return the entry at a path of lower-case keys."""
    entry = None
    current: Value | None = block
    for part in path:
        entry = current.get(part) if isinstance(current, Map) else None
        current = None if entry is None else entry.value
    return entry


def named_entry(block: Map | None, name: str) -> ConfigEntry | None:
    """Return the bridge, connector or action with a name. Upper and lower case differ in such a name."""
    return next((entry for entry in last_entries(block) if entry.key == name), None)


def map_of(entry: ConfigEntry | None) -> Map | None:
    """Return an entry's value if it is a map."""
    return entry.value if entry is not None and isinstance(entry.value, Map) else None


def last_entries(block: Map | None) -> Iterator[ConfigEntry]:
    """Yield the last entry for each key of a map."""
    if block is not None:
        yield from {entry.key: entry for entry in block.entries}.values()


def text_of(entry: ConfigEntry | None) -> Token | None:
    """Return an entry's value if it is a scalar."""
    if entry is None or not isinstance(entry.value, ConfigScalar):
        return None
    return Token(entry.value.text, entry.value.at)


def is_off(entry: ConfigEntry | None) -> bool:
    """Return whether an entry is present and false."""
    text = text_of(entry)
    return text is not None and text.text.lower() in ("false", "off", "no")


def value_of(entry: ConfigEntry | None) -> str:
    """Return the text of a scalar entry, or an empty string."""
    text = text_of(entry)
    return "" if text is None else text.text


def is_set(entry: ConfigEntry) -> bool:
    """Return whether an entry has a value that is neither empty nor turned off."""
    waiting = [entry]
    while waiting:
        inner = waiting.pop()
        if isinstance(inner.value, Map):
            if not is_off(inner.value.get("enable")):
                waiting += last_entries(inner.value)
        elif isinstance(inner.value, Items):
            if any(not (isinstance(item, Map) and is_off(item.get("enable"))) for item in inner.value.values):
                return True
        elif inner.value.text and not is_off(inner):
            return True
    return False
