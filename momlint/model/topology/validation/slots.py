"""Looks up the valid fields and the expected value for a location in a topology document."""

from __future__ import annotations

import types
from typing import Annotated, Any, NamedTuple, Union, get_args, get_origin

from pydantic import BaseModel, Tag
from pydantic.fields import FieldInfo

from momlint.model.topology.model import Takes, TopologyFile


class Slot(NamedTuple):
    """The schema of one field in a topology file: its expected value (`takes`) and any model."""

    takes: str
    model: type[BaseModel] | None


def slot(location: tuple[str | int, ...]) -> Slot:
    """Return the schema of the value that failed validation, or of its nearest known ancestor."""
    annotation, takes = _unwrap(TopologyFile)
    for segment in location:
        if isinstance(segment, str) and segment.startswith("\0"):
            annotation, takes = _unwrap(_tagged(annotation, segment), takes)
        elif _is_model(annotation):
            field = fields(annotation).get(str(segment))
            if field is None:
                break
            annotation, takes = _unwrap(field.annotation, _words(field.metadata))
        elif get_origin(annotation) is dict:
            annotation, takes = _unwrap(get_args(annotation)[1])
        elif get_origin(annotation) is list:
            annotation, takes = _unwrap(get_args(annotation)[0])
        else:
            break
    return Slot(takes, annotation if _is_model(annotation) else None)


def known_fields(location: tuple[str | int, ...]) -> dict[str, FieldInfo]:
    """Return the YAML keys allowed at a position, with their fields; empty if it has no fixed keys."""
    model = slot(location).model
    return fields(model) if model is not None else {}


def fields(model: type[BaseModel]) -> dict[str, FieldInfo]:
    """Return the fields of a model by YAML key."""
    return {field.alias or name: field for name, field in model.model_fields.items()}


def home_of(name: str) -> str | None:
    """Return the section that has a field `name`, "" for the top level, or None if there is no such field."""
    top = fields(TopologyFile)
    if name in top:
        return ""
    for section, field in top.items():
        annotation, _ = _unwrap(field.annotation)
        if _is_model(annotation) and name in fields(annotation):
            return section
    return None


def _is_model(annotation: Any) -> bool:
    return isinstance(annotation, type) and issubclass(annotation, BaseModel)


def _words(metadata: Any) -> str:
    """Return the text of the first `Takes` among a field's metadata, or an empty string."""
    return next((item.words for item in metadata if isinstance(item, Takes)), "")


def _unwrap(annotation: Any, takes: str = "") -> tuple[Any, str]:
    # Unwrap Annotated and Optional. The outermost `Takes` wins, because it describes the whole value.
    while True:
        origin = get_origin(annotation)
        if origin is Annotated:
            annotation, *metadata = get_args(annotation)
            takes = takes or _words(metadata)
        elif _is_union(origin):
            members = [item for item in get_args(annotation) if item is not types.NoneType]
            if len(members) != 1:
                return annotation, takes
            annotation = members[0]
        else:
            return annotation, takes


def _is_union(origin: Any) -> bool:
    return origin is Union or origin is types.UnionType


def _tagged(union: Any, tag: str) -> Any:
    """Return the member of a union that has this tag. Tags start with a null character, unlike any YAML key."""
    for member in get_args(union):
        if any(isinstance(item, Tag) and item.tag == tag for item in get_args(member)[1:]):
            return member
    return union
