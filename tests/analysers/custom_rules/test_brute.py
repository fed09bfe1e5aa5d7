"""Compares the engines with the reference for custom rules on random topologies."""

from __future__ import annotations

import random
from contextlib import nullcontext
from itertools import product

import pytest

from momlint.analysers.custom_rules.form import CustomRule, RuleSelector
from momlint.findings import Report
from momlint.lint import Options, lint_bytes, merge
from tests.analysers.custom_rules.making import add_tags, policy
from tests.reference.routed import ALL_PAIRS, NORMAL, ROLES, RoutedNetwork, Scenario
from tests.reference.routed_generator import random_topology
from tests.reference.routed_series import text_of
from tests.support.budget import ALL
from tests.support.reductions import forced_reductions

A_BLOCK = 20
#: The number of topologies tested per block.
TRIED = A_BLOCK if ALL else 6
BLOCKS = {"auto": (60, 1), "graph": (100, 1), "smt": (30, 1)}


def tagged_topology(rng):
    topology = random_topology(rng, shared_topics=False, split_takeover=False)
    add_tags(rng, topology)
    return topology


def tagged_routes(network, tag):
    """Return the routes between two brokers of the topics that have a tag, or of all topics."""
    routes = [route for route in network.routes() if route.publisher != route.subscriber]
    return [route for route in routes if tag is None or tag in network.topics.get(route.topic, {}).get("tags", ())]


def all_paths(network, scenario, route):
    """Yield the path of a route for each uplink and tie, after any failover."""
    ends = network.servers(scenario.failed, route)
    for closed in network.unused_uplinks(scenario.failed, *ends) if None not in ends else ():
        yield from network.paths(scenario, *ends, closed)


def paths(network, tag):
    """Yield each route of the tagged topics with each path, in each scenario in which the brokers have routes."""
    for scenario, route in product(network.scenarios(), tagged_routes(network, tag)):
        if scenario.colour or not network.recovery:
            yield from ((scenario, route, path) for path in all_paths(network, scenario, route))


def leaves(network, tag):
    """Return the topics whose messages reach a broker outside the EU."""
    outside = {name for name, broker in network.brokers.items() if "eu" not in broker["tags"]}
    broken = set()
    for name, topic in network.topics.items():
        if (tag is None or tag in topic["tags"]) and any(outside.intersection(topic[role]) for role in ROLES):
            broken.add(name)
    for scenario, route, path in paths(network, tag):
        # Without topics, clients are only assumed at every broker, so their location is not a violation.
        if outside.isdisjoint(route[1:]) and outside & {*path.brokers, *network.servers(scenario.failed, route)}:
            broken.add(route.topic)
    return broken


def too_long(network, tag, most, between_sites):
    """Return the topics that have a path of more than `most` hops."""
    broken = set()
    for _, (topic, *homes), path in paths(network, tag):
        sites = {network.brokers[home].get("site", home) for home in homes}
        if path.end == "arrived" and len(path.arcs) > most and not (between_sites and len(sites) == 1):
            broken.add(topic)
    return broken


def does_not_survive(network, tag, links, brokers):
    """Return the topics that some failures make lose messages, and whether a needed colour is missing."""
    routes, broken = tagged_routes(network, tag), set()
    colour_of = {failed: name for name, failed in network.colours.items()}
    failures = {NORMAL.failed, *network.failures_within({"links": links, "brokers": brokers})}
    for failed, route in product(failures, routes):
        if any(path.end != "arrived" for path in all_paths(network, Scenario(failed, colour_of.get(failed)), route)):
            broken.add(route.topic)
    return broken, bool(routes and network.recovery and not failures <= colour_of.keys())


def report(text: str, policies: tuple[CustomRule, ...], engine: str) -> Report:
    options = Options(engine=engine, select=("ACME",), policies=policies)  # type: ignore[arg-type]
    return merge([lint_bytes(text.encode(), "estate.yaml", options)], options)


def topics_of(found: Report, code: str) -> tuple[bool, set[str]]:
    """Return whether a rule is violated, and by which topics."""
    own = [finding for finding in found.findings if finding.code == code]
    names = {name for finding in own if finding.affected for name in finding.affected.topics or (ALL_PAIRS,)}
    return bool(own), names


@pytest.mark.parametrize(
    ("engine", "block"),
    [(engine, block) for engine, (every, few) in BLOCKS.items() for block in range(every if ALL else few)],
)
@pytest.mark.slow
def test_policies_match_brute_force(engine: str, block: int) -> None:
    seen = set()
    for seed in range(block * A_BLOCK, block * A_BLOCK + TRIED):
        rng = random.Random(f"policies {seed}")
        topology = tagged_topology(rng)
        text, model = text_of(topology), RoutedNetwork(topology)
        topics = rng.choice([RuleSelector(tags=("pii",)), RuleSelector(tags=("pii",)), RuleSelector()])
        tag = topics.tags[0] if topics.tags else None
        most, sites = rng.randint(1, 3), rng.random() < 0.5
        fail = rng.choice([(1, 0, 0), (2, 0, 0), (0, 1, 0), (1, 1, 0)])
        within = policy("stays-within", "ACME1", topics=topics, brokers=RuleSelector(tags=("eu",)))
        hops = policy("hops-within", "ACME2", topics=topics, at_most=most, between_sites=sites)
        lives = policy("survives", "ACME3", topics=topics, links_fail=fail[0], brokers_fail=fail[1])
        with forced_reductions() if engine == "graph" else nullcontext():
            found = report(text, (within, hops, lives), engine)
        assert {finding.code for finding in found.findings} <= {"ACME1", "ACME2", "ACME3"}, (seed, found.findings, text)
        assert not found.summary.undecided, (seed, text)

        gone, long = leaves(model, tag), too_long(model, tag, most, sites)
        assert topics_of(found, "ACME1") == (bool(gone), gone), (seed, text)
        assert topics_of(found, "ACME2") == (bool(long), long), (seed, text)
        lost, without_colour = does_not_survive(model, tag, *fail[:2])
        is_broken, names = topics_of(found, "ACME3")
        assert is_broken == bool(lost or without_colour), (seed, fail, lost, text)
        # The result is unknown for a failure that has no colour.
        if not without_colour:
            assert names == lost, (seed, fail, text)
        seen.update(code for code, some in (("in", gone), ("hops", long), ("lives", lost)) if some)
        seen.update(code for code, some in (("not in", gone), ("not hops", long), ("not lives", lost)) if not some)
    assert len(seen) == 6, seen


@pytest.mark.slow
def test_each_cause_is_reported_once() -> None:
    """A rule reports each disallowed broker, or each topic with a long path, only once."""
    for seed in range(60 if ALL else 10):
        rng = random.Random(f"causes {seed}")
        text = text_of(tagged_topology(rng))
        within = policy("stays-within", "ACME1", brokers=RuleSelector(tags=("eu",)))
        hops = policy("hops-within", "ACME2", at_most=1)
        found = report(text, (within, hops), "graph").findings
        outside = [finding.data["broker"] for finding in found if finding.code == "ACME1"]
        assert len(outside) == len(set(outside))
        long = [finding.data.get("topic") for finding in found if finding.code == "ACME2"]
        assert len(long) == len(set(long))
