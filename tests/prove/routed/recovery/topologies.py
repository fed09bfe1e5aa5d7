"""Build topologies for the recovery table tests, and compute the expected next hops with networkx."""

from __future__ import annotations

import random
from collections.abc import Sequence

import networkx as nx

from momlint.findings import Place
from momlint.model.routed.recovery_tables import RecoveryTable
from momlint.model.topology.resolved import Broker, Colour, Link, Topology
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.routed.recovery.colours import FailedElements

NOWHERE = Place(0, ())
SINGLE_LINK = Tolerate(links=1)
#: (broker, destination, colour) → next hop; dense ids.
Tables = dict[tuple[int, int, int], int]


def make_topology(
    n: int,
    links: Sequence[tuple[int, int] | tuple[int, int, float] | tuple[int, int, float, bool]],
    tolerate: Tolerate | None = None,
    colours: Sequence[Colour] | None = None,
) -> Topology:
    """Build a topology with brokers named 1 … n. A link is (tail, head[, cost[, one way]]) with 0-based indices."""
    made = []
    for index, (tail, head, *rest) in enumerate(links):
        cost, one_way = (float(rest[0]) if rest else 1.0), bool(rest[1:] and rest[1])
        name = f"{tail + 1}{'->' if one_way else '--'}{head + 1}"
        parallel = sum({link[0], link[1]} == {tail, head} for link in links) > 1
        made.append(Link(f"l{index}" if parallel else name, NOWHERE, tail, head, one_way, cost))
    return Topology(
        name="test",
        brokers=[Broker(str(index + 1), NOWHERE) for index in range(n)],
        links=made,
        topics=(),
        protocol="shortest-path",
        colours=colours or (),
        colours_declared=colours is not None,
        tolerate=tolerate,
    )


def triangle(tolerate: Tolerate | None = SINGLE_LINK) -> Topology:
    """Return a topology with the links 1-2, 1-3 and 2-3."""
    return make_topology(3, [(0, 1), (0, 2), (1, 2)], tolerate)


def random_topology(seed: int, tolerate: Tolerate, most: int = 8) -> Topology:
    """Return a random topology that may have tied costs, parallel links, one-way links and disconnected parts."""
    chance = random.Random(seed)
    n = chance.randint(1, most)
    links = []
    for _ in range(chance.randint(0, 2 * n)):
        tail, head = chance.randrange(n), chance.randrange(n)
        if tail != head:
            links.append((tail, head, chance.choice([1, 1, 1, 2, 0.1, 0.2, 0.3]), chance.random() < 0.2))
    return make_topology(n, links, tolerate)


def oracle_next_hops(topology: Topology, failure: FailedElements) -> dict[tuple[int, int], int]:
    """Compute the next hop for each (broker, destination) with networkx. Ties go to the smallest hop.

    All test costs are multiples of 0.001, so they are compared as integers.
    """
    graph = nx.MultiDiGraph()
    graph.add_nodes_from(index for index in range(len(topology.brokers)) if index not in failure.brokers)
    for index, link in enumerate(topology.links):
        if index in failure.links or {link.tail, link.head} & set(failure.brokers):
            continue
        weight = round(link.cost * 1000)
        graph.add_edge(link.tail, link.head, weight=weight)
        if not link.one_way:
            graph.add_edge(link.head, link.tail, weight=weight)
    hops = {}
    for dest in graph.nodes:
        far = nx.single_source_dijkstra_path_length(graph.reverse(copy=False), dest)
        for loc in far:
            if loc != dest:
                hops[loc, dest] = min(
                    head
                    for _, head, weight in graph.out_edges(loc, "weight")
                    if far.get(head, 1 << 60) + weight == far[loc]
                )
    return hops


def oracle_tables(topology: Topology, failures: Sequence[FailedElements]) -> Tables:
    """Compute every next hop in every colour with networkx."""
    return {
        (loc, dest, colour): hop
        for colour, failure in enumerate(failures)
        for (loc, dest), hop in oracle_next_hops(topology, failure).items()
    }


def expand(table: RecoveryTable) -> dict[tuple[int, int, int], list[tuple[int, int]]]:
    """Map each (broker, destination, colour) to the (row, next hop) of every row that applies, in order."""
    found: dict[tuple[int, int, int], list[tuple[int, int]]] = {}
    for row in range(table.rows):
        for colour in table.colours_of(row).tolist():
            key = (int(table.broker[row]), int(table.to[row]), colour)
            found.setdefault(key, []).append((row, int(table.via[row])))
    return found
