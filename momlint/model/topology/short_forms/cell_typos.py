"""MOM113: warns of the cells that a selector misses only because of the way in which they are written.

A *label* is the site, a tag or the name that a row gives to its broker. ``{site: eu}`` misses the sites ``EU``, ``e u``
and ``eu, us``. That is no mistake if the topology file knows ``EU`` as a site of its own.

There is one finding for each column and cause. If the selector matches nothing, the finding replaces its MOM104, and
keeps that code.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache, cached_property
from typing import NamedTuple

from momlint.base.name_patterns import VARIABLE, Bindings, NameIndex, NamePattern, substitute
from momlint.base.phrasing import phrase
from momlint.findings import Draft, RelatedDraft
from momlint.model.topology.rows import USED_BY_ENTRY, ColumnRepair, Row, for_all_places
from momlint.model.topology.sections.selector_text import ATTRIBUTE, as_compound, items_of, selectors_in
from momlint.model.topology.selectors import Attributes, BrokerIndex
from momlint.model.topology.short_forms.cells import (
    Difference,
    advice,
    described,
    difference,
    folded,
    loose_forms,
    rows_with,
    visible,
)
from momlint.model.topology.short_forms.detecting import references
from momlint.model.topology.short_forms.expansion import Expansion
from momlint.model.topology.validation.validate import ValidatedDocument
from momlint.source.tables import Table

_PLAIN_SCALAR = re.compile(r"[A-Za-z][A-Za-z0-9_-]*")

_LIST_SEPARATOR = re.compile(r"[,;|\r\n]")
#: These also occur inside one value, as in ``eu/west`` and ``New York``.
_WEAK_SEPARATOR = re.compile(r" +(?:and|&|\+) +|[ /&+]+")


def report_missed_rows(
    expansions: Sequence[Expansion],
    written: Sequence[ValidatedDocument],
    declared: Mapping[str, Attributes | None],
    scopes: Sequence[BrokerIndex],
    reported: Collection[tuple[Table, int, str]],
) -> None:
    """Report the cells that the selectors of the `written` documents miss. Call it after their expansion.

    `reported` has the table, column and value of the cells that have a finding already.
    """
    origins = expansions[0].origins
    rows = {name: row for name, row in origins.broker_rows.declared.items() if row.entry.has_rows}
    conditions = [*_conditions(written, scopes), *_conditions_of_brokers(origins.broker_rows.excepted)]
    finder = _MissFinder(declared, rows, scopes[-1], conditions)
    columns: dict[tuple[Table, int, Difference], _Column] = {}
    for condition in conditions:
        text = substitute(condition.selector, condition.values)
        if text in origins.explained:
            continue
        for miss in finder.misses(condition):
            is_unmatched = not condition.exception and not scopes[-1].select(condition.selector, condition.values)
            if is_unmatched and (expansions[0].may_lack_brokers or _is_plainer(miss.cause)):
                continue
            entry = rows[miss.broker].entry
            position = entry.columns[miss.cause.variable]
            if (entry.table, position, miss.cause.cell) in reported:
                origins.explained.update([text] if is_unmatched else [])
                continue
            column = columns.setdefault((entry.table, position, miss.cause.difference), _Column())
            column.misses.append(miss)
            if is_unmatched:
                column.unmatched.add(text)
    by_number = {expansion.number: expansion for expansion in expansions}
    for column in columns.values():
        # One unknown name is more likely a mistake where it is used.
        if len(column.unmatched) == 1 and all(_is_plain_name(miss.condition) for miss in column.misses):
            continue
        miss = min(column.misses, key=lambda miss: rows[miss.broker].number)
        row = rows[miss.broker]
        _report(by_number[row.entry.place.document], row, miss, column)
        finder.meant_exceptions.update((miss.condition.selector, miss.condition.exception) for miss in column.misses)
    scopes[-1].used_exceptions.update(finder.meant_exceptions)


class _Condition(NamedTuple):
    """A site, tag or name that a `selector` tests, with the `values` of its variables.

    `text` is the condition as written. It is inside an item of ``except`` if `exception` is set.
    """

    selector: str
    values: Bindings
    text: str
    exception: str = ""

    @property
    def kind(self) -> str:
        """Return ``site``, ``tag`` or ``name``."""
        attribute = ATTRIBUTE.fullmatch(self.text)
        return attribute[1] if attribute else "name"

    @property
    def pattern(self) -> NamePattern:
        """Return the pattern for the labels."""
        attribute = ATTRIBUTE.fullmatch(self.text)
        return NamePattern.parse(attribute[2] if attribute else self.text, self.values)

    @property
    def is_literal(self) -> bool:
        """Return whether the author has spelt the value, and no variable supplies it."""
        return self.values.keys().isdisjoint(VARIABLE.findall(self.text))


class Cause(NamedTuple):
    """The `variable` whose `cell` keeps a label from matching, and the value that is `meant`."""

    variable: str
    cell: str
    meant: str
    difference: Difference


class _Miss(NamedTuple):
    """A `broker` whose `label` fails a `condition`."""

    condition: _Condition
    broker: str
    label: str
    cause: Cause


@dataclass(slots=True)
class _Column:
    """The misses that have one cause in one column, and the texts of their selectors that match nothing."""

    misses: list[_Miss] = field(default_factory=list)
    unmatched: set[str] = field(default_factory=set)


def _is_plain_name(condition: _Condition) -> bool:
    return condition.kind == "name" and not condition.pattern.wildcards


def _is_plainer(cause: Cause) -> bool:
    """Return whether a cell is in a more usual form than the selector's value, so that the selector needs the edit."""
    if cause.difference is Difference.ZEROS:
        return len(cause.cell) > len(cause.meant)
    return cause.difference is not Difference.LIST and cause.cell == folded(cause.cell)


