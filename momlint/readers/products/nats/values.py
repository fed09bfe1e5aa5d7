"""Looks up values in a parsed nats-server configuration."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.model.network.locations import Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigEntry, ConfigScalar, Items, Map, Value
from momlint.source.placeholders import unknown_names


def text_of(entry: ConfigEntry | None) -> Token | None:
    """Return an entry's value if it is a non-empty scalar."""
    if entry is None or not isinstance(entry.value, ConfigScalar) or not entry.value.text:
        return None
    return Token(entry.value.text, entry.value.at)


def known_text(entry: ConfigEntry | None) -> Token | None:
    """Return an entry's value if it is a non-empty scalar without a placeholder."""
    token = text_of(entry)
    return None if token is None or unknown_names(token.text) else token


def list_of(entry: ConfigEntry | None) -> list[Value]:
    """Return the items of a list. A single value counts as a list of one."""
    if entry is None:
        return []
    return list(entry.value.values) if isinstance(entry.value, Items) else [entry.value]


def tokens_of(entry: ConfigEntry | None) -> list[Token]:
    """Return the scalars in a list."""
    return [Token(value.text, value.at) for value in list_of(entry) if isinstance(value, ConfigScalar)]


def maps_of(broker: BrokerBuilder, entry: ConfigEntry | None) -> Iterator[Map]:
    """Yield the maps in an entry, and report every other value as unread."""
    if entry is None:
        return
    for value in list_of(entry):
        if isinstance(value, Map):
            yield value
        elif not (
            isinstance(value, ConfigScalar)
            and broker.is_unknown(value.text, value.at, phrase("setting", key=entry.key))
        ):
            broker.incomplete(value.at, phrase("value-not-read", key=entry.key), "write a map in braces")


def block_of(parent: Map, *names: str) -> Map:
    """Return the map under one of these keys, or an empty map."""
    entry = parent.get(*names)
    return entry.value if entry is not None and isinstance(entry.value, Map) else Map(parent.at)


def is_on(entry: ConfigEntry | None) -> bool:
    """Return whether a setting is present and not switched off."""
    value = text_of(entry)
    return entry is not None and (value is None or value.text.lower() not in ("false", "off", "no"))


def enables_jetstream(entry: ConfigEntry | None) -> bool:
    """Return whether a ``jetstream`` setting is present and not switched off."""
    value = text_of(entry)
    return is_on(entry) and not (value and value.text.lower().startswith("disable"))
