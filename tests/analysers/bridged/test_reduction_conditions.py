"""Breaks one condition of a reduction at a time. Random files seldom have these faults."""

from collections import defaultdict
from itertools import product

import pytest

from momlint.analysers.bridged.matching.patterns import Language
from momlint.analysers.bridged.propagation import outlines
from momlint.findings.verdict import Trusted
from tests.reference.bridged import faults_of
from tests.reference.bridged_comparison import check, disagreements
from tests.reference.bridged_topics import matches
from tests.reference.reduction_series import differences

EDGES = ["edge1", "edge2", "edge3"]


def topology(brokers, links, **sections):
    numbered = [{"id": f"l{number}", **link} for number, link in enumerate(links)]
    routing = {"protocol": "relay", "guard": {"split_horizon": "connection"}}
    return {"momlint": 1, "routing": routing, "brokers": {name: {} for name in brokers}, "links": numbered, **sections}


def link(tail, head, *filters, **keys):
    return {"from": tail, "to": head, "topics": [{"filter": text} for text in filters or ["#"]], **keys}


#: The keys of a link that keep the messages of its sender from a subscription to ``a/#``.
BLOCKED_LINKS = {
    "hop limit": {"max_hops": 0},
    "filter": {"topics": [{"filter": "b/#"}]},
    "exclusion": {"topics": [{"filter": "a/#", "deny": True}, {"filter": "#"}]},
    "earlier renaming": {"topics": [{"filter": "a/#", "add": "p/"}, {"filter": "a/x"}]},
    "replacement": {"topics": [{"filter": "a/#", "to": "b"}]},
}


@pytest.mark.parametrize("name", BLOCKED_LINKS)
def test_a_blocked_last_hop_serves_no_subscription(name):
    subscriptions = [{"at": "hub", "filter": "a/#"}]
    document = topology(["edge", "hub"], [link("edge", "hub") | BLOCKED_LINKS[name]], subscriptions=subscriptions)
    assert {fault.kind for fault in faults_of(document)} == {"loss"}
    assert disagreements(document, check(document, reduced=True)) == []


def test_filters_with_one_rest_in_an_outline_match_the_same_endings():
    language = Language("mqtt")
    levels = [words for count in range(4) for words in product("ab+", repeat=count)]
    filters = ["/".join([*words, last]) for words in levels for last in "a#"]
    endings = [words for count in range(3) for words in product("abc", repeat=count)]
    matched = defaultdict(set)
    for text, prefix in product(filters, [("a",), ("a", "b"), ("a", "b", "a")]):
        rest = outlines._rest(language.filter(text), prefix, language.separator)
        matched[rest].add(tuple(matches("mqtt", text, "/".join(prefix + ending)) for ending in endings))
    assert len(matched) > 10
    assert [rest for rest, results in matched.items() if len(results) > 1] == []


def test_twins_must_agree_about_the_name_under_which_a_topic_arrives():
    links = [link("cloud", "hub") | {"topics": [{"filter": "a/#", "strip": "a/", "add": "b/"}]}]
    links += [link("hub", edge, "a/#", "b/#") for edge in EDGES[:2]]
    links.append(link("hub", EDGES[2], "a/#"))
    entry = {"publishers": ["cloud"], "subscribers": EDGES, "arrives_as": "b/x"}
    document = topology(["cloud", "hub", *EDGES], links, topics={"a/x": entry})
    assert {fault.broker for fault in faults_of(document)} == {"edge3"}
    assert differences(document) == []


def test_a_branch_may_need_a_detour_through_the_core():
    """Only the way through the ring renames the topic, so its failure cuts two leaves of one hub apart."""
    links = [link("edge1", "hub", "a/#"), link("hub", "edge2", "b/#"), link("hub", "top", "a/#", connection="trunk")]
    links += [link("top", "hub", "b/#", connection="trunk"), link("top", "lab", "a/#")]
    links.append(link("lab", "top") | {"topics": [{"filter": "a/#", "strip": "a/", "add": "b/"}]})
    clients = {"publications": [{"at": "edge1", "filter": "a/x"}], "subscriptions": [{"at": "edge2", "filter": "+/x"}]}
    document = topology(["edge1", "edge2", "hub", "top", "lab"], links, **clients)
    assert differences(document) == []


def test_a_failure_may_let_a_copy_with_too_many_hops_win_a_race():
    """The way over the standby is the longer one, and the last link admits only the copy with two hops."""
    keys = {"deduplicated": True}
    links = [link("edge", "hub", **keys), link("edge", "lab", alternatives={"lab": ["spare"]})]
    links += [link("spare", "hub", **keys), link("hub", "cloud", max_hops=2)]
    entry = {"publishers": ["edge"], "subscribers": ["cloud"]}
    failures = {"tolerate": {"brokers": 1, "among": ["lab"]}}
    document = topology(["edge", "lab", "spare", "hub", "cloud"], links, topics={"a/x": entry}, failures=failures)
    assert {(fault.kind, fault.failed) for fault in faults_of(document)} == {("loss", ("lab",))}
    assert differences(document) == []


def test_each_failure_that_leaks_a_topic_through_another_filter_is_found():
    brokers, links = ["cloud", "hub"], [link("cloud", "hub")]
    for number in range(3):
        archive, vault = f"archive{number}", f"vault{number}"
        brokers += [archive, vault]
        links.append(link("hub", archive, alternatives={archive: [vault]}))
    entry = {"publishers": ["cloud"], "subscribers": ["hub"], "never": brokers[3::2]}
    failures = {"tolerate": {"brokers": 1, "among": brokers[2::2]}}
    document = topology(brokers, links, topics={"a/x": entry}, failures=failures)
    assert len({fault.failed for fault in faults_of(document) if fault.kind == "leak"}) == 3
    assert differences(document) == []


@pytest.mark.parametrize(("last_keys", "is_reduced"), [({}, True), ({"max_hops": 5}, False)])
def test_the_verdict_says_whether_z3_saw_only_some_publishers(last_keys, is_reduced, monkeypatch):
    monkeypatch.setattr("momlint.analysers.bridged.deliveries.confirming.FEW_PUBLISHERS", 0)
    links = [link("edge1", "hub"), link("edge2", "hub"), link("edge3", "hub", **last_keys)]
    report = check(topology(["hub", *EDGES], links, topics={"a/x": {"publishers": EDGES, "subscribers": ["hub"]}}))
    (delivery,) = (entry for entry in report.verdict.properties if entry.name == "delivery")
    assert (Trusted.REDUCED_NETWORK in delivery.trusted) == is_reduced
