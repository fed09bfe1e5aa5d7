"""Reads a cell of a table as a list of brokers, and compares a cell with the value that its author probably means.

For example, ``dc02, dc03`` lists two brokers in ``subscribers: ["{targets}"]``.
"""

from __future__ import annotations

import enum
import re
import unicodedata
from collections.abc import Collection, Iterable, Mapping

from momlint.base.name_patterns import VARIABLE, Bindings
from momlint.base.phrasing import phrase
from momlint.source.tables import Table

#: The keys of a topic in which a whole item may be a list.
LIST_ROLES = ("publishers", "subscribers", "never", "never_others")
_SEPARATOR = re.compile(r"[,;\r\n]")

#: Fillers, joiners and variation selectors, which print nothing although they are not format characters.
_BLANK = re.compile("[\u034f\u115f\u1160\u2800\u3164\ufe00-\ufe0f\uffa0]")
_DASH = re.compile("[\u2010-\u2015\u2212]")
_SPACES = re.compile(r"\s+")
_LEADING_ZEROS = re.compile(r"(?<![0-9.])0+(?=[0-9])")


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


class Difference(enum.Enum):
    """How a cell differs from the value that it should have."""

    CASE = enum.auto()
    SPACES = enum.auto()
    ZEROS = enum.auto()
    LIST = enum.auto()
    TYPO = enum.auto()


def visible(text: str) -> str:
    """Return a text without invisible characters, and with plain spaces and hyphens."""
    if text.isascii():
        return text
    kept = "".join(character for character in text if unicodedata.category(character) != "Cf")
    return unicodedata.normalize("NFKC", _DASH.sub("-", _BLANK.sub("", kept)))


def unless_blank(text: str | None) -> str:
    """Return a text, or an empty string if it prints nothing."""
    return text if text and visible(text).strip() else ""


def folded(text: str) -> str:
    """Return a text in lower case and without invisible characters. A hyphen stands for each run of spaces."""
    return _SPACES.sub("-", visible(text).casefold())


def loose_forms(text: str) -> set[str]:
    """Return forms of a value. Two values share one if they differ only in case, spaces or leading zeros."""
    words = _LEADING_ZEROS.sub("", visible(text).casefold()).split()
    return {"".join(words), "-".join(words)}


def difference(cell: str, meant: str) -> Difference:
    """Return the difference between two values that share one of their `loose_forms`."""
    if _LEADING_ZEROS.sub("", cell) == _LEADING_ZEROS.sub("", meant):
        return Difference.ZEROS
    return Difference.CASE if cell.casefold() == meant.casefold() else Difference.SPACES


def described(cause: Difference, meant: str) -> str:
    """Return a clause about a cell, which follows "which"."""
    match cause:
        case Difference.CASE:
            return phrase("cell-differs-in-case", meant=meant)
        case Difference.SPACES:
            return phrase("cell-differs-in-spaces", meant=meant)
        case Difference.ZEROS:
            return phrase("cell-differs-in-zeros", meant=meant)
        case Difference.LIST:
            return phrase("cell-is-list")
        case Difference.TYPO:
            return phrase("cell-is-misspelt", meant=meant)


def advice(cause: Difference, replacements: Mapping[str, str], count: int) -> str:
    """Return the repair for `count` cells. `replacements` has the right value of each wrong one."""
    meant = next(iter(replacements.values()))
    if cause is Difference.LIST:
        return "write one value in each cell; for several tags, use a column for each"
    if cause is Difference.ZEROS:
        return f"write the numbers like `{meant}`; a spreadsheet keeps leading zeros if the column is formatted as text"
    if len(set(replacements.values())) == 1:
        return f"write `{meant}` in this cell" if count == 1 else f"write `{meant}` in these cells"
    if all(new == old.lower() for old, new in replacements.items()):
        return "write the column in lower case"
    return f"write `{meant}` here, and correct the other cells alike"


def rows_with(table: Table, column: int, cells: Iterable[str]) -> list[int]:
    """Return the numbers of the rows that have one of some values in a column."""
    wanted = set(cells)
    return [number for number, row in enumerate(table.rows) if row[column] in wanted]
