"""Converts results to JSON and back, and stores them in the cache folder, with one file for each key.

A collection or record becomes a list whose first item names its class, such as ``["tuple", 1, 2]``. An entry can name
only the record classes of the modules in `_MODULES`. No error in the folder ever fails a run.
"""

from __future__ import annotations

import contextlib
import dataclasses
import enum
import json
import os
import re
from collections.abc import Iterable, Sequence
from functools import cache
from hashlib import blake2b
from itertools import chain
from typing import Any

from momlint.base.access import MEGABYTE, read_regular
from momlint.base.loading import load
from momlint.base.phrasing import Phrase
from momlint.findings import Fix, Repair, RepairEdit
from momlint.findings.masking import mask
from momlint.readers import caching

_MODULES = frozenset(
    (
        *caching.STEP_MODULES,
        "momlint.base.causes",
        "momlint.base.nouns",
        "momlint.run.cache.results",
        "momlint.findings.census",
        "momlint.findings",
        "momlint.findings.folded",
        "momlint.findings.guarantees",
        "momlint.checking.results",
        "momlint.findings.locations",
        "momlint.findings.meaning",
        "momlint.findings.root_causes",
        "momlint.findings.settings",
        "momlint.source.gaps",
        "momlint.findings.verdict",
    )
)
#: A result with a repair or a fix is not stored.
_UNSTORED = (Fix, Repair, RepairEdit)
_COLLECTIONS: dict[str, type] = {kind.__name__: kind for kind in (list, tuple, set, frozenset)}
_MAX_LAZY_ITEMS = 1000
NUMBERS = (int, float, bool, type(None))

#: The limits of a cache folder. The entries that were used least recently are removed first.
MAX_BYTES, MAX_ENTRIES = 100 * MEGABYTE, 1000

#: The number is the version of the format. An entry without one may hold rendered Secrets.
_SUFFIX = ".2.momlint-cache"
#: The name of an entry of any version, or of a temporary file that a killed run has left.
_OWN_NAME = r"[0-9a-f]{32}(\.[0-9]+)?\.momlint-cache(\.(momlint-[0-9a-f]{8}|[0-9]+-[0-9]+)\.part)?"


class Unstorable(Exception):
    """A value has a secret, or a class that the cache does not store."""


def encode(value: Any, secrets: Iterable[str] = ()) -> Any:
    """Return the JSON form of a value. Raise `Unstorable` if a string needs masking or has one of the `secrets`."""
    strings: set[str] = set()
    encoded = _encoded(value, strings)
    if any(secret in text for secret in secrets for text in strings) or any(mask(text) != text for text in strings):
        raise Unstorable("a secret")
    return encoded


def _encoded(value: Any, strings: set[str]) -> Any:
    kind = type(value)
    if kind in NUMBERS:
        return value
    if isinstance(value, str) and kind is not Phrase and kind.__module__ not in _MODULES:
        strings.add(value[:])
        return value[:]
    label, parts = plain_parts(value) or _parts(value)
    return [label, *(_encoded(part, strings) for part in parts)]


def plain_parts(value: Any) -> tuple[str, Iterable[object]] | None:
    """Return the label and the items of a built-in collection or a phrase, or None for any other value."""
    kind = type(value)
    if _COLLECTIONS.get(kind.__name__) is kind:
        return kind.__name__, value
    if kind is dict:
        return "dict", chain.from_iterable(value.items())
    if kind is Phrase:
        return "phrase", (value[:], value.reason, dict(value.fields), value.recorded)
    return None


def plain_value(label: str, parts: list[Any]) -> object:
    """Reverse `plain_parts`. Return None for any other label."""
    if label in _COLLECTIONS:
        return _COLLECTIONS[label](parts)
    if label == "dict":
        return dict(zip(parts[::2], parts[1::2], strict=True))
    return Phrase(*parts) if label == "phrase" else None


def _parts(value: Any) -> tuple[str, Iterable[object]]:
    """Return the class label and the items of a record. Raise `Unstorable` for any other value."""
    kind = type(value)
    label = f"{kind.__module__}:{kind.__qualname__}"
    if not _is_record(kind):
        if _is_lazy_tuple(value):
            return "tuple", value
        raise Unstorable(label)
    if isinstance(value, enum.Enum):
        return label, [value.value]
    if isinstance(value, tuple):
        return label, value
    return label, [getattr(value, field.name) for field in dataclasses.fields(value)]


