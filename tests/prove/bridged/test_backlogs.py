"""Tests what the links of a design do with their backlogs. `tests/brokers` confirms the facts on real brokers."""

from __future__ import annotations

import pytest
import yaml

import momlint
from momlint.prove.bridged.durability import failover_backlogs

STANDBY = "alternatives: {a: [b]}"
SALES = "sales: {publishers: [shop], subscribers: [hq], durable: true}"
PRICES = "prices: {publishers: [hq], subscribers: [shop]}"
CORE = ("between: [hq, a], durable: true", "between: [hq, b], durable: true")
BRIDGE = f"between: [shop, a], {STANDBY}, durable: true"
HUB_LOSS = "failures: {tolerate: {brokers: 1, among: [a, b]}}\n"


def check(product, links, topics, rest=""):
    entries = "".join(f"  - {{{link}}}\n" for link in links)
    head = f"momlint: 1\nrouting: {{product: {product}}}\nbrokers: [hq, a, b, shop]\n"
    return momlint.check_text(f"{head}links:\n{entries}topics: {{{topics}}}\n{rest}")


def errors(report):
    return {finding.code for finding in report.findings if finding.severity == "error"}


def is_limited(report):
    return "replayed-backlogs" in {limit.name for limit in report.verdict.limits}


@pytest.mark.slow
def test_an_estate_with_durable_sales_is_proved():
    regions = ["amer", "emea", "apac"]
    estate = {
        "momlint": 1,
        "routing": {"product": "mosquitto"},
        "brokers": {
            "hq": None,
            "hub-{r}-{i}": {"for_each": {"r": [*regions], "i": ["a", "b"]}},
            "shop-{r}-{n}": {"for_each": {"r": [*regions], "n": "001..700"}},
        },
        "links": [
            {"between": ["hq", "hub-*"], "durable": True},
            {"between": ["shop-{r}-*", "hub-{r}-a"], "alternatives": {"hub-{r}-a": ["hub-{r}-b"]}, "durable": True},
        ],
        "topics": {
            "sales/#": {"publishers": ["shop-*"], "subscribers": ["hq"], "durable": True},
            "prices/#": {"publishers": ["hq"], "subscribers": ["shop-*"]},
        },
        "failures": {"tolerate": {"brokers": 1, "among": ["hub-*"]}},
    }
    report = momlint.check_text(yaml.safe_dump(estate))
    assert report.verdict.status == "proved"
    assert is_limited(report)


REPLAYS = {
    "both hubs get the topic": ([*CORE, BRIDGE], PRICES, True),
    "one hub feeds the other": ([CORE[0], "between: [a, b]", BRIDGE], PRICES, True),
    "own messages return": ([*CORE, BRIDGE], "t: {publishers: [shop], subscribers: [shop, hq]}", True),
    "only outgoing topics": ([*CORE, BRIDGE], SALES, False),
    "the standby gets another topic": ([CORE[0], f"{CORE[1]}, topics: [sales]", BRIDGE], f"{SALES}, {PRICES}", False),
    "the publisher uses one hub at a time": ([f"{CORE[0]}, {STANDBY}", BRIDGE], PRICES, False),
    "no session": ([*CORE, f"between: [shop, a], {STANDBY}"], PRICES, False),
    "deduplicated": ([*CORE, f"{BRIDGE}, deduplicated: true"], PRICES, False),
    "duplicates are allowed": ([*CORE, BRIDGE], PRICES.replace("}", ", duplicates: allow}"), False),
}


@pytest.mark.parametrize("case", REPLAYS)
def test_a_replay_gets_a_note_and_a_limit(case):
    links, topics, expected = REPLAYS[case]
    report = check("mosquitto", links, topics)
    assert report.verdict.status == "proved"
    assert is_limited(report) == expected
    assert any(finding.reason == "backlog-replayed" for finding in report.findings) == expected


def test_an_unfinished_search_for_replays_limits_the_verdict(monkeypatch):
    monkeypatch.setattr(failover_backlogs, "MAX_STEPS", 0)
    links, topics, _ = REPLAYS["duplicates are allowed"]
    report = check("mosquitto", links, topics)
    assert report.verdict.status == "proved"
    assert is_limited(report)


