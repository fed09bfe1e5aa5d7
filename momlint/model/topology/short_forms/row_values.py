"""Turns the table of each entry into its rows: finds the columns, applies ``where``, and checks the cells.

    {for_each: [{id: 1..2, ms: 5, note: x}], between: [hq, "shop-{id}"], latency_ms: "{ms}"}

has the rows ``{id: 1, ms: 5}`` and ``{id: 2, ms: 5}``. Both have a model with ``latency_ms: 5``. The expanders of
brokers, links and topics then replace the variables in its strings, so that a cell is never read as a pattern.

``1,234`` and ``1.234`` could each mean a thousand or a little over one. momlint reads such a cell as a decimal if the
other cells that fill numbers use the same decimal mark. If they use none, it accepts ``1.234`` in a comma-separated
file, and ``1,234`` in a semicolon-separated one. Otherwise the cell is an error.
"""

from __future__ import annotations

import math
import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import cached_property
from itertools import chain, product
from operator import itemgetter
from typing import Any, NamedTuple

from pydantic import ValidationError

from momlint.base.phrasing import listed, phrase
from momlint.base.spelling import differ_in_number, is_near, is_slip, nearest
from momlint.base.written_numbers import MAYBE_THOUSANDS
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.rows import (
    ERROR_VALUE_HELP,
    LABEL_KEYS,
    MAX_ALIKE,
    USED_BY_ENTRY,
    Condition,
    Row,
    RowEntry,
    Use,
    for_all_places,
    variables_only_in,
)
from momlint.model.topology.sections.protocol_keys import DEFINING_KEYS, NOTE_KEYS
from momlint.model.topology.sections.selector_text import items_of
from momlint.model.topology.short_forms.cells import Difference, described, difference, loose_forms
from momlint.model.topology.short_forms.expansion import MAX_ENTRIES, MAX_NAMED_ENTRIES, has_empty_value
from momlint.model.topology.short_forms.ranges import count_of, values_of
from momlint.model.topology.short_forms.row_accounts import REJECTED, EntryRows, RowAccount
from momlint.model.topology.short_forms.row_tables import WrittenEntry
from momlint.model.topology.validation.unknown_keys import slot
from momlint.model.topology.validation.validate import changed
from momlint.source.csv_table import CsvTable
from momlint.source.csv_text import column_key
from momlint.source.doubtful_rows import is_error_value
from momlint.source.tables import Cell, FileTable, MappingTable, Table

#: The most brokers that the ``for_each`` entries of one topology may declare.
MAX_BROKERS = 100_000
_LIMITS = {"brokers": MAX_BROKERS, "links": MAX_ENTRIES, "topics": MAX_NAMED_ENTRIES}
#: An empty cell in one of these keys skips a link.
_ENDS = frozenset({"between", "from", "to", "neighbours"})
#: An empty cell omits one of these keys. They have no word for their default, which is the stricter requirement.
_WAIVERS = frozenset({"duplicates"})
#: An empty cell omits ``arrives_as`` and ``placement``, or its item of the other keys.
_OPTIONAL = frozenset({"arrives_as", "placement", "never", "never_others", "config"})
_MAX_SHOWN_CHARACTERS = 40

#: The keys whose selectors can bind a variable.
_BINDING_KEYS = frozenset({"between", "from", "to", "publishers", "subscribers", "never", "never_others"})
_MAX_LISTED_COLUMNS = 12

_SEPARATOR = re.compile(r"[,;|\s]+")


