"""Tests both engines' search for disconnecting failures, and its graph algorithms, against networkx."""

from __future__ import annotations

import random

import networkx as nx
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from momlint.model.routed.queries import Cut, QueryProved, QueryUndecided
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.routed.graph.cuts import AdjacencyLists, forest, immediate_dominators, strong_parts, suspects
from momlint.prove.routed.graph.engine import GraphEngine
from momlint.solvers.routed import SmtEngine
from momlint.solvers.routed import render as render_question
from tests.support.budget import SCALE
from tests.support.failing import Topology, first_cut, random_topology
from tests.support.strategies import L, question

SEEDS = st.integers(0, 2**32 - 1)
PROMISES = st.tuples(st.integers(0, 3), st.integers(0, 2), st.integers(0, 1)).filter(lambda p: sum(p) <= 4)


def ring(n: int) -> list[L]:
    return [L(i, (i + 1) % n) for i in range(n)]


def every(n: int) -> list[tuple[int, int]]:
    return [(s, d) for s in range(n) for d in range(n) if s != d]


@settings(max_examples=50 * SCALE, deadline=None)
@given(SEEDS)
@pytest.mark.slow
def test_single_failures(seed: int) -> None:
    topology = random_topology(seed, stubs=0.5)
    expected = []
    for element in range(len(topology.elements)):
        cut = topology.cut((element,))
        if cut:
            expected.append(Cut(element, len(cut), *cut[0]))
    asked = range(len(topology.elements))
    assert GraphEngine().survey(topology.overlay, topology.elements, asked) == tuple(expected)
    assert SmtEngine().survey(topology.overlay, topology.elements, asked) == tuple(expected)
    # Correct, wrong and incomplete guesses must all give the same result.
    rng = random.Random(seed)
    wrong = [Cut(rng.choice(asked), 1, rng.randrange(topology.n), rng.randrange(topology.n)) for _ in range(4)]
    some = [cut for cut in expected if rng.random() < 0.5]
    for guesses in (tuple(expected), (*some, *wrong)):
        assert SmtEngine().survey(topology.overlay, topology.elements, asked, guesses) == tuple(expected)


@pytest.mark.slow
@settings(max_examples=50 * SCALE, deadline=None)
@given(SEEDS, PROMISES)
def test_the_smallest_failure(seed: int, promise: tuple[int, int, int]) -> None:
    topology = random_topology(seed, most=7, stubs=0.5)
    assert first_cut(topology, Tolerate(*promise)) == topology.smallest(*promise)


@pytest.mark.parametrize("engine", [GraphEngine(), SmtEngine()])
def test_non_transit_broker_offers_no_detour(engine: GraphEngine | SmtEngine) -> None:
    """In the square 0 1 2 3, broker 1 does not forward. 0 reaches 2 only through 3, but 1 has two paths."""
    links = [L(0, 1), L(1, 2), L(2, 3), L(3, 0)]
    topology = Topology(4, links, [(0, 2), (1, 2), (1, 3)], stubs=[1])
    # Link 2--3, link 3--0 and broker 3 each disconnect 0 → 2. Broker 1 can still reach 2 through 0 and 3.
    expected = (Cut(2, 1, 0, 2), Cut(3, 1, 0, 2), Cut(7, 1, 0, 2))
    assert engine.survey(topology.overlay, topology.elements, range(8)) == expected
    # Without 0 → 2 it takes two failures: 1 → 2 is cut by 0--1 and 1--2.
    own = Topology(4, links, [(1, 2)], stubs=[1])
    assert first_cut(own, Tolerate(2)) == (0, 1)
    asked = question("connected", topology.overlay, pairs=[(0, 2), (1, 3)], colours=[0])
    assert isinstance(engine.decide(topology.overlay, asked), QueryProved)


def test_script_names_the_source_node_of_a_non_transit_broker() -> None:
    topology = Topology(3, ring(3), [(0, 2), (2, 1)], stubs=[2])
    asked = question("connected", topology.overlay)
    text = render_question(topology.overlay, asked, brokers=["a", "b", "c"])
    assert "; b3: source node of the non-transit broker c" in text
    assert "(assert (! (=> b3 b0) :named link_3_0_to_1))" in text


def test_survey_covers_only_the_requested_elements() -> None:
    topology = Topology(3, [L(0, 1), L(1, 2)], every(3))
    for engine in (GraphEngine(), SmtEngine()):
        # The second link, and the broker in the middle.
        assert engine.survey(topology.overlay, topology.elements, [1, 3]) == (Cut(1, 4, 0, 2), Cut(3, 2, 0, 2))
        assert engine.survey(topology.overlay, topology.elements, [2, 4]) == ()


def test_no_required_pairs_means_no_cuts() -> None:
    topology = Topology(3, [L(0, 1), L(1, 2)], [])
    for engine in (GraphEngine(), SmtEngine()):
        assert engine.survey(topology.overlay, topology.elements, range(5)) == ()
    assert first_cut(topology, Tolerate(2, 2)) is None


