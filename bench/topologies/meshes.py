"""Write random regular meshes in which several links or brokers may fail at once."""

from __future__ import annotations

from collections import Counter
from random import Random
from typing import Any, NamedTuple

ZONES = 10


class Mesh(NamedTuple):
    """Each of the `brokers` has `links` links. Each topic has one publisher and two subscribers."""

    brokers: int
    links: int
    topics: int
    tolerate: dict[str, int]
    has_takeover: bool = False
    max_hops: int | None = None


MESHES = {
    "takeover-2": Mesh(250, 6, 10, {"brokers": 2}, has_takeover=True),
    "takeover-3": Mesh(1000, 6, 100, {"brokers": 3}, has_takeover=True),
    "takeover-mixed": Mesh(1000, 6, 100, {"brokers": 2, "links": 1}, has_takeover=True),
    "takeover-hops": Mesh(250, 6, 50, {"brokers": 2}, has_takeover=True, max_hops=10),
    "links-3": Mesh(2000, 6, 200, {"links": 3}),
    "links-5": Mesh(1000, 8, 100, {"links": 5}),
    "hops-3": Mesh(500, 6, 50, {"links": 3}, max_hops=10),
    "hops-4": Mesh(200, 8, 10, {"links": 4}, max_hops=12),
}


def mesh_topology(mesh: Mesh, seed: int, *, has_mistake: bool = False) -> dict[str, Any]:
    """Return a topology. With the mistake, the first subscriber keeps only as many links as may fail."""
    rng, names = Random(seed), [f"r{number}" for number in range(mesh.brokers)]
    links: set[tuple[str, ...]] = set()
    while 2 * len(links) < mesh.links * mesh.brokers:
        order = rng.sample(names, len(names))
        ring = {tuple(sorted(pair)) for pair in zip(order, order[1:] + order[:1], strict=True)}
        if ring.isdisjoint(links):
            links |= ring
    topics: dict[str, dict[str, Any]] = {}
    for number in range(mesh.topics):
        publisher, *subscribers = rng.sample(names, 3)
        limit = {} if mesh.max_hops is None else {"max_hops": mesh.max_hops}
        topics[f"t{number}"] = {"publishers": [publisher], "subscribers": subscribers, **limit}
    if has_mistake:
        weak = topics["t0"]["subscribers"][0]
        links -= set(sorted(link for link in links if weak in link)[sum(mesh.tolerate.values()) :])
    failures: dict[str, Any] = {"tolerate": mesh.tolerate}
    if mesh.has_takeover:
        failures["takeover"] = {name: (names * 2)[number + 1 : number + 4] for number, name in enumerate(names)}
    return {"momlint": 1, "brokers": names, "links": sorted(map(list, links)), "topics": topics, "failures": failures}


def federation(seed: int) -> dict[str, Any]:
    """Return 30 federated RabbitMQ brokers with four links each, whose five topics must survive two failed links."""
    topology = mesh_topology(Mesh(30, 4, 5, {"links": 2}), seed)
    links = [{"between": ends, "kind": "federation", "max_hops": 8} for ends in topology["links"]]
    topics = {}
    for name, entry in topology["topics"].items():
        topics[name] = entry | {"subscribers": entry["subscribers"][:1], "duplicates": "allow"}
    return topology | {"routing": {"product": "rabbitmq"}, "links": links, "topics": topics}


def tolerating(topology: dict[str, Any], tolerate: dict[str, int]) -> dict[str, Any]:
    """Return a topology with another ``tolerate``."""
    return topology | {"failures": topology["failures"] | {"tolerate": tolerate}}


def with_zones(topology: dict[str, Any]) -> dict[str, Any]:
    """Let a zone fail in place of one link or broker. A broker has its neighbours and targets in different zones."""
    names = topology["brokers"]
    neighbours: dict[str, list[str]] = {name: [] for name in names}
    for tail, head in topology["links"]:
        neighbours[tail].append(head)
        neighbours[head].append(tail)
    zone_of: dict[str, int] = {}
    for name in names:
        taken = Counter(zone_of.get(other) for neighbour in neighbours[name] for other in neighbours[neighbour])
        zone_of[name] = min(range(ZONES), key=taken.__getitem__)
    takeover = {}
    for number, name in enumerate(names):
        by_zone = {zone_of[other]: other for other in (names * 2)[number + 1 : number + 60]}
        takeover[name] = [other for zone, other in by_zone.items() if zone != zone_of[name]][:3]
    (key, most), *others = topology["failures"]["tolerate"].items()
    failures = {"tolerate": {key: most - 1, **dict(others), "zones": 1}, "takeover": takeover}
    return topology | {"brokers": {name: {"zone": f"z{zone_of[name]}"} for name in names}, "failures": failures}


def with_latencies(topology: dict[str, Any], costs: str, seed: int) -> dict[str, Any]:
    """Replace the hop limits with latency limits. The `costs` are ``equal``, ``unlike`` or the ``latency`` itself."""
    rng, links = Random(seed), []
    for ends in topology["links"]:
        cost = {"cost": rng.randint(1, 10)} if costs == "unlike" else {}
        links.append({"between": ends, "latency_ms": rng.randint(1, 20), **cost})
    topics = {}
    for name, entry in topology["topics"].items():
        topics[name] = {"publishers": entry["publishers"], "subscribers": entry["subscribers"], "max_latency_ms": 200}
    return topology | {"links": links, "topics": topics, "routing": {"metric": "latency"} if costs == "latency" else {}}
