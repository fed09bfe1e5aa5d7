"""Lay out the case of a finding on top of the opening picture, so that the reader keeps their bearings.

Each box of a case is a *piece* of a box of the opening picture, its *origin*. A box that stays whole, and the rest of a
stack, keep the position of their origin. The brokers that leave a stack take the nearest free places, preferably in
the stack's own layer. A link whose ends stay keeps its path. All lengths are in pixels.

``templates/web/view.anchoring.js`` applies the same rules to the cases that have no layout in the page.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Sequence
from itertools import product
from typing import NamedTuple

from momlint.tools.view.connecting import Board, Wire, straight_between
from momlint.tools.view.curves import Area, Point, area_around, around_all, contains, grown, overlap, points_of
from momlint.tools.view.layout import CASE_HEIGHT, MARGIN, MAX_ROUTED, WIDTH, DiagramLayout, Edge
from momlint.tools.view.sheets import Sheet

#: The least space between two boxes, and between two that a link joins.
_GAP, _LINKED_GAP = 16, 46
#: The distances from its origin that are tried for a piece: within the layer, and towards another layer.
_ACROSS, _ALONG = range(-600, 601, 8), range(-240, 241, 40)
#: A step towards another layer is as bad as this many within the layer.
_ALONG_COST = 3
#: A piece goes this much further to stay on the screen.
_OFF_SCREEN = 200
#: The share with which the distance to the first neighbour of a piece counts, which decides the side of its origin.
_PULL = 0.15


class Piece(NamedTuple):
    """A box of a case. `origin` is an index into the boxes of the opening picture."""

    origin: int
    size: Point
    brokers: int


class KeptFrame(NamedTuple):
    """The `area` of a frame in the opening picture, which grows until it has a `margin` around some pieces."""

    area: Area
    pieces: Sequence[int]
    margin: int


def lay_out_anchored(
    opening: Sheet,
    pieces: Sequence[Piece],
    edges: Sequence[Edge],
    frames: Sequence[KeptFrame],
    kept: Sequence[Wire | None],
) -> DiagramLayout:
    """Place the `pieces` and their links. `kept` has the opening picture's wire for each edge whose ends stay.

    Earlier edges get the better paths and the first choice of room for their labels.
    """
    screen = _screen(opening)
    centres = _centres(opening, pieces, edges, frames, screen)
    boxes = [area_around(centre, piece.size) for centre, piece in zip(centres, pieces, strict=True)]
    areas = [around_all([frame.area, *(grown(boxes[box], frame.margin) for box in frame.pieces)]) for frame in frames]
    if len(edges) > MAX_ROUTED:
        wires = [Wire(straight_between(boxes[edge.tail], boxes[edge.head])) for edge in edges]
    else:
        bounds = around_all([screen, *(grown(area, MARGIN) for area in (*boxes, *areas))])
        wires = _wires(Board(boxes, areas, bounds), edges, kept)
    drawn = [*boxes, *areas, *(wire.label for wire in wires if wire.label)]
    for wire in wires:
        drawn += ((*point, 0, 0) for point in points_of(wire.path))
    # The badges of a case reach beyond their boxes.
    left, top, width, height = around_all([(0, 0, opening.width, opening.height), grown(around_all(drawn), MARGIN / 2)])
    labels = [wire.label_centre for wire in wires]
    return DiagramLayout(
        centres, [wire.path for wire in wires], labels, width, height, frames=areas, corner=(left, top)
    )


def _screen(opening: Sheet) -> Area:
    """Return the area around the opening picture that is legible without scrolling."""
    size = max(WIDTH - 2 * MARGIN, opening.width), max(CASE_HEIGHT - 2 * MARGIN, opening.height)
    return area_around((opening.width / 2, opening.height / 2), size)


def _centres(
    opening: Sheet, pieces: Sequence[Piece], edges: Sequence[Edge], frames: Sequence[KeptFrame], screen: Area
) -> list[Point]:
    by_origin: dict[int, list[int]] = defaultdict(list)
    for number, piece in enumerate(pieces):
        by_origin[piece.origin].append(number)
    neighbours: list[list[int]] = [[] for _ in pieces]
    for edge in edges:
        neighbours[edge.tail].append(edge.head)
        neighbours[edge.head].append(edge.tail)
    axis = 0 if opening.is_top_down else 1

    centres: dict[int, Point] = {}
    wishes: dict[int, Point] = {}
    for origin, numbers in by_origin.items():
        home = opening.boxes[origin].x, opening.boxes[origin].y
        largest = max(numbers, key=lambda number: pieces[number].brokers)
        if len(numbers) == 1 or pieces[largest].brokers > 1:
            centres[largest] = home
            wishes |= {number: home for number in numbers if number != largest}
            continue
        # A stack that dissolves becomes a row around its position.
        gap = _LINKED_GAP if set(neighbours[largest]).intersection(numbers) else _GAP
        step = max(pieces[number].size[axis] for number in numbers) + gap + 1
        for position, number in enumerate(numbers):
            wishes[number] = _moved(home, axis, (position - (len(numbers) - 1) / 2) * step, 0)

    for number, wish in wishes.items():
        obstacles = [grown(frame.area, _GAP / 2) for frame in frames if number not in frame.pieces]
        for other, centre in centres.items():
            gap = _LINKED_GAP if other in neighbours[number] else _GAP
            obstacles.append(grown(area_around(centre, pieces[other].size), gap))
        # The first link of a piece is on the path of the case.
        pulling = next((centres[other] for other in neighbours[number] if other in centres), wish)
        centres[number] = _free_place(wish, pieces[number].size, axis, obstacles, pulling, screen)
    return [centres[number] for number in range(len(pieces))]


def _free_place(wish: Point, size: Point, axis: int, obstacles: Sequence[Area], pulling: Point, screen: Area) -> Point:
    """Return the best centre near `wish` at which a box avoids the `obstacles`. A layer extends along `axis`."""
    best, least = None, math.inf
    for across, along in sorted(product(_ACROSS, _ALONG), key=_distance):
        if _distance((across, along)) >= least:
            break
        centre = _moved(wish, axis, across, along)
        area = area_around(centre, size)
        if any(overlap(area, obstacle) for obstacle in obstacles):
            continue
        cost = _distance((across, along)) + _OFF_SCREEN * (not contains(screen, area))
        cost += _PULL * math.dist(centre, pulling)
        if cost < least:
            best, least = centre, cost
    if best is None:
        _, top, _, height = around_all(obstacles)
        return wish[0], top + height + size[1]
    return best


def _distance(offset: Point) -> float:
    return abs(offset[0]) + _ALONG_COST * abs(offset[1])


def _moved(point: Point, axis: int, across: float, along: float) -> Point:
    right, down = (across, along) if axis == 0 else (along, across)
    return round(point[0] + right, 1), round(point[1] + down, 1)


def _wires(board: Board, edges: Sequence[Edge], kept: Sequence[Wire | None]) -> list[Wire]:
    """Keep the wires that no piece obstructs, and draw the others. A kept label gives way to a new link."""
    wires: dict[int, Wire] = {}
    for number, (edge, wire) in enumerate(zip(edges, kept, strict=True)):
        if wire and board.judge(wire, edge.tail, edge.head).is_clear:
            wires[number] = wire
    for wire in wires.values():
        board.add(Wire(wire.path))
    new = [number for number in range(len(edges)) if number not in wires]
    for number, choice in zip(new, board.connect([edges[number].request for number in new]), strict=True):
        wires[number] = choice.wire
    for number, wire in wires.items():
        board.remove(wire if number in new else Wire(wire.path))
        if wire.label and not board.is_free(wire.label):
            wires[number] = Wire(wire.path, board.label_area(wire.path, wire.label[2:]))
        board.add(wires[number])
    return [wires[number] for number in range(len(edges))]
