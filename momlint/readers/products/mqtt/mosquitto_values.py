"""Checks one line of a ``mosquitto.conf`` as the parsers of Mosquitto 1.6, 2.0 and 2.1 do."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import lru_cache
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At
from momlint.readers.products.catalogues import ValueType, catalogue_of, leading_number
from momlint.readers.products.catalogues.checking import FaultKind, expectation, fault_of
from momlint.readers.products.mqtt.mosquitto_syntax import MosquittoLine
from momlint.source.template_variables import unknown_names

RELEASES: Final = ("1.6", "2.0", "2.1")
BEFORE_2_1: Final = ("1.6", "2.0")
SINCE_2_1: Final = ("2.1",)


class MosquittoRefusal(NamedTuple):
    """A reason why the given `releases` do not start."""

    at: At
    what: str
    help: str
    releases: tuple[str, ...] = RELEASES


_OPTIONAL_BEFORE_2_1: Final = ("log_type", "max_connections", "persistent_client_expiration", "protocol")
_READ_BY_BRIDGE: Final = ("connection", "address", "addresses", "topic")
#: The bridge reader checks these values, or Mosquitto ignores them.
_UNCHECKED: Final = (*_READ_BY_BRIDGE, "retry_interval")


@lru_cache(maxsize=512)
def _current_type(key: str) -> ValueType | None:
    definition = catalogue_of("mosquitto").find(key, RELEASES[-1])
    return definition.types[0] if definition and definition.types else None


def choices_of(key: str) -> tuple[str, ...]:
    """Return the words that the current release accepts for a setting, or () if its value is not one of a few words."""
    value_type = _current_type(key)
    return value_type.choices if value_type else ()


def has_checked_value(key: str) -> bool:
    """Return whether `check_line` knows all valid values of a setting."""
    return _current_type(key) is not None


def check_line(line: MosquittoLine) -> tuple[MosquittoRefusal, ...]:
    """Return the reasons to refuse a known setting, regardless of the other lines."""
    return () if line.key in _READ_BY_BRIDGE and "\t" not in line.raw else _kept_refusals(line)


@lru_cache(maxsize=1024)
def _kept_refusals(line: MosquittoLine) -> tuple[MosquittoRefusal, ...]:
    return tuple(_refusals(line))


def _refusals(line: MosquittoLine) -> Iterator[MosquittoRefusal]:
    """Yield the faults of one line: a tab, a feature that some releases lack, or a missing or invalid value."""
    key = line.key
    name, *words = (word for word in line.raw.split(" ") if word)
    tab_free_words = [name]
    if choices_of(key):
        tab_free_words += words[:1]
    elif key == "topic" and len(words) > 1:
        tab_free_words += words[:2]
    if "\t" in "".join(tab_free_words):
        yield MosquittoRefusal(line.at, phrase("tab-in-line"), "replace the tab with a space")
        return
    word = words[0] if words else ""
    lacking, refusing = _disagreeing_releases(key, word)
    help_ = "remove the line, or use a release that supports it"
    if lacking:
        yield MosquittoRefusal(line.at, phrase("not-in-every-release", feature=key), help_, lacking)
    if refusing and word in choices_of(key):
        yield MosquittoRefusal(line.at, phrase("not-in-every-release", feature=f"{key} {word}"), help_, refusing)
    # The releases that still know a removed setting ignore its value.
    if key in _UNCHECKED or RELEASES[-1] in lacking or unknown_names(line.raw):
        return
    if not line.words or (key, words) == ("log_dest", ["file"]):
        releases = SINCE_2_1 if key in _OPTIONAL_BEFORE_2_1 else RELEASES
        yield MosquittoRefusal(line.at, phrase("no-value", name=key[:80]), "add a value, or remove the line", releases)
    elif key == "listener" and leading_number(word) == 0 and (len(words) == 1 or words[1].startswith("#")):
        yield _invalid(line, "write a number from 1 to 65535")  # Port 0 needs the path of a Unix socket.
    elif refusing and (value_type := _current_type(key)) and word not in value_type.choices:
        is_never_valid = len(lacking + refusing) == len(RELEASES) and (
            value_type.choices or not value_type.is_in_range(word)
        )
        yield _invalid(line, f"write {expectation([value_type])}", RELEASES if is_never_valid else refusing)
    else:
        yield from _check_text(line, words)


def _disagreeing_releases(key: str, word: str) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return the releases that lack a setting, and those that have it but refuse the first word of its value."""
    faults = {release: fault_of(catalogue_of("mosquitto"), key, word, [release]) for release in RELEASES}
    refusing = tuple(release for release, fault in faults.items() if fault and fault.kind is FaultKind.INVALID)
    return tuple(release for release, fault in faults.items() if fault and release not in refusing), refusing


def _invalid(line: MosquittoLine, help_: str, releases: tuple[str, ...] = RELEASES) -> MosquittoRefusal:
    word = line.words[0]
    return MosquittoRefusal(
        word.at, phrase("invalid-setting-value", value=word.text[:80], key=line.key), help_, releases
    )


def _check_text(line: MosquittoLine, words: list[str]) -> Iterator[MosquittoRefusal]:
    """Yield a refusal for a limit that the catalogue cannot state. `words` are the arguments."""
    key, value = line.key, words[0]
    if key == "bridge_protocol_version" and line.raw.lstrip() != f"{key} {value}":
        yield MosquittoRefusal(line.at, phrase("trailing-text", key=key), f"write exactly `{key} {value}`")
    elif key == "tls_engine_kpass_sha1" and not re.fullmatch("[0-9a-fA-F]{40}", value):
        yield MosquittoRefusal(line.at, phrase("invalid-value", key=key), "write 40 hexadecimal digits", BEFORE_2_1)
    elif key == "mount_point" and re.search("[+#]", line.value):
        yield MosquittoRefusal(
            line.at, phrase("wildcard-in-mount-point"), "remove `+`, `#` and any comment from the line"
        )
    elif key == "restart_timeout" and words[1:] and leading_number(words[1]) < max(1, leading_number(value)):
        help_ = "write the shorter delay first, and move any comment to its own line"
        yield MosquittoRefusal(line.at, phrase("restart-timeouts-reversed"), help_)
    elif key == "persistent_client_expiration" and (value[-1] not in "hdwmy" or leading_number(value) <= 0):
        releases = BEFORE_2_1 if value[-1] == "s" and leading_number(value) > 0 else RELEASES
        yield _invalid(line, "write a positive number and one of the units h, d, w, m and y", releases)
