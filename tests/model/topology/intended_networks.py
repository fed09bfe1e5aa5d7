"""Draws a network of regions, and then writes the short form that its author would. It matches no pattern itself."""

from itertools import combinations, product
from random import Random
from typing import NamedTuple

FAMILIES = [
    ["eu", "eu-west", "eu-west-1", "eu-north", "eu-west-10"],
    ["new-york", "new-haven", "york", "new"],
    ["1", "10", "1-1", "01"],
    ["a.b", "a.c", "a", "a_b", "a-b"],
]
NUMBERS = [["1", "2"], ["1", "10"], ["a", "b", "c"], ["x-1", "x-2"], ["p.q", "p"]]
LAYOUTS = ["{kind}-{r}-{n}", "{kind}-{n}-{r}", "{r}-{n}-{kind}", "{kind}.{r}.{n}", "{kind}_{r}_{n}"]


class Network(NamedTuple):
    """Links are (ends, latency), routes are (publisher, subscriber), and takeovers are (broker, target)."""

    links: list[tuple[list[str], float]]
    routes: set[tuple[str, str]]
    groups: set[frozenset[str]]
    takeovers: set[tuple[str, str]]


def intended_network(rng: Random) -> tuple[Network, dict, bool]:
    """Return a network, its topology file, and whether ``for_each`` declares every broker's region as ``r``."""
    regions = rng.sample([name for family in rng.sample(FAMILIES, rng.randint(1, 2)) for name in family], 3)
    layout = rng.choice(LAYOUTS)
    is_declared = rng.random() < 0.5
    brokers: dict[str, dict] = {"hq": {}}
    names = {}
    for kind in ("hub", "shop"):
        numbers = rng.choice(NUMBERS)
        variable = "r" if is_declared else rng.choice(["r", "region"])
        declared = regions if is_declared else regions[: rng.choice([0, 0, 2, 3])]
        if declared:
            key = layout.format(kind=kind, r=f"{{{variable}}}", n="{n}")
            brokers[key] = {"for_each": {variable: declared, "n": numbers}}
        for region in regions:
            names[kind, region] = [layout.format(kind=kind, r=region, n=number) for number in numbers]
            if region not in declared:
                brokers.update({name: {} for name in names[kind, region]})
    hubs, shops = (layout.format(kind=kind, r="{r}", n="*") for kind in ("hub", "shop"))
    uses = rng.sample(["uplinks", "mesh", "topic", "group", "takeover"], rng.randint(1, 3))

    network = Network([], set(), set(), set())
    for region in regions:
        own_hubs, own_shops = names["hub", region], names["shop", region]
        if "uplinks" in uses:
            network.links.extend((sorted(ends), 5) for ends in product(own_shops, own_hubs))
        if "mesh" in uses:
            network.links.extend((sorted(ends), 0) for ends in combinations(own_hubs, 2))
        if "topic" in uses:
            network.routes.update(product(own_hubs, own_shops))
        if "group" in uses:
            network.groups.add(frozenset(own_hubs))
        if "takeover" in uses:
            network.takeovers.update((hub, other) for hub, other in product(own_hubs, repeat=2) if hub != other)

    document = {"momlint": 1, "brokers": brokers, "links": []}
    if "uplinks" in uses:
        document["links"].append({"between": rng.sample([shops, hubs], 2), "latency_ms": 5})
    if "mesh" in uses:
        document["links"].append([hubs, hubs])
    if network.links and rng.random() < 0.5:
        ends, _ = network.links.pop(rng.randrange(len(network.links)))
        network.links.append((ends, 600))
        document["links"].insert(rng.randint(0, 2), {"between": rng.sample(ends, 2), "latency_ms": 600})
    if "topic" in uses:
        fleet = rng.choice([{}, {"for_each": hubs}, {"for_each": shops}])
        document["topics"] = {"prices/{r}": {**fleet, "publishers": [hubs], "subscribers": [shops]}}
    if "group" in uses:
        document["groups"] = {"power-{r}": [hubs]}
    if "takeover" in uses:
        document["failures"] = {"takeover": {hubs: [hubs]}, "tolerate": {"brokers": 1}}
    network.links.sort()
    return network, document, is_declared