def _report(expansion: Expansion, row: Row, miss: _Miss, column: _Column) -> None:
    cause, condition = miss.cause, miss.condition
    table, position = row.entry.table, row.entry.columns[cause.variable]
    replacements = {other.cause.cell: other.cause.meant for other in (miss, *column.misses)}
    whole_column = _for_whole_column(table, position, column.misses)
    count = len(rows_with(table, position, whole_column or replacements)) or 1
    message = phrase(
        "misses-cell",
        selector=substitute(condition.text, condition.values),
        broker=miss.broker,
        name=cause.variable,
        cell=cause.cell,
        why=described(cause.difference, cause.meant),
    )
    help_ = advice(cause.difference, replacements if whole_column is None else replacements | whole_column, count)
    if column.unmatched:
        help_ += ", or else correct the selector"
    else:
        help_ += f"; if the {condition.kind} is right, {_way_to_accept(miss)}"
    location = table.locate(row.number, position)
    entry = row.entry.place.key
    code = "MOM104" if column.unmatched else "MOM113"
    related = [RelatedDraft(entry, USED_BY_ENTRY)]
    draft = Draft(code, entry._replace(setting=location), for_all_places(message, count), help_, related=related)
    expansion.checked.drafts.append(draft)
    expansion.origins.explained.update(column.unmatched)
    if whole_column or all(new == visible(old).strip() for old, new in replacements.items()):
        expansion.origins.repairs[location] = ColumnRepair(table, position, whole_column or replacements)


def _way_to_accept(miss: _Miss) -> str:
    """Return how the author tells momlint that a selector should miss a label."""
    condition = miss.condition
    label = miss.label if _PLAIN_SCALAR.fullmatch(miss.label) else json.dumps(miss.label)
    selector = label if condition.kind == "name" else f"{{{condition.kind}: {label}}}"
    if condition.is_literal and not condition.exception and condition.kind != "name":
        return f"add `except: [{selector}]` to the selector"
    return f"write `{selector}` in some selector"


