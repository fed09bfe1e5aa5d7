"""Checks the values of an object against the types in ``fields.toml``."""

from __future__ import annotations

import pkgutil
import re
import tomllib
from collections.abc import Mapping, Sequence
from functools import cache
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.spelling import is_near
from momlint.readers.formats.kubernetes.admission.refusals import (
    NOT_A_STRING,
    Refusal,
    is_placeholder,
    is_template_tag,
    may_be_replaced,
    missing,
)
from momlint.source.values import Scalar, Table, Value

#: Unquoted text whose type depends on the tool that reads the YAML, such as ``yes``, ``0644`` or ``1.0``.
_AMBIGUOUS: Final = re.compile(r"(?i)y|n|yes|no|on|off|true|false|0[xo]\w+|[+-]?\d[\d_]*+(?:\.\d*+)?(?:e[+-]?\d+)?")
_INTEGER: Final = re.compile(r"0|-?[1-9][0-9]{0,18}")


class ScalarType(NamedTuple):
    """An entry under ``scalars``."""

    expected: str = ""
    pattern: str = ""
    choices: Sequence[str] = ()
    range: Sequence[int] = ()
    is_boolean: bool = False
    usual: str = ""

    def takes_string(self, text: str) -> bool:
        """Return whether it accepts a text in quotes."""
        return text in self.choices or bool(self.pattern and re.fullmatch(self.pattern, text, re.ASCII))

    def takes_literal(self, text: str) -> bool:
        """Return whether it accepts a text as a number or a boolean."""
        if self.range and _INTEGER.fullmatch(text):
            return self.range[0] <= int(text) <= self.range[1]
        return self.is_boolean and text in ("true", "false")

    @property
    def advice(self) -> str:
        """Return the advice for an invalid value."""
        return f"write {self.expected or ' or '.join(f'`{choice}`' for choice in self.choices)}"


class Schema(NamedTuple):
    """The content of ``fields.toml``."""

    versions: Mapping[str, Sequence[str]]
    scalars: Mapping[str, ScalarType]
    mappings: Mapping[str, Mapping[str, str]]


@cache
def schema() -> Schema:
    """Load ``fields.toml``."""
    data = tomllib.loads((pkgutil.get_data(__name__, "fields.toml") or b"").decode())
    return Schema(
        data["versions"], {name: ScalarType(**entry) for name, entry in data["scalars"].items()}, data["mappings"]
    )


