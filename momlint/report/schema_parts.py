"""The building blocks of the JSON schemas of momlint's outputs."""

from __future__ import annotations

from typing import Any

from momlint.report.json import VERSION

CODE = {"type": "string", "pattern": "^MOM[0-9]{3}$"}
COUNT = {"type": "integer", "minimum": 0}
TEXT = {"type": "string"}
TEXTS = {"type": "array", "items": TEXT}
BOOLEAN = {"type": "boolean"}
POSITIVE = {"type": "integer", "minimum": 1}


def described(value: dict[str, Any], description: str) -> dict[str, Any]:
    """Return a schema with a description, which the manual shows too."""
    return {**value, "description": description}


def list_of(items: dict[str, Any]) -> dict[str, Any]:
    """Return the schema of an array."""
    return {"type": "array", "items": items}


def by_name(values: dict[str, Any]) -> dict[str, Any]:
    """Return the schema of a map from names to values."""
    return {"type": "object", "additionalProperties": values}


def nullable(value: dict[str, Any]) -> dict[str, Any]:
    """Return the schema of a value that may be null."""
    return {"anyOf": [value, {"type": "null"}]}


def document_of(name: str, required: dict[str, Any], optional: dict[str, Any] | None = None) -> dict[str, Any]:
    """Return the schema of a whole output."""
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "$id": f"urn:momlint:{name}:{VERSION}",
        "title": f"momlint {name}",
        **object_of(required, optional),
    }


def object_of(required: dict[str, Any], optional: dict[str, Any] | None = None) -> dict[str, Any]:
    """Return the schema of an object with required and optional keys."""
    return {"type": "object", "required": list(required), "properties": {**required, **(optional or {})}}
