"""What planning knows about a member (a root module or template) that is no longer in memory.

The records hold only names, because workers return them and the cache stores them.
"""

from __future__ import annotations

from typing import NamedTuple

from momlint.readers.formats.stack_outputs import ExchangeKey
from momlint.readers.products.aws.arns import AccountRegion
from momlint.readers.products.aws.identity import Identity
from momlint.readers.products.aws.model import Kind


class Declared(NamedTuple):
    """One name of the entity at an `address`."""

    kind: Kind
    name: str
    address: str
    place: AccountRegion


class NeededValue(NamedTuple):
    """A value that a member reads from another. The placeholder `reference` is the part at `path` of `key`."""

    reference: str
    key: ExchangeKey
    path: tuple[str, ...]


class ValueMeaning(NamedTuple):
    """A provided value names the entity at an `address`, passes on the value of another member, or does neither."""

    address: str | None = None
    forwarded: NeededValue | None = None


class ExternalGrant(NamedTuple):
    """A `file` has a policy for an external entity, or sends events to it. `key` names the value that identifies it."""

    identity: Identity
    file: str
    key: ExchangeKey | None


class Holder(NamedTuple):
    """A declared entity to which another deployment may give a grant."""

    address: str
    kind: Kind
    name: str
    identity: Identity
    #: The keys of the outputs and SSM parameters that may hold it.
    keys: tuple[str, ...]
    #: Whether something that momlint cannot see may give it a grant. See `Entity.opening`.
    has_opening: bool
    #: The file that may give the grant, if the text search has found one.
    searched_file: str


class MemberSummary(NamedTuple):
    """What one member offers to the others, and what it asks of them."""

    declared: tuple[Declared, ...]
    #: The key of each of `StackMember.provided`.
    provided: tuple[ExchangeKey, ...]
    needs: tuple[NeededValue, ...]
    #: The external entities that another member may declare under their names.
    wanted: tuple[Identity, ...]
    grants: tuple[ExternalGrant, ...]
    #: The entities for which it matters whether another deployment gives them a grant.
    suspects: tuple[Holder, ...]
    #: All entities that can receive a grant, if it may be a consumer. This saves a join from reading it again.
    holders: tuple[Holder, ...] | None
    files_with_grants: frozenset[str]
    #: See `momlint.readers.formats.stack_outputs.ValueExchange`.
    is_unit: bool