def _is_lazy_tuple(value: object) -> bool:
    """Return whether a short sequence stands for the tuple of its items."""
    if isinstance(value, tuple) or not isinstance(value, Sequence):
        return False
    return len(value) <= _MAX_LAZY_ITEMS and value == tuple(value)


def _is_record(kind: object) -> bool:
    if not isinstance(kind, type) or kind.__module__ not in _MODULES or kind in _UNSTORED:
        return False
    return issubclass(kind, tuple | enum.Enum) or dataclasses.is_dataclass(kind)


def decode(encoded: Any) -> Any:
    """Return the value of a JSON form. Raise `ValueError` or `TypeError` if `encode` did not write it."""
    if type(encoded) is not list:
        return encoded
    label, *rest = encoded
    parts = [decode(part) if type(part) is list else part for part in rest]
    value = plain_value(label, parts)
    return _record_class(label)(*parts) if value is None else value


@cache
def _record_class(label: str) -> Any:
    try:
        kind = load(label) if str(label).partition(":")[0] in _MODULES else None
    except AttributeError as error:
        raise ValueError(label) from error
    if not _is_record(kind):
        raise ValueError(label)
    return kind


def default_folder() -> str | None:
    """Return momlint's folder in the user's cache folder, or None if the user has no home folder."""
    parents = os.environ.get("XDG_CACHE_HOME", ""), os.path.expanduser("~/.cache")
    return next((os.path.join(parent, "momlint") for parent in parents if os.path.isabs(parent)), None)


def digest_of(data: bytes) -> str:
    """Return 32 hexadecimal digits that identify `data`."""
    return blake2b(data, digest_size=16).hexdigest()


def read_entry(folder: str, key: str) -> Any:
    """Return the value of a key, or None if its entry is missing or damaged."""
    file = os.path.join(folder, key + _SUFFIX)
    try:
        checksum, _, body = read_regular(file, MAX_BYTES).partition(b"\n")
    except OSError:
        return None
    if checksum != _checksum(key, body):
        return None
    with contextlib.suppress(OSError):  # A read-only cache is still useful.
        os.utime(file)
    return json.loads(body)


def write_entry(folder: str, key: str, value: object) -> None:
    """Replace an entry atomically, if the folder allows it. Only the user may read the entry."""
    from momlint.base.writing import atomic_replacement

    body = json.dumps(value, separators=(",", ":")).encode()
    if len(body) > MAX_BYTES // 2:
        return
    with contextlib.suppress(OSError):
        with atomic_replacement(os.path.join(folder, key + _SUFFIX)) as stream:
            os.chmod(stream.name, 0o600)
            stream.write(_checksum(key, body) + b"\n" + body)
        _evict(folder)


def remove_entries(folder: str) -> int:
    """Remove momlint's entries from a folder, and return their number. Raise `OSError` if one cannot be removed."""
    entries = _entries(folder) if os.path.exists(folder) else []
    for _, _, file in entries:
        _remove(file)
    return len(entries)


def remove_outdated_entries(folder: str) -> None:
    """Remove the entries of other formats, if the folder allows it. Raise `OSError` if it cannot be listed."""
    for name in os.listdir(folder):
        if _SUFFIX not in name and re.fullmatch(_OWN_NAME, name):
            with contextlib.suppress(OSError):
                os.unlink(os.path.join(folder, name))


def _checksum(key: str, body: bytes) -> bytes:
    return digest_of(key.encode() + body).encode()


def _entries(folder: str) -> list[tuple[int, int, str]]:
    """Return the time of last use, the size and the path of each entry, newest first."""
    entries = []
    with os.scandir(folder) as files:
        for file in files:
            if re.fullmatch(_OWN_NAME, file.name) and file.is_file(follow_symlinks=False):
                with contextlib.suppress(FileNotFoundError):  # Another run has removed it.
                    entries.append((file.stat().st_mtime_ns, file.stat().st_size, file.path))
    return sorted(entries, reverse=True)


def _evict(folder: str) -> None:
    total = 0
    for number, (_, size, file) in enumerate(_entries(folder), 1):
        total += size
        if total > MAX_BYTES or number > MAX_ENTRIES:
            _remove(file)


def _remove(file: str) -> None:
    with contextlib.suppress(FileNotFoundError):
        os.unlink(file)
