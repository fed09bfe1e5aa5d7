"""Expands the entries of ``brokers`` that have ``for_each``.

    "shop-{r}-{n}": {for_each: {r: [eu, us], n: 01..02}, site: "{r}"}

declares ``shop-eu-01``, ``shop-eu-02``, ``shop-us-01`` and ``shop-us-02``.
"""

from __future__ import annotations

import math
import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import product
from typing import TYPE_CHECKING

from momlint.base.name_patterns import VARIABLE, Bindings, substitute
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.sections.forms import RANGE
from momlint.model.topology.short_forms.expansion import substituted, variables_in
from momlint.model.topology.short_forms.origins import Origins
from momlint.model.topology.spellings import SECTION_OF_BROKER_KEY
from momlint.model.topology.validation.validate import ValidatedDocument, changed

if TYPE_CHECKING:
    from momlint.model.topology.model import BrokerEntry

#: The most brokers that the ``for_each`` entries of one topology may declare.
MAX_BROKERS = 100_000
#: Two numbers with something between them that other languages or prose use for a range.
_MISTYPED_RANGE = re.compile(r"(\d{1,15})\s*(?:\.{2,}[=<]?|-+|[:~\u2013\u2014\u2026]|to)\s*(\d{1,15})")
_LETTER_RANGE = re.compile(r"\w+\s*\.{2,}\s*\w+")


class BrokerExpander:
    """Replaces each entry with ``for_each`` by its brokers, in the validated `documents` of one topology."""

    def __init__(self, documents: Sequence[ValidatedDocument], origins: Origins) -> None:
        self._documents = documents
        self._origins = origins
        self._count = 0
        # The entry that declares each name.
        self._declared: dict[str, Place] = {}

    def expand(self) -> None:
        """Expand all documents. An entry with a mistake declares no broker."""
        sections = [(checked.model and checked.model.brokers) or {} for checked in self._documents]
        for number, section in enumerate(sections):
            for name, entry in section.items():
                if entry is None or entry.for_each is None:
                    self._declared.setdefault(name, Place(number, ("brokers", name), "key"))
        for number, (checked, section) in enumerate(zip(self._documents, sections, strict=True)):
            brokers: dict[str, BrokerEntry | None] = {}
            for key, entry in section.items():
                place = Place(number, ("brokers", key))
                if entry is None or entry.for_each is None:
                    brokers[key] = entry
                elif mistake := self._mistake(key, entry.for_each, place):
                    self._reject(mistake)
                else:
                    checked.drafts += _mistyped_ranges(entry.for_each, place)
                    brokers.update(self._brokers(key, entry, place))
            if checked.model is not None and section:
                checked.model.brokers = brokers

    def _mistake(self, key: str, variables: Mapping[str, str | list[str]], place: Place) -> Draft | None:
        """Check the variables of an entry and its size, before any broker is made."""
        used = VARIABLE.findall(key)
        for name, values in variables.items():
            at = Place(place.document, (*place.path, "for_each", name))
            if name not in used:
                help_ = f"add `{{{name}}}` to the name, or remove the variable"
                return Draft("MOM102", at.key, phrase("variable-not-in-name", name=name, key=key), help_)
            if isinstance(values, str) and not _numbers(values):
                return Draft("MOM102", at, phrase("empty-range", range=values), "write the smaller number first")
            if isinstance(values, list) and any(re.fullmatch(RANGE, value) for value in values):
                help_ = "write one range without brackets, or list each value"
                return Draft("MOM102", at, phrase("range-in-list", name=name), help_)
        for name in used:
            if name not in variables:
                help_ = f"add `{name}` to `for_each`, with a list or a range"
                return Draft("MOM102", place.key, phrase("variable-without-values", name=name), help_)
        count = math.prod(len(_numbers(values) if isinstance(values, str) else values) for values in variables.values())
        if self._count + count > MAX_BROKERS:
            self._documents[place.document].is_too_large = True
            message = phrase("expansion-too-large", limit=f"{MAX_BROKERS:,}", what="brokers")
            return Draft("MOM102", Place(place.document, (*place.path, "for_each")), message, "use smaller ranges")
        self._count += count
        return None

    def _brokers(self, key: str, entry: BrokerEntry, place: Place) -> dict[str, BrokerEntry]:
        variables = entry.for_each or {}
        template = changed(entry, for_each=None)
        used = sorted(set(variables_in(template)))
        if unbound := [name for name in used if name not in variables]:
            help_ = f"use {' or '.join(f'`{{{name}}}`' for name in variables)}"
            draft = Draft("MOM102", place.key, phrase("unbound-variable", name=unbound[0]), help_, warned=True)
            self._documents[place.document].drafts.append(draft)
        # Brokers share their attributes if these use the same values.
        attributes: dict[tuple[str | None, ...], BrokerEntry] = {}
        brokers: dict[str, BrokerEntry] = {}
        declared_values: dict[str, dict[str, str]] = {}
        # The parts of the name alternate between literal text and variables.
        parts = VARIABLE.split(key)
        in_name = parts[1::2]
        for values in product(*map(_texts, variables.values())):
            bindings = dict(zip(variables, values, strict=True))
            parts[1::2] = map(bindings.__getitem__, in_name)
            name = "".join(parts)
            if name in brokers or name in self._declared:
                self._reject(self._repeated(name, place))
                return {}
            used_values = tuple(map(bindings.get, used))
            if used_values not in attributes:
                attributes[used_values] = _attributes(template, bindings)
            brokers[name] = attributes[used_values]
            declared_values[name] = bindings
        self._documents[place.document].declared_values.update(declared_values)
        self._record(brokers, place)
        return brokers

    def _record(self, brokers: Mapping[str, BrokerEntry], place: Place) -> None:
        kept = self._documents[place.document].kept
        shortened = [key for key in SECTION_OF_BROKER_KEY if (*place.path, key) in kept]
        self._declared.update(dict.fromkeys(brokers, place.key))
        self._origins.add_siblings(place, brokers)
        for key, name in product(shortened, brokers):
            kept["brokers", name, key] = kept[(*place.path, key)]

    def _repeated(self, name: str, place: Place) -> Draft:
        message = phrase("declared-twice", what=f"broker `{name}`")
        if name not in self._declared:
            return Draft("MOM103", place.key, message, "remove repeated values, and separate the variables in the name")
        related = [RelatedDraft(self._declared[name], "also declared here")]
        return Draft("MOM103", place.key, message, "remove it from one of the two entries", related=related)

    def _reject(self, draft: Draft) -> None:
        checked = self._documents[draft.place.document]
        checked.drafts.append(draft)
        checked.lost.update(("brokers", "links"))


