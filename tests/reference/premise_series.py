"""Compares the premises of the bridged reductions with the paths that messages take in the reference.

    python -m tests.reference.premise_series FIRST COUNT

A reduction first establishes a fact about the network, such as "this broker forwards nothing". A wrong fact changes a
report only if a fault also lies behind it, which is rare in a random file. This series tests the facts themselves.
"""

import copy
import random
import sys
from collections import Counter
from contextlib import suppress
from functools import cached_property
from itertools import combinations, pairwise, product

from momlint.base import errors
from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.model.bridged.families import broker_channels, cyclic_channels, families_of, topic_channels
from momlint.model.bridged.leaves import Leaves, may_pass_on
from momlint.model.bridged.network import net_of
from momlint.model.bridged.scenarios import Scenario, elements
from momlint.prove.bridged.confirm import CrossCheck, Engines, Queries
from momlint.prove.bridged.reductions.regions import Pruner, Reduction, without_dead_ends
from tests.reference.bridged_comparison import text_of
from tests.reference.bridged_flow import Network, TooLarge, connection_of, ends_of
from tests.reference.bridged_networks import NETWORK_EDITS, PROPERTY_EDITS, add_link, skeleton

TOPICS = ["a/x", "a/y", "b/x", "p/a/x"]


def add_twin(document, name):
    """Add a broker with the settings and the links of the first edge."""
    document["brokers"][name] = copy.deepcopy(document["brokers"]["edge1"])
    for link in [link for link in document["links"] if "edge1" in ends_of(link)]:
        keys = copy.deepcopy({key: value for key, value in link.items() if key not in ("id", "latency_ms")})
        keys |= {end: name for end in ("from", "to") if keys.get(end) == "edge1"}
        if "between" in keys:
            keys["between"] = [name if end == "edge1" else end for end in keys["between"]]
        if "connection" in keys:
            keys["connection"] += f"-{name}"
        add_link(document, **keys)


def generate(seed):
    """Return a network without clients. Its first edge has a twin, unless a last edit tells them apart."""
    rng = random.Random(f"premises {seed}")
    document, density = skeleton(rng), rng.choice([0.3, 0.6, 1])
    for edit, share in NETWORK_EDITS:
        if rng.random() < share * density:
            edit(document, rng)
    add_twin(document, "twin")
    if rng.random() < 0.5:
        rng.choice(PROPERTY_EDITS)(document, rng)
    return document


class Facts:
    """A network as momlint reads it, and the paths of the reference. Brokers and arcs have momlint's numbers."""

    def __init__(self, document, topology):
        self.document = document
        self.net = net_of(topology)
        self.rim = Leaves(self.net)
        self.network = Network(document)

    def copies(self, network):
        """Return each copy that arrives in some run, with its origin and its published topic."""
        found = set()
        for (origin, name), topic in product(enumerate(self.net.names), TOPICS):
            for run in network.runs(name, topic):
                found.update((origin, topic, sent) for sent in run.copies if sent.path)
        return found

    def trips(self, network):
        """Return the published topic, the brokers on the path and the final name of each copy."""
        numbers = self.net.numbers
        trips = set()
        for origin, topic, sent in self.copies(network):
            brokers = origin, *(numbers[step.header.broker] for step in sent.path)
            trips.add((topic, brokers, sent.header.topic))
        return trips

    @cached_property
    def normal_trips(self):
        return self.trips(self.network)

    @cached_property
    def paths(self):
        """Return the arcs of each path in normal operation, and whether it closes a loop."""
        names = self.net.names
        arcs = {(arc.link, names[arc.tail], names[arc.head]): number for number, arc in enumerate(self.net.arcs)}
        paths = set()
        for _, _, sent in self.copies(self.network):
            paths.add((tuple(arcs[step.number, step.sender, step.header.broker] for step in sent.path), sent.loops))
        return paths

    @cached_property
    def failures(self):
        """Return the scenario of each single failure, with its trips."""
        failures = []
        for unit in elements(self.net):
            links = [self.document["links"][arc.link] for arc in self.net.arcs if arc.wire in unit.connections]
            failed = frozenset([*map(connection_of, links), *(self.net.names[broker] for broker in unit.brokers)])
            failures.append((Scenario(self.net, (unit,)), self.trips(Network(self.document, failed))))
        return failures


def _among(trips, excluded):
    """Return the trips that neither start nor end at an excluded broker."""
    return {trip for trip in trips if excluded.isdisjoint((trip[1][0], trip[1][-1]))}


# Each premise yields True for a claim of momlint that the reference confirms, and False for one that it refutes.


def an_edge_forwards_nothing(facts):
    arcs = facts.net.arcs
    for path, _ in facts.paths:
        for first, second in pairwise(path):
            yield may_pass_on(facts.net, arcs[first], arcs[second]) and not facts.rim.is_edge(arcs[first].head)


def no_failure_leads_a_message_through_a_passive_edge(facts):
    for _, trips in facts.failures:
        for _, brokers, _ in trips:
            yield facts.rim.passive.isdisjoint(brokers[1:-1])


