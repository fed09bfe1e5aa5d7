"""Finds the rows that a selector misses only because of the way in which a cell is written.

A *label* is the site, a tag or the name that a row gives to its broker. ``{site: eu}`` misses the sites ``EU``,
``e u`` and ``eu, us``. `row_misses` decides which of these are mistakes.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple

from momlint.base.name_patterns import VARIABLE, NameIndex, NamePattern, substitute
from momlint.model.topology.rows import Row
from momlint.model.topology.selectors import Attributes
from momlint.model.topology.short_forms.cell_spellings import Difference, difference, folded, loose_forms, visible

_LIST_SEPARATOR = re.compile(r"[,;|\r\n]")
#: These also occur inside one value, as in ``eu/west`` and ``New York``.
_WEAK_SEPARATOR = re.compile(r" +(?:and|&|\+) +|[ /&+]+")


class Cause(NamedTuple):
    """The `variable` whose `cell` keeps a label from matching, and the value that is `meant`."""

    variable: str
    cell: str
    meant: str
    difference: Difference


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
