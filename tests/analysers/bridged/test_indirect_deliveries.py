"""Tests the failures of subscriptions that receive renamed topics, or only a part of a publication."""

from __future__ import annotations

import json
import random
from collections import Counter
from itertools import combinations

import pytest

import momlint
from momlint.analysers.bridged.deliveries.undelivered import missing
from momlint.analysers.bridged.fault_tolerance import resilience
from momlint.analysers.bridged.model.form import relay_of
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from tests.analysers.bridged.brute import matches, published
from tests.analysers.bridged.engines import topology_of
from tests.support.budget import examples

RENAMING = {"filter": "line/#", "add": "site/"}
#: A subscription, a link filter that delivers all its messages, and one that delivers only some.
KINDS = {
    "renamed": ("site/#", RENAMING, RENAMING | {"filter": "line/speed"}),
    "part": ("line/+", {"filter": "#"}, {"filter": "line/speed"}),
}
#: One topic of each kind that the filters of `random_design` tell apart.
TOPICS = [first + rest for first in ("a", "b", "c", "s", "s/a", "x") for rest in ("", "/x", "/y", "/x/y")]
PUBLISHED = ["a/#", "a/#", "a/x", "b/#", "+/#", "+/x"]
SUBSCRIBED = ["s/#", "s/a/+", "+/x", "a/+", "#"]


@pytest.fixture(params=["unreduced", "reduced"], autouse=True)
def search(request, monkeypatch):
    if request.param == "reduced":
        monkeypatch.setattr("momlint.analysers.bridged.propagation.outcomes.REDUCE_FROM", 0)
        monkeypatch.setattr("momlint.analysers.bridged.search.scope.FEW", 0)
        monkeypatch.setattr("momlint.analysers.bridged.failure_search.suspects.FEW_FAILURES", 0)
        monkeypatch.setattr("momlint.analysers.bridged.fault_tolerance.outages._WIDE", 6)


def plant(subscription, filters, **failures):
    """Return a plant with one link to the cloud for each filter."""
    links = [
        {"id": f"l{number}", "from": "plant", "to": "cloud", "topics": [entry], "deduplicated": True}
        for number, entry in enumerate(filters)
    ]
    return {
        "momlint": 1,
        "brokers": {"plant": {}, "cloud": {}},
        "routing": {"protocol": "relay", "syntax": "mqtt"},
        "links": links,
        "publications": [{"at": "plant", "filter": "line/#"}],
        "subscriptions": [{"at": "cloud", "filter": subscription}],
        "failures": failures,
    }


def errors(design):
    """Return the code and the failed elements of each error. A design without errors must be proved."""
    report = momlint.check_text(json.dumps(design, indent=1))
    found = [(finding.code, *finding.witness.cut) for finding in report.findings if finding.severity == "error"]
    assert (report.verdict.status == "proved") == (not found)
    return found


@pytest.mark.parametrize("kind", KINDS)
def test_a_tolerated_failure_must_keep_every_message(kind):
    subscription, wide, narrow = KINDS[kind]
    assert errors(plant(subscription, [wide], tolerate={"links": 1})) == [("MOM502", "l0")]
    assert errors(plant(subscription, [wide, narrow], tolerate={"links": 1})) == [("MOM502", "l0")]
    assert errors(plant(subscription, [wide, wide], tolerate={"links": 1})) == []
    assert errors(plant(subscription, [wide, wide, narrow], tolerate={"links": 2})) == [("MOM502", "l0", "l1")]
    assert errors(plant(subscription, [wide, wide, wide], tolerate={"links": 2})) == []


@pytest.mark.parametrize("kind", KINDS)
def test_a_colour_must_keep_every_message(kind):
    subscription, wide, narrow = KINDS[kind]
    assert errors(plant(subscription, [wide, narrow], colours={"cut": ["l0"]})) == [("MOM803",)]
    assert errors(plant(subscription, [wide, narrow], colours={"cut": ["l1"]})) == []


@pytest.mark.parametrize(("prefix", "expected"), [("site/", []), ("spare/", [("MOM502", "plant")])])
def test_a_failover_target_must_rename_alike(prefix, expected):
    design = plant("site/#", [RENAMING], tolerate={"brokers": 1}, takeover={"plant": "spare"})
    design["brokers"]["spare"] = {}
    design["links"].append({"from": "spare", "to": "cloud", "topics": [RENAMING | {"add": prefix}]})
    assert errors(design) == expected


@pytest.mark.parametrize(("own", "other"), [("", "amq/"), ("amq/", ""), ("amq/", "other/topic/")])
@pytest.mark.parametrize(("forwarded", "expected"), [("line/+", []), ("line/speed", [("MOM502", "plant")])])
def test_a_failover_target_may_have_another_prefix(own, other, forwarded, expected):
    design = plant("site/#", [], tolerate={"brokers": 1}, takeover={"plant": "spare"})
    for broker, prefix, topics in (("plant", own, "line/+"), ("spare", other, forwarded)):
        design["brokers"][broker] = {"prefix": prefix} if prefix else {}
        entry = {"filter": prefix + topics, "add": "site/"} | ({"strip": prefix} if prefix else {})
        design["links"].append({"from": broker, "to": "cloud", "topics": [entry]})
    assert errors(design) == expected


