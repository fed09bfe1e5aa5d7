"""Tests `uplinks: one` in both engines, and in each command that judges a route."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import momlint
from momlint.base.access import Access
from momlint.model.topology.files import read_file
from momlint.model.topology.load import load_source
from momlint.prove.routed.uplinks.search import UplinkSearch
from momlint.tools.inventory.rows import pair_rows
from tests.support.repositories import check, codes, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

APART = """\
momlint: 1
brokers: {office: , east: , west: , mill: {transit: false}}
routing: {product: zenoh}
topics:
  flour: {publishers: [office], subscribers: [mill]}
failures: {tolerate: single-link}
links:
  - {between: [office, east], latency_ms: 5}
  - {between: [office, west], latency_ms: 5}
  - {between: [mill, east], latency_ms: 1}
  - {between: [mill, west], latency_ms: 20, cost: 3}
"""
LINKED = APART + "  - {between: [east, west], latency_ms: 2}\n"
SLOW = LINKED.replace("[mill]}", "[mill], max_latency_ms: {normal: 10}}")
ROUTE = ("topology.yaml", "--from", "office", "--to", "mill")


def checked(text):
    write({"topology.yaml": text})
    return check("topology.yaml")


def test_a_hub_that_a_failure_cuts_off_keeps_its_edges():
    (finding,) = checked(APART).findings
    assert (finding.code, finding.witness.cut) == ("MOM308", ("office--east",))
    assert finding.help.endswith("add a link between `east` and `west`")
    assert verdict(checked(LINKED)).startswith("Proved")


def test_the_best_uplink_is_a_named_assumption():
    assert "best-uplink" in dict(checked(APART.replace("zenoh", "zenoh, uplinks: best")).verdict.assumptions)
    assert "best-uplink" not in dict(checked(LINKED).verdict.assumptions)


def test_a_budget_holds_over_the_dearer_uplink():
    (finding,) = checked(SLOW).findings
    assert finding.message.endswith("takes 25 ms if `mill` uses its uplink `mill--west`")
    assert checked(SLOW.replace("{normal: 10}", "30")).proof.slowest_ms == 27


def test_one_exceeded_budget_is_one_finding():
    assert codes(checked(SLOW.replace(", cost: 3", ""))) == ["MOM308 error"]
    assert codes(checked(SLOW.replace("normal: 10", "normal: 3"))) == ["MOM601 error"]


def test_a_fleet_without_topics_gets_one_finding():
    fleet = APART.replace("mill: {", '"mill-{n}": {for_each: {n: 1..9}, ').replace("[mill,", '["mill-*",')
    without_topics = fleet.replace("topics:\n  flour: {publishers: [office], subscribers: [mill]}\n", "")
    assert codes(checked(without_topics)).count("MOM308 error") == 1


def with_routing(keys):
    return LINKED.replace("zenoh", f"zenoh, {keys}").replace("failures: {tolerate: single-link}\n", "")


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("keys", "advice"),
    [
        ("static_rows: withdraw, tables: {east: {mill: [mill]}}", None),
        ("tables: {mill: {east: ['*']}}", None),
        ("tables: {office: {east: [mill]}, east: {mill: [mill]}}", "name its hubs instead"),
        ("tables: {office: {east: [west]}, east: {office: [west]}}", "routes for `west`: correct them"),
    ],
    ids=["withdrawn", "table of the edge", "row for the edge", "rows for the hub"],
)
def test_a_message_for_an_edge_follows_the_rows_for_its_hub(keys, advice):
    errors = [finding for finding in checked(with_routing(keys)).findings if finding.severity == "error"]
    assert [(finding.code, advice in finding.help) for finding in errors] == ([("MOM308", True)] if advice else [])


def test_tables_need_rows_only_for_the_hubs():
    text = with_routing("protocol: tables, tables: {office: {east: [east], west: [west]}}").replace(
        "product: zenoh", "uplinks: one"
    )
    assert verdict(checked(text)).startswith("Proved")
    (finding,) = checked(text.replace(", west: [west]", "")).findings
    assert finding.help.endswith("give `office` a route for `west`")


def test_a_plan_of_an_earlier_release_has_rows_for_the_edge_and_is_proved():
    write({"topology.yaml": LINKED.replace("zenoh", "zenoh, uplinks: best")})
    run("plan", "topology.yaml", "--in-place")
    planned = Path("topology.yaml").read_text()
    assert "to: mill" in planned
    assert verdict(checked(planned.replace(", uplinks: best", ""))).startswith("Proved")


@pytest.mark.parametrize("option", ["--ignore=MOM308", "--select=MOM303,MOM502,MOM503"])
def test_a_proof_needs_the_rule(option):
    write({"topology.yaml": APART})
    assert "Proved" not in run("check", option)[1]


@pytest.mark.parametrize("command", ["trace", "why"])
def test_a_query_follows_each_uplink(command):
    write({"topology.yaml": APART})
    code, text = run(command, *ROUTE, "--fail", "office--east", "--format", "json")
    choices = {choice["links"][0]: choice["arrives"] for choice in json.loads(text)["uplinks"]}
    assert (code, json.loads(text)["arrives"], choices) == (1, False, {"mill--east": False, "mill--west": True})
    assert run(command, *ROUTE)[0] == 0


def test_a_traced_topic_follows_each_uplink():
    write({"topology.yaml": APART})
    code, text = run("trace", *ROUTE[:3], "--topic", "flour", "--fail", "office--east")
    assert (code, text.splitlines()[-1]) == (1, "arrived at 0 of 1 subscriber")


def test_why_needs_the_links_behind_each_hub_and_judges_budgets():
    write({"topology.yaml": APART})
    assert "Delivery depends on 2 lines" in run("why", *ROUTE)[1]
    write({"topology.yaml": SLOW})
    assert "Over its worst uplinks, it takes 25 ms" in run("why", *ROUTE)[1]


def test_diff_reports_the_removed_link_between_the_hubs():
    write({"old.yaml": LINKED, "new.yaml": APART})
    code, text = run("diff", "old.yaml", "new.yaml")
    assert code == 1
    assert "lost if `mill` uses its uplink `mill--east`" in text


@pytest.mark.slow
def test_the_diagram_shows_the_lost_route():
    write({"topology.yaml": APART})
    run("view", "topology.yaml", "--output", "page.html")
    assert "lost, because no path leads from office to west" in Path("page.html").read_text()


@pytest.mark.slow
def test_certificates_say_what_they_omit_and_plans_keep_the_proof():
    write({"topology.yaml": SLOW.replace("normal: 10", "normal: 99")})
    for uncovered in ("uplinks other than the best", "the paths from and to edges"):
        run("check", "topology.yaml", "--certificate", "proof.json")
        code, text = run("verify", "proof.json")
        assert code == 0
        assert f"not covered: {uncovered} and `max_latency_ms`" in " ".join(text.split())
        assert run("plan", "topology.yaml", "--in-place")[0] == 0
    assert "to: mill" not in Path("topology.yaml").read_text()
    assert [run("check", "topology.yaml")[0], run("trace", *ROUTE)[0], run("why", *ROUTE)[0]] == [0, 0, 0]


@pytest.mark.parametrize(("text", "is_protected"), [(APART, False), (LINKED, True)], ids=["apart", "linked"])
def test_the_inventory_follows_each_uplink(text, is_protected):
    write({"topology.yaml": text})
    (loaded,) = load_source(read_file("topology.yaml", Access.of("topology.yaml")))
    (row,) = pair_rows("topology.yaml", loaded.topology)
    assert (row.latency_ms, row.worst_latency_ms, row.protected) == (6, 25, is_protected)


@pytest.mark.slow
def test_workers_give_the_same_report():
    write({"topology.yaml": APART})
    assert run("check", "--no-cache", "--jobs", "2") == run("check", "--no-cache")


@pytest.mark.slow
@pytest.mark.parametrize("text", [APART, SLOW], ids=["loss", "budget"])
def test_the_solver_notices_a_search_that_finds_nothing(text, monkeypatch):
    monkeypatch.setattr(UplinkSearch, "_crossings", lambda *_: [])
    assert codes(momlint.check_text(text)) == ["MOM902 error"]
