"""Defines the field types and the base model that all sections share."""

# pydantic reads annotations at run time; `from __future__ import annotations` would add an `eval` pass.
from typing import Annotated, Any

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, GetJsonSchemaHandler, WithJsonSchema

from momlint.model.topology.sections.forms import LARGEST_COUNT, read_count, read_flag


class Takes:
    """Describes a field's expected value for error messages, such as "a list of broker ids"."""

    __slots__ = ("words",)

    def __init__(self, words: str) -> None:
        self.words = words


_SCALAR = ["string", "number", "boolean"]


class OrListOfIds:
    """Adds a list of ids to a field's JSON Schema.

    `momlint.model.topology.short_forms` expands it before validation.
    """

    def __init__(self, **keywords: object) -> None:
        self.schema = {"type": "array", "items": {"type": _SCALAR, "minLength": 1}, **keywords}

    def __get_pydantic_json_schema__(self, core_schema: Any, handler: GetJsonSchemaHandler) -> dict[str, Any]:
        return {"anyOf": [handler(core_schema), self.schema]}


Id = Annotated[
    str,
    Field(min_length=1),
    Takes("an id"),
    WithJsonSchema({"type": _SCALAR, "minLength": 1}),
]
Text = Annotated[str, Takes("a string"), WithJsonSchema({"type": _SCALAR})]
Formula = Annotated[str, Field(min_length=1), Takes("a formula as a string")]
Path = Annotated[str, Field(min_length=1), Takes("a path"), WithJsonSchema({"type": "string", "minLength": 1})]

Flag = Annotated[bool, BeforeValidator(read_flag), Takes("true or false")]
Count = Annotated[int, Field(ge=0, le=LARGEST_COUNT), BeforeValidator(read_count), Takes("a whole number, 0 or more")]
Copies = Annotated[int, Field(ge=1, le=LARGEST_COUNT), BeforeValidator(read_count), Takes("a whole number, 1 or more")]


class Model(BaseModel):
    """The base model for a mapping that rejects unknown keys."""

    # Defer building validators, because only the one for the whole document is needed.
    model_config = ConfigDict(extra="forbid", defer_build=True)
