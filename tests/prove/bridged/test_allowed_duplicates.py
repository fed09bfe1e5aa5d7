"""Tests ``duplicates: allow``, and the copies that a subscriber reads under several names."""

import json
from contextlib import nullcontext
from functools import partialmethod

import pytest

import momlint
from momlint.model.topology.resolution.resolve import Resolver
from tests.prove.bridged.requirements.client_hops import RUN, hop
from tests.support.reductions import forced_reductions
from tests.support.repositories import check, mosquitto, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

TWO_PATHS = ["{from: a, to: b}", "{from: b, to: c}", "{from: a, to: c}"]
ALLOWING = '"t/#": {publishers: [a], subscribers: [c], duplicates: allow}'
STRICT = '"t/#": {publishers: [a], subscribers: [c]}'
#: `c` gets `t/x` from `a`, and `b/t/x` over `b`.
TWO_NAMES = [
    '{from: a, to: b, topics: ["t/#"]%s}',
    '{from: b, to: c, topics: [{filter: "t/#", add: b/}]}',
    '{from: a, to: c, topics: ["t/#"]%s}',
]
WIDE = '"t/#": {publishers: [a], subscribers: [c], arrives_as: "#"}'


def topology(links, *entries, rest="", brokers="[a, b, c]"):
    head = f"momlint: 1\nrouting: {{product: mosquitto}}\nbrokers: {brokers}\nlinks:\n"
    lines = [*(f"  - {link}" for link in links), "topics:", *(f"  {entry}" for entry in entries)]
    return head + "\n".join(lines) + f"\n{rest}"


def two_names(keys=""):
    return [link.replace("%s", keys) for link in TWO_NAMES]


def checked(text):
    write({"topology.yaml": text})
    return check("topology.yaml")


def faults(report):
    return [finding for finding in report.findings if finding.severity != "note"]


#: Each file, with the brokers that get a duplicate.
CASES = {
    "allowed": (topology(TWO_PATHS, ALLOWING), []),
    "not allowed": (topology(TWO_PATHS, STRICT), ["c"]),
    "also required without the key": (topology(TWO_PATHS, ALLOWING, "t/x: {subscribers: [c]}"), ["c"]),
    "also a subscription": (topology(TWO_PATHS, ALLOWING, rest='subscriptions: [{at: c, filter: "#"}]'), ["c"]),
    "another topic": (topology(TWO_PATHS, ALLOWING, "u: {publishers: [a], subscribers: [c]}"), ["c"]),
    "an entry without publishers": (
        topology(TWO_PATHS, "t/x: {publishers: [a]}", '"t/#": {subscribers: [c], duplicates: allow}'),
        [],
    ),
    "a later broker": (
        topology([*TWO_PATHS, "{from: c, to: d}"], ALLOWING, "t/x: {subscribers: [d]}", brokers="[a, b, c, d]"),
        ["d"],
    ),
    "two names": (topology(two_names(), WIDE), ["c"]),
    "two names, allowed": (topology(two_names(), WIDE[:-1] + ", duplicates: allow}"), []),
    "a subscription for each name": (topology(two_names(), STRICT, rest='subscriptions: [{at: c, filter: "b/#"}]'), []),
    "two names of a choice": (topology(two_names(", choice: {group: either}"), WIDE), []),
    "two names with deduplication": (topology(two_names(", deduplicated: true"), WIDE), ["c"]),
    "its own message under another name": (
        topology(
            ['{from: a, to: b, topics: ["t/#"]}', '{from: b, to: a, topics: [{filter: "t/#", add: b/}]}'],
            '"t/#": {publishers: [a], subscribers: [b]}',
            rest='subscriptions: [{at: a, filter: "#"}]',
            brokers="[a, b]",
        ),
        ["a"],
    ),
    "two names at a failover target": (
        topology(
            [*two_names(), '{from: a, to: d, topics: ["t/#"]}'],
            WIDE.replace("[c]", "[d]"),
            rest='subscriptions: [{at: c, filter: "b/#"}]\n'
            "failures: {tolerate: {brokers: 1, among: [d]}, takeover: {d: [c]}}",
            brokers="[a, b, c, d]",
        ),
        ["c"],
    ),
    "two names at a leaf behind a standby": (
        topology(
            [
                '{from: a, to: b, topics: ["t/#"]}',
                '{from: a, to: e, topics: [{filter: "t/#", add: e/}], alternatives: {e: [b]}}',
                "{from: b, to: c}",
            ],
            WIDE,
            rest="failures: {tolerate: {brokers: 1, among: [e]}}",
            brokers="[a, b, c, e]",
        ),
        ["c"],
    ),
}


