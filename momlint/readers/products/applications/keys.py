"""Finds the role of a setting's key, and decides whether two keys describe the same connection.

In ``ORDERS_KAFKA_CONSUMER_TOPIC``, the *ending* ``topic`` gives the role, and the *marker* ``kafka`` names the
protocol. The words before the ending are the *scope*. ``keys.toml`` lists the endings and the markers. It also lists
the URL schemes, and `key_table` loads it.
"""

from __future__ import annotations

import pkgutil
import re
import tomllib
from collections.abc import Mapping, Sequence
from functools import cache, lru_cache
from typing import Final, NamedTuple

from momlint.model.facts.clients import ClientProtocol, Direction, NameKind

_WORD: Final = re.compile(r"[A-Z0-9]+(?![a-z])|[A-Z]?[a-z0-9]+")
#: Only Kafka has these settings, so their keys need no marker.
_KAFKA_ROLES: Final = ("bootstrap", "security_protocol", "jaas", "guarantee")
_DIRECTIONS: Final[tuple[Direction, ...]] = ("reads", "writes")


@lru_cache(maxsize=4096)
def read_key(name: str) -> SettingKey:
    """Classify a variable's name, or the keys that lead to a value, joined by dots."""
    table = key_table()
    words = words_of(name)
    for pattern, (role, direction) in table.name_keys.items():
        if len(words) > 3 and pattern.startswith(words[0]) and re.fullmatch(pattern, ".".join(words)):
            return SettingKey(words, role, words[:-1], table.markers.get(words[1]), (), direction=direction)
    is_partial = bool(words) and words[-1] in table.words["partial"]
    role, scope = _ending(words)
    if is_partial and not role:
        role, scope = _ending(words[:-1])
    else:
        is_partial = False
    if not any(role in kinds for kinds in table.names.values()):
        # Only the name of a topic, queue or the like can be partial.
        if is_partial:
            role, is_partial = "", False
    elif scope and scope[-1] in table.words["partial"]:
        is_partial = True
    last = max((index for index, word in enumerate(scope) if word in table.markers), default=-1)
    protocol = table.markers[scope[last]] if last >= 0 else None
    if role in _KAFKA_ROLES or (protocol is None and not table.words["kafka_login"].isdisjoint(words)):
        protocol = "kafka"
    return SettingKey(words, role, scope, protocol, details=scope[last + 1 :], is_partial=is_partial)


class SettingKey(NamedTuple):
    """A key in lower-case words. `role` is a key of ``[endings]``, or empty. `scope` is the words before the ending."""

    words: tuple[str, ...]
    role: str
    scope: tuple[str, ...]
    #: The protocol that the key names, if any.
    protocol: ClientProtocol | None
    #: The words of `scope` after the last marker, or all of them.
    details: tuple[str, ...]
    #: Whether the value is only a part of a name, or a pattern.
    is_partial: bool = False
    #: The direction that a framework gives the name, whichever words the key has.
    direction: Direction = ""

    @property
    def flat(self) -> str:
        """Return the key without separators."""
        return "".join(self.words)


def words_of(name: str) -> tuple[str, ...]:
    """Split a name at separators, at changes of case, and after a marker that starts a word."""
    words: list[str] = []
    for word in map(str.lower, _WORD.findall(name)):
        marker = _marker_pattern().match(word)
        if marker:
            words += filter(None, (marker[0], word[marker.end() :]))
        else:
            words.append(word)
    return tuple(words)


def connection_name(key: SettingKey) -> tuple[str, ...]:
    """Return the words that distinguish a key's connection from the client's other connections."""
    return tuple(word for word in key.scope if word not in _common_words())


def directions_in(key: SettingKey) -> frozenset[Direction]:
    """Return the directions that the words of a key name."""
    words = key_table().words
    return frozenset(direction for direction in _DIRECTIONS if not words[direction].isdisjoint(key.scope))


