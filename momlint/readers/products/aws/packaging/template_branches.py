"""Lists the values that an ``Fn::If`` can give to the entries and properties of a template's resource.

Each value comes with a copy of the resource that exists only under the conditions that select the value.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.readers.formats.resources import Attribute, Attributes, Resource, strings_in
from momlint.readers.products.aws.packaging.attributes import Field, first_block
from momlint.readers.products.aws.packaging.branches import branches_of, narrowed, under, variants
from momlint.readers.products.aws.packaging.reader import Reader


def possible_mappings(
    reader: Reader, owner: Resource, name: str, within: Attributes | None = None
) -> Iterator[tuple[Resource, Attributes]]:
    """Yield each mapping that a property may have, with its copy of the owner. Report an unknown mapping."""
    for branch, field in branches_of(owner, Field.of(owner, name, within)):
        for entry in reader.entries(branch, name, _only(name, field)):
            yield branch, entry


def choices_of(owner: Resource, entry: Attributes, names: Sequence[str]) -> Iterator[tuple[Resource, Attributes]]:
    """Yield a copy of the owner and of `entry` for each combination of the values of the keys in `names`."""
    stated: Attribute = tuple(entry.get(name) for name in names)
    choice = next((text for text in strings_in(stated) if text.alternatives), None)
    if choice is None:
        yield owner, entry
        return
    for guard, _ in variants(stated, owner.guard):
        yield under(owner, guard, choice.unknown), first_block(narrowed(entry, guard))


def forms_of(resource: Resource, names: Sequence[str]) -> list[Resource]:
    """Return a copy of a resource for each combination of the values of the properties in `names`."""
    return [form for form, _ in choices_of(resource, resource.attributes, names)]


def _only(name: str, field: Field) -> Attributes:
    return Attributes({name: field.at}, lambda _name: field.value)
