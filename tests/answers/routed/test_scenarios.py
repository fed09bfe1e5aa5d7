"""Test what ``trace`` and ``why`` say about other scenarios, and how ``trace`` folds many subscribers."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from momlint.answers.routed import routes
from tests.answers.routed.answers import reported
from tests.support.commands import Run

RING = """\
momlint: 1
brokers: [a, b, c]
links:
  - {between: [a, b], latency_ms: 2}
  - {between: [b, c], latency_ms: 9}
  - {between: [c, a], latency_ms: 11}
topics:
  t: {publishers: [a], subscribers: [b], max_latency_ms: 10}
"""
SHOPS = """\
momlint: 1
brokers:
  hub:
  "shop-{n}": {for_each: {n: 01..30}, transit: false}
links: [["shop-*", hub]]
topics:
  prices: {publishers: [hub], subscribers: ["shop-*"]}
"""
ROUTE = "--from", "a", "--to", "b"


def written(folder: Path, text: str) -> str:
    (folder / "a.yaml").write_text(text)
    return str(folder / "a.yaml")


@pytest.mark.parametrize("query", [("why", *ROUTE), ("trace", *ROUTE), ("trace", "--from", "a", "--topic", "t")])
def test_a_default_outage_is_named(run: Run, tmp_path: Path, query: tuple[str, ...]) -> None:
    path = written(tmp_path, RING + "colours: {red: [c], green: []}")
    assert "which is an outage. For normal operation, pass `--scenario green`." in run(*query, path).out
    assert json.loads(run(*query, path, "--format", "json").out)["default_outage"]
    assert "an outage" not in run(*query, path, "--scenario", "red").out
    assert "an outage" not in run(*query, path, "--fail", "c").out
    assert "an outage" not in run(*query, written(tmp_path, RING + "colours: {green: [], red: [c]}")).out
    assert "without failures first" in run(*query, written(tmp_path, RING + "colours: {red: [c]}")).out


@pytest.mark.slow
@pytest.mark.parametrize(
    ("failures", "failed", "text"),
    [
        ("{colours: {green: [], red: [a--b]}}", "a--b", "in scenario red it takes 20 ms"),
        ("{tolerate: {links: 1}}", "a--b", "after the failure of a--b it takes 20 ms"),
        ("{tolerate: {brokers: 1}, takeover: {b: c}}", "b", "after the failure of b it takes 11 ms"),
    ],
)
def test_why_names_an_overrun_in_another_scenario(run: Run, tmp_path: Path, failures, failed, text) -> None:
    path = written(tmp_path, f"{RING}failures: {failures}")
    assert f"within its budgets.\nBut {text}, over the budget of t (10 ms).\n" in run("why", path, *ROUTE).out
    assert reported(run, path, *ROUTE)["over_budget_in"]["failed"] == [failed]
    assert "over budget: " in run("why", path, *ROUTE, "--fail", failed).out


@pytest.mark.slow
def test_why_says_when_it_measures_no_failures(run: Run, tmp_path: Path, monkeypatch) -> None:
    path = written(tmp_path, RING + "failures: {tolerate: {brokers: 1}}")
    assert reported(run, path, *ROUTE).keys().isdisjoint({"over_budget_in", "unmeasured"})
    monkeypatch.setattr(routes, "MAX_FAILURES", 1)
    assert reported(run, path, *ROUTE)["unmeasured"]


def test_trace_folds_many_subscribers(run: Run, tmp_path: Path) -> None:
    query = "trace", written(tmp_path, SHOPS), "--from", "hub", "--topic", "prices", "--fail", "shop-30--hub"
    ran = run(*query)
    assert ran.code == 1
    assert ran.out.splitlines()[1:] == [
        "  to shop-30: hub; stopped at hub: it has no next hop for shop-30",
        "  to shop-01: hub → shop-01; arrived at shop-01 after 1 hop",
        "    and 28 more subscribers reached after 1 hop",
        "`--verbose` lists every subscriber.",
        "arrived at 29 of 30 subscribers",
    ]
    assert run(*query, "--verbose").out.count("  to shop-") == 30
    data = json.loads(run(*query, "--format", "json").out)
    assert len(data["deliveries"]) == 29
    assert data["losses"] == [{"broker": "shop-30", "end": "stopped", "walk": ["hub"]}]
