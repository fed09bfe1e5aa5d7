"""Resolves the references of one member of a group, including those to the entities of other members.

A member is one root module or template, and a group is a set of members that are deployed together. `merging` reads
each member again with a `JoinedCatalogue`. Two members may use the same placeholder for different values, so `Symbols`
*qualifies* each placeholder with the number of its member.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from momlint.readers.formats.resources import REFERENCE, Resource
from momlint.readers.formats.strings import Derived
from momlint.readers.products.aws.arns import ACCOUNT, REGION, AccountRegion, generated_name, kind_of
from momlint.readers.products.aws.identity import identify, identity_of, same_place
from momlint.readers.products.aws.model import AwsStack, Entity, Kind
from momlint.readers.products.aws.packaging.catalogue import EntityCatalogue
from momlint.readers.products.aws.packaging.members import SHARED_KINDS
from momlint.readers.products.aws.packaging.placement import AccountRegions

#: A placeholder such as ``${module.inbox.queue_arn}``, or a generated name such as ``«aws_sqs_queue.orders»``.
_SYMBOL = re.compile(r"\$\{(?P<module>module\.)?(?P<placeholder>[\w.-]+)\}|«(?P<address>[^«»]*)»")
_QUALIFIER = re.compile(r"[0-9]+--")


class Symbols(NamedTuple):
    """Prefixes the placeholders of one member with its `number`: ``${Name}`` becomes ``${2--Name}``.

    `owner` returns the prefix for a placeholder's name. It is another member's number if both share that placeholder.
    """

    number: int
    places: AccountRegions
    owner: Callable[[str], int]

    def qualified(self, text: str) -> str:
        """Qualify the symbols in a text, except regions, accounts and those that are already qualified."""
        return _SYMBOL.sub(self._qualified, text) if "${" in text or "«" in text else text

    def _qualified(self, match: re.Match[str]) -> str:
        name = match["placeholder"] or match["address"]
        if _QUALIFIER.match(name) or match[0] in (ACCOUNT, REGION):
            return match[0]
        if match["placeholder"] is None:
            return generated_name(f"{self.number}--{name}")
        stated = AccountRegion(match[0], match[0])
        if self.places.named(stated) != stated:
            return match[0]
        module = match["module"] or ""
        return f"${{{module}{self.owner(module + name)}--{name}}}"


class SuppliedValue(NamedTuple):
    """A value from another member, and the declared entity that it names."""

    text: str
    entity: Entity | None


class Neighbours(NamedTuple):
    """The values and entities that a member takes from the other members of its group."""

    #: The value of each placeholder.
    values: Mapping[str, SuppliedValue]
    #: The entities by kind and name, each with the region and account in which the member looks for it.
    named: Mapping[tuple[str, str], Sequence[tuple[AccountRegion | None, Entity]]]
    #: Returns the object that all members share for a new entity.
    adopt: Callable[[Entity], Entity]
    #: The roles that any join in the group refers to.
    roles: set[Entity]


class JoinedCatalogue(EntityCatalogue):
    """The catalogue of a member that is read again."""

    def __init__(self, symbols: Symbols, neighbours: Neighbours, stack: AwsStack, places: AccountRegions) -> None:
        super().__init__(stack, places)
        self._symbols, self._neighbours = symbols, neighbours
        self.shared_roles = neighbours.roles
        self._named_kinds = {kind for kind, _ in neighbours.named}

    def declare(self, kind: Kind, resource: Resource, name: str, *, bus: Entity | None = None) -> Entity:
        """Add an entity, whose generated name differs from those of the other members."""
        return super().declare(kind, resource, name or generated_name(resource.address), bus=bus)

    def adopt(self, entity: Entity) -> Entity:
        """Return the object that all members use for an entity."""
        return self._neighbours.adopt(entity)

    def expand(self, value: str) -> str:
        """Expand a value, including the values that other members supply.

        An ARN that names another member's entity is replaced by that entity's own ARN, so that the two compare equal.
        """
        expanded = self._with_values(value)
        kind = kind_of(expanded, SHARED_KINDS) if self._neighbours.named else None
        if kind is None:
            return expanded
        identity = identify(kind, expanded)
        entity = self._named(kind, identity.name, self.places.named(identity.place).of_kind(kind))
        if entity and identity_of(entity).name.startswith("alias/") == identity.name.startswith("alias/"):
            return entity.arn
        return expanded

    def find(self, value: str, kinds: Sequence[Kind], near: Resource, bus: Entity | None = None) -> Entity | None:
        """Also find the declared entities of the other members."""
        if isinstance(value, Derived):
            return super().find(value, kinds, near, bus)
        match = REFERENCE.fullmatch(value)
        supplied = self._neighbours.values.get(match[1]) if match else None
        if supplied and supplied.entity and supplied.entity.kind in SHARED_KINDS:
            return supplied.entity if supplied.entity.kind in kinds else None
        if declared := super().find(value, kinds, near, bus):
            return declared
        for kind in kinds:
            if kind in self._named_kinds:
                identity = self.identify(kind, value, near)
                if entity := self._named(identity.kind, identity.name or identity.symbol, identity.place):
                    return entity
        return None

    def _named(self, kind: Kind, name: str, place: AccountRegion) -> Entity | None:
        """Return the entity of another member that has a name in an account and region."""
        for expected_place, entity in self._neighbours.named.get((kind, name), ()):
            if expected_place == place:
                return entity
            if expected_place is None and same_place(identity_of(entity).place, place) is not False:
                return entity
        return None

    def _with_values(self, value: str) -> str:
        """Substitute the values that other members supply, expand the rest, and qualify the remaining placeholders."""

        def supplied(match: re.Match[str]) -> str:
            provided = self._neighbours.values.get(match[1])
            # A function of an ARN, such as its last part, may leave the ARN's own placeholder in a longer text.
            is_part = provided and provided.text.startswith(("arn:", "https:")) and value[: match.start()].strip()
            return provided.text if provided and not is_part else match[0]

        text = value if isinstance(value, Derived) or "${" not in value else REFERENCE.sub(supplied, value)
        return self._symbols.qualified(super().expand(text))
