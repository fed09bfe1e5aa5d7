"""Measure and place text in a proportional font. The image fits each line to this width, whichever font it gets."""

from __future__ import annotations

import unicodedata
from collections.abc import Sequence
from typing import Final

from momlint.tools.view.sheets import TextLine, TextStyle

#: The size of each style relative to 12 pixels. Bold letters count as larger.
_SCALES: Final[dict[TextStyle, float]] = {"": 1, "title": 1.22, "note": 0.93, "number": 1}
#: The width at 12 pixels of the characters that differ from most.
_WIDTHS: Final = {
    **dict.fromkeys("iljI.,:;'|!·", 3.4),
    **dict.fromkeys(" ftr-/()[]", 4.2),
    **dict.fromkeys("*csz", 6.0),
    **dict.fromkeys("#<>+=×", 8.4),
    **dict.fromkeys("mwMW%@…→", 10.6),
}
_USUAL, _CAPITAL, _WIDE = 7.0, 8.4, 12.0


def width_of(text: str, style: TextStyle = "") -> float:
    """Return the width of a line."""
    return round(sum(map(_character_width, text)) * _SCALES[style], 1)


def _character_width(character: str) -> float:
    if character in _WIDTHS:
        return _WIDTHS[character]
    if unicodedata.combining(character):
        return 0
    if unicodedata.east_asian_width(character) in ("W", "F"):
        return _WIDE
    return _CAPITAL if character.isupper() else _USUAL


def centred(text: str, x: float, y: float, style: TextStyle = "") -> TextLine:
    """Return a line around a centre."""
    return TextLine(text, round(x, 1), round(y, 1), width_of(text, style), style=style)


def starting_at(text: str, left: float, y: float, style: TextStyle = "") -> TextLine:
    """Return a line that starts at `left`."""
    return centred(text, left + width_of(text, style) / 2, y, style)


def wrapped(phrases: Sequence[str], width: float) -> list[str]:
    """Join some phrases to lines of a width. A phrase is never divided."""
    lines = [phrases[0]]
    for phrase in phrases[1:]:
        if width_of(f"{lines[-1]} {phrase}") <= width:
            lines[-1] += f" {phrase}"
        else:
            lines.append(phrase)
    return lines