def read_rows(tables: Sequence[tuple[WrittenEntry, Table | None]]) -> list[RowAccount]:
    """Set the `rows` of the entries' documents. A mistake drops its row or entry, and marks the section as lost.

    Return the account of each table, unless a mistake has dropped one of its entries.
    """
    finder = ColumnFinder()
    sizes: Counter[str] = Counter()
    readers = []
    bound: list[tuple[WrittenEntry, RowEntry]] = []
    for written, _ in tables:
        written.checked.rows[written.place.path] = []
    # Count first, so that too many rows are refused before any is made.
    for written, table in tables:
        entry = None if table is None else finder.bind(written, table)
        if entry is None:
            _lose(written)
            continue
        bound.append((written, entry))
        reader = _RowReader(written, entry)
        mistake = ungrouped_use(written, entry) if reader.count() else without_rows(written, entry)
        if mistake is not None:
            written.checked.drafts.append(mistake)
            _lose(written)
            continue
        readers.append(reader)
        section = written.place.section
        sizes[section] += reader.count()
        if sizes[section] > _LIMITS[section]:
            message = phrase("expansion-too-large", limit=f"{_LIMITS[section]:,}", what=section)
            help_ = "use fewer rows or smaller ranges" if entry.has_rows else "use smaller ranges"
            written.checked.drafts.append(Draft("MOM102", written.place_of("for_each").entry, message, help_))
            written.checked.is_too_large = True
            break
    if any(written.checked.is_too_large for written, _ in tables):
        for written, _ in tables:
            _lose(written)
        return []
    faulty: set[tuple[Table, int]] = set()
    for reader in readers:
        reader.read(faulty)
    for missed in missed_rows(bound):
        missed.written.checked.drafts.append(missed.warning)
        missed.written.checked.missed_topic_cells.update(missed.cells)
    for written, error in hidden_by_error_values(bound):
        written.checked.drafts.append(error)
        _lose(written)
    accounts = _accounts([table for _, table in tables], [reader.used for reader in readers])
    documents = {entry.place: written.checked for written, entry in bound}
    for account in accounts:
        for entry, warning in (*filters_without_link(account), *topics_with_empty_cells(account)):
            documents[entry.place].drafts.append(warning)
    return accounts


class _Mistake(NamedTuple):
    """A cell that does not suit one `use` of its variable."""

    use: Use
    message: str
    help: str


def _accounts(tables: Sequence[Table | None], users: Sequence[EntryRows]) -> list[RowAccount]:
    """Return the account of each table whose entries are all among the `users`. `tables` has one for each entry."""
    by_table: dict[Table, list[EntryRows]] = {}
    for user in users:
        if user.entry.has_rows:
            by_table.setdefault(user.entry.table, []).append(user)
    entries = Counter(tables)
    return [RowAccount(table, own) for table, own in by_table.items() if len(own) == entries[table]]


def _lose(written: WrittenEntry) -> None:
    section = written.place.section
    written.checked.lost.add(section)
    if section == "brokers":
        written.checked.lost.add("links")


