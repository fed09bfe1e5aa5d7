"""Fit a mesh onto one screen, if its layered layout is too large to read.

The boxes take the cells of a grid whose rows are staggered, and Graphviz routes the links around them. A link keeps its
label only if there is room for it. All lengths are in pixels.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from functools import lru_cache
from itertools import combinations

from momlint.tools.view.curves import Point, area_around, enters, overlap, points_of
from momlint.tools.view.layout import (
    CASE_HEIGHT,
    INCH,
    WIDTH,
    DiagramLayout,
    Edge,
    rough_positions,
    run_graphviz,
    straight,
)

_WIDTH, _HEIGHT, _MARGIN = WIDTH, CASE_HEIGHT, 16
_MIN_GAP = 10
#: Routing more links around the boxes takes too long.
_MAX_LINKS = 200


@lru_cache(maxsize=8)
def lay_out_compactly(sizes: tuple[Point, ...], edges: tuple[Edge, ...]) -> DiagramLayout | None:
    """Lay out boxes and links on one screen, or return None if they are too many."""
    rows = _grid(sizes)
    if not rows or len(edges) > _MAX_LINKS:
        return None
    centres = _assigned(rows, len(sizes), edges)
    statements = ['graph [splines=true notranslate=true esep="+3" nodesep=0.08]', "edge [dir=none]"]
    for box, ((x, y), (width, height)) in enumerate(zip(centres, sizes, strict=True)):
        statements.append(f'{box} [pos="{x},{y}" width={width / INCH:.4f} height={height / INCH:.4f}]')
    statements += (f"{edge.tail} -> {edge.head} [key={number}]" for number, edge in enumerate(edges))
    graph = run_graphviz("nop", statements)

    paths = []
    for number, edge in enumerate(edges):
        spline = (graph.get_edge(edge.tail, edge.head, str(number)).attr["pos"] or "").split()
        points = [complex(*map(float, text.split(","))) for text in spline]
        texts = [f"{point.real:.1f} {point.imag:.1f}" for point in points]
        paths.append(f"M{texts[0]}C{' '.join(texts[1:])}" if points else straight(centres, sizes, edge))
    labels = _label_centres([*zip(centres, sizes, strict=True)], edges, paths)
    lacks_labels = any(edge.label and centre is None for edge, centre in zip(edges, labels, strict=True))
    return DiagramLayout(centres, paths, labels, _WIDTH, _HEIGHT, lacks_labels=lacks_labels)


def _grid(sizes: Sequence[Point]) -> list[list[Point]]:
    """Return the centres of the cells by row, for the grid with the widest gaps. Return none if the boxes touch."""
    width, height = (max(size[axis] for size in sizes) for axis in (0, 1))

    def steps(columns: int) -> Point:
        rows = math.ceil(len(sizes) / columns)
        return (_WIDTH - 2 * _MARGIN - width) / (columns - 0.7), (_HEIGHT - 2 * _MARGIN - height) / max(1, rows - 1)

    def gap(columns: int) -> float:
        across, down = steps(columns)
        return min(across - width, down - height)

    columns = max(range(1, len(sizes) + 1), key=gap)
    if gap(columns) < _MIN_GAP:
        return []
    across, down = steps(columns)
    rows = []
    for row in range(math.ceil(len(sizes) / columns)):
        left, y = _MARGIN + width / 2 + row % 2 * 0.3 * across, _MARGIN + height / 2 + row * down
        rows.append([(round(left + column * across, 1), round(y, 1)) for column in range(columns)])
    return rows


def _assigned(rows: Sequence[Sequence[Point]], count: int, edges: Sequence[Edge]) -> list[Point]:
    """Give each box a cell in the order of a rough layout, and then swap cells while that shortens the links."""
    rough = rough_positions(count, edges)
    downwards = sorted(range(count), key=lambda box: rough[box][1])
    # The entries after `count` are the empty cells.
    cells = [cell for row in rows for cell in row]
    for number, row in enumerate(rows):
        boxes = sorted(downwards[number * len(row) : (number + 1) * len(row)], key=rough.__getitem__)
        for box, cell in zip(boxes, row, strict=False):
            cells[box] = cell
    neighbours: list[list[int]] = [[] for _ in cells]
    for edge in edges:
        neighbours[edge.tail].append(edge.head)
        neighbours[edge.head].append(edge.tail)

    def cost(*boxes: int) -> int:
        return sum(round(math.dist(cells[box], cells[other]) ** 2) for box in boxes for other in neighbours[box])

    has_improved = True
    while has_improved:
        has_improved = False
        for first, second in combinations(range(len(cells)), 2):
            before = cost(first, second)
            cells[first], cells[second] = cells[second], cells[first]
            if cost(first, second) < before:
                has_improved = True
            else:
                cells[first], cells[second] = cells[second], cells[first]
    return cells[:count]


def _label_centres(
    boxes: Sequence[tuple[Point, Point]], edges: Sequence[Edge], paths: Sequence[str]
) -> list[Point | None]:
    """Place each label near the middle of its link, where it covers no box, label or other link."""
    taken = [area_around(*box) for box in boxes]
    centres: list[Point | None] = [None] * len(edges)
    for number, (edge, path) in enumerate(zip(edges, paths, strict=True)):
        if edge.label is None:
            continue
        width, height = edge.label
        curve, others = points_of(path), [*paths[:number], *paths[number + 1 :]]
        for _, (x, y) in sorted((abs(2 * index - len(curve)), point) for index, point in enumerate(curve)):
            area = area_around((x, y), (width + 4, height + 4))
            is_inside = width <= 2 * min(x, _WIDTH - x) and height <= 2 * min(y, _HEIGHT - y)
            is_free = is_inside and not any(overlap(area, other) for other in taken)
            if is_free and not any(enters(other, area) for other in others):
                centres[number] = x, y
                taken.append(area)
                break
    return centres
