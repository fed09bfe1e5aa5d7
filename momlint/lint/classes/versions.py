"""Finds the stems that a comparison of two versions of a topology file needs.

If the network is the same, a stem with the same rows has the same result, so only the others need a comparison. An edit
of the network can affect any stem. Stems that share a class in both versions still change in the same way.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from typing import Final, NamedTuple

from momlint.base.table_limit import Dependent
from momlint.lint.classes.catalogue import Catalogue
from momlint.lint.classes.samples import MAX_STEMS, class_numbers

#: `by_class` keeps every stem if they are this few.
_MAX_LISTED: Final = 1_000


class Change(NamedTuple):
    """The stems whose rows differ, and those that both samples need whatever has changed."""

    edited: set[str]
    needed: set[str | None]
    #: Whether the YAML is the same, and so are the tables without names of topics.
    has_same_entries: bool


def change_between(old: Catalogue, new: Catalogue) -> Change:
    """Compare the rows of two versions."""
    old_rows, new_rows = _rows_by_stem(old, new)
    edited = {stem for stem, _ in old_rows.items() ^ new_rows.items()}
    needed = set(_stems_with_new_prefixes(old, new))
    for catalogue in (old, new):
        needed.update(catalogue.units.stems[unit] for unit in catalogue.anchors)
    return Change(edited, needed, _entries_of(old) == _entries_of(new))


def _rows_by_stem(*catalogues: Catalogue) -> Iterator[dict[str, int]]:
    """Yield for each version a number for the rows of each stem. Equal rows get the same number in all versions."""
    numbers: dict[tuple[object, ...], int] = {}
    for catalogue in catalogues:
        units = catalogue.units
        is_ordered = any(rows.layout.is_ordered for rows in units.tables)
        folder = os.path.dirname(catalogue.file) or os.curdir
        files = {rows: os.path.relpath(rows.table.file, folder) for rows in units.tables}
        patterns = units.patterns()
        of_pattern = {}
        for pattern in set(patterns):
            rows = [(files[row.rows], row.prefix, *row.values.items()) for row in units.rows_of(pattern)]
            of_pattern[pattern] = numbers.setdefault(tuple(rows if is_ordered else sorted(rows)), len(numbers))
        yield dict(zip(units.numbers, map(of_pattern.__getitem__, patterns), strict=False))


def _entries_of(catalogue: Catalogue) -> list[object]:
    entries: list[object] = [*catalogue.texts.values()]
    for rows in catalogue.rows:
        if not rows.layout.core:
            entries.append([rows.shapes[number] for number in rows.shape_numbers.tolist()])
    return entries


def _has_same_links_and_levels(old: Catalogue, new: Catalogue) -> bool:
    """Return whether the rows of topics and filters make the same links and service levels."""
    return [rows.network_cells() for rows in old.units.tables] == [rows.network_cells() for rows in new.units.tables]


def _stems_with_new_prefixes(old: Catalogue, new: Catalogue) -> Iterator[str | None]:
    """Yield the stems that start with a level that only the other version adds or strips, and what follows it.

    If a new link adds `eu.`, the old stems `eu.orders` and `orders` become one, so the old sample needs both.
    """
    for own, other in ((old, new), (new, old)):
        levels = tuple(set(other.stems.levels).difference(own.stems.levels))
        if levels:
            for stem in own.units.numbers:
                if stem.startswith(levels):
                    yield from _endings(stem, own.stems.separator)


def _endings(stem: str, separator: str) -> Iterator[str]:
    """Yield a stem, and the rest after each of its levels."""
    while stem:
        yield stem
        stem = stem.partition(separator)[2]


def by_class(old: Catalogue, new: Catalogue) -> dict[str | None, int]:
    """Return the stems to compare, each with the number of stems that it stands for. Raise `Dependent`."""
    change = change_between(old, new)
    affected = change.edited
    if not (change.has_same_entries and _has_same_links_and_levels(old, new)):
        affected = {*old.units.numbers, *new.units.numbers}
    candidates = sorted(affected - change.needed)
    sizes = dict.fromkeys(change.needed, 1)
    if len(candidates) <= _MAX_LISTED:
        sizes.update(dict.fromkeys(candidates, 1))
    else:
        old_classes, new_classes = class_numbers(old), class_numbers(new)
        first_of_classes: dict[tuple[int | None, int | None], str] = {}
        for stem in candidates:
            first = first_of_classes.setdefault((old_classes.get(stem), new_classes.get(stem)), stem)
            sizes[first] = sizes.get(first, 0) + 1
    if len(sizes) > MAX_STEMS:
        raise Dependent(f"the change concerns more than {MAX_STEMS:,} classes of topics")
    return sizes
