"""Define the outline of each kind of box, and the legend that explains the shapes and links of a layout."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from momlint.tools.view.diagram import LinkKind, Shape
from momlint.tools.view.sheets import LegendEntry

#: The width in pixels that a slanted or rounded end adds to a box.
_END = 8.0
_RECTANGLES: Final = ("broker", "client")
_LINKS: Final[dict[LinkKind, str]] = {"standby": "standby link", "dead-letter": "dead letters"}
#: The width and height of a sample in the legend.
SAMPLE: Final = (34.0, 16.0)


def extra_width(shape: Shape) -> float:
    """Return the width that a shape needs besides that of a rectangle."""
    return 0.0 if shape in _RECTANGLES else 2 * _END


def outline(shape: Shape, centre: tuple[float, float], size: tuple[float, float]) -> str:
    """Return the SVG path of a shape, or an empty string for a rectangle."""
    if shape in _RECTANGLES:
        return ""
    (x, middle), (width, height) = centre, size
    left, right, top, bottom = x - width / 2, x + width / 2, middle - height / 2, middle + height / 2
    inner_left, inner_right = left + _END, right - _END
    if shape == "queue":
        arc = f"A{_END:g} {height / 2:g} 0 0 1"
        start, end = _point(inner_right, top), _point(inner_right, bottom)
        body = f"M{_point(inner_left, top)}L{start}{arc} {end}L{_point(inner_left, bottom)}"
        return f"{body}{arc} {_point(inner_left, top)}ZM{end}{arc} {start}"
    if shape == "member":
        bars = (f"M{_point(side, top)}L{_point(side, bottom)}" for side in (left + _END / 2, right - _END / 2))
        return _polygon([(left, top), (right, top), (right, bottom), (left, bottom)]) + "".join(bars)
    corners = {
        "topic": [
            (left, middle),
            (inner_left, top),
            (inner_right, top),
            (right, middle),
            (inner_right, bottom),
            (inner_left, bottom),
        ],
        "exchange": [(inner_left, top), (inner_right, top), (right, bottom), (left, bottom)],
        "function": [(inner_left, top), (right, top), (inner_right, bottom), (left, bottom)],
        "resource": [(left, top), (inner_right, top), (right, top + _END), (right, bottom), (left, bottom)],
    }
    return _polygon(corners[shape])


def _point(x: float, y: float) -> str:
    return f"{round(x, 1):g} {round(y, 1):g}"


def _polygon(corners: Iterable[tuple[float, float]]) -> str:
    return "M" + "L".join(_point(*corner) for corner in corners) + "Z"


def legend_of(shapes: Iterable[tuple[Shape, str]], links: Iterable[LinkKind]) -> list[LegendEntry]:
    """Explain some shapes, each given with its noun, and kinds of links. Brokers alone need no legend."""
    nouns: dict[Shape, dict[str, None]] = {}
    for shape, noun in shapes:
        nouns.setdefault(shape, {})[noun] = None
    centre = SAMPLE[0] / 2, SAMPLE[1] / 2
    entries = [LegendEntry(shape, ", ".join(names), outline(shape, centre, SAMPLE)) for shape, names in nouns.items()]
    entries += link_entries(links)
    return [] if [entry.kind for entry in entries] == ["broker"] else entries


def link_entries(kinds: Iterable[LinkKind]) -> list[LegendEntry]:
    """Explain the kinds of links other than the plain one."""
    return [link_entry(kind, _LINKS[kind]) for kind in dict.fromkeys(kinds) if kind]


def link_entry(kind: str, text: str) -> LegendEntry:
    """Return an entry whose sample is a line."""
    return LegendEntry(kind, text, f"M0 {SAMPLE[1] / 2:g}H{SAMPLE[0]:g}", is_link=True)
