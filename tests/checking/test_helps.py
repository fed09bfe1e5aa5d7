"""Tests that a help is valid for its product and link, and that following it ends in a proof."""

import re

import pytest

import momlint
from momlint.report import render
from tests.checking.causes import blocks, break_file, follow, only_cause
from tests.support.repositories import write

pytestmark = [pytest.mark.usefixtures("empty_folder"), pytest.mark.every_case]

PUMPS = """\
momlint: 1
routing: {product: mosquitto}
brokers: [control, dmz, pump-1, pump-2]
links:
  - {from: control, to: "pump-{n}", topics: ["cmd/{n}"]}
  - {from: control, to: dmz, topics: ["data/#"]}
  - {from: dmz, to: control, topics: ["cmd/#"]}
topics:
  "cmd/{n}": {publishers: [control], subscribers: ["pump-{n}"]}
  "data/#": {publishers: [control], subscribers: [dmz]}
  "cmd/#": {publishers: [dmz], never: ["pump-*"]}
"""
REGIONS = """\
momlint: 1
routing: {product: kafka}
brokers:
  "{region}-{tier}-{z}{n}":
    for_each: {region: [west, east], tier: [in, all], z: [a, b, c], n: 1..2}
    cluster: "{region}-{tier}"
    site: "{region}"
    zone: "{region}-{z}"
    rack: "{z}"
links:
  - {from: "*-in", to: "*-all", topics: [trips, fares], kind: identity}
topics:
  trips: {publishers: ["*-in"], subscribers: [west-all], replicas: 3, min_insync_replicas: 2, durable: true}
  fares: {publishers: ["*-in"], subscribers: [west-all], replicas: 3, min_insync_replicas: 2, durable: true}
failures:
  tolerate: [{zones: 1}, {sites: 1}]
  takeover: {west-in: [east-in], east-in: [west-in], west-all: [east-all]}
"""
FEDERATED = """\
momlint: 1
routing: {product: rabbitmq}
brokers: [east, west]
links:
  - {between: [east, west], kind: federation}
topics:
  "orders.#": {publishers: [east, west], subscribers: [east, west]}
"""
MIRRORED = """\
momlint: 1
routing: {product: kafka}
brokers: [west, east, lake]
links:
  - {from: [west, east], to: lake, kind: identity}
topics:
  trips: {publishers: [west, east], subscribers: [lake], durable: true}
failures:
  tolerate: {links: 1}
"""


def check(text, **files):
    write({"topology.yaml": text, **files})
    return momlint.check("topology.yaml")


def findings(report, code):
    return [finding for finding in report.findings if finding.code == code]


def first_help(report):
    return re.search("= help: (.*)", render("text", report).text)[1]


def test_a_leak_is_at_the_link_that_no_required_route_needs():
    report = check(PUMPS)
    assert [finding.span.start.line for finding in findings(report, "MOM819")] == [7, 7]
    assert blocks(report) == ["topology.yaml:7"]
    assert follow(only_cause(report)).verdict.status == "proved"


def test_a_leak_stays_at_the_last_link_if_no_route_needs_that():
    report = check(PUMPS.replace('  "cmd/{n}": {publishers: [control], subscribers: ["pump-{n}"]}\n', ""))
    assert {finding.span.start.line for finding in findings(report, "MOM819")} == {5}


def test_a_comment_at_the_last_link_still_accepts_a_leak():
    report = check(PUMPS.replace('["cmd/{n}"]}', '["cmd/{n}"]}  # momlint: ignore[MOM819]'))
    assert not findings(report, "MOM819") + findings(report, "MOM109")


@pytest.mark.parametrize(
    ("forwarded", "code", "removed"), [("public/#", "MOM803", "iad, "), ("#", "MOM819", ", never: [iad]")]
)
def test_no_link_is_blamed_in_the_help_for_a_forbidden_subscriber(forwarded, code, removed):
    text = f"""\
momlint: 1
routing: {{product: mosquitto}}
brokers: [fra, sin, iad]
links: [{{topics: ["{forwarded}"], from: fra, to: iad}}, {{from: fra, to: sin}}]
topics:
  people: {{publishers: [fra], subscribers: [iad, sin], never: [iad]}}
"""
    (finding,) = findings(check(text), code)
    assert finding.help == "`iad` is a subscriber, but `never` forbids it; remove it from one of the two lists"
    assert check(text.replace(removed, "")).verdict.status == "proved"


