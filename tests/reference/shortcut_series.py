"""Compares the answer of each bridged shortcut with that of the search which it replaces, in every single failure.

    python -m tests.reference.shortcut_series FIRST COUNT

A check uses only some of these answers, and repeats a violation in the whole topology. This series takes them all. Its
networks are those of `premise_series`, with clients that the reference mostly connects in normal operation.
"""

import random
import sys
from contextlib import suppress
from itertools import islice, pairwise

from momlint.model.bridged.scenarios import Scenario, elements
from momlint.prove.bridged.deliveries.requirements import check_requirements
from momlint.prove.bridged.failures.single_failures import NormalDeliveries, Shortcuts, loss_of
from momlint.prove.bridged.failures.survival import ViolationSearch
from momlint.prove.bridged.loops.search import Outcomes
from tests.reference import premise_series
from tests.reference.bridged_flow import Network, TooLarge
from tests.reference.bridged_networks import (
    NETWORK_EDITS,
    PROPERTY_EDITS,
    add_deduplication,
    add_further_link,
    add_latencies,
    add_link,
    add_standbys,
    skeleton,
)
from tests.support.reductions import forced_reductions

TWINS = ["edge1", "twin1", "twin2", "twin3"]


def _add_race(document, rng):
    """Add deduplication and a hop limit. The first copy to arrive then decides how far a message gets."""
    add_further_link(document, rng)
    add_deduplication(document, rng)
    rng.choice(document["links"])["max_hops"] = rng.choice([2, 3])


def _add_detour(document, rng):
    """Add a cycle that changes the topic or forgets the hops. A message may need it to pass a later link."""
    hub = rng.choice(["hub1", "hub2"])
    document["brokers"]["lab"] = {}
    keys = rng.choice([{"topics": [{"filter": "a/#", "strip": "a/", "add": "b/"}]}, {"forgets": True, "max_hops": 3}])
    add_link(document, **{"from": hub, "to": "lab"}, topics=[{"filter": "a/#"}])
    add_link(document, **{"from": "lab", "to": hub}, **keys)


def _add_growing_loop(document, rng):
    add_link(document, **{"from": "hub1", "to": "hub2"}, topics=[{"filter": "#", "add": "p/"}])


def _rename_in_the_core(document, rng):
    """Rename ``a`` to ``b`` between two hubs, and let the edges' links list both."""
    document["links"][0]["topics"] = [{"filter": "a/#", "strip": "a/", "add": "b/"}, {"filter": "b/#"}]
    for link in document["links"][1:]:
        link["topics"] = [{"filter": "a/#"}, {"filter": "b/#"}]


_FEATURES = [add_standbys, add_standbys, add_latencies, _add_race, _add_detour, _add_growing_loop, _rename_in_the_core]


def _network(rng):
    document = skeleton(rng)
    for feature in rng.sample(_FEATURES, rng.choice([0, 1, 1, 2])):
        feature(document, rng)
    for edit, share in NETWORK_EDITS:
        if rng.random() < share / 4:
            edit(document, rng)
    for name in TWINS[1:]:
        premise_series.add_twin(document, name)
    # The last link belongs to the last twin, which a sample leaves out unless it notices the difference.
    last = document | {"links": document["links"][-1:], "brokers": {TWINS[-1]: document["brokers"][TWINS[-1]]}}
    rng.choice([*PROPERTY_EDITS, _drop_filter, _drop_filter, *[lambda *_: None] * 6])(last, rng)
    return document


def _drop_filter(document, rng):
    link = document["links"][0]
    link["topics"] = link.get("topics", [{"filter": "a/#"}])[:1]


def _arrivals(document, publisher, topic):
    """Return each other broker that gets a message in normal operation, with the name of its copy."""
    found = set()
    with suppress(TooLarge):
        for run in Network(document).runs(publisher, topic):
            found.update((sent.header.broker, sent.header.topic) for sent in run.copies if sent.path)
    return sorted(found)


