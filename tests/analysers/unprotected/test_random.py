"""Both engines agree with a walker on small topologies that have unprotected brokers."""

import random

import pytest

from tests.analysers.unprotected import walker
from tests.analysers.unprotected.checking import checked, failing

pytestmark = pytest.mark.slow
ENGINES = "auto", "smt", "graph"


@pytest.mark.exhaustive(20)
@pytest.mark.parametrize("seed", range(500))
def test_routed(seed):
    topology, over_budget = walker.random_routed(random.Random(seed))
    report, expected = checked(topology, ENGINES[seed % 3]), walker.routed_losses(topology) | over_budget
    assert failing(report) <= expected
    # A loss or an overrun that depends on a tie only puts its topic in doubt.
    ties = [finding for finding in report.findings if finding.code in ("MOM307", "MOM604")]
    doubted = {topic for finding in ties for topic in finding.affected.topics}
    doubted |= {entry.topic for entry in report.verdict.requirements if "tie" in entry.reason}
    assert failing(report) | doubted == expected


@pytest.mark.exhaustive(20)
@pytest.mark.parametrize("seed", range(500))
def test_bridged(seed):
    topology = walker.random_bridged(random.Random(seed))
    assert failing(checked(topology, ENGINES[seed % 3])) == walker.bridged_violations(topology)
