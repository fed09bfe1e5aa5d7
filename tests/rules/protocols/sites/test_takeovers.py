"""Tests on random designs that the two failover engines agree and that their counterexamples are valid.

Each counterexample is replayed by the oracle in `tests.rules.protocols.sites.takeovers` and by
`momlint.tools.simulation`.
"""

from __future__ import annotations

import pytest

from momlint.rules.protocols.sites.explore import explore
from momlint.rules.protocols.sites.model import FAULTS
from momlint.rules.protocols.sites.replay import replay
from momlint.rules.protocols.sites.smt import decide
from momlint.solvers.sessions import SolverLimits
from tests.rules.protocols.sites.failover_worlds import world_of
from tests.rules.protocols.sites.takeovers import follow, is_wrong
from tests.support.budget import seeds
from tests.tools.simulation import trace_driver as chart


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
