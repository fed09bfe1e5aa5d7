"""Test the ``momlint why`` command on worked examples."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.answers.routed.answers import reported
from tests.support.commands import Run
from tests.support.paths import CHECKOUT

TRIANGLE = str(CHECKOUT / "examples" / "topologies" / "triangle" / "topology.yaml")
MISROUTED = str(CHECKOUT / "examples" / "topologies" / "six-brokers" / "misrouted.yaml")
PARALLEL = """\
momlint: 1
brokers: {a: , b: , c: }
links:
  - {id: one, between: [a, b]}
  - {id: two, between: [a, b]}
routing:
  protocol: tables
  tables:
    a: {b: [b]}
failures:
  colours:
    none: []
    half: [one]
    cut: [one, two]
    dead: [b]
"""


def names(lines: object) -> list[tuple[str, int]]:
    assert isinstance(lines, list)
    return [(line["name"], line["span"]["start"]["line"]) for line in lines]


@pytest.mark.parametrize("engine", ["auto", "graph", "smt"])
@pytest.mark.slow
def test_delivery_lists_its_routes_and_links(run: Run, engine: str) -> None:
    found = reported(run, TRIANGLE, "--from", "1", "--to", "2", "--scenario", "2", "--engine", engine)
    assert found["walk"] == ["1", "3", "2"]
    assert names(found["lines"]) == [
        ("link 1--3", 16),
        ("link fibre-a", 17),
        ("scenario 2", 26),
        ("route at 1 for 2", 33),
        ("route at 3 for 2", 42),
    ]


def test_failed_delivery_suggests_a_fix(run: Run) -> None:
    found = reported(run, MISROUTED, "--from", "1", "--to", "5")
    assert (found["end"], found["way"]) == ("stopped", ["1", "2", "4", "5"])
    assert names(found["lines"]) == [("route at 4 for 5", 36)]
    (line,) = found["lines"]  # type: ignore[misc]
    assert line["change"] == "next hop 5"


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["auto", "graph", "smt"])
def test_parallel_links_are_listed_as_alternatives(run: Run, tmp_path: Path, engine: str) -> None:
    path = tmp_path / "a.yaml"
    path.write_text(PARALLEL)
    pair = (str(path), "--from", "a", "--to", "b", "--engine", engine)
    found = reported(run, *pair)
    assert names(found["lines"]) == [("route at a for b", 9), ("scenario none", 12)]
    assert [names(group) for group in found["either"]] == [[("link one", 4), ("link two", 5)]]  # type: ignore[attr-defined]
    found = reported(run, *pair, "--scenario", "half")
    assert names(found["lines"]) == [("link two", 5), ("route at a for b", 9), ("scenario half", 13)]
    assert found["either"] == []
    found = reported(run, *pair, "--scenario", "cut")
    assert [(line["name"], line["change"]) for line in found["lines"]] == [("scenario cut", "do not fail one")]  # type: ignore[attr-defined]
    found = reported(run, *pair, "--scenario", "dead")
    assert (found["end"], found["walk"]) == ("failed", [])
    assert [(line["name"], line["change"]) for line in found["lines"]] == [("scenario dead", "do not fail b")]  # type: ignore[attr-defined]
    found = reported(run, str(path), "--from", "a", "--to", "c")
    assert sorted(line["name"] for line in found["lines"]) == ["new link a--c", "new route at a for c"]  # type: ignore[attr-defined]


def test_invalid_queries_are_usage_errors(run: Run, tmp_path: Path) -> None:
    assert run("why", TRIANGLE, "--from", "1", "--to", "9").code == 2
    assert run("why", TRIANGLE, "--from", "1", "--to", "1").code == 2
    assert run("why", TRIANGLE, "--from", "1", "--to", "2", "--engine", "nusmv").code == 2
    bridged = str(CHECKOUT / "examples" / "topologies" / "relayed" / "plant.yaml")
    ran = run("why", bridged, "--from", "north", "--to", "south")
    assert ran.code == 2
    assert "needs --topic" in ran.err


def test_text_output(run: Run) -> None:
    ran = run("why", TRIANGLE, "--from", "1", "--to", "2")
    assert "arrives: 1 → 2\nIt takes 5 ms and 1 hop, within its budgets.\nDelivery depends on 3 lines;" in ran.out


RING = """\
momlint: 1
brokers: [a, b, c]
links:
  - {between: [a, b], latency_ms: 2}
  - {between: [b, c], latency_ms: 9}
  - {between: [c, a], latency_ms: 9}
topics:
  t: {publishers: [a], subscribers: [b], max_latency_ms: 10}
colours: {green: [], red: [a--b]}
"""


def test_a_path_without_a_needed_link_lists_its_lines(run: Run, tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text(RING)
    text = run("why", str(tmp_path / "a.yaml"), "--from", "a", "--to", "c").out
    assert "link c--a" in text
    assert "No single link is needed" in text
    assert "scenario green  " not in text


def test_budgets_are_explained(run: Run, tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text(RING)
    command = "why", str(tmp_path / "a.yaml"), "--from", "a", "--to", "b"
    answer = json.loads(run(*command, "--format", "json").out)
    assert (answer["holds"], [line["name"] for line in answer["budget_lines"]]) == (True, ["link a--b"])
    late = "over budget: a → c → b\nIt takes 18 ms, over the budget of t (10 ms).\n"
    assert late in run(*command, "--scenario", "red").out


def test_an_undeclared_failure_with_static_routes(run: Run, tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text(RING + "routing: {tables: {a: {b: [b]}}}\n")
    assert "arrives: a → b\n" in run("why", str(tmp_path / "a.yaml"), "--from", "a", "--to", "b", "--fail", "c").out


def test_quoted_lines_hide_passwords(run: Run, tmp_path: Path) -> None:
    path = tmp_path / "a.yaml"
    path.write_text(PARALLEL.replace("a: {b: [b]}", "a: {b: [b]}  # amqp://user:hunter2@b"))
    ran = run("why", str(path), "--from", "a", "--to", "b", "--format", "json")
    assert "amqp://" in ran.out
    assert "hunter2" not in ran.out
