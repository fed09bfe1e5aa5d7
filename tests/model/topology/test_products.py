"""Tests `routing.product`. `tests/brokers/test_designs.py` compares its rows with real brokers."""

from __future__ import annotations

from typing import get_args

import pytest
import yaml

from momlint.model.facts.forwarding import FORWARDING, ProductName
from tests.support.repositories import check, codes, mosquitto, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

CHAIN = "[[a, b], [b, c]]"
TRIANGLE = "[[a, b], [b, c], [c, a]]"


def checked(routing, links=CHAIN, brokers="[a, b, c]", more=""):
    topics = "topics: {t: {publishers: [a], subscribers: [c]}}"
    write(
        {"topology.yaml": f"momlint: 1\nbrokers: {brokers}\nlinks: {links}\nrouting: {{{routing}}}\n{topics}\n{more}"}
    )
    return check("topology.yaml", ignore=["MOM501"])


def test_each_product_has_a_row():
    assert set(get_args(ProductName)) == set(FORWARDING)


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("product", "in_chain", "in_triangle"),
    [("mosquitto", [], ["MOM801"]), ("nats", [], ["MOM206"]), ("rabbitmq", ["MOM803"], []), ("zenoh", [], [])],
)
def test_the_product_decides_how_messages_travel(product, in_chain, in_triangle):
    for links, expected in ((CHAIN, in_chain), (TRIANGLE, in_triangle)):
        assert [finding.code for finding in checked(f"product: {product}", links).findings] == expected


def test_written_keys_win_and_are_rendered():
    write({"more.yaml": "routing: {guard: {hops: 2}, syntax: mqtt}\n"})
    assert codes(checked("product: rabbitmq", more="include: [more.yaml]\n")) == []
    routing = yaml.safe_load(run("render", "topology.yaml", "--to", "yaml")[1])["routing"]
    guard = {"hops": 2, "visited": "broker"}
    assert routing == {"product": "rabbitmq", "protocol": "relay", "syntax": "mqtt", "guard": guard}


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("routing", "kind", "expected"),
    [
        ("", "mosquitto", "MOM206 error"),
        ("", "kafka", "MOM206 error"),
        ("product: mosquitto", "qpid", "MOM206 error"),
        ("product: mosquitto", "rabbitmq", "MOM206 error"),
        ("product: mosquitto, protocol: shortest-path", "mosquitto", "MOM206 error"),
    ],
)
def test_a_contradiction_withholds_the_proof(routing, kind, expected):
    report = checked(routing, brokers=f"{{a: {{kind: {kind}}}, b: {{kind: {kind}}}, c: }}")
    assert codes(report) == [expected]
    assert "product" in report.findings[0].help
    assert not verdict(report).startswith("Proved")


@pytest.mark.every_case
@pytest.mark.parametrize(
    "routing", ["product: mosquito, guard: {hops: 2}", "uplinks: 1", "product: nats, uplinks: one"]
)
def test_an_invalid_value_is_one_error(routing):
    assert codes(checked(routing)) == ["MOM102 error"]


def test_computed_routes_are_assumed_without_a_product():
    assert "computed-routes" in dict(checked("").verdict.assumptions)
    assert not checked("product: qpid").verdict.assumptions


def test_a_loop_over_one_link_names_the_keys_and_no_cut():
    (finding,) = checked("protocol: relay").findings
    assert [word in finding.help for word in ("product", "split_horizon", "remove")] == [True, True, False]
    assert finding.repair is None


def test_two_directions_share_a_leaf_connection():
    links = "[[b, c], {from: a, to: b, connection: up}, {from: b, to: a, connection: %s}]"
    assert "one-hub" in dict(checked("product: nats", links % "up").verdict.assumptions)
    assert codes(checked("product: nats", links % "down")) == ["MOM206 error"]
    _, hidden = run("check", "topology.yaml", "--ignore", "MOM206")
    assert "Proved" not in hidden
    assert "error[" not in hidden


@pytest.mark.parametrize(("product", "expected"), [("mosquitto", []), ("zenoh", ["MOM206 error"])])
def test_the_files_of_a_deployment_decide(product, expected):
    topology = f"momlint: 1\ndeployment: deploy\nrouting: {{product: {product}}}\n"
    write({"deploy/a.conf": mosquitto("b:1883"), "deploy/b.conf": mosquitto(), "topology.yaml": topology})
    assert codes(check("topology.yaml")) == expected
