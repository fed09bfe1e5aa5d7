"""Tests that each requirement checks something, and that overlapping entries share their publishers."""

import json
from itertools import product
from random import Random

import pytest

import momlint
from tests.support.budget import seeds
from tests.support.repositories import verdict
from tests.support.verdicts import proved_routes

MESH = "momlint: 1\nbrokers: {a: {site: x}, b: , c: {site: x}, d: }\n"
STARTS = {
    "routed": MESH + 'links: [["*", "*"]]\n',
    "bridged": MESH + 'routing: {protocol: relay}\nlinks: [{between: ["*", "*"], deduplicated: true}]\n',
}
TOPICS = "topics:\n  t: {publishers: [a], subscribers: [b]}\n"


def outcome(text):
    report = momlint.check_text(text, engine="graph")
    return [finding for finding in report.findings if finding.severity != "note"], verdict(report)


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("topics: {u: {publishers: [d], subscribers: [d]}}", "`u` checks nothing"),
        (TOPICS + "  u: {publishers: [d], subscribers: [d], max_hops: 1}", "`max_hops` checks nothing"),
        (TOPICS + '  u: {publishers: ["{x}"], subscribers: ["{x}"]}', "each broker with itself"),
        (TOPICS + "failures: {tolerate: [{links: 1}, {groups: 1}]}", "no group"),
        (TOPICS + "groups: {rack: []}\nfailures: {tolerate: {groups: 1}}", "no group"),
        (TOPICS + "failures: {tolerate: [{links: 1}, {brokers: 1, among: [a]}]}", "exempts every route"),
        (TOPICS + "failures: {tolerate: {brokers: 1, among: [d]}, takeover: {a: c}}", "`takeover` checks nothing"),
    ],
)
@pytest.mark.parametrize("kind", STARTS)
def test_an_empty_requirement_is_no_proof(kind, text, words):
    (finding,), sentence = outcome(STARTS[kind] + text)
    assert (finding.code, sentence.partition(":")[0]) == ("MOM205", "Failed")
    assert words in finding.message


@pytest.mark.parametrize(
    "keys", ["subscribers: [b], never: [a]", "subscribers: [b], never_others: [a, b]", "tags: [x]"]
)
def test_a_bridged_entry_needs_a_subscriber_or_a_forbidden_broker(keys):
    (finding,), sentence = outcome(f"{STARTS['bridged']}{TOPICS}  u: {{publishers: [a], {keys}}}")
    assert (finding.code, sentence.partition(":")[0]) == ("MOM205", "Failed")


@pytest.mark.parametrize(
    "text",
    [
        TOPICS + "  u: {publishers: [d], subscribers: [d]}",
        TOPICS + "colours: {red: [a]}\nfailures: {takeover: {a: c, c: a}}",
        'topics: {"m/eu/#": {publishers: [a]}, "m/+/fx": {subscribers: [d]}}',
        "topics: {u: {publishers: [a], subscribers: [a]}}\ncolours: {red: [a]}\nfailures: {takeover: {a: c}}",
    ],
)
@pytest.mark.parametrize("kind", STARTS)
def test_a_harmless_entry_keeps_the_proof(kind, text):
    findings, sentence = outcome(STARTS[kind] + text)
    assert findings == []
    assert sentence.startswith("Proved: ")
    assert not sentence.startswith("Proved: .")


@pytest.mark.parametrize(
    "failure", ["colours: {red: [a, c]}", "tolerate: [{sites: 1}, {links: 1}]", "tolerate: {brokers: 2, among: [a, c]}"]
)
@pytest.mark.parametrize("kind", STARTS)
def test_a_takeover_needs_a_working_target(kind, failure):
    start = STARTS[kind].replace("d: }", "d: {site: y}}")
    if kind == "bridged":  # In this mesh, `b` also relays, and so needs a site.
        start = start.replace("b: ,", "b: {site: z},")
    (finding,), _ = outcome(f"{start}{TOPICS}failures: {{takeover: {{a: c}}, {failure}}}")
    assert (finding.code, finding.reason, finding.data["adopter"]) == ("MOM409", "fail-with-target", "c")


def names_of(levels):
    """Return the topics of three levels that a filter matches. `...` stands for the remaining levels."""
    choices = ["xyz" if level in ("?", "...") else level for level in levels]
    return set(product(*choices, *["xyz"] * (3 - len(levels))))


@pytest.mark.slow
@pytest.mark.parametrize("protocol", ["shortest-path", "relay"])
def test_a_subscriber_needs_every_publisher_of_its_topics(protocol):
    syntaxes = {"mqtt": "/+#", "nats": ".*>", "amqp": ".*#", "jms": ".*>", "kafka": ".?*"}
    results = set()
    for seed in seeds(20):
        rng = Random(seed)
        syntax = rng.choice(list(syntaxes))
        separator, single, rest = syntaxes[syntax]
        filters = [rng.choices("xy?", k=3), rng.choice([rng.choices("xy?", k=3), [rng.choice("xy"), "..."]])]
        topics = {}
        for levels, (publisher, subscriber) in zip(filters, rng.sample(["ab", "cd"], 2), strict=True):
            text = separator.join({"?": single, "...": rest}.get(level, level) for level in levels)
            topics[publisher] = {"topic": text, "publishers": [publisher], "subscribers": [subscriber]}
        links = [{"from": tail, "to": head} for tail, head in ("ab", "cd", "cb")]  # Nothing leads from `a` to `d`.
        routing = {"protocol": protocol, "syntax": syntax}
        document = {"momlint": 1, "brokers": [*"abcd"], "routing": routing, "links": links, "topics": topics}
        expected = "Failed" if names_of(filters[0]) & names_of(filters[1]) else "Proved"
        assert outcome(json.dumps(document))[1].startswith(expected), document
        results.add(expected)
    assert len(results) == 2


def test_an_overlap_requires_only_the_common_topics_that_are_not_forbidden():
    text = """routing: {protocol: relay}
links: [{from: a, to: b}, {from: c, to: d}, {from: a, to: d, topics: [{filter: m/eu/fx}]}]
topics:
  "m/eu/#": {publishers: [a], subscribers: [b], never: [c]}
  "m/+/fx": {subscribers: [c, d]}
  m/us/fx: {publishers: [c]}
"""
    assert proved_routes(outcome(MESH + text)[1]) == 3
    assert outcome(MESH + text.replace("m/eu/fx", "m/eu/bonds"))[1].startswith("Failed")
