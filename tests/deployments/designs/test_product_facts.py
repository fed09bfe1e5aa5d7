"""Tests the facts about links that a design shares with its brokers' files."""

from __future__ import annotations

import json

import pytest

import momlint
from tests.brokers.rabbitmq_definitions import broker, shovel, upstream

LISTENER = "listener 1883\nallow_anonymous true\n"


def check(folder, files, topology):
    for name, text in {**files, "topology.yaml": f"momlint: 1\n{topology}"}.items():
        (folder / name).write_text(text)
    return momlint.check(folder / "topology.yaml")


@pytest.mark.parametrize(("name", "status"), [("shop/t/x", "proved"), ("t/x", "failed")])
@pytest.mark.parametrize("form", ["files", "design", "both"])
def test_mosquitto_renames_by_the_first_filter_with_a_prefix(form, name, status, tmp_path):
    bridge = 'connection up\naddress hq:1883\ntopic t/# out 0\ntopic t/x out 0 "" shop/\n'
    files = {"shop.conf": LISTENER + bridge, "hq.conf": LISTENER}
    deployed = "brokers: {shop: {config: shop.conf, version: '2.0'}, hq: {config: hq.conf}}\n"
    links = "links: [{from: shop, to: hq, topics: ['t/#', {filter: t/x, add: shop/}]}]\n"
    forms = {
        "files": deployed,
        "design": f"brokers: {{shop: {{version: '2.0'}}, hq: }}\n{links}",
        "both": f"design: true\n{deployed}{links}",
    }
    topics = f"topics: {{t/x: {{publishers: [shop], subscribers: [hq], arrives_as: {name}}}}}\n"
    assert check(tmp_path, files, f"routing: {{product: mosquitto}}\n{forms[form]}{topics}").verdict.status == status


def test_two_zenoh_clients_cannot_link():
    text = """\
momlint: 1
routing: {product: zenoh}
brokers: {router: , arm: {transit: false}, camera: {transit: false}}
links:
  - [arm, router]
  - [camera, router]
  - [arm, camera]
topics: {frames: {publishers: [camera], subscribers: [arm]}}
failures: {tolerate: {links: 1}}
"""
    report = momlint.check_text(text)
    assert [(finding.code, finding.span.start.line) for finding in report.findings] == [("MOM206", 7)]
    assert report.verdict.status != "proved"


def test_the_advice_for_artemis_finds_the_loop_of_two_core_bridges():
    text = "momlint: 1\nrouting: {product: artemis}\nbrokers: [a, b]\nlinks: [{between: [a, b]}]\n"
    (finding,) = (finding for finding in momlint.check_text(text).findings if finding.code == "MOM102")
    routing, key = finding.help.split("`")[1:4:2]
    advised = text.replace("routing: {product: artemis}", routing).replace("]}]", f"], {key}}}]")
    assert "MOM801" in {finding.code for finding in momlint.check_text(advised).findings}


def check_shovel(folder, at_standby, rest=""):
    """Check a shovel that picks one of two hubs. `at_standby` replaces parts of the second hub's definitions."""
    targets = {"shop": ["a", "b"], "a": ["hq"], "b": ["hq"]}
    definitions = {"hq": broker("/", {"in": "#"})}
    source = {"src-exchange": "x", "src-exchange-key": "#"}
    for name, hosts in targets.items():
        link = shovel("up", "amqp://", [f"amqp://app:made-up@{host}" for host in hosts], source)
        definitions[name] = broker("/", {}, link)
    definitions["b"].update(at_standby)
    files = {f"{name}.json": json.dumps(content) for name, content in definitions.items()}
    return check(folder, files, f"deployment: .\ntopics: {{x.k: {{publishers: [shop], subscribers: [hq]}}}}\n{rest}")


def test_a_design_may_state_the_picks_of_a_shovel(tmp_path):
    design = """\
design: true
brokers: [shop, a, b, hq]
links:
  - {from: shop, to: a, kind: shovel, topics: ["x.#"], alternatives: {a: [b]}}
  - {from: a, to: hq, kind: shovel, topics: ["x.#"]}
  - {from: b, to: hq, kind: shovel, topics: ["x.#"]}
"""
    report = check_shovel(tmp_path, {}, design)
    assert report.verdict.status == "proved", report.findings
    other = check_shovel(tmp_path, {}, design.replace("{a: [b]}", "{a: [hq]}"))
    assert "MOM855" in {finding.code for finding in other.findings}


@pytest.mark.parametrize(
    "at_standby",
    [
        {"exchanges": [{"vhost": "/", "name": "x", "type": "topic", "internal": True}]},
        {"permissions": [{"user": "app", "vhost": "/", "configure": "", "read": "", "write": "^other$"}]},
        {"exchanges": [], "bindings": []},
    ],
)
def test_a_standby_that_may_refuse_the_shovel_is_a_gap(at_standby, tmp_path):
    report = check_shovel(tmp_path, at_standby)
    assert "first-uri-only" in {finding.reason for finding in report.findings}


@pytest.mark.parametrize(
    ("settings", "override", "is_deleted"),
    [
        ({}, {}, True),
        ({"resource-cleanup-mode": "default"}, {}, True),
        ({"resource-cleanup-mode": "never"}, {}, False),
        ({}, {"resource-cleanup-mode": "never"}, False),
    ],
)
def test_an_orderly_stop_deletes_the_queue_of_federation(settings, override, is_deleted, tmp_path):
    members = {"component": "federation-upstream-set", "name": "shops", "value": [{"upstream": "up", **override}]}
    downstream = broker("/", {"in": "#"}, upstream("amqp://app:made-up@shop", settings), members)
    downstream["policies"][0]["definition"] = {"federation-upstream-set": "shops"}
    files = {"shop.json": json.dumps(broker("/", {})), "hq.json": json.dumps(downstream)}
    topics = "topics: {x.k: {publishers: [shop], subscribers: [hq], durable: true}}\n"
    report = check(tmp_path, files, f"deployment: .\n{topics}failures: {{tolerate: {{restarts: 1}}}}\n")
    advice = [finding.help for finding in report.findings if finding.code == "MOM836"]
    assert ["resource-cleanup-mode" in text for text in advice] == ([True] if is_deleted else [])