def _for_whole_column(table: Table, column: int, misses: Sequence[_Miss]) -> dict[str, str] | None:
    """Return the new value of each cell if a whole column has capitals, or has lost its leading zeros."""
    cells: list[str] = []
    for row in table.rows:
        value = row[column]
        if isinstance(value, str) and value:
            cells.append(value)
    causes = {miss.cause for miss in misses}
    # A single selector that wants a few of the cells may have the mistake itself.
    is_confirmed = len({cause.meant for cause in causes}) > 1 or not all(miss.condition.is_literal for miss in misses)
    missed = {cause.cell for cause in causes}
    if len(cells) < 2 or not (is_confirmed or sum(cell in missed for cell in cells) * 2 >= len(cells)):
        return None
    if all(cause.meant == cause.cell.lower() for cause in causes) and not any(map(str.islower, cells)):
        replacements = {cell: cell.lower() for cell in cells}
    elif all(cell.isdecimal() and not cell.startswith("0") for cell in cells):
        width = max(len(cause.meant) for cause in causes)
        replacements = {cell: cell.zfill(width) for cell in cells}
    else:
        return None
    if len(set(replacements.values())) < len(replacements):
        return None
    is_enough = all(replacements.get(cause.cell) == cause.meant for cause in causes)
    return {old: new for old, new in replacements.items() if old != new} if is_enough else None


class _MissFinder:
    """Finds the misses that the author has not accepted."""

    def __init__(
        self,
        declared: Mapping[str, Attributes | None],
        rows: Mapping[str, Row],
        brokers: BrokerIndex,
        conditions: Sequence[_Condition],
    ) -> None:
        self._declared = declared
        self._rows = rows
        self._brokers = brokers
        self._labels = cache(lambda kind: Labels(kind, declared, rows))
        self._outsiders = cache(self._find_outsiders)
        # The conditions by the folded text of their patterns.
        self._alike: dict[tuple[str, tuple[str, ...]], list[_Condition]] = {}
        for condition in conditions:
            self._alike.setdefault(_folded_key(condition.kind, condition.pattern.literals), []).append(condition)
        #: The exceptions that remove no broker, but are not idle, as (selector, item of ``except``).
        self.meant_exceptions: set[tuple[str, str]] = set()

    def misses(self, condition: _Condition) -> Iterator[_Miss]:
        """Yield the first broker of each entry and label that fails only this condition of its selector."""
        if _is_plain_name(condition) and condition.pattern.literals[0] in self._declared:
            return
        labels, pattern = self._labels(condition.kind), condition.pattern
        for label in labels.missed_by(pattern):
            if self._is_spelt_out(condition, label):
                continue
            entries = set()
            for broker in labels.brokers[label]:
                entry = self._rows[broker].entry
                if entry.place in entries or not self._fails_only(condition, broker):
                    continue
                entries.add(entry.place)
                cause = labels.cause(broker, label, pattern)
                if cause is not None and not self._has_own_match(condition, label, cause, entry.table):
                    yield _Miss(condition, broker, label, cause)

    def _selecting(self, condition: _Condition, label: str) -> Iterator[_Condition]:
        """Yield the conditions that are another spelling of a condition, or that name a label, and match the label."""
        for literals in {condition.pattern.literals, (label,)}:
            for other in self._alike.get(_folded_key(condition.kind, literals), ()):
                if other.pattern.match(label) is not None:
                    yield other

    def _is_spelt_out(self, condition: _Condition, label: str) -> bool:
        """Return whether some selector has the spelling of a label, so that the author knows it."""
        literal = [other for other in self._selecting(condition, label) if other.is_literal]
        self.meant_exceptions.update((other.selector, other.exception) for other in literal)
        return bool(literal)

    def _has_own_match(self, condition: _Condition, label: str, cause: Cause, table: Table) -> bool:
        """Return whether a variable also takes the spelling of a label, and there is no reason to doubt it."""
        if not any(self._selecting(condition, label)):
            return False
        labels = self._labels(condition.kind)
        if condition.kind == "name":
            return True
        # A hub `hub-EU` shows that `EU` is meant. The cell alone does not, although it binds the variable.
        if any(cause.cell in broker or label in labels.of(broker) for broker in self._outsiders(table)):
            return True
        if condition.is_literal or condition.pattern.wildcards:
            return False
        # Each spelling misses the other, so doubt only the rarer one.
        wanted = condition.pattern.literals[0]
        own, other = ((len(labels.brokers.get(text, ())), text == folded(text), text) for text in (label, wanted))
        return own > other

    def _find_outsiders(self, table: Table) -> list[str]:
        return [name for name in self._declared if name not in self._rows or self._rows[name].entry.table is not table]

    def _fails_only(self, condition: _Condition, broker: str) -> bool:
        """Return whether a selector would treat a broker differently if it met a condition."""
        if self._meets(condition, broker):
            return False
        compound = as_compound(condition.selector)
        if compound is None:
            return True
        others = [part for part in (*compound.parts, *_parts(condition.exception)) if part != condition.text]
        if not all(self._meets(condition._replace(text=part), broker, almost=True) for part in others):
            return False
        for item in compound.excepted:
            if all(self._meets(condition._replace(text=part), broker) for part in _parts(item)):
                self.meant_exceptions.add((condition.selector, item))
                return False
        return True

    def _meets(self, condition: _Condition, broker: str, *, almost: bool = False) -> bool:
        labels, pattern = self._labels(condition.kind), condition.pattern
        if almost:
            pattern = pattern._replace(literals=tuple(map(folded, pattern.literals)))
        return any(pattern.match(folded(label) if almost else label) is not None for label in labels.of(broker))


