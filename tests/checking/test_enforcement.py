"""Tests that a run passes only if its requirements are proved, or their findings are accepted."""

import json

import pytest

from tests.support.repositories import check, codes, mosquitto, run, write

DIAMOND = """\
momlint: 1
routing: {product: mosquitto}
brokers: [hq, a, b, shop]
links: [{from: hq, to: [a, b]}, {from: [a, b], to: shop}]
"""
TWICE = DIAMOND + "topics:\n  prices: {publishers: [hq], subscribers: [shop]}\n"
SLOW_TIE = """\
momlint: 1
brokers: [a, b, c, d]
links:
  - {between: [a, b], latency_ms: 1}
  - {between: [b, d], latency_ms: 1}
  - {between: [a, c], latency_ms: 90}
  - {between: [c, d], latency_ms: 90}
topics:
  ticks: {publishers: [a], subscribers: [d], max_latency_ms: 5}
"""
UNKNOWN_DURABILITY = """\
momlint: 1
routing: {product: mosquitto}
brokers: [hq, shop]
links: [{from: hq, to: shop}]
topics:
  prices: {publishers: [hq], subscribers: [shop], durable: true}
"""
STANDBY_LEAK = """\
momlint: 1
routing: {product: mosquitto}
brokers: [ward, hub, cloud]
links: [{from: ward, to: hub, alternatives: {hub: [cloud]}}]
topics:
  records: {publishers: [ward], subscribers: [hub], never: [cloud]}
"""
STANDBY_LOOP = """\
momlint: 1
routing: {product: mosquitto}
brokers: [a, b, c, spare]
links:
  - {from: a, to: b}
  - {from: b, to: c}
  - {from: c, to: spare, alternatives: {spare: [a]}}
topics:
  prices: {publishers: [a], subscribers: [c]}
"""
#: A topology file, the rule that stops its proof, and the exit code.
UNPROVED = {
    "duplicate": (TWICE, "MOM804", 1),
    "subscription": (DIAMOND + "subscriptions: [{at: shop, filter: prices}]\n", "MOM804", 1),
    "tie": (SLOW_TIE, "MOM604", 1),
    "leak": (STANDBY_LEAK, "MOM819", 1),
    "loop": (STANDBY_LOOP, "MOM801", 1),
    "gap": (UNKNOWN_DURABILITY, "MOM816", 3),
}
REQUIREMENT = 'momlint: 1\ndeployment: .\ntopics:\n  "t/#": {publishers: [edge], subscribers: [hub]}\n'
FORKED = {"edge.conf": mosquitto("hub", "relay"), "relay.conf": mosquitto("hub"), "hub.conf": mosquitto()}
UNREAD = {"edge.conf": mosquitto("hub", "${PEER}"), "hub.conf": mosquitto()}


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def outcome(*options):
    """Return the exit code, and the states of the verdict."""
    code, output = run("check", ".", "--engine", "graph", "--format", "json", *options)
    verdict = json.loads(output)["verdict"]
    return code, [entry["state"] for entry in (*verdict["properties"], *verdict["requirements"])]


def first_words():
    return run("check", ".", "--engine", "graph")[1].partition("\nChecked ")[2].splitlines()[1].partition(":")[0]


@pytest.mark.every_case
@pytest.mark.parametrize("name", UNPROVED)
def test_an_unproved_requirement_fails_the_run(name):
    text, rule, expected = UNPROVED[name]
    write({"topology.yaml": text})
    report = check()
    assert outcome()[0] == expected
    assert f"{rule} {'error' if expected == 1 else 'note'}" in codes(report)
    assert report.has_open_requirement == (expected == 3)


@pytest.mark.parametrize("name", UNPROVED)
@pytest.mark.parametrize("way", ["ignore", "severity", "comment", "baseline", "never", "select"])
@pytest.mark.sample(12)
def test_an_accepted_finding_passes_and_leaves_the_verdict(name, way):
    text, rule, _ = UNPROVED[name]
    write({"topology.yaml": text})
    _, states = outcome()
    (line,) = {finding.span.start.line for finding in check().findings if finding.code == rule}
    options = {"ignore": ["--ignore", rule], "never": ["--fail-on", "never"], "select": ["--select", "MOM1"]}
    if way == "severity":
        write({"momlint.toml": f'severity = {{{rule} = "warning"}}\n'})
    elif way == "comment":
        lines = text.splitlines()
        lines[line - 1] += f"  # momlint: ignore[{rule}]"
        write({"topology.yaml": "\n".join(lines) + "\n"})
    elif way == "baseline":
        run("baseline", "write", ".")
        options[way] = ["--baseline", "momlint-baseline.json"]
    code, accepted_states = outcome(*options.get(way, ()))
    assert code == 0
    assert accepted_states == states or way == "select"  # A rule that is not selected need not run.


TWO_UNCHECKED = """\
momlint: 1
routing: {product: mosquitto}
brokers: [hq, shop, depot]
links:
  - {from: hq, to: shop}
  - {from: hq, to: depot}
topics:
  prices: {publishers: [hq], subscribers: [shop], durable: true}
"""
STOCK = "  stock: {publishers: [hq], subscribers: [depot], durable: true}\n"


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("accepted", "expected"), [([], 3), (["shop"], 3), (["depot"], 3), (["shop", "depot"], 0)], ids=str
)
def test_a_comment_on_one_unchecked_requirement_accepts_no_second(accepted, expected):
    text = TWO_UNCHECKED + STOCK
    for broker in accepted:
        text = text.replace(f"to: {broker}}}", f"to: {broker}}}  # momlint: ignore[MOM816]")
    write({"topology.yaml": text})
    assert outcome()[0] == expected