class ShapeCheck:
    """Collects the faults of the values that it visits."""

    def __init__(self) -> None:
        self.refusals: list[Refusal] = []
        #: Each misspelt key, with the field that it resembles.
        self.misspelt: list[tuple[Scalar, str]] = []
        #: The keys of the fields that may be invalid.
        self.unchecked: list[Scalar] = []
        #: The type, content and key of each mapping that no template completes.
        self.mappings: list[tuple[str, Table, Scalar]] = []

    def visit(self, value: Value, type_name: str, key: Scalar) -> None:
        """Check the value of a field. Kubernetes treats null as absent."""
        if value is None:
            return
        if type_name == "other":
            self.unchecked.append(key)
        elif isinstance(value, Scalar) and type_name in schema().scalars:
            self._scalar(value, schema().scalars[type_name], key)
        elif isinstance(value, Table) and type_name in schema().mappings:
            self._mapping(value, type_name, key)
        elif _is_template(value):
            self.unchecked.append(key)
        elif isinstance(value, list) and type_name.endswith("[]"):
            self._items(value, type_name.removesuffix("[]"), key)
        elif isinstance(value, Table) and type_name.endswith("{}"):
            for label, at in value.at.items():
                self.visit(at.with_value(label), "labelKey", key)
                self.visit(value[label], type_name.removesuffix("{}"), at)
        elif type_name in schema().scalars:
            self._invalid(key, key, schema().scalars[type_name].advice)
        else:
            self._invalid(key, key, "write a list" if type_name.endswith("[]") else "write a mapping")

    def _items(self, items: list[Value], type_name: str, key: Scalar) -> None:
        for item in items:
            if item is None:  # Some tools drop it, and others send an empty item.
                self.unchecked.append(key)
            first_key = next(iter(item.at.values()), key) if isinstance(item, Table) else key
            self.visit(item, type_name, first_key.with_value(key.value))

    def _mapping(self, table: Table, type_name: str, key: Scalar) -> None:
        fields = schema().mappings[type_name]
        if any(map(is_placeholder, table)) or (is_template_tag(table) and fields.keys().isdisjoint(table)):
            self.unchecked.append(key)
            return
        self.mappings.append((type_name, table, key))
        absent = [field for field, field_type in fields.items() if _is_absent(table.get(field), field_type)]
        for field, value in table.items():
            at = table.at[field]
            if field not in fields:
                self.unchecked.append(at)
                meant = next((name for name in absent if field.lower() == name.lower() or is_near(field, name, 1)), "")
                if meant and fields[meant].endswith("!"):
                    absent.remove(meant)
                    self.refusals.append(missing(at, meant, f"write `{meant}`")._replace(is_omission=False))
                elif meant:
                    self.misspelt.append((at, meant))
            elif field not in absent:
                self.visit(value, fields[field].removesuffix("!"), at)
        self.refusals += (missing(key, field) for field in absent if fields[field].endswith("!"))

    def _scalar(self, value: Scalar, kind: ScalarType, key: Scalar) -> None:
        text = value.value
        fits_string, fits_literal = kind.takes_string(text), kind.takes_literal(text)
        if kind.usual and not re.fullmatch(kind.usual, text):
            self.unchecked.append(key)
        if value.plain and _AMBIGUOUS.fullmatch(text) and not _has_certain_type(text, kind):
            self.unchecked.append(key)
        elif not (fits_string or fits_literal):
            if may_be_replaced(text) and not _resembles_choice(text, kind.choices):
                self.unchecked.append(key)
            else:
                self._invalid(value, key, kind.advice)
        elif _shows_quotes(value):
            is_literal = value.plain and NOT_A_STRING.fullmatch(text)
            if is_literal and not fits_literal:
                self._invalid(value, key, kind.advice if kind.range else "put the value in quotes")
            elif not is_literal and not fits_string:
                self._invalid(value, key, "remove the quotes")

    def _invalid(self, at: Scalar, key: Scalar, advice: str) -> None:
        self.refusals.append(Refusal(at, phrase("field-invalid", field=key.value[:80]), advice))


def _is_absent(value: Value, field_type: str) -> bool:
    """Return whether a field is null, or has the empty value that stands for its default."""
    type_name = field_type.removesuffix("!")
    if isinstance(value, Scalar) and (kind := schema().scalars.get(type_name)):
        return not value.value and bool(kind.pattern or kind.choices)
    return value is None or (value == [] and type_name.endswith("[]"))


def _resembles_choice(text: str, choices: Sequence[str]) -> bool:
    """Return whether a text misspells a choice, or is an abbreviation among others, as ``HTTP`` is beside ``TCP``."""
    if re.fullmatch("[A-Z]{3,4}", text) and any(map(str.isupper, choices)):
        return True
    return any(text.lower() == choice.lower() or is_near(text, choice, 1) for choice in choices)


def _is_template(value: Scalar | Table | list[Value]) -> bool:
    return may_be_replaced(value.value) if isinstance(value, Scalar) else is_template_tag(value)


def _has_certain_type(text: str, kind: ScalarType) -> bool:
    """Return whether every tool reads unquoted text in the same way. Some turn ``3.0`` into an integer."""
    return NOT_A_STRING.fullmatch(text) is not None and not (kind.range and "." in text)


def _shows_quotes(value: Scalar) -> bool:
    """Return false if a substitution or a tag decides the type of a value."""
    before = value.source.text.text[max(value.start - 8, 0) : value.start]
    return value.raw == value.value and "!" not in before
