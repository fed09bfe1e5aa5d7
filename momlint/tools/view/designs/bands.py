"""Fill the box of a broker, a stack or a cluster: its name, its roles, its topics or streams, and its servers."""

from __future__ import annotations

import math
import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, TypeAlias

from momlint.base.phrasing import counted
from momlint.findings.masking import mask
from momlint.model.facts.stores import majority
from momlint.report.counts import PRODUCT_WORDS
from momlint.tools.view.designs.contents import SOURCE
from momlint.tools.view.designs.lettering import starting_at, width_of, wrapped
from momlint.tools.view.diagram import Picture, SiteZone, Stack
from momlint.tools.view.roles import roles_of
from momlint.tools.view.sheets import DrawnBox, Icon, shortened
from momlint.tools.view.spellings import spelt

if TYPE_CHECKING:
    from momlint.tools.view.connectors import Area

#: The left and the right end of some neighbouring columns.
Stretch: TypeAlias = tuple[float, float]

_PADDING, _GAP = 10.0, 6.0
_HEADER, _LINE, _PART = 42.0, 17.0, 24.0
#: The height of the bar of a topic or stream, and the space between two.
_BAR, _BAR_GAP = 20.0, 4.0
#: The room for the icon before a name, and before a role or the name of a part.
_LARGE_ICON, _SMALL_ICON = 33.0, 19.0
#: The least room for a tag, which a failure adds beside the name.
_TAG_ROOM = 132.0
#: A box grows until it is this wide, and then breaks its lines.
_COMFORTABLE = 236.0
#: A box names this many topics or streams, and this many servers in each zone.
_MAX_STORES, _MAX_SERVERS = 6, 4
#: It lists the topics of a role in at most this many characters.
_MAX_TOPIC_NAMES = 160
#: Longer names of servers lose the name of their cluster.
_SHORT_NAME = 6
#: Each product's word for one process, by its title.
_SERVER_NOUNS = dict(PRODUCT_WORDS.values())


