"""How a product describes the objects that its operators and imports manage.

`momlint.deployments.changes.effects` compares them.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Final, NamedTuple

from momlint.readers.formats.model import CustomResource
from momlint.source.placeholders import unknown_names
from momlint.source.values import YAML_BOOLEANS, Scalar, Table, Value, walk

#: Matches a Kubernetes quantity such as ``1.5Gi``. The groups hold ``1.5``, ``G`` and ``i``.
_QUANTITY: Final = re.compile(r"([0-9]{1,19}(?:\.[0-9]{1,9})?)(?:([kKMGTPE])(i?))?")


class ManagedField(NamedTuple):
    """A field as it is `written`, and as a `value` that equal settings share. That is None if it is unknown."""

    value: str | None
    written: str = ""
    at: Scalar | None = None
    #: The items of a field that several resources supply. An edit is located at the item that it adds.
    items: tuple[Scalar, ...] = ()


class BrokerData(NamedTuple):
    """Whether a broker's data outlives its containers, and whether it has members that copy it from each other."""

    is_lasting: bool | None = True
    has_peers: bool = False


@dataclass(frozen=True, kw_only=True)
class ManagedResource:
    """What a custom resource manages. `name` is unique in `broker`, and None if it is unknown."""

    resource: CustomResource
    name: str | None
    fields: Mapping[str, ManagedField]
    broker: str = ""
    data: BrokerData = field(default_factory=BrokerData)
    traits: frozenset[str] = frozenset()
    #: False if the operator or the broker refuses to create it.
    can_exist: bool = True
    is_unmanaged: bool = False
    is_retained: bool = False
    #: Whether it is a broker that refuses to delete its stores.
    guards_stores: bool = False
    skips_updates: bool = False
    #: Whether an admission webhook judges its edits. A refusal then does not depend on the broker.
    has_webhook: bool = False
    #: Set if a new name creates a second object and leaves the first. The two cannot share any of these subjects.
    exclusive_subjects: frozenset[str] | None = None
    delete_command: str = ""
    #: By the start of a field's name, the part of ``spec`` that a refusal leaves unchanged. The default is all of it.
    refused_parts: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, kw_only=True)
class ImportedObject:
    """An `entry` in a `section` of a definitions file. `kind` is empty if a change to it is never reported."""

    kind: str
    address: str
    name: str
    vhost: str
    at: Scalar
    section: str
    #: The entry with the defaults and variables of its revision filled in.
    entry: Table
    fields: Mapping[str, ManagedField]
    data: BrokerData
    delete_command: str
    #: The fields that further commands apply to an existing object. ``*`` stands for all.
    applied_fields: frozenset[str] = frozenset()

    @property
    def settings(self) -> dict[str, str]:
        """Return the fields as they are written, without their locations."""
        return {name: value.written for name, value in self.fields.items()}


class BrokerImports(NamedTuple):
    """The objects that a broker imports."""

    objects: Sequence[ImportedObject]
    #: These return whether a command or unread input may declare an object, and whether a command deletes it.
    may_declare: Callable[[ImportedObject], bool]
    may_delete: Callable[[ImportedObject], bool]
    #: False if the broker refuses the import.
    is_accepted: bool
    data: BrokerData
    #: The node name and the volume that select the broker's data. An unknown one is empty.
    data_location: tuple[str, str]
    has_node_name: bool = True


def value_at(value: Value, path: str) -> Value:
    """Return the value at a dotted path, or the scalar that stands in place of one of its parents."""
    for key in path.split("."):
        if not isinstance(value, Table):
            break
        value = value.get(key)
    return value


def field_of(value: Value, default: str | None = "", normalise: Callable[[str], str | None] = str) -> ManagedField:
    """Describe a value. `normalise` returns None for text that it cannot read."""
    scalars = sorted(walk(value), key=lambda entry: entry[0])
    written = ", ".join(": ".join((*path, scalar.value)) for path, scalar in scalars)
    at = scalars[0][1] if scalars else None
    if not written:
        return ManagedField(None if default is None else normalise(default), default or "", at)
    is_unknown = bool(unknown_names(written)) or "$(" in written
    return ManagedField(None if is_unknown else normalise(written), written, at)


def spec_field(
    resource: CustomResource, path: str, default: str | None = "", normalise: Callable[[str], str | None] = str
) -> ManagedField:
    """Describe the field at a dotted path below ``spec``."""
    return field_of(value_at(resource.body.get("spec"), path), default, normalise)


def argument_fields(arguments: Value) -> dict[str, ManagedField]:
    """Return a field for each key of a map of arguments. An empty string differs from a missing key."""
    if isinstance(arguments, Table):
        return {f"arguments.{key}": field_of(value, '""') for key, value in arguments.items()}
    return {"arguments": field_of(arguments)._replace(value=None)} if arguments else {}


def as_boolean(text: str) -> str | None:
    """Return ``true`` or ``false``."""
    return str(YAML_BOOLEANS[text.lower()]).lower() if text.lower() in YAML_BOOLEANS else None


def as_integer(text: str) -> str | None:
    """Return a whole number. Helm prints a large one as ``6.048e+08``."""
    is_number = re.fullmatch(r"-?[0-9]{1,19}(?:\.[0-9]{1,19})?(?:e\+?[0-9]{1,2})?", text)
    return str(int(Decimal(text))) if is_number else None


def as_bytes(text: str) -> str | None:
    """Return the bytes of a Kubernetes quantity."""
    match = _QUANTITY.fullmatch(text)
    if match is None:
        return as_integer(text)
    exponent = "KMGTPE".index(match[2].upper()) + 1 if match[2] else 0
    base = 1024 if match[3] else 1000
    return str(int(Decimal(match[1]) * base**exponent))


def named_in(resources: Sequence[CustomResource], name: str, namespace: str) -> CustomResource | None:
    """Return the resource with a name. The namespace decides only between several."""
    named = [resource for resource in resources if resource.name.value == name]
    if len(named) > 1:
        named = [resource for resource in named if resource.namespace == namespace]
    return named[0] if len(named) == 1 else None
