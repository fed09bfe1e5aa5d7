"""Builds the keys that show when two declarations compete for a slot of which AWS keeps only one."""

from __future__ import annotations

from collections.abc import Hashable

from momlint.readers.formats.resources import REFERENCE, Resource
from momlint.readers.formats.strings import Derived
from momlint.readers.products.aws.model import Entity
from momlint.readers.products.aws.packaging.fields import Field
from momlint.readers.products.aws.packaging.placement import placement_of


def key_of(field: Field, owner: Resource, entity: Entity | None = None) -> Hashable:
    """Return a key that is equal for two fields only if their values are. `entity` is what the field names."""
    value = field.text
    if entity is not None and not entity.is_external:
        return entity
    if not value or isinstance(value, Derived):
        return object()
    # In a template, different functions of one parameter leave the same placeholder in a longer text.
    unknowns = [name for name in REFERENCE.findall(value) if not name.startswith("AWS.")]
    is_template = not owner.type.startswith("aws_")
    if is_template and not REFERENCE.fullmatch(value) and (unknowns or "()}" in value):
        return object()
    # A lookup and a name may stand for one bucket, whose name is the same in every region.
    return entity if entity is not None and entity.kind == "bucket" else str(value)


def place_of(owner: Resource) -> Hashable:
    """Return a key that is equal for two resources only if they are in one account and region."""
    region = placement_of(owner).region
    return owner.provider, object() if isinstance(region, Derived) else str(region)
