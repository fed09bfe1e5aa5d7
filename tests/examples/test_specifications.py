"""Check the example specifications with the CTL engine and NuSMV."""

from __future__ import annotations

import json

import pytest

from momlint.solvers.nusmv import run
from tests.examples.checking import check, momlint, source_line
from tests.prove.routed.engines.nusmv import nusmv

SLIP = "topologies/three-brokers/slip.yaml"


@pytest.mark.parametrize(
    ("example", "queries", "engines"),
    # Each specification is a query. With `takeover`, so is the selection of the failures for each role.
    [
        ("topologies/six-brokers/topology.yaml", 5, ["ctl", "smt"]),
        ("topologies/three-brokers/topology.yaml", 3 + 2, ["ctl"]),
    ],
)
def test_example_specifications_hold(example: str, queries: int, engines: list[str]) -> None:
    code, printed = momlint("check", "--select", "MOM7,MOM102", "--format", "json", f"examples/{example}")
    assert code == 0
    report = json.loads(printed)
    held = [(entry["name"], entry["engines"]) for entry in report["verdict"]["properties"] if entry["state"] == "holds"]
    assert (held, report["summary"]["queries"]) == ([("specifications", engines)], queries)
    # No selected rule checks delivery, so the verdict must not claim it.
    assert report["verdict"]["status"] == "not-proved"


def test_the_typo_is_reported() -> None:
    """The formula is vacuously true without brackets. With them, it fails one step after broker 1 does."""
    code, report = check(SLIP)
    assert code == 1
    empty, finding = sorted(report["findings"], key=lambda finding: finding["code"])
    assert (empty["code"], finding["code"]) == ("MOM205", "MOM701")
    assert "`as-printed`" in empty["message"]
    assert "`with-brackets`" in finding["message"]
    assert "ltl: >-" in source_line(SLIP, finding["span"]["start"]["line"])
    assert "with-brackets" in source_line(SLIP, finding["span"]["start"]["line"] - 1)
    trace = finding["witness"]["trace"]
    failure = next(i for i, line in enumerate(trace) if "failed = 1" in line)
    # The publisher has moved to the failover target.
    assert "publisher1 on = 2" in trace[failure + 1]


@pytest.mark.parametrize(
    ("example", "own"), [("topologies/three-brokers/topology.yaml", [True] * 3), (SLIP, [True, False])]
)
@pytest.mark.parametrize("shape", [(), ("--literal",)])
@pytest.mark.slow
def test_nusmv_agrees_on_failover(example: str, own: list[bool], shape: tuple[str, ...]) -> None:
    code, model = momlint("render", "--to", "smv", "--model", "takeover", *shape, f"examples/{example}")
    assert code == 0
    answers = [answer.holds for answer in run(nusmv(), model)]
    # There are three properties per broker. The second applies to both the publisher and the subscriber.
    assert answers[: 3 + 6 + 3] == [True] * 12
    assert answers[12:] == own


@pytest.mark.parametrize("example", ["topologies/six-brokers/topology.yaml", "topologies/triangle/topology.yaml"])
@pytest.mark.parametrize("shape", [(), ("--literal",)])
@pytest.mark.slow
def test_nusmv_agrees_on_delivery(example: str, shape: tuple[str, ...]) -> None:
    code, model = momlint("render", "--to", "smv", *shape, f"examples/{example}")
    assert code == 0
    assert all(answer.holds for answer in run(nusmv(), model))
