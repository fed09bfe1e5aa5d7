"""Gives the last of three alike leaves one other property. The reductions check only two leaves that are alike."""

import pytest

from tests.reference.bridged import faults_of
from tests.reference.bridged_comparison import check, disagreements
from tests.reference.bridged_twins import series
from tests.support.budget import seeds

EDGES = ["edge1", "edge2", "edge3"]
#: The keys that the link and the broker of the last edge get. Each breaks delivery or a budget in both directions.
ODD_KEYS = {
    "filter": ({"topics": [{"filter": "line/speed"}]}, {}),
    "denial": ({"topics": [{"filter": "line/#", "deny": True}]}, {}),
    "added prefix": ({"topics": [{"filter": "line/#", "add": "site/"}]}, {}),
    "stripped prefix": ({"topics": [{"filter": "line/#", "strip": "line/"}]}, {}),
    "latency": ({"latency_ms": 50}, {}),
    "processing time": ({}, {"processing_ms": 50}),
    "broker prefix": ({}, {"prefix": "site/"}),
}


def fleet(role, link_keys, broker_keys):
    """Return edges that have one role, behind a hub that leads to the other client."""
    links = []
    for ends in (*((edge, "hub") for edge in EDGES), ("hub", "cloud")):
        tail, head = ends if role == "publishers" else ends[::-1]
        link = {"id": f"of-{ends[0]}", "from": tail, "to": head, "latency_ms": 1, "topics": [{"filter": "line/#"}]}
        links.append(link | (link_keys if EDGES[-1] in ends else {}))
    entry = {"publishers": ["cloud"], "subscribers": ["cloud"], "max_latency_ms": 10} | {role: EDGES}
    brokers = {name: {} for name in ("cloud", "hub", *EDGES)} | {EDGES[-1]: broker_keys}
    routing = {"protocol": "relay"}
    return {"momlint": 1, "brokers": brokers, "routing": routing, "links": links, "topics": {"line/#": entry}}


def assert_found(document):
    assert [*faults_of(document)]
    assert disagreements(document, check(document, reduced=True)) == []


@pytest.mark.every_case
@pytest.mark.parametrize("role", ["publishers", "subscribers"])
@pytest.mark.parametrize("name", ODD_KEYS)
def test_the_reductions_keep_a_leaf_that_differs(name, role):
    assert not [*faults_of(fleet(role, {}, {}))]
    assert_found(fleet(role, *ODD_KEYS[name]))


@pytest.mark.slow
def test_a_fallback_can_take_the_message_of_a_specification():
    outcomes = series([388])
    assert outcomes
    assert outcomes.keys() <= {"holds", "fails", "odd"}


def test_the_reductions_keep_a_leaf_with_another_hop_limit():
    assert_found(fleet("subscribers", {"max_hops": 1}, {}))


@pytest.mark.parametrize("level", ["third", "$third"])
def test_the_reductions_keep_a_leaf_whose_own_level_a_filter_tells_apart(level):
    document = fleet("publishers", {}, {})
    for link, own in zip(document["links"], ["first", "second", level], strict=False):
        link["topics"] = [{"filter": "line/#", "add": f"{own}/"}]
    document["links"][-1]["topics"] = [{"filter": "third/#", "deny": True}, {"filter": "#"}]
    document["topics"]["line/#"]["arrives_as"] = "+/line/#"
    assert_found(document)


@pytest.mark.slow
def test_a_specification_holds_for_alike_edges_only_if_it_holds_for_each():
    # The seeds 2 and 18 take three times as long as the rest of the sample.
    outcomes = series(sorted({*seeds(30)} - {2, 18}))
    assert outcomes.keys() == {"holds", "fails", "odd"}


@pytest.mark.parametrize("unprotected", [[], ["hub"], EDGES[:2]])
@pytest.mark.parametrize("role", ["publishers", "subscribers"])
def test_the_failure_of_one_uplink_gives_the_findings_of_its_twins(role, unprotected, monkeypatch):
    document = fleet(role, {}, {})
    document["failures"] = {"tolerate": {"links": 1}} | ({"unprotected": unprotected} if unprotected else {})
    searched = check(document)
    assert disagreements(document, searched) == []
    monkeypatch.setattr("momlint.prove.bridged.failures.tolerated_failures.TWINS_FROM", 0)
    assert check(document).findings == searched.findings
    monkeypatch.setattr("momlint.prove.bridged.failures.tolerated_failures.FEW_FAILURES", 0)
    monkeypatch.setattr("momlint.prove.bridged.failures.tolerated_failures._MANY_FAILURES", 0)
    assert check(document).findings == searched.findings
