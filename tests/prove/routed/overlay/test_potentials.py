"""Test path costs against brute force, and the detection of detours against Dijkstra's algorithm."""

from __future__ import annotations

from fractions import Fraction

import networkx as nx
import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from momlint.model.routed.arrays import Finder
from momlint.model.routed.blocks import LinkData, blocks
from momlint.model.routed.overlay import NO_HOP, Overlay
from momlint.prove.routed.next_hops.costs import Potentials, dead_base_entries
from tests.support.budget import SCALE
from tests.support.strategies import overlays, scrambles

anything = st.one_of(overlays().map(lambda case: case.overlay), scrambles())


def dead(o: Overlay, colour: int, arc: int) -> bool:
    return bool(
        o.failed_link[colour, o.arc_link[arc]]
        or o.failed_broker[colour, o.arc_tail[arc]]
        or o.failed_broker[colour, o.arc_head[arc]]
    )


def live_costs(o: Overlay, colour: int) -> dict[tuple[int, int], Fraction]:
    """Return the cost of the cheapest live arc of each hop."""
    costs: dict[tuple[int, int], Fraction] = {}
    for arc in range(len(o.arc_tail)):
        if not dead(o, colour, arc):
            hop = (int(o.arc_tail[arc]), int(o.arc_head[arc]))
            cost = Fraction(repr(float(o.arc_cost[arc])))
            costs[hop] = min(cost, costs.get(hop, cost))
    return costs


def cost_of_walk(o: Overlay, colour: int, dest: int, loc: int) -> Fraction | None:
    deltas = dict(zip(o.delta_key.tolist(), o.delta_next.tolist(), strict=True))
    costs = live_costs(o, colour)
    total, at = Fraction(0), loc
    for _ in range(o.n + 1):
        if at == dest:
            return total
        hop = deltas.get((colour * o.n + dest) * o.n + at, int(o.base[dest, at]))
        if hop == NO_HOP or (at, hop) not in costs:
            return None
        total += costs[at, hop]
        at = hop
    return None


@pytest.mark.slow
@settings(max_examples=30 * SCALE, deadline=None)
@given(anything)
def test_potentials_are_the_costs_of_paths(o: Overlay) -> None:
    found = Potentials.of(o)
    keys = np.arange(o.colours * o.n * o.n, dtype=np.int64)
    values = found.at(keys)
    for key, value in zip(keys.tolist(), values.tolist(), strict=True):
        colour, rest = divmod(key, o.n * o.n)
        dest, loc = divmod(rest, o.n)
        expected = cost_of_walk(o, colour, dest, loc)
        assert (None if value >= found.costs.infinite else value * found.costs.unit) == expected


@pytest.mark.slow
@settings(max_examples=20 * SCALE, deadline=None)
@given(anything)
def test_improvable_paths_are_not_shortest(o: Overlay) -> None:
    """Improvable paths are longer than Dijkstra's. With a correct base and none improvable, all are shortest."""
    found = Potentials.of(o)
    improvable = set(found.improvable.tolist())
    longer: set[int] = set()
    base_is_right = True
    for colour in range(o.colours):
        graph = nx.DiGraph()
        graph.add_nodes_from(range(o.n))
        graph.add_weighted_edges_from((v, u, w) for (u, v), w in live_costs(o, colour).items())
        for dest in range(o.n):
            distance = nx.single_source_dijkstra_path_length(graph, dest)
            for loc in range(o.n):
                cost = cost_of_walk(o, colour, dest, loc)
                if cost is not None and cost > distance[loc]:
                    longer.add((colour * o.n + dest) * o.n + loc)
    for dest in range(o.n):
        for loc in range(o.n):
            graph_cost = found.base[dest, loc]
            for arc in np.flatnonzero(o.arc_tail == loc).tolist():
                if found.base[dest, o.arc_head[arc]] + found.costs.whole[arc] < graph_cost:
                    base_is_right = False
    assert improvable <= longer
    if base_is_right:
        assert bool(improvable) == bool(longer & set(found.key.tolist()))
        assert longer <= set(found.key.tolist())


@pytest.mark.slow
@settings(max_examples=20 * SCALE, deadline=None)
@given(anything, st.integers(1, 300))
def test_blocks_do_not_change_the_answer(o: Overlay, size: int) -> None:
    whole, network = Potentials.of(o), LinkData(o)
    key, improvable, dead = [], [], []
    for block in blocks(o, size):
        part = Potentials.of(o, block, network)
        assert part.base.tolist() == whole.base[block.first : block.last].tolist()
        assert part.value.tolist() == whole.at(part.key).tolist()
        assert part.at(part.key).tolist() == part.value.tolist()
        key += part.key.tolist()
        improvable += part.improvable.tolist()
        dead += dead_base_entries(o, block, network).tolist()
    assert sorted(key) == whole.key.tolist()
    assert sorted(improvable) == whole.improvable.tolist()
    assert sorted(dead) == dead_base_entries(o).tolist()


@given(st.lists(st.integers(0, 5000), unique=True), st.lists(st.integers(0, 5000)))
def test_finder_matches_list_index(some: list[int], wanted: list[int]) -> None:
    ordered = sorted(some)
    finder = Finder(np.array(ordered, np.int64))
    expected = [ordered.index(value) if value in some else -1 for value in wanted]
    assert finder.find(np.array(wanted, np.int64)).tolist() == expected
    assert finder.has(np.array(wanted, np.int64)).tolist() == [place >= 0 for place in expected]


@pytest.mark.slow
@settings(max_examples=25 * SCALE, deadline=None)
@given(anything)
def test_dead_base_entries(o: Overlay) -> None:
    everything = {(int(t), int(h)) for t, h in zip(o.arc_tail, o.arc_head, strict=True)}
    expected = [
        (colour * o.n + dest) * o.n + loc
        for colour in range(o.colours)
        for dest in range(o.n)
        for loc in range(o.n)
        if loc != dest
        and (loc, int(o.base[dest, loc])) in everything
        and (loc, int(o.base[dest, loc])) not in live_costs(o, colour)
    ]
    assert dead_base_entries(o).tolist() == expected
