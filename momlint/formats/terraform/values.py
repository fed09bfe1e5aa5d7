"""Terraform's values: None, booleans, numbers, strings, lists, dictionaries and the classes below."""

from __future__ import annotations

import math
import re
from abc import abstractmethod
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from momlint.base.phrasing import phrase
from momlint.formats.strings import Located, inserted, placeholder
from momlint.source.values import YAML_BOOLEANS, Invalid, Scalar, Table, Value

#: Limits of one root module. A step evaluates one expression, or produces one element or 100 characters.
MAX_STEPS = 1_000_000
MAX_DEPTH = 100


class Failure(Exception):
    """An error that Terraform would report too, and that ``try`` catches."""


class NotKnown(Exception):
    """Stops an operation that needs the unknown value `name`."""

    def __init__(self, name: str) -> None:
        super().__init__(name)
        self.name = name


@dataclass(frozen=True)
class Unknown:
    """A value that depends on `name`. If it `is_reference`, it is the value of `name` itself."""

    name: str
    is_reference: bool = False


class Lazy(Mapping[str, Any]):
    """An object whose attributes are evaluated on first use, such as a resource."""

    @abstractmethod
    def names(self) -> Iterable[str]:
        """Return the names of the declared attributes."""

    def __iter__(self) -> Iterator[str]:
        return iter(self.names())

    def __len__(self) -> int:
        return len(list(self.names()))


class Set(list[Any]):
    """A set, in Terraform's order of iteration."""

    def __init__(self, items: Iterable[Any]) -> None:
        super().__init__(distinct(items))
        if all(isinstance(item, str) for item in self) or all(isinstance(item, int | float) for item in self):
            self.sort()


class Budget:
    """Counts the work for one root module."""

    def __init__(self) -> None:
        self.steps = 0
        self.depth = 0

    def spend(self, steps: int, at: Scalar) -> None:
        """Count steps. Raise `Invalid` beyond a limit."""
        self.steps += steps
        if self.steps > MAX_STEPS:
            raise Invalid(at, phrase("evaluation-step-limit", limit=MAX_STEPS))
        if self.depth > MAX_DEPTH:
            raise Invalid(at, phrase("references-too-deep", limit=MAX_DEPTH))

    def spend_on(self, value: Any, at: Scalar) -> None:
        """Count the size of a new value. A shared element counts each time, because later operations visit it."""
        level = [value]
        for _ in range(MAX_DEPTH):
            inner: list[Any] = []
            for one in level:
                if isinstance(one, list | dict):
                    self.spend(len(one), at)
                    inner += one.values() if isinstance(one, dict) else one
                elif isinstance(one, str):
                    self.spend(len(one) // 100 + len(getattr(one, "pieces", ())) // 4, at)
            if not (level := inner):
                return
        raise Invalid(at, phrase("value-too-deep", limit=MAX_DEPTH))


def present(value: Any) -> Any:
    """Return a value whose type is known. It may contain unknown parts."""
    if isinstance(value, Unknown):
        raise NotKnown(value.name)
    return value


def known(value: Any) -> Any:
    """Return a value that has no unknown part."""
    if isinstance(value, Located) and value.unknown:
        raise NotKnown(value.unknown)
    if isinstance(value, list | dict):
        for item in value.values() if isinstance(value, dict) else value:
            known(item)
    return present(value)


def string(value: Any) -> str:
    """Convert a known value to a string."""
    if isinstance(known(value), str):
        return value  # type: ignore[no-any-return]
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, int | float):
        return str(number(value))
    raise Failure(phrase("string-required"))


def text(value: Any, at: Scalar) -> Located:
    """Convert a value that is inserted at `at` to a string. An unknown value becomes a placeholder."""
    if isinstance(value, Unknown):
        return placeholder(value.name, at)
    return inserted(value if isinstance(value, str) else string(value), at)


def number(value: Any) -> float:
    """Convert a known value to a number. A whole number has the type `int`."""
    if isinstance(known(value), str) and re.fullmatch(r"-?[0-9]{1,30}(?:\.[0-9]{1,30})?", value):
        value = float(value) if "." in value else int(value)
    if isinstance(value, bool) or not isinstance(value, int | float) or abs(value) > 1e100 or math.isnan(value):
        raise Failure(phrase("number-required"))
    return int(value) if value == int(value) else value


def boolean(value: Any) -> bool:
    """Convert a known value to a boolean."""
    if isinstance(known(value), bool) or value in ("true", "false"):
        return value in (True, "true")
    raise Failure(phrase("boolean-required"))


def sequence(value: Any) -> list[Any]:
    """Return a list or set."""
    if not isinstance(present(value), list):
        raise Failure(phrase("list-required"))
    return list(value)


def mapping(value: Any) -> Mapping[str, Any]:
    """Return a map or object."""
    present(value)
    if not isinstance(value, Mapping):
        raise Failure(phrase("map-required"))
    return value


def entries(value: Any) -> list[tuple[Any, Any]]:
    """Return the keys and elements of a collection, in the order of a ``for`` expression."""
    if isinstance(value, Mapping):
        return [(key, value[key]) for key in sorted(value)]
    return [(item if isinstance(value, Set) else index, item) for index, item in enumerate(sequence(value))]


def identity(value: Any) -> object:
    """Return a hashable form of a value. Equal values have equal forms."""
    if isinstance(value, dict):
        return frozenset((key, identity(item)) for key, item in value.items())
    if isinstance(value, list):
        return tuple(map(identity, value))
    return id(value) if isinstance(value, Lazy) else (type(value) is bool, value)


def distinct(items: Iterable[Any]) -> list[Any]:
    """Remove repeated elements."""
    return list({identity(item): item for item in items}.values())


def from_document(value: Value) -> Any:
    """Convert parsed JSON or YAML."""
    if isinstance(value, Table):
        return {key: from_document(item) for key, item in value.items()}
    if isinstance(value, list):
        return [from_document(item) for item in value]
    if value is None:
        return None
    if value.plain and value.value.lower() in YAML_BOOLEANS:
        return YAML_BOOLEANS[value.value.lower()]
    if value.plain and re.fullmatch(r"-?[0-9]{1,30}(?:\.[0-9]{1,30})?", value.value):
        return number(value.value)
    return value.value


def to_scalar(value: Any, at: Scalar) -> Scalar:
    """Convert a primitive value of the expression `at`. A string that is written inside it keeps its location."""
    pieces = value.pieces if isinstance(value, Located) else ()
    if pieces and all(one.source is at.source and at.start <= one.start <= at.end for one in pieces):
        if len(pieces) == 1:
            return pieces[0]
        at = at._replace(start=min(one.start for one in pieces), end=max(one.end for one in pieces))
    return at.with_value(str(text(value, at)))._replace(plain=isinstance(value, int | float))


def to_document(value: Any, at: Scalar) -> Value:
    """Convert the value of the expression `at` to a JSON body. Null entries are left out."""
    if isinstance(value, dict):
        table = Table()
        for key, item in value.items():
            if item is not None:
                place = to_scalar(key, at)
                is_literal = isinstance(item, dict | list) or to_scalar(item, at).start != at.start
                table.put(place, to_document(item, at if is_literal else place))
        return table
    if isinstance(value, list):
        return [to_document(item, at) for item in value]
    return None if value is None else to_scalar(value, at)
