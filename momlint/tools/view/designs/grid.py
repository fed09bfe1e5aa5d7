"""Lays out a diagram as a reference architecture: places its boxes, and the frames of its sites and zones.

A *column* is a zone, or the part of a site outside its zones. A *block* holds the columns of one site, or the zones
that clusters without a site join. Blocks stand side by side on a *shelf*, and those that a cluster crosses share one.
Brokers without a site or zone have shelves of their own: publishers above the blocks, and the others below.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import groupby
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.components import DisjointSets
from momlint.tools.view.designs.bands import Band
from momlint.tools.view.designs.contents import ELSEWHERE
from momlint.tools.view.designs.lettering import starting_at, width_of
from momlint.tools.view.designs.wiring import Wiring
from momlint.tools.view.diagram import Focus, Picture, ServerRole, SiteZone
from momlint.tools.view.layout import MARGIN, WIDTH
from momlint.tools.view.overview import Overview
from momlint.tools.view.roles import brokers_with_roles
from momlint.tools.view.sheets import DrawnZone, Icon, LegendEntry, shortened

if TYPE_CHECKING:
    from momlint.tools.view.connectors import Area
    from momlint.tools.view.designs.bands import Stretch


_SERVER_MEANINGS: Final[dict[ServerRole, str]] = {
    "server": "{noun} of a cluster",
    "controller": "{noun}, holds no messages",
    "combined": "{noun} that is also a controller",
}

#: The space between two rows of boxes, in which the links run.
_ROW_GAP = 92.0
#: The least and the most space between two blocks.
_BLOCK_GAPS = 40.0, 128.0
#: The space around a box in its column, between two columns, and around the columns of a site.
_INSET, _COLUMN_GAP, _SITE_PADDING = 7.0, 6.0, 9.0
_SITE_HEADER, _ZONE_HEADER, _FOOTER = 32.0, 38.0, 16.0
#: A link passes beside the caption of a zone.
_BESIDE_CAPTION = 28.0
#: Links that skip a block run below the last shelf, in lanes of this height.
_LANE, _MAX_LANES = 14.0, 4
#: A narrow diagram needs room for the links and labels beside its boxes.
_LEAST_WIDTH = 720.0
#: A site without zones starts another column after this many brokers.
_MAX_ROWS = 3
#: A shelf takes no further block beyond this width, unless the diagram would be much higher than wide.
_SHELF_WIDTH = 1_400.0


def draw_design(picture: Picture, foci: Sequence[Focus]) -> None:
    """Set the boxes, frames, lines and legend of a diagram, and the missing links of the `foci`."""
    overview = Overview(picture, (), Focus(), [stack.brokers for stack in picture.stacks])
    parts_at: dict[int, list[int]] = defaultdict(list)
    for number, part in enumerate(picture.parts):
        parts_at[part.broker].append(number)
    stacks = {stack.brokers.members[0]: stack for stack in picture.stacks}
    bands = []
    for members, _ in overview.boxes:
        parts = [part for member in members for part in parts_at[member]]
        bands.append(Band(picture, members, parts, stacks.get(members[0])))

    grid = Placement(bands, _tiers(picture, bands)).place()
    picture.width, picture.height, picture.sites = grid.width, grid.height, grid.frames
    for number, band in enumerate(bands):
        drawn, part_boxes = band.placed(grid.areas[number], grid.centres[number], grid.stretches[number])
        picture.boxes.append(drawn)
        picture.part_boxes += part_boxes
    wiring = Wiring(picture, overview)
    picture.legend = [*_part_entries(picture), *wiring.draw()]
    wiring.add_missing_links(focus.missing_link for focus in foci if focus.missing_link)


def _tiers(picture: Picture, bands: Sequence[Band]) -> list[int]:
    """Return 0 for a stack or a box that only publishes, 2 for one that only subscribes, and 1 for the others.

    Servers that routes join have 1. Without locations, a box that does both has 2 if others only forward.
    A failover target without clients of its own has the tier of the broker that it backs up.
    """
    with_role = brokers_with_roles(picture)
    with_clients = with_role["publishers"] | with_role["subscribers"]
    for broker, targets in picture.failover.items():
        for brokers in with_role.values():
            if broker in brokers:
                brokers.update(set(targets) - with_clients)
    served = with_role["publishers"] | with_role["subscribers"]
    is_placed = any(any(location) for band in bands for location in band.cells)
    has_middle = not is_placed and any(served.isdisjoint(band.members) for band in bands)
    tiers = []
    for band in bands:
        publishes = not with_role["publishers"].isdisjoint(band.members)
        subscribes = not with_role["subscribers"].isdisjoint(band.members)
        if band.is_routed:
            tiers.append(1)
        elif publishes and band.members[1:]:
            tiers.append(0)
        elif subscribes and has_middle:
            tiers.append(2)
        else:
            tiers.append(1 + subscribes - publishes)
    return tiers


def _part_entries(picture: Picture) -> Iterator[LegendEntry]:
    """Explain the icons of the servers, and of the topics, queues or streams."""
    servers = {part.role: part.noun for part in picture.parts if part.shape == "member"}
    stores = dict.fromkeys(part.noun for part in picture.parts if part.shape != "member")
    for role, noun in servers.items():
        yield LegendEntry(role, _SERVER_MEANINGS[role].format(noun=noun), "", is_icon=True)
    if stores:
        yield LegendEntry("store", f"{', '.join(stores)} × replicas", "", is_icon=True)
    if any(part.note.endswith(ELSEWHERE) for part in picture.parts):
        meaning = f"{ELSEWHERE}: without a placement, the stream may also lie in another cluster of its publishers"
        yield LegendEntry("store", meaning, "", is_icon=True)


class _Column(NamedTuple):
    """A location. `number` tells apart the columns of one site, and those of boxes without a location."""

    location: SiteZone
    number: int = 0


@dataclass
class Grid:
    """The area of each box, the middle of each of its locations, the stretches of its topics, and the frames."""

    areas: dict[int, Area] = field(default_factory=dict)
    centres: dict[int, dict[SiteZone, float]] = field(default_factory=dict)
    stretches: dict[int, list[Stretch]] = field(default_factory=dict)
    frames: list[DrawnZone] = field(default_factory=list)
    width: float = 0
    height: float = 0


class Placement:
    """Places some boxes. `tiers` has the rank of each from the top: publishers have 0, and subscribers 2."""

    def __init__(self, bands: Sequence[Band], tiers: Sequence[int]) -> None:
        self._bands, self._tiers = bands, tiers
        self._columns = self._columns_of_boxes()
        self._blocks = self._blocks_of_columns()
        self._block_of = {column: number for number, block in enumerate(self._blocks) for column in block}
        self._widths = self._column_widths()
        self._grid = Grid()

    def _columns_of_boxes(self) -> list[list[_Column]]:
        columns = []
        outside_zones: Counter[SiteZone] = Counter()
        for box, band in enumerate(self._bands):
            own = []
            for location in band.cells:
                number = 0 if any(location) else box
                if location.site and not location.zone and len(band.cells) == 1:
                    number = outside_zones[location] // _MAX_ROWS
                    outside_zones[location] += 1
                own.append(_Column(location, number))
            columns.append(own)
        return columns

    def _blocks_of_columns(self) -> list[list[_Column]]:
        """Return the columns of each block, in the order of the file."""
        joined: DisjointSets[_Column] = DisjointSets()
        first_in_site: dict[str, _Column] = {}
        for columns in self._columns:
            without_site = [column for column in columns if not column.location.site]
            for column in columns:
                site = column.location.site
                joined.join(first_in_site.setdefault(site, column) if site else without_site[0], column)
        blocks: dict[_Column, dict[_Column, None]] = defaultdict(dict)
        for columns in self._columns:
            for column in columns:
                blocks[joined.root(column)][column] = None
        return [sorted(block, key=lambda column: not column.location.zone) for block in blocks.values()]

    def _span(self, box: int) -> list[_Column]:
        """Return the columns that a box covers in its own blocks. A stretched cluster covers whole blocks."""
        columns = self._columns[box]
        blocks = sorted({self._block_of[column] for column in columns})
        if blocks[1:]:
            return [column for block in blocks for column in self._blocks[block]]
        positions = [*map(self._blocks[blocks[0]].index, columns)]
        return self._blocks[blocks[0]][min(positions) : max(positions) + 1]

    def _holding_runs(self, box: int) -> list[list[_Column]]:
        """Return the neighbouring columns in which the topics of a box can lie. Without any, return all it covers."""
        own = {column for column in self._columns[box] if column.location in self._bands[box].holding}
        span = self._span(box)
        return [[*run] for is_holding, run in groupby(span, own.__contains__) if is_holding] or [span]

    def _column_widths(self) -> dict[_Column, float]:
        widths = {}
        for block in self._blocks:
            site = width_of(_site_caption(block[0].location), "title") + 2 * _SITE_HEADER
            for column in block:
                zone = width_of(shortened(column.location.zone), "note") + _BESIDE_CAPTION
                widths[column] = max(zone, site / len(block))
        for band, columns in zip(self._bands, self._columns, strict=True):
            for column in columns:
                widths[column] = max(widths[column], band.cell_width(column.location) + 2 * _INSET)
        for box, band in enumerate(self._bands):
            for span, needed in ((self._holding_runs(box)[0], band.store_width), (self._span(box), band.least_width)):
                missing = needed + 2 * _INSET - sum(map(widths.__getitem__, span)) - _COLUMN_GAP * len(span[1:])
                for column in span:
                    widths[column] += max(0, missing) / len(span)
        return {column: math.ceil(width) for column, width in widths.items()}

    def _block_width(self, block: int) -> float:
        columns = self._blocks[block]
        padding = 2 * _SITE_PADDING if columns[0].location.site else 0
        return sum(map(self._widths.__getitem__, columns)) + _COLUMN_GAP * len(columns[1:]) + padding

    def _shelves(self) -> Iterator[list[int]]:
        """Yield the blocks of each shelf, from the top."""
        crossed: DisjointSets[int] = DisjointSets()
        for columns in self._columns:
            for column in columns:
                crossed.join(self._block_of[columns[0]], self._block_of[column])
        has_locations = any(any(column.location) for column in self._block_of)
        by_level: dict[int, dict[int, list[int]]] = defaultdict(lambda: defaultdict(list))
        for number, block in enumerate(self._blocks):
            level = 1
            if not any(block[0].location) and len(self._columns[block[0].number]) == len(block) == 1:
                tier = self._tiers[block[0].number]
                level = 2 if has_locations and tier else tier
            by_level[level][crossed.root(number)].append(number)
        total = sum(map(self._block_width, range(len(self._blocks))))
        most = max(_SHELF_WIDTH, math.sqrt(total * 3 * _ROW_GAP))
        for level in sorted(by_level):
            shelf: list[int] = []
            for blocks in by_level[level].values():
                if shelf and self._shelf_width([*shelf, *blocks], _BLOCK_GAPS[0]) > most:
                    yield shelf
                    shelf = []
                shelf += blocks
            yield shelf

    def _shelf_width(self, blocks: Sequence[int], gap: float) -> float:
        return sum(map(self._block_width, blocks)) + gap * len(blocks[1:])

    def _block_gap(self, blocks: Sequence[int]) -> float:
        spare = (WIDTH - 4 * MARGIN - self._shelf_width(blocks, 0)) // max(1, len(blocks) - 1)
        has_sites = any(self._blocks[block][0].location.site for block in blocks)
        least = _BLOCK_GAPS[0] if has_sites else _BLOCK_GAPS[0] + 2 * _SITE_PADDING
        return min(max(spare, least), _BLOCK_GAPS[1])

    def place(self) -> Grid:
        """Return all positions."""
        grid, shelves = self._grid, [*self._shelves()]
        widths = [self._shelf_width(shelf, self._block_gap(shelf)) for shelf in shelves]
        grid.width = max(max(widths) + 2 * MARGIN, _LEAST_WIDTH)
        top = MARGIN
        for shelf, width in zip(shelves, widths, strict=True):
            bottom = self._place_shelf(shelf, (grid.width - width) // 2, top)
            lanes = _LANE * min(len(shelf), _MAX_LANES) if len(shelf) > 2 else 0
            top, grid.height = bottom + _ROW_GAP, bottom + lanes + MARGIN
        return grid

    def _place_shelf(self, blocks: Sequence[int], left: float, top: float) -> float:
        """Place the boxes and frames of one shelf, and return its lower edge."""
        lefts: dict[_Column, float] = {}
        for block in blocks:
            x = left + (_SITE_PADDING if self._blocks[block][0].location.site else 0)
            for column in self._blocks[block]:
                lefts[column] = x
                x += self._widths[column] + _COLUMN_GAP
            left += self._block_width(block) + self._block_gap(blocks)
        has_sites = any(column.location.site for column in lefts)
        has_zones = any(column.location.zone for column in lefts)
        zone_top = top + (_SITE_HEADER if has_sites else 0)
        bottom = self._place_rows(lefts, zone_top + (_ZONE_HEADER if has_zones else _FOOTER * has_sites))
        zone_bottom = bottom + (_FOOTER if has_zones or has_sites else 0)
        bottom = zone_bottom + (_SITE_PADDING if has_sites and has_zones else 0)
        for block in blocks:
            columns = self._blocks[block]
            if columns[0].location.site:
                area = lefts[columns[0]] - _SITE_PADDING, top, self._block_width(block), bottom - top
                self._add_frame(columns, area, is_site=True)
            for column in columns:
                if column.location.zone:
                    area = lefts[column], zone_top, self._widths[column], zone_bottom - zone_top
                    self._add_frame([column], area, is_site=False)
        return bottom

    def _place_rows(self, lefts: dict[_Column, float], top: float) -> float:
        """Give each box of a shelf the first row in which its columns are free. Return the lower edge of the last.

        A box that only subscribes stands no higher than any other.
        """
        order = [*lefts]
        boxes = [box for box, columns in enumerate(self._columns) if columns[0] in lefts]
        rows: dict[int, list[tuple[int, float, float]]] = defaultdict(list)
        next_row, last_publishing_row = [0] * len(order), 0
        for box in sorted(boxes, key=lambda box: (self._tiers[box], len(self._span(box)))):
            positions = [*map(order.index, self._span(box))]
            first, last = min(positions), max(positions)
            row = max(next_row[first : last + 1])
            if self._tiers[box] == 2:
                row = max(row, last_publishing_row)
            else:
                last_publishing_row = max(row, last_publishing_row)
            next_row[first : last + 1] = [row + 1] * (last - first + 1)
            left, right = lefts[order[first]] + _INSET, lefts[order[last]] + self._widths[order[last]] - _INSET
            rows[row].append((box, left, right - left))
        for row in sorted(rows):
            height = max(self._bands[box].height(width) for box, _, width in rows[row])
            for box, left, width in rows[row]:
                self._grid.areas[box] = left, top, width, height
                self._grid.centres[box] = {
                    column.location: lefts[column] + self._widths[column] / 2 for column in self._columns[box]
                }
                self._grid.stretches[box] = [
                    (lefts[run[0]] + _INSET, lefts[run[-1]] + self._widths[run[-1]] - _INSET)
                    for run in self._holding_runs(box)
                ]
            top += height + _ROW_GAP
        return top - _ROW_GAP

    def _add_frame(self, columns: Sequence[_Column], area: Area, *, is_site: bool) -> None:
        brokers: list[int] = []
        servers: list[int] = []
        for band, own in zip(self._bands, self._columns, strict=True):
            for column in own:
                if column in columns:
                    servers += band.cells[column.location]
                    brokers += () if band.is_cluster else band.members
        left, top, _, _ = area
        location = columns[0].location
        if is_site:
            label = starting_at(_site_caption(location), left + 32, top + 16, "title")
            frame = DrawnZone(brokers, area, [label], is_fixed=True, kind="site", name=f"site {location.site}")
            frame = frame._replace(icons=[Icon("site", left + 17, top + 16)])
        else:
            label = starting_at(shortened(location.zone), left + 8, top + 13, "note")
            frame = DrawnZone(brokers, area, [label], is_fixed=True, kind="column", name=location.zone)
        self._grid.frames.append(frame._replace(servers=servers))


def _site_caption(location: SiteZone) -> str:
    return shortened(f"site {location.site}") if location.site else ""