def _folded_key(kind: str, literals: Sequence[str]) -> tuple[str, tuple[str, ...]]:
    return kind, tuple(map(folded, literals))


def _parts(selector: str) -> Sequence[str]:
    compound = as_compound(selector)
    return compound.parts if compound else [*filter(None, [selector])]


def _conditions(documents: Sequence[ValidatedDocument], scopes: Sequence[BrokerIndex]) -> Iterator[_Condition]:
    """Yield the conditions of each selector, for each set of values that it has had."""
    asked: dict[str, dict[tuple[tuple[str, str], ...], None]] = {}
    for brokers in scopes:
        for selector, items in brokers.asked:
            asked.setdefault(selector, {})[items] = None
    for selector in dict.fromkeys(_selectors(documents)):
        compound = as_compound(selector)
        excepted = compound.excepted if compound else ()
        if not VARIABLE.search(selector):
            asked[selector] = {(): None}
        for items in asked.get(selector, ()):
            values = dict(items)
            yield from (_Condition(selector, values, part) for part in _parts(selector))
            for item in excepted:
                yield from (_Condition(selector, values, part, item) for part in _parts(item))


def _conditions_of_brokers(excepted: Mapping[str, Row]) -> Iterator[_Condition]:
    """Yield the conditions in the ``except`` of brokers. One that has removed no broker has a finding already."""
    for selector in dict.fromkeys(item for row in excepted.values() for item in row.model.excepted):
        for part in _parts(selector):
            if ATTRIBUTE.fullmatch(part):
                yield _Condition(selector, {}, part, selector)


def _selectors(documents: Sequence[ValidatedDocument]) -> Iterator[str]:
    """Yield each name and selector of brokers."""
    for checked in documents:
        if checked.model is None:
            continue
        texts = list(references(checked.model))
        for topic in filter(None, (checked.model.topics or {}).values()):
            for items in (topic.publishers, topic.subscribers, topic.never, topic.never_others, topic.excepted):
                texts += [item if isinstance(item, str) else getattr(item, "broker", "") for item in items or ()]
            if isinstance(topic.for_each, str):
                texts.append(topic.for_each)
        for text in filter(None, texts):
            yield from (item for selector in selectors_in(text) for item in items_of(selector))


