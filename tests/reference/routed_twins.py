"""Generates routed topologies with edges that are alike, except that the last one differs in one property.

momlint checks one of several alike edges for all of them. If it overlooks that property, it misses the fault of the
last edge. The budgets are tight, so most of the differences are faults.
"""

from copy import deepcopy

from tests.reference.routed import ROLES, RoutedNetwork
from tests.reference.routed_generator import neighbours_of, renamed, set_row, sound_topology, worst_values


def _links_of(topology, broker):
    return [link for link in topology["links"] if broker in (link.get("between") or (link["from"], link["to"]))]


def add_copies(topology, edge, copies):
    """Add edges with the links, the clients and the failover targets of an edge. Return their names."""
    failures, own_links = topology["failures"], _links_of(topology, edge)
    names = [f"{edge}c{number}" for number in range(copies)]
    lists = [entry.get(role, []) for entry in topology.get("topics", {}).values() for role in ROLES]
    for brokers in (*lists, failures.get("unprotected", [])):
        if edge in brokers:
            brokers.extend(names)
    for copy in names:
        topology["brokers"][copy] = dict(topology["brokers"][edge])
        topology["links"] += [renamed(link, {edge: copy, link["id"]: f"{link['id']}{copy}"}) for link in own_links]
        if edge in failures.get("takeover", ()):
            failures["takeover"][copy] = deepcopy(failures["takeover"][edge])
    return names


def _slow_broker(rng, topology, edge):
    topology["brokers"][edge]["processing_ms"] = topology["brokers"][edge].get("processing_ms", 0) + 3


def _change_link(rng, topology, edge):
    link = rng.choice(_links_of(topology, edge))
    link[rng.choice(["latency_ms"] if "metric" in topology["routing"] else ["latency_ms", "cost"])] = 9


def _slow_one_direction(rng, topology, edge):
    link = rng.choice(_links_of(topology, edge))
    if "between" in link and not isinstance(link["latency_ms"], dict):
        forth, back = "->".join(link["between"]), "->".join(link["between"][::-1])
        link["latency_ms"] = {forth: link["latency_ms"], back: 9}


def _move_link(rng, topology, edge):
    link = rng.choice(_links_of(topology, edge))
    hub = rng.choice(["h0", "h1", "h2"])
    link.update(renamed(link, {name: hub for name in topology["brokers"] if name != edge}))


def _fail_fastest_link(rng, topology, edge):
    """Let a colour or a group fail the link over which the edge usually sends."""
    own = {link["id"] for link in _links_of(topology, edge)}
    arcs = [arc for arc in RoutedNetwork(topology).arcs if arc.link in own]
    fastest = min(arcs, key=lambda arc: (arc.cost, arc.latency)).link
    if "groups" in str(topology["failures"].get("tolerate")):
        topology["groups"]["g0"].append(fastest)
    else:
        topology["failures"].setdefault("colours", {})["odd"] = [fastest]


def _fail_over(rng, topology, edge):
    failures = topology["failures"]
    failures.setdefault("takeover", {})[edge] = [rng.choice([name for name in topology["brokers"] if name != edge])]
    failures.setdefault("colours", {})["odd"] = [edge]


def _add_row(rng, topology, edge):
    hub = rng.choice(["h0", "h1", "h2"])
    hops = [name for name in neighbours_of(topology, hub) if name.startswith("h")]
    set_row(topology, hub, edge, rng.choice(hops or [None]))


_DIFFERENCES = _slow_broker, _change_link, _slow_one_direction, _move_link, _fail_fastest_link, _fail_over, _add_row


def _tighten_budgets(topology):
    network = RoutedNetwork(topology)
    for name, entry in network.topics.items():
        _, latency, hops = worst_values(network, name)
        if "subscribers" in entry and hops:
            entry.update(max_latency_ms=latency, max_hops=hops)


def topology_with_odd_edge(rng, number):
    """Return a topology whose last edge has the difference with some `number`. The numbers wrap round."""
    switches = {"edges": True, "topics": True, "twins": False, "recovery": False, "tables": False}
    while True:
        topology = sound_topology(rng, tolerate=rng.random() < 0.3, **switches)
        network = RoutedNetwork(topology)
        edges = sorted(network.edges.intersection(end for route in network.routes() for end in route[1:]))
        if edges:
            break
    *_, odd_edge = add_copies(topology, rng.choice(edges), 3)
    _tighten_budgets(topology)
    _DIFFERENCES[number % len(_DIFFERENCES)](rng, topology, odd_edge)
    return topology
