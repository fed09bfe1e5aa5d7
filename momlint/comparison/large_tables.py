"""Reduces the large tables of a topology file to the rows that a comparison with its base needs.

Those are the rows of the anchors, of the stems whose rows differ, and of the stems with a finding (see
`momlint.checking.large_tables`). Both revisions keep the same stems, and each row keeps its line.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from momlint.base.read_cache import real_path
from momlint.base.table_limit import Dependent
from momlint.checking import FileResult, Options
from momlint.checking.base_revision import BaseCopy
from momlint.checking.large_tables.samples import (
    MAX_STEMS,
    catalogue_of,
    change_between,
    one_of_each_class,
    sample_of,
    stems_with_findings,
)
from momlint.checking.large_tables.slices import EDITED_CATALOGUES, Catalogue
from momlint.source.large_tables import CsvPart


class ChangedRows(NamedTuple):
    """The content of each reduced table by its real path, in the work tree and in the base.

    `sources` has the lines of those in the work tree, by file.
    """

    new: dict[str, bytes]
    old: dict[str, bytes]
    sources: dict[str, Sequence[str]]


def changed_rows(file: str, result: FileResult, base: BaseCopy, options: Options) -> ChangedRows:
    """Reduce the tables of a file that was checked by class. Raise `Dependent` if that is impossible."""
    new = EDITED_CATALOGUES.take(file, None) or catalogue_of(file, options)
    with base.entered():
        old = catalogue_of(file, replace(options, root=base.workspace.root))
    change = change_between(old, new)
    # Without the stems that have a finding, the base would seem to have had a proof of them.
    stems = {*change.edited, *change.needed, *stems_with_findings(new, result)}
    if not change.has_same_entries:  # An edited entry may promise less for any class.
        stems.update(one_of_each_class(old))
    if len(stems) > MAX_STEMS:
        raise Dependent(f"the change or its findings concern more than {MAX_STEMS:,} topics")
    contents, sources = _reduced(new, stems)
    with base.entered():
        old_contents, _ = _reduced(old, stems)
    return ChangedRows(contents, old_contents, sources)


def _reduced(catalogue: Catalogue, stems: set[str | None]) -> tuple[dict[str, bytes], dict[str, Sequence[str]]]:
    """Return the content and the lines of each table with only some stems. None stands for the skipped rows."""
    slice_ = sample_of(catalogue, stems)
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