@pytest.mark.parametrize("is_reduced", [False, True])
@pytest.mark.parametrize("name", CASES)
def test_copies_are_counted_for_each_subscriber(name, is_reduced):
    text, brokers = CASES[name]
    with forced_reductions() if is_reduced else nullcontext():
        report = momlint.check_text(text)
    assert [(finding.code, finding.data.get("broker")) for finding in faults(report)] == [
        ("MOM804", broker) for broker in brokers
    ]
    assert verdict(report).startswith("Proved") == (not brokers)


def test_a_loop_stays_an_error():
    report = checked(topology([*TWO_PATHS, "{from: c, to: a}"], ALLOWING))
    assert [finding.code for finding in faults(report)] == ["MOM801"]


def test_the_verdict_names_the_written_entry():
    entry = '"t/{n}": {for_each: {n: 1..3}, publishers: [a], subscribers: [c], duplicates: allow}'
    assert "declared topics except for the subscribers of `t/{n}`." in verdict(checked(topology(TWO_PATHS, entry)))


def test_the_help_offers_the_key_last():
    (finding,) = faults(checked(topology(TWO_PATHS, STRICT)))
    assert finding.help.endswith("`duplicates: allow`")


def test_a_finding_names_both_topics():
    (finding,) = faults(checked(topology(two_names(), WIDE.replace("t/#", "t/x"))))
    assert finding.message.endswith("matches both `t/x` and `b/t/x`")
    assert finding.span.start.line == 9


def test_a_deduplicated_link_is_an_assumption():
    links = [link[:-1] + ", deduplicated: true}" for link in TWO_PATHS]
    assert "The receiver of each `deduplicated` link" in verdict(checked(topology(links, STRICT)))


@pytest.mark.parametrize(
    ("keys", "part"),
    [
        ("subscribers: [c], duplicates: true", "write `allow`"),
        ("subscribers: [c], duplicates: forbid", "without the key, each must get one"),
        ("subscribers: [c], duplicates: allowed", "write `allow`"),
        ("subscribers: [c], allow_duplicates: true", "write `duplicates: allow`"),
        ("subscribers: [c], deduplicated: true", "write `duplicates: allow`"),
        ("never: [b], duplicates: allow", "add `subscribers`"),
    ],
)
def test_one_mistake_gets_one_finding_at_its_line(keys, part):
    (finding,) = faults(checked(topology(["{from: a, to: c}", "{from: b, to: a}"], f"t: {{publishers: [a], {keys}}}")))
    assert (finding.code, finding.span.start.line) == ("MOM102", 8)
    assert part in finding.help


def test_a_routed_topology_refuses_the_key():
    (finding,) = faults(checked(f"momlint: 1\nbrokers: [a, c]\nlinks: [[a, c]]\ntopics:\n  {ALLOWING}\n"))
    assert (finding.code, finding.span.start.line) == ("MOM102", 5)
    assert "one copy" in finding.help


@pytest.mark.parametrize(
    ("entries", "is_proved"),
    [
        ([ALLOWING], True),
        ([STRICT], False),
        ([ALLOWING.replace("t/#", "t/x")], False),
        ([ALLOWING, "t/x: {publishers: [a], subscribers: [c]}"], False),
    ],
)
def test_the_requirements_of_a_deployment_allow_duplicates(entries, is_proved):
    write({"a.conf": mosquitto("b", "c"), "b.conf": mosquitto("c"), "c.conf": mosquitto()}, "deploy")
    report = checked(f"momlint: 1\ndeployment: deploy\ntopics: {{{', '.join(entries)}}}\n")
    assert [finding.code for finding in faults(report)] == ([] if is_proved else ["MOM804"])


