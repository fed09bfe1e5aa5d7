"""Compares the latency budgets of bridged topologies with a walker that follows every copy."""

from __future__ import annotations

import json
import random
from collections import Counter

import pytest

import momlint
from momlint.analysers.bridged.fault_tolerance.survival import PRUNE_FROM, SAMPLE_FROM
from tests.analysers.bridged.timed_walker import Estate, fleet, measured, random_estate, too_slow
from tests.support.budget import ALL

pytestmark = pytest.mark.slow
RULES = ["MOM102", "MOM502", "MOM6", "MOM9"]


def checked(estate: Estate, engine: str = "auto") -> momlint.Report:
    report = momlint.check_text(json.dumps(estate, indent=1), "topology.yaml", engine=engine, select=RULES)
    faults = [finding.message for finding in report.findings if finding.code in ("MOM102", "MOM901", "MOM902")]
    assert not faults, json.dumps(estate)
    return report


def violating(report: momlint.Report, code: str) -> set[str]:
    return {record.topic for record in report.proof.requirements if code in record.violated}


def test_small_topologies_agree_with_the_walker() -> None:
    seen = Counter[str]()
    for seed in range(1_000 if ALL else 30):
        estate = random_estate(random.Random(seed))
        report, expected = checked(estate, "smt" if seed % 4 == 0 else "auto"), too_slow(estate)
        found = violating(report, "MOM601")
        slowest = max((time for _, time in measured(estate)["t/#"]), default=0)
        assert report.proof.slowest_ms == float(slowest), seed
        if expected and not found and violating(report, "MOM502"):
            seen["lost first"] += 1  # The search of a requirement ends once a tolerated failure loses a message.
            continue
        assert found == expected, seed
        seen["slow" if found else "timely"] += 1
    assert min(seen["slow"], seen["timely"]) > 2 * seen["lost first"], seen


@pytest.mark.parametrize("shape", ["up", "down", "own"])
@pytest.mark.parametrize("key", ["latency_ms", "processing_ms"])
@pytest.mark.parametrize("extra_ms", [0.5, 10.5], ids=["after a failure", "normally"])
@pytest.mark.exhaustive(3)
def test_the_reductions_keep_the_one_slow_leaf(shape: str, key: str, extra_ms: float) -> None:
    leaves = SAMPLE_FROM + 10 if ALL and shape == "up" and extra_ms > 10 else 120
    assert leaves * leaves > PRUNE_FROM
    estate = fleet(leaves, shape)
    odd = estate["links"][77] if key == "latency_ms" else estate["brokers"]["leaf77"]
    odd[key] = odd.get(key, 0) + extra_ms
    report = checked(estate)
    assert violating(report, "MOM601") == too_slow(estate)
    (finding,) = report.findings
    assert "`leaf77`" in finding.message
    assert "takes 26.5 ms" in finding.message


@pytest.mark.parametrize("shape", ["up", "down", "own"])
def test_a_fleet_at_its_budget_is_proved(shape: str) -> None:
    report = checked(fleet(120, shape))
    assert not report.findings
    assert report.proof.slowest_ms == 26
