"""Compare the answers from the next hops of one destination with the reference, for every link and failure."""

from __future__ import annotations

import json
from collections import Counter
from random import Random

import pytest

from momlint.answers.records import Route as AskedRoute
from momlint.answers.routed.routes import RoutedAnswers
from momlint.answers.routed.why import WhyQuery, dependencies_by_graph, overlay_towards
from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.prove.routed.graph.latency import served_ends
from tests.reference.routed import Route, RoutedNetwork
from tests.reference.routed_answers import declared_scenarios, first_path
from tests.reference.routed_generator import random_topology
from tests.support.budget import SCALE, seeds

ABSENT = "shared_topics", "one_uplink", "recovery", "hop_budgets", "latency_budgets", "unprotected", "tables"


def delivered_path(network, scenario, homes):
    """Return the brokers of a message whose ties go to the first broker, or nothing if it is lost."""
    path = first_path(network, scenario, Route("t", *homes))
    return list(path.brokers) if path and path.end == "arrived" else []


@pytest.mark.slow
def test_paths_needed_links_and_overruns_agree_with_brute_force():
    seen = Counter()
    for seed in seeds(12):
        rng = Random(seed)
        written = random_topology(rng, topics=True, **dict.fromkeys(ABSENT, False))
        written["routing"].pop("uplinks", None)
        network = RoutedNetwork(written)
        topic, names = written["topics"]["t"], [*written["brokers"]]
        topic["max_hops"] = rng.randint(1, 3)
        homes = topic["publishers"][0], topic["subscribers"][0]
        ids = names.index(homes[0]), names.index(homes[1])
        topology = open_bytes(json.dumps(written).encode(), "a.yaml", Access.of("a.yaml")).topologies[0].topology
        overlay = overlay_towards(topology, [ids[1]])
        colour, scenario = rng.choice([*enumerate(declared_scenarios(network))])
        question = WhyQuery(topology, overlay, colour, *served_ends(topology, overlay, colour, *ids)[:2])
        seen["partial"] += overlay.routed is not None

        path = delivered_path(network, scenario, homes)
        assert [names[broker] for broker in question.walk.brokers if question.arrives] == path, seed
        if path and question.basis == "both":
            needed = []
            for number, link in enumerate(written["links"]):
                others = [other for other in written["links"] if other is not link]
                if not delivered_path(RoutedNetwork(written | {"links": others}), scenario, homes):
                    needed.append(number)
            assert list(dependencies_by_graph(question).links) == needed, seed
            seen["needed"] += bool(needed)
        hops = (len(delivered_path(network, other, homes)) - 1 for other in network.scenarios())
        is_late = any(count > topic["max_hops"] for count in hops)
        answers, route = RoutedAnswers(topology), AskedRoute(*ids)
        scenarios, _ = answers.changing(route)
        answers.prepare([route], scenarios)
        assert any(answers.of(route, other).status == "late" for other in scenarios) == is_late, seed
        seen["late"] += is_late
    assert seen["partial"] >= 12 * SCALE
    assert min(seen["needed"], seen["late"]) > 0