@pytest.mark.parametrize(("returns", "status"), [("true", "proved"), ("false", "incomplete")])
def test_a_bridge_must_return_for_its_incoming_backlog(returns, status):
    report = check("mosquitto", [*CORE, f"{BRIDGE}, returns: {returns}"], PRICES.replace("}", ", durable: true}"))
    assert report.verdict.status == status


@pytest.mark.parametrize(("is_durable", "codes"), [("true", set()), ("false", {"MOM820"})])
@pytest.mark.parametrize(("product", "keys"), [("mosquitto", "returns: false"), ("rabbitmq", "kind: shovel")])
def test_the_path_from_each_pick_must_be_durable(product, keys, is_durable, codes):
    uplink = f"from: shop, to: a, {STANDBY}, durable: true, {keys}"
    links = [uplink, "from: a, to: hq, durable: true", f"from: b, to: hq, durable: {is_durable}"]
    report = check(product, links, SALES, HUB_LOSS)
    assert errors(report) == codes
    assert (report.verdict.status == "proved") == (not codes)


@pytest.mark.parametrize("keys", ["kind: shovel", "unguarded: true"])
def test_rabbitmq_may_pick_the_standby_without_a_failure(keys):
    links = [f"from: shop, to: a, {STANDBY}, {keys}", "from: a, to: hq"]
    assert errors(check("rabbitmq", links, "t: {publishers: [shop], subscribers: [hq]}")) == {"MOM803"}


@pytest.mark.parametrize("kind", ["", ", kind: federation"])
def test_federation_replays_without_the_key_durable(kind):
    links = ["from: hq, to: a", "from: hq, to: b", f"from: a, to: shop, {STANDBY}, max_hops: 2{kind}"]
    report = check("rabbitmq", links, PRICES)
    assert report.verdict.status == "proved"
    assert is_limited(report)


@pytest.mark.parametrize("kind", ["", ", kind: leaf", ", kind: gateway", ", kind: route"])
def test_a_nats_link_is_durable_only_as_a_jetstream_source(kind):
    assert errors(check("nats", [f"between: [shop, hq]{kind}"], SALES)) == {"MOM820"}
    verdict = check("nats", [f"between: [shop, hq], durable: true{kind}"], SALES).verdict
    assert verdict.status == "proved"
    assert "jetstream-source" in {name for name, _ in verdict.assumptions}


@pytest.mark.parametrize(("kind", "codes"), [("route", set()), ("gateway", {"MOM820"})])
def test_a_durable_gateway_covers_only_its_two_clusters(kind, codes):
    links = ["between: [shop, a], kind: gateway, durable: true", f"between: [a, hq], kind: {kind}"]
    assert errors(check("nats", links, SALES)) == codes


@pytest.mark.parametrize("topics", [SALES, PRICES.replace("}", ", durable: true}")])
def test_a_jetstream_source_needs_a_path_from_the_standby(topics):
    assert check("nats", [*CORE, BRIDGE], topics).verdict.status == "proved"
    assert errors(check("nats", [CORE[0], BRIDGE], topics)) == {"MOM820"}


@pytest.mark.parametrize("is_durable", ["true", "false"])
def test_a_lossy_link_behind_a_standby_limits_the_verdict(is_durable):
    verdict = check("mosquitto", [BRIDGE, CORE[0], f"between: [hq, b], durable: {is_durable}"], SALES, HUB_LOSS).verdict
    assert verdict.status == "proved"
    assert ("outage-during-failure" in {limit.name for limit in verdict.limits}) == (is_durable == "false")


def test_the_help_for_a_cut_uplink_leads_to_a_proof():
    # The failure of the second link leaves the route, so `tolerate` still proves something.
    links = ["between: [shop, hq], durable: true", "between: [hq, a], durable: true"]
    report = check("mosquitto", links, SALES, "failures: {tolerate: {links: 1}}\n")
    (finding,) = (finding for finding in report.findings if finding.code == "MOM502")
    assert "`durable`" in finding.help
    accepted = check("mosquitto", links, SALES, "failures: {tolerate: {links: 1}, unprotected: [shop]}\n")
    assert accepted.verdict.status == "proved"
