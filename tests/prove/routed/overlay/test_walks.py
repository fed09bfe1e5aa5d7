from __future__ import annotations

from itertools import pairwise

import numpy as np
import pytest
from hypothesis import given, settings

from momlint.model.routed.arcs import NeighbourHops
from momlint.model.routed.overlay import NO_HOP, NO_ROW, exact_costs
from momlint.model.routed.tables import NEVER, MessagePath, count_hops, usable_hops
from momlint.prove.routed.next_hops.build import build_overlay
from momlint.prove.routed.next_hops.routing import live_arc, measure, path_steps, walk
from momlint.prove.routed.next_hops.shortest_paths import solve
from tests.prove.routed.overlay.samples import SIX_LINKS, SIX_TABLES, make_topology
from tests.support.budget import SCALE
from tests.support.oracles import Oracle
from tests.support.strategies import F, L, any_overlays, make_overlay, overlays


def test_six_brokers_path_and_its_routes():
    overlay = build_overlay(make_topology(6, SIX_LINKS, protocol="tables", tables=SIX_TABLES))
    assert walk(overlay, 0, 0, 4) == MessagePath((0, 1, 3, 4), (0, 6, 7), "arrived")
    assert walk(overlay, 0, 4, 4) == MessagePath((4,), (), "arrived")


def test_six_brokers_with_5s_traffic_sent_to_6():
    rows = list(SIX_TABLES)
    rows[7] = (3, 5, [4])
    looped = build_overlay(make_topology(6, SIX_LINKS, protocol="tables", tables=rows))
    assert walk(looped, 0, 0, 4) == MessagePath((0, 1, 3, 5, 3), (0, 6, 7, 3), "looped")
    rows[3] = (5, 3, [0, 1, 2, 3])  # and 6 has no route to 5
    stopped = build_overlay(make_topology(6, SIX_LINKS, protocol="tables", tables=rows))
    assert walk(stopped, 0, 0, 4) == MessagePath((0, 1, 3, 5), (0, 6, 7, NO_ROW), "stopped", NO_HOP)


def test_dropped_and_looping_messages():
    links = [(0, 1), (1, 2), (2, 3)]
    base = {(3, 0): 1, (3, 1): 0, (3, 2): 2, (2, 1): 3, (2, 0): 1, (1, 2): 1, (0, 1): 0}
    colours = [F(), F([1]), F((), [2])]
    overlay = make_overlay(4, links, base, colours=colours)
    assert walk(overlay, 0, 0, 3) == MessagePath((0, 1, 0), (4, 5), "looped")
    assert walk(overlay, 0, 2, 3) == MessagePath((2, 2), (6,), "looped")
    assert walk(overlay, 0, 0, 2) == MessagePath((0, 1), (2, 3), "stopped", 3)  # 3 is not a neighbour of 1
    assert walk(overlay, 0, 2, 1).end == "arrived"
    assert walk(overlay, 1, 2, 1) == MessagePath((2,), (1,), "stopped", 1)  # the link has failed
    assert walk(overlay, 2, 2, 1) == MessagePath((2,), (1,), "stopped", 1)  # the broker has failed
    assert walk(overlay, 0, 3, 0) == MessagePath((3,), (NO_ROW,), "stopped", NO_HOP)


@settings(max_examples=40 * SCALE, deadline=None)
@given(any_overlays())
def test_replay_against_brute_force(overlay):
    oracle = Oracle(overlay)
    for c in range(overlay.colours):
        for s in range(overlay.n):
            for d in range(overlay.n):
                brokers, end = oracle.walk(c, s, d)
                got = walk(overlay, c, s, d)
                assert (list(got.brokers), got.end) == (brokers, end)
                assert len(got.rows) == len(brokers) - (end != "stopped")


def arcs_taken(overlay, colour, source, dest):
    """Return the arcs of each message, in order."""
    taken = [[] for _ in source]
    for going, arcs, _ in path_steps(
        overlay, NeighbourHops.of(overlay), colour, source, dest, np.zeros(source.size, np.int32)
    ):
        for message, arc in zip(going, arcs, strict=True):
            taken[message].append(arc)
    return taken


@pytest.mark.slow
@settings(max_examples=40 * SCALE, deadline=None)
@given(any_overlays())
def test_measures_and_hop_counts_against_brute_force(overlay):
    oracle = Oracle(overlay)
    n, colours = overlay.n, overlay.colours
    keys = np.arange(colours * n * n)
    colour, dest, source = keys // (n * n), keys // n % n, keys % n
    hops, arcs = measure(overlay, colour, source, dest), arcs_taken(overlay, colour, source, dest)
    counts = [count_hops(usable_hops(overlay, c), np.arange(overlay.n)) for c in range(colours)]
    for key in keys.tolist():
        c, d, s = key // (n * n), key // n % n, key % n
        brokers, end = oracle.walk(c, s, d)
        if end != "arrived":
            assert hops[key] == NEVER
            assert counts[c][d, s] == NEVER
        else:
            used = [oracle.cheapest_arc(c, u, v) for u, v in pairwise(brokers)]
            assert hops[key] == counts[c][d, s] == len(used)
            assert overlay.arc_cost[arcs[key]].tolist() == [float(arc.cost) for arc in used]
            assert overlay.arc_latency[arcs[key]].tolist() == [arc.latency for arc in used]


@pytest.mark.slow
@settings(max_examples=100 * SCALE, deadline=None)
@given(overlays(max_colours=1, max_damage=0))
def test_shortest_path_cost_equals_the_distance_exactly(case):
    overlay = case.overlay
    distance = solve(overlay.n, overlay.arc_tail, overlay.arc_head, overlay.arc_cost).distance
    pairs = overlay.pair_source, overlay.pair_dest
    colour, costs = np.zeros(pairs[0].size, int), exact_costs(overlay.n, overlay.arc_cost)
    whole = np.array([costs.whole[arcs].sum() for arcs in arcs_taken(overlay, colour, *pairs)], costs.whole.dtype)
    whole[measure(overlay, colour, *pairs) == NEVER] = costs.infinite
    assert costs.as_float(whole).tolist() == distance[pairs[1], pairs[0]].tolist()


def test_a_parallel_link_takes_over_in_its_colour():
    links = [L(0, 1, 2.0, 9.0), L(0, 1, 1.0, 5.0), L(0, 1, 2.0, 7.0)]
    overlay = make_overlay(2, links, {(1, 0): 1}, colours=[F(), F([1]), F([0, 1]), F([0, 1, 2])])
    every = np.arange(4)
    messages = every, np.zeros(4, int), np.ones(4, int)
    assert measure(overlay, *messages).tolist() == [1, 1, 1, NEVER]
    assert [overlay.arc_latency[arcs].tolist() for arcs in arcs_taken(overlay, *messages)] == [[5.0], [9.0], [7.0], []]
    arcs = [live_arc(overlay, c, 0, 1) for c in range(4)]
    assert [None if arc is None else int(overlay.arc_link[arc]) for arc in arcs] == [1, 0, 2, None]


@pytest.mark.parametrize("n", [0, 1, 3])
def test_measuring_no_messages(n):
    overlay = make_overlay(n, [])
    none = np.zeros(0, np.int32)
    assert measure(overlay, none, none, none).size == 0
    assert (
        count_hops(usable_hops(overlay, 0), np.arange(overlay.n)).tolist()
        == np.where(np.eye(n, dtype=bool), 0, NEVER).tolist()
    )
