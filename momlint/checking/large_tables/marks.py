"""Reduces the texts that differ from row to row to the few *marks* that a check can tell apart.

    name,source,team,about
    orders.v1,dc01,payments,One record for each paid order
    clicks.v1,dc01,web,One record for each click
    scratch,dc01,,

With ``owner: "{team}"`` and ``description: "{about}"``, the first two rows stay in one class. An owner and a
description change no proof, so a row keeps only whether each cell is empty, filled or damaged.

A ``topics-match`` rule also reads those texts and the name. Its result depends on a text only through the parts of its
schema that apply to that field, such as ``{pattern: "[.]v[0-9]+$"}``. So a row gets a mark for each such part. Rows
with equal marks and equal other cells break the same clauses, and the slice of their class judges one of them.
"""

from __future__ import annotations

import fnmatch
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.name_patterns import VARIABLE, substitute
from momlint.model.facts.topic_defaults import INTERNAL_TOPIC
from momlint.model.topology.short_forms.cells import unless_blank
from momlint.source.decoding import REPLACEMENT
from momlint.source.doubtful_rows import is_error_value

if TYPE_CHECKING:
    from momlint.model.custom_rules.records import CustomRule
    from momlint.model.topology.table_layout import Layout

#: The key of the marks among the values of a shape. No variable can have this name.
MARKS: Final = "{marks}"


class JudgedText(NamedTuple):
    """A `text` with variables, with the JSON `schemas` and the regular `expressions` that some rule applies to it."""

    text: str
    schemas: Sequence[str]
    expressions: Sequence[str] = ()


class Marker(NamedTuple):
    """Marks the rows of one table. `notes` are as in `Layout`."""

    notes: Sequence[str] = ()
    judged: Sequence[JudgedText] = ()

    @property
    def variables(self) -> list[str]:
        """Return the variables whose cells `marks` needs."""
        in_texts = (name for judged in self.judged for name in VARIABLE.findall(judged.text))
        return [*dict.fromkeys((*self.notes, *in_texts))]

    def marks(self, cells: Mapping[str, Sequence[str]]) -> Iterator[Iterable[object]]:
        """Yield the columns of marks for some rows. `cells` has a column for each of the `variables`."""
        stripped = {name: [*map(str.strip, column)] for name, column in cells.items()}
        yield from (_states(stripped[name]) for name in self.notes)
        for text, schemas, expressions in self.judged:
            texts = filled(text, stripped)
            if schemas:
                from momlint.model.custom_rules.judging import validator_of

                yield from (map(validator_of(schema).is_valid, texts) for schema in schemas)
            yield from (map(bool, map(re.compile(expression).fullmatch, texts)) for expression in expressions)


def marker_of(layout: Layout, policies: Sequence[CustomRule]) -> Marker:
    """Return the marker for a table and some ``topics-match`` rules."""
    if not policies:
        return Marker(layout.notes, [])
    from momlint.model.custom_rules.topic_schemas import schemas_of_field

    judged = []
    for field, text in layout.texts:
        schemas = schemas_of_field(field, (clause for policy in policies for clause in policy.clauses))
        if field == "name":
            selectors = ("|".join(map(fnmatch.translate, policy.topics.names)) for policy in policies)
            judged.append(JudgedText(text, schemas, [INTERNAL_TOPIC.pattern, *filter(None, selectors)]))
        elif schemas:
            judged.append(JudgedText(text, schemas))
    return Marker(layout.notes, judged)


def filled(text: str, cells: Mapping[str, Sequence[str]]) -> Sequence[str]:
    """Return a text with the values of each row. `cells` has a column for each of its variables."""
    if variable := VARIABLE.fullmatch(text):
        return cells[variable[1]]
    names = VARIABLE.findall(text)
    fill: Callable[[Mapping[str, str]], str] = partial(substitute, text)
    return [fill(dict(zip(names, row, strict=True))) for row in zip(*map(cells.__getitem__, names), strict=True)]


def _states(cells: Sequence[str]) -> Iterable[object]:
    """Return whether each cell is filled. A damaged cell is an error, so it stays as it is."""
    if REPLACEMENT not in "".join(cells) and not any(map(is_error_value, set(cells))):
        return map(bool, cells if all(map(str.isascii, cells)) else map(unless_blank, cells))
    return [cell if REPLACEMENT in cell or is_error_value(cell) else bool(unless_blank(cell)) for cell in cells]
