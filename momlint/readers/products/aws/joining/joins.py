"""The records that planning passes to merging. They hold only text and numbers, because workers receive them.

A join states that one root module or template (the `consumer`) refers to an entity of another (the `provider`). Both
are indexes into the list of members.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from typing import NamedTuple, TypeAlias

from momlint.readers.formats.stack_outputs import ExchangeKey
from momlint.readers.formats.strings import LocatedString
from momlint.readers.products.aws.arns import AccountRegion
from momlint.readers.products.aws.model import Entity, Kind
from momlint.readers.products.aws.packaging.members import StackMember


class ValueJoin(NamedTuple):
    """The consumer's placeholder `reference` reads an output, export or SSM parameter of the provider.

    `number` is the index of that value in `StackMember.provided`, and `path` leads to the part that is read.
    """

    consumer: int
    provider: int
    reference: str
    key: ExchangeKey
    #: The provider's spelling of the key.
    offered: str
    number: int
    path: tuple[str, ...]
    #: The address of the entity that the value names. It is empty if the provider has only a policy for it.
    address: str

    @property
    def needed(self) -> str:
        """Return the consumer's spelling of the key."""
        return self.key.name

    @property
    def offer(self) -> Hashable:
        """Return what identifies the provided value."""
        return self.provider, self.number

    def value(self, members: Sequence[StackMember]) -> LocatedString:
        """Return the provider's value."""
        value = members[self.provider].value(self.number, self.path)
        assert value is not None
        return value

    def entity(self, members: Sequence[StackMember]) -> Entity:
        """Return the entity that the value names."""
        entity = members[self.provider].entity_in(self.value(members))
        assert entity is not None
        return entity


class NameJoin(NamedTuple):
    """The consumer refers to a resource by the name `needed`, and the provider declares it at `address`.

    `place` is the region and account in which the consumer looks for it.
    """

    consumer: int
    provider: int
    kind: Kind
    needed: str
    place: AccountRegion
    #: The provider's spelling of the name.
    offered: str
    address: str

    @property
    def offer(self) -> Hashable:
        """Return what identifies the declared entity."""
        return self.provider, self.address

    def entity(self, members: Sequence[StackMember]) -> Entity:
        """Return the declared entity."""
        return members[self.provider].catalogue.by_address[self.address]


Join: TypeAlias = ValueJoin | NameJoin


class Opening(NamedTuple):
    """A `file` that may give a grant to, or send events to, the entity at `address` in `member`, without a join."""

    member: int
    address: str
    file: str


class MergePlan(NamedTuple):
    """How to merge a group. Members are identified by their position in it.

    The `settled` files have policies or rules, and affect only the entities that `openings` lists.
    """

    joins: tuple[Join, ...]
    openings: tuple[Opening, ...]
    settled: frozenset[str]
