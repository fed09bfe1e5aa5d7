"""Random routed designs with edges, and an oracle that tries every failure, every uplink and every path."""

from __future__ import annotations

import random
from itertools import combinations, permutations, product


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


def irregular_design(seed):
    """Add tolerated failures, failover, more clients, processing times, and one-way, parallel and direct links."""
    design, draw = random_design(seed), random.Random(f"irregular {seed}")
    brokers, links = [*design["brokers"]], design["links"]
    links.append({**draw.choice(links), "id": "parallel", "latency_ms": 12})
    if "e1" in brokers and draw.random() < 0.5:
        links.append({"id": "direct", "between": ["e0", "e1"], "cost": 1, "latency_ms": 2})
    if draw.random() < 0.3:
        link = draw.choice(links)
        link["from"], link["to"] = link.pop("between")
    design["brokers"][draw.choice(brokers)]["processing_ms"] = 1.5
    design["topics"] = dict([*design["topics"].items()][:4])
    for topic in design["topics"].values():
        for role in ("publishers", "subscribers"):
            topic[role] = sorted({*topic[role], *draw.sample(brokers, draw.randint(0, 1))})
        if "max_latency_ms" in topic:
            topic["max_latency_ms"] = {"normal": topic["max_latency_ms"], "failure": topic["max_latency_ms"] + 9}
    if tolerate := draw.choice([None, {"links": 1}, {"brokers": 1}, {"links": 1, "brokers": 1}]):
        design["failures"]["tolerate"] = tolerate
    if draw.random() < 0.5:
        failed, target = draw.sample(brokers, 2)
        design["failures"]["takeover"] = {failed: target}
    return design


def scenarios(design):
    """Yield the names that fail in each colour and each tolerated failure."""
    yield from map(set, design["failures"]["colours"].values())
    tolerate = design["failures"].get("tolerate", {})
    links = [link["id"] for link in design["links"]] if "links" in tolerate else []
    brokers = [*design["brokers"]] if "brokers" in tolerate else []
    for failed in product([None, *links], [None, *brokers]):
        yield set(failed) - {None}


def exceeds(design, topic, failed, brokers, links):
    """Return whether a path exceeds a budget of its topic."""
    latency = sum(link["latency_ms"] for link in links)
    latency += sum(design["brokers"][broker].get("processing_ms", 0) for broker in brokers)
    budget = topic.get("max_latency_ms", latency)
    if isinstance(budget, dict):
        budget = budget["failure" if failed else "normal"]
    return latency > budget or len(links) > topic.get("max_hops", len(links))


def faults(design, topic, failed):
    """Return "lost" if only some uplinks deliver a route, and "late" if some shortest path exceeds a budget."""
    steps = []
    for link in design["links"]:
        directions = permutations(link["between"]) if "between" in link else [(link["from"], link["to"])]
        steps += [(tail, head, link) for tail, head in directions if failed.isdisjoint((tail, head, link["id"]))]
    takeover, found = design["failures"].get("takeover", {}), set()
    for homes in product(topic["publishers"], topic["subscribers"]):
        source, dest = (takeover.get(home, home) if home in failed else home for home in homes)
        if source == dest:
            continue
        outward = [step for step in steps if step[0] == source and (source[0], step[1][0]) == ("e", "h")]
        inward = [step for step in steps if step[1] == dest and (dest[0], step[0][0]) == ("e", "h")]
        results = []
        for chosen in product(outward or [None], inward or [None]):
            usable = [step for step in steps if step in chosen or step not in outward + inward]
            results.append(_shortest([*_paths(usable, [source], [], dest)]))
        if any(results) and not all(results):
            found.add("lost")
        if any(exceeds(design, topic, failed, *path) for paths in results for path in paths):
            found.add("late")
    return found


def _paths(steps, brokers, links, dest):
    if brokers[-1] == dest:
        yield brokers, links
    elif not links or brokers[-1].startswith("h"):
        for tail, head, link in steps:
            if tail == brokers[-1] and head not in brokers:
                yield from _paths(steps, [*brokers, head], [*links, link], dest)


def _shortest(paths):
    costs = [sum(link["cost"] for link in links) for _, links in paths]
    return [path for path, cost in zip(paths, costs, strict=True) if cost == min(costs)]