def _attributes(template: BrokerEntry, bindings: Bindings) -> BrokerEntry:
    """Return the attributes of one broker. A pattern in ``neighbours`` keeps its variables, to select by value."""
    entry = substituted(template, bindings)
    if not template.neighbours:
        return entry
    neighbours = [item if "*" in item else substitute(item, bindings) for item in template.neighbours]
    return changed(entry, neighbours=neighbours)


def _mistyped_ranges(variables: Mapping[str, str | list[str]], place: Place) -> Iterator[Draft]:
    """Warn of each list whose only value looks like a range, such as ``[01-40]``."""
    for name, values in variables.items():
        if not isinstance(values, list) or len(values) != 1:
            continue
        numbers = _MISTYPED_RANGE.fullmatch(values[0])
        if numbers and int(numbers[1]) < int(numbers[2]):
            help_ = f"write `{name}: {numbers[1]}..{numbers[2]}` for a range"
        elif _LETTER_RANGE.fullmatch(values[0]):
            help_ = "list each value, because a range takes only ascending numbers"
        else:
            continue
        at = Place(place.document, (*place.path, "for_each", name))
        yield Draft("MOM102", at, phrase("mistyped-range", name=name, value=values[0]), help_, warned=True)


def _numbers(text: str) -> range:
    first, _, last = text.partition("..")
    return range(int(first), int(last) + 1)


def _texts(values: str | list[str]) -> list[str]:
    """Return the values of a list, or those of a range with the width of its first number."""
    if isinstance(values, list):
        return values
    width = values.index("..")
    return [f"{number:0{width}}" for number in _numbers(values)]
