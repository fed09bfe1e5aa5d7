"""Tests that designs that pass MOM826 to MOM829 show no faults in simulations within the same bound."""

from __future__ import annotations

from random import Random

import pytest

from momlint.tools.simulation.delivery import DeliverySimulation
from momlint.tools.simulation.scripts import Publish, Step, Wait
from momlint.tools.simulation.sites import Costs
from tests.rules.protocols.sites.reading import findings_of
from tests.support.budget import seeds
from tests.tools.simulation.designs import setting
from tests.tools.simulation.random_designs import drawn
from tests.tools.simulation.settled_designs import SETTLED, subscribed, survivable

#: The number of runs per passing design. Each has up to three events and one crash.
RUNS = 20


@pytest.mark.slow
def test_passing_designs_have_no_faults_in_simulation() -> None:
    passed = 0
    for seed in seeds(14):
        random = Random(seed)
        world, text = drawn(random)
        if not survivable(world) or any(finding.code in FAILOVER_CODES for finding in findings_of(text, "MOM")):
            continue
        passed += 1
        of = setting(text, Costs())
        publishers = [(member.name, topic) for member in world.members for topic in member.publishes]
        for number in range(RUNS):
            steps: list[Step] = subscribed(world)
            for _ in range(random.randint(1, 3)):
                steps += [Publish(*random.choice(publishers), 1, 0, 1), Wait(random.choice([0, 0, 3, 600]), 1)]
            moment, delay, lines = random.randint(1, 12), random.choice([0, 0.05, 0.3, 1, 3]), [0]
            site = random.randrange(len(of.sites))

            def watch(run: DeliverySimulation, line: str) -> None:
                if run.env.now >= SETTLED and " → " in line:
                    lines[0] += 1  # noqa: B023 - called within this iteration
                    if lines[0] == moment:  # noqa: B023
                        active = run.brokers[run.sites[site].active]  # noqa: B023
                        run.network.after(delay, lambda: active.inject("crash"))  # noqa: B023

            outcome = DeliverySimulation(of, of.policy, steps, number, watch).outcome()
            faults = (outcome.lost, outcome.missed, outcome.duplicates, outcome.disorder)
            assert faults == ([], [], [], []), (seed, number, text)
    assert passed >= 5


#: The codes of failover findings and of inconclusive checks.
FAILOVER_CODES = ("MOM826", "MOM827", "MOM828", "MOM829", "MOM901", "MOM902")
