"""`fix` keeps the routes and paths that work, and reports only the findings that are gone."""

import json
from pathlib import Path

import pytest

pytestmark = pytest.mark.usefixtures("empty_folder")

TRIANGLE = """\
momlint: 1
brokers: [west, relay, east]
links:
  - {between: [west, east], latency_ms: 30}
  - {between: [west, relay], latency_ms: 2}
  - {between: [relay, east], latency_ms: 2}
"""
#: The budget is already exceeded in `red`, so the findings do not show that `green` would exceed it too.
FAST_DETOUR = """\
topics: {quotes: {publishers: [west], subscribers: [east], max_latency_ms: 5}}
routing: {static_rows: withdraw, tables: {west: {relay: [east]}}}
colours: {green: [], red: [relay]}
"""
UNUSED_DETOUR = """\
topics: {quotes: {publishers: [west], subscribers: [relay]}}
routing: {protocol: tables, tables: {west: {relay: [relay, east]}, relay: {east: [east]}}}
colours: {green: [], red: [west--east]}
"""
#: One change would end both black holes: let `far` use `east` in `green` and `blue`. But `far` would lose `red`.
SPARSE_RING = """\
momlint: 1
brokers: [hub, west, far, east, leaf]
links: [[hub, west], [west, far], [far, east], [east, hub], [far, leaf]]
topics: {quotes: {publishers: [east], subscribers: [hub]}}
failures:
  colours: {green: [], red: [far--east], blue: [west--far]}
  recovery:
    east: [{to: hub, via: hub, colours: [green, red, blue]}]
    west: [{to: hub, via: hub, colours: [red]}]
    far: [{to: hub, via: west, colours: [green, red]}]
    leaf: [{to: hub, via: far, colours: [blue]}]
"""
MISSPELT_BRIDGE = """\
momlint: 1
brokers: [edge, core]
routing: {protocol: relay, guard: {split_horizon: connection}}
links:
  - {from: core, to: edge, connection: up, topics: [{filter: "down/#"}]}
  - {from: edge, to: core, connection: up, topics: [{filter: "uplnk/#"}]}
topics:
  uplink/a: {publishers: [edge], subscribers: [core]}
  down/a: {publishers: [core], subscribers: [edge]}
"""


@pytest.mark.parametrize("rest", [FAST_DETOUR, UNUSED_DETOUR], ids=["budget", "unused"])
def test_a_detour_that_serves_a_purpose_stays(run, rest):
    Path("t.yaml").write_text(TRIANGLE + rest)
    assert "it would break west → east" in run("fix", "t.yaml").err
    assert Path("t.yaml").read_text() == TRIANGLE + rest


def test_a_larger_fix_is_found_if_the_smallest_would_break_an_unused_path(run):
    Path("t.yaml").write_text(SPARSE_RING)
    assert "fixed MOM306" in run("fix", "t.yaml").out
    assert "MOM306" not in run("check", "t.yaml").out
    assert run("trace", "t.yaml", "--from", "far", "--to", "hub", "--scenario", "red").code == 0


def test_the_route_that_loses_a_moved_message_is_fixed(run):
    rest = "topics: {quotes: {publishers: [west], subscribers: [east]}}\ncolours: {green: [], red: [west]}\n"
    rest += "routing: {tables: {relay: {west: [east]}}}\nfailures: {takeover: {west: relay}}\n"
    Path("t.yaml").write_text(TRIANGLE + rest)
    assert "fixed MOM409" in run("fix", "--safe", "t.yaml").out
    assert run("check", "t.yaml").code == 0


def test_a_fault_that_a_typo_hid_does_not_block_its_fix(run):
    correct = TRIANGLE + "topics: {quotes: {publishers: [west], subscribers: [east], max_latency_ms: 5}}\n"
    Path("t.yaml").write_text(correct.replace("[west, east]", "[west, eats]"))
    assert "fixed MOM104" in run("fix", "t.yaml").out
    assert Path("t.yaml").read_text() == correct


def test_a_finding_with_a_new_message_is_not_fixed(run):
    def single_points():
        findings = json.loads(run("check", "t.yaml", "--format", "json").out)["findings"]
        return [finding["message"] for finding in findings if finding["code"] == "MOM501"]

    Path("t.yaml").write_text(MISSPELT_BRIDGE)
    before = single_points()
    output = run("fix", "t.yaml").out
    assert ("fixed MOM803" in output, "fixed MOM501" in output) == (True, False)
    assert len(single_points()) == len(before) == 1
    assert single_points() != before