@pytest.mark.parametrize(("forwarded", "expected"), [("line/#", []), ("line/speed", [("MOM502", "plant")])])
def test_a_takeover_is_not_blamed_for_the_messages_that_its_target_always_loses(forwarded, expected):
    design = plant("#", [{"filter": "line/#"}], tolerate={"brokers": 1}, takeover={"plant": "spare"})
    design["brokers"]["spare"] = {}
    design["publications"].append({"at": "spare", "filter": "yard/#"})
    design["links"].append({"from": "spare", "to": "cloud", "topics": [{"filter": forwarded}]})
    assert sorted(errors(design)) == [*expected, ("MOM803",)]


@pytest.mark.parametrize(
    ("failures", "error"),
    [({"tolerate": {"brokers": 1}}, ("MOM502", "plant")), ({"colours": {"down": ["plant"]}}, ("MOM803",))],
)
def test_a_split_takeover_must_keep_every_local_message(failures, error):
    design = plant("line/+", [], takeover={"plant": {"publishers": "spare", "subscribers": "cloud"}}, **failures)
    design["brokers"]["spare"] = {}
    design["subscriptions"][0]["at"] = "plant"
    design["links"] = [{"from": "spare", "to": "cloud", "topics": ["line/speed"]}]
    assert errors(design) == [error]
    design["links"][0]["topics"] = ["line/+"]
    assert errors(design) == []


def test_a_filter_counts_as_used_if_publishers_need_it_after_a_takeover():
    design = plant("site/#", [RENAMING], tolerate={"brokers": 1}, takeover={"plant": "spare"})
    design["brokers"] |= {"spare": {}, "hub": {}}
    design["links"].append({"from": "spare", "to": "hub", "topics": [RENAMING, {"filter": "lien/#"}]})
    design["links"].append({"from": "hub", "to": "cloud", "topics": [{"filter": "site/#"}]})

    def unused_filters():
        findings = momlint.check_text(json.dumps(design, indent=1)).findings
        return [finding.data["filter"] for finding in findings if finding.code == "MOM805"]

    assert unused_filters() == ["lien/#"]
    design["failures"]["takeover"] = {"plant": {"subscribers": "spare"}}
    assert unused_filters() == ["line/#", "lien/#", "site/#"]


@pytest.mark.parametrize("filters", [("#", "line/alarm"), ("line/alarm", "#")])
def test_a_wider_publication_does_not_hide_a_covered_one(filters):
    design = plant("+/alarm", [{"filter": "yard/#"}])
    design["publications"] = [{"at": "plant", "filter": pattern} for pattern in filters]
    design["subscriptions"].append({"at": "plant", "filter": "#"})
    assert errors(design) == [("MOM803",)]
    design["links"][0]["topics"].append({"filter": "line/#"})
    assert errors(design) == []