def no_message_returns_to_a_spoke_from_its_hub(facts):
    for spoke, (_, brokers, _) in product(facts.rim.spokes, facts.normal_trips):
        yield brokers[:3:2] != (spoke, spoke)


def twins_can_be_exchanged(facts):
    for first, second in combinations(sorted(facts.rim.passive & facts.rim.edges), 2):
        if facts.rim.role(first) == facts.rim.role(second):
            exchange = {first: second, second: first}
            for topic, brokers, name in facts.normal_trips:
                yield (topic, tuple(exchange.get(broker, broker) for broker in brokers), name) in facts.normal_trips


def a_path_leads_inwards_then_through_the_core_and_then_outwards(facts):
    families = [*families_of(facts.net, broker_channels(facts.net))]
    for family in families:
        stages = {}
        for stage, channels in enumerate([family.inward, family.core, family.outward]):
            stages.update((channel.arc, stage) for channel in channels)
        nearest_first = [channel.arc for channel in family.inward]
        for path, _ in facts.paths:
            if path[0] in stages:
                order = [stages.get(arc) for arc in path]
                yield None not in order and order == sorted(order)
                positions = [nearest_first.index(arc) for arc in path if arc in nearest_first]
                yield positions == sorted(positions, reverse=True)
                brokers = {end for arc in path for end in (facts.net.arcs[arc].tail, facts.net.arcs[arc].head)}
                yield len(brokers) <= family.longest_path


def a_message_stays_in_one_topic_family(facts):
    families = families_of(facts.net, topic_channels(facts.net))
    arcs_by_family = [{channel.arc for channel in family.channels} for family in families]
    for path, _ in facts.paths:
        yield any(arcs.issuperset(path) for arcs in arcs_by_family)


def a_loop_stays_on_the_cyclic_channels(facts):
    for channels in broker_channels(facts.net), topic_channels(facts.net):
        cyclic = {channel.arc for channel in cyclic_channels(facts.net, channels)}
        for path, loops in facts.paths:
            if loops:
                yield path[-1] in cyclic


def only_the_origins_of_a_region_have_a_loop_or_duplicate(facts):
    regions = Reduction(facts.net, CrossCheck(Engines("graph"), Queries()), Counter()).regions()
    for origin, topic in product(facts.net.origins, TOPICS):
        loops, repeated = facts.network.repeats(facts.net.names[origin], topic)
        if loops or repeated:
            yield any(origin in region.origins and (region.may_loop or not loops) for region in regions)


def a_failure_changes_only_the_trips_of_the_affected_brokers(facts):
    pruner = Pruner(facts.net)
    for scenario, trips in facts.failures:
        affected = pruner.affected(scenario)
        if affected is not None:
            yield _among(trips, affected) == _among(facts.normal_trips, affected)


def a_sole_connection_carries_only_the_messages_of_its_leaves(facts):
    sole_connections = Pruner(facts.net).sole_connections
    for scenario, trips in facts.failures:
        for leaves in filter(None, map(sole_connections.get, scenario.failed[0].connections)):
            yield trips == _among(facts.normal_trips, leaves)


def a_path_to_an_end_has_no_dead_end(facts):
    arcs = facts.net.arcs
    for end in range(len(facts.net.names)):
        kept = without_dead_ends(facts.net, {end}).arcs
        for path, _ in facts.paths:
            if arcs[path[-1]].head == end:
                yield all(arcs[number] in kept for number in path)


PREMISES = [
    an_edge_forwards_nothing,
    no_failure_leads_a_message_through_a_passive_edge,
    no_message_returns_to_a_spoke_from_its_hub,
    twins_can_be_exchanged,
    a_path_leads_inwards_then_through_the_core_and_then_outwards,
    a_message_stays_in_one_topic_family,
    a_loop_stays_on_the_cyclic_channels,
    only_the_origins_of_a_region_have_a_loop_or_duplicate,
    a_failure_changes_only_the_trips_of_the_affected_brokers,
    a_sole_connection_carries_only_the_messages_of_its_leaves,
    a_path_to_an_end_has_no_dead_end,
]


def outcomes(document, premises):
    """Return whether each premise holds in a file. Omit those that claim nothing, or whose search gives up."""
    (loaded,) = open_bytes(text_of(document).encode(), "topology.yaml", Access.of("topology.yaml")).topologies
    if loaded.topology is None or loaded.problems:
        return {}  # Two edits contradict each other.
    facts = Facts(document, loaded.topology)
    results = {}
    for premise in premises:
        with suppress(TooLarge, errors.TooLarge):
            claims = [*premise(facts)]
            if claims:
                results[premise.__name__] = all(claims)
    return results


def series(seeds, generate=generate, premises=PREMISES):
    """Return a line for each refuted premise, and the number of files that confirm each."""
    refuted, confirmed = [], Counter()
    for seed in seeds:
        for name, holds in outcomes(generate(seed), premises).items():
            if holds:
                confirmed[name] += 1
            else:
                refuted.append(f"{seed}: {name}")
    return refuted, confirmed


def main(first, count, series=series):
    refuted, confirmed = series(range(first, first + count))
    print(*refuted, *(f"{number:6} confirm {name}" for name, number in confirmed.items()), sep="\n")
    return 1 if refuted else 0


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
