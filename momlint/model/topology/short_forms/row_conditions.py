"""Checks the ``where`` and ``group_by`` of entries, and reports the rows that they lose by mistake.

    standard: {for_each: topics.csv, where: {level: std}, …}
    gold: {for_each: topics.csv, where: {level: gold}, …}

A row with the level ``Gold`` would silently lose its requirement, so it gets MOM113. A row with ``bronze`` may be left
out on purpose, so the verdict only counts it (see `row_accounts`). A row without a level gets MOM113 too, because
nobody has chosen to leave it out. With only one selected value, as in ``where: {audited: "yes"}``, an empty cell is
the usual way to say no.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.spelling import differ_in_number, is_near, is_slip, nearest
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.rows import ERROR_VALUE_HELP, USED_BY_ENTRY, Condition, RowEntry, for_all_places
from momlint.model.topology.short_forms.cell_spellings import Difference, described, difference, loose_forms
from momlint.model.topology.short_forms.ranges import values_of
from momlint.model.topology.short_forms.row_accounts import RowAccount
from momlint.model.topology.short_forms.row_tables import WrittenEntry
from momlint.source.doubtful_rows import is_error_value
from momlint.source.tables import Cell, FileTable, Table

_SEPARATOR = re.compile(r"[,;|\s]+")


def selects(conditions: Sequence[Condition], row: Sequence[Cell]) -> bool:
    """Return whether a row meets all conditions. A list or a range needs one accepted value."""
    return all(any(map(condition.accepts, values_of(row[condition.column]))) for condition in conditions)


def ungrouped_use(written: WrittenEntry, entry: RowEntry) -> Draft | None:
    """Return the error for a column outside ``group_by`` that a link uses outside ``topics``."""
    if not entry.group_by:
        return None
    for use in entry.uses:
        if use.variable in entry.columns and use.variable not in entry.group_by and use.path[0] != "topics":
            message = phrase("column-not-grouped", name=use.variable, key=use.path[0])
            return Draft("MOM102", written.place_of(*use.path), message, f"add `{use.variable}` to `group_by`")
    return None


def without_rows(written: WrittenEntry, entry: RowEntry) -> Draft:
    """Return the error for a ``where`` that selects no row."""
    help_ = "correct the values, or remove the entry"
    for condition in entry.where:
        cells = dict.fromkeys(row[condition.column] for row in entry.table.rows)
        texts = [cell for cell in cells if isinstance(cell, str) and cell]
        if not any(map(condition.accepts, texts)) and (meant := nearest(min(condition.values), texts)):
            help_ = f"did you mean `{meant}`?"
    return Draft("MOM102", written.place_of("where"), phrase("where-without-rows"), help_)


def hidden_by_error_values(entries: Sequence[tuple[WrittenEntry, RowEntry]]) -> Iterator[tuple[WrittenEntry, Draft]]:
    """Yield an error for each column in which a value such as ``#N/A`` leaves open whether ``where`` selects a row."""
    by_table = _by_table([entry for _, entry in entries])
    reported: set[tuple[Table, int]] = set()
    for written, entry in entries:
        table = entry.table
        if not isinstance(table, FileTable):
            continue
        for condition in entry.where:
            column = condition.column
            named = [other for user in by_table[table] for other in user.where if other.column == column]
            cells = set(filter(is_error_value, {str(row[column]) for row in table.rows}))
            cells = {cell for cell in cells if not any(other.accepts(cell) for other in named)}
            if not cells or (table, column) in reported:
                continue
            numbers = []
            for number, row in enumerate(table.rows):
                known = [other for other in entry.where if not is_error_value(str(row[other.column]))]
                if row[column] in cells and selects(known, row):
                    numbers.append(number)
            if numbers:
                reported.add((table, column))
                place = written.place_of("where", condition.name)
                message = phrase("error-value", name=condition.name, cell=table.rows[numbers[0]][column])
                location = place._replace(setting=table.locate(numbers[0], column))
                related = [RelatedDraft(place, "this condition tests the cell")]
                message = for_all_places(message, len(numbers))
                yield written, Draft("MOM102", location, message, ERROR_VALUE_HELP, related=related)


def filters_without_link(account: RowAccount) -> Iterator[tuple[RowEntry, Draft]]:
    """Yield a warning for each entry with rows that name a filter, but that no entry uses because an end is empty.

    A sheet with merged cells, and a pivot table, save the ends only in the first row of each link.
    """
    table = account.table
    if not any(user.passed for user in account.users):
        return
    settled = {number for user in account.users for number in user.rows_like(user.made | user.faulty)}
    for user in account.users:
        entry = user.entry
        uses = [use for use in entry.uses if use.variable in entry.columns and use.path]
        ends = [use for use in uses if use.path[0] in ("from", "to", "between")]
        filters = {use.variable for use in uses if use.is_in_topic(entry.place)} - {use.variable for use in ends}
        numbers = []
        for number in sorted(user.rows_like(user.passed) - settled):
            if any(table.rows[number][entry.columns[variable]] for variable in filters):
                numbers.append(number)
        if not numbers:
            continue
        settled.update(numbers)
        end = next((use for use in ends if not table.rows[numbers[0]][entry.columns[use.variable]]), ends[0])
        place = Place(entry.place.document, (*entry.place.path, *end.path), "value")
        location = place._replace(setting=table.locate(numbers[0], entry.columns[end.variable]))
        message = for_all_places(phrase("filter-without-link", name=end.variable), len(numbers))
        help_ = "fill in the cell, or remove the row; a sheet saves a merged cell only in its first row"
        yield entry, Draft("MOM113", location, message, help_, related=[RelatedDraft(place, USED_BY_ENTRY)])