@pytest.mark.slow
def test_many_sites_with_their_own_prefixes_are_decided():
    sites = [f"s{number}" for number in range(resilience.MAX_FAILURES // 2 + 1)]
    design = plant("+/line/#", [], tolerate={"links": 1})
    design["brokers"] = {name: {} for name in (*sites, "east", "west", "cloud")}
    design["publications"] = [{"at": site, "filter": "line/#"} for site in sites]
    for hub in ("east", "west"):
        design["links"].append({"from": hub, "to": "cloud", "deduplicated": True})
        for site in sites:
            entry = RENAMING | {"add": f"{site}/"}
            design["links"].append({"id": f"{site}-{hub}", "from": site, "to": hub, "topics": [entry]})
    assert errors(design) == []
    design["links"][-1]["topics"][0]["filter"] = "line/speed"
    assert errors(design) == [("MOM502", "east->cloud"), ("MOM502", f"{sites[-1]}-east")]


def random_design(draw):
    """Return a design whose links lead to later brokers, so that no message loops."""
    names = [f"n{number}" for number in range(draw.randint(3, 5))]
    has_prefixes = draw.random() < 0.4
    prefixes = {name: draw.choice(["", "p/", "q/r/"]) if has_prefixes else "" for name in names}
    links = []
    for number in range(draw.randint(3, 9)):
        tail, head = sorted(draw.sample(names, 2))
        forwarded, added = draw.choice(["#", "#", "#", "a/#", "a/x", "s/#"]), draw.choice(["", "s/"])
        entry = {"filter": prefixes[tail] + forwarded, "strip": prefixes[tail], "add": prefixes[head] + added}
        entry = {key: value for key, value in entry.items() if value}
        links.append({"id": f"l{number}", "from": tail, "to": head, "topics": [entry]})
        standbys = [name for name in names if name > tail and name != head and prefixes[name] == prefixes[head]]
        if standbys and draw.random() < 0.3:
            links[-1]["alternatives"] = {head: [draw.choice(standbys)]}
    publications = {(draw.choice(names[:2]), draw.choice(PUBLISHED)) for _ in range(3)}
    subscriptions = {(draw.choice(brokers), draw.choice(SUBSCRIBED)) for brokers in (names[2:], names[2:], names)}
    home, *others = draw.sample(names, 3)
    takeover = {home: {"publishers": draw.choice(others), "subscribers": draw.choice(others)}}
    return {
        "momlint": 1,
        "brokers": {name: {"prefix": prefix} if prefix else {} for name, prefix in prefixes.items()},
        "routing": {"protocol": "relay", "syntax": "mqtt"},
        "links": links,
        "publications": [{"at": broker, "filter": pattern} for broker, pattern in sorted(publications)],
        "subscriptions": [{"at": broker, "filter": pattern} for broker, pattern in sorted(subscriptions)],
        "failures": {
            "tolerate": [{"links": 2}, {"brokers": 1}],
            "takeover": takeover if has_prefixes or draw.random() < 0.3 else {},
        },
    }


def arrivals(design, failed):
    """Return whether each message reaches each subscription. Clients without a broker are left out."""
    links = []
    for link in design["links"]:
        heads = [link["to"], *link.get("alternatives", {}).get(link["to"], [])]
        working = [head for head in heads if head not in failed]
        if working and link["id"] not in failed and link["from"] not in failed:
            links.append(link | {"to": working[0]})
    text, takeover = json.dumps(design | {"links": links}), design["failures"]["takeover"]

    def server(broker, role):
        return takeover.get(broker, {}).get(role) if broker in failed else broker

    prefixes = {name: broker.get("prefix", "") for name, broker in design["brokers"].items()}
    results = {}
    for publication in design["publications"]:
        source = server(publication["at"], "publishers")
        for topic in TOPICS:
            if source is None or not matches("mqtt", publication["filter"], topic):
                continue
            sent = prefixes[source] + topic
            spots = [(source, sent), *published(text, source, sent).arrivals]
            for subscription in design["subscriptions"]:
                if dest := server(subscription["at"], "subscribers"):
                    key = publication["at"], publication["filter"], topic, subscription["at"], subscription["filter"]
                    wanted = prefixes[dest] + subscription["filter"]
                    results[key] = any(at == dest and matches("mqtt", wanted, name) for at, name in spots)
    return results


def broken_routes(normal):
    """Return the source, broker and filter of each subscription that misses a covered publication."""
    broken = set()
    for (source, publication, _, dest, subscription), arrives in normal.items():
        topics = [topic for topic in TOPICS if matches("mqtt", publication, topic)]
        if not arrives and all(matches("mqtt", subscription, topic) for topic in topics):
            broken.add((source, dest, subscription))
    return broken


def owed_messages(design):
    """Return the messages that arrive normally, except between ends that already miss a covered publication."""
    normal = arrivals(design, ())
    broken = broken_routes(normal)
    return [key for key, arrives in normal.items() if arrives and (key[0], *key[3:]) not in broken]


def harmful(design, failures):
    """Return the failures that stop a message."""
    owed, found = owed_messages(design), set()
    for failed in failures:
        after = arrivals(design, failed)
        if not all(after.get(message, True) for message in owed):
            found.add(failed)
    return found


@pytest.mark.slow
def test_normal_operation_agrees_with_brute_force(monkeypatch):
    monkeypatch.setattr("momlint.analysers.bridged.deliveries.undelivered.UNREDUCED_UP_TO", 0)
    for seed in range(examples(1000)):
        monkeypatch.setattr("momlint.analysers.bridged.matching.automata.FEW_FLOATING", seed % 2 * 8)
        design = random_design(random.Random(seed))
        outcomes = Outcomes(relay_of(topology_of(json.dumps(design, indent=1))), "graph")
        outcomes.find_faults()
        names, reported = outcomes.relay.names, set()
        for message in missing(outcomes):
            if message.is_known:
                reported.add((names[message.source], names[message.need.broker], message.need.name))
        normal, losing = arrivals(design, ()), set()
        for (source, _, topic, dest, subscription), arrives in normal.items():
            if not arrives and matches("mqtt", subscription, topic):
                losing.add((source, dest, subscription))
        assert broken_routes(normal) <= reported <= losing, seed


@pytest.mark.slow
def test_failures_agree_with_brute_force(monkeypatch):
    sizes = Counter()
    for seed in range(examples(400)):
        # Every other design takes the search for many floating filters.
        monkeypatch.setattr("momlint.analysers.bridged.matching.automata.FEW_FLOATING", seed % 2 * 8)
        design = random_design(random.Random(seed))
        links = [link["id"] for link in design["links"]]
        singles = harmful(design, [(name,) for name in [*links, *design["brokers"]]])
        pairs = harmful(design, combinations([link for link in links if (link,) not in singles], 2))
        outcomes = Outcomes(relay_of(topology_of(json.dumps(design, indent=1))))
        outcomes.find_faults()
        reported = {draft.witness.cut for draft in resilience.cuts(outcomes)}
        assert reported - pairs == singles, seed
        assert bool(reported & pairs) == bool(pairs), seed
        sizes.update(map(len, reported))
    assert sizes.keys() == {1, 2}
