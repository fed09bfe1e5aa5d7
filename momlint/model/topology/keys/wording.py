"""Puts the meaning and the values of a key into words, from its JSON Schema."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

#: The alternatives that a description leaves out. Any key can be empty, and a row can fill any value.
_IMPLIED = ({"type": "null"}, {"$ref": "#/$defs/Variable"})
_ANY_ROWS = "map to text or list of text or list of map to text or list of text or text"


def meaning_of(model: dict[str, Any], key: str) -> str:
    """Return the description of a key, with its default unless that is false or the description states it."""
    value = model["properties"][key]
    meaning: str = value.get("description", "")
    if key in model.get("required", ()):
        meaning += " Required."
    default = value.get("default")
    if default is not None and default is not False and "default" not in meaning.lower():
        meaning += f" Default: `{json.dumps(default, ensure_ascii=False)}`."
    return meaning


def describe_values(schema: dict[str, Any], name_of: Callable[[str], str]) -> str:
    """Describe the values that a JSON Schema allows.

    `name_of` gives the words for a model, and for ``selectors`` and ``rows``.
    """
    if "$ref" in schema:
        return name_of(schema["$ref"].rpartition("/")[2])
    if "const" in schema:
        return f"`{json.dumps(schema['const'])}`"
    if "enum" in schema:
        return ", ".join(f"`{value}`" for value in schema["enum"])
    for word in ("anyOf", "oneOf"):
        if word in schema:
            kinds = [describe_values(choice, name_of) for choice in schema[word] if choice not in _IMPLIED]
            selector = name_of("SelectorEntry")
            described = " or ".join(dict.fromkeys(kinds)).replace(f"text or {selector}", selector)
            described = described.replace(_ANY_ROWS, name_of("rows"))
            return described.replace(f"{selector} or list of {selector}", name_of("selectors"))
    type_ = schema.get("type")
    if isinstance(type_, list) or type_ == "string":
        return "text"
    if type_ == "array":
        return f"list of {describe_values(schema.get('items', {}), name_of)}"
    if type_ == "object":
        values = schema.get("additionalProperties")
        return f"map to {describe_values(values, name_of)}" if isinstance(values, dict) and values else "map"
    if type_ in ("number", "integer"):
        return f"{type_}{_bounds(schema)}"
    return "boolean" if type_ == "boolean" else "any value"


def _bounds(schema: dict[str, Any]) -> str:
    least, most, above = (schema.get(key) for key in ("minimum", "maximum", "exclusiveMinimum"))
    lower = ""
    if above is not None:
        lower = f" above {above:g}"
    elif least is not None:
        lower = f" from {least:g}"
    upper = f" to {most:g}" if most is not None and most < 1e9 else ""
    return lower + upper