class Band:
    """The content of one box. `cells` has the parts that are its servers, by their location.

    `holding` has the locations in which its topics, queues and streams can have a replica.
    """

    def __init__(self, picture: Picture, members: list[int], parts: Sequence[int], stack: Stack | None) -> None:
        self._picture, self.members = picture, members
        first = picture.brokers[members[0]]
        servers = [part for part in parts if picture.parts[part].shape == "member"]
        self.is_cluster = bool(servers)
        self.is_routed = stack is not None and stack.is_routed
        self.cells: dict[SiteZone, list[int]] = defaultdict(list)
        for part in servers:
            self.cells[_drawn_in(picture.parts[part].runs_in, stack)].append(part)
        if not servers:
            self.cells[_drawn_in(SiteZone(first.site, first.zone), stack)] = []
        self.holding = set() if servers else set(self.cells)
        for location, own in self.cells.items():
            if any(picture.parts[part].role != "controller" for part in own):
                self.holding.add(location)
        self._name = shortened(stack.brokers.name if stack else mask(first.id))
        noun = "cluster" if servers else _SERVER_NOUNS.get(first.product, "broker")
        noun = f"{first.product} {noun}".lstrip()
        self._note = counted(len(members), noun) if stack else noun
        if stack and stack.own_sites:
            self._note += f" in {counted(stack.own_sites, 'site')}"
        if self.is_routed:
            self._note += ", joined by routes"
        if external := sum(picture.brokers[member].external for member in members):
            self._note += ", external" if external == len(members) else f", {external:,} external"
        self._roles = [*roles_of(picture, members, _MAX_TOPIC_NAMES), *self._quorum(servers)]
        self._stores = self._store_boxes([part for part in parts if picture.parts[part].shape != "member"])
        self._prefix = _common_prefix(mask(first.id), [picture.parts[part].id for part in servers])

    def _quorum(self, servers: Sequence[int]) -> Iterator[tuple[str, list[str]]]:
        """Yield the line about the controllers of a cluster, unless all its servers have the same role."""
        roles = Counter(self._picture.parts[part].role for part in servers)
        voters = roles["controller"] + roles["combined"]
        if len(roles) > 1 and voters and not self.members[1:]:
            yield "controller", ["quorum needs", f"{majority(voters):,} of {counted(voters, 'controller')}"]

    def _store_boxes(self, stores: Sequence[int]) -> list[tuple[list[int], str]]:
        """Return the parts and the text of each box of topics, queues or streams. Those of one pattern share a box."""
        names = self._picture.store_names
        alike: dict[tuple[str, str], list[int]] = defaultdict(list)
        for number in stores:
            alike[names[number].pattern, self._picture.parts[number].note].append(number)
        boxes = []
        for (pattern, note), parts in alike.items():
            own = dict.fromkeys(names[part] for part in parts)
            is_partial = len(own) > 1 and any(name.pattern == pattern and name not in own for name in names.values())
            # A few mirrors keep their names, because the file has no variable for their sources.
            is_partial |= len(own) > 1 and pattern.startswith(f"{{{SOURCE}}}")
            texts = spelt([*own], is_partial=is_partial)
            for text in texts:
                members = [part for part in parts if names[part].text == text] if texts[1:] else parts
                boxes.append((members, f"{self._store_title(members, text)} {note}{self._share(members)}"))
        if len(boxes) <= _MAX_STORES:
            return boxes
        named, others = boxes[: _MAX_STORES - 1], boxes[_MAX_STORES - 1 :]
        return [*named, ([part for parts, _ in others for part in parts], f"{len(others):,} more")]

    def _store_title(self, parts: Sequence[int], text: str) -> str:
        """Return the text of a bar. That of a single stream has its name before its subjects."""
        first, title = self._picture.parts[parts[0]], shortened(mask(text))
        return f"{shortened(first.id)}: {title}" if first.noun == "stream" and not parts[1:] else title

    def _share(self, parts: Sequence[int]) -> str:
        """Say how many brokers of a stack have some parts, unless all do."""
        holders = len({self._picture.parts[part].broker for part in parts})
        return "" if holders == len(self.members) else f", in {holders:,} of {len(self.members):,}"

    def _server_boxes(self, location: SiteZone) -> list[tuple[list[int], str]]:
        """Return the parts and the text of each box of servers in one location."""
        servers, parts = self.cells[location], self._picture.parts
        by_role: dict[str, list[int]] = defaultdict(list)
        for number in servers:
            by_role[parts[number].role].append(number)
        if len(servers) > _MAX_SERVERS or self.members[1:]:
            return [(alike, counted(len(alike), parts[alike[0]].noun)) for alike in by_role.values()]
        boxes = []
        for number in servers:
            part = parts[number]
            name = shortened(part.id.removeprefix(self._prefix))
            boxes.append(([number], f"{part.noun} {name}" if part.role == "controller" else name))
        return boxes

    def _cell_grid(self, location: SiteZone) -> tuple[int, float]:
        """Return the number of servers that stand side by side in a location, and the width of each."""
        boxes = self._server_boxes(location)
        width = max((_part_width(text) for cell in self.cells for _, text in self._server_boxes(cell)), default=0)
        if not location.zone and len(self.cells) == 1:
            return len(boxes), width
        return min(len(boxes), 2 if width < 3 * _SMALL_ICON else 1), width

    def cell_width(self, location: SiteZone) -> float:
        """Return the width that the servers in a location need."""
        columns, width = self._cell_grid(location)
        return columns * (width + _GAP) - _GAP + 2 * _PADDING

    @property
    def least_width(self) -> float:
        """Return the width that the text needs."""
        widths = [_LARGE_ICON + width_of(self._name, "title") + _GAP + _TAG_ROOM]
        widths.append(_LARGE_ICON + width_of(self._note, "note"))
        for _, phrases in self._roles:
            widths.append(min(_COMFORTABLE, _SMALL_ICON + width_of(" ".join(phrases))))
            widths += (_SMALL_ICON + width_of(phrase) for phrase in phrases)
        return math.ceil(max(widths)) + 2 * _PADDING

    @property
    def store_width(self) -> float:
        """Return the width that the text of its topics, queues or streams needs."""
        return max((_part_width(text) for _, text in self._stores), default=0) + 2 * _PADDING

    def height(self, width: float) -> float:
        """Return the height that the box needs at a width."""
        box, stores = self._text((0, 0, width, 0), [(0, width)])
        bottom = max(_HEADER, *(line.y + _LINE / 2 for line in box.label), *(store.y + _BAR / 2 for store in stores))
        if self.is_cluster:
            bottom += self._server_rows() * (_PART + _GAP) + _GAP / 2
        return math.ceil(bottom + _PADDING)

    def _server_rows(self) -> int:
        return max(math.ceil(len(self._server_boxes(cell)) / self._cell_grid(cell)[0]) for cell in self.cells)

    def placed(
        self, area: Area, centres: Mapping[SiteZone, float], stretches: Sequence[Stretch]
    ) -> tuple[DrawnBox, list[DrawnBox]]:
        """Return the box and its parts.

        `centres` has the middle of each location's column, and `stretches` cover those that it is `holding`.
        """
        box, parts = self._text(area, stretches)
        if not self.is_cluster:
            return box, parts
        top = area[1] + area[3] - _PADDING - self._server_rows() * (_PART + _GAP) + _GAP
        for location in self.cells:
            columns, width = self._cell_grid(location)
            left = centres[location] - (columns * (width + _GAP) - _GAP) / 2
            for position, (members, text) in enumerate(self._server_boxes(location)):
                row, column = divmod(position, columns)
                corner = left + column * (width + _GAP), top + row * (_PART + _GAP)
                role = self._picture.parts[members[0]].role
                parts.append(_part_box(members, text, role, (*corner, width, _PART)))
        return box, parts

    def _text(self, area: Area, stretches: Sequence[Stretch]) -> tuple[DrawnBox, list[DrawnBox]]:
        """Return the box with its name and roles, and the boxes of its topics or streams."""
        left, top, width, _ = area
        start, right = left + _PADDING, left + width - _PADDING
        lines = [starting_at(self._name, start + _LARGE_ICON, top + 16, "title")]
        lines.append(starting_at(self._note, start + _LARGE_ICON, top + 32, "note"))
        icons = [Icon("cluster" if self.is_cluster or self.is_routed else "broker", round(start + 13, 1), top + 23)]
        y = top + _HEADER + _LINE / 2 + 2
        for role, phrases in self._roles:
            icons.append(Icon(role, round(start + 7, 1), y))
            for text in wrapped(phrases, right - start - _SMALL_ICON):
                lines.append(starting_at(text, start + _SMALL_ICON, y)._replace(is_role=True))
                y += _LINE
        stores = self._store_bars(y - _LINE / 2 + _GAP, stretches)
        return _box(self.members, area)._replace(label=lines, icons=icons), stores

    def _store_bars(self, top: float, stretches: Sequence[Stretch]) -> list[DrawnBox]:
        """Return a bar for each topic or stream. It covers only the columns that can hold a replica."""
        inner = [(left + _PADDING, right - _PADDING) for left, right in stretches]
        left, right = inner[0][0], inner[-1][1]
        bars = []
        for row, (members, text) in enumerate(self._stores):
            bar = _part_box(members, text, "store", (left, top + row * (_BAR + _BAR_GAP), right - left, _BAR))
            if inner[1:]:
                icons = [Icon("store", round(start + 12, 1), bar.y) for start, _ in inner]
                bar = bar._replace(outline=_divided_bar(inner, bar.y), icons=icons)
            bars.append(bar)
        return bars


