"""Position boxes, links and link labels with Graphviz.

Graphviz receives only numbers: indices and sizes. It never parses a user's text, and installed fonts do not affect the
result. All lengths are in pixels.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable, Sequence
from functools import lru_cache
from itertools import pairwise
from typing import Any, NamedTuple, TypeAlias

from momlint.base.search import reachable

Point: TypeAlias = tuple[float, float]

#: Above this many links or boxes, routing with `dot` is too slow for dense topologies.
MAX_ROUTED = 400
#: Above this many boxes, the distance matrix of `neato` is too slow.
_MAX_STRESS = 1_000
_MARGIN, _GAP, INCH = 24.0, 30.0, 72.0
#: The space between a frame and its boxes.
FRAME_MARGIN = 14


class Edge(NamedTuple):
    """A link between two boxes, with the width and height of its label.

    If it `is_directed`, the tail is at least `layers` layers before the head, or after it if it `is_reversed`.
    """

    tail: int
    head: int
    label: Point | None = None
    is_directed: bool = False
    is_reversed: bool = False
    layers: int = 1


class DiagramLayout(NamedTuple):
    """The centre of each box, the SVG path of each link from tail to head, and the centre of each label.

    Without `routed`, links are straight and have no labels. `frames` holds the left, top, width and height of the area
    around each group of boxes.
    """

    centres: list[Point]
    paths: list[str]
    labels: list[Point | None]
    width: float
    height: float
    routed: bool = True
    frames: Sequence[tuple[float, float, float, float]] = ()
    lacks_labels: bool = False

    @property
    def is_readable(self) -> bool:
        """Return whether the labels stay 11 pixels high in a browser window of 1,400 by 900."""
        return self.routed and self.width <= 990 and self.height <= 680


@lru_cache(maxsize=32)
def lay_out(
    sizes: tuple[Point, ...],
    edges: tuple[Edge, ...],
    frames: tuple[tuple[int, ...], ...] = (),
    frame_margin: int = FRAME_MARGIN,
) -> DiagramLayout:
    """Lay out boxes of the given sizes and their links. Raise `ImportError` without Graphviz.

    Each of the `frames` lists boxes that stay together.
    """
    if max(len(sizes), len(edges)) > MAX_ROUTED:
        return _on_grid(sizes, edges)
    order = _breadth_first(len(sizes), edges)
    across = _layered(sizes, edges, frames, order, "LR", frame_margin)
    # A flow through topics and queues reads best from left to right, so it may shrink a little.
    if _shrinkage(across) <= (1.3 if frames else 1) or len(edges) > MAX_ROUTED / 2:
        return across
    return min(across, _layered(sizes, edges, frames, order, "TB", frame_margin), key=_shrinkage)


def on_circle(sizes: Sequence[Point], edges: Sequence[Edge]) -> DiagramLayout:
    """Place the boxes on a circle, for systems that cannot load Graphviz."""
    step, order = max(math.hypot(*size) for size in sizes) + _GAP, _breadth_first(len(sizes), edges)
    radius = step / 2 / math.sin(math.pi / max(2, len(sizes)))
    middle = round(radius + step / 2, 1)
    angles = (math.tau * order[box] / len(sizes) for box in range(len(sizes)))
    centres = [
        (round(middle - radius * math.cos(angle), 1), round(middle - radius * math.sin(angle), 1)) for angle in angles
    ]
    paths = [straight(centres, sizes, edge) for edge in edges]
    return DiagramLayout(centres, paths, [None] * len(edges), 2 * middle, 2 * middle, routed=False)


def _shrinkage(layout: DiagramLayout) -> float:
    """Return the factor by which a layout must shrink to fit a typical frame."""
    return max(layout.width / 1000, layout.height / 720)


def _breadth_first(count: int, edges: Sequence[Edge]) -> dict[int, int]:
    """Number the boxes in breadth-first order, so that links span few layers whatever their direction."""
    neighbours: list[list[int]] = [[] for _ in range(count)]
    for tail, head, *_ in edges:
        neighbours[tail].append(head)
        neighbours[head].append(tail)
    order: dict[int, int] = {}
    for root in range(count):
        if root in order:
            continue
        for box in reachable([root], neighbours.__getitem__):
            order[box] = len(order)
    return order


def run_graphviz(program: str, statements: Iterable[str]) -> Any:
    """Run a Graphviz layout in this process and return the graph."""
    import pygraphviz

    graph = pygraphviz.AGraph(string='digraph {node [shape=box fixedsize=true label=""];' + ";".join(statements) + "}")
    graph.layout(program)
    return graph


def _layered(
    sizes: Sequence[Point],
    edges: Sequence[Edge],
    frames: Sequence[Sequence[int]],
    order: dict[int, int],
    direction: str,
    frame_margin: int,
) -> DiagramLayout:
    """Arrange the boxes in layers with `dot`, which routes links around boxes.

    A label is a box in the middle of its link, because a label beside a link can appear to belong to the next link.
    """

    def node(name: int, size: Point) -> str:
        return f"{name} [width={size[0] / INCH:.4f} height={size[1] / INCH:.4f}]"

    # `dot` shifts parallel links sideways without avoiding boxes, so each gets its own waypoint.
    parallel = Counter(frozenset((edge.tail, edge.head)) for edge in edges)
    spacing = 0.4 if any(edge.label for edge in edges) else 0.6
    statements = [f"graph [rankdir={direction} nodesep=0.25 ranksep={spacing} nslimit=8]", "edge [dir=none]"]
    statements += [node(box, sizes[box]) for box in order]
    routes = []
    framed = [[*boxes] for boxes in frames]
    for middle, edge in enumerate(edges, len(sizes)):
        route = [edge.tail, edge.head] if edge.is_directed else sorted(edge[:2], key=order.__getitem__)
        if edge.is_reversed:
            route.reverse()
        if edge.label or parallel[frozenset(route)] > 1:
            route.insert(1, middle)
            statements.append(node(middle, edge.label or (2, 2)))
            for boxes in framed:
                if edge.tail in boxes and edge.head in boxes:
                    boxes.append(middle)
        statements.append(" -> ".join(map(str, route)) + f" [minlen={edge.layers}]")
        routes.append(route)
    statements += (
        f"subgraph cluster{number} {{margin={frame_margin};{';'.join(map(str, boxes))}}}"
        for number, boxes in enumerate(framed)
    )
    graph = run_graphviz("dot", statements)

    # Read the positions back. In Graphviz, the y axis points up.
    left, bottom, right, top = map(float, graph.graph_attr["bb"].split(","))

    def point(text: str) -> Point:
        x, y = map(float, text.split(","))
        return round(x - left + _MARGIN, 1), round(top - y + _MARGIN, 1)

    def frame(number: int) -> tuple[float, float, float, float]:
        west, south, east, north = graph.get_subgraph(f"cluster{number}").graph_attr["bb"].split(",")
        (x, y), (other_x, other_y) = point(f"{west},{north}"), point(f"{east},{south}")
        return x, y, round(other_x - x, 1), round(other_y - y, 1)

    centres = [point(graph.get_node(box).attr["pos"]) for box in range(len(sizes))]
    paths, labels = [], []
    for edge, route in zip(edges, routes, strict=True):
        splines = [(graph.get_edge(*hop).attr["pos"] or "").split() for hop in pairwise(route)]
        if route[0] != edge.tail:
            splines = [spline[::-1] for spline in reversed(splines)]
        curves = [[f"{x:g} {y:g}" for x, y in map(point, spline)] for spline in splines]
        if all(curves):
            paths.append("M" + "L".join(f"{start}C{' '.join(rest)}" for start, *rest in curves))
        else:
            # Graphviz warns and omits the position if it cannot route a link.
            paths.append(straight(centres, sizes, edge))
        labels.append(point(graph.get_node(route[1]).attr["pos"]) if edge.label else None)
    width, height = round(right - left + 2 * _MARGIN, 1), round(top - bottom + 2 * _MARGIN, 1)
    return DiagramLayout(centres, paths, labels, width, height, frames=[*map(frame, range(len(frames)))])


def rough_positions(count: int, edges: Sequence[Edge]) -> list[tuple[float, ...]]:
    """Return the centres of `count` boxes in a fast layout that ignores their sizes."""
    import networkx

    boxes = range(count)
    connected = networkx.empty_graph(count)
    connected.add_edges_from(edge[:2] for edge in edges)
    # Graphviz takes minutes to pack many separate components.
    connected.add_edges_from([(0, min(part)) for part in networkx.connected_components(connected) if 0 not in part])
    links = [f"{tail} -> {head}" for tail, head in connected.edges]
    program = "neato" if count <= _MAX_STRESS else "twopi"
    graph = run_graphviz(program, ["graph [maxiter=40 splines=none root=0]", *map(str, boxes), *links])
    return [tuple(map(float, graph.get_node(box).attr["pos"].split(","))) for box in boxes]


def _on_grid(sizes: Sequence[Point], edges: Sequence[Edge]) -> DiagramLayout:
    """Give each box its own grid cell, in the order of `rough_positions`."""
    boxes, rough = range(len(sizes)), rough_positions(len(sizes), edges)
    width, height = (max(size[axis] for size in sizes) + _GAP for axis in (0, 1))
    # The grid is about 1.4 times as wide as it is high. Fill its columns from left to right.
    rows = min(len(sizes), math.ceil(math.sqrt(len(sizes) * width / height / 1.4)))
    columns = math.ceil(len(sizes) / rows)
    across = sorted(boxes, key=rough.__getitem__)
    centres = [(0.0, 0.0)] * len(sizes)
    for column in range(columns):
        for row, box in enumerate(sorted(across[column * rows : (column + 1) * rows], key=lambda box: rough[box][1])):
            centres[box] = round((column + 0.5) * width, 1), round((row + 0.5) * height, 1)
    paths = [straight(centres, sizes, edge) for edge in edges]
    return DiagramLayout(centres, paths, [None] * len(edges), columns * width, rows * height, routed=False)


def straight(centres: Sequence[Point], sizes: Sequence[Point], edge: Edge) -> str:
    """Return a straight path that ends at the border of the head's box."""
    (x, y), (other_x, other_y), (width, height) = centres[edge.tail], centres[edge.head], sizes[edge.head]
    # The fraction of the line between the two centres that lies inside the head's box.
    inside = 1 / max(2 * abs(other_x - x) / width, 2 * abs(other_y - y) / height, 1)
    return f"M{x:g} {y:g}L{other_x - (other_x - x) * inside:.1f} {other_y - (other_y - y) * inside:.1f}"
