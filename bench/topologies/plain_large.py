"""Answer the main question about each estate of `large_shapes` with a plain search, as a floor for its check.

Each search knows the shape of its estate. It has no second engine, no other rules and no locations. momlint does not
depend on scipy, so install it first.
"""

from __future__ import annotations

import csv
import re
from collections import defaultdict
from collections.abc import Callable, Collection
from itertools import combinations, pairwise
from pathlib import Path
from typing import Any

import numpy as np
import yaml
from numpy.typing import NDArray
from scipy.sparse import csr_array
from scipy.sparse.csgraph import connected_components, dijkstra


def is_sound(shape: str, file: Path) -> bool:
    """Return whether an estate meets its main requirement."""
    return _SEARCHES[shape](yaml.load(file.read_bytes(), yaml.CSafeLoader), file.parent)


class _Network:
    """The brokers and links of a backbone."""

    def __init__(self, topology: dict[str, Any]) -> None:
        self.index = {name: number for number, name in enumerate(topology["brokers"])}
        latencies = {}
        for link in topology["links"]:
            near, far = map(self.index.__getitem__, link["between"])
            latencies[near, far] = latencies[far, near] = link["latency_ms"]
        self._tail, self._head = np.array(list(latencies), np.int32).T
        self._latency = np.array(list(latencies.values()))

    def ends(self, link: str) -> tuple[int, ...]:
        return tuple(map(self.index.__getitem__, link.split("--")))

    def without(self, failure: Collection[int]) -> csr_array:
        """Return the graph without one broker, or without the link between two."""
        at_tail, at_head = np.isin(self._tail, failure), np.isin(self._head, failure)
        works = ~(at_tail & at_head if len(failure) == 2 else at_tail | at_head)
        return csr_array((self._latency[works], (self._tail[works], self._head[works])), shape=(len(self.index),) * 2)


def _path(previous: NDArray[np.int32], dest: int) -> list[int]:
    """Return the brokers of a shortest path, from its destination back to its source."""
    path = [dest]
    while previous[path[-1]] >= 0:
        path.append(int(previous[path[-1]]))
    return path


def _tables(topology: dict[str, Any], folder: Path) -> bool:
    """Follow all entries in normal operation, and the changed entries in each colour."""
    network = _Network(topology)
    index, size = network.index, len(network.index)
    hops = np.tile(np.arange(size), (size, 1))
    changes = defaultdict(list)
    with (folder / "tables.csv").open(newline="") as file:
        _, *rows = csv.reader(file)
    for broker, to, via, colours, _ in rows:
        entry = index[to], index[broker], index[via]
        if not colours:
            hops[entry[:2]] = entry[2]
        for colour in colours.split():
            changes[colour].append(entry)

    def all_arrive(dest: NDArray[np.int64], at: NDArray[np.int64]) -> bool:
        for _ in range(size):
            if not at.size:
                break
            at = hops[dest, at]
            dest, at = dest[at != dest], at[at != dest]
        return not at.size

    are_sound = [all_arrive(*np.divmod(np.arange(size * size), size))]
    for colour, failed in topology["failures"]["colours"].items():
        if failed:
            near, far = network.ends(failed[0])
            dest, at, via = np.array(changes[str(colour)], np.int64).reshape(-1, 3).T
            normal, hops[dest, at] = hops[dest, at], via
            are_sound.append(far not in hops[:, near] and near not in hops[:, far] and all_arrive(dest, at))
            hops[dest, at] = normal
    return all(are_sound)


