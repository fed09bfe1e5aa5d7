"""Finds the key that an unknown key stands for: a similar spelling, or the word of another product.

`slot` looks up the valid fields and the expected value for a location in a topology document.
"""

from __future__ import annotations

import re
import types
from collections.abc import Collection, Iterator, Mapping
from functools import cache
from typing import Annotated, Any, Final, NamedTuple, Union, get_args, get_origin

from pydantic import BaseModel, Tag
from pydantic.fields import FieldInfo

from momlint.base.spelling import is_near, nearest
from momlint.model.topology.model import Takes, TopologyFile
from momlint.model.topology.validation.guessed_keys import OTHER_WORDS, WORDS_ANYWHERE, MeantKey

#: A key that is valid in another section counts as a misspelling only at this similarity or above.
_VERY_ALIKE = 0.8
_SHORT = 3
#: A part of a key in snake case, kebab case or camel case.
_PART: Final = re.compile(r"[A-Z]?[a-z0-9]+|[A-Z]+")


class UnknownKey(NamedTuple):
    """The keys that may stand in place of an unknown key, and the one that it probably stands for."""

    known: list[str]
    meant: MeantKey | None


def meant_key(path: tuple[str | int, ...], known: Collection[str]) -> MeantKey | None:
    """Return the one of the `known` keys that the unknown key at `path` stands for, or None."""
    key = str(path[-1])
    section = str(path[0]) if len(path) > 1 else ""
    if section == "topics" and path[2:3] == ("tolerate",):
        section = "failures"
    elif "site" in known and section in OTHER_WORDS:
        section = "brokers"  # A selector in any section has the attributes of a broker.
    for meant in _meanings(OTHER_WORDS.get(section, {}), key):
        if not meant.key or meant.key in known:
            return meant
    anywhere = WORDS_ANYWHERE if section in OTHER_WORDS and key not in known else {}
    if whole := next(_meanings(anywhere, key), None):
        return whole
    # Take `broker` for a misspelt `brokers`, but do not take a misplaced `recovery` for `delivery`.
    near = nearest(key, known, _VERY_ALIKE) if home_of(key) else nearest(key, known)
    if near is not None and _is_chance(key, near):
        near = None
    if near is None or not is_near(key, near, 2):
        for part in _PART.findall(key):
            if of_part := next(_meanings(anywhere, part), None):
                return of_part
    return None if near is None else MeantKey(near)


def _is_chance(key: str, near: str) -> bool:
    """Return whether a short key lies inside a longer word, as `to` does in `tool`, and not by a typing error."""
    short, long = sorted((key.lower(), near), key=len)
    return len(short) <= _SHORT and len(long) > len(short) + 1 and short not in _PART.findall(long)


def _meanings(table: Mapping[MeantKey, str], word: str) -> Iterator[MeantKey]:
    """Yield the entries of a table that list a word."""
    stem = _stem(word)
    return (meant for meant, words in table.items() if stem in _stems(words))


@cache
def _stems(words: str) -> frozenset[str]:
    return frozenset(map(_stem, words.split()))


def _stem(word: str) -> str:
    """Return a word without its case, its punctuation and a final s."""
    return "".join(filter(str.isalnum, word.lower())).removesuffix("s")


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