def topics_with_empty_cells(account: RowAccount) -> Iterator[tuple[RowEntry, Draft]]:
    """Yield a warning for each column with several selected values whose empty cells leave some topics unchecked."""
    table, entries = account.table, account.topic_entries
    conditions = [(entry, condition) for entry in entries for condition in entry.where]
    values: dict[int, set[str]] = {}
    for _, condition in conditions:
        values.setdefault(condition.column, set()).update(condition.values)
    columns = {column for column, own in values.items() if len(own) > 1 and "" not in own}
    unselected = account.unselected_rows() if columns else []
    for entry, condition in conditions:
        if condition.column not in columns:
            continue
        numbers = []
        for number in unselected:
            row = table.rows[number]
            stated = [other for other in entry.where if row[other.column] or other.column not in columns]
            if not row[condition.column] and selects(stated, row):
                numbers.append(number)
        if numbers:
            unselected = sorted({*unselected} - {*numbers})
            place = Place(entry.place.document, (*entry.place.path, "where", condition.name), "value")
            location = place._replace(setting=table.locate(numbers[0], condition.column))
            message = for_all_places(phrase("where-misses-empty-cell", name=condition.name), len(numbers))
            help_ = (
                f"write the row's `{condition.name}`, such as `{min(condition.values)}`; "
                "to leave the row out, write a value that no entry selects"
            )
            related = [RelatedDraft(place, "this condition misses the row")]
            yield entry, Draft("MOM113", location, message, help_, related=related)


class MissedRows(NamedTuple):
    """The `warning` about some rows that an entry misses, and their `cells` that would have been parts of topics."""

    written: WrittenEntry
    warning: Draft
    cells: set[str]


def missed_rows(entries: Sequence[tuple[WrittenEntry, RowEntry]]) -> Iterator[MissedRows]:
    """Yield the rows of each value that misses a ``where`` only by a slip. No ``where`` names that value."""
    by_table = _by_table([entry for _, entry in entries])
    reported: set[tuple[Table, int, str]] = set()
    for written, entry in entries:
        for condition in entry.where:
            column, table = condition.column, entry.table
            on_column = [other for user in by_table[table] for other in user.where if other.column == column]
            others = [other for other in entry.where if other is not condition]
            for cell, numbers in _rows_by_value(table, column).items():
                if (table, column, cell) in reported or any(other.accepts(cell) for other in on_column):
                    continue
                why = _slip(cell, condition.values)
                if why is None:
                    continue
                missed = []
                for number in numbers:
                    row = table.rows[number]
                    if all(selects([other], row) or _slip(str(row[other.column]), other.values) for other in others):
                        missed.append(number)
                if not missed:
                    continue
                reported.add((table, column, cell))
                place = written.place_of("where", condition.name)
                message = phrase("where-misses-cell", name=condition.name, cell=cell, why=why)
                help_ = f"correct the cell; if `{cell}` is right, name it in the `where` of some entry"
                location = place._replace(setting=table.locate(missed[0], column))
                related = [RelatedDraft(place, "this condition misses the row")]
                warning = Draft("MOM113", location, for_all_places(message, len(missed)), help_, related=related)
                yield MissedRows(written, warning, _topic_cells(entry, missed))


def _topic_cells(entry: RowEntry, numbers: Sequence[int]) -> set[str]:
    cells: set[str] = set()
    for use in entry.uses:
        if use.variable in entry.columns and use.is_in_topic(entry.place):
            for number in numbers:
                cells.update(values_of(entry.table.rows[number][entry.columns[use.variable]]))
    return cells


def _by_table(entries: Sequence[RowEntry]) -> dict[Table, list[RowEntry]]:
    by_table: dict[Table, list[RowEntry]] = {}
    for entry in entries:
        by_table.setdefault(entry.table, []).append(entry)
    return by_table


def _rows_by_value(table: Table, column: int) -> dict[str, list[int]]:
    numbers: dict[str, list[int]] = {}
    for number, row in enumerate(table.rows):
        for value in values_of(row[column]):
            numbers.setdefault(value, []).append(number)
    return numbers


def _slip(cell: str, values: Collection[str]) -> str | None:
    """Return a clause that says how a cell almost has one of some values, or None if it is another value."""
    for value in sorted(values):
        if not loose_forms(cell).isdisjoint(loose_forms(value)):
            return described(difference(cell, value), value)
        if value in _SEPARATOR.split(cell) and value:
            return described(Difference.LIST, value)
        if is_slip(cell, value) or _is_short_slip(cell, value):
            return described(Difference.TYPO, value)
    return None


def _is_short_slip(cell: str, value: str) -> bool:
    """Return whether a cell swaps, drops or adds a letter, as ``sdt`` does for ``std``. ``cold`` is not ``gold``."""
    if len(value) < 3 or differ_in_number(cell, value) or not is_near(cell, value, 1):
        return False
    return len(cell) != len(value) or sorted(cell) == sorted(value)
