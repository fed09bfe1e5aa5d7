"""Selects brokers by name, by pattern or by attribute."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from typing import Protocol, TypeAlias

from momlint.base.name_patterns import VARIABLE, Bindings, NameIndex, NamePattern, substitute
from momlint.base.spelling import nearest
from momlint.model.topology.sections.selector_text import (
    ATTRIBUTE,
    SelectorList,
    attribute_selector,
    has_selector_syntax,
)

#: The selected brokers in order, each with the values of the variables that the selector binds. Do not modify it.
Selected: TypeAlias = Mapping[str, Bindings]
#: A run of letters in a name.
_WORD = re.compile(r"[^\W\d_]+")


class Attributes(Protocol):
    """The attributes of a broker that a selector can use."""

    @property
    def site(self) -> str | None: ...
    @property
    def tags(self) -> Sequence[str] | None: ...


class BrokerIndex:
    """The brokers of a topology in the order of ``brokers``, each with its attributes if it has any."""

    def __init__(self, brokers: Mapping[str, Attributes | None]) -> None:
        self.brokers = brokers
        self._selected: dict[tuple[str, NamePattern], Selected] = {}

    def is_selector(self, text: str) -> bool:
        """Return whether a text is more than a name. A declared name is never a pattern."""
        return isinstance(text, SelectorList) or (has_selector_syntax(text) and text not in self.brokers)

    def is_name(self, text: str, bindings: Bindings) -> bool:
        """Return whether a text is a name, declared or not, once its bound variables are replaced."""
        return not isinstance(text, SelectorList) and not self.is_selector(substitute(text, bindings))

    def select(self, selector: str, bindings: Bindings) -> Selected:
        """Return the brokers of one selector, which is not a `SelectorList`."""
        name = selector if selector in self.brokers else substitute(selector, bindings)
        if name in self.brokers:
            return {name: {}}
        attribute = ATTRIBUTE.fullmatch(selector)
        key, text = (attribute[1], attribute[2]) if attribute else ("name", selector)
        pattern = NamePattern.parse(text, bindings)
        if (key, pattern) not in self._selected:
            if attribute:
                self._selected[key, pattern] = self._by_attribute(key, pattern)
            else:
                self._selected[key, pattern] = self._names.matches(pattern) if pattern.wildcards else {}
        return self._selected[key, pattern]

    def advice_for(self, written: str, bindings: Bindings) -> str:
        """Return the help for a selector that matches nothing."""
        selector = substitute(written, bindings)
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

    def _by_attribute(self, key: str, pattern: NamePattern) -> Selected:
        brokers_by_value, values = self._attributes[key]
        selected: dict[str, Bindings] = {}
        for value, bindings in values.matches(pattern).items():
            for broker in brokers_by_value[value]:
                selected.setdefault(broker, bindings)
        return {broker: selected[broker] for broker in self.in_order(selected)}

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
            if attributes.site:
                sites.setdefault(attributes.site, []).append(name)
            for tag in attributes.tags or ():
                tags.setdefault(tag, []).append(name)
        return {"site": (sites, NameIndex(sites)), "tag": (tags, NameIndex(tags))}
