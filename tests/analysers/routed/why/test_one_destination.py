"""Compare the answers from the next hops of one destination with a walker that tries every link and failure."""

from __future__ import annotations

import json
from collections import Counter
from random import Random

import pytest

from momlint.analysers.routed.walk_ends import served_ends
from momlint.analysers.routed.why.graph import dependencies
from momlint.analysers.routed.why.overruns import find_overruns
from momlint.analysers.routed.why.question import WhyQuery, overlay_towards
from momlint.base.access import Access
from momlint.readers.inputs.opening import open_bytes
from tests.analysers.routed.budgets import walker
from tests.support.budget import ALL


def delivered_path(topology, failed, homes):
    """Return the brokers of a message whose ties go to the first broker, or nothing if it is lost."""
    source = walker._server(topology, failed, homes[0], "publishers")
    dest = walker._server(topology, failed, homes[1], "subscribers")
    if source is None or dest is None:
        return []
    working, next_hops = walker._forwarding(topology, failed, dest)
    path = [source]
    while path[-1] != dest:
        head = min(next_hops(path[-1]), default=None)
        if head in path or not working.has_edge(path[-1], head):
            return []
        path.append(head)
    return path


@pytest.mark.slow
def test_paths_needed_links_and_overruns_agree_with_brute_force():
    seen = Counter()
    for seed in range(2_300 if ALL else 40):
        rng = Random(seed)
        written = walker.random_topology(rng)
        topic, names = written["topics"]["t"], [*written["brokers"]]
        topic["max_hops"] = rng.randint(2, 4)
        homes = topic["publishers"][0], topic["subscribers"][0]
        ids = names.index(homes[0]), names.index(homes[1])
        topology = open_bytes(json.dumps(written).encode(), "a.yaml", Access.of("a.yaml")).topologies[0].topology
        overlay = overlay_towards(topology, [ids[1]])
        colour, failed = rng.choice([*enumerate(written["failures"].get("colours", {"normal": []}).values())])
        question = WhyQuery(topology, overlay, colour, *served_ends(topology, overlay, colour, *ids)[:2])
        seen["partial"] += overlay.routed is not None

        path = delivered_path(written, frozenset(failed), homes)
        assert [names[broker] for broker in question.walk.brokers if question.arrives] == path, seed
        if path and question.basis == "both":
            needed = []
            for number, link in enumerate(written["links"]):
                others = [other for other in written["links"] if other is not link]
                if not delivered_path(written | {"links": others}, frozenset(failed), homes):
                    needed.append(number)
            assert list(dependencies(question).links) == needed, seed
            seen["needed"] += bool(needed)
        hops = (len(delivered_path(written, scenario, homes)) - 1 for scenario in walker.scenarios(written))
        is_late = any(count > topic["max_hops"] for count in hops)
        assert (find_overruns(question, ids).first is not None) == is_late, seed
        seen["late"] += is_late
    assert seen["partial"] >= (2_000 if ALL else 30)
    assert min(seen["needed"], seen["late"]) > 0
