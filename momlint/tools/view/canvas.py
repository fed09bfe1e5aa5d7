"""Place the caption, the diagram and the legend of an SVG image. Lengths are in pixels."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.tools.view.designs.lettering import width_of
from momlint.tools.view.labels import CHARACTER, shortened
from momlint.tools.view.layout import MARGIN

if TYPE_CHECKING:
    from momlint.tools.view.curves import Point
    from momlint.tools.view.sheets import Sheet

#: The signs of a case that are round. The others are strokes.
BADGES = ("start", "stop", "failed")
_CAPTION_LINE, _LEGEND_LINE = 18, 24
#: The text of an entry of the legend starts this far behind its sample, and ends this far before the next.
_SAMPLE, _GAP = 42, 20
#: The empty part of a round sample, and the space that keeps a legend from the links in the margin above it.
_BEFORE_ROUND, _ABOVE_LEGEND = 16, 8
#: A legend is at least this wide, and an entry has at most this many characters.
_LEGEND_WIDTH, _MAX_CHARACTERS = 560, 120


class Key(NamedTuple):
    """The text of an entry of the legend, its width, and the top left corner of its sample."""

    text: str
    width: float
    corner: Point


class Canvas(NamedTuple):
    """The size of an image, the `shift` of its diagram, and the middle of the first line of its caption.

    `keys` has the entries of the layout's legend, and then the signs.
    """

    width: float
    height: float
    shift: Point
    caption_top: float
    keys: list[Key]


def canvas_of(sheet: Sheet, width: float, caption_lines: int, signs: Sequence[tuple[str, str]]) -> Canvas:
    """Arrange an image. A reference architecture has its caption last, so that a failure does not move its boxes."""
    texts = [shortened(entry.text, _MAX_CHARACTERS) for entry in sheet.legend] + [meaning for _, meaning in signs]
    widths = [width_of(text) if sheet.is_design else round(len(text) * CHARACTER, 1) for text in texts]
    if texts:
        needed = sum(widths) + len(widths) * (_SAMPLE + _GAP) + 2 * MARGIN
        width = max(width, min(needed, _LEGEND_WIDTH), max(widths) + _SAMPLE + 2 * MARGIN)
    caption_height = 16 + caption_lines * _CAPTION_LINE if caption_lines else 0
    top = 0 if sheet.is_design else caption_height
    keys = []
    x, y = MARGIN, top + sheet.height + (_ABOVE_LEGEND if sheet.is_design else 0)
    are_round = [entry.is_icon or bool(entry.number) for entry in sheet.legend] + [sign in BADGES for sign, _ in signs]
    for text, text_width, is_round in zip(texts, widths, are_round, strict=True):
        if x > MARGIN and x + _SAMPLE + text_width > width - MARGIN:
            x, y = MARGIN, y + _LEGEND_LINE
        if is_round and sheet.is_design:
            x -= _BEFORE_ROUND
        keys.append(Key(text, text_width, (round(x, 1), round(y, 1))))
        x += _SAMPLE + text_width + _GAP
    bottom = y + _LEGEND_LINE if keys else y
    shift = round((width - sheet.width) / 2 - sheet.corner[0], 1), round(top - sheet.corner[1], 1)
    if sheet.is_design:
        return Canvas(round(width, 1), round(bottom + caption_height + 8, 1), shift, bottom + 18, keys)
    return Canvas(round(width, 1), round(bottom, 1), shift, 22, keys)
