"""MOM104: reports once that the cells of a column name no broker, if they have one cause.

With the brokers ``hub-north`` and ``hub-south``, the cells ``North`` and ``South`` of ``"hub-{hub}"`` are one mistake.
So are ``7`` and ``12`` for ``007`` and ``012``, and ``nroth`` in several rows.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import chain
from operator import itemgetter

from momlint.base.name_patterns import VARIABLE, Bindings, substitute
from momlint.base.phrasing import phrase
from momlint.base.spelling import only_misspelt
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.rows import LABEL_KEYS, USED_BY_ENTRY, ColumnRepair, Row, RowEntry, for_all_places
from momlint.model.topology.sections.selector_text import as_compound, items_of
from momlint.model.topology.selectors import BrokerIndex
from momlint.model.topology.short_forms.cells import (
    Difference,
    advice,
    described,
    difference,
    listed_values,
    loose_forms,
    rows_with,
)
from momlint.model.topology.short_forms.expansion import Expansion, has_empty_value
from momlint.source.csv_table import CsvTable
from momlint.source.tables import Table

#: The keys of an entry that refer to brokers.
_REFERRING_KEYS = ("between", "source", "target", "neighbours", "publishers", "subscribers", "never", "never_others")
#: The most comparisons in the search for typing errors.
_MAX_COMPARISONS = 200_000


@dataclass(slots=True)
class _WrongColumn:
    """The cells of one column that have one cause. The other fields describe the first of them."""

    expansion: Expansion
    entry: RowEntry
    variable: str
    written: str
    meant: str
    #: The right value of each wrong one, and the selectors that the wrong ones make.
    replacements: dict[str, str] = field(default_factory=dict)
    selectors: set[str] = field(default_factory=set)


class _Values:
    """The values of a variable with which a selector matches a broker."""

    def __init__(self, values: set[str]) -> None:
        self.all = values

    def alike(self, cell: str) -> set[str]:
        """Return the values that differ from a cell only in case, spaces or leading zeros."""
        return {value for form in loose_forms(cell) for value in self._by_form.get(form, ())}

    @cached_property
    def _by_form(self) -> dict[str, list[str]]:
        by_form: dict[str, list[str]] = {}
        for value in self.all:
            for form in loose_forms(value):
                by_form.setdefault(form, []).append(value)
        return by_form


def _report(wrong: _WrongColumn, cause: Difference, numbers: Sequence[int]) -> None:
    entry, origins = wrong.entry, wrong.expansion.origins
    table, column = entry.table, entry.columns[wrong.variable]
    cell, meant = next(iter(wrong.replacements.items()))
    message = phrase(
        "column-names-no-broker",
        name=wrong.variable,
        cell=cell,
        why=described(cause, meant),
        written=wrong.written,
        meant=wrong.meant,
    )
    location = table.file, table.span(rows_with(table, column, [cell])[0], column)
    path = max((use.path for use in entry.uses if use.variable == wrong.variable), key=len)
    place = Place(entry.place.document, (*entry.place.path, *path), "value" if path else "key")
    draft = Draft(
        "MOM104",
        place._replace(setting=location),
        for_all_places(message, len(numbers)),
        advice(cause, wrong.replacements, len(numbers)),
        related=[RelatedDraft(place, USED_BY_ENTRY)],
    )
    wrong.expansion.checked.drafts.append(draft)
    origins.explained.update(wrong.selectors)
    origins.repairs[location] = ColumnRepair(table, column, wrong.replacements)


class WrongColumns:
    """Looks for the value that each cell without a broker should have, in the documents of one topology."""

    def __init__(self, expansions: Sequence[Expansion]) -> None:
        self._expansions = [expansion for expansion in expansions if not expansion.may_lack_brokers]
        # The index of the expansions must record only the selectors that they ask for.
        self._brokers = BrokerIndex(expansions[0].brokers.brokers, expansions[0].brokers.declared)
        #: The table, column and value of each wrong cell so far.
        self.cells: set[tuple[Table, int, str]] = set()
        # By table, column and cause. Each typing error is a cause of its own, so its cell completes the key.
        self._found: dict[tuple[Table, int, Difference, str], _WrongColumn] = {}
        self._values: dict[tuple[str, str, tuple[tuple[str, str], ...]], _Values] = {}
        self._comparisons = 0

    def report_in_rows(self) -> None:
        """Report the columns that entries use in their own selectors. Call it before the documents are expanded."""
        for expansion, rows in self._csv_rows():
            for selector in _selectors(rows[0]):
                # In a deployment, a cell alone may be the name of a client.
                may_be_client = rows[0].entry.place.section == "topics" and VARIABLE.fullmatch(selector)
                if expansion.knows_all_names or not may_be_client:
                    self._search(expansion, rows, selector)
        self._report_found(is_one_cell_enough=False)

    def report_in_bindings(self) -> None:
        """Report the columns that give a wrong value to a variable, as ``EU`` does in ``[{site: "{r}"}, "hub-{r}"]``.

        Call it after the documents are expanded.
        """
        unmatched = [found for expansion in self._expansions for found in expansion.unmatched]
        for selector, bindings, draft in unmatched:
            variables = set(VARIABLE.findall(selector))
            if draft.place.setting is not None or len(variables) != 1 or as_compound(selector):
                continue
            variable = variables.pop()
            for expansion, rows in self._csv_rows():
                for use in rows[0].entry.uses:
                    is_label = rows[0].entry.place.section == "brokers" and (
                        not use.path or use.path[0] in LABEL_KEYS - {"address"}
                    )
                    is_cell = variable in bindings and use.variable in rows[0].values
                    if is_label and is_cell and any(row.values[use.variable] == bindings[variable] for row in rows):
                        self._search(expansion, rows, selector.replace(f"{{{variable}}}", f"{{{use.variable}}}"))
        self._report_found(is_one_cell_enough=True)

    def _csv_rows(self) -> Iterator[tuple[Expansion, Sequence[Row]]]:
        for expansion in self._expansions:
            for rows in expansion.checked.rows.values():
                if rows and isinstance(rows[0].entry.table, CsvTable):
                    yield expansion, rows

    def _report_found(self, *, is_one_cell_enough: bool) -> None:
        for (table, column, cause, _), wrong in self._found.items():
            cells = {(table, column, cell) for cell in wrong.replacements}
            numbers = rows_with(table, column, wrong.replacements)
            # Resolution explains one wrong name as well, unless the spreadsheet has changed it.
            is_repeated = len(numbers) > 1 or len(wrong.selectors) > 1
            if (is_repeated or is_one_cell_enough or cause is Difference.ZEROS) and not cells <= self.cells:
                _report(wrong, cause, numbers)
            self.cells |= cells
        self._found.clear()

    def _search(self, expansion: Expansion, rows: Sequence[Row], selector: str) -> None:
        """Add the cells with which a selector of an entry matches nothing."""
        entry, excepted = rows[0].entry, expansion.origins.broker_rows.excepted
        compound = as_compound(selector)
        parts = compound.parts if compound else [selector]
        for part in parts:
            variables = [name for name in dict.fromkeys(VARIABLE.findall(part)) if name in entry.columns]
            if not variables:
                continue
            cells_of = itemgetter(*variables)
            wrong_cells = {}
            for cells, values in {cells_of(row.values): row.values for row in rows}.items():
                text = substitute(part, values)
                if text in self._brokers.brokers or text in excepted or has_empty_value(part, values):
                    continue
                if entry.place.section == "topics" and listed_values(part, values, self._brokers.brokers) != [values]:
                    continue  # Resolution explains a wrong name in a list.
                if not self._brokers.select(part, values):
                    wrong_cells[cells] = self._add(expansion, entry, part, variables, values)
            if not wrong_cells:
                continue
            for row in rows:
                if wrong := wrong_cells.get(cells_of(row.values)):
                    wrong.selectors.add(substitute(selector, row.values))

    def _add(
        self, expansion: Expansion, entry: RowEntry, selector: str, variables: Sequence[str], values: Bindings
    ) -> _WrongColumn | None:
        """Record the one cell of a row with which a selector matches nothing, if its right value is clear."""
        for variable in variables:
            cell, column = values[variable], entry.columns[variable]
            others = {name: values[name] for name in variables if name != variable}
            fitting = self._fitting(selector, variable, others)
            alike = fitting.alike(cell)
            if len(alike) == 1:
                meant = alike.pop()
                cause = difference(cell, meant)
                if cause is Difference.ZEROS and len(meant) < len(cell):
                    continue  # The brokers' own column has lost the zeros.
            elif not alike and (typed := self._misspelt(selector, variable, values, fitting)):
                meant, cause = typed, Difference.TYPO
            else:
                continue
            written, corrected = substitute(selector, values), substitute(selector, {**values, variable: meant})
            key = entry.table, column, cause, cell if cause is Difference.TYPO else ""
            wrong = self._found.setdefault(key, _WrongColumn(expansion, entry, variable, written, corrected))
            return wrong if wrong.replacements.setdefault(cell, meant) == meant else None
        return None

    def _fitting(self, selector: str, variable: str, others: Bindings) -> _Values:
        key = selector, variable, tuple(others.items())
        if key not in self._values:
            matches = self._brokers.select(selector, others).values()
            longer = (readings for _, readings in self._brokers.open_readings(selector, others))
            readings = chain.from_iterable((*matches, *longer))
            self._values[key] = _Values({values[variable] for values in readings if variable in values})
        return self._values[key]

    def _misspelt(self, selector: str, variable: str, values: Bindings, fitting: _Values) -> str | None:
        """Return the only value for which a cell is a typing error."""
        if self._comparisons + len(fitting.all) > _MAX_COMPARISONS:
            return None
        self._comparisons += len(fitting.all)
        names = {substitute(selector, {**values, variable: value}): value for value in fitting.all}
        return names.get(only_misspelt(substitute(selector, values), names) or "")


def _selectors(row: Row) -> Iterator[str]:
    """Yield each name and selector of brokers in a row's entry."""
    for key in _REFERRING_KEYS:
        value = getattr(row.model, key, None) or []
        items = value if isinstance(value, list) else [value]
        for item in items:
            if isinstance(item, str):
                yield from items_of(item)