class Labels:
    """The labels of one kind: ``site``, ``tag`` or ``name``. `rows` has the brokers that the rows of tables declare."""

    def __init__(self, kind: str, brokers: Mapping[str, Attributes | None], rows: Mapping[str, Row]) -> None:
        self.kind = kind
        self._all_brokers = brokers
        self._rows = rows
        #: The brokers of the rows by their labels.
        self.brokers: dict[str, list[str]] = {}
        for broker in rows:
            for label in self.of(broker):
                self.brokers.setdefault(label, []).append(broker)
        self._missed: dict[NamePattern, list[str]] = {}

    def of(self, broker: str) -> Sequence[str]:
        """Return the labels of any broker."""
        if self.kind == "name":
            return [broker]
        attributes = self._all_brokers.get(broker)
        if attributes is None:
            return []
        if self.kind == "site":
            return attributes.sites
        return attributes.tags or []

    def missed_by(self, pattern: NamePattern) -> list[str]:
        """Return the labels that a pattern almost matches."""
        if pattern not in self._missed:
            if pattern.wildcards:
                by_form, index = self._by_folded
                forms = [*index.matches(pattern._replace(literals=tuple(map(folded, pattern.literals))))]
            else:
                by_form, forms = self._by_loose_form, sorted(loose_forms(pattern.literals[0]))
            labels = dict.fromkeys(label for form in forms for label in by_form.get(form, ()))
            self._missed[pattern] = [label for label in labels if pattern.match(label) is None]
        return self._missed[pattern]

    def cause(self, broker: str, label: str, pattern: NamePattern) -> Cause | None:
        """Return the one cell without which a pattern would match a broker's label. Its entry's text is no cause."""
        values = self._rows[broker].values
        for template, variable in self._sources(broker, label):
            cell = values[variable]
            for meant in _respellings(cell, template, variable, values, pattern):
                if pattern.match(substitute(template, {**values, variable: meant})) is not None:
                    return Cause(variable, cell, meant, difference(cell, meant))
            for item in self._items(cell):
                for meant in _respellings(item, template, variable, values, pattern):
                    if pattern.match(substitute(template, {**values, variable: meant})) is not None:
                        return Cause(variable, cell, meant, Difference.LIST)
        return None

    def _sources(self, broker: str, label: str) -> Iterator[tuple[str, str]]:
        """Yield the written text that gives a label, with each of its columns."""
        row = self._rows[broker]
        templates = {"name": [str(row.entry.place.path[-1])], "site": [row.model.site], "tag": row.model.tags}
        for template in templates[self.kind] or ():
            if template and substitute(template, row.values) == label:
                yield from ((template, name) for name in VARIABLE.findall(template) if name in row.values)

    def _items(self, cell: str) -> list[str]:
        """Return the items of a cell that holds a list of sites or tags, or else none."""
        if self.kind == "name":
            return []
        items = [item.strip(" \t[]\"'") for item in _LIST_SEPARATOR.split(cell)]
        if items != [cell]:
            return [item for item in items if item]
        words = _WEAK_SEPARATOR.split(cell)
        return words if len(words) > 1 and all(folded(word) in self._folded_cells for word in words) else []

    @cached_property
    def _folded_cells(self) -> set[str]:
        """The labels of all brokers, and the cells that fill them."""
        texts = {label for broker in self._all_brokers for label in self.of(broker)}
        for label, (broker, *_) in self.brokers.items():
            texts.update(self._rows[broker].values[variable] for _, variable in self._sources(broker, label))
        return set(map(folded, texts))

    def _readings(self) -> Iterator[tuple[str, str]]:
        """Yield each label with itself, and with the label that each item of its list would give."""
        for label, brokers in self.brokers.items():
            yield label, label
            if self.kind == "name" or label.replace("-", "").isalnum():
                continue
            values = self._rows[brokers[0]].values
            for template, variable in self._sources(brokers[0], label):
                for item in self._items(values[variable]):
                    yield label, substitute(template, {**values, variable: item})

    @cached_property
    def _by_loose_form(self) -> dict[str, list[str]]:
        by_form: dict[str, list[str]] = {}
        for label, reading in self._readings():
            for form in loose_forms(reading):
                by_form.setdefault(form, []).append(label)
        return by_form

    @cached_property
    def _by_folded(self) -> tuple[dict[str, list[str]], NameIndex]:
        by_form: dict[str, list[str]] = {}
        for label, reading in self._readings():
            by_form.setdefault(folded(visible(reading).strip()), []).append(label)
        return by_form, NameIndex(by_form)


def _respellings(
    cell: str, template: str, variable: str, values: Mapping[str, str], pattern: NamePattern
) -> Iterator[str]:
    """Yield the values that look like a cell, and with which the label from `template` may match a pattern."""
    if not pattern.wildcards:
        others = {name: value for name, value in values.items() if name != variable}
        meant = (NamePattern.parse(template, others).match(pattern.literals[0]) or {}).get(variable)
        if template == f"{{{variable}}}":
            meant = pattern.literals[0]  # It may have a slash, which no variable matches.
        if meant and loose_forms(meant) & loose_forms(cell):
            yield meant
        return
    plain = " ".join(visible(cell).split())
    for text in (plain, plain.replace(" ", "-")):
        yield from (text, text.lower(), text.upper(), text.title())
