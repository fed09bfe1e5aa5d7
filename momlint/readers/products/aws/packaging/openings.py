"""Decides which declared entities may get a grant from a resource that momlint cannot read or resolve.

Such an entity gets an `opening`, which makes a missing grant unknown instead of a fault. A remote module that shows no
sign of giving a grant is only the entity's `receiver`. A missing grant is then a warning that names the module.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.readers.formats.cloudformation import NESTING
from momlint.readers.formats.resources import Attribute, Attributes, Resource
from momlint.readers.products.aws.identity import Identity, identity_of, same_resource
from momlint.readers.products.aws.model import AwsStack, Entity, Kind
from momlint.readers.products.aws.packaging.registry_sources import registry_source
from momlint.readers.products.aws.packaging.values import text
from momlint.source.values import Scalar

_HOLDERS: tuple[Kind, ...] = ("topic", "queue", "bus", "function", "role", "key", "bucket")
#: The kinds that get or need a grant.
PARTIES: tuple[Kind, ...] = (*_HOLDERS, "rule", "alarm", "logs")
#: The modules of terraform-aws-modules that grant nothing on the resources that they receive.
_WITHOUT_GRANTS = re.compile(
    r"(?:apigateway-v2|cloudwatch|dynamodb-table|lambda|notify-slack|s3-bucket|sns|sqs|step-functions)"
    r"|cloudwatch//.*"
)
#: The kinds on which the other well-known modules may grant access.
_GRANTS: dict[str, tuple[Kind, ...]] = {
    "eventbridge": ("bus",),
    "lambda//modules/alias": ("function",),
    "s3-bucket//modules/notification": ("topic", "queue", "function", "bucket"),
}
#: CDK's own custom resources that grant nothing.
_CDK_HELPERS = ("Custom::LogRetention", "Custom::S3AutoDeleteObjects", "Custom::CDKBucketDeployment")
#: The settings that name no resource for a module or custom resource to change.
NOT_INPUTS = ("ServiceToken", "depends_on", "providers", "source", "version", "tags", "Tags", "description")
#: Words in the name, source or inputs of a module that suggest a policy, or a sender for which it writes one.
_GRANT_WORDS = re.compile(
    r"(?i)polic(?:y|ies)|permi[st]|grant|access|allow|principal|publisher|statement|trigger|fan.?out"
    r"|event.?(?:bridge|rule|pattern)|(?<![a-z])(?:iam(?!:)|events)(?![a-z])|(?<![\w./])[a-z.]+\.amazonaws\.com(?!/)"
)
#: The kinds whose grants name a sender, so that a module must know the sender to give one.
_DESTINATIONS: tuple[Kind, ...] = ("topic", "queue", "function")
#: More unresolved holders of one kind are not compared one by one, which would take quadratic time.
_MAX_COMPARED = 20


class Unresolved(NamedTuple):
    """A policy for an external entity. `identity` is None if its holder may be anything."""

    kind: Kind
    identity: Identity | None
    at: Scalar


def _granted_kinds(owner: Resource) -> tuple[Kind, ...]:
    """Return the kinds of entity on which a module or custom resource may grant access, if it receives them."""
    if owner.type in _CDK_HELPERS:
        return ()
    source = registry_source(owner)
    if source is None:
        return _HOLDERS
    return () if _WITHOUT_GRANTS.fullmatch(source.name) else _GRANTS.get(source.name, _HOLDERS)


def note_receiver(owner: Resource, received: Sequence[Entity], externals: Sequence[Entity]) -> None:
    """Set the `opening` or the `receiver` of the entities that a module or custom resource receives."""
    holders = [entity for entity in received if entity.kind in _granted_kinds(owner)]
    if not holders:
        return
    # A module may return what it receives, so a policy for its output may be the grant.
    is_returned = any(entity.policies and f"{{{owner.address}." in entity.arn for entity in externals)
    may_grant = is_returned or _suggests_grant(owner)
    for entity in holders:
        knows_sender = any(other.kind not in (entity.kind, "key") for other in received)
        if may_grant or knows_sender or entity.kind not in _DESTINATIONS:
            entity.opening = owner.name, phrase("aws-passed-on", name=owner.address)
        else:
            entity.receiver = owner.address


def _suggests_grant(owner: Resource) -> bool:
    """Return false for a remote module or stack whose call has no sign of a policy."""
    if owner.type not in ("module", *NESTING) or text(owner.attributes, "source").startswith("."):
        return True
    source = registry_source(owner)
    if source and source.name in _GRANTS:
        return True
    return any(map(_GRANT_WORDS.search, (owner.name.value, *_literals(owner.attributes))))


def _literals(value: Attribute) -> Iterator[str]:
    """Yield the keys and strings of a value, without tags and without the names of the resources that it refers to."""
    if isinstance(value, str):
        yield re.sub(r"\$\{aws_(?:sns|sqs|lambda)_[^{}]*\}", "", value)
    elif isinstance(value, Attributes):
        for name in value:
            if name == "source" or name not in NOT_INPUTS:
                yield name
                yield from _literals(value[name])
    elif value:
        for item in value:
            yield from _literals(item)


def open_possible_holders(stack: AwsStack, unresolved: Sequence[Unresolved]) -> None:
    """Set the `opening` of each declared entity that may be the holder of an unresolved policy."""
    by_kind: dict[Kind, list[Unresolved]] = defaultdict(list)
    for policy in reversed(unresolved):
        by_kind[policy.kind].append(policy)
    for entity in stack.entities:
        policies = by_kind[entity.kind]
        if entity.is_external or entity.opening:
            continue
        for policy in policies:
            if len(policies) > _MAX_COMPARED or _may_be(policy.identity, entity, stack):
                entity.opening = policy.at, phrase("aws-unresolved-policy")
                break


def _may_be(holder: Identity | None, entity: Entity, stack: AwsStack) -> bool:
    if holder is None:
        return True
    if stack.language != "terraform":
        # Parameters and imports have their values before the stack exists, so they hold no generated name.
        if "«" in entity.name and "«" not in holder.name:
            return False
        if not holder.name and "${" not in entity.name:
            return False
    return same_resource(holder, identity_of(entity)) is not False
