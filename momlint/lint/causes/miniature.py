"""Shortens the ranges of a large estate, so that a trial reads a few brokers in place of thousands.

``n: 001..700`` becomes ``n: ["001", "002", "417"]`` if a sample names ``shop-417``. The result only selects the edits
that get a check of the whole estate.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from momlint.lint.causes.editing import Act, DataEdit, Edits
from momlint.lint.causes.reach import route_of
from momlint.source.nodes import MappingNode, Node, ScalarNode, SequenceNode

if TYPE_CHECKING:
    from momlint.lint.causes.symptoms import Symptoms

_RANGE: Final = re.compile(r"(\d+)\.\.(\d+)")
_NUMBER: Final = re.compile(r"\d+")
#: A range of at most this many values stays, and a longer one keeps its first two.
_SHORT, _KEPT = 4, 2
#: The names of this many brokers of the samples keep their numbers.
_MAX_NAMED: Final = 12


def shortened_ranges(symptoms: Symptoms) -> Edits:
    """Return the edits that shorten the ranges of ``brokers``. The brokers that the file or a sample names stay."""
    estate = symptoms.estate
    named = [estate.names[broker] for broker in symptoms.focus[:_MAX_NAMED]]
    for sample in symptoms.samples:
        named += filter(None, route_of(sample))
    for source, _ in estate.loaded.documents:
        named += [word for word in re.findall(r"[\w.-]+", source.text) if word in estate.graph.numbers]
    numbers = {int(digits) for name in named for digits in _NUMBER.findall(name)}
    edits = []
    shortened: set[Node] = set()
    for entry in estate.brokers:
        for node in _range_nodes(entry.value("for_each")):
            if node not in shortened and (bounds := _RANGE.fullmatch(node.text)) and (values := _kept(bounds, numbers)):
                shortened.add(node)
                path = estate.files.paths_of(node)[0]
                edits.append(DataEdit(entry.file, Act.PUT, path, json.dumps(values), is_shared=True))
    return tuple(edits)


def _range_nodes(table: Node | None) -> Iterator[ScalarNode]:
    if isinstance(table, SequenceNode):
        for row in table.items:
            yield from _range_nodes(row)
    elif isinstance(table, MappingNode):
        yield from (value for _, value in table.pairs() if isinstance(value, ScalarNode))


def _kept(bounds: re.Match[str], numbers: set[int]) -> list[str]:
    values = range(int(bounds[1]), int(bounds[2]) + 1)
    if len(values) <= _SHORT:
        return []
    kept = {*values[:_KEPT], *(number for number in numbers if number in values)}
    return [str(number).zfill(len(bounds[1])) for number in sorted(kept)]
