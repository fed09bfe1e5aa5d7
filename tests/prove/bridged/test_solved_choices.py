"""Tests that z3 decides the tolerated failures of a topology with a `choice`."""

from itertools import pairwise, product
from random import Random

import pytest

import momlint
from tests.reference.bridged_comparison import check, disagreements
from tests.support.budget import seeds

WORKERS = """momlint: 1
routing: {protocol: relay}
brokers:
  desk:
  "worker-{n}": {for_each: {n: 1..4}}
  "relay-{n}": {for_each: {n: 1..4}}
  archive:
links:
  - {from: desk, to: "worker-*", choice: {group: workers}}
  - {from: "worker-*", to: "relay-*"}
  - {from: "relay-*", to: archive}
topics:
  jobs: {publishers: [desk], subscribers: [archive], duplicates: allow}
failures:
  tolerate: {links: 3}
"""
#: A fifth worker reaches only three relays, so three failures can strand its jobs.
WEAK_WORKER = WORKERS.replace("  archive:\n", "  archive:\n  spare:\n").replace(
    "topics:",
    """  - {from: desk, to: spare, choice: {group: workers}}
  - {from: spare, to: [relay-1, relay-2, relay-3]}
topics:""",
)


def fault_tolerance(report):
    return next(entry for entry in report.verdict.properties if entry.name == "fault-tolerance")


def test_z3_decides_more_failures_than_the_search_would_try():
    report = momlint.check_text(WORKERS)
    assert report.verdict.status == "proved"
    assert fault_tolerance(report).is_decided_by_solver


def test_a_pick_that_three_failures_strand_is_replayed():
    (finding,) = momlint.check_text(WEAK_WORKER).findings
    assert finding.code == "MOM502"
    assert finding.witness.cut == ("relay-1->archive", "relay-2->archive", "relay-3->archive")


def test_a_fallback_takes_no_job_while_a_worker_has_a_link():
    text = WEAK_WORKER.replace(
        "to: spare, choice: {group: workers}", "to: spare, choice: {group: workers, fallback: true}"
    )
    assert momlint.check_text(text).verdict.status == "proved"


def _choice(rng):
    choice = {"group": rng.choice(["first", "first", "first", "second"])}
    for key, value, share in (("fallback", True, 0.2), ("optional", True, 0.04), ("alternative", "pair", 0.2)):
        if rng.random() < share:
            choice[key] = value
    return choice


def layers_with_choices(rng, feature):
    """Return a topology in which a message crosses two layers of brokers, some of which pick their next link."""
    layers = [["source"], ["a1", "a2", "a3"][: rng.choice([2, 3])], ["b1", "b2"], ["sink"]]
    picking = {name for layer in layers for name in layer if rng.random() < 0.6}
    links = []
    for senders, receivers in pairwise(layers):
        for tail, head in product(senders, receivers):
            link = {"id": f"{tail}-{head}", "from": tail, "to": head, "latency_ms": rng.choice([1, 1, 2])}
            links.append(link | ({"choice": _choice(rng)} if tail in picking and rng.random() < 0.9 else {}))
    # Without a budget, the graph engine would try single failures by itself.
    topic = {"publishers": ["source"], "subscribers": ["sink"], "duplicates": "allow", "max_hops": 9}
    document = {
        "momlint": 1,
        "routing": {"protocol": "relay"},
        "brokers": {name: {} for layer in layers for name in layer},
        "links": links,
        "topics": {"jobs": topic},
        "failures": {"tolerate": rng.choice([{"links": 1}, {"links": 1}, {"brokers": 1, "among": layers[1]}])},
    }
    FEATURES[feature](rng, document)
    return document


def _detour(rng, document):
    tail, head = rng.choice([("a1", "a2"), ("b1", "b2"), ("a1", "source")])
    link = {"id": "detour", "from": tail, "to": head, "latency_ms": 1}
    document["links"].append(link | ({"choice": _choice(rng)} if rng.random() < 0.8 else {}))


def _filter(rng, document):
    rng.choice(document["links"])["topics"] = ["other"]


def _budget(rng, document):
    _detour(rng, document)
    document["routing"]["guard"] = {"visited": "broker"}
    document["topics"]["jobs"] |= rng.choice([{"max_hops": 3}, {"max_latency_ms": 4}, {"max_latency_ms": 5}])


def _hop_limit(rng, document):
    _detour(rng, document)
    document["routing"]["guard"] = {"hops": rng.choice([3, 4])}


def _standby(rng, document):
    link = rng.choice([link for link in document["links"] if "a1" in (link["from"], link["to"])])
    link["alternatives"] = {"a1": ["a2"]}
    document["failures"]["tolerate"] = {"brokers": 1, "among": ["a1", "b1"]}


def _forbidden(rng, document):
    _standby(rng, document)
    document["brokers"]["outside"] = {}
    link = {"id": "out", "from": "b1", "to": "a1", "alternatives": {"a1": ["outside"]}, "choice": _choice(rng)}
    document["links"].append(link | {"latency_ms": 1})
    document["routing"]["guard"] = {"visited": "broker"}
    document["topics"]["jobs"]["never"] = ["outside"]


def _deduplication(rng, document):
    # The reference tries every order of arrival, so it needs a narrow layer.
    document["brokers"].pop("a3", None)
    document["links"] = [link for link in document["links"] if "a3" not in link["id"]]
    document["failures"]["tolerate"] = {"links": 1}
    for link in document["links"]:
        link["deduplicated"] = True


FEATURES = {
    "plain": lambda rng, document: None,
    "filter": _filter,
    "budget": _budget,
    "hop limit": _hop_limit,
    "standby": _standby,
    "forbidden": _forbidden,
    "deduplication": _deduplication,
}


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(3))
@pytest.mark.parametrize("feature", FEATURES)
def test_the_failures_that_z3_selects_give_the_results_of_the_reference(feature, seed):
    document = layers_with_choices(Random(seed), feature)
    assert not disagreements(document, check(document, reduced=True))