def is_beside(key: SettingKey, address: SettingKey, protocol: ClientProtocol) -> bool:
    """Return whether a key with the `connection_name` of an address key belongs to that address."""
    if key.protocol is not None:
        return key.protocol in (protocol, address.protocol)
    # `APP_PORT` is not the port of `APP_MQTT_HOST`, but `broker.user` is the user of `broker.url`.
    return bool(address.scope) and key.scope[: len(address.scope)] == address.scope


def _ending(words: tuple[str, ...]) -> tuple[str, tuple[str, ...]]:
    """Return the role of the longest ending, and the words before it. An ending of whole words is preferred."""
    endings = key_table().endings
    for start in range(max(len(words) - 3, 0), len(words)):
        if role := endings.get("".join(words[start:])):
            return role, words[:start]
    if words and (match := _ending_pattern().search(words[-1])):
        return endings[match[0]], (*words[:-1], words[-1][: match.start()])
    return "", words


@cache
def _marker_pattern() -> re.Pattern[str]:
    return re.compile("|".join(sorted(key_table().markers, key=len, reverse=True)))


@cache
def _ending_pattern() -> re.Pattern[str]:
    return re.compile(f"(?:{'|'.join(key_table().endings)})$")


@cache
def _common_words() -> frozenset[str]:
    table = key_table()
    return table.words["neutral"].union(table.words["reads"], table.words["writes"], table.markers)


class Scheme(NamedTuple):
    """What the scheme of a URL shows. `port` is its default port."""

    protocol: ClientProtocol
    port: int | None = None
    tls: bool | None = None


class NameKey(NamedTuple):
    """What the key of a framework shows about the name that it holds."""

    role: str
    direction: Direction


class BoundKey(NamedTuple):
    """A pattern for keys that a framework reads, and one for the values that it accepts."""

    keys: str
    pattern: str
    #: Describes `pattern` after the words "is not".
    expected: str
    #: The values that the framework takes for an unset key, so that a more general key applies.
    yielding_values: Sequence[str] = ()


class KeyTable(NamedTuple):
    """The sections of ``keys.toml``. `markers` maps each word to its protocol, and `endings` each end to its role."""

    markers: Mapping[str, ClientProtocol]
    schemes: Mapping[str, Scheme]
    transports: Mapping[tuple[ClientProtocol, str], Scheme]
    endings: Mapping[str, str]
    names: Mapping[ClientProtocol, Mapping[str, NameKind]]
    words: Mapping[str, frozenset[str]]
    kafka_services: tuple[str, ...]
    other_images: frozenset[str]
    ports: Mapping[int, ClientProtocol]
    other_ports: frozenset[int]
    short_flags: Mapping[str, Mapping[str, str]]
    name_keys: Mapping[str, NameKey]
    bound_keys: tuple[BoundKey, ...]


@cache
def key_table() -> KeyTable:
    """Return the table."""
    data = tomllib.loads((pkgutil.get_data("momlint.readers.products.applications", "keys.toml") or b"").decode())
    return KeyTable(
        markers={word: protocol for protocol, words in data["markers"].items() for word in words},
        schemes={name: Scheme(**fields) for name, fields in data["schemes"].items()},
        transports={
            (protocol, name): Scheme(protocol, **fields)
            for protocol, schemes in data["transports"].items()
            for name, fields in schemes.items()
        },
        endings={ending: role for role, endings in data["endings"].items() for ending in endings},
        names=data["names"],
        words={name: frozenset(words) for name, words in data["words"].items()},
        kafka_services=tuple(data["values"]["kafka_services"]),
        other_images=frozenset(data["values"]["other_images"]),
        ports={port: protocol for protocol, ports in data["ports"].items() for port in ports},
        other_ports=frozenset(data["values"]["other_ports"]),
        short_flags={program: tool["keys"] for tool in data["short_flags"] for program in tool["programs"]},
        name_keys={pattern: NameKey(**fields) for pattern, fields in data["name_keys"].items()},
        bound_keys=tuple(BoundKey(**fields) for fields in data["bound_keys"]),
    )
