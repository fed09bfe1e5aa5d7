"""Checks the latency budgets of fleets that are large enough for the reductions."""

from __future__ import annotations

import json
from typing import Any

import pytest

import momlint
from momlint.prove.bridged.failures.survival import PRUNE_FROM, SAMPLE_FROM

Estate = dict[str, Any]
pytestmark = pytest.mark.slow
RULES = ["MOM102", "MOM502", "MOM6", "MOM9"]


def checked(estate: Estate) -> momlint.Report:
    report = momlint.check_text(json.dumps(estate, indent=1), "topology.yaml", select=RULES)
    faults = [finding.message for finding in report.findings if finding.code in ("MOM102", "MOM901", "MOM902")]
    assert not faults, json.dumps(estate)
    return report


def violating(report: momlint.Report, code: str) -> set[str]:
    return {record.topic for record in report.proof.requirements if code in record.violated}


def fleet(leaves: int, shape: str) -> Estate:
    """Return equal leaves that take 16 ms normally, and exactly their budget of 26 ms through the standby hub.

    The `shape` is ``up`` or ``down`` for one topic, or ``own`` for a topic from each leaf.
    """
    names = [f"leaf{number}" for number in range(leaves)]
    inner, outer = ("from", "to") if shape == "down" else ("to", "from")
    links: list[dict[str, Any]] = []
    for name in names:
        links.append(
            {"id": f"of-{name}", outer: name, inner: "hub", "latency_ms": 6, "alternatives": {"hub": ["spare"]}}
        )
    for name, latency in (("hub", 10), ("spare", 20)):
        links.append({"id": f"of-{name}", outer: name, inner: "hq", "latency_ms": latency})
    routes = {
        "up": [("t/#", names, ["hq"])],
        "down": [("t/#", ["hq"], names)],
        "own": [(f"t/{name}/#", [name], ["hq"]) for name in names],
    }
    topics = {}
    for key, publishers, subscribers in routes[shape]:
        topics[key] = {"publishers": publishers, "subscribers": subscribers, "max_latency_ms": 26}
    return {
        "momlint": 1,
        "brokers": {name: {} for name in ("hq", "hub", "spare", *names)},
        "routing": {"protocol": "relay"},
        "links": links,
        "topics": topics,
        "failures": {"tolerate": {"brokers": 1, "among": ["hub", "spare", *names[:12]]}},
    }


@pytest.mark.parametrize(
    ("shape", "key", "extra_ms", "leaves"),
    [
        ("up", "latency_ms", 0.5, 120),
        ("up", "processing_ms", 10.5, 120),
        ("down", "processing_ms", 0.5, 120),
        ("own", "latency_ms", 10.5, 120),
        pytest.param("up", "latency_ms", 10.5, SAMPLE_FROM + 10, marks=pytest.mark.release),
    ],
)
@pytest.mark.sample(2)
def test_the_reductions_keep_the_one_slow_leaf(shape: str, key: str, extra_ms: float, leaves: int) -> None:
    """An extra 0.5 ms exceeds the budget only after a failure, and 10.5 ms also in normal operation."""
    assert leaves * leaves > PRUNE_FROM
    estate = fleet(leaves, shape)
    odd = estate["links"][77] if key == "latency_ms" else estate["brokers"]["leaf77"]
    odd[key] = odd.get(key, 0) + extra_ms
    report = checked(estate)
    assert violating(report, "MOM601") == {"t/leaf77/#" if shape == "own" else "t/#"}
    (finding,) = report.findings
    assert "`leaf77`" in finding.message
    assert "takes 26.5 ms" in finding.message


@pytest.mark.parametrize("shape", ["up", "down", "own"])
def test_a_fleet_at_its_budget_is_proved(shape: str) -> None:
    report = checked(fleet(120, shape))
    assert not report.findings
    assert report.proof.slowest_ms == 26
