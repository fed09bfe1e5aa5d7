"""Cut the labels of boxes and links to size, and place their lines."""

from __future__ import annotations

import unicodedata
from collections.abc import Collection, Sequence
from typing import NamedTuple

from momlint.base.escaping import printable
from momlint.tools.view.curves import Point
from momlint.tools.view.sheets import TextLine

#: The size in pixels of a character in the 12-pixel monospace font. The page fits each line to the computed width.
CHARACTER, _LINE = 7.2, 16.0
_MAX_CHARACTERS, MAX_LINES = 44, 4


class Label(NamedTuple):
    """The lines of a label, and those among them that are at fault or state a role."""

    lines: Sequence[str]
    faulty: Collection[str] = ()
    roles: Collection[str] = ()

    def size(self, padding: Point) -> Point:
        """Return the width and height in pixels."""
        return round(max(map(_width, self.lines)) + padding[0], 1), len(self.lines) * _LINE + padding[1]

    def placed(self, centre: Point) -> list[TextLine]:
        """Return the lines around a centre."""
        top = centre[1] - (len(self.lines) - 1) * _LINE / 2
        return [
            TextLine(
                line, centre[0], round(top + row * _LINE, 1), _width(line), line in self.faulty, line in self.roles
            )
            for row, line in enumerate(self.lines)
        ]


def label_of(texts: Sequence[str], faulty: Collection[str] = ()) -> Label:
    """Cut a label to a few lines, among which are those at fault."""
    lines = list(dict.fromkeys(texts))
    if len(lines) > MAX_LINES:
        lines.sort(key=lambda line: line not in faulty)
        lines[MAX_LINES - 1 :] = [f"and {len(lines) - MAX_LINES + 1:,} more"]
    return Label([*map(shortened, lines)], {*map(shortened, faulty)})


def shortened(text: str, most: int = _MAX_CHARACTERS) -> str:
    """Escape control characters and cut the middle out of a long text. Secrets must already be masked."""
    text, half = printable(text), most // 2
    return text if len(text) <= most else f"{text[: half - 1]}…{text[-half:]}"


def fitting_characters(width: float) -> int:
    """Return the number of characters that fit into some pixels."""
    return min(int(width / CHARACTER), _MAX_CHARACTERS)


def _width(text: str) -> float:
    wide = sum(unicodedata.east_asian_width(letter) in ("W", "F") for letter in text)
    combining = sum(map(bool, map(unicodedata.combining, text)))
    return round((len(text) + wide - combining) * CHARACTER, 1)
