"""Tests link filters that forward to one fixed topic. `brute.random_routes` covers random topologies."""

from __future__ import annotations

import random
from collections import Counter
from itertools import product
from pathlib import Path

import pytest

from momlint.answers.bridged.difference import Difference
from momlint.answers.bridged.versions import comparable_nets
from momlint.checking import Options, lint_bytes
from momlint.model.bridged.network import net_of
from momlint.tools.fixing.fixer import Fixer
from tests.prove.bridged.brute import parsed, published, random_routes, random_topic
from tests.prove.bridged.engines import topology_of
from tests.support.budget import SCALE
from tests.support.repositories import run
from tests.support.timing import scaled
from tests.tools.flow.traced import traced


def topology(*links: str, syntax: str = "mqtt", more: str = "") -> str:
    lines = "".join(f"  - {{id: l{number}, {link}}}\n" for number, link in enumerate(links))
    routing = f"routing: {{protocol: relay, syntax: {syntax}}}"
    return f"momlint: 1\nbrokers: {{a: , b: , c: }}\n{routing}\nlinks:\n{lines}{more}"


def route(entry: str, ends: str = "ab") -> str:
    return f"from: {ends[0]}, to: {ends[1]}, topics: [{{{entry}}}]"


def findings(text: str) -> list[tuple[str, object]]:
    report = lint_bytes(text.encode(), "t.yaml", Options(engine="smt"))
    assert report.proof.decided_twice == report.proof.questions
    return [(finding.code, finding.data.get("topic")) for finding in report.findings]


@pytest.mark.parametrize(("to", "expected"), [("ticks/again", [("MOM801", "ticks/again")]), ("tocks", [])])
def test_a_rule_loops_if_its_filter_matches_its_topic(to: str, expected: object) -> None:
    assert findings(topology(route(f"filter: ticks/#, to: {to}"), "from: b, to: a, forgets: true")) == expected


def test_a_fixed_topic_ends_growth() -> None:
    text = topology(route("filter: '#', add: x/"), route("filter: '#', to: reset", "ba"))
    assert {code for code, _ in findings(text)} == {"MOM801"}


def test_only_the_topic_that_equals_the_fixed_one_is_duplicated() -> None:
    links = route("filter: t/#"), route("filter: t/#, to: t/all")
    assert findings(topology(*links)) == [("MOM804", "t/all")]
    assert findings(topology(*links, more="publications: [{at: a, filter: t/+/+}]")) == []


def test_a_prefix_is_not_stripped_from_a_fixed_topic_that_lacks_it() -> None:
    net = net_of(topology_of(topology(route("filter: t, to: u"), route("filter: u/#, strip: u/", "bc"))))
    assert traced(net, "a", "t") == Counter([("b", "u"), ("c", "u")])


def test_a_long_topic_does_not_count_as_shrinking() -> None:
    net = net_of(topology_of(topology(route("filter: '#', to: all"))))
    assert traced(net, "a", "/".join("t" * 200)) == Counter([("b", "all")])


@pytest.mark.parametrize(("subscription", "codes"), [("all", ["MOM501"]), ("t/#", ["MOM803"])])
def test_a_subscription_sees_only_the_fixed_topic(subscription: str, codes: list[str]) -> None:
    clients = f"publications: [{{at: a, filter: t/#}}]\nsubscriptions: [{{at: b, filter: {subscription}}}]"
    assert [code for code, _ in findings(topology(route("filter: t/#, to: all"), more=clients))] == codes


def test_a_filter_behind_a_fixed_topic_can_be_unused() -> None:
    links = route("filter: t/#, to: t/all"), route("filter: t/other", "bc")
    assert findings(topology(*links, more="publications: [{at: a, filter: t/#}]")) == [("MOM805", None)]


