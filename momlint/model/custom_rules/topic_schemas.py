"""Checks the JSON Schema of a ``topics-match`` rule, and divides it into clauses.

A validator ignores a misspelt keyword or field, and a keyword for another type. A policy with one would pass every
topic, so `_Simplifier` refuses them. It also replaces each ``$ref`` with its target.

A *clause* is a part of the schema that a topic must meet by itself. This schema has two:

    required: [owner]
    if: {properties: {name: {pattern: "^audit"}}}
    then: {properties: {replicas: {minimum: 5}}}

The second has the pattern as its condition. Each clause lists its fields, so an unknown value leaves the other clauses
decided, and a finding can point at the one value that is wrong.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final, TypeAlias
from urllib.parse import unquote

from jsonschema_rs import ValidationError

from momlint.base.phrasing import joined, phrase
from momlint.base.written_numbers import MAYBE_THOUSANDS, plain_number_advice
from momlint.model.custom_rules.judging import FIELD_TYPES, NO_LIMIT, RETENTIONS, validator_of
from momlint.model.custom_rules.records import Clause, FieldTest
from momlint.model.facts.forwarding import FORWARDING
from momlint.model.facts.topic_defaults import is_possible, setting_names, setting_type, typed_value
from momlint.model.topology.validation.nearest import did_you_mean
from momlint.source import MappingNode, Node, ScalarNode, SequenceNode
from momlint.source.special_spaces import stray_character_advice
from momlint.source.yaml_nodes import resolve_plain

Schema: TypeAlias = Mapping[str, Any] | bool
#: The keys and indices that lead to a part of the schema.
SchemaPath: TypeAlias = tuple[str | int, ...]

#: The *subject* of a schema is the name of a field or of a setting, or one of these two.
RECORD: Final = "record"
TAG: Final = "tag"
#: The most parts of a schema, after its aliases and references are replaced.
MAX_PARTS: Final = 20_000
MAX_DEPTH: Final = 100

_ANNOTATIONS: Final = (
    "$comment", "$defs", "definitions", "default", "deprecated", "description", "examples", "readOnly", "title",
    "writeOnly",
)  # fmt: skip
_GENERAL: Final = ("$ref", "allOf", "anyOf", "oneOf", "not", "if", "then", "else", "type", "const", "enum")
#: These keywords depend on all fields of an object.
_ABOUT_ALL_FIELDS: Final = ("propertyNames", "minProperties", "maxProperties", "unevaluatedProperties")
_BY_TYPE: Final = {
    "object": (
        "properties", "patternProperties", "additionalProperties", "required", "dependentRequired", "dependentSchemas",
        *_ABOUT_ALL_FIELDS,
    ),
    "string": ("pattern", "minLength", "maxLength", "format"),
    "number": ("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"),
    "array": ("items", "prefixItems", "contains", "minContains", "maxContains", "minItems", "maxItems", "uniqueItems"),
    "boolean": (),
}  # fmt: skip
_KEYWORDS: Final = (*_GENERAL, *(keyword for keywords in _BY_TYPE.values() for keyword in keywords))
#: A validator ignores each of these keywords without one of its partners.
_PARTNERS: Final = {
    "if": ("then", "else"),
    "then": ("if",),
    "else": ("if",),
    "minContains": ("contains",),
    "maxContains": ("contains",),
}
_NOUNS: Final = {
    "object": "a mapping",
    "string": "text",
    "number": "a number",
    "array": "a list",
    "boolean": "`true` or `false`",
}
_TYPES: Final = {dict: "object", str: "string", int: "number", float: "number", list: "array", bool: "boolean"}


class SchemaMistake(Exception):
    """A mistake at a `path` of the schema."""

    def __init__(self, path: SchemaPath, message: str) -> None:
        super().__init__(message)
        self.path = path


def clauses_of(node: Node) -> tuple[Clause, ...]:
    """Return the clauses of a schema. Raise `SchemaMistake` for its first mistake."""
    if not isinstance(node, MappingNode):
        raise SchemaMistake((), "`schema` takes a JSON Schema, such as `{required: [owner]}`")
    schema = _Converter().json_of(node, ())
    for key in ("$schema", "$id"):
        schema.pop(key, None)
    try:
        validator_of(json.dumps(schema))
    except ValidationError as error:
        path = tuple(error.instance_path)
        raise SchemaMistake(path, f"invalid JSON Schema: {error.message}{_number_hint(error)}") from error
    except ValueError as error:
        raise SchemaMistake((), f"invalid JSON Schema: {error}") from error
    simple = _Simplifier(schema).simplified(schema, (), RECORD)
    clauses = tuple(dict.fromkeys(_divided(simple, RECORD, ())))
    if not clauses:
        raise SchemaMistake((), "`schema` requires nothing, so every topic would pass")
    return clauses


def schemas_of_field(field: str, clauses: Iterable[Clause]) -> list[str]:
    """Return the schemas that some clauses apply to the value of a field, as JSON. Nothing else reads that value."""
    tests = (test for clause in clauses for test in (clause.test, *clause.conditions))
    parts = (part for test in tests for part in _applied_to(field, json.loads(test.schema)))
    return [*dict.fromkeys(json.dumps(part) for part in parts if not isinstance(part, bool))]


def _applied_to(field: str, schema: Schema) -> Iterator[Schema]:
    if isinstance(schema, bool):
        return
    yield schema.get("properties", {}).get(field, True)
    yield schema.get("unevaluatedProperties", True)
    for keyword in ("allOf", "anyOf", "oneOf"):
        for part in schema.get(keyword, ()):
            yield from _applied_to(field, part)
    for keyword in ("not", "if", "then", "else"):
        yield from _applied_to(field, schema.get(keyword, True))


def _number_hint(error: ValidationError) -> str:
    if not isinstance(error.instance, str):
        return ""
    if error.instance.isdecimal() or type(resolve_plain(error.instance)) in (int, float):
        return "; write the number without quotes or leading zeros"
    if advice := plain_number_advice(error.instance):
        return f"; {advice}"
    is_time = any(str(key).endswith(".ms") for key in error.instance_path)
    return "; write milliseconds, such as 86400000 for one day" if is_time else ""


class _Converter:
    """Converts the nodes of a schema to JSON data."""

    def __init__(self) -> None:
        self._parts = 0

    def json_of(self, node: Node, path: SchemaPath) -> Any:
        self._parts += 1
        if self._parts > MAX_PARTS or len(path) > MAX_DEPTH:
            raise SchemaMistake((), "`schema` is too large")
        if isinstance(node, MappingNode):
            return {entry.key.text: self.json_of(entry.value, (*path, entry.key.text)) for entry in node.entries}
        if isinstance(node, SequenceNode):
            return [self.json_of(item, (*path, index)) for index, item in enumerate(node.items)]
        if path[-1] == "$ref" and not (node.text == "#" or node.text.startswith("#/")):
            raise SchemaMistake(path, "a `$ref` may not leave the rule; put its target in `$defs`, as `#/$defs/NAME`")
        _check_spelling(node, path)
        value = node.value
        return int(value) if isinstance(value, float) and value.is_integer() and abs(value) < 2**53 else value


def _check_spelling(node: ScalarNode, path: SchemaPath) -> None:
    """Raise `SchemaMistake` for an unquoted value that a validator would read in another way than its author."""
    if not node.plain or path[-1] in _ANNOTATIONS:
        return
    if not node.text and isinstance(path[-1], str) and path[-1].isdecimal():
        raise SchemaMistake(path, "a comma ends a value in braces; write the number without a thousands separator")
    if isinstance(node.value, float) and MAYBE_THOUSANDS.fullmatch(node.text):
        raise SchemaMistake(path, f"{phrase('ambiguous-cell', cell=node.text)}; {plain_number_advice(node.text)}")
    if advice := stray_character_advice(node.text):
        raise SchemaMistake(path, f"`{node.text}` would be taken literally; {plain_number_advice(node.text) or advice}")


class _Simplifier:
    """Rewrites a valid schema. The result has no annotations and no references, and names each field."""

    def __init__(self, root: Mapping[str, Any]) -> None:
        self._root = root
        self._parts = 0
        self._open_references: list[str] = []

    def simplified(self, schema: Schema, path: SchemaPath, subject: str) -> Schema:
        """Rewrite the schema at `path`."""
        self._parts += 1
        if self._parts > MAX_PARTS or len(self._open_references) > MAX_DEPTH:
            raise SchemaMistake((), "`schema` is too large")
        if isinstance(schema, bool):
            return schema
        simple: dict[str, Any] = {}
        further: list[Schema] = []
        for keyword, value in schema.items():
            if keyword in _ANNOTATIONS:
                continue
            here = (*path, keyword)
            _check_keyword(schema, here, subject)
            if keyword == "$ref":
                further.append(self._target(value, here, subject))
            elif keyword == "allOf":
                further += self._each(value, here, subject)
            elif keyword in ("anyOf", "oneOf", "prefixItems"):
                simple[keyword] = self._each(value, here, TAG if keyword == "prefixItems" else subject)
            elif keyword in ("not", "if", "then", "else"):
                simple[keyword] = self.simplified(value, here, subject)
            elif keyword in ("items", "contains"):
                simple[keyword] = self.simplified(value, here, TAG)
            elif keyword in _BY_TYPE["object"] and keyword not in _ABOUT_ALL_FIELDS:
                further += self._about_fields(schema, here, subject)
            elif keyword == "const":
                simple[keyword] = _constant(value, here, subject)
            elif keyword == "enum":
                simple[keyword] = [_constant(item, (*here, index), subject) for index, item in enumerate(value)]
            else:
                simple[keyword] = value
        return simple | {"allOf": further} if further else simple

    def _each(self, schemas: list[Schema], path: SchemaPath, subject: str) -> list[Schema]:
        return [self.simplified(schema, (*path, index), subject) for index, schema in enumerate(schemas)]

    def _target(self, reference: str, path: SchemaPath, subject: str) -> Schema:
        if reference in self._open_references:
            raise SchemaMistake(path, f"`{reference}` refers to itself")
        target: Any = self._root
        target_path: list[str | int] = []
        for segment in unquote(reference).split("/")[1:]:
            key = int(segment) if isinstance(target, list) else segment.replace("~1", "/").replace("~0", "~")
            target = target[key]
            target_path.append(key)
        if not isinstance(target, dict | bool):
            raise SchemaMistake(path, f"`{reference}` is no schema")
        self._open_references.append(reference)
        simple = self.simplified(target, tuple(target_path), subject)
        self._open_references.pop()
        return simple

    def _about_fields(self, schema: Mapping[str, Any], path: SchemaPath, subject: str) -> Iterator[Schema]:
        """Yield a schema for each field that the keyword at `path` concerns."""
        keyword = path[-1]
        value = schema[str(keyword)]
        if keyword == "required":
            yield from (_presence(name, (*path, index), subject) for index, name in enumerate(value))
        elif keyword in ("dependentRequired", "dependentSchemas"):
            for name, then in value.items():
                consequence = {"required": then} if keyword == "dependentRequired" else then
                condition = _presence(name, (*path, name), subject)
                yield {"if": condition, "then": self.simplified(consequence, (*path, name), subject)}
        elif keyword == "properties":
            for name, own in value.items():
                _check_field(name, (*path, name), subject)
                yield {"properties": {name: self.simplified(own, (*path, name), name)}}
        elif keyword == "patternProperties":
            for pattern, own in value.items():
                names = _matching(pattern, subject)
                if not names:
                    raise SchemaMistake((*path, pattern), f"no field of a topic matches `{pattern}`")
                yield from ({"properties": {name: self.simplified(own, (*path, pattern), name)}} for name in names)
        else:
            covered = {*schema.get("properties", ())}
            for pattern in schema.get("patternProperties", ()):
                covered.update(_matching(pattern, subject))
            names = [name for name in _names_in(subject) if name not in covered]
            yield from ({"properties": {name: self.simplified(value, path, name)}} for name in names)


def _type_of(subject: str) -> str | None:
    """Return the JSON type of a subject, or None if it is a setting of another vendor."""
    return {RECORD: "object", TAG: "string"}.get(subject) or FIELD_TYPES.get(subject) or setting_type(subject)


def _names_in(subject: str) -> list[str]:
    return [*FIELD_TYPES] if subject == RECORD else setting_names()


def _matching(pattern: str, subject: str) -> list[str]:
    return [*filter(validator_of(json.dumps({"pattern": pattern})).is_valid, _names_in(subject))]


def _check_keyword(schema: Mapping[str, Any], path: SchemaPath, subject: str) -> None:
    keyword, type_ = str(path[-1]), _type_of(subject)
    if keyword not in _KEYWORDS:
        hint = did_you_mean(keyword, _KEYWORDS)
        if keyword in FIELD_TYPES or keyword in setting_names():
            hint = "; put it under `properties`"
        raise SchemaMistake(path, f"unknown keyword `{keyword}` in `schema`{hint}")
    if keyword in _PARTNERS and schema.keys().isdisjoint(_PARTNERS[keyword]):
        partners = joined([f"`{partner}`" for partner in _PARTNERS[keyword]], "or")
        raise SchemaMistake(path, f"`{keyword}` has no effect without {partners}")
    if type_ is None:
        return
    name = "a topic" if subject == RECORD else f"`{subject}`"
    if keyword not in (*_GENERAL, *_BY_TYPE[type_]):
        raise SchemaMistake(path, f"`{keyword}` cannot apply to {name}, which is {_NOUNS[type_]}")
    if keyword == "type":
        stated = [schema["type"]] if isinstance(schema["type"], str) else schema["type"]
        if type_ not in stated and not (type_ == "number" and "integer" in stated):
            raise SchemaMistake(path, f"{name} is always {_NOUNS[type_]}")


def _check_field(name: str, path: SchemaPath, subject: str) -> None:
    if subject != RECORD:
        if not is_possible(name):
            raise SchemaMistake(path, f"Kafka has no topic setting `{name}`{did_you_mean(name, setting_names())}")
    elif name not in FIELD_TYPES:
        hint = did_you_mean(name, FIELD_TYPES) or f"; valid fields: {', '.join(FIELD_TYPES)}"
        if is_possible(name):
            hint = "; put it under the `properties` of `config`"
        raise SchemaMistake(path, f"a topic has no field `{name}`{hint}")


def _presence(name: str, path: SchemaPath, subject: str) -> Schema:
    """Return a schema that requires a field. A topic without tags has an empty list, so that ``contains`` fails."""
    _check_field(name, path, subject)
    return {"properties": {"tags": {"minItems": 1}}} if name == "tags" else {"required": [name]}


def _constant(value: Any, path: SchemaPath, subject: str) -> Any:
    """Return a value of ``const`` or ``enum`` as a record spells it. Raise `SchemaMistake` if none can have it."""
    type_ = _type_of(subject)
    if type_ == "object":
        raise SchemaMistake(path, "compare each value under `properties`, because a topic also has its defaults")
    if type_ is not None and _TYPES.get(type(value)) != type_:
        raise SchemaMistake(path, f"`{subject}` is {_NOUNS[type_]}, and is never {json.dumps(value)}")
    if subject == "product" and value not in FORWARDING and (hint := did_you_mean(value, FORWARDING)):
        raise SchemaMistake(path, f"no topic has the product `{value}`{hint}")
    if subject in RETENTIONS and value == -1:
        return NO_LIMIT
    if setting_type(subject) == "string":
        if (normal := typed_value(subject, value)) is None:
            raise SchemaMistake(path, f"Kafka refuses `{value}` for `{subject}`")
        return normal
    return value


def _divided(schema: Schema, subject: str, conditions: tuple[FieldTest, ...]) -> Iterator[Clause]:
    """Yield the clauses of a simplified schema."""
    if isinstance(schema, bool):
        yield from () if schema else [Clause(_test_of(schema, subject), conditions)]
        return
    if "unevaluatedProperties" in schema:  # It depends on all keywords beside it.
        yield Clause(_test_of(schema, subject), conditions)
        return
    for keyword, value in schema.items():
        if keyword == "allOf":
            for part in value:
                yield from _divided(part, subject, conditions)
        elif keyword == "properties":
            for name, own in value.items():
                yield from _divided(own, name, conditions)
        elif keyword in ("then", "else") and _type_of(subject) == "object":
            condition = schema["if"] if keyword == "then" else {"not": schema["if"]}
            yield from _divided(value, subject, (*conditions, _test_of(condition, subject)))
        elif keyword == "if" and _type_of(subject) != "object":
            yield Clause(_test_of(_only(schema, "if", "then", "else"), subject), conditions)
        elif keyword == "contains":
            yield Clause(_test_of(_only(schema, "contains", "minContains", "maxContains"), subject), conditions)
        elif keyword == "items":
            yield Clause(_test_of(_only(schema, "items", "prefixItems"), subject), conditions)
        elif keyword not in _PARTNERS and not (keyword == "type" and _type_of(subject) == "object"):
            yield Clause(_test_of({keyword: value}, subject), conditions)


def _only(schema: Mapping[str, Any], *keywords: str) -> Schema:
    return {keyword: schema[keyword] for keyword in keywords if keyword in schema}


def _test_of(schema: Schema, subject: str) -> FieldTest:
    """Return the test that applies the schema of a subject to a whole record."""
    if subject != RECORD:
        schema = {"properties": {subject: schema}}
        if subject not in FIELD_TYPES:
            schema = {"properties": {"config": schema}}
    names = (name for name in _fields_in(schema, RECORD) if name != "config")
    return FieldTest(json.dumps(schema, ensure_ascii=False), tuple(dict.fromkeys(names)))


def _fields_in(schema: Schema, subject: str) -> Iterator[str]:
    """Yield the fields and settings that a simplified schema for an object names."""
    if isinstance(schema, bool):
        return
    yield from schema.get("required", ())
    if not schema.keys().isdisjoint(_ABOUT_ALL_FIELDS):
        yield from _names_in(subject)
    for name, own in schema.get("properties", {}).items():
        yield from _fields_in(own, name) if name == "config" else [name]
    for keyword in ("allOf", "anyOf", "oneOf"):
        for part in schema.get(keyword, ()):
            yield from _fields_in(part, subject)
    for keyword in ("not", "if", "then", "else"):
        yield from _fields_in(schema.get(keyword, True), subject)
