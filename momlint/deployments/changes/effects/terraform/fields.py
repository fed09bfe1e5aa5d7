"""Evaluates the arguments of a resource as flat fields, such as ``settings.arguments.x-queue-type``."""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterator
from typing import Any, NamedTuple

from momlint.deployments.changes.effects.records import FieldValue, location_of
from momlint.deployments.changes.effects.terraform.suppliers import SupplierSearch
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.values import Lazy, Unknown, is_known, text


class FieldReader(NamedTuple):
    """Reads the fields of one instance. `documents` are the fields whose JSON is compared by content."""

    search: SupplierSearch
    documents: Collection[str]

    def read(self, body: Body, names: Collection[str], prefix: str = "") -> dict[str, FieldValue]:
        """Return the fields in the arguments and nested blocks with these `names`."""
        fields: dict[str, FieldValue] = {}
        for name in (name for name in body.names() if name in names):
            value = body.given(name)
            if name not in body.block.arguments and (nested := body.blocks(name)):
                for number, block in enumerate(nested):
                    path = f"{prefix}{name}.{number}." if number else f"{prefix}{name}."
                    fields |= self.read(block, [*block.names()], path)
                continue
            if prefix + name in self.documents:
                value = _decoded(value)
            for keys, leaf in _leaves(value, ()):
                fields[".".join((prefix + name, *keys))] = self._field(body, name, keys, leaf)
        return fields

    def _field(self, body: Body, name: str, keys: tuple[str, ...], value: Any) -> FieldValue:
        argument = body.block.arguments.get(name)
        via = self.search.of_argument(argument, keys) if argument else self.search.of_block()
        at = via[0].at if argument else location_of(body.block.name_at(name))
        if is_known(value):
            return FieldValue(_as_text(value), at, via=via)
        template = text(value, body.block.at)
        # The placeholder of a failed expression names its line, which any edit above it changes.
        written = re.sub(r"line \d+ of ", "", str(template))
        is_exact = template.exact in ("", template)
        expression = written if is_exact else " ".join((written, *(supplier.digest for supplier in via)))
        return FieldValue(None, at, expression, written, via)


def _leaves(value: Any, keys: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], Any]]:
    """Yield the values that are not collections or null, each with the keys that lead to it."""
    if isinstance(value, dict | list):
        items = value if isinstance(value, dict) else dict(enumerate(value))
        for key, item in items.items():
            yield from _leaves(item, (*keys, str(key)))
    elif isinstance(value, Lazy):
        yield keys, Unknown("an object")
    elif value is not None:
        yield keys, value


def _decoded(value: Any) -> Any:
    if not isinstance(value, str) or not is_known(value):
        return getattr(value, "decoded", value)
    try:
        return json.loads(value or "{}")
    except ValueError:
        return Unknown("invalid JSON")


def _as_text(value: str | float) -> str:
    if isinstance(value, float) and value.is_integer():
        return str(int(value))
    return str(value) if isinstance(value, str) else json.dumps(value)
