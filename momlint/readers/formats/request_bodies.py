"""Reads values and keys from the bodies of management API requests."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from momlint.source.values import Scalar, Table, Value


def plain_value(value: Value, convert: Callable[[Scalar], object] = lambda scalar: scalar.value) -> object:
    """Return a value without its locations. `convert` gives the value of a scalar."""
    if isinstance(value, Table):
        return {key: plain_value(entry, convert) for key, entry in value.items()}
    if isinstance(value, list):
        return [plain_value(entry, convert) for entry in value]
    return None if value is None else convert(value)


def keys_in(value: Value) -> Iterator[str]:
    """Yield the keys of a request body and of its nested settings. An unknown body yields its placeholder."""
    if isinstance(value, Table):
        yield from value
        yield from (key for inner in ("definition", "arguments", "config") for key in keys_in(value.get(inner)))
    elif isinstance(value, Scalar):
        yield value.value
