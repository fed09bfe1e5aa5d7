"""Turns the table of each entry into its rows, and checks their cells.

    {for_each: [{id: 1..2, ms: 5, note: x}], between: [hq, "shop-{id}"], latency_ms: "{ms}"}

has the rows ``{id: 1, ms: 5}`` and ``{id: 2, ms: 5}``. Both have a model with ``latency_ms: 5``. The expanders of
brokers, links and topics then replace the variables in its strings, so that a cell is never read as a pattern.

``1,234`` and ``1.234`` could each mean a thousand or a little over one. momlint reads such a cell as a decimal if the
other cells that fill numbers use the same decimal mark. If they use none, it accepts ``1.234`` in a comma-separated
file, and ``1,234`` in a semicolon-separated one. Otherwise the cell is an error.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from functools import cached_property
from itertools import chain, product
from operator import itemgetter
from typing import Any, NamedTuple

from pydantic import ValidationError

from momlint.base.phrasing import phrase
from momlint.base.spelling import is_near
from momlint.findings import Draft, RelatedDraft
from momlint.model.topology.rows import (
    ERROR_VALUE_HELP,
    LABEL_KEYS,
    MAX_ALIKE,
    USED_BY_ENTRY,
    Row,
    RowEntry,
    Use,
    for_all_places,
)
from momlint.model.topology.sections.selector_text import items_of
from momlint.model.topology.short_forms.expansion import MAX_ENTRIES, MAX_NAMED_ENTRIES, has_empty_value
from momlint.model.topology.short_forms.ranges import count_of, values_of
from momlint.model.topology.short_forms.row_accounts import REJECTED, EntryRows, RowAccount
from momlint.model.topology.short_forms.row_columns import ColumnFinder
from momlint.model.topology.short_forms.row_conditions import (
    filters_without_link,
    hidden_by_error_values,
    missed_rows,
    selects,
    topics_with_empty_cells,
    ungrouped_use,
    without_rows,
)
from momlint.model.topology.short_forms.row_tables import WrittenEntry
from momlint.model.topology.validation.slots import slot
from momlint.model.topology.validation.validate import changed
from momlint.source.csv_table import MAYBE_THOUSANDS
from momlint.source.doubtful_rows import is_error_value
from momlint.source.tables import Cell, MappingTable, Table

#: The most brokers that the ``for_each`` entries of one topology may declare.
MAX_BROKERS = 100_000
_LIMITS = {"brokers": MAX_BROKERS, "links": MAX_ENTRIES, "topics": MAX_NAMED_ENTRIES}
#: An empty cell in one of these keys skips a link.
_ENDS = frozenset({"between", "from", "to", "neighbours"})
#: An empty cell omits one of these keys. They have no word for their default, which is the stricter requirement.
_WAIVERS = frozenset({"duplicates"})
#: An empty cell omits ``arrives_as`` and ``placement``, or its item of the other keys.
_OPTIONAL = frozenset({"arrives_as", "placement", "never", "never_others"})
_MAX_SHOWN_CHARACTERS = 40


class _Mistake(NamedTuple):
    """A cell that does not suit one `use` of its variable."""

    use: Use
    message: str
    help: str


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
            model, {str(use.path[0]) for use in empty} & {*LABEL_KEYS, "arrives_as", "placement"}, values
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
        else:
            setattr(model, key, type(model).model_fields[key].default)
            model.model_fields_set.discard(key)
    return model
