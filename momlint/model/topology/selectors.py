"""Selects brokers by name, by pattern or by attribute. Start with `BrokerIndex`.

The patterns of shells and regular expressions, such as ``QM[12]`` and ``!edge-*``, are not selectors.
`foreign_pattern_advice` translates them.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from functools import cached_property
from typing import NamedTuple, Protocol, TypeAlias

from momlint.base.name_patterns import VARIABLE, Bindings, NameIndex, NamePattern, substitute
from momlint.base.spelling import nearest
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

_ALTERNATIVES = re.compile(r"[{(]([^{}():,|]*[,|][^{}():]*)[})]")
_RANGE = re.compile(r"[{\[](\d{1,6})(?:\.\.|:)(\d{1,6})[}\]]")
#: The help lists at most this many selectors.
_MAX_ITEMS = 12
_MAX_LENGTH = 200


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


class DeclaredValues:
    """The values that ``for_each`` gave each broker. In each method, `text` is the broker's name, site or tag.

    ``hub-{r}-*`` has two *readings* of ``hub-eu-west-1``: ``r`` is ``eu`` or ``eu-west``. A broker's declared value
    decides between them, if the pattern matches with it.
    """

    def __init__(self, by_broker: Mapping[str, Bindings]) -> None:
        self._by_broker = by_broker

    def of(self, broker: str) -> Bindings:
        """Return the declared values of a broker."""
        return self._by_broker.get(broker, {})

    def longer(self, broker: str, value: str) -> str | None:
        """Return a declared value of a broker that contains `value`, if another broker has `value` in its place."""
        declared = self.of(broker)
        if value not in declared.values():
            for name, own in declared.items():
                if value in own and (name, value) in self._all_values:
                    return own
        return None

    def reading(self, broker: str, text: str, pattern: str, bound: Bindings, shortest: Bindings) -> Bindings | None:
        """Return the values of the unbound variables, or None if the broker has another value for a `bound` one.

        `shortest` is the shortest match of the pattern with the `bound` values.
        """
        declared = self.of(broker).items()
        if not self._by_broker or (bound.items() <= declared and shortest.items() <= declared):
            return shortest
        for name, value in self._fitting(broker, text, pattern, {}).items():
            if bound.get(name, value) != value:
                return None
        readings = self.readings(broker, text, pattern, bound)
        # A broker that is listed beside a fleet takes the fleet's values, so that it can select the fleet's brokers.
        return max(readings, key=lambda values: len(self._all_values.intersection(values.items())), default=shortest)

    def readings(self, broker: str, text: str, pattern: str, bound: Bindings) -> list[Bindings]:
        """Return the readings that the broker's declared values leave open, the shortest first."""
        fitting = self._fitting(broker, text, pattern, bound)
        names = [name for name in VARIABLE.findall(pattern) if name not in bound]
        readings: list[Bindings] = []
        for others in NamePattern.parse(pattern, {**bound, **fitting}).readings(text):
            values = {**fitting, **others}
            readings.append({name: values[name] for name in names})
        return readings

    def _fitting(self, broker: str, text: str, pattern: str, bound: Bindings) -> Bindings:
        """Return the broker's values for the unbound variables, as far as the pattern matches with them."""
        declared = self.of(broker)
        own = {name: declared[name] for name in VARIABLE.findall(pattern) if name in declared and name not in bound}
        if not own or NamePattern.parse(pattern, {**bound, **own}).match(text) is not None:
            return own
        fitting: dict[str, str] = {}
        for name, value in own.items():
            if NamePattern.parse(pattern, {**bound, **fitting, name: value}).match(text) is not None:
                fitting[name] = value
        return fitting

    @cached_property
    def _all_values(self) -> set[tuple[str, str]]:
        """The variables of all brokers, with each of their values."""
        return {item for values in self._by_broker.values() for item in values.items()}


def foreign_pattern_advice(text: str, select: Callable[[str], Collection[str]]) -> str | None:
    """Return the help for a pattern in another syntax, or None. `select` returns the brokers of a selector."""
    if len(text) > _MAX_LENGTH:
        return None
    positive = text.removeprefix("!")
    is_negated = positive != text
    items: list[str] = []
    patterns = _expanded(positive.removeprefix("^").removesuffix("$"))
    for pattern in patterns:
        if select(pattern):
            items.append(pattern)
        elif select(glob := re.sub(r"\.[*+]", "*", pattern)):
            items.append(glob)
        elif re.search(r"[?\[\\]", glob):
            items += [name for name in select("*") if fnmatchcase(name, glob.replace(r"\d", "[0-9]"))]
    if not items or items == [text]:
        return None
    if max(len(items), len(patterns)) > _MAX_ITEMS:
        return "the only wildcard is `*`; give these brokers a tag, and select them as in `{tag: edge}`"
    listed = json.dumps(items, ensure_ascii=False)
    if is_negated:
        return f"write `{{except: {listed}}}` to select all other brokers, and add `name` or `tag` to select fewer"
    if len(items) == 1:
        return f"the only wildcard is `*`, so write `{listed[1:-1]}`"
    return f"the only wildcard is `*`, so list the alternatives: `{listed}`"


def _expanded(pattern: str) -> list[str]:
    """Expand ``{a,b}``, ``(a|b)``, ``a|b`` and ``{1..3}``. Stop once there are too many patterns to list."""
    if match := _ALTERNATIVES.search(pattern):
        values = re.split(r"[,|]", match[1])
    elif match := _RANGE.search(pattern):
        numbers = range(int(match[1]), int(match[2]) + 1)[: _MAX_ITEMS + 1]
        values = [str(number).zfill(len(match[1])) for number in numbers] or [""]
    else:
        return [part.strip() for part in re.split(r"[,|]", pattern)]
    patterns: list[str] = []
    for value in values:
        if len(patterns) > _MAX_ITEMS:
            break
        patterns += _expanded(pattern[: match.start()] + value.strip() + pattern[match.end() :])
    return patterns
