"""Tests ``max_outage`` on the link that fills a standby. All clients are at `east` until it fails."""

from __future__ import annotations

import pytest

from tests.prove.bridged.backlogs.designs import checked, limits_to_set, only

pytestmark = pytest.mark.every_case

STANDBY = """\
momlint: 1
routing: {{product: {product}}}
brokers:
  "{{c}}-{{n}}": {{for_each: {{c: [east, west], n: 1..3}}, cluster: "{{c}}"}}
links: [{{{link}}}]
topics:
  orders: {{publishers: [east], subscribers: [east], replicas: 3, durable: true, {keys}}}
failures:
  tolerate: {{clusters: 1}}
  takeover: {{east: [west]}}
"""
MIRROR = "from: east, to: west, kind: identity"
SHOVEL = "from: east, to: west, kind: shovel"
LEAF = "between: [east, west], kind: leaf"
#: 100 seconds at one message a second need room for 100 messages.
COUNTED = "max_outage: 100s, rate: 1/s"


def standby(product: str, link: str, keys: str = COUNTED) -> str:
    return STANDBY.format(product=product, link=link, keys=keys)


@pytest.mark.parametrize(("backlog", "outage"), [(", backlog: {max_age: 1d}", "3d"), ("", "8d")])
def test_a_mirror_must_keep_the_records_for_the_whole_outage(backlog: str, outage: str) -> None:
    finding = only(checked(standby("kafka", MIRROR + backlog, f"max_outage: {outage}")), "MOM820")
    assert f"loses messages in an outage of {outage}: `east->west` keeps them for only" in finding.message


def test_the_verdict_names_the_retention_that_the_standby_needs() -> None:
    report = checked(standby("kafka", MIRROR + ", backlog: {max_age: 10d}", "max_outage: 8d"))
    assert limits_to_set(report) == {
        ("orders at east", "retention.ms", "864000000"),
        ("orders at west", "retention.ms", "691200000"),
        ("east->west", "sync.topic.configs.enabled", "false"),
        ("east", "offsets.retention.minutes", "11520"),
        ("west", "offsets.retention.minutes", "11520"),
    }


@pytest.mark.parametrize(("product", "link"), [("rabbitmq", SHOVEL), ("nats", LEAF)])
def test_the_queue_to_a_standby_needs_room(product: str, link: str) -> None:
    text = standby(product, link + ", durable: true, backlog: {max_messages: LIMIT}")
    assert checked(text.replace("LIMIT", "100")).verdict.status == "proved"
    assert "must hold 100 messages, but holds 99" in only(checked(text.replace("LIMIT", "99")), "MOM820").message


@pytest.mark.parametrize(("keys", "code"), [(", durable: false", "MOM820"), (", durable: true", "MOM816")])
def test_a_link_without_a_known_queue_is_not_proved(keys: str, code: str) -> None:
    report = checked(standby("rabbitmq", SHOVEL + keys))
    assert only(report, code)
    assert report.verdict.status != "proved"


def test_an_empty_standby_is_one_fault() -> None:
    assert only(checked(standby("nats", LEAF)), "MOM820").reason == "empty-standby"
