"""Keeps projects and brokers as compressed bytes, which need about a thirtieth of the memory of the objects."""

from __future__ import annotations

import io
import pickle
import zlib
from types import MappingProxyType
from typing import Any

from momlint.base.credentials import credentials_of
from momlint.model.network.protocols import Family
from momlint.readers.formats.strings import LocatedString
from momlint.readers.products.registry import FAMILIES
from momlint.source.decoding import Text


def pack(value: object) -> bytes | None:
    """Return the bytes of a value, or None if a part of it is still evaluated lazily or is nested too deeply."""
    stream = io.BytesIO()
    try:
        _Pickler(stream, pickle.HIGHEST_PROTOCOL).dump(value)
    except (pickle.PicklingError, AttributeError, TypeError, RecursionError):
        return None
    return zlib.compress(stream.getbuffer(), 1)


def unpack(data: bytes) -> Any:
    """Return a copy of a value that this run has packed."""
    return pickle.loads(zlib.decompress(data))


class _Pickler(pickle.Pickler):
    def reducer_override(self, value: object) -> Any:
        """Return how to rebuild the objects that pickle cannot handle, or that must stay singletons."""
        if isinstance(value, Text):
            credentials = credentials_of(value.lines)
            return _text, (value.text, credentials.ranges, credentials.values)
        if isinstance(value, LocatedString):
            return _located, (type(value), str(value)), vars(value)
        if isinstance(value, Family):
            return _family, (value.name,)
        if isinstance(value, MappingProxyType):
            return _read_only, (dict(value),)
        return NotImplemented


def _text(content: str, ranges: set[tuple[int, int]], values: set[str]) -> Text:
    """Rebuild a text. Another process may have marked its credentials."""
    text = Text(content)
    if ranges or values:
        credentials = credentials_of(text.lines)
        credentials.ranges |= ranges
        credentials.values |= values
    return text


def _located(kind: type[LocatedString], value: str) -> LocatedString:
    return str.__new__(kind, value)


def _family(name: str) -> Family:
    return FAMILIES[name]


def _read_only(mapping: dict[Any, Any]) -> MappingProxyType[Any, Any]:
    return MappingProxyType(mapping)
