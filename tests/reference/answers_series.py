"""Compares the answers of both analysers with the references, for every route in every scenario. It runs no check.

python -m tests.reference.answers_series routed FIRST COUNT
python -m tests.reference.answers_series bridged FIRST COUNT
"""

import argparse
import gc
import sys
from collections import Counter, defaultdict
from itertools import pairwise
from random import Random

from momlint.answers.bridged.routes import BridgedAnswers
from momlint.answers.records import MessageQuery
from momlint.answers.routed.routes import RoutedAnswers
from momlint.base.access import Access
from momlint.base.errors import TooLarge
from momlint.checking.reading import open_bytes
from tests.reference import bridged, bridged_comparison, bridged_flow, bridged_generator, routed, routed_series

#: The statuses of a bridged route, from the worst to the best.
_WORST_FIRST = "leaks", "lost", "late", "holds", "exempt", "down", "blocked"


def topology_from(text):
    return open_bytes(text.encode(), "topology.yaml", Access.of("topology.yaml")).topologies[0].topology


def wrong_walks(topology, answer, scenario):
    """Yield what is wrong with the form of an answer's walks. This is the same for both kinds."""
    if answer.status in ("holds", "late", "lost", "in doubt") and not answer.walks:
        yield "has no walk"
    for walk in answer.walks:
        if walk.source != answer.source or any(first.head != second.tail for first, second in pairwise(walk.attempted)):
            yield "has a broken walk"
        if any(hop.link >= 0 and scenario.failure.stops(hop) for hop in walk.hops):
            yield "walks over a failed element"
        if walk.arrives and walk.brokers[-1] != answer.dest:
            yield f"arrives at {topology.brokers[walk.brokers[-1]].id}"
    if answer.walks and (answer.status == "lost") != (answer.stop is not None and answer.status != "exempt"):
        yield f"has the stop {answer.stop and answer.stop.reason}"


# Routed topologies