@pytest.mark.every_case
@pytest.mark.parametrize("subscriber", ["depot", "shop"], ids=["another link", "the same link"])
def test_a_baseline_with_one_unchecked_requirement_accepts_no_second(subscriber):
    write({"topology.yaml": TWO_UNCHECKED})
    run("baseline", "write", ".")
    assert outcome("--baseline", "momlint-baseline.json")[0] == 0
    write({"topology.yaml": TWO_UNCHECKED + STOCK.replace("depot", subscriber)})
    assert outcome("--baseline", "momlint-baseline.json")[0] == 3


ORDERS = """\
resource "aws_sns_topic" "orders" { name = "orders" }
resource "aws_sqs_queue" "billing" { name = "billing" }
"""


def test_an_accepted_fault_accepts_no_requirement_that_lacks_a_check():
    """Nothing delivers `orders`. No check applies to `refunds`, and it has no finding."""
    topics = "  orders: {publishers: [orders], subscribers: [billing]}\n"
    write({"main.tf": ORDERS, "topology.yaml": f"momlint: 1\ndeployment: .\ntopics:\n{topics}"})
    assert outcome("--ignore", "MOM803")[0] == 0
    topics += "  refunds: {publishers: [orders], subscribers: [orders]}\n"
    write({"topology.yaml": f"momlint: 1\ndeployment: .\ntopics:\n{topics}"})
    assert outcome("--ignore", "MOM803")[0] == 3


def test_a_duplicate_fails_only_the_entries_that_refuse_it():
    others = "  news: {publishers: [hq], subscribers: [shop], duplicates: allow}\n"
    others += "  stock: {publishers: [hq], subscribers: [a]}\n"
    write({"topology.yaml": TWICE + others})
    states = {entry.topic: entry.state for entry in check().verdict.requirements}
    assert states == {"prices": "fails", "news": "holds", "stock": "holds"}


def test_the_loop_of_another_topic_hides_no_duplicate_from_an_entry():
    ring = "{from: a, to: b, topics: [news]}, {from: b, to: hq, topics: [news]}, {from: hq, to: [a, b]}"
    news = "  news: {publishers: [hq], subscribers: [a], duplicates: allow}\n"
    write({"topology.yaml": TWICE.replace("{from: hq, to: [a, b]}", ring) + news})
    report = check()
    assert {entry.topic: entry.state for entry in report.verdict.requirements}["prices"] == "fails"
    assert [finding.code for finding in report.findings if finding.severity == "error"].count("MOM804") == 1


@pytest.mark.every_case
@pytest.mark.parametrize(("files", "expected"), [(FORKED, 1), (UNREAD, 3)], ids=["duplicate", "gap"])
def test_broker_files_fail_only_with_a_requirement(files, expected):
    write(files, "plant")
    write({"network/topology.yaml": TWICE.replace("[shop]}", "[a]}")})
    assert outcome()[0] == 0
    write({"topology.yaml": "momlint: 1\ndeployment: .\n"}, "plant")
    assert outcome()[0] == 0
    write({"topology.yaml": REQUIREMENT}, "plant")
    assert outcome()[0] == expected


def test_a_duplicate_that_reaches_no_required_subscriber_stays_a_warning():
    write(FORKED | {"topology.yaml": REQUIREMENT.replace("[hub]", "[relay]")})
    assert (outcome()[0], codes(check())) == (0, ["MOM804 warning"])


def test_a_guess_is_no_error_and_no_proof():
    compose = """\
services:
  bus: {image: example/nats:2.10}
  billing: {image: example/billing, environment: {NATS_URL: "nats://bus:4229"}}
"""
    requirement = "momlint: 1\ndeployment: .\ntopics:\n  orders: {publishers: [bus], subscribers: [billing]}\n"
    write({"compose.yaml": compose, "topology.yaml": requirement})
    assert (outcome()[0], check().summary.errors) == (3, 0)


@pytest.mark.every_case
@pytest.mark.parametrize(("severity", "expected"), [("error", 3), ("warning", 0)])
def test_a_custom_rule_is_a_requirement_unless_it_only_warns(severity, expected):
    rule = f"code: ACME1\nid: near\ntitle: Near\nseverity: {severity}\ncheck: hops-within\nwith: {{at_most: 9}}\n"
    write({"momlint.toml": 'rules = ["near.rule.yaml"]\n', "near.rule.yaml": rule})
    write(
        {
            "topology.yaml": DIAMOND.replace("[a, b], to", "[a], to")
            + "findings: [{code: MOM816, at: 'a:1:1', message: x}]\n"
        }
    )
    assert outcome()[0] == expected


def test_proved_is_the_word_for_requirements():
    write({"edge.conf": mosquitto("hub"), "hub.conf": mosquitto()})
    assert (first_words(), check().verdict.status) == ("No faults found", "proved")
    write({"topology.yaml": REQUIREMENT})
    assert first_words() == "Proved"


def test_no_status_passes_beside_a_warning_that_messages_are_lost():
    connector = '<networkConnector uri="static:(tcp://hub.example:61616)" networkTTL="0"/>'
    broker = f"<networkConnectors>{connector}</networkConnectors>"
    write(
        {"activemq.xml": f'<broker xmlns="http://activemq.apache.org/schema/core" brokerName="edge">{broker}</broker>'}
    )
    assert (codes(check()), first_words(), outcome()[0]) == (["MOM805 warning"], "Not proved", 0)
    assert check(ignore=["MOM805"]).verdict.status in ("proved", "nothing-to-prove")
