"""Defines the shapes of one layout, and cuts their labels to size.

Indices are as in `momlint.tools.view.diagram`, and lengths are in pixels.
"""

from __future__ import annotations

import unicodedata
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from typing import Literal, NamedTuple, TypeAlias

from momlint.base.escaping import printable
from momlint.tools.view.connectors import Point

#: The size in pixels of a character in the 12-pixel monospace font. The page fits each line to the computed width.
CHARACTER, _LINE = 7.2, 16.0
_MAX_CHARACTERS, MAX_LINES = 44, 4

TextStyle: TypeAlias = Literal["", "title", "note", "number"]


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


class TextLine(NamedTuple):
    """One line of a label, with its centre and width in pixels."""

    text: str
    x: float
    y: float
    width: float
    is_faulty: bool = False
    is_role: bool = False
    style: TextStyle = ""


class Icon(NamedTuple):
    """A symbol of ``templates/web/view.icons.svg.j2``, with its centre."""

    kind: str
    x: float
    y: float


class DrawnBox(NamedTuple):
    """The shape of a broker or a group of similar brokers. `x` and `y` are its centre.

    `outline` is SVG path data, or empty for a rectangle.
    """

    members: list[int]
    x: float
    y: float
    width: float
    height: float
    label: list[TextLine]
    outline: str = ""
    icons: Sequence[Icon] = ()


class DrawnZone(NamedTuple):
    """The frame of a `Zone` around the parts with the indices `members`, as left, top, width and height."""

    members: list[int]
    frame: tuple[float, float, float, float]
    label: list[TextLine]
    is_fixed: bool
    #: A reference architecture also sets these. Its `members` are brokers, and its `servers` are parts.
    kind: Literal["", "site", "column"] = ""
    name: str = ""
    servers: Sequence[int] = ()
    icons: Sequence[Icon] = ()


class DrawnFailover(NamedTuple):
    """The arrow of the clients that fail over from the box `tail` to the box `head`, and back if it `is_mutual`."""

    tail: int
    head: int
    is_mutual: bool
    path: str


class DrawnConnector(NamedTuple):
    """The shape of a link or a group's similar links. `path` is SVG path data from the first member's tail.

    `frame` is the left, top, width and height of the label's background. `badge` is a point that no other line shares.
    """

    members: list[int]
    path: str
    label: Sequence[TextLine] = ()
    frame: tuple[float, float, float, float] | None = None
    badge: tuple[float, float] = (0, 0)
    #: Whether it stands for one-way links in both directions.
    is_paired: bool = False
    #: Whether its links join the brokers of one stack.
    is_loop: bool = False


class MissingLink(NamedTuple):
    """The line from the broker `tail`, at which the message of a finding stops, to the broker `head` that needs it."""

    tail: int
    head: int
    connector: DrawnConnector


class ClientConnector(NamedTuple):
    """The shape of the connections from a box of clients to a box of brokers. The fields are those of `ClientLink`."""

    connector: DrawnConnector
    sends: bool
    gets: bool
    state: str
    brokers: tuple[int, ...] = ()
    is_standby: bool = False


class LegendEntry(NamedTuple):
    """A shape or a kind of link, with its name. `outline` is the path of a small sample, or empty for a rectangle."""

    kind: str
    text: str
    outline: str
    is_link: bool = False
    is_icon: bool = False
    #: The number that stands for the text on some links.
    number: str = ""


@dataclass(slots=True, kw_only=True)
class Sheet:
    """One layout of a diagram. `width` and `height` are in pixels.

    The brokers in `expanded` show their parts. `frames` holds the left, top, width and height of the area of each.
    """

    width: float = 0.0
    height: float = 0.0
    #: The top left corner. A case has the coordinates of the opening picture, and may extend beyond it.
    corner: tuple[float, float] = (0, 0)
    is_top_down: bool = False
    #: Whether it is a reference architecture (see `momlint.tools.view.designs`).
    is_design: bool = False
    failovers: list[DrawnFailover] = field(default_factory=list)
    missing_links: list[MissingLink] = field(default_factory=list)
    boxes: list[DrawnBox] = field(default_factory=list)
    connectors: list[DrawnConnector] = field(default_factory=list)
    client_boxes: list[DrawnBox] = field(default_factory=list)
    client_connectors: list[ClientConnector] = field(default_factory=list)
    expanded: tuple[int, ...] = ()
    frames: Sequence[tuple[float, float, float, float]] = ()
    part_boxes: list[DrawnBox] = field(default_factory=list)
    part_connectors: list[DrawnConnector] = field(default_factory=list)
    zones: list[DrawnZone] = field(default_factory=list)
    #: The frame of each site and team. Its `members` are brokers.
    sites: list[DrawnZone] = field(default_factory=list)
    #: The text before each row of cluster members.
    headings: list[TextLine] = field(default_factory=list)
    legend: list[LegendEntry] = field(default_factory=list)
    #: The broker sets that an overview shows in parts.
    opened_sets: Sequence[int] = ()
