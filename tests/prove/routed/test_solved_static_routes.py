"""Tests that z3 selects the failures that break static routes, if they are too many to list."""

import pytest

import momlint
from momlint.prove.routed import listed_failures
from momlint.solvers.routed import delivery
from momlint.solvers.sessions import GaveUp

#: Any three of its 55 links may fail, which gives 27,776 combinations.
MESH = """momlint: 1
brokers:
  "core-{n}": {for_each: {n: 1..11}}
links: [["core-*", "core-*"]]
routing:
  tables: {core-1: {core-2: [core-2]}, core-3: {core-4: [core-4]}}
  static_rows: withdraw
topics:
  prices: {publishers: [core-1], subscribers: [core-2]}
  orders: {publishers: [core-3], subscribers: [core-4]}
  news: {publishers: [core-5], subscribers: [core-6]}
failures:
  tolerate: {links: 3}
"""
#: `b` returns the messages for `d` to `a`. They go there only if `a` has lost its cheaper paths.
BOUNCE = """momlint: 1
brokers: [a, b, c, d]
links:
  - {between: [a, d], cost: 1}
  - {between: [a, b], cost: 1}
  - {between: [b, d], cost: 2}
  - {between: [a, c], cost: 1}
  - {between: [c, d], cost: 1}
routing:
  tables: {b: {a: [d]}}
  static_rows: withdraw
topics:
  jobs: {publishers: [a], subscribers: [d]}
failures:
  tolerate: {links: 2}
"""


@pytest.fixture
def always_solved(monkeypatch):
    monkeypatch.setattr(listed_failures, "SOLVE_FROM", 0)


def states_of(report):
    return {entry.topic: entry.state for entry in report.verdict.requirements}


def test_z3_proves_routes_that_are_withdrawn():
    report = momlint.check_text(MESH)
    assert report.verdict.status == "proved"
    decided = [entry.name for entry in report.verdict.properties if entry.is_decided_by_solver]
    assert decided == ["fault-tolerance"]


def test_a_route_that_stays_is_refuted_by_its_own_link_alone():
    report = momlint.check_text(MESH.replace("withdraw", "keep"))
    assert [(finding.code, finding.witness.cut) for finding in report.findings] == [
        ("MOM303", ("core-1--core-2",)),
        ("MOM303", ("core-3--core-4",)),
    ]
    assert states_of(report) == {"prices": "fails", "orders": "fails", "news": "holds"}


def test_the_graph_engine_alone_leaves_those_topics_undecided():
    report = momlint.check_text(MESH, engine="graph")
    assert states_of(report) == {"prices": "undecided", "orders": "undecided", "news": "holds"}


def test_a_destination_at_which_z3_gives_up_leaves_the_others_decided(monkeypatch):
    search = delivery.losing_failures

    def giving_up(script, session, replays):
        if script._model.topology.brokers[script.dest].id == "core-2":
            raise GaveUp("z3 has given up")
        return search(script, session, replays)

    monkeypatch.setattr(delivery, "losing_failures", giving_up)
    report = momlint.check_text(MESH)
    assert states_of(report) == {"prices": "undecided", "orders": "holds", "news": "holds"}
    (finding,) = report.findings
    assert "the routes to `core-2`" in finding.message


@pytest.mark.usefixtures("always_solved")
def test_a_loop_that_needs_two_failures_is_replayed():
    (loop,) = [finding for finding in momlint.check_text(BOUNCE).findings if finding.code == "MOM302"]
    assert len(loop.witness.cut) == 2
    assert "a--d" in loop.witness.cut
    assert loop.witness.walk == ("a", "b", "a")


@pytest.mark.usefixtures("always_solved")
def test_a_loss_that_needs_another_tie_withholds_the_proof():
    text = BOUNCE.replace("[a, b, c, d]", "[a, c, b, d]").replace("cost: 2", "cost: 1").replace("links: 2", "links: 1")
    report = momlint.check_text(text)
    assert "MOM307" in {finding.code for finding in report.findings}
    assert report.verdict.status == "failed"


def test_a_counterexample_that_arrives_on_replay_is_reported_as_a_bug(monkeypatch):
    monkeypatch.setattr(delivery.LostRoutesScript, "drops", lambda *_: "true")
    report = momlint.check_text(MESH)
    assert "MOM902" in {finding.code for finding in report.findings}
    assert report.verdict.status != "proved"
