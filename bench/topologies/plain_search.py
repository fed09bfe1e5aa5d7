"""Find the worst latency of an estate of `irregular` with scipy, as a baseline for momlint's budget search.

The search runs Dijkstra's algorithm from one end of each route, and again for each failure on a shortest path. It has
no second engine and no other rules. momlint does not depend on scipy, so install it first.
"""

from __future__ import annotations

import fnmatch
from collections import defaultdict
from itertools import product
from typing import Any

import numpy as np
import yaml
from scipy.sparse import csr_array
from scipy.sparse.csgraph import dijkstra


def worst_latency(text: str) -> float:
    """Return the longest latency of a required route in milliseconds, over all tolerated failures."""
    topology = yaml.load(text, yaml.CSafeLoader)
    index = {name: number for number, name in enumerate(topology["brokers"])}
    is_transit = np.array([settings is None for settings in topology["brokers"].values()])
    hubs = {index[name] for name in fnmatch.filter(index, "hub-*")}
    links_fail = isinstance(topology["failures"]["tolerate"], list)

    latencies = {}
    for link in topology["links"]:
        first, second = map(index.__getitem__, link["between"])
        latencies[first, second] = latencies[second, first] = link["latency_ms"]
    tail, head = np.array(sorted(latencies), np.int32).T
    latency = np.array([latencies[ends] for ends in sorted(latencies)])
    graph = csr_array((latency, (tail, head)), shape=(len(index), len(index)))

    worst = 0.0
    for source, targets in _routes(topology["topics"], index).items():
        graph.data = normal = np.where(is_transit[tail] | (tail == source), latency, np.inf)
        distance, previous = dijkstra(graph, indices=source, return_predecessors=True)
        worst = max(worst, distance[targets].max())
        on_paths = set()
        for target in targets:
            broker = target
            while broker != source and broker not in on_paths:
                on_paths.add(broker)
                broker = previous[broker]
        failures = [head == hub for hub in on_paths & hubs]
        if links_fail:
            failures += [(head == broker) & (tail == previous[broker]) for broker in on_paths]
        for is_down in failures:
            graph.data = np.where(is_down, np.inf, normal)
            worst = max(worst, dijkstra(graph, indices=source)[targets].max())
    return float(worst)


def _routes(topics: dict[str, Any], index: dict[str, int]) -> dict[int, list[int]]:
    """Group the routes by their lower end, which is a core if there is one. Latencies are equal in both directions."""

    def matching(selector: str) -> list[int]:
        names = [selector] if selector in index else fnmatch.filter(index, selector)
        return [index[name] for name in names]

    targets = defaultdict(list)
    for topic in topics.values():
        for ends in product(matching(*topic["publishers"]), matching(*topic["subscribers"])):
            targets[min(ends)].append(max(ends))
    return targets
