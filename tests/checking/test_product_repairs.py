"""Tests the advice for the usual mistakes in designs for NATS, RabbitMQ and Kafka."""

import pytest

import momlint
from tests.checking.causes import break_file, follow, only_cause
from tests.support.repositories import write

ROUTE = "  - {between: [hub-a, hub-b], kind: route}\n"
LEAF_NODES = """\
momlint: 1
routing: {product: nats}
brokers: [hub-a, hub-b, shop-1, shop-2]
links:
LINKS
topics:
  prices: {publishers: [hub-a], subscribers: ["shop-*"]}
failures:
  tolerate: {brokers: 1, among: ["hub-*"]}
  takeover: {"hub-*": ["hub-*"]}
"""
LEAF_LINKS = {
    "a pattern": '  - {between: ["shop-*", "hub-*"], kind: leaf}',
    "a list": '  - {between: ["shop-*", [hub-a, hub-b]], kind: leaf}',
    "two entries": '  - {between: ["shop-*", hub-a], kind: leaf}\n  - {between: ["shop-*", hub-b], kind: leaf}',
}
FEDERATION = """\
momlint: 1
routing: {product: rabbitmq}
brokers: [dc-a, dc-b, billing, archive]
links:
  - {between: [dc-a, dc-b], kind: federation, topics: ["scans.#"]}
  - {from: "dc-*", to: billing, kind: federation, topics: ["alarms.#"]}
  - {from: dc-b, to: archive, kind: federation, max_hops: 2, topics: ["scans.#"]}
topics:
  "scans.#": {publishers: [dc-a], subscribers: [dc-b, archive]}
  "alarms.#": {publishers: ["dc-*"], subscribers: [billing]}
"""
MIRROR = """\
momlint: 1
routing: {product: kafka}
brokers: [east, west]
links: [{from: east, to: west, kind: identity}]
topics:
  "TOPIC": {publishers: [east], subscribers: [west]}
"""


@pytest.mark.parametrize("links", LEAF_LINKS)
def test_hubs_without_a_route_get_a_route_and_no_gateway(links):
    break_file(LEAF_NODES.replace("LINKS", ROUTE + LEAF_LINKS[links]), ROUTE, "")
    cause = only_cause(momlint.check("topology.yaml"))
    assert "kind: route" in cause.help
    assert "gateway" not in cause.help
    assert follow(cause).verdict.status == "proved"


def test_a_second_hop_of_federation_gets_a_hop_limit_and_no_further_link():
    break_file(FEDERATION, "max_hops: 2, ", "")
    cause = only_cause(momlint.check("topology.yaml"))
    assert cause.help.startswith("add `max_hops: 2`")
    assert follow(cause).verdict.status == "proved"


@pytest.mark.parametrize(("topic", "has_wildcard"), [("clicks.*", True), ("clicks.replica", False)])
def test_a_wildcard_that_requires_a_skipped_topic_is_named_in_the_help(topic, has_wildcard):
    write({"topology.yaml": MIRROR.replace("TOPIC", topic)})
    helps = [finding.help for finding in momlint.check("topology.yaml").findings if finding.code == "MOM803"]
    assert helps
    assert all(("list the real topics" in text) == has_wildcard for text in helps)


def test_the_end_of_a_gateway_gets_its_missing_route_beside_other_routes():
    route = '  - {between: ["dr-*", "dr-*"], kind: route}\n'
    design = f"""\
momlint: 1
routing: {{product: nats}}
brokers: [hub-1, hub-2, dr-1, dr-2, plant]
links:
  - {{between: ["hub-*", "hub-*"], kind: route}}
{route}  - {{between: ["hub-*", "dr-*"], kind: gateway}}
  - {{between: [plant, "dr-*"], kind: leaf}}
topics:
  alarm: {{publishers: [plant], subscribers: [hub-1]}}
failures:
  tolerate: {{brokers: 1, among: ["dr-*"]}}
"""
    break_file(design, route, "")
    cause = only_cause(momlint.check("topology.yaml"))
    assert 'add `{between: ["dr-*", "dr-*"], kind: route}`' in cause.help
    assert follow(cause).verdict.status == "proved"


def test_a_topic_that_mirrormaker_skips_is_not_blamed_on_the_filter_of_another_path():
    design = """\
momlint: 1
routing: {product: kafka}
brokers: [main, other, east, lake]
links:
  - {from: main, to: other, topics: [orders]}
  - {from: main, to: east, topics: ["clicks.*"]}
  - {from: [other, east], to: lake, kind: identity, topics: ["*.clicks.*"]}
topics:
  "clicks.*": {publishers: [main], subscribers: [lake], arrives_as: "*.clicks.*"}
"""
    write({"topology.yaml": design})
    helps = [finding.help for finding in momlint.check("topology.yaml").findings if finding.code == "MOM803"]
    assert helps
    assert all("list the real topics" in text for text in helps)


@pytest.mark.parametrize(("publisher", "is_shared"), [("eu", True), ("lake", False)])
def test_the_help_keeps_a_filter_that_other_links_of_its_entry_use(publisher, is_shared):
    design = f"""\
momlint: 1
routing: {{product: kafka}}
brokers: [eu, us, lake]
links: [{{from: [eu, us], to: lake, kind: identity, topics: [orders, customers]}}]
topics:
  orders: {{publishers: [eu, us], subscribers: [lake]}}
publications: [{{at: {publisher}, filter: customers}}]
"""
    write({"topology.yaml": design})
    helps = [finding.help for finding in momlint.check("topology.yaml").findings if finding.code == "MOM805"]
    assert helps
    assert all(("remove it" in text) != is_shared for text in helps)
