"""Tests latency budgets in bridged topologies, and the commands that show them."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import momlint
from momlint.model.bridged.network import net_of
from momlint.model.bridged.requirements import requirements_of
from momlint.prove.bridged.choices import certainty
from momlint.prove.bridged.deliveries.lone_subscribers import lone_verdicts
from momlint.prove.bridged.graph import arrivals
from momlint.rules.bridged.deliveries.requirements import requirement_drafts
from tests.prove.bridged.engines import topology_of
from tests.support.repositories import run, write

pytestmark = pytest.mark.slow

STANDBY = """momlint: 1
brokers: {edge: {processing_ms: 0.1}, hub: , spare: {processing_ms: 5}, hq: }
routing: {protocol: relay}
links:
  - {from: edge, to: hub, alternatives: {hub: [spare]}, latency_ms: 0.2, topics: ["t/#"]}
  - {from: hub, to: hq, latency_ms: 0}
  - {from: spare, to: hq, latency_ms: 1}
topics:
  t/x: {publishers: [edge], subscribers: [hq], max_latency_ms: BUDGET}
failures: {tolerate: {brokers: 1, among: [hub]}}
"""
FORK = """momlint: 1
brokers: [a, b]
routing: {protocol: relay}
links:
  - {id: fast, from: a, to: b, latency_ms: 1, choice: {group: g}}
  - {id: slow, from: a, to: b, latency_ms: 9, choice: {group: g}}
topics: {t: {publishers: [a], subscribers: [b], max_latency_ms: 8}}
"""
#: Only the direct copy from `a` may take the fast link from `c` to `d`.
RACE = """momlint: 1
brokers: [a, b, c, d]
routing: {protocol: relay}
links:
  - {from: a, to: b, latency_ms: 2}
  - {from: b, to: c, latency_ms: 2, deduplicated: true}
  - {from: a, to: c, latency_ms: DIRECT, deduplicated: true}
  - {id: fast, from: c, to: d, latency_ms: 1, max_hops: 2, deduplicated: true}
  - {id: slow, from: c, to: d, latency_ms: 50, deduplicated: true}
topics: {t: {publishers: [a], subscribers: [d], max_latency_ms: 10}}
"""
ROWS = """momlint: 1
x-plants: &plants
  - {p: near, ms: 5, n: 1..2}
  - {p: far, ms: 96, n: 1..3}
brokers: {hq: , "plant-{p}": {for_each: *plants}, "line-{p}-{n}": {for_each: *plants}}
routing: {protocol: relay}
links:
  - {from: "line-{p}-{n}", to: "plant-{p}", latency_ms: 1}
  - {for_each: *plants, from: "plant-{p}", to: hq, latency_ms: "{ms}"}
topics:
  "t/{p}/{n}": {for_each: "line-{p}-{n}", publishers: ["line-{p}-{n}"], subscribers: [hq], max_latency_ms: 96}
"""
DESIGN = """momlint: 1
deployment: deploy
design: true
brokers: {mill: {processing_ms: 1}, office: {processing_ms: 2}}
links: [{from: mill, to: office, topics: ["t/#"], latency_ms: 30}]
topics: {"t/#": {publishers: [mill], subscribers: [office], max_latency_ms: BUDGET}}
"""


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def overruns(text: str) -> list[object]:
    """Return the time of each exceeded budget, and the code of any other finding."""
    write({"topology.yaml": text})
    return [
        finding.data.get("takes_ms", finding.code)
        for finding in momlint.check(["topology.yaml"], engine="auto").findings
    ]


@pytest.mark.parametrize(
    ("budget", "expected"),
    [("6.3", []), ("6.29", ["6.3"]), ("{normal: 0.3}", []), ("{normal: 0.29, failure: 7}", ["0.3"])],
)
def test_a_link_keeps_its_latency_at_a_standby(budget: str, expected: list[str]) -> None:
    assert overruns(STANDBY.replace("BUDGET", budget)) == expected


def test_the_slowest_choice_counts() -> None:
    assert overruns(FORK) == ["9"]


@pytest.mark.parametrize(("direct", "expected"), [("3", []), ("4", ["54"]), ("5", ["54"])])
def test_only_the_first_copy_passes_deduplication(direct: str, expected: list[str]) -> None:
    assert overruns(RACE.replace("DIRECT", direct)) == expected


def test_too_many_ties_leave_the_budget_undecided(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(arrivals, "_MAX_TIE_BREAKS", 1)
    assert overruns(RACE.replace("DIRECT", "4")) == ["MOM901"]


def test_a_lone_subscriber_loses_the_fast_path_that_another_demands() -> None:
    text = """momlint: 1
