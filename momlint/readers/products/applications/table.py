"""Loads ``keys.toml``, which lists the words and URL schemes that identify the settings of a broker's client."""

from __future__ import annotations

import pkgutil
import tomllib
from collections.abc import Mapping, Sequence
from functools import cache
from typing import NamedTuple

from momlint.model.facts.clients import ClientProtocol, Direction, NameKind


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
