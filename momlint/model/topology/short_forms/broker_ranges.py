"""Expands the entries of ``brokers`` that have ``for_each``.

    "shop-{r}-{n}": {for_each: {r: [eu, us], n: 01..02}, site: "{r}", except: [shop-us-01]}

declares ``shop-eu-01``, ``shop-eu-02`` and ``shop-us-02``. `row_values` has made a row for each of the four names.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import product
from typing import TYPE_CHECKING

from momlint.base.name_patterns import VARIABLE, Bindings
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.rows import USED_BY_ENTRY, Row
from momlint.model.topology.sections.selector_text import has_selector_syntax
from momlint.model.topology.selectors import BrokerIndex, DeclaredValues
from momlint.model.topology.short_forms.exceptions import idle_exception
from momlint.model.topology.short_forms.expansion import has_empty_value, substituted, variables_in
from momlint.model.topology.short_forms.origins import Origins
from momlint.model.topology.short_forms.row_accounts import pass_over
from momlint.model.topology.spellings import SECTION_OF_BROKER_KEY
from momlint.model.topology.validation.validate import ValidatedDocument, changed

if TYPE_CHECKING:
    from momlint.model.topology.model import BrokerEntry


class BrokerExpander:
    """Replaces each entry with ``for_each`` by its brokers, in the validated `documents` of one topology."""

    def __init__(self, documents: Sequence[ValidatedDocument], origins: Origins) -> None:
        self._documents = documents
        self._origins = origins
        # The document that declares each name.
        self._declared: dict[str, int] = {}

    def expand(self) -> None:
        """Expand all documents. An entry with a mistake declares no broker."""
        sections = [(checked.model and checked.model.brokers) or {} for checked in self._documents]
        for number, section in enumerate(sections):
            for name, entry in section.items():
                if entry is None or entry.for_each is None:
                    self._declared.setdefault(name, number)
        for number, (checked, section) in enumerate(zip(self._documents, sections, strict=True)):
            brokers: dict[str, BrokerEntry | None] = {}
            for key, entry in section.items():
                if entry is not None and entry.for_each is not None:
                    brokers.update(self._brokers(entry, Place(number, ("brokers", key))))
                    continue
                brokers[key] = entry
                if entry is not None and entry.excepted and "brokers" not in checked.lost:
                    message = phrase("requirement-needs-key", key="except", needed="for_each")
                    place = Place(number, ("brokers", key, "except"), "key")
                    self._reject(Draft("MOM102", place, message, "add `for_each`, or remove `except`"))
            if checked.model is not None and section:
                checked.model.brokers = brokers

    def _brokers(self, entry: BrokerEntry, place: Place) -> dict[str, BrokerEntry]:
        rows = self._rows_by_name(place)
        if not rows:
            return {}
        variables = next(iter(rows.values())).values
        used = sorted(set(variables_in(changed(entry, for_each=None, where=None, excepted=None))))
        if unbound := [name for name in used if name not in variables]:
            help_ = f"use {' or '.join(f'`{{{name}}}`' for name in variables)}"
            draft = Draft("MOM102", place.key, phrase("unbound-variable", name=unbound[0]), help_, warned=True)
            self._documents[place.document].drafts.append(draft)
        # Brokers share their attributes if these use the same values.
        attributes: dict[tuple[object, ...], BrokerEntry] = {}
        brokers: dict[str, BrokerEntry] = {}
        for name, row in rows.items():
            used_values = (id(row.model), *map(row.values.get, used))
            if used_values not in attributes:
                attributes[used_values] = _attributes(row.model, row.values)
            brokers[name] = attributes[used_values]
        excepted = self._excepted(entry, place, brokers, rows)
        pass_over(self._origins.row_accounts, (rows[name] for name in excepted))
        for name in excepted:
            del brokers[name]
            self._origins.broker_rows.excepted[name] = rows.pop(name)
        for name, row in rows.items():
            if name in self._declared:
                other = Place(self._declared[name], ("brokers", name), "key")
                self._reject_repeated(name, row, other, "remove it from one of the two entries")
                return {}
        self._record(rows, place)
        return brokers

    def _rows_by_name(self, place: Place) -> dict[str, Row]:
        """Return the rows of an entry by the names of their brokers. A mistake leaves none."""
        rows: dict[str, Row] = {}
        # The parts of the name alternate between literal text and variables.
        parts = VARIABLE.split(str(place.path[-1]))
        in_name = parts[1::2]
        for row in self._documents[place.document].rows[place.path]:
            parts[1::2] = map(row.values.__getitem__, in_name)
            name = "".join(parts)
            if name in rows:
                help_ = "remove repeated values, and separate the variables in the name"
                if rows[name].number != row.number:
                    help_ = "give each broker its own name, or make the two rows agree"
                self._reject_repeated(name, row, _name_place(rows[name]), help_)
                return {}
            if row.entry.has_rows and "*" in parts[1::2]:
                # A declared name is never a pattern, so this broker would take over the selector of all the others.
                message, help_ = phrase("wildcard-cell", name=name), "write a row for each broker"
                related = [RelatedDraft(place.key, USED_BY_ENTRY)]
                self._reject(Draft("MOM102", _name_place(row), message, help_, related=related))
                return {}
            rows[name] = row
        return rows

    def _excepted(
        self, entry: BrokerEntry, place: Place, brokers: Mapping[str, BrokerEntry], rows: Mapping[str, Row]
    ) -> set[str]:
        """Return the brokers that ``except`` removes, and report each item that removes none."""
        excepted: set[str] = set()
        if not entry.excepted:
            return excepted
        checked, path = self._documents[place.document], (*place.path, "except")
        index = BrokerIndex(brokers, DeclaredValues({name: row.values for name, row in rows.items()}))
        for position, selector in zip(checked.kept.get(path, range(len(entry.excepted))), entry.excepted, strict=True):
            selected = index.select(selector, {})
            excepted.update(selected)
            inner = sorted(item for owner, item in index.tried_exceptions - index.used_exceptions if owner == selector)
            idle = inner if selected else [selector]
            if idle and "brokers" not in checked.lost:
                checked.drafts.append(idle_exception(Place(place.document, (*path, position)), idle[0], brokers))
        return excepted

    def _record(self, rows: Mapping[str, Row], place: Place) -> None:
        checked = self._documents[place.document]
        kept = checked.kept
        shortened = [key for key in SECTION_OF_BROKER_KEY if (*place.path, key) in kept]
        self._declared.update(dict.fromkeys(rows, place.document))
        self._origins.add_brokers(place, rows)
        for key, name in product(shortened, rows):
            kept["brokers", name, key] = kept[(*place.path, key)]
        for name, row in rows.items():
            if row.model.neighbours and "" in row.values.values():
                path = ("brokers", name, "neighbours")
                if path not in kept:
                    checked.expanded.add(path)
                indexed = zip(kept.get(path, range(len(row.model.neighbours))), row.model.neighbours, strict=True)
                kept[path] = [index for index, item in indexed if not has_empty_value(item, row.values)]

    def _reject_repeated(self, name: str, row: Row, other: Place, help_: str) -> None:
        related = [RelatedDraft(other, "also declared here"), RelatedDraft(row.entry.place.key, USED_BY_ENTRY)]
        message = phrase("declared-twice", what=f"broker `{name}`")
        self._reject(Draft("MOM103", _name_place(row), message, help_, related=related))

    def _reject(self, draft: Draft) -> None:
        checked = self._documents[draft.place.document]
        checked.drafts.append(draft)
        checked.lost.update(("brokers", "links"))


def _name_place(row: Row) -> Place:
    key = row.entry.place.key
    return key._replace(setting=row.locate(key))


def _attributes(template: BrokerEntry, bindings: Bindings) -> BrokerEntry:
    """Return the attributes of one broker. A selector in ``neighbours`` keeps its variables, to select by value."""
    entry = substituted(changed(template, excepted=None) if template.excepted else template, bindings)
    if not template.neighbours:
        return entry
    neighbours = []
    for item in template.neighbours:
        if not has_empty_value(item, bindings):
            name = substituted(item, bindings)
            neighbours.append(item if has_selector_syntax(name) else name)
    return changed(entry, neighbours=neighbours)