def _divided_bar(stretches: Sequence[Stretch], middle: float) -> str:
    """Return SVG path data for a rectangle on each stretch, and for a line from each to the next."""
    top, bottom = middle - _BAR / 2, middle + _BAR / 2
    bars = (f"M{left:g} {top:g}H{right:g}V{bottom:g}H{left:g}Z" for left, right in stretches)
    lines = (f"M{end:g} {middle:g}H{start:g}" for (_, end), (start, _) in pairwise(stretches))
    return "".join((*bars, *lines))


def _drawn_in(location: SiteZone, stack: Stack | None) -> SiteZone:
    """Return a location without the site and the zone that get no frame around a stack."""
    if stack is None:
        return location
    has_site = any(location.site == shared.site for shared in stack.locations)
    has_zone = any(location.zone == shared.zone for shared in stack.locations)
    return SiteZone(location.site if has_site else "", location.zone if has_zone else "")


def _common_prefix(cluster: str, servers: Sequence[str]) -> str:
    """Return the name of a cluster and a separator, if that only lengthens the names of all its servers."""
    if max(map(len, servers), default=0) <= _SHORT_NAME:
        return ""
    prefixes = {match and match[0] for match in map(re.compile(rf"{re.escape(cluster)}[-_.](?=.)").match, servers)}
    return (prefixes.pop() or "") if len(prefixes) == 1 else ""


def _part_width(text: str) -> float:
    return math.ceil(_SMALL_ICON + width_of(text, "note") + 10)


def _box(members: list[int], area: Area) -> DrawnBox:
    left, top, width, height = area
    return DrawnBox(members, round(left + width / 2, 1), round(top + height / 2, 1), round(width, 1), height, [])


def _part_box(members: list[int], text: str, icon: str, area: Area) -> DrawnBox:
    box, left = _box(members, area), area[0]
    label = [starting_at(text, left + _SMALL_ICON + 5, box.y, "note")]
    return box._replace(label=label, icons=[Icon(icon, round(left + 12, 1), box.y)])
