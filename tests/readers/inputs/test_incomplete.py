"""Unknown values, unread input and the verdict."""

import json
import re

import pytest

from momlint.model.facts.forwarding import FORWARDING
from momlint.readers.products.registry import PRODUCTS
from tests.support.repositories import check, codes, inspect, mosquitto, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

RING = {"edge.conf": mosquitto("${HUB}:1883"), "hub.conf": mosquitto("edge")}


@pytest.mark.parametrize("options", [[], ["--ignore", "MOM816"], ["--select", "MOM801"]])
def test_strict_fails_an_incomplete_run(options):
    write(RING)
    code, output = run("check", *options)
    assert (code, "No faults found" in output, "\nIncomplete: " in output) == (0, False, True)
    code, output = run("check", "--strict", "--format", "json", *options)
    assert (code, json.loads(output)["summary"]["complete"]) == (3, False)
    write({"momlint.toml": "strict = true\n"})
    assert run("check", *options)[0] == 3


def test_later_sources_of_values_win():
    def peer(*options):
        return next(link["to"] for link in inspect(*options)[0]["links"])

    write({"edge/mosquitto.conf": RING["edge.conf"], ".env": "HUB=one\n", "values": "HUB=three\n"})
    assert peer() == "one:1883"
    write({"momlint.toml": 'vars = {HUB = "two"}\n'})
    assert peer() == "two:1883"
    assert peer("--var-file", "values") == "three:1883"
    assert peer("--var-file", "values", "--var", "HUB=four") == "four:1883"


def test_a_value_reveals_the_loop():
    write(RING)
    assert verdict(check(variables={"HUB": "hub"})) == "Failed: 1 message loop."


@pytest.mark.parametrize(("back", "expected"), [((), []), (("edge",), ["MOM816 note"])])
def test_an_unknown_filter_is_tried_with_every_topic(back, expected):
    write({"edge.conf": mosquitto("hub", topic="${TOPIC} out"), "hub.conf": mosquitto(*back)})
    report = check()
    assert codes(report) == expected
    assert verdict(report).startswith("Incomplete" if expected else "Proved")


@pytest.mark.parametrize(
    ("address", "topic", "is_lost"), [("${HUB}", "t/# out", False), ("hub", "${T} out", False), ("hub", "x out", True)]
)
def test_a_lost_delivery_is_reported_only_if_it_is_certain(address, topic, is_lost):
    write({"edge.conf": mosquitto(address, topic=topic), "hub.conf": mosquitto()})
    brokers = "brokers: {edge: {config: edge.conf}, hub: {config: hub.conf}}\n"
    write({"topology.yaml": f"momlint: 1\n{brokers}topics: {{t/1: {{publishers: [edge], subscribers: [hub]}}}}\n"})
    report = check()
    assert verdict(report).startswith("Failed: 1 undelivered subscription" if is_lost else "Incomplete")


@pytest.mark.parametrize(
    ("address", "expected"),
    [
        ("${HUB}", []),
        ("cloud", ["hub.conf"]),
    ],
)
def test_an_unmatched_filter_is_reported_only_if_no_unread_link_can_feed_it(address, expected):
    write({"edge.conf": mosquitto(address), "hub.conf": mosquitto("cloud"), "cloud.conf": mosquitto()})
    brokers = "brokers: {edge: {config: edge.conf}, hub: {config: hub.conf}, cloud: {config: cloud.conf}}\n"
    write({"topology.yaml": f"momlint: 1\n{brokers}topics: {{t/1: {{publishers: [edge], subscribers: [cloud]}}}}\n"})
    assert [finding.file for finding in check().findings if finding.code == "MOM805"] == expected


def test_a_shadowed_filter_is_reported_despite_an_unread_link():
    write({"edge.conf": mosquitto("${HUB}"), "hub.conf": mosquitto("edge", more="topic t/1 out\n")})
    assert "MOM805" in {finding.code for finding in check().findings}


def test_a_set_up_script_is_unread_and_unrelated_files_are_silent():
    write({"a.conf": mosquitto("b"), "b.conf": mosquitto(), "ci.yaml": "x: [", "build.sh": "make\n", "x.json": "{}"})
    write({"web/compose.yaml": "services: {web: {image: nginx}}\n"})
    assert (check().summary.files, codes(check())) == (2, [])
    write({"link.ps1": "rabbitmqctl set_parameter federation-upstream up '{}'\n"})
    assert verdict(check()).startswith("Incomplete")
    assert [entry["status"] for entry in inspect()[0]["inputs"]] == ["read", "read", "skipped"]


def test_no_links_is_not_a_proof():
    write({"mosquitto.conf": mosquitto()})
    assert verdict(check()).startswith("Nothing to prove: the broker's settings were checked, but no service")


@pytest.mark.parametrize("content", ["", '{"users": [{"name": "a"}'])
def test_a_truncated_export_is_reported(content):
    write({"a.conf": mosquitto("b"), "definitions.json": content})
    report = check()
    assert ({finding.file for finding in report.findings}, report.summary.complete) == ({"definitions.json"}, False)


def test_an_unreadable_path_prevents_a_proof():
    write({"a.conf": mosquitto("b")})
    assert verdict(check(["a.conf", "missing.conf"])).startswith("Incomplete")


def test_the_topology_schema_lists_every_product():
    schema = json.loads(run("schema")[1])
    lists = [
        set(json.loads(written)) for written in re.findall(r'"enum": (\[[^]]*"mosquitto"[^]]*\])', json.dumps(schema))
    ]
    # `routing.product` has a list of its own.
    assert {frozenset(kinds - {None}) for kinds in lists} == {frozenset(PRODUCTS), frozenset(FORWARDING)}


@pytest.mark.parametrize(
    ("peers", "is_stated"),
    [(["10.0.0.2:1883", "10.0.0.2:1883"], True), (["10.0.0.2"], False), (["iot.example", "mq.example"], True)],
)
def test_a_proof_states_that_unmatched_addresses_count_as_external(peers, is_stated):
    write({f"site{number}.conf": mosquitto(peer) for number, peer in enumerate(peers)})
    line = verdict(check())
    assert (line.startswith("Proved"), "No external address" in line) == (True, is_stated)


def test_a_link_that_may_not_connect_prevents_a_proof_even_if_it_is_ignored():
    write({"edge.conf": mosquitto("hub:1999"), "hub.conf": mosquitto()})
    assert (codes(check()), verdict(check()).partition(":")[0]) == (["MOM808 warning"], "Not proved")
    code, output = run("check", "--ignore", "MOM808")
    assert (code, "\nNot proved: " in output) == (0, True)
