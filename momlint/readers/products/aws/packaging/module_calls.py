"""Builds the generic resources that a call of a well-known module creates from its inputs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace

from momlint.readers.formats.resources import Attribute, Attributes, Resource
from momlint.readers.formats.strings import LocatedString, concatenate
from momlint.readers.products.aws.packaging.branches import guard_of_switch, under
from momlint.readers.products.aws.packaging.fields import Field
from momlint.source.values import Scalar


class ModuleCall:
    """One instance of a module. It collects the `resources` that it creates and the values of its `outputs`."""

    def __init__(self, call: Resource, version: tuple[int, ...]) -> None:
        self.call, self.version = call, version
        self.resources: list[Resource] = []
        self.outputs: dict[str, str] = {}
        #: The inputs that hold links, and whose value is unknown.
        self.unknown_links: list[Field] = []
        self._read: set[str] = set()

    @property
    def remainder(self) -> Resource:
        """Return the call with only the inputs that have not been read, which may declare other links."""
        inputs = self.call.attributes
        unread = {name: at for name, at in inputs.at.items() if name not in self._read}
        return replace(self.call, attributes=Attributes(unread, inputs.__getitem__))

    def input(self, name: str) -> Field:
        """Return an input."""
        self._read.add(name)
        return Field.of(self.call, name)

    def skip(self, suffix: str) -> None:
        """Record that the inputs whose names have a suffix declare no link."""
        self._read.update(name for name in self.call.attributes if name.endswith(suffix))

    def literal(self, text: str) -> Field:
        """Return a value that the module supplies, located at the call."""
        return Field(LocatedString([self.call.name.with_value(text)]), self.call.name)

    def is_on(self, name: str, *, default: bool) -> bool:
        """Return whether a boolean input may be true."""
        field = self.input(name)
        return default if field.value is None else field.switch is not None

    def reference(self, part: str, attribute: str) -> Field:
        """Return a reference to an attribute of one of the module's resources."""
        return self.literal(f"${{{self.call.address}.{part}.{attribute}}}")

    def suffixed(self, name: Field, suffix: str) -> Field:
        """Return a name with a suffix. An empty name stays empty."""
        return Field(concatenate((name.text, self.literal(suffix).text)), name.at) if name.text else name

    def entries(self, name: str, *, has_links: bool = False) -> Iterator[tuple[str, Field]]:
        """Yield the keys and values of a map, or the positions and elements of a list. An unknown one has one entry."""
        for key, entry in entries_in(self.input(name)):
            if has_links and not isinstance(entry.value, Attributes | tuple):
                self.unknown_links.append(entry)
            else:
                yield key, entry

    def add(
        self, type_: str, part: str, arguments: Mapping[str, Field], *switches: str, at: Scalar | None = None
    ) -> None:
        """Add a resource with the address ``CALL.part``. The boolean inputs `switches` decide whether it exists."""
        call = self.call
        for field in map(self.input, ("create", *switches)):
            if field.text.unknown:
                call = under(call, guard_of_switch(field.text), field.text.unknown)
        region = {"region": self.input("region")}
        name = (at or call.name).with_value(f"{call.name.value}-{part.replace('.', '-')}")
        attributes = mapping({**region, **arguments})
        self.resources.append(
            replace(call, type=type_, address=f"{call.address}.{part}", name=name, attributes=attributes)
        )

    def export(self, part: str, *attributes: str) -> None:
        """Name the last resource after its output ``PART_arn``, and define that output and those of `attributes`."""
        resource = self.resources[-1]
        self.resources[-1] = replace(resource, name=resource.name.with_value(f"{resource.address}_arn"))
        self.outputs[f"{resource.address}_arn_static"] = self.reference(part, "arn").text
        for attribute in ("arn", *attributes):
            self.outputs[f"{resource.address}_{attribute}"] = self.reference(part, attribute).text


def entries_in(field: Field) -> Iterator[tuple[str, Field]]:
    """Yield the keys and values of a map, or the positions and elements of a list. An unknown one has one entry."""
    value = field.value
    if isinstance(value, Attributes):
        yield from ((str(key), Field(value[key], value.at[key])) for key in value if value[key] is not None)
    elif isinstance(value, tuple):
        yield from ((str(position), Field(item, field.at)) for position, item in enumerate(value))
    elif value:
        yield "unknown", field


def fields_in(entry: Field) -> dict[str, Field]:
    """Return the attributes of an object. Any other value has none."""
    return dict(entries_in(entry)) if isinstance(entry.value, Attributes) else {}


def mapping(fields: Mapping[str, Field]) -> Attributes:
    """Return the fields that have a value as attributes."""
    values: dict[str, Attribute] = {name: field.value for name, field in fields.items() if field.value is not None}
    return Attributes({name: fields[name].at for name in values}, values.__getitem__)


def nested(name: str, field: Field | None) -> Field | None:
    """Return a block with one argument, or None if the argument is absent."""
    return None if field is None else Field((mapping({name: field}),), field.at)
