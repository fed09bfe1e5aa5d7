"""Compares the forks with those of networkx's shortest paths, for every choice of uplinks and every failed link."""

from __future__ import annotations

import random
from collections import defaultdict
from itertools import combinations, product

import networkx as nx
import pytest

from momlint.findings import Place
from momlint.model.topology.resolved import Broker, Link, Topology
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.routed.competition import Forks
from tests.support.budget import seeds

PLACE = Place(0, ())


def followed(core, uplinks, publisher, subscribers):
    """Return the brokers that a message leaves in two directions."""
    forks = set()
    for hubs in product(*uplinks.values()):
        graph = nx.Graph(core)
        graph.add_edges_from(zip(uplinks, hubs, strict=True), weight=1)
        paths = nx.shortest_path(graph, publisher, weight="weight")
        directions = defaultdict(set)
        for subscriber in paths.keys() & subscribers:
            for broker, following in zip(paths[subscriber], [*paths[subscriber][1:], None], strict=True):
                directions[broker].add(following)
        forks.update(broker for broker, following in directions.items() if len(following) > 1)
    return forks


@pytest.mark.slow
def test_the_forks_are_those_of_the_paths():
    for seed in seeds(200):
        draw = random.Random(seed)
        count = draw.randint(2, 5)
        pairs = [pair for pair in combinations(range(count), 2) if draw.random() < 0.6]
        core = nx.empty_graph(count)
        # No two paths have the same cost.
        core.add_weighted_edges_from(
            (*pair, 2**power) for pair, power in zip(pairs, draw.sample(range(10), len(pairs)), strict=True)
        )
        if not nx.is_connected(core):
            continue
        uplinks = {edge: draw.sample(range(count), draw.randint(1, 2)) for edge in range(count, count + 3)}
        ends = [*core.edges(data="weight"), *((edge, hub, 1) for edge, hubs in uplinks.items() for hub in hubs)]
        brokers = [Broker(str(number), PLACE, transit=number < count) for number in range(count + 3)]
        links = [Link(f"{tail}--{head}", PLACE, tail, head, cost=cost) for tail, head, cost in ends]
        forks = Forks(Topology("", brokers, links, (), "shortest-path", tolerate=Tolerate(links=1)))
        publisher, subscribers = draw.randrange(count + 3), draw.sample(range(count + 3), draw.randint(2, 3))
        arguments = [publisher], subscribers, lambda _: True
        assert forks.in_normal_operation(*arguments) == followed(core, uplinks, publisher, subscribers), seed
        possible = forks.on_other_paths(*arguments)
        for failed in pairs:
            assert followed(nx.restricted_view(core, [], [failed]), uplinks, publisher, subscribers) <= possible, seed
