"""Reads the lists and ranges in a mapping of ``for_each``, such as ``n: [01..06, 08..15]``."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place
from momlint.model.topology.sections.field_types import RANGE
from momlint.source import MappingNode, ScalarNode, SequenceNode
from momlint.source.tables import Cell

_RANGE = re.compile(RANGE)
#: Two numbers with something between them that other languages or prose use for a range.
_MISTYPED_RANGE = re.compile(r"(\d{1,15})\s*(?:\.{2,}[=<]?|-+|[:~\u2013\u2014\u2026]|to)\s*(\d{1,15})")
_LETTER_RANGE = re.compile(r"\w+\s*\.{2,}\s*\w+")


def as_cell(value: str | list[str] | None) -> Cell:
    """Convert a validated value of a mapping to a cell."""
    if not value:
        return ""
    if isinstance(value, list):
        return tuple(value)
    return (value,) if _RANGE.fullmatch(value) else value


def count_of(cell: Cell) -> int:
    """Return the number of values in a cell, without making them."""
    if isinstance(cell, str):
        return 1
    return sum(len(_numbers(item)) if _RANGE.fullmatch(item) else 1 for item in cell)


def values_of(cell: Cell) -> list[str]:
    """Return the values of a cell. Those of a range have the width of its first number."""
    if isinstance(cell, str):
        return [cell]
    values = []
    for item in cell:
        if _RANGE.fullmatch(item):
            width = item.index("..")
            values += [f"{number:0{width}}" for number in _numbers(item)]
        else:
            values.append(item)
    return values


def range_mistakes(mappings: Sequence[Mapping[str, Cell]], places: Sequence[Place]) -> Iterator[Draft]:
    """Report each empty range in the mappings at `places`. Warn of an only value that looks like a range."""
    with_lists = {name for mapping in mappings for name, cell in mapping.items() if isinstance(cell, tuple)}
    for mapping, place in zip(mappings, places, strict=True):
        for name, cell in mapping.items():
            # `10-12` is an ordinary value in a column that has no list or range.
            if name not in with_lists and ".." not in cell:
                continue
            items = (cell,) if isinstance(cell, str) else cell
            at = Place(place.document, (*place.path, name))
            for item in items:
                if _RANGE.fullmatch(item) and not _numbers(item):
                    yield Draft("MOM102", at, phrase("empty-range", range=item), "write the smaller number first")
            if len(items) == 1 and (help_ := _range_advice(name, items[0])):
                yield Draft("MOM102", at, phrase("mistyped-range", name=name, value=items[0]), help_, warned=True)


def missing_commas(mapping: MappingNode, place: Place) -> Iterator[Draft]:
    """Warn of each unquoted value in the lists of a mapping that looks like two, as in ``[eu us, ap]``."""
    for key, values in mapping.pairs():
        if not isinstance(values, SequenceNode):
            continue
        for index, value in enumerate(values.items):
            if isinstance(value, ScalarNode) and not value.style and _looks_like_a_list(value.text):
                at = Place(place.document, (*place.path, key.text, index))
                help_ = "separate the values with a comma, or quote the value if it is one"
                yield Draft("MOM102", at, phrase("missing-comma", value=value.text), help_, warned=True)


def _looks_like_a_list(text: str) -> bool:
    """Return whether a text has several words, and is neither a name such as ``New York`` nor a mistyped range."""
    words = text.split()
    is_range = len(words) == 3 and words[0].isdigit() and not words[1].isdigit()
    return ";" in text or (len(words) > 1 and not (text.istitle() or is_range or ".." in text))


def _range_advice(name: str, value: str) -> str | None:
    if _RANGE.fullmatch(value):
        return None
    numbers = _MISTYPED_RANGE.fullmatch(value)
    if numbers and int(numbers[1]) < int(numbers[2]):
        return f"write `{name}: {numbers[1]}..{numbers[2]}` for a range"
    return "list each value, because a range takes only ascending numbers" if _LETTER_RANGE.fullmatch(value) else None


def _numbers(text: str) -> range:
    first, _, last = text.partition("..")
    return range(int(first), int(last) + 1)
