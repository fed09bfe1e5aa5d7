"""Reduces the large tables of a topology file to the rows that a comparison with its base needs.

Those are the rows of the anchors, of the stems whose rows differ, and of the stems with a finding (see
`momlint.lint.classes`). Both revisions keep the same stems, and each row keeps its line.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.read_cache import real_path
from momlint.base.table_limit import Dependent
from momlint.lint.classes.catalogue import Catalogue
from momlint.lint.classes.combining import CheckedSlice
from momlint.lint.classes.index import Unreadable
from momlint.source.large_tables import CsvPart

if TYPE_CHECKING:
    from momlint.lint import FileResult, Options
    from momlint.revisions.base_copy import BaseCopy

#: The comparison takes at most this many stems. It checks each of them in the base.
MAX_STEMS: Final = 20_000


class ChangedRows(NamedTuple):
    """The content of each reduced table by its real path, in the work tree and in the base.

    `sources` has the lines of those in the work tree, by file.
    """

    new: dict[str, bytes]
    old: dict[str, bytes]
    sources: dict[str, Sequence[str]]


def changed_rows(file: str, result: FileResult, base: BaseCopy, options: Options) -> ChangedRows:
    """Reduce the tables of a file that was checked by class. Raise `Dependent` if that is impossible."""
    try:
        new = Catalogue(file, options)
        with base.entered():
            old = Catalogue(file, replace(options, root=base.workspace.root))
    except Unreadable as error:
        raise Dependent("a table or the network has an input error") from error
    if old.stems.levels != new.stems.levels:
        raise Dependent("the change edits the prefixes of its links")
    stems = {*_differing_stems(old, new), *_stems_with_findings(new, result)}
    for catalogue in (old, new):
        stems.update(catalogue.units.stems[unit] for unit in catalogue.anchors)
    if old.texts != new.texts:  # An edited entry may promise less for any class.
        stems.update(old.units.stems[unit] for unit in old.sizes)
    if len(stems) > MAX_STEMS:
        raise Dependent(f"the change or its findings concern more than {MAX_STEMS:,} topics")
    contents, sources = _reduced(new, stems)
    with base.entered():
        old_contents, _ = _reduced(old, stems)
    return ChangedRows(contents, old_contents, sources)


def _differing_stems(old: Catalogue, new: Catalogue) -> Iterator[str]:
    numbers: dict[tuple[object, ...], int] = {}
    old_rows, new_rows = _rows_by_stem(old, numbers), _rows_by_stem(new, numbers)
    for stem, _ in old_rows.items() ^ new_rows.items():
        yield stem


def _rows_by_stem(catalogue: Catalogue, numbers: dict[tuple[object, ...], int]) -> dict[str, int]:
    """Return a number for the rows of each stem. Equal rows get the same one from `numbers`, in either revision."""
    units = catalogue.units
    is_ordered = any(rows.layout.is_ordered for rows in units.tables)
    patterns = units.patterns()
    of_pattern = {}
    for pattern in set(patterns):
        rows = [(row.rows.table.file, row.prefix, *row.values.items()) for row in units.rows_of(pattern)]
        of_pattern[pattern] = numbers.setdefault(tuple(rows if is_ordered else sorted(rows)), len(numbers))
    return {stem: of_pattern[pattern] for stem, pattern in zip(units.numbers, patterns, strict=False)}


def _stems_with_findings(catalogue: Catalogue, result: FileResult) -> Iterator[str | None]:
    """Yield the stems that do not simply hold. Without them, the base would seem to have had a proof of them."""
    concerned = {id_ for finding in result.findings for id_ in finding.concerns or ()}
    for entry in result.proof.requirements:
        if entry.violated or entry.undecided or entry.id in concerned or (entry.unchecked and not entry.input_error):
            yield catalogue.stems.split(entry.stated_filter or entry.topic)[1]
    located = {location for finding in result.findings for location in CheckedSlice.locations_of(finding)}
    for rows, units in zip(catalogue.units.tables, catalogue.units.of_rows, strict=True):
        lines = [line for file, line in located if file == rows.table.file]
        for unit in units[rows.positions.searchsorted(lines, side="right") - 1].tolist():
            yield catalogue.units.stems[unit]


def _reduced(catalogue: Catalogue, stems: set[str | None]) -> tuple[dict[str, bytes], dict[str, Sequence[str]]]:
    """Return the content and the lines of each table with only some stems. None stands for the skipped rows."""
    units = [unit for unit, stem in enumerate(catalogue.units.stems) if stem in stems]
    slice_ = catalogue.cut([units])[0].slice
    contents = {}
    sources: dict[str, Sequence[str]] = {}
    for table in catalogue.tables:
        part = slice_.tables[table.file]
        if not isinstance(part, CsvPart):
            raise Dependent(f"`{table.file}` is a Parquet table")
        contents[real_path(table.file)] = part.data()
        # This also marks the unused cells for every reader of the same content.
        sources |= table.sources(part)
    return contents, sources