brokers: [a, b, c]
routing: {protocol: relay}
links:
  - {from: a, to: b, latency_ms: 1, demand_hops: 1}
  - {from: b, to: c, latency_ms: 1, demand_hops: 1, deduplicated: true}
  - {from: a, to: c, latency_ms: 50, deduplicated: true}
topics: {t: {publishers: [a], subscribers: [b, c], max_latency_ms: 10}}
"""
    assert overruns(text) == []  # In a topology file, all subscribers count as present.
    net = net_of(topology_of(text))
    (alone,) = lone_verdicts(net, requirements_of(net), static_links=())
    assert [draft.data["takes_ms"] for draft in requirement_drafts(alone)] == ["50"]


def test_a_slow_row_gets_one_finding() -> None:
    assert overruns(ROWS) == ["97"]
    assert "{p: far, ms: 96" in run("check", "topology.yaml")[1]


@pytest.mark.parametrize(("budget", "expected"), [("33", []), ("32", ["33"])])
def test_a_design_supplies_the_latencies_of_a_deployment(budget: str, expected: list[str]) -> None:
    listener = "listener 1883\nallow_anonymous true\n"
    bridge = "connection up\naddress office:1883\ntopic t/# out 1\n"
    write({"deploy/office.conf": listener, "deploy/mill.conf": listener + bridge})
    assert overruns(DESIGN.replace("BUDGET", budget)) == expected


def test_missing_latencies_are_named() -> None:
    partly = FORK.replace("latency_ms: 9, ", "")
    assert overruns(partly) == ["MOM603"]
    assert "add `latency_ms` to" in run("check", "topology.yaml")[1]
    assert overruns(partly.replace("latency_ms: 1, ", "")) == ["MOM603"]
    assert "Proved" not in run("check", "topology.yaml")[1]


@pytest.mark.parametrize("text", [FORK, STANDBY.replace("BUDGET", "6")], ids=["choice", "failure"])
def test_z3_notices_a_search_that_ignores_latencies(text: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for module in (arrivals, certainty):
        monkeypatch.setattr(module, "arc_time", lambda *_: 0)
    assert overruns(text) == ["MOM902"]


def test_trace_diff_and_view_show_the_latency() -> None:
    old = STANDBY.replace("BUDGET", "6.3")
    write({"old.yaml": old, "new.yaml": old.replace("latency_ms: 1}", "latency_ms: 2}")})
    trace = "trace", "new.yaml", "--from", "edge", "--to", "hq", "--topic", "t/x"
    assert "arrives at hq, in 0.3 ms" in run(*trace)[1]
    answer = json.loads(run(*trace, "--fail", "hub", "--format", "json")[1])
    assert (answer["latency_ms"], answer["requirements"][0]["result"]) == (7.3, "late")
    code, text = run("diff", "old.yaml", "new.yaml")
    assert code == 1
    assert "takes 7.3 ms" in text
    run("view", "new.yaml", "--output", "page.html")
    assert "in 7.3 ms, but the budget is 6.3 ms" in Path("page.html").read_text(encoding="utf-8")


def test_a_certificate_does_not_claim_the_budget() -> None:
    write({"topology.yaml": STANDBY.replace("BUDGET", "7")})
    run("check", "topology.yaml", "--certificate", "proof.jsonl")
    assert "not covered: `max_latency_ms`" in run("verify", "proof.jsonl")[1]


@pytest.mark.parametrize(("budget", "times"), [(32, []), (31, ["32"])])
def test_a_budget_holds_for_the_slowest_pick_of_a_message_whose_copies_race(budget: int, times: list[str]) -> None:
    """The plant sends over the slow or the fast link, and ``b`` passes on only the first of its two copies."""
    text = f"""\
momlint: 1
brokers: [plant, a, b, relay, cloud]
routing: {{protocol: relay, guard: {{hops: 4}}}}
links:
  - {{id: slow, from: plant, to: a, latency_ms: 20, choice: {{group: uplink}}}}
  - {{id: fast, from: plant, to: a, latency_ms: 1, choice: {{group: uplink}}}}
  - {{from: a, to: b, latency_ms: 2, deduplicated: true}}
  - {{from: a, to: relay, latency_ms: 3}}
  - {{from: relay, to: b, latency_ms: 3, deduplicated: true}}
  - {{from: b, to: cloud, latency_ms: 10}}
  - {{from: b, to: relay, latency_ms: 1, max_hops: 3, deduplicated: true}}
topics:
  sales: {{publishers: [plant], subscribers: [cloud], max_latency_ms: {budget}}}
"""
    assert overruns(text) == ["MOM802", *times]
