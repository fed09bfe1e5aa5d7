"""Generates bridged topologies for the tests of simulated failures."""

from __future__ import annotations

import random
from typing import Any

import yaml

from tests.prove.bridged.brute import random_filter, random_overlay, random_topic

Topology = dict[str, Any]


def random_topology(rng: random.Random) -> Topology:
    """Generate a bridged topology with random topics and subscriptions. Some links have an alternative end."""
    topology: Topology = yaml.safe_load(random_overlay(rng))
    names, syntax = list(topology["brokers"]), topology["routing"].get("syntax", "mqtt")
    topology["topics"] = {}
    for _ in range(rng.randint(1, 4)):
        publishers, subscribers = (rng.sample(names, rng.randint(low, 2)) for low in (1, 0))
        topology["topics"][random_topic(rng, syntax)] = {"publishers": publishers, "subscribers": subscribers}
    some = range(rng.randint(0, 4))
    topology["subscriptions"] = [{"at": rng.choice(names), "filter": random_filter(rng, syntax)} for _ in some]
    for link in topology["links"]:
        ends = link.get("between") or [link["from"], link["to"]]
        others = [name for name in names if name not in ends]
        if others and rng.random() < 0.5:
            link["alternatives"] = {rng.choice(ends): rng.sample(others, rng.randint(1, len(others)))}
    return topology