def _budgets(topology: dict[str, Any], folder: Path) -> bool:
    """Search again from a publisher for each link and broker on its shortest paths."""
    network = _Network(topology)
    distance, previous = dijkstra(network.without(()), return_predecessors=True)
    normal, after_failure = np.full((2, *distance.shape), np.inf)
    sources_of = defaultdict(set)
    for topic in topology["topics"].values():
        source, budget = network.index[topic["publishers"][0]], topic["max_latency_ms"]
        limits = (budget["normal"], budget["failure"]) if isinstance(budget, dict) else (budget, budget)
        for dest in map(network.index.__getitem__, topic["subscribers"]):
            normal[source, dest] = min(normal[source, dest], limits[0])
            after_failure[source, dest] = min(after_failure[source, dest], limits[1])
            path = _path(previous[source], dest)
            for near, far in pairwise(path):
                sources_of[min(near, far), max(near, far)].add(source)
            for broker in path[1:-1]:
                sources_of[broker,].add(source)
    are_sound = [(distance <= normal).all()]
    for failure, sources in sources_of.items():
        distance = dijkstra(network.without(failure), indices=list(sources))
        if len(failure) == 1:
            distance[:, failure[0]] = 0
        are_sound.append((distance <= after_failure[list(sources)]).all())
    return all(are_sound)


def _specs(topology: dict[str, Any], folder: Path) -> bool:
    """Test in each colour that the network is connected, and follow the domestic path."""
    network = _Network(topology)
    office, vault, *abroad = map(network.index.__getitem__, re.findall(r"\w\w-\d+", topology["specs"][-1]["ctl"]))
    are_sound = []
    for failed in topology["colours"].values():
        graph = network.without(network.ends(failed[0]) if failed else ())
        _, previous = dijkstra(graph, indices=office, return_predecessors=True)
        are_sound.append(connected_components(graph)[0] == 1 and set(abroad).isdisjoint(_path(previous, vault)))
    return all(are_sound)


def _depots(folder: Path) -> list[dict[str, str]]:
    with (folder / "depots.csv").open(newline="") as file:
        return list(csv.DictReader(file))


def _has_hub(row: dict[str, str], failed: Collection[str]) -> bool:
    return any(f"hub-{row['region']}-{row[role]}" not in failed for role in ("main", "standby"))


def _hubs(rows: list[dict[str, str]]) -> set[str]:
    return {f"hub-{row['region']}-{row['main']}" for row in rows}


def _fleet(topology: dict[str, Any], folder: Path) -> bool:
    """Find a working hub for each depot in each failure, and compare its prefix and latency."""
    rows, are_sound = _depots(folder), []
    for failed in [*topology["colours"].values(), *([hub] for hub in _hubs(rows))]:
        for row in rows:
            if f"depot-{row['id']}" not in failed:
                are_sound.append(_has_hub(row, failed) and row["prefix"] == row["id"] and int(row["ms"]) + 10 <= 80)
    return all(are_sound)


def _design(topology: dict[str, Any], folder: Path) -> bool:
    """Read each depot's file, compare its bridge with its row, and find a working hub in each failure."""
    rows, are_sound = _depots(folder), []
    hubs = _hubs(rows)
    for row in rows:
        lines = set((folder / "deploy" / f"depot-{row['id']}.conf").read_text().splitlines())
        wanted = {f'topic {kind}/# out 1 "" up/{row["id"]}/' for kind in ("sales", "stock", "alarms")}
        wanted.add("address hub-{region}-{main}:1883 hub-{region}-{standby}:1883".format(**row))
        are_sound.append(wanted <= lines and all(_has_hub(row, [hub]) for hub in hubs))
    return all(are_sound)


def _pipeline(topology: dict[str, Any], folder: Path) -> bool:
    """Find a working server for each station in each failure."""
    stations = int(topology["brokers"]["station-{n}"]["for_each"]["n"].partition("..")[2])
    addresses = ["mqtt-1", *topology["links"][0]["alternatives"]["mqtt-1"]]
    are_sound = []
    for failed in combinations(["mqtt-1", "mqtt-2", "mqtt-3", "mqtt-4"], 3):
        are_sound += [any(address not in failed for address in addresses) for _ in range(stations)]
    return all(are_sound)


_SEARCHES: dict[str, Callable[[dict[str, Any], Path], bool]] = {
    "tables": _tables,
    "budgets": _budgets,
    "specs": _specs,
    "fleet": _fleet,
    "design": _design,
    "pipeline": _pipeline,
}
