"""Splits a cell that lists brokers, such as ``dc02, dc03`` in ``subscribers: ["{targets}"]``."""

from __future__ import annotations

import re
from collections.abc import Collection

from momlint.base.name_patterns import VARIABLE, Bindings

#: The keys of a topic in which a whole item may be a list.
LIST_ROLES = ("publishers", "subscribers", "never", "never_others")
_SEPARATOR = re.compile(r"[,;\r\n]")


def listed_values(item: str, values: Bindings, brokers: Collection[str]) -> list[Bindings]:
    """Return the values of a row once for each name in the cell that fills a whole item. Other items get them once."""
    variable = VARIABLE.fullmatch(item)
    if variable is None or variable[1] not in values or values[variable[1]] in brokers:
        return [values]
    return [{**values, variable[1]: name} for name in names_in(values[variable[1]], brokers)] or [values]


def names_in(cell: str, brokers: Collection[str]) -> dict[str, None]:
    """Return the distinct names that a cell lists, in their order."""
    names: list[str] = []
    for part in map(str.strip, _SEPARATOR.split(cell)):
        words = part.split()
        # `New York` may be a broker, or a mistake for `new-york`.
        if part not in brokers and any(word in brokers for word in words):
            names += words
        elif part:
            names.append(part)
    return dict.fromkeys(names)
