"""Finds the column of each variable in an entry with a table.

A variable without a column would act like ``*`` in a selector. So a renamed column must be an error, or
``"hub-{hub}"`` would link each shop to every hub.

A selector may use a variable that is not a column in two cases. In these examples, only ``p`` is a column:

- Both ends use the variable, as in ``between: ["line-{p}-{n}", "gateway-{p}-{n}"]``.
- The selector also uses a column, as ``"line-{p}-{n}"`` does, and another text of the entry uses ``{n}``, such as a
  filter.
"""

from __future__ import annotations

from collections.abc import Collection

from momlint.base.phrasing import listed, phrase
from momlint.base.spelling import is_near, nearest
from momlint.findings import Draft, RelatedDraft
from momlint.model.topology.rows import Condition, RowEntry, Use
from momlint.model.topology.short_forms.row_tables import WrittenEntry
from momlint.source.csv_table import CsvTable
from momlint.source.csv_text import column_key
from momlint.source.tables import MappingTable, Table

#: The keys whose selectors can bind a variable.
_BINDING_KEYS = frozenset({"between", "from", "to", "publishers", "subscribers", "never", "never_others"})
_MAX_LISTED_COLUMNS = 12


class ColumnFinder:
    """Matches variables with columns, and reports a mistake in a header once for all entries."""

    def __init__(self) -> None:
        self._reported: set[tuple[Table, str]] = set()
        self._without_header: set[Table] = set()

    def bind(self, entry: WrittenEntry, table: Table) -> RowEntry | None:
        """Bind the variables of an entry to columns, in the order of the table. Report a mistake, and return None."""
        has_rows = not isinstance(entry.model.for_each, dict)
        columns: dict[str, int] = {}
        for use in (*entry.uses, *entry.grouping, *entry.testing):
            found = table.columns_named(use.variable)
            if len(found) > 1:
                self._report_once(
                    entry, table, use, phrase("column-twice", name=use.variable), "rename one of the columns"
                )
                return None
            if found:
                columns[use.variable] = found[0]
        named = [use for use in (*entry.grouping, *entry.testing) if use.variable not in columns]
        where = []
        for name, values in (entry.model.where or {}).items():
            if name in columns:
                where.append(Condition(name, columns[name], frozenset([values] if isinstance(values, str) else values)))
        # A column that only `where` tests is not a variable.
        variables = {use.variable for use in (*entry.uses, *entry.grouping)}
        columns = {name: column for name, column in columns.items() if name in variables}
        missing = [use for use in entry.uses if use.variable not in columns and _needs_column(entry, use, columns)]
        if entry.place.section == "brokers" and not has_rows:
            if mistake := _mistake_in_name(entry, table):
                entry.checked.drafts.append(mistake)
                return None
            missing = [use for use in missing if _is_typed(entry, use)]
        if missing or named:
            self._report_missing(entry, table, (missing or named)[0])
            if not columns:
                self._without_header.add(table)
            return None
        if not columns:
            help_ = "write the name of a column in braces, or remove `for_each`"
            entry.checked.drafts.append(Draft("MOM102", entry.place_of("for_each"), phrase("no-column-used"), help_))
            return None
        ordered = {variable: columns[variable] for variable in sorted(columns, key=columns.__getitem__)}
        return RowEntry(
            entry.place, table, ordered, entry.uses, has_rows, where, [use.variable for use in entry.grouping]
        )

    def _report_missing(self, entry: WrittenEntry, table: Table, use: Use) -> None:
        headings = [*table.headings, *table.unused_headings]
        names = [name if isinstance(table, MappingTable) else column_key(name) for name in headings if name]
        help_ = f"the columns are {listed(names, _MAX_LISTED_COLUMNS)}" if names else "start the file with a header"
        is_header_unknown = isinstance(table, CsvTable) and not table.has_header
        if names and is_header_unknown:
            # The first line may be a row, so its cells stay private unless they are almost the variable.
            names = [name for name in names if is_near(use.variable, name, 1)]
            help_ = f"add a header with the column `{use.variable}`"
        if near := nearest(use.variable, names):
            help_ = f"did you mean `{{{near}}}`?" if use in entry.uses else f"did you mean `{near}`?"
        elif isinstance(table, CsvTable) and not any(table.columns_named(other.variable) for other in entry.uses):
            help_ += "; the header must be the first line with several filled cells"
        elif use.path and use.path[0] in _BINDING_KEYS:
            help_ += f"; add the column `{use.variable}`, or write `*` to select any text"
        self._report_once(entry, table, use, phrase("no-such-column", name=use.variable), help_)

    def _report_once(self, entry: WrittenEntry, table: Table, use: Use, message: str, help_: str) -> None:
        if (table, use.variable) in self._reported or table in self._without_header:
            return
        self._reported.add((table, use.variable))
        related = []
        if isinstance(table, CsvTable | MappingTable):
            header = entry.place._replace(setting=(table.file, table.header_span()))
            related.append(RelatedDraft(header, "this row names the columns"))
        place = entry.place_of(*use.path)
        if use in entry.testing:
            place = place.key
        entry.checked.drafts.append(Draft("MOM102", place, message, help_, related=related))


def _is_typed(entry: WrittenEntry, use: Use) -> bool:
    return any(typed.name == use.variable for typed in entry.checked.typed_variables.get(entry.place.path, ()))


def _needs_column(entry: WrittenEntry, use: Use, columns: Collection[str]) -> bool:
    """Return false for a variable that pairs two selectors, or that a selector with a column passes to a text."""
    if _is_typed(entry, use):
        return True
    paths = {other.path for other in entry.uses if other.variable == use.variable and "alternatives" not in other.path}
    selectors = {path for path in paths if path and path[0] in _BINDING_KEYS}
    sides = {path[:2] if path[0] == "between" else path[:1] for path in selectors}
    is_beside_column = any(other.path in selectors and other.variable in columns for other in entry.uses)
    return not (len(sides) > 1 or (is_beside_column and paths > selectors))


def _mistake_in_name(entry: WrittenEntry, table: Table) -> Draft | None:
    """Check that a broker's name has exactly the variables of its one mapping."""
    in_name = [use.variable for use in entry.uses if not use.path]
    for name in table.headings:
        if name not in in_name:
            message = phrase("variable-not-in-name", name=name, key=entry.place.path[-1])
            help_ = f"add `{{{name}}}` to the name, or remove the variable"
            return Draft("MOM102", entry.place_of("for_each", name).key, message, help_)
    for name in in_name:
        if name not in table.headings:
            help_ = f"add `{name}` to `for_each`, with a list or a range"
            return Draft("MOM102", entry.place.key, phrase("variable-without-values", name=name), help_)
    return None