@pytest.mark.parametrize("syntax", ["mqtt", "amqp", "kafka"])
@pytest.mark.parametrize(("pattern", "loops"), [("orders.*", True), ("orders.e", False)])
def test_a_loop_through_kafka(syntax: str, pattern: str, loops: bool) -> None:
    there = route("filter: t/#, to: orders.eu, to_syntax: kafka") + ", syntax: mqtt"
    back = route(f"filter: '{pattern}', to: t/new, to_syntax: mqtt", "ba") + ", syntax: kafka"
    text = topology(*(f"{link}, forgets: true, echo: true" for link in (there, back)), syntax=syntax)
    assert [code for code, _ in findings(text)] == ["MOM801"] * loops


@pytest.mark.parametrize("kafka", [False, True])
@pytest.mark.parametrize(("pattern", "arrives"), [("*", True), ("q/orders", True), ("q.orders", False)])
def test_a_slash_does_not_separate_amqp_levels(kafka: bool, pattern: str, arrives: bool) -> None:
    links = [route("filter: t, to: q/orders, to_syntax: amqp"), route(f"filter: '{pattern}'", "bc") + ", syntax: amqp"]
    links += [route("filter: other", "ca") + ", syntax: kafka"] * kafka
    copies = traced(net_of(topology_of(topology(*links))), "a", "t")
    assert copies == Counter([("b", "q/orders")] + [("c", "q/orders")] * arrives)


def test_diff_omits_the_topic_that_keeps_its_name() -> None:
    old, new = (topology_of(topology(route(entry))) for entry in ("filter: t/#", "filter: t/#, to: t/all"))
    (change,) = Difference(*comparable_nets(old, new), {}).changes("a")
    assert (change.kind, change.topics.filters, change.topics.excluded) == ("renamed", ("t/#",), ("t/all",))


def test_fix_removes_a_fixed_route_only_if_another_replaces_it(tmp_path: Path) -> None:
    file = tmp_path / "t.yaml"
    wide = route("filter: t/#, to: all")
    file.write_text(topology(wide, route("filter: t/x/#, to: all")))
    run("fix", str(file))
    assert file.read_text() == topology(wide)
    # Each link delivers something that the other does not.
    file.write_text(text := topology(wide, route("filter: '+/x', to: all")))
    run("fix", str(file))
    assert file.read_text() == text


@pytest.mark.slow
def test_fixes_of_random_topologies_lose_no_delivery(tmp_path: Path) -> None:
    file, rng = tmp_path / "t.yaml", random.Random("fixed topics")
    changed = 0
    while changed < 6 * SCALE:
        file.write_text(before := random_routes(rng))
        (fixed,) = Fixer(Options(engine="graph", select=("MOM801", "MOM804"), timeout=scaled(2))).fix([str(file)])
        for after in map(bytes.decode, fixed.contents.values()):
            changed += 1
            syntax = parsed(before)["routing"]["syntax"]
            for origin, topic in product(parsed(before)["brokers"], {random_topic(rng, syntax) for _ in range(30)}):
                old, new = published(before, origin, topic), published(after, origin, topic)
                assert new.many or old.arrivals.keys() - {(origin, topic)} <= new.arrivals.keys(), (before, after)


@pytest.mark.parametrize(
    ("entry", "message"),
    [
        ("to: u, strip: t/", "both `to` and `strip`"),
        ("to: u, add: t/", "both `to` and `add`"),
        ("to: u, deny: true", "both `to` and `deny`"),
        ("to: u/+", "has a wildcard"),
        ("to: u.*, to_syntax: amqp", "has a wildcard"),
        ("to: '/u[0-9]/', to_syntax: kafka", "has a wildcard"),
        ("to: ''", "not an empty string"),
        ("to: u, to_syntax: stomp", "takes mqtt, amqp, nats, jms or kafka"),
        ("to_syntax: amqp", "but no `to`"),
    ],
)
def test_misuse_is_an_error(entry: str, message: str) -> None:
    findings = lint_bytes(topology(route(f"filter: t/#, {entry}")).encode(), "t.yaml", Options()).findings
    # A list that only denies has a warning of its own.
    (finding,) = [finding for finding in findings if "deny" not in entry or finding.code != "MOM205"]
    assert finding.code == "MOM102"
    assert message in finding.message