def test_no_filter_is_advised_if_required_routes_need_every_link():
    report = check(PUMPS + '  "cmd/+": {publishers: [dmz], subscribers: [control]}\n')
    assert all(finding.help.startswith("no filter can stop the topic") for finding in findings(report, "MOM819"))
    assert findings(report, "MOM819")


def test_a_leak_shows_where_an_unnamed_publisher_comes_from():
    text = PUMPS.replace('"cmd/#": {publishers: [dmz], never: ["pump-*"]}', '"#": {publishers: [dmz], never: [lab]}')
    text = text.replace("pump-2]", "pump-2, lab]").replace(
        '{from: dmz, to: control, topics: ["cmd/#"]}', "[control, lab]"
    )
    (leak,) = findings(check(text), "MOM819")
    assert leak.data["source"] == "control"
    assert "`#` does not name `control`" in leak.help
    lines = {place.span.start.line for place in leak.related if place.message == "`control` publishes the topic here"}
    assert lines == {9 if leak.data["topic"].startswith("cmd") else 10}


@pytest.mark.parametrize("kind", ["route", "gateway"])
def test_no_filter_is_advised_for_a_link_that_takes_none(kind):
    text = (
        f"momlint: 1\nrouting: {{product: nats}}\nbrokers: [eu, us]\nlinks: [{{between: [eu, us], kind: {kind}}}]\n"
        "topics:\n  orders: {publishers: [eu], subscribers: [us]}\n  people: {publishers: [eu], never: [us]}\n"
    )
    assert first_help(check(text)).startswith(f"a NATS {kind} has no filter")


def test_a_link_without_filters_gets_those_of_the_required_topics():
    report = check(FEDERATED + '  "people.#": {publishers: [east], subscribers: [east], never: [west]}\n')
    assert first_help(report).startswith('add `topics: ["orders.#"]`')
    assert follow(only_cause(report)).verdict.status == "proved"


@pytest.mark.parametrize(
    ("right", "wrong", "line"),
    [
        pytest.param('    rack: "{z}"\n', "", 8, id="no rack"),
        pytest.param('rack: "{z}"', 'rack: "{n}"', 9, id="wrong rack"),
        pytest.param("z: [a, b, c]", "z: [a, b]", 5, id="two zones"),
        pytest.param("west-all: [east-all]", "west-all: [east-in]", 17, id="wrong standby"),
    ],
)
@pytest.mark.slow
@pytest.mark.sample(2)
def test_one_mistake_is_one_block_at_its_key(right, wrong, line):
    break_file(REGIONS, right, wrong)
    report = momlint.check("topology.yaml")
    assert blocks(report) == [f"topology.yaml:{line}"]
    assert follow(only_cause(report)).verdict.status == "proved"


def test_the_findings_about_one_sheet_of_members_share_a_block():
    text = (
        "momlint: 1\nrouting: {product: rabbitmq}\nbrokers:\n"
        '  "{host}": {for_each: nodes.csv, cluster: main, zone: "{zone}"}\n'
        "topics:\n  orders: {publishers: [main], subscribers: [main], replicas: 3}\nfailures: {tolerate: {zones: 1}}\n"
    )
    report = check(text, **{"nodes.csv": "host,zone\nr1,a\nr2,b\nr3,b\n"})
    assert len(findings(report, "MOM504")) == 2
    assert blocks(report) == ["topology.yaml:4"]


def test_two_shovels_that_loop_become_a_federation():
    break_file(FEDERATED, "federation", "shovel")
    assert follow(only_cause(momlint.check("topology.yaml"))).verdict.status == "proved"


def test_a_federation_link_does_not_carry_the_default_exchange():
    text = FEDERATED + "  amq.default.answers: {publishers: [west], subscribers: [east]}\n"
    assert first_help(check(text)).startswith("add a link with `kind: shovel`")
    shovel = '  - {from: west, to: east, kind: shovel, topics: [amq.default.answers]}\ntopics:\n  "'
    assert check(text.replace('topics:\n  "', shovel)).verdict.status == "proved"


