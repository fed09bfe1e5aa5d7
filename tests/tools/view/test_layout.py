"""Test that broker positions are separate, inside the frame and reproducible."""

from __future__ import annotations

import itertools
import math
import random
import re

import pytest

from momlint.tools.view.layout import Edge, lay_out

RING = [(i, (i + 1) % 12) for i in range(12)]
STAR = [(0, i) for i in range(1, 30)]
GRID = [(i, i + 1) for i in range(64) if i % 8 < 7] + [(i, i + 8) for i in range(56)]
PARTS = [(0, 1), (1, 2), (3, 4), (6, 7), (7, 8), (8, 6)]


@pytest.mark.parametrize(
    ("brokers", "links"),
    [
        (1, []),
        (2, [(0, 1)]),
        (5, []),
        (12, RING),
        (30, STAR),
        (64, GRID),
        (9, PARTS),
        pytest.param(420, GRID, marks=pytest.mark.slow),
        pytest.param(1_100, GRID, marks=pytest.mark.slow),
        (3, [(0, 1), (0, 1), (1, 2), (2, 2)]),
    ],
)
def test_brokers_are_separate_and_inside_the_frame(brokers: int, links: list[tuple[int, int]]) -> None:
    layout = lay_out(((160, 28),) * brokers, tuple(Edge(*link, (60, 20)) for link in links))
    assert len(layout.centres) == brokers
    assert all(80 <= x <= layout.width - 80 and 14 <= y <= layout.height - 14 for x, y in layout.centres)
    assert all(abs(x - u) > 160 or abs(y - v) > 28 for (x, y), (u, v) in itertools.combinations(layout.centres, 2))


@pytest.mark.slow
def test_the_layout_is_reproducible() -> None:
    rng = random.Random(5)
    graph = ((30, 28),) * 80, tuple(Edge(i, rng.randrange(i)) for i in range(1, 80))
    first = lay_out(*graph)
    lay_out.cache_clear()
    assert lay_out(*graph) == first


def test_parallel_links_are_separate_and_run_from_tail_to_head() -> None:
    edges = (Edge(0, 1), Edge(1, 0), Edge(0, 1))
    layout = lay_out(((30, 28),) * 2, edges)
    middles = []
    for edge, path in zip(edges, layout.paths, strict=True):
        points = [(float(x), float(y)) for x, y in re.findall(r"([\d.]+) ([\d.]+)", path)]
        assert math.dist(points[0], layout.centres[edge.tail]) < 22
        assert math.dist(points[-1], layout.centres[edge.head]) < 22
        middles.append(points[len(points) // 2])
    assert all(math.dist(*pair) > 14 for pair in itertools.combinations(middles, 2))
