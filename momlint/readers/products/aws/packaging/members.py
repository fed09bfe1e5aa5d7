"""Keeps what the reader has found in one root module or template, and lists the values that it provides and needs.

Joins (`momlint.readers.products.aws.joining`) use this record to connect deployments through outputs, exports and SSM
parameters.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from typing import TypeVar

from momlint.readers.formats.model import Project
from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.formats.resources import REFERENCE, Attribute, Attributes, Resource, strings_in
from momlint.readers.formats.stack_outputs import ExchangeKey, Joinable, KeyKind, Provided, ValueExchange
from momlint.readers.formats.strings import Derived, LocatedString, placeholder
from momlint.readers.products.aws.model import AwsStack, Entity, Kind
from momlint.readers.products.aws.packaging.attributes import text
from momlint.readers.products.aws.packaging.catalogue import EntityCatalogue
from momlint.readers.products.aws.packaging.text_search import searched_file, suspects_in
from momlint.source.values import Invalid

T = TypeVar("T")

_JOINING = "momlint.readers.products.aws.joining"
#: The kinds of the entities that a link or a policy of another deployment can use.
SHARED_KINDS: tuple[Kind, ...] = ("topic", "queue", "bus", "function", "key", "role", "bucket")
#: The resources that publish an SSM parameter, with the attributes for its name and its value.
_PARAMETERS = {
    "AWS::SSM::Parameter": ("Name", ("Value",)),
    "aws_ssm_parameter": ("name", ("value", "insecure_value")),
}
#: The lookups of published values, with the attributes that return them.
_LOOKUPS: dict[str, tuple[KeyKind, tuple[str, ...]]] = {
    "data.aws_cloudformation_export": ("export", ("value",)),
    "data.aws_cloudformation_stack": ("stack", ("outputs",)),
    "data.aws_ssm_parameter": ("parameter", ("value", "insecure_value")),
}


@dataclass(eq=False)
class StackMember:
    """One environment of a root module, or a template with its nested stacks, before any join."""

    resources: ResourceSet
    stack: AwsStack
    catalogue: EntityCatalogue

    @cached_property
    def exchange(self) -> ValueExchange:
        """Return what the format knows about the values from and for other deployments."""
        return self.resources.exchange or ValueExchange()

    @cached_property
    def suspects(self) -> list[Entity]:
        """Return the entities for which it matters whether another deployment gives them a grant."""
        # An entity with an opening no longer refuses.
        return [*dict.fromkeys((*suspects_in(self.stack), *filter(searched_file, self.stack.entities)))]

    @cached_property
    def provided(self) -> list[Provided]:
        """Return the values that other deployments can read."""
        return [item for provide in (*self.exchange.provides, self._parameters) for item in _evaluated(provide)]

    @cached_property
    def _keys(self) -> Mapping[str, ExchangeKey]:
        return dict(item for find in (*self.exchange.finders, self._lookups) for item in _evaluated(find))

    def need_of(self, reference: str) -> tuple[ExchangeKey, list[str]] | None:
        """Return the key of the value that a placeholder stands for, and the path to the placeholder's part of it."""
        steps = reference.split(".")
        for length in range(len(steps), 0, -1):
            symbol = ".".join(steps[:length])
            if key := self.exchange.needs.get(symbol) or self._keys.get(symbol):
                return key._replace(name=self.catalogue.expand(key.name)), steps[length:]
        return None

    def value(self, number: int, path: Iterable[str]) -> LocatedString | None:
        """Return the string at `path` in the provided value with the index `number`."""
        value = self.provided[number][1]
        try:
            for step in path:
                value = _part(value, step)
        except Invalid:
            return None  # A malformed output provides nothing, so the other side stays external.
        return value if isinstance(value, LocatedString) and value and not isinstance(value, Derived) else None

    def published(self) -> list[tuple[ExchangeKey, LocatedString]]:
        """Return each string in the provided values, with the key of its value."""
        return _evaluated(lambda: ((key, part) for key, value in self.provided for part in strings_in(value)))

    def entity_in(self, value: LocatedString) -> Entity | None:
        """Return the entity that a value names, if this deployment declares it or a policy for it."""
        near = self.resources.resources[0]
        if declared := self.catalogue.find(value, (*SHARED_KINDS, "rule", "alarm"), near):
            return declared
        holders = (entity for entity in self.catalogue.externals if entity.policies and entity.kind in SHARED_KINDS)
        return next((entity for entity in holders if self._is_named(entity, value, near)), None)

    def _is_named(self, entity: Entity, value: LocatedString, near: Resource) -> bool:
        identity = self.catalogue.identify(entity.kind, entity.arn, near)
        return identity.key == self.catalogue.identify(entity.kind, value, near).key

    def _parameters(self) -> Iterator[Provided]:
        for resource in self.resources.resources:
            if resource.exists and resource.type in _PARAMETERS:
                name, values = _PARAMETERS[resource.type]
                for value in filter(None, map(resource.attributes.get, values)):
                    yield ExchangeKey("parameter", text(resource.attributes, name)), value

    def _lookups(self) -> Iterator[tuple[str, ExchangeKey]]:
        for resource in self.resources.resources:
            if resource.exists and resource.type in _LOOKUPS:
                kind, attributes = _LOOKUPS[resource.type]
                key = ExchangeKey(kind, text(resource.attributes, "name"))
                yield from ((f"{resource.address}.{attribute}", key) for attribute in attributes)


def _evaluated(list_items: Callable[[], Iterable[T]]) -> list[T]:
    """Return the items before the first malformed one. A link that needs a later item stays external."""
    evaluated: list[T] = []
    with suppress(Invalid, RecursionError):
        evaluated.extend(list_items())
    return evaluated


def _part(value: Attribute, step: str) -> Attribute:
    """Return the attribute or list item that `step` names, or None if there is none.

    If `value` is a reference, return the placeholder for that attribute of the referenced object.
    """
    if isinstance(value, Attributes):
        return value.get(step)
    if isinstance(value, tuple):
        return value[int(step)] if step.isdecimal() and len(step) < 9 and int(step) < len(value) else None
    # An output may be a whole resource or module.
    if not value or isinstance(value, Derived):
        return None
    match = REFERENCE.fullmatch(value)
    return placeholder(f"{match[1]}.{step}", value.pieces[0]) if match else None


def joinable(member: StackMember, service: str = "") -> Joinable:
    """Return the record by which the inputs of a run find the members. `service` names the member's own service."""
    return Joinable(
        summarise=f"{_JOINING}.members:summarise",
        plan=f"{_JOINING}.planning:plan",
        join=f"{_JOINING}.merging:join",
        member=member,
        service=service,
    )


def member_of(project: Project) -> StackMember:
    """Return the member that the reader has left in a project."""
    assert project.joinable is not None
    member = project.joinable.whole_member()
    assert isinstance(member, StackMember)
    return member