def routed_document(seed):
    if seed % 5 == 3:
        return routed_series.topology_with_odd_edge(Random(seed), seed // 5)
    return routed_series.topology_of(seed)


def routed_status(network, scenario, route):
    source, dest = network.servers(scenario.failed, route)
    if source is None or dest is None:
        return "down"
    faults = network.route_faults(scenario, route)
    if dest not in network.reachable(scenario.failed, source):
        return "lost" if faults else "exempt"
    if "lost" in faults:
        return "lost"
    if faults & routed.REFUTING:
        return "late"
    return "in doubt" if faults else "holds"


def wrong_routed_paths(topology, network, scenario, answer):
    """Compare each walk with the paths of the reference: its brokers, how it ends, and its latency."""
    if answer.down or answer.is_cut:
        return
    source, dest = topology.brokers[answer.source].id, topology.brokers[answer.dest].id
    own = network.first_paths(scenario, source, dest)
    choices = network.unused_uplinks(scenario.failed, source, dest)
    everything = [path for closed in choices for path in network.paths(scenario, source, dest, closed)]
    for walk in answer.walks:
        brokers = tuple(topology.brokers[broker].id for broker in walk.brokers)
        paths = everything if walk.is_tie else own
        if walk.arrives:
            known = any(path.brokers == brokers and network.latency(path) == walk.latency_ms for path in paths)
        else:
            # A walk may stop before a broker that has no other neighbour.
            known = any(path.end != "arrived" and path.brokers[: len(brokers)] == brokers for path in paths)
        if not known:
            yield f"has the unknown walk {brokers}"


def compare_routed(document, seen):
    """Yield each disagreement about a routed file, and count the statuses in `seen`."""
    network, topology = routed.RoutedNetwork(document), topology_from(routed_series.text_of(document))
    answers, names = RoutedAnswers(topology), [broker.id for broker in topology.brokers]
    routes = {}
    for route in answers.routes():
        routes[routed.Route(route.topic or routed.ALL_PAIRS, names[route.publisher], names[route.subscriber])] = route
    if routes.keys() != set(network.routes()):
        yield "has other routes"
        return
    scenarios = {}
    for scenario in network.scenarios():
        asked = answers.scenario(sorted(scenario.failed), scenario.colour)
        if answers.has_next_hops(asked):
            scenarios[scenario] = asked
    topics = [topic for topic in topology.topics if topic.publishers and topic.subscribers]
    answers.prepare(routes.values(), [*scenarios.values()], topics)
    tallies = answers.tallies(topics, [*scenarios.values()], tied=(), covered=())
    for position, (scenario, asked) in enumerate(scenarios.items()):
        statuses = defaultdict(set)
        for expected_route, route in routes.items():
            answer, expected = answers.of(route, asked), routed_status(network, scenario, expected_route)
            seen[expected] += 1
            without_ties = "holds" if expected == "in doubt" else expected
            statuses[route.topic].add(without_ties)
            wrong = [*wrong_walks(topology, answer, asked), *wrong_routed_paths(topology, network, scenario, answer)]
            if answer.status != expected or answers.of(route, asked, is_brief=True).status != without_ties:
                wrong.append(f"is {answer.status}, and not {expected}")
            yield from (f"{tuple(expected_route)} in {sorted(scenario.failed)} {line}" for line in wrong)
        for topic, by_scenario in zip(topics, tallies, strict=True):
            counted, expected = set(by_scenario.get(position, by_scenario[0]).counts), statuses[topic.name]
            # A route within one broker counts only if it is violated.
            if not (counted <= expected and expected & {"lost", "late"} <= counted):
                yield f"{topic.name} in {sorted(scenario.failed)} counts {sorted(counted)}, and not {sorted(expected)}"


# Bridged topologies


def bridged_statuses(reference, scenario):
    """Map the entry, the two home brokers and whether it is forbidden to the statuses of a route's messages."""
    statuses = defaultdict(set)
    for requirement in reference.requirements:
        publisher, subscriber = requirement.publisher, requirement.subscriber
        if requirement.loss == "partial-loss":
            continue  # That is only a warning, and no route.
        source, dest = scenario.server(publisher, "publishers"), scenario.server(subscriber, "subscribers")
        faults = set(scenario.violations(requirement))
        if not (source and dest):
            status = "down"
        elif faults:
            status = "late" if faults == {"budget"} else "lost"
        else:
            status = "holds" if dest in scenario.network.reachable(source) else "exempt"
        statuses[subscriber.key, publisher.home, subscriber.home, False].add(status)
    for (publisher, _, broker), keys in reference.prohibitions.items():
        for key in keys:
            statuses[key, publisher.home, broker, True].add("blocked")
    for fault in scenario.leaks():
        if fault.kind == "leak":
            statuses[fault.entry, fault.publisher, fault.broker, True].add("leaks")
    return statuses


def worst(statuses):
    return min(statuses, key=_WORST_FIRST.index)


def wrong_statuses(statuses, expected, seen):
    """Compare the worst status between each two brokers, and that of each entry which has the route on both sides.

    If several entries require the same delivery, momlint may count it in only one of them.
    """
    between, expected_between = defaultdict(set), defaultdict(set)
    for merged, by_entry in ((between, statuses), (expected_between, expected)):
        for key, of_entry in by_entry.items():
            merged[key[1:]] |= of_entry
    for key in statuses.keys() & expected.keys():
        if worst(statuses[key]) != worst(expected[key]):
            yield f"{key} is {sorted(statuses[key])}, and not {sorted(expected[key])}"
    for ends in between.keys() | expected_between.keys():
        (publisher, subscriber, is_forbidden), actual, wanted = ends, between[ends], expected_between[ends]
        seen.update([worst(wanted)] if wanted else [])
        # A route within one broker is listed only if a takeover can separate its ends.
        if not actual and publisher == subscriber and not is_forbidden and wanted <= {"holds", "down"}:
            continue
        if not (actual and wanted) or worst(actual) != worst(wanted):
            yield f"{ends} is {sorted(actual)}, and not {sorted(wanted)}"


def wrong_messages(answers, asked, reference, states, seen):
    """Follow one required message between each two brokers, as ``trace`` and ``why`` do."""
    scenario = states[0]
    numbers = {broker.id: number for number, broker in enumerate(answers.topology.brokers)}
    examples = {(entry.publisher.home, entry.subscriber.home): entry for entry in reference.requirements}
    for (home, goal), (publisher, subscriber, topic, _, _) in examples.items():
        if not publisher.has_prefix or subscriber.is_local:
            continue
        # Without its prefix, the topic may be the complete name of another publication.
        name = answers.topology.brokers[numbers[home]].prefix + topic
        answer = answers.message(MessageQuery(numbers[home], numbers[goal], name), asked).route
        expected = "down"
        if scenario.server(publisher, "publishers") and (dest := scenario.server(subscriber, "subscribers")):
            runs = [run for state in states for run in state.runs(publisher, topic)]
            arrivals = [any(copy.header.broker == dest for copy in run.copies) for run in runs]
            is_certain = all(arrives or run.deprives for arrives, run in zip(arrivals, runs, strict=True))
            expected = "lost"
            if any(arrivals):
                expected = "holds" if is_certain else "in doubt"
        seen[f"message {expected}"] += 1
        wrong = [*wrong_walks(answers.topology, answer, asked)]
        if answer.status != expected:
            wrong.append(f"is {answer.status}, and not {expected}")
        yield from (f"the message {(topic, home, goal)} in {sorted(scenario.failed)} {line}" for line in wrong)


def compare_bridged(document, seen):
    """Yield each disagreement about a bridged file, and count the statuses in `seen`."""
    reference, topology = bridged.Reference(document), topology_from(bridged_comparison.text_of(document))
    answers, names = BridgedAnswers(topology), [broker.id for broker in topology.brokers]
    routes, tolerated = [*answers.routes()], reference.tolerated()
    # An entry that shares the publishers of another gets a further topic, at its own place.
    entries = {topic.name: topic.place.path[1] for topic in topology.topics}
    link_of = {bridged_flow.connection_of(link): link["id"] for link in document["links"]}
    scenarios = [
        (reference.stopped(failed), answers.scenario(colour=name))
        for name, failed in reference.failures.get("colours", {}).items()
    ]
    for failed in dict.fromkeys([frozenset(), *tolerated]):
        scenarios.append((failed, answers.scenario([link_of.get(name, name) for name in sorted(failed)])))
    places = reference._places_after_repairs(frozenset().union(*(failed for failed, _ in scenarios)))
    for failed, asked in scenarios:
        # A route must hold wherever an earlier failure has left the links.
        states = [bridged.Scenario(reference, failed, placed=at) for at in places]
        expected, statuses = defaultdict(set), defaultdict(set)
        for state in states:
            for key, in_state in bridged_statuses(reference, state).items():
                expected[key] |= in_state
        for route, answer in zip(routes, answers.of_each(routes, asked), strict=True):
            key = entries.get(route.topic), names[route.publisher], names[route.subscriber], route.is_forbidden
            statuses[key].add(answer.status)
            yield from (f"{key} in {sorted(failed)} {line}" for line in wrong_walks(topology, answer, asked))
        yield from (f"in {sorted(failed)}, {line}" for line in wrong_statuses(statuses, expected, seen))
        yield from wrong_messages(answers, asked, reference, states, seen)


KINDS = {"routed": (routed_document, compare_routed), "bridged": (bridged_generator.generate, compare_bridged)}


def disagreements(kind, seed, seen):
    """Return the disagreements about the file of a seed. `seen` counts the answers and the files that are too large."""
    document_of, compare = KINDS[kind]
    try:
        return [*compare(document_of(seed), seen)]
    except (TooLarge, bridged_flow.TooLarge):
        seen["too large"] += 1
        return []


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("kind", choices=KINDS)
    parser.add_argument("first", type=int, help="the first seed")
    parser.add_argument("count", type=int, help="the number of files")
    arguments = parser.parse_args()
    gc.set_threshold(100_000)
    seen, wrong_files = Counter(), 0
    for seed in range(arguments.first, arguments.first + arguments.count):
        if lines := disagreements(arguments.kind, seed, seen):
            wrong_files += 1
            print(f"{seed}: {lines[0]} ({len(lines)} in all)", flush=True)
    print(f"{arguments.count} files, {wrong_files} with a disagreement: {dict(seen.most_common())}")
    return 1 if wrong_files else 0


if __name__ == "__main__":
    sys.exit(main())