class _RowReader:
    """Makes the rows of one entry."""

    def __init__(self, written: WrittenEntry, entry: RowEntry) -> None:
        self._written = written
        self._entry = entry
        self._template = changed(written.model, for_each=None, where=None)
        if entry.group_by:
            self._template.group_by = None
        self._typed = written.checked.typed_variables.get(written.place.path, [])
        # The model for each set of values of the typed variables.
        self._models: dict[tuple[str, ...], Any] = {(): self._template}
        # The number of the first row with each set of cells in the used columns.
        self._distinct: dict[tuple[Cell, ...], int] = {}
        columns = [map(itemgetter(column), entry.table.rows) for column in entry.columns.values()]
        firsts = []
        for number, cells in enumerate(zip(*columns, strict=True)):
            is_selected = not entry.where or selects(entry.where, entry.table.rows[number])
            firsts.append(self._distinct.setdefault(cells, number) if is_selected else REJECTED)
        #: What has become of each row. `read` completes it.
        self.used = EntryRows(entry, firsts, made=set(), faulty=set(), passed=set())

    def count(self) -> int:
        """Return the most rows that the entry can have."""
        if not isinstance(self._entry.table, MappingTable):
            return len(self._distinct)
        return sum(math.prod(map(count_of, cells)) for cells in self._distinct)

    def read(self, faulty: set[tuple[Table, int]]) -> None:
        """Make the rows. `faulty` collects those with a finding, which later entries skip."""
        entry = self._entry
        rows = self._written.checked.rows[entry.place.path]
        mistakes: dict[Use, list[tuple[int, _Mistake]]] = {}
        seen: set[tuple[str, ...]] = set()
        for cells, number in self._distinct.items():
            if (entry.table, number) in faulty:
                self.used.faulty.add(number)
                _lose(self._written)
                continue
            combinations = [texts for texts in product(*map(values_of, cells)) if texts not in seen]
            if entry.where and isinstance(entry.table, MappingTable):
                combinations = list(filter(self._is_accepted, combinations))
            seen.update(combinations)
            if not combinations:  # Earlier mappings have all its values.
                self.used.made.add(number)
            for texts in combinations:
                values = dict(zip(entry.columns, texts, strict=True))
                model = self._with_empty_cells(values, number) if "" in texts else self._model(values)
                if isinstance(model, _Mistake):
                    mistakes.setdefault(model.use, []).append((number, model))
                    faulty.add((entry.table, number))
                    self.used.faulty.add(number)
                    break
                if model is None:
                    self.used.passed.add(number)
                else:
                    rows.append(Row(entry, number, values, model))
                    self.used.made.add(number)
        for alike in mistakes.values():
            self._report(alike)
        if entry.group_by:
            rows[:] = _grouped(rows, entry.group_by)

    def _is_accepted(self, texts: Sequence[str]) -> bool:
        """Return whether ``where`` accepts one combination of a row's lists and ranges."""
        values = dict(zip(self._entry.columns.values(), texts, strict=True))
        return all(test.accepts(values[test.column]) for test in self._entry.where if test.column in values)

    def _with_empty_cells(self, values: Mapping[str, str], number: int) -> Any:
        """Return the model for a row with empty cells, or a `_Mistake`, or None if the row has no link."""
        empty = [use for use in self._entry.uses if values.get(use.variable) == ""]
        for use in empty:
            if key := self._misspelt_key(use.variable, number):
                message = phrase("misspelt-row-key", key=key, name=use.variable)
                return _Mistake(use, message, f"rename `{key}`, or add `{use.variable}: null`")
        required = [use for use in empty if "except" in use.path]
        if not required and self._lacks_end(values):
            return None
        required += [
            use for use in empty if not use.path or use.path[0] not in LABEL_KEYS | _ENDS | _WAIVERS | _OPTIONAL
        ]
        if required:
            use = required[0]
            needer = f"`{use.path[0] if use.path else self._entry.place.path[-1]}`"
            message = phrase("empty-cell-in-row", name=use.variable, needer=needer)
            return _Mistake(use, message, "fill in the cell, or remove the row")
        model = self._model(values)
        if isinstance(model, _Mistake):
            return model
        return _without_labels(
            model, {str(use.path[0]) for use in empty} & {*LABEL_KEYS, "arrives_as", "placement", "config"}, values
        )

    def _lacks_end(self, values: Mapping[str, str]) -> bool:
        if self._entry.place.section != "links":
            return False
        ends = self._template.between or (self._template.source, self._template.target)
        return any(all(has_empty_value(item, values) for item in items_of(end)) for end in ends)

    def _misspelt_key(self, name: str, number: int) -> str | None:
        """Return a key that only this mapping has, if it is one typing error from the missing key `name`."""
        table = self._entry.table
        if not isinstance(table, MappingTable) or name in table.mappings[number]:
            return None
        for key in table.mappings[number]:
            if self._key_counts[key] == 1 and key not in self._entry.columns and len(key) > 2 and is_near(key, name, 1):
                return key
        return None

    @cached_property
    def _key_counts(self) -> Counter[str]:
        assert isinstance(self._entry.table, MappingTable)
        return Counter(chain.from_iterable(self._entry.table.mappings))

    @cached_property
    def _error_values(self) -> set[str]:
        """The values such as ``#REF!`` in the entry's cells."""
        if isinstance(self._entry.table, MappingTable):
            return set()
        return set(filter(is_error_value, map(str, set(chain.from_iterable(self._distinct)))))

    def _model(self, values: Mapping[str, str]) -> Any:
        """Return the entry with the numbers, booleans and keywords of a row, or a `_Mistake`."""
        if not self._error_values.isdisjoint(values.values()):
            use = next(use for use in self._entry.uses if values.get(use.variable) in self._error_values)
            return _Mistake(use, phrase("error-value", name=use.variable, cell=values[use.variable]), ERROR_VALUE_HELP)
        cells = tuple(values[typed.name] for typed in self._typed)
        if cells not in self._models:
            self._models[cells] = self._validated(cells)
        return self._models[cells]

    def _validated(self, cells: Sequence[str]) -> Any:
        for typed, cell in zip(self._typed, cells, strict=True):
            if cell == "" and typed.path[2] in _WAIVERS:
                typed.parent.pop(typed.path[-1], None)
                continue
            scalar = self._entry.table.as_scalar(cell)
            if scalar is None:
                thousands, decimals = MAYBE_THOUSANDS.sub(r"\1\3\4", cell), MAYBE_THOUSANDS.sub(r"\1\2\g<3>0\4", cell)
                help_ = f"write `{thousands}` for thousands, or `{decimals}` for decimals"
                return _Mistake(Use(typed.path[2:], typed.name), phrase("ambiguous-cell", cell=cell), help_)
            typed.parent[typed.path[-1]] = str(scalar)
        try:
            model = type(self._template).model_validate({**self._typed[0].entry, "for_each": None})
        except ValidationError as error:
            return self._wrong_cell(cells, error)
        keys = {str(typed.path[2]) for typed in self._typed} & model.model_fields_set
        return self._template.model_copy(update={key: getattr(model, key) for key in keys})

    def _wrong_cell(self, cells: Sequence[str], error: ValidationError) -> _Mistake:
        detail = error.errors()[0]
        position = [typed.location[2:] for typed in self._typed].index(detail["loc"])
        typed, cell = self._typed[position], cells[position]
        if len(cell) > _MAX_SHOWN_CHARACTERS:
            cell = cell[:_MAX_SHOWN_CHARACTERS] + "…"
        message = phrase("wrong-cell", name=typed.name, cell=cell, key=typed.path[-1], takes=slot(typed.location).takes)
        help_ = "correct the cell"
        if detail["type"] == "momlint_number":
            help_ = "write a plain number, without a unit or a thousands separator"
        elif typed.path[2] in _WAIVERS:
            help_ = "write `allow`, or leave the cell empty"
        elif detail["type"] == "momlint_digits":
            help_ = "round the number, because it has too many digits"
        return _Mistake(Use(typed.path[2:], typed.name), message, help_)

    def _report(self, alike: Sequence[tuple[int, _Mistake]]) -> None:
        """Report the mistakes of one use, each with the number of its row."""
        _lose(self._written)
        table = self._entry.table
        if len(alike) > MAX_ALIKE or len(alike) == len(self._distinct):
            number, first = alike[0]
            alike = [(number, first._replace(message=for_all_places(first.message, len(alike))))]
        for number, (use, message, help_) in alike:
            place = self._written.place_of(*use.path)
            cell = place._replace(setting=table.locate(number, self._entry.columns[use.variable]))
            related = [RelatedDraft(place, USED_BY_ENTRY)]
            self._written.checked.drafts.append(Draft("MOM102", cell, message, help_, related=related))


