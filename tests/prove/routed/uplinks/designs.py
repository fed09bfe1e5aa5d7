"""Random routed designs with edges, for the comparison with real routers."""

from __future__ import annotations

import random
from itertools import combinations, permutations


def random_design(seed):
    """Return a design with colours that real routers can run. Each topic has one route."""
    draw = random.Random(f"design {seed}")
    hubs = [f"h{number}" for number in range(draw.randint(3, 5))]
    edges = [f"e{number}" for number in range(draw.randint(1, 3))]
    pairs = [(draw.choice(hubs[:number]), hubs[number]) for number in range(1, len(hubs))]
    pairs += [pair for pair in combinations(hubs, 2) if pair not in pairs and draw.random() < 0.5]
    for edge in edges:
        pairs += [(edge, hub) for hub in draw.sample(hubs, draw.choice([1, 2, 2, 2, 3]))]
    links = []
    for number, pair in enumerate(pairs):
        lengths = {"cost": draw.randint(1, 3), "latency_ms": draw.randint(1, 9)}
        links.append({"id": f"l{number}", "between": [*pair], **lengths})
    topics = {}
    for source, dest in draw.sample([*permutations(hubs + edges, 2)], 10):
        budget = draw.choice([{}, {"max_hops": draw.randint(2, 4)}, {"max_latency_ms": draw.randint(10, 25)}])
        topics[f"{source}/{dest}"] = {"publishers": [source], "subscribers": [dest], **budget}
    elements = hubs + [link["id"] for link in links]
    colours = {"normal": []} | {f"c{number}": draw.sample(elements, draw.randint(1, 2)) for number in range(3)}
    return {
        "momlint": 1,
        "brokers": {hub: {} for hub in hubs} | {edge: {"transit": False} for edge in edges},
        "links": links,
        "routing": {"product": "zenoh"},
        "topics": topics,
        "failures": {"colours": colours},
    }
