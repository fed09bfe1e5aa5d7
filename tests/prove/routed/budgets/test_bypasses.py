"""The colours that bypasses prove are within the limit, by networkx's shortest paths after each failure."""

from collections import Counter
from itertools import permutations
from random import Random

import networkx as nx
import numpy as np
import pytest
import yaml

from momlint.model.failures import NOTHING_FAILED
from momlint.model.routed.budgets import BudgetModel
from momlint.prove.routed.budgets.longest import PathSearch, Towards, failed_in, members_of
from momlint.prove.routed.next_hops.build import build_overlay
from tests.prove.routed.contract.resolving import resolved
from tests.support.budget import seeds


def random_model(rng):
    """Return a network with parallel and one-way links and leaves. Its colours fail up to three elements."""
    brokers = {f"b{number}": {"transit": rng.random() < 0.8} for number in range(7)}
    links = []
    for number in range(16):
        tail, head = rng.sample(list(brokers), 2)
        ends = {"between": [tail, head]} if rng.random() < 0.8 else {"from": tail, "to": head}
        links.append({"id": f"l{number}", "latency_ms": rng.randint(1, 6), **ends})
    elements = [*brokers, *(link["id"] for link in links)]
    colours = {f"c{number}": rng.sample(elements, rng.randint(1, 3)) for number in range(25)}
    topology = {"momlint": 1, "brokers": brokers, "routing": {"metric": "latency"}, "links": links, "colours": colours}
    loaded = resolved(yaml.safe_dump(topology, sort_keys=False))
    return BudgetModel(loaded, build_overlay(loaded))


def distance(model, source, dest, failed):
    graph = nx.MultiDiGraph()
    for arc in model.arcs:
        if not failed.stops(arc) and (arc.tail == source or model.topology.brokers[arc.tail].transit):
            graph.add_edge(arc.tail, arc.head, weight=arc.delay)
    return nx.shortest_path_length(graph, source, dest, "weight")


@pytest.mark.parametrize("seed", seeds(8))
def test_each_proved_colour_has_a_path_within_the_witnessed_bound(seed):
    rng = Random(seed)
    model = random_model(rng)
    search, rows = PathSearch(model, model.overlay, np.arange(model.overlay.colours)), set()
    bypasses, counts = search.bypasses("latency", rows), Counter()
    for limit, (source, dest) in enumerate(rng.sample(list(permutations(range(7), 2)), 20), start=3):
        path = Towards(model, dest).shortest_choices(source, NOTHING_FAILED).own_path()
        colours = search.working(source) & search.working(dest)
        unproved = bypasses.unproved(path, limit, colours)
        counts["unproved"] += unproved.bit_count()
        for colour in members_of(colours & ~unproved):
            failed = failed_in(model.overlay, colour)
            length = distance(model, source, dest, failed)
            assert any(row[:2] == (limit, 0) and row[2] >= length for row in rows)
            assert length <= limit
            counts["bypassed"] += any(map(failed.stops, path))
    assert counts["unproved"]
    assert counts["bypassed"]
    assert all(total >= first + second for total, first, second in rows)
