"""Compare whole checks of combined failures among non-transit brokers with brute force."""

from __future__ import annotations

from collections import Counter
from itertools import product
from random import Random

import pytest

from momlint import check_text
from tests.prove.unprotected.checking import checked
from tests.reference.routed import RoutedNetwork
from tests.support.budget import SCALE

HUBS, LEAVES = ["h0", "h1", "h2", "h3"], ["x0", "x1", "x2"]
SHOPS = """\
momlint: 1
brokers:
  "centre-{c}": {for_each: {c: [a, b]}}
  "hub-{h}": {for_each: {h: 1..3}}
  "shop-{n}": {for_each: {n: 01..20}, transit: false}
links:
  - [centre-a, "hub-*"]
  - [centre-b, "hub-*"]
  - ["shop-*", "hub-*"]
topics:
  sales: {publishers: ["shop-*"], subscribers: [centre-a]}
failures:
  tolerate: {links: 1, brokers: 1, among: ["centre-*", "hub-*"]}
  takeover: {centre-a: centre-b}
"""


def random_estate(rng, *, has_static_row):
    """Return hubs and leaves with a colour, takeover and a budget that no path exceeds."""
    names = HUBS + LEAVES
    ends = [*zip(HUBS, HUBS[1:] + HUBS[:1], strict=True), *(rng.sample(names, 2) for _ in range(rng.randint(0, 3)))]
    ends += [(leaf, hub) for leaf in LEAVES for hub in rng.sample(HUBS, rng.choice([2, 3, 3]))]
    rng.shuffle(ends)
    topics = {}
    for name in "tuv":
        publisher, subscriber = rng.sample(names, 2)
        topics[name] = {"publishers": [publisher], "subscribers": [subscriber]}
    topics["t"]["max_hops"] = len(names)
    moving = topics["u"][rng.choice(["publishers", "subscribers"])][0]
    others = [name for name in names if name != moving]
    together = {"links": 1, "brokers": 1, "among": [moving, *rng.sample(others, 2)]}
    alternative = rng.choice([{"links": 1}, {"links": 2}, {"brokers": 2}, {"links": 1, "sites": 1}])
    failures = {
        "tolerate": [together, alternative],
        "takeover": {moving: rng.sample(others, rng.randint(1, 2))},
        "colours": {"red": [rng.choice(["l0", moving])]},
        "unprotected": rng.sample(names, rng.choice([0, 0, 1, 2, 3])),
    }
    # This row leads straight to its destination, so it loses no message that has a path.
    at, via = next(pair for pair in ends if topics["v"]["subscribers"][0] in pair)
    return {
        "momlint": 1,
        "brokers": {name: {"transit": name in HUBS, "site": rng.choice("xyz")} for name in names},
        "links": [{"id": f"l{number}", "between": list(pair)} for number, pair in enumerate(ends)],
        "topics": topics,
        "routing": {"static_rows": "withdraw", "tables": {at: {via: [via]}}} if has_static_row else {},
        "failures": failures,
    }


def disconnected(topology):
    """Return each topic that loses its path, with the rule that reports it. MOM409 is for a client that has moved."""
    network, found = RoutedNetwork(topology), set()
    for (failed, _), route in product(network.scenarios(), network.routes()):
        ends = network.servers(failed, route)
        if None not in ends and ends[1] not in network.reachable(failed, ends[0]):
            faults = network.cut_faults(failed, route)
            if "cut" in faults:
                found.add((route.topic, "MOM502" if ends == route[1:] else "MOM409"))
            elif faults:
                found.add((route.topic, "MOM510"))
    return found


@pytest.mark.slow
def test_checks_agree_with_brute_force():
    count, codes = 15 * SCALE, Counter()
    for seed in range(count):
        topology = random_estate(Random(seed), has_static_row=seed % 5 == 0)
        report = checked(topology, "graph" if seed % 11 else "auto")
        results, expected = report.proof.requirements, disconnected(topology)
        found = {(result.topic, code) for result in results for code in result.violated}
        for entry in report.verdict.requirements:
            found |= {(entry.topic, "MOM510") for finding in entry.findings if finding.code == "MOM510"}
        # The findings of a requirement that fails are only those that refute it.
        expected -= {(result.topic, "MOM510") for result in results if result.violated}
        assert not any(result.undecided for result in results), seed
        assert found == expected, seed
        codes.update({code for _, code in expected} or {"sound"})
    assert codes.keys() == {"sound", "MOM409", "MOM502", "MOM510"}


def test_failover_is_decided_among_leaves():
    faulty = SHOPS.replace('[centre-b, "hub-*"]', "[centre-b, hub-1]\n  - [centre-b, centre-a]")
    assert not check_text(SHOPS).findings
    (finding,) = check_text(faulty).findings
    assert (finding.code, finding.witness.cut) == ("MOM409", ("centre-b--hub-1", "centre-a"))


def test_a_leaf_is_no_spare_path_for_an_unprotected_hub():
    topology = {
        "momlint": 1,
        "brokers": {"centre": {}, "hub": {}, "shop": {"transit": False}},
        "links": [["centre", "hub"], ["shop", "hub"], ["shop", "centre"]],
        "topics": {"stock": {"publishers": ["hub"], "subscribers": ["centre"]}},
        "failures": {"tolerate": {"links": 1}, "unprotected": ["hub"]},
    }
    assert "MOM205" not in {finding.code for finding in checked(topology, "graph").findings}
