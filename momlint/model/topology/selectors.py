"""Selects brokers by name, by pattern or by attribute."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple, Protocol, TypeAlias

from momlint.base.name_patterns import VARIABLE, Bindings, NameIndex, NamePattern, substitute
from momlint.base.spelling import nearest
from momlint.model.topology.declared_values import DeclaredValues
from momlint.model.topology.sections.selector_text import (
    ATTRIBUTE,
    CompoundSelector,
    SelectorList,
    as_compound,
    attribute_selector,
    has_selector_syntax,
)

#: The selected brokers in order, each with the values of the variables that the selector binds. A broker has several
#: sets of values if several of its tags match. Do not modify it.
Selected: TypeAlias = Mapping[str, Sequence[Bindings]]
#: A run of letters in a name.
_WORD = re.compile(r"[^\W\d_]+")


class Attributes(Protocol):
    """The attributes of a broker that a selector can use."""

    @property
    def sites(self) -> Sequence[str]: ...
    @property
    def tags(self) -> Sequence[str] | None: ...


class _Match(NamedTuple):
    """A broker whose name, site or tag is `text`, and the `values` with which it matches a `pattern`."""

    broker: str
    text: str
    pattern: str
    values: Bindings


class BrokerIndex:
    """The brokers of a topology in the order of ``brokers``, each with its attributes if it has any."""

    def __init__(self, brokers: Mapping[str, Attributes | None], declared: DeclaredValues | None = None) -> None:
        self.brokers = brokers
        self.declared = declared or DeclaredValues({})
        self._selected: dict[tuple[str, tuple[tuple[str, str], ...]], Selected] = {}
        #: The exceptions that had brokers to test, and those that removed one, as (selector, item of ``except``).
        self.tried_exceptions: set[tuple[str, str]] = set()
        self.used_exceptions: set[tuple[str, str]] = set()
        #: The sites and tags that a selector has matched, each after its kind.
        self.wanted_labels: set[tuple[str, str]] = set()

    def is_selector(self, text: str) -> bool:
        """Return whether a text is more than a name. A declared name is never a pattern."""
        return isinstance(text, SelectorList) or (has_selector_syntax(text) and text not in self.brokers)

    def is_name(self, text: str, bindings: Bindings) -> bool:
        """Return whether a text is a name, declared or not, once its bound variables are replaced."""
        if isinstance(text, (SelectorList, CompoundSelector)):
            return False
        return not self.is_selector(substitute(text, bindings))

    def select(self, selector: str, bindings: Bindings) -> Selected:
        """Return the brokers of one selector, which is not a `SelectorList`."""
        name = selector if selector in self.brokers else substitute(selector, bindings)
        if name in self.brokers:
            return {name: [{}]}
        bound = {variable: bindings[variable] for variable in VARIABLE.findall(selector) if variable in bindings}
        cache_key = selector, tuple(bound.items())
        if cache_key not in self._selected:
            compound = as_compound(selector)
            selected = self._select_compound(compound, bound) if compound else self._select_simple(selector, bound)
            self._selected[cache_key] = {broker: selected[broker] for broker in self.in_order(selected)}
        return self._selected[cache_key]

    @property
    def asked(self) -> list[tuple[str, tuple[tuple[str, str], ...]]]:
        """Return each selector so far that is not a declared name, with the values of its variables."""
        return list(self._selected)

    def _select_simple(self, selector: str, bound: Bindings) -> Selected:
        selected: dict[str, list[Bindings]] = {}
        for broker, _, _, values in self._matches(selector, bound):
            if values not in selected.setdefault(broker, []):
                selected[broker].append(values)
        return selected

    def _select_compound(self, selector: CompoundSelector, bound: Bindings) -> Selected:
        selected: dict[str, list[Bindings]] = {}
        fewest = min((self.select(part, bound) for part in selector.parts), key=len)
        for broker in fewest:
            rows: list[Bindings] = [{}]
            # A site or tag binds its variables before the name does, which may have several readings.
            for part in reversed(selector.parts):
                extended: list[Bindings] = []
                for row in rows:
                    extended += [{**row, **values} for values in self.select(part, {**bound, **row}).get(broker, ())]
                rows = extended
            rows = [row for row in rows if not self._is_excepted(broker, selector, {**bound, **row})]
            if rows:
                selected[broker] = rows
        return selected

    def _is_excepted(self, broker: str, selector: CompoundSelector, bindings: Bindings) -> bool:
        self.tried_exceptions.update((selector, item) for item in selector.excepted)
        used = [(selector, item) for item in selector.excepted if broker in self.select(item, bindings)]
        self.used_exceptions.update(used)
        return bool(used)

    def open_readings(self, selector: str, bindings: Bindings) -> Iterator[tuple[str, list[Bindings]]]:
        """Yield each name, site or tag that a selector can read in several ways, with these readings."""
        selected = self.select(selector, bindings)
        if all(row.items() <= self.declared.of(broker).items() for broker, rows in selected.items() for row in rows):
            return
        if compound := as_compound(selector):
            for part in compound.parts:
                for text, readings in self.open_readings(part, bindings):
                    if text in selected or ATTRIBUTE.fullmatch(part):
                        yield text, readings
            return
        for broker, text, pattern, _ in self._matches(selector, bindings):
            readings = self.declared.readings(broker, text, pattern, bindings)
            if len(readings) > 1:
                yield text, readings

    def _matches(self, selector: str, bound: Bindings) -> Iterator[_Match]:
        """Yield a match for each name, site or tag of a broker that fits the selector."""
        attribute = ATTRIBUTE.fullmatch(selector)
        pattern = attribute[2] if attribute else selector
        brokers_by_text, texts = self._attributes[attribute[1]] if attribute else ({}, self._names)
        parsed = NamePattern.parse(pattern, bound)
        if not (attribute or parsed.wildcards):
            return
        for text, shortest in texts.matches(parsed).items():
            brokers = brokers_by_text[text] if attribute else [text]
            if attribute:
                self.wanted_labels.add((attribute[1], text))
            for broker in brokers:
                values = self.declared.reading(broker, text, pattern, bound, shortest)
                if values is not None:
                    yield _Match(broker, text, pattern, values)

    def advice_for(self, written: str, bindings: Bindings) -> str:
        """Return the help for a selector that matches nothing."""
        if compound := as_compound(written):
            for part in compound.parts:
                if not self.select(part, bindings):
                    return self.advice_for(part, bindings)
            if self.select(CompoundSelector(compound.parts), bindings):
                return "narrow `except`, which removes every match"
            return "a broker must match all the keys; write a list of selectors for the brokers that match any"
        selector = substitute(written, bindings)
        if advice := self.advice_for_syntax(written, bindings):
            return advice
        if self.is_selector(selector) and not has_selector_syntax(substitute(written, dict.fromkeys(bindings, "x"))):
            return "write one name, because the value of a variable is never a pattern"
        if not ATTRIBUTE.fullmatch(selector) and (respelt := self._respelt(written, bindings)):
            return f"did you mean `{respelt}`?"
        if not self.is_selector(selector):
            return f"declare `{selector}` under `brokers:`, or narrow the selector that binds the variable"
        attribute = ATTRIBUTE.fullmatch(selector)
        if attribute is None:
            return "correct the pattern; `momlint inspect` lists the brokers"
        key, value = attribute.groups()
        if other := self.selector_for_value(value):
            return f"did you mean `{other}`?"
        if near := nearest(value, self._attributes[key][0]):
            return f"did you mean `{attribute_selector(key, near)}`?"
        return "set `site` or `tags` on the brokers that it should select"

    def advice_for_syntax(self, written: str, bindings: Bindings) -> str | None:
        """Return the help for a text that selects brokers in the syntax of a shell or a regular expression."""
        from momlint.model.topology.foreign_patterns import foreign_pattern_advice  # A valid topology needs no help.

        return foreign_pattern_advice(written, lambda selector: self.select(selector, bindings))

    def _respelt(self, pattern: str, bindings: Bindings) -> str | None:
        """Return the pattern with one misspelt word corrected, if it then matches a broker."""
        for word in _WORD.finditer(pattern):
            near = nearest(word[0], self._words)
            if near is not None:
                respelt = pattern[: word.start()] + near + pattern[word.end() :]
                if VARIABLE.findall(respelt) == VARIABLE.findall(pattern) and self.select(respelt, bindings):
                    return respelt
        return None

    @cached_property
    def _words(self) -> dict[str, None]:
        """The words of all broker names, in order."""
        return dict.fromkeys(word for name in self.brokers for word in _WORD.findall(name))

    def selector_for_value(self, value: str) -> str | None:
        """Return the selector for the site or tag with this name, if there is one."""
        keys = (key for key, (values, _) in self._attributes.items() if value in values)
        return next((attribute_selector(key, value) for key in keys), None)

    def in_order(self, names: Iterable[str]) -> list[str]:
        """Sort names in the order of ``brokers``."""
        return sorted(names, key=self._positions.__getitem__)

    @cached_property
    def _names(self) -> NameIndex:
        return NameIndex(self.brokers)

    @cached_property
    def _positions(self) -> dict[str, int]:
        return {name: position for position, name in enumerate(self.brokers)}

    @cached_property
    def _attributes(self) -> dict[str, tuple[dict[str, list[str]], NameIndex]]:
        """Return the brokers by value, and an index of the values, for ``site`` and for ``tag``."""
        sites: dict[str, list[str]] = {}
        tags: dict[str, list[str]] = {}
        for name, attributes in self.brokers.items():
            if attributes is None:
                continue
            for site in attributes.sites:
                sites.setdefault(site, []).append(name)
            for tag in attributes.tags or ():
                tags.setdefault(tag, []).append(name)
        return {"site": (sites, NameIndex(sites)), "tag": (tags, NameIndex(tags))}
