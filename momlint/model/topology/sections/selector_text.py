"""Defines the text of a validated selector.

A selector is a string: ``oslo``, ``shop-{r}-*``, ``{site: eu}`` or ``{tag: hub}``. Validation turns the mapping
``{site: eu}`` into that text, and a list of selectors into a `SelectorList`. So code that expects a name can handle any
selector.
"""

from __future__ import annotations

import re
from collections.abc import Iterable

from momlint.base.name_patterns import VARIABLE

ATTRIBUTE = re.compile(r"\{(site|tag): (.+)\}", re.DOTALL)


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


def items_of(selector: str) -> tuple[str, ...]:
    """Return the items of a `SelectorList`, or any other selector alone."""
    return selector.items if isinstance(selector, SelectorList) else (selector,)


def attribute_selector(key: str, value: str) -> str:
    """Return the selector for the brokers with one ``site`` or ``tag``."""
    return f"{{{key}: {value}}}"


def has_selector_syntax(text: str) -> bool:
    """Return whether a text is a list, a pattern or an attribute, unless a broker has it as its name."""
    if "*" in text or isinstance(text, SelectorList):
        return True
    return "{" in text and bool(VARIABLE.search(text) or ATTRIBUTE.fullmatch(text))
