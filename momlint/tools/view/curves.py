"""Measure the SVG paths of links: where they cross each other, and which areas they enter. Lengths are in pixels.

A *piece* is an unbroken part of a path, as a list of points. The path of a link is interrupted at its label.
"""

from __future__ import annotations

import math
import re
from collections.abc import Iterable, Sequence
from functools import lru_cache
from itertools import combinations, pairwise
from typing import TypeAlias

Point: TypeAlias = tuple[float, float]
#: The left, top, width and height of a rectangle.
Area: TypeAlias = tuple[float, float, float, float]
Piece: TypeAlias = tuple[Point, ...]

#: A curve is measured in straight steps of about this length.
_STEP = 16
_COMMAND = re.compile(r"([MLC])([^MLC]*)")


@lru_cache(maxsize=1_000)
def pieces_of(path: str) -> tuple[Piece, ...]:
    """Return the pieces of a path that has only the commands ``M``, ``L`` and ``C``."""
    pieces: list[list[Point]] = []
    for command, text in _COMMAND.findall(path):
        numbers = [float(number) for number in text.split()]
        points = [*zip(numbers[::2], numbers[1::2], strict=True)]
        if command == "M":
            pieces.append(points)
        elif command == "L":
            pieces[-1] += _along([pieces[-1][-1], *points])
        else:
            for first in range(0, len(points), 3):
                pieces[-1] += _along([pieces[-1][-1], *points[first : first + 3]])
    return tuple(map(tuple, pieces))


def _along(controls: Sequence[Point]) -> list[Point]:
    """Return some points of a Bézier curve, without its start."""
    degree = len(controls) - 1
    steps = max(1, round(sum(math.dist(*side) for side in pairwise(controls)) / _STEP))
    points = []
    for step in range(1, steps + 1):
        done = step / steps
        x = y = 0.0
        for number, control in enumerate(controls):
            weight = math.comb(degree, number) * done**number * (1 - done) ** (degree - number)
            x, y = x + weight * control[0], y + weight * control[1]
        points.append((round(x, 1), round(y, 1)))
    return points


def middle_of(piece: Piece) -> Point:
    """Return the point halfway along a piece."""
    (x, y), (other_x, other_y) = piece[(len(piece) - 1) // 2], piece[len(piece) // 2]
    return round((x + other_x) / 2, 1), round((y + other_y) / 2, 1)


def area_around(centre: Point, size: Point) -> Area:
    """Return the rectangle with a centre, a width and a height."""
    return round(centre[0] - size[0] / 2, 1), round(centre[1] - size[1] / 2, 1), *size


def overlap(area: Area, other: Area) -> bool:
    """Return whether two rectangles share a point."""
    left, top, width, height = area
    other_left, other_top, other_width, other_height = other
    is_level = top <= other_top + other_height and other_top <= top + height
    return is_level and left <= other_left + other_width and other_left <= left + width


def enters(piece: Piece, area: Area) -> bool:
    """Return whether a piece may enter an area. One that passes within a few pixels of a corner counts too."""
    return overlap(_bounds(piece), area) and any(overlap(_bounds(step), area) for step in pairwise(piece))


def crossings(paths: Iterable[str]) -> int:
    """Count the pairs of pieces that cross. The links of a fork share a piece, which counts once."""
    pieces = {piece: _bounds(piece) for path in paths for piece in pieces_of(path)}
    count = 0
    for piece, other in combinations(pieces, 2):
        if not overlap(pieces[piece], pieces[other]):
            continue
        steps = [step for step in pairwise(piece) if overlap(_bounds(step), pieces[other])]
        other_steps = [step for step in pairwise(other) if overlap(_bounds(step), pieces[piece])]
        count += any(_divides(step, rival) and _divides(rival, step) for step in steps for rival in other_steps)
    return count


def total_length(paths: Iterable[str]) -> float:
    """Return the length of some paths. A shared piece counts once."""
    pieces = dict.fromkeys(piece for path in paths for piece in pieces_of(path))
    return sum(math.dist(*step) for piece in pieces for step in pairwise(piece))


def _bounds(points: Sequence[Point]) -> Area:
    across, down = zip(*points, strict=True)
    return min(across), min(down), max(across) - min(across), max(down) - min(down)


def _divides(step: Sequence[Point], other: Sequence[Point]) -> bool:
    """Return whether the ends of `other` lie on different sides of the line through `step`."""
    (x, y), (end_x, end_y) = step
    first, second = ((end_x - x) * (point[1] - y) - (end_y - y) * (point[0] - x) for point in other)
    return first * second < 0