def test_at_most_two_of_forty() -> None:
    """Two links disconnect a ring of forty, and one does not."""
    topology = Topology(40, ring(40), [(0, 20)])
    assert first_cut(topology, Tolerate(1)) is None
    # The first link, and the first on the other side.
    assert first_cut(topology, Tolerate(2)) == (0, 20)


@pytest.mark.slow
def test_a_failure_of_four_links_is_not_enumerated() -> None:
    """There are eight million ways to fail 4 of 120 links. Disconnecting this 5-regular network takes 5."""
    graph = nx.random_regular_graph(5, 48, seed=7)
    topology = Topology(48, [L(a, b) for a, b in sorted(graph.edges)], every(48))
    assert nx.edge_connectivity(graph) == 5
    assert first_cut(topology, Tolerate(4)) is None
    found = first_cut(topology, Tolerate(5))
    rest = graph.copy()
    rest.remove_edges_from(sorted(graph.edges)[link] for link in found)
    assert len(found) == 5
    assert not nx.is_connected(rest)


@pytest.mark.slow
def test_five_brokers_of_sixty_are_decided_for_all_pairs() -> None:
    graph = nx.random_regular_graph(6, 60, seed=1)
    topology = Topology(60, [L(a, b) for a, b in graph.edges], every(60))
    assert nx.node_connectivity(graph) == 6
    assert first_cut(topology, Tolerate(0, 5)) is None


def test_a_solver_without_resources_is_undecided() -> None:
    graph = nx.random_regular_graph(4, 40, seed=1)
    topology = Topology(40, [L(a, b) for a, b in graph.edges], every(40))
    engine = SmtEngine(rlimit=1)
    assert isinstance(engine.survey(topology.overlay, topology.elements, range(10)), QueryUndecided)


# -- graph algorithms -----------------------------------------------------------------------------------------------


@settings(max_examples=30 * SCALE, deadline=None)
@given(SEEDS)
def test_bridges_and_articulation_points(seed: int) -> None:
    topology = random_topology(seed, most=10, one_way=0)
    graph = nx.MultiGraph()
    graph.add_nodes_from(range(topology.n))
    for index, link in enumerate(topology.links):
        graph.add_edge(link.tail, link.head, key=index)
    found = forest(AdjacencyLists(topology.overlay))
    single = nx.Graph(graph)
    bridge_ends = nx.bridges(single) if len(single) else ()
    bridges = {next(iter(graph[a][b])) for a, b in bridge_ends if len(graph[a][b]) == 1}
    assert {found.parent_link[below] for below in found.bridges} == bridges
    assert set(found.parts) == set(nx.articulation_points(single))
    parts = {frozenset(part) for part in nx.connected_components(single)}
    by_root: dict[int, set[int]] = {}
    for broker, root in enumerate(found.root):
        by_root.setdefault(root, set()).add(broker)
    assert {frozenset(part) for part in by_root.values()} == parts


@pytest.mark.slow
@settings(max_examples=30 * SCALE, deadline=None)
@given(SEEDS)
def test_suspects_are_exact_within_a_strongly_connected_part(seed: int) -> None:
    draw = random.Random(seed)
    n = draw.randrange(2, 9)
    links = [L(i, (i + 1) % n, one_way=True) for i in range(n)]
    for _ in range(draw.randrange(2 * n)):
        links.append(L(*draw.sample(range(n), 2), one_way=draw.random() < 0.6))
    topology = Topology(n, links, every(n))
    elements = [element for element in range(len(topology.elements)) if topology.cut((element,))]
    found_links, found_brokers = suspects(AdjacencyLists(topology.overlay))
    # The root is always a candidate.
    found = {*found_links, *(len(links) + broker for broker in found_brokers)}
    assert set(elements) <= found <= {*elements, len(links)}


@settings(max_examples=20 * SCALE, deadline=None)
@given(SEEDS)
def test_dominators_and_strong_parts(seed: int) -> None:
    draw = random.Random(seed)
    n = draw.randrange(1, 12)
    graph = nx.gnp_random_graph(n, draw.random() * 0.5, seed=seed % 1000, directed=True)
    found = immediate_dominators(0, [sorted(graph[u]) for u in range(n)])
    expected = nx.immediate_dominators(graph, 0) | {0: 0}
    assert found == [expected.get(u, -1) for u in range(n)]
    overlay = Topology(n, [L(a, b, one_way=True) for a, b in graph.edges], []).overlay
    part, parts = strong_parts(AdjacencyLists(overlay))
    assert {frozenset(p) for p in parts} == {frozenset(p) for p in nx.strongly_connected_components(graph)}
    assert all(part[u] >= part[v] for u, v in graph.edges)
