"""The generic resources that a format yields for the types that it does not understand itself."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import TypeAlias

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.conditions import Guard
from momlint.readers.formats.strings import LocatedString
from momlint.source.values import Invalid, Scalar

#: An unknown value of any type is a placeholder. A Terraform block is a tuple of `Attributes`.
Attribute: TypeAlias = "LocatedString | tuple[Attribute, ...] | Attributes | None"
#: A reference to a value that the format does not know, such as ``${aws_sqs_queue.orders.arn}`` or ``${Orders.Arn}``.
REFERENCE = re.compile(r"\$\{([\w.-]+)\}")


class Attributes(Mapping[str, Attribute]):
    """Named values, each of which is evaluated on first use. `at` locates them.

    A format accounts only for the text that an adapter has used, and searches the rest for links. Evaluation may
    raise `Invalid`.
    """

    def __init__(self, at: Mapping[str, Scalar], evaluate: Callable[[str], Attribute]) -> None:
        self.at = at
        self._evaluate = evaluate
        self._values: dict[str, Attribute] = {}

    def __getitem__(self, name: str) -> Attribute:
        if name not in self.at:
            raise KeyError(name)
        if name not in self._values:
            self._values[name] = self._evaluate(name)
        return self._values[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self.at)

    def __len__(self) -> int:
        return len(self.at)

    def text(self, name: str) -> LocatedString:
        """Return a string, which is empty if it is absent. Raise `Invalid` for a value of another type."""
        return text_of(self[name], self.at[name]) if name in self.at else LocatedString(())

    def known(self, name: str) -> str:
        """Return a string without a placeholder, or else an empty string."""
        value = self.get(name)
        return str(value) if isinstance(value, LocatedString) and "${" not in value else ""


def _no_attributes() -> Attributes:
    return Attributes({}, lambda _name: None)


@dataclass(frozen=True, eq=False)
class Resource:
    """A Terraform instance, a CloudFormation resource or a Kubernetes object. Others refer to it by its `address`."""

    type: str
    address: str
    #: The name in the format, located at the declaration.
    name: Scalar
    attributes: Attributes
    #: False if its condition is false.
    exists: bool = True
    #: The gap to report if it matters that the resource may not exist.
    doubt: Problem | None = None
    #: The condition under which a Terraform instance exists. Its attributes assume it.
    guard: Guard = field(default=True, kw_only=True)
    #: Whether it stands for each of an unknown number of instances.
    is_sample: bool = field(default=False, kw_only=True)
    #: ``count`` or ``for_each`` if it has that argument, but its address has no key because the value is unknown.
    repeated_by: str = field(default="", kw_only=True)
    #: The references that are plain names, as in Kubernetes.
    named: tuple[str, ...] = ()
    #: The full name of a Terraform resource's provider configuration.
    provider: str = ""
    #: The arguments and blocks of that configuration. It has none if the environment configures the provider.
    provider_settings: Attributes = field(default_factory=_no_attributes)

    @cached_property
    def references(self) -> tuple[str, ...]:
        """Return everything that the resource refers to. This evaluates all its attributes."""
        return tuple(dict.fromkeys([*self.named, *references_in(self.attributes)]))


def text_of(value: object, at: Scalar) -> LocatedString:
    """Return a string, which is empty for None. Raise `Invalid` at `at` for a value of another type."""
    if not isinstance(value, LocatedString | None):
        raise Invalid(at, phrase("not-a-string"))
    return LocatedString(()) if value is None else value


def strings_in(value: Attribute) -> Iterator[LocatedString]:
    """Yield every string in a value."""
    pending = [value]
    for current in pending:
        if isinstance(current, LocatedString):
            yield current
        elif current:
            pending += current.values() if isinstance(current, Attributes) else current


def references_in(value: Attribute) -> Iterator[str]:
    """Yield the names of the placeholders in a value."""
    return (name for text in strings_in(value) for name in REFERENCE.findall(text))
