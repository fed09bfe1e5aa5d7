"""Tests on random designs that the two failover engines agree and that their counterexamples are valid.

Each counterexample is replayed by the oracle in `tests.analysers.sites.takeovers` and by
`momlint.analysers.simulation`.
"""

from __future__ import annotations

import pytest

from momlint.analysers.sites.explore import explore
from momlint.analysers.sites.replay import replay
from momlint.analysers.sites.smt import decide
from momlint.analysers.sites.world import FAULTS
from momlint.analysers.solving.limits import SolverLimits
from tests.analysers.simulation import trace_driver as chart
from tests.analysers.sites.failover_worlds import world_of
from tests.analysers.sites.takeovers import follow, is_wrong
from tests.support.budget import seeds


def compare(seed: int) -> set[str]:
    """Assert that both engines find the same faults in a design, and return them."""
    world = world_of(seed)
    searched = explore(world)
    solved = decide(world, FAULTS, SolverLimits(2_000_000_000))
    assert set(searched) == set(solved), (seed, world)
    for trace in (*searched.values(), *solved.values()):
        replayed = replay(world, trace)
        facts = follow(world, trace.script, [entry.step for entry in replayed])
        assert is_wrong(facts, trace), (seed, world, trace)
        assert chart.follow(world, trace, [entry.step for entry in replayed]), (seed, world, trace)
    return set(searched)


@pytest.mark.slow
def test_the_engines_agree() -> None:
    found: set[str] = set()
    for seed in seeds(12):
        found |= compare(seed)
    assert "lost" in found
