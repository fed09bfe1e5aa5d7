"""Answers the questions that other tests ask of the routed reference."""

from itertools import permutations, product

from tests.reference.routed import NORMAL, RoutedNetwork, Scenario
from tests.reference.routed_generator import set_row, sound_topology, worst_values


def declared_scenarios(network):
    """Return the colours, or normal operation if there are none."""
    return [Scenario(failed, name) for name, failed in network.colours.items()] or [NORMAL]


def first_hops(network, scenario):
    """Map each broker and destination to the next hop that momlint takes, if there is one."""
    pairs = permutations(network.brokers, 2)
    return {pair: hops[0] for pair in pairs if (hops := network.next_hops(scenario, *pair))}


def first_path(network, scenario, route):
    """Return the path that momlint follows for a route, or None if an end has no broker."""
    ends = network.servers(scenario.failed, route)
    return None if None in ends else network.first_paths(scenario, *ends)[0]


def lost_routes(network):
    """Return the routes that lose a message in some scenario, if ties are broken as momlint breaks them."""
    cases = product(network.scenarios(), network.routes())
    return {route for scenario, route in cases if network.route_faults(scenario, route) & {"cut", "lost"}}


def disconnected_topics(topology):
    """Return the topics that have a route which a tolerated failure disconnects while both its ends stay up."""
    network, topics = RoutedNetwork(topology), set()
    for failed, (topic, source, dest) in product(network.tolerated, network.routes()):
        if failed.isdisjoint((source, dest)) and dest in network.reachable(NORMAL.failed, source):
            topics |= set() if dest in network.reachable(failed, source) else {topic}
    return topics


def set_budgets(topology, rng):
    """Give each topic budgets at or just below its worst values. Return the (topic, measure) that are exceeded."""
    network, exceeded = RoutedNetwork(topology), set()
    for name, topic in topology["topics"].items():
        worst_normal, worst_latency, worst_hops = worst_values(network, name)
        normal, failure = (
            max(round(worst - 0.05 * (rng.random() < 0.2), 2), 0) for worst in (worst_normal, worst_latency)
        )
        forms = [failure, {"normal": min(normal, failure), "failure": failure}, {"normal": normal}]
        budget = topic["max_latency_ms"] = rng.choice(forms)
        limits = budget if isinstance(budget, dict) else {"failure": budget}
        if worst_normal > limits.get("normal", worst_normal) or worst_latency > limits.get("failure", worst_latency):
            exceeded.add((name, "latency"))
        if rng.random() < 0.6:
            topic["max_hops"] = max(worst_hops - (rng.random() < 0.25), 1)
            if worst_hops > topic["max_hops"]:
                exceeded.add((name, "hops"))
    return exceeded


def topology_with_tables(rng, share=1.0):
    """Return a sound topology with routing or recovery tables. It keeps a `share` of the routes that no topic needs."""
    plain = dict.fromkeys(["patterns", "static_rows", "one_uplink", "takeover", "unprotected"], False)
    topology = sound_topology(rng, topics=True, tables=True, keep=True, recovery=rng.random() < 0.7, **plain)
    network, needed = RoutedNetwork(topology), set()
    for scenario, route in product(network.scenarios(), network.routes()):
        if path := first_path(network, scenario, route):
            needed.update((broker, route.subscriber) for broker in path.brokers)
    for broker, dest in permutations(network.brokers, 2):
        if (broker, dest) in needed or rng.random() < share:
            continue
        if not network.recovery:
            set_row(topology, broker, dest, None)
        elif rows := [row for row in network.recovery.get(broker, ()) if row["to"] != dest]:
            topology["failures"]["recovery"][broker] = rows
    return topology