def test_the_outage_of_a_durable_link_points_to_durable():
    report = check(MIRRORED)
    assert first_help(report).startswith("`durable` already covers the outage")
    assert "no link joins" not in render("text", report).text
    assert check(MIRRORED.partition("failures")[0]).verdict.status == "proved"


def test_a_topic_that_is_not_durable_is_offered_that_key_last():
    advice = first_help(check(MIRRORED.replace(", durable: true", "")))
    assert advice.index("a further link") < advice.index("`durable: true`")


def test_an_exact_name_on_arrival_gets_the_pattern():
    text = (
        "momlint: 1\nrouting: {product: kafka}\nbrokers: [east, west]\nlinks: [[east, west]]\n"
        "topics:\n  orders: {publishers: [east], subscribers: [east, west], arrives_as: east.orders}\n"
    )
    assert first_help(check(text)).startswith('set `arrives_as: "*orders"`')
    assert check(text.replace("east.orders", '"*orders"')).verdict.status == "proved"


def test_a_filter_behind_an_overlapping_one_is_not_called_unmatched():
    text = (
        "momlint: 1\nrouting: {protocol: relay}\nbrokers: [mill, hq]\n"
        'links: [{from: mill, to: hq, topics: ["a/+", "+/b", "c/+"]}]\n'
        "topics:\n  a/b: {publishers: [mill], subscribers: [hq]}\n"
    )
    second, unmatched = findings(check(text), "MOM805")
    assert "an earlier entry takes each of its published topics" in second.message
    assert "matches no published topic" in unmatched.message


def test_an_echo_of_emqx_names_the_setting_that_stops_it():
    compose = (
        "services:\n  shed:\n    image: eclipse-mosquitto:2.0\n"
        "    volumes: [./shed.conf:/mosquitto/config/mosquitto.conf]\n  cloud:\n    image: emqx/emqx:5.8.0\n"
    )
    bridge = "listener 1883\nallow_anonymous true\nconnection up\naddress cloud:1883\ntopic test both 1\n"
    text = "momlint: 1\ndeployment: .\ntopics:\n  test: {publishers: [shed], subscribers: [shed, cloud]}\n"
    report = check(text, **{"compose.yaml": compose, "shed.conf": bridge})
    assert first_help(report).startswith("set `mqtt.ignore_loop_deliver = true`")
    write({"compose.yaml": compose + '    environment: {EMQX_MQTT__IGNORE_LOOP_DELIVER: "true"}\n'})
    assert momlint.check("topology.yaml").verdict.status == "proved"


def test_a_gateway_that_no_line_declares_is_called_discovered():
    text = (
        "momlint: 1\nrouting: {product: nats}\nbrokers:\n"
        '  "{r}-{z}": {for_each: {r: [us, eu, ap], z: [a, b, c]}, cluster: "{r}"}\n'
        "links: [{between: [us, [eu, ap]], kind: gateway, durable: true}]\n"
        "topics:\n  orders: {publishers: [ap, eu], subscribers: [us, eu], replicas: 3, durable: true}\n"
    )
    assert "the servers discover the link `ap.to.eu`" in first_help(check(text))


def test_a_repeated_entry_gets_a_name_on_arrival_with_its_variable():
    text = (
        "momlint: 1\nrouting: {product: mosquitto}\nbrokers: [hub, shop-1, shop-2]\n"
        'links: [{from: "shop-{n}", to: hub, topics: [{filter: "sales/#", add: "shops/{n}/"}]}]\n'
        'topics:\n  "sales/#": {for_each: "shop-{n}", publishers: ["shop-{n}"], subscribers: [hub]}\n'
    )
    report = check(text)
    assert 'add `arrives_as: "shops/{n}/sales/#"`' in first_help(report)
    assert follow(only_cause(report)).verdict.status == "proved"


@pytest.mark.slow
def test_a_link_that_keeps_the_regions_apart_gets_a_wildcard():
    break_file(REGIONS, 'from: "*-in", to: "*-all"', 'from: "{r}-in", to: "{r}-all"')
    assert follow(only_cause(momlint.check("topology.yaml"))).verdict.status == "proved"
