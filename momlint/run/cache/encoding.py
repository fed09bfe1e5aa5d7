"""Converts results to JSON and back.

A collection or record becomes a list whose first item names its class, such as ``["tuple", 1, 2]``. An entry can name
only the record classes of the modules in `_MODULES`.
"""

from __future__ import annotations

import dataclasses
import enum
from collections.abc import Iterable, Sequence
from functools import cache
from itertools import chain
from typing import Any

from momlint.base.loading import load
from momlint.base.phrasing import Phrase
from momlint.findings.masking import mask
from momlint.readers import caching

_MODULES = frozenset(
    (
        *caching.STEP_MODULES,
        "momlint.base.causes",
        "momlint.base.nouns",
        "momlint.run.cache.units",
        "momlint.findings.census",
        "momlint.findings",
        "momlint.findings.folded",
        "momlint.findings.guarantees",
        "momlint.lint.results",
        "momlint.findings.locations",
        "momlint.findings.meaning",
        "momlint.findings.root_causes",
        "momlint.findings.settings",
        "momlint.findings.summary",
        "momlint.source.gaps",
        "momlint.findings.verdict",
    )
)
_COLLECTIONS: dict[str, type] = {kind.__name__: kind for kind in (list, tuple, set, frozenset)}
_MAX_LAZY_ITEMS = 1000
NUMBERS = (int, float, bool, type(None))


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
    if not isinstance(kind, type) or kind.__module__ not in _MODULES:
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
