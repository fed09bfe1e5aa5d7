"""Defines the text of a validated selector.

A selector is a string: ``oslo``, ``shop-{r}-*``, ``{site: eu}`` or ``{tag: hub}``. Validation turns the mapping
``{site: eu}`` into that text, and a list of selectors into a `SelectorList`. A mapping with several keys becomes a
`CompoundSelector`. So code that expects a name can handle any selector.
"""

from __future__ import annotations

import re
from collections.abc import Iterable

from momlint.base.name_patterns import VARIABLE

ATTRIBUTE = re.compile(r"\{(site|tag): (.+)\}", re.DOTALL)
_TWO_ATTRIBUTES = re.compile(r"\{(site|tag): (.+?), (site|tag): (.+)\}", re.DOTALL)


class SelectorList(str):
    """The union of some selectors, where the file format takes one broker."""

    __slots__ = ("items",)
    items: tuple[str, ...]

    def __new__(cls, items: Iterable[str]) -> SelectorList:
        items = tuple(items)
        self = super().__new__(cls, f"[{', '.join(items)}]")
        self.items = items
        return self

    def __reduce__(self) -> tuple[object, ...]:
        return SelectorList, (self.items,)


class CompoundSelector(str):
    """The brokers that match all `parts` and no selector in `excepted`."""

    __slots__ = ("excepted", "parts")
    parts: tuple[str, ...]
    excepted: tuple[str, ...]

    def __new__(cls, parts: Iterable[str], excepted: Iterable[str] = ()) -> CompoundSelector:
        parts, excepted = tuple(parts), tuple(excepted)
        keys = [part[1:-1] if ATTRIBUTE.fullmatch(part) else f"name: {part}" for part in parts]
        if excepted:
            keys.append(f"except: {SelectorList(excepted)}")
        self = super().__new__(cls, f"{{{', '.join(keys)}}}")
        self.parts, self.excepted = parts, excepted
        return self

    def __reduce__(self) -> tuple[object, ...]:
        return CompoundSelector, (self.parts, self.excepted)


class LinksBetween(str):
    """The links that join the brokers of two selectors, as an item of a colour or group."""

    __slots__ = ("ends",)
    ends: tuple[str, ...]

    def __new__(cls, ends: Iterable[str]) -> LinksBetween:
        ends = tuple(ends)
        self = super().__new__(cls, f"{{between: {SelectorList(ends)}}}")
        self.ends = ends
        return self

    def __reduce__(self) -> tuple[object, ...]:
        return LinksBetween, (self.ends,)


class PartOfCluster(str):
    """The name of a cluster in ``never``, if the `selector` there matches only some `members` that hold messages."""

    __slots__ = ("members", "selector")
    members: tuple[str, ...]
    selector: str

    def __new__(cls, cluster: str, members: Iterable[str], selector: str) -> PartOfCluster:
        self = super().__new__(cls, cluster)
        self.members, self.selector = tuple(members), selector
        return self

    def __reduce__(self) -> tuple[object, ...]:
        return PartOfCluster, (self[:], self.members, self.selector)


def as_compound(selector: str) -> CompoundSelector | None:
    """Return a selector if it has several conditions. A key can be only a text, as in ``"{site: eu, tag: hub}"``."""
    if isinstance(selector, CompoundSelector):
        return selector
    both = _TWO_ATTRIBUTES.fullmatch(selector)
    if both is None:
        return None
    return CompoundSelector([attribute_selector(both[1], both[2]), attribute_selector(both[3], both[4])])


def is_by_attribute(selector: str) -> bool:
    """Return whether a selector uses a site or a tag."""
    parts = selector.parts if isinstance(selector, CompoundSelector) else (selector,)
    return any(map(ATTRIBUTE.fullmatch, parts))


def selectors_in(item: str) -> tuple[str, ...]:
    """Return the selectors at the ends of a `LinksBetween`, or any other item of a colour or group alone."""
    return (*items_of(item.ends[0]), *items_of(item.ends[1])) if isinstance(item, LinksBetween) else (item,)


def items_of(selector: str) -> tuple[str, ...]:
    """Return the items of a `SelectorList`, or any other selector alone."""
    return selector.items if isinstance(selector, SelectorList) else (selector,)


def attribute_selector(key: str, value: str) -> str:
    """Return the selector for the brokers with one ``site`` or ``tag``."""
    return f"{{{key}: {value}}}"


def has_selector_syntax(text: str) -> bool:
    """Return whether a text is a list, a pattern or an attribute, unless a broker has it as its name."""
    if "*" in text or isinstance(text, (SelectorList, CompoundSelector, LinksBetween)):
        return True
    return "{" in text and bool(VARIABLE.search(text) or ATTRIBUTE.fullmatch(text))
