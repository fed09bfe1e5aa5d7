"""``trace`` and ``why`` show the ties for which ``check`` withholds a proof. ``trace --to`` omits the other copies."""

import json
from pathlib import Path

import pytest

pytestmark = pytest.mark.usefixtures("empty_folder")

SQUARE = """momlint: 1
brokers: [mill, ford, heath, depot]
links:
  - {between: [mill, ford], latency_ms: 4}
  - {between: [ford, depot], latency_ms: 4}
  - {between: [mill, heath], latency_ms: 70}
  - {between: [heath, depot], latency_ms: 70}
topics:
  orders: {publishers: [mill], subscribers: [depot], max_latency_ms: 25}
"""
#: A static route sends a message back from ``heath``.
DETOUR = SQUARE.replace(", max_latency_ms: 25", "") + "routing:\n  tables:\n    heath: {mill: [depot]}\n"
FLEET = """momlint: 1
routing: {product: mosquitto}
brokers:
  office:
  "relay-{r}": {for_each: {r: [east, west]}}
  "kiosk-{r}-{n}": {for_each: {r: [east, west], n: 1..6}}
links:
  - [office, "relay-*"]
  - {between: ["kiosk-{r}-*", "relay-{r}"], topics: ["fares/#"]}
"""
ROUTE = "topology.yaml", "--from", "mill", "--to", "depot"
TO_KIOSK = "trace", "topology.yaml", "--from", "office", "--to", "kiosk-west-4"


@pytest.mark.parametrize("command", ["trace", "why"])
def test_a_slow_tie_is_shown_and_changes_no_result(run, command):
    Path("topology.yaml").write_text(SQUARE)
    code, out, _ = run(command, *ROUTE)
    assert code == 0
    assert "a broker may choose an equally short path:\n  mill → heath → depot, in 140 ms" in out
    assert "within its budgets" not in out
    answer = json.loads(run(command, *ROUTE, "--format", "json").out)
    assert answer["arrives"]
    assert [(tie["walk"], tie["arrives"]) for tie in answer["ties"]] == [(["mill", "heath", "depot"], True)]


@pytest.mark.parametrize("arguments", [("trace", *ROUTE), ("why", *ROUTE), ("trace", *ROUTE[:3], "--topic", "orders")])
def test_a_tie_that_loses_the_message_is_shown(run, arguments):
    Path("topology.yaml").write_text(DETOUR)
    code, out, _ = run(*arguments)
    assert code == 0
    assert "lost, because it loops, mill → heath → mill" in out


def test_a_cost_that_breaks_the_tie_leaves_no_doubt(run):
    Path("topology.yaml").write_text(SQUARE.replace("latency_ms: 70}", "latency_ms: 70, cost: 3}", 1))
    assert "It takes 8 ms, within its budgets." in run("why", *ROUTE).out
    assert "ties" not in json.loads(run("trace", *ROUTE, "--format", "json").out)


def test_why_names_the_failure_in_which_a_tie_is_slow(run):
    direct = "links:\n  - {id: direct, between: [mill, depot], latency_ms: 1}\n"
    Path("topology.yaml").write_text(
        SQUARE.replace("links:\n", direct) + "failures: {colours: {calm: [], cut: [direct]}}\n"
    )
    assert "Not proved in scenario cut, because" in run("why", *ROUTE).out
    assert json.loads(run("why", *ROUTE, "--format", "json").out)["in_doubt_in"]["failed"] == ["direct"]


def test_trace_to_a_broker_lists_only_the_copies_on_the_way(run):
    Path("topology.yaml").write_text(FLEET)
    out = run(*TO_KIOSK, "--topic", "fares/a").out
    assert [line.split()[2] for line in out.splitlines() if "→" in line] == ["relay-west", "kiosk-west-4"]
    assert "`--verbose` also lists 12 other hops.\narrives at kiosk-west-4\n" in out
    assert "kiosk-east-1" in run(*TO_KIOSK, "--topic", "fares/a", "--verbose").out
    assert len(json.loads(run(*TO_KIOSK, "--topic", "fares/a", "--format", "json").out)["hops"]) == 14


def test_trace_to_a_broker_shows_where_a_lost_message_stops(run):
    Path("topology.yaml").write_text(
        FLEET.replace("brokers:\n", "brokers:\n  till:\n") + '  - {between: [till, relay-west], topics: ["other/#"]}\n'
    )
    code, out, _ = run("trace", "topology.yaml", "--from", "office", "--to", "till", "--topic", "fares/a")
    assert code == 1
    assert [line.split()[2] for line in out.splitlines() if "→" in line] == ["relay-west", "till"]
    assert "no filter matches the topic" in out


def test_trace_to_a_broker_shows_how_far_a_message_gets_after_a_failure(run):
    Path("topology.yaml").write_text(FLEET)
    code, out, _ = run(*TO_KIOSK, "--topic", "fares/a", "--fail", "kiosk-west-4")
    assert code == 1
    assert [line.split()[2] for line in out.splitlines() if "→" in line] == ["relay-west"]