@pytest.mark.parametrize(("arrives_as", "codes"), [("a.orders", []), ("*orders", ["MOM804"])])
def test_a_subscriber_of_a_deployment_counts_by_its_subscription(arrives_as, codes):
    lines = ["clusters = a, b, c", *(f"{name}.bootstrap.servers = {name}:9092" for name in "abc")]
    lines += [f"{flow}.enabled = true" for flow in ("a->b", "b->c", "a->c")]
    write({"deploy/mm2.properties": "\n".join(lines)})
    entry = f'orders: {{publishers: [a], subscribers: [c], arrives_as: "{arrives_as}"}}'
    report = checked(f"momlint: 1\ndeployment: deploy\ntopics: {{{entry}}}\n")
    assert [finding.code for finding in faults(report)] == codes


def rabbitmq(**sections):
    exchanges = [{"vhost": "/", "name": name, "type": "topic", "durable": True} for name in ("t", "u")]
    return json.dumps({"rabbit_version": "4.1.0", "vhosts": [{"name": "/"}], "exchanges": exchanges, **sections})


@pytest.mark.parametrize("keys", ["", ", duplicates: allow"])
@pytest.mark.parametrize("targets", ["tt", "tu", "uu"])
def test_a_queue_counts_the_copies_of_all_its_bindings(targets, keys):
    source = {"src-uri": "amqp://", "src-exchange": "t", "src-exchange-key": "x", "dest-uri": "amqp://c"}
    shovels = [
        {"vhost": "/", "component": "shovel", "name": f"s{number}", "value": source | {"dest-exchange": exchange}}
        for number, exchange in enumerate(targets)
    ]
    binding = {"vhost": "/", "destination": "q", "destination_type": "queue", "routing_key": "#"}
    bindings = [binding | {"source": exchange} for exchange in dict.fromkeys(targets)]
    queues = [{"vhost": "/", "name": "q", "durable": True}]
    write({"a.json": rabbitmq(parameters=shovels), "c.json": rabbitmq(queues=queues, bindings=bindings)}, "deploy")
    entry = f"t.x: {{publishers: [a], subscribers: [{{broker: c, queue: q}}]{keys}}}"
    report = checked(f"momlint: 1\ndeployment: deploy\ntopics: {{{entry}}}\n")
    assert [finding.code for finding in faults(report)] == ([] if keys else ["MOM804"])


def test_a_queue_does_not_count_a_copy_for_another_queue():
    source = {"src-uri": "amqp://", "src-exchange": "t", "src-exchange-key": "x", "dest-uri": "amqp://c"}
    shovel = {"vhost": "/", "component": "shovel"}
    shovels = [shovel | {"name": name, "value": source | {"dest-exchange": name}} for name in "tu"]
    binding = {"vhost": "/", "destination_type": "queue", "routing_key": "#"}
    bindings = [binding | {"source": name, "destination": f"of-{name}"} for name in "tu"]
    queues = [{"vhost": "/", "name": f"of-{name}", "durable": True} for name in "tu"]
    write({"a.json": rabbitmq(parameters=shovels), "c.json": rabbitmq(queues=queues, bindings=bindings)}, "deploy")
    entry = 't.x: {publishers: [a], subscribers: [{broker: c, queue: of-t}], arrives_as: "#"}'
    assert faults(checked(f"momlint: 1\ndeployment: deploy\ntopics: {{{entry}}}\n")) == []


@pytest.mark.parametrize(
    ("readable", "codes"),
    [
        (None, ["MOM804"]),
        ((("t/#", False), ("b/#", False)), ["MOM804"]),
        ((("t/#", False),), []),
        ((("b/#", True), ("#", False)), []),
    ],
)
def test_a_client_counts_only_the_names_that_it_may_read(monkeypatch, readable, codes):
    monkeypatch.setattr(Resolver, "run", partialmethod(RUN, client_hops=[hop("reader", "c", readable=readable)]))
    report = checked(topology(two_names(), WIDE.replace("[c]", "[{client: reader}]")))
    assert [finding.code for finding in faults(report) if finding.code != "MOM816"] == codes


@pytest.mark.slow
def test_a_fleet_with_two_paths_to_each_edge_is_proved():
    text = """momlint: 1
routing: {product: rabbitmq}
brokers: {desk: , east: , west: , "edge-{n}": {for_each: {n: 1..300}}}
links:
  - {from: desk, to: [east, west], kind: shovel}
  - {from: [east, west], to: "edge-*", kind: federation}
topics:
  news: {publishers: [desk], subscribers: ["edge-*"], duplicates: allow}
"""
    assert momlint.check_text(text).verdict.status == "proved"
