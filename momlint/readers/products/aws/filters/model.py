"""The records of a parsed event pattern or filter policy.

A message is a set of fields, each absent or a set of values. AWS joins nested keys with dots, so a field has a name
such as ``body.detail.state`` or ``attributes.store``. A string with a ``${…}`` placeholder is a symbol: its text is
unknown from the placeholder on, but equal symbols are equal strings.
"""

from __future__ import annotations

import re
import string
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import Enum
from ipaddress import IPv4Network, IPv6Network
from types import MappingProxyType
from typing import NamedTuple, TypeAlias

Value: TypeAlias = str | int | float | bool | None
#: The keys and indices that lead to a part of a pattern.
KeyPath: TypeAlias = tuple[str | int, ...]
_LOWER_CASE = str.maketrans(string.ascii_uppercase, string.ascii_lowercase)


class FilterScope(Enum):
    """What a pattern reads: an EventBridge event, or the body or the attributes of an SNS message."""

    EVENT = "event"
    BODY = "body"
    ATTRIBUTES = "attributes"


class FilteredMessage(NamedTuple):
    """A JSON body, and SNS attributes with plain JSON values."""

    body: object
    attributes: Mapping[str, object] = MappingProxyType({})


def lower_case(text: str) -> str:
    """Return a text with its ASCII letters in lower case."""
    return text.translate(_LOWER_CASE)


def is_placeholder(value: object) -> bool:
    """Return whether a value is only a placeholder, which may stand for any type."""
    return isinstance(value, str) and re.fullmatch(r"\$\{[^}]*\}", value) is not None


@dataclass(frozen=True, slots=True)
class TextTest:
    """Accepts a string that consists of `parts`, with any text between them. `ignore_case` parts are in lower case."""

    parts: tuple[str, ...]
    ignore_case: bool = False

    @property
    def is_symbolic(self) -> bool:
        return any("${" in part for part in self.parts)

    @property
    def head(self) -> str:
        """Return the known text that every accepted string begins with."""
        return self.parts[0].partition("${")[0]


@dataclass(frozen=True, slots=True)
class Range:
    """Accepts a number between two bounds, which may be infinite."""

    low: float
    high: float
    includes_low: bool = True
    includes_high: bool = True


@dataclass(frozen=True, slots=True)
class Keyword:
    """Accepts ``true``, ``false`` or ``null``."""

    value: bool | None


@dataclass(frozen=True, slots=True)
class AnythingBut:
    """Accepts a value of any type that none of `tests` accepts."""

    tests: tuple[TextTest | Range, ...]


class OneOf:
    """Accepts a value that one of `tests` accepts. Only the search uses it, as a dictionary key with a cached hash."""

    __slots__ = ("_hash", "tests")

    def __init__(self, tests: tuple[Test, ...]) -> None:
        self.tests = tests
        self._hash = hash(tests)

    def __hash__(self) -> int:
        return self._hash

    def __eq__(self, other: object) -> bool:
        return isinstance(other, OneOf) and self._hash == other._hash and self.tests == other.tests


@dataclass(frozen=True, slots=True)
class Present:
    """Accepts any value. With `doubts_empty`, the result for ``null`` and an empty string is unknown."""

    doubts_empty: bool = False


@dataclass(frozen=True, slots=True)
class FieldAbsent:
    """Holds if the field has no value. SNS also requires that the message has some other field."""


@dataclass(frozen=True, slots=True)
class UnknownTest:
    """A part of a pattern that may or may not hold. Equal parts of two patterns have the same result."""

    path: KeyPath
    why: str
    text: str


Test: TypeAlias = (
    TextTest | Range | Keyword | IPv4Network | IPv6Network | AnythingBut | OneOf | Present | FieldAbsent | UnknownTest
)


class FilterCondition(NamedTuple):
    """Holds if one of the tests accepts one of the field's values."""

    field: str
    tests: tuple[Test, ...]


#: Holds if all the conditions of one alternative hold. ``$or`` adds alternatives.
Alternatives: TypeAlias = tuple[tuple[FilterCondition, ...], ...]


@dataclass(frozen=True, slots=True)
class MessagePattern:
    """A sequence of filters that a message must all pass. A parsed pattern has one."""

    filters: tuple[Alternatives, ...]

    @staticmethod
    def all_of(patterns: Iterable[MessagePattern]) -> MessagePattern:
        """Return the pattern of the messages that match all `patterns`."""
        return MessagePattern(tuple(dict.fromkeys(filter_ for pattern in patterns for filter_ in pattern.filters)))

    @property
    def conditions(self) -> list[FilterCondition]:
        return list(dict.fromkeys(condition for filter_ in self.filters for group in filter_ for condition in group))

    @property
    def unknowns(self) -> list[UnknownTest]:
        return [test for condition in self.conditions for test in condition.tests if isinstance(test, UnknownTest)]