def _grouped(rows: Sequence[Row], variables: Sequence[str]) -> list[Row]:
    """Return one row for each set of values of some variables."""
    groups: dict[tuple[str, ...], list[Row]] = {}
    for row in rows:
        groups.setdefault(tuple(row.values[name] for name in variables), []).append(row)
    grouped = []
    for texts, members in groups.items():
        grouped.append(members[0]._replace(values=dict(zip(variables, texts, strict=True)), members=members))
    return grouped


def _without_labels(model: Any, keys: Collection[str], values: Mapping[str, str]) -> Any:
    """Return a model without those labels at `keys` that use an empty cell."""
    model = changed(model)
    for key in model.model_fields_set.intersection(keys):
        if key == "tags":
            model.tags = [tag for tag in model.tags if not has_empty_value(tag, values)]
        elif key == "roles":
            model.roles = [role for role in model.roles if not has_empty_value(role, values)] or None
        elif key == "config":
            model.config = {name: text for name, text in model.config.items() if not has_empty_value(text, values)}
        elif key in NOTE_KEYS:
            setattr(model, key, None)  # The key stays set, so that an entry without other keys still requires nothing.
        else:
            setattr(model, key, type(model).model_fields[key].default)
            model.model_fields_set.discard(key)
    return model


class ColumnFinder:
    """Matches variables with columns, and reports a mistake in a header once for all entries.

    A variable without a column would act like ``*`` in a selector. So a renamed column must be an error, or
    ``"hub-{hub}"`` would link each shop to every hub.

    A selector may use a variable that is not a column in two cases. In these examples, only ``p`` is a column:

    - Both ends use the variable, as in ``between: ["line-{p}-{n}", "gateway-{p}-{n}"]``.
    - The selector also uses a column, as ``"line-{p}-{n}"`` does, and another text of the entry uses ``{n}``, such as a
      filter.
    """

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
        group_by = [use.variable for use in entry.grouping]
        defining = variables_only_in(DEFINING_KEYS, entry.uses).intersection(ordered)
        return RowEntry(entry.place, table, ordered, entry.uses, has_rows, where, group_by, defining)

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
    """Yield the rows of each value that misses a ``where`` only by a slip. No ``where`` names that value.

        standard: {for_each: topics.csv, where: {level: std}, …}
        gold: {for_each: topics.csv, where: {level: gold}, …}

    A row with the level ``Gold`` would silently lose its requirement, so it gets MOM113. A row with ``bronze`` may be
    left out on purpose, so the verdict only counts it (see `row_accounts`). A row without a level gets MOM113 too,
    because nobody has chosen to leave it out. With only one selected value, as in ``where: {audited: "yes"}``, an empty
    cell is the usual way to say no.
    """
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