def _entry(document, topic, rng):
    others = [name for name in document["brokers"] if name not in TWINS]
    publishers = rng.choice([TWINS, [rng.choice(others)], rng.sample([*document["brokers"]], 2)])
    subscriber, name = rng.choice(_arrivals(document, publishers[0], topic) or [(others[0], topic)])
    entry = {"publishers": [*publishers], "subscribers": [*TWINS] if subscriber in TWINS else [subscriber]}
    if name != topic:
        entry["arrives_as"] = name
    return entry


def generate(seed):
    """Return a file with entries of `topics`, or with publications and subscriptions."""
    rng = random.Random(f"shortcuts {seed}")
    document = _network(rng)
    entries = {topic: _entry(document, topic, rng) for topic in ("a/x", "a/y", "b/x")}
    document["failures"] = {"tolerate": {"links": 1}}
    if rng.random() < 0.15:
        home, target = rng.sample([*document["brokers"]], 2)
        document["failures"]["takeover"] = {home: [target]}
    if rng.random() < 0.35:
        document["publications"], document["subscriptions"] = [], []
        for topic, entry in entries.items():
            wanted = rng.choice([entry.get("arrives_as", topic), "+/x", "#"])
            document["publications"] += [{"at": broker, "filter": topic} for broker in entry["publishers"]]
            document["subscriptions"] += [{"at": broker, "filter": wanted} for broker in entry["subscribers"]]
        return document
    for entry in entries.values():
        others = [name for name in document["brokers"] if name not in entry["publishers"] + entry["subscribers"]]
        entry.update(rng.choice([*[{}] * 7, {"never": others[-1:]}, {"max_hops": 2}, {"max_latency_ms": 4}]))
    return document | {"topics": entries}


def _single_failures(net):
    return [Scenario(net, (unit,)) for unit in elements(net)]


def _some_pairs_of_failures(net):
    return [Scenario(net, pair) for pair in islice(pairwise(elements(net)), 0, None, 5)]


def _summary(loss):
    return loss and (loss.first, loss.pairs)


def a_shared_search_gives_the_loss_of_a_single_failure(facts):
    outcomes = Outcomes(facts.net, "graph")
    with forced_reductions():
        outcomes.find_faults()
        required = outcomes.listed.required
        normal = check_requirements(facts.net, requirements=required, undecided=[])
        # A service level asks about only some requirements.
        for requirements in required, required[1:2]:
            if not (outcomes.whole and Shortcuts.cover(facts.net, requirements)):
                continue
            deliveries = NormalDeliveries(facts.net, requirements, normal)
            shortcuts = Shortcuts(outcomes, deliveries)
            failures = _single_failures(facts.net) + _some_pairs_of_failures(facts.net)
            for scenario in filter(shortcuts.decides, failures):
                loss = shortcuts.loss(scenario)
                if loss is not None and shortcuts.may_have_other_topics(scenario):
                    loss = loss_of(deliveries.interrupted(scenario, at_most=loss).items())
                yield _summary(loss) == _summary(loss_of(deliveries.interrupted(scenario).items()))


def _violations(net, requirements):
    """Return the violated routes of normal operation, and then of each single failure."""
    outcomes = Outcomes(net, "graph")
    empty = check_requirements(net, requirements=[], undecided=[])
    normal = ViolationSearch(outcomes, outcomes.pruner, requirements, empty).normally()
    search = ViolationSearch(outcomes, outcomes.pruner, requirements, normal)
    verdicts = [normal, *(search.in_scenario(scenario, requirements, None) for scenario in _single_failures(net))]
    return normal.routes, [(each.undelivered, each.leaked, each.too_far, each.too_slow) for each in verdicts]


def samples_and_signatures_keep_each_violation(facts):
    requirements = Outcomes(facts.net, "graph").listed.required
    plain = _violations(facts.net, requirements)
    with forced_reductions():
        yield _violations(facts.net, requirements) == plain


PREMISES = [a_shared_search_gives_the_loss_of_a_single_failure, samples_and_signatures_keep_each_violation]


def series(seeds):
    return premise_series.series(seeds, generate, PREMISES)


if __name__ == "__main__":
    sys.exit(premise_series.main(*map(int, sys.argv[1:]), series))
