"""Compares the tolerated failures of a federated mesh with every failure of its graph."""

import json
from itertools import combinations

import networkx as nx
import pytest

import momlint
from momlint.prove.bridged.failures import solver_graphs, tolerated_failures
from momlint.prove.bridged.failures.survival import Survival
from momlint.report import render
from tests.support.budget import seeds

pytestmark = pytest.mark.slow


def mesh(folder, graph, hops, subscriber, links):
    lines = ["momlint: 1", "routing: {product: rabbitmq}", f"brokers: {[f'r{node}' for node in graph]}", "links:"]
    lines += (f"  - {{between: [r{a}, r{b}], kind: federation, max_hops: {hops}}}" for a, b in graph.edges)
    lines += "topics:", f"  news: {{publishers: [r0], subscribers: [r{subscriber}], duplicates: allow}}"
    lines.append(f"failures: {{tolerate: {{links: {links}}}}}")
    file = folder / "topology.yaml"
    file.write_text("\n".join(lines) + "\n")
    return json.loads(render("json", momlint.check(file)).text)


def survives(graph, hops, subscriber, links):
    for failed in combinations(graph.edges, links):
        left = nx.restricted_view(graph, [], failed)
        if subscriber not in nx.single_source_shortest_path_length(left, 0, cutoff=hops):
            return False
    return True


@pytest.mark.parametrize("seed", seeds(2))
@pytest.mark.parametrize(("hops", "links"), [(3, 1), (3, 2), (5, 2)])
def test_the_verdict_is_that_of_every_failure(tmp_path, monkeypatch, seed, hops, links):
    monkeypatch.setattr(solver_graphs, "_MAX_REMEMBERING_HOPS", 0)
    monkeypatch.setattr(tolerated_failures, "FEW_FAILURES", 0)
    graph = nx.random_regular_graph(3, 8, seed)
    is_proved = mesh(tmp_path, graph, hops, 7, links)["verdict"]["status"] == "proved"
    assert is_proved == survives(graph, hops, 7, links)


def test_a_sound_mesh_needs_no_replay_of_a_failure(tmp_path, monkeypatch):
    monkeypatch.setattr(Survival, "after_tolerated", lambda *_: pytest.fail("a failure was replayed"))
    graph = nx.circulant_graph(24, [1, 5])
    assert survives(graph, 8, 12, 2)
    assert mesh(tmp_path, graph, 8, 12, 2)["verdict"]["status"] == "proved"
