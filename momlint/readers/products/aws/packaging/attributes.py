"""Reads and locates the attributes of generic resources, whatever their format.

`doubt_of` finds the condition under which a resource exists.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from momlint.base.phrasing import fields_of
from momlint.findings import Problem
from momlint.readers.formats.conditions import equals
from momlint.readers.formats.resources import Attribute, Attributes, Resource
from momlint.readers.formats.setups import plain_value
from momlint.readers.formats.strings import Encoded, LocatedString
from momlint.readers.products.aws.existence import Doubt
from momlint.readers.products.aws.model import (
    BooleanSetting,
)
from momlint.source.json_values import parse_json
from momlint.source.values import Scalar

EMPTY = Attributes({}, lambda _name: None)
#: A Boolean or a number in JSON, such as ``true``, ``42`` or ``-1.5e3``.
_LITERAL = re.compile(r"true|false|-?(?:0|[1-9][0-9]{0,30})(?:\.[0-9]+)?(?:[eE][+-]?[0-9]{1,3})?")


class Field(NamedTuple):
    """An attribute and its location."""

    value: Attribute
    at: Scalar

    @classmethod
    def of(cls, resource: Resource, name: str, within: Attributes | None = None) -> Field:
        """Return an attribute of a resource, or of a mapping in it. One that is absent is located at the resource."""
        attributes = resource.attributes if within is None else within
        return cls(attributes.get(name), attributes.at.get(name, resource.name))

    @classmethod
    def each(cls, resource: Resource, name: str, entries: Attribute, at: Scalar) -> list[Field]:
        """Return an attribute of each mapping in a list. An unknown element is located at `at`."""
        return [
            cls.of(resource, name, entry) if isinstance(entry, Attributes) else cls(entry, at)
            for entry in items(entries)
        ]

    @property
    def text(self) -> LocatedString:
        """Return the value if it is a string, or else an empty string."""
        return self.value if isinstance(self.value, LocatedString) else LocatedString(())

    @property
    def is_set(self) -> bool:
        """Return whether there is a value that is not empty."""
        return bool(self.value)

    @property
    def switch(self) -> BooleanSetting | None:
        """Return the setting if it may be on, or None if it is false or absent.

        The setting's own `value` is True if it is certainly on, and None if it is unknown.
        """
        text = self.text.lower()
        if text in ("", "false"):
            return None
        return BooleanSetting(value=True if text == "true" else None, at=self.at)


def doubt_of(resource: Resource) -> str:
    """Return the condition or variable that decides whether a resource exists, or an empty string if there is none.

    A name is returned as a `Doubt`. That string also holds the guard as a formula, and
    whether the resource is a *sample*, which stands for an unknown number of instances.
    """
    if resource.doubt is None:
        return ""
    name = _name_of_condition(resource, resource.doubt)
    # A resource without a guard of its own exists if the named condition is true.
    guard = equals(name) if resource.guard is True else resource.guard
    return Doubt.of(name, guard, is_sample=resource.is_sample)


def _name_of_condition(resource: Resource, problem: Problem) -> str:
    """Return the name of the unknown value that `problem` reports.

    For a CloudFormation condition in the resource's own file, this is the text that the problem points at. Otherwise
    it is the ``name`` field of the problem's message, or the words "its count" if the message has no such field.
    """
    source = resource.name.source
    is_cloudformation = "::" in resource.type  # For example, `AWS::SQS::Queue`.
    # The condition of a nested stack is in the file of its parent.
    is_in_own_file = problem.file in (None, "", source.file)
    if not (is_cloudformation and is_in_own_file):
        return str(fields_of(problem.message).get("name", "its count"))
    start, end = problem.span
    line = source.text.lines[start.line - 1]
    written_name = line[start.column - 1 : end.column - 1]
    return written_name.strip("\"'")


def text(attributes: Attributes, name: str) -> LocatedString:
    """Return a string, which is empty if the attribute is absent or has another type."""
    value = attributes.get(name)
    return value if isinstance(value, LocatedString) else LocatedString(())


def items(value: Attribute) -> Sequence[Attribute]:
    """Return the elements of a list. A single value counts as a list of one."""
    if isinstance(value, tuple):
        return value
    return () if value is None or value == "" else (value,)


def texts(value: Attribute) -> list[LocatedString]:
    """Return the strings in a list."""
    return [item for item in items(value) if isinstance(item, LocatedString) and item]


def block(attributes: Attributes, name: str) -> Attributes:
    """Return a mapping, or the first nested block of a name."""
    return first_block(attributes.get(name))


def first_block(value: Attribute) -> Attributes:
    """Return a mapping, or the first one in a list."""
    return next((item for item in items(value) if isinstance(item, Attributes)), EMPTY)


def document(value: Attribute, at: Scalar, expand: Callable[[str], str] = str) -> Any:
    """Return a mapping or JSON text as plain JSON, with `expand` applied to its strings. Raise `Invalid` if malformed.

    Text that starts with a placeholder is returned as it is.
    """

    def typed(leaf: Scalar) -> Any:
        return json.loads(leaf.value) if leaf.plain and _LITERAL.fullmatch(leaf.value) else expand(leaf.value)

    if isinstance(value, LocatedString) and not value.lstrip().startswith("${"):
        return plain_value(parse_json(at.with_value(str(value))), typed)
    return plain(value, expand)


def plain(value: Attribute, expand: Callable[[str], str] = str, key: str = "") -> Any:
    """Convert an attribute to plain JSON."""
    if isinstance(value, Attributes):
        return {str(name): plain(item, expand, name) for name in value if (item := value[name]) is not None}
    if isinstance(value, tuple):
        return [plain(item, expand, key) for item in value]
    if value is None:
        return None
    # A parameter's value has no type, so a number that is inserted as a bound counts as a number.
    is_literal = len(value.pieces) == 1 and (
        value.pieces[0].plain or (key == "numeric" and value.pieces[0].raw is None)
    )
    return json.loads(value) if is_literal and _LITERAL.fullmatch(value) else expand(str(value))


def place_in(value: Attribute, at: Scalar, path: Sequence[str | int]) -> Scalar:
    """Locate the innermost key of a path in a mapping. JSON text has only the location `at`."""
    for step in path:
        if isinstance(value, Attributes) and isinstance(step, str) and step in value.at:
            at, value = value.at[step], value[step]
        elif isinstance(value, tuple) and isinstance(step, int) and step < len(value):
            value = value[step]
    return at


def outside_values(value: Attribute, at: Scalar) -> tuple[tuple[str, Scalar], ...]:
    """Return each key of an encoded filter whose strings are all written outside `at`, with its first string.

    A key that occurs twice is omitted, because its name does not identify one list.
    """
    if not isinstance(value, Encoded):
        return ()
    lists = list(_lists_in(value.decoded))
    keys = [key for key, _ in lists]
    places = []
    for key, entries in lists:
        pieces = [piece for entry in entries if isinstance(entry, LocatedString) for piece in entry.pieces]
        if pieces and keys.count(key) == 1 and not any(_is_within(piece, at) for piece in pieces):
            places.append((key, pieces[0]))
    return tuple(places)


def _lists_in(decoded: object) -> Iterator[tuple[str, list[object]]]:
    """Yield the lists of a mapping and of its nested mappings, each with its key."""
    if not isinstance(decoded, dict):
        return
    for key, entry in decoded.items():
        if isinstance(entry, list):
            yield str(key), entry
        else:
            yield from _lists_in(entry)


def _is_within(piece: Scalar, outer: Scalar) -> bool:
    return piece.source.file == outer.source.file and outer.start <= piece.start <= outer.end
