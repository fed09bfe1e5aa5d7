"""Finds the strings at a path through the blocks and lists of a resource."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.readers.formats.resources import Attributes, Resource
from momlint.readers.formats.strings import LocatedString
from momlint.readers.products.aws.packaging.branches import branches_of
from momlint.readers.products.aws.packaging.fields import Field
from momlint.readers.products.aws.packaging.reader import Reader


def fields_at(
    reader: Reader, owner: Resource, path: str, within: Attributes | None = None
) -> Iterator[tuple[Resource, Field]]:
    """Yield the strings at a dotted path, such as ``DeadLetterConfig.TargetArn``. `Reader.field` reads each name.

    Each string comes with a copy of the owner that exists only when that string applies. If a block on the path is
    unknown, its placeholder is yielded instead.
    """
    name, _, rest = path.partition(".")
    for branch, field in branches_of(owner, reader.field(owner, name, within)):
        if isinstance(field.value, Attributes) and rest:
            yield from fields_at(reader, branch, rest, field.value)
        elif isinstance(field.value, LocatedString) and (not rest or "${" in field.value):
            yield branch, field
