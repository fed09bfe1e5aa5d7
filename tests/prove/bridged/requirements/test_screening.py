"""Compares the screening of tolerated failures and the reductions of scenarios with the walker."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from pathlib import Path
from random import Random

import pytest

from momlint.prove.bridged.failures import screening, survival, tolerated_failures
from momlint.prove.bridged.failures.screening import Risks, Screening
from momlint.rules.bridged.deliveries import requirements
from tests.prove.bridged.requirements.comparison import disagreements
from tests.prove.bridged.requirements.expected import expected_of
from tests.prove.bridged.requirements.layers import layered
from tests.prove.bridged.requirements.leaves import hubs_with_leaves
from tests.support.budget import seeds

pytestmark = pytest.mark.slow

SEEDS = seeds(12)


def test_every_division_agrees_with_the_walker(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    # These small topologies get the reductions of large ones.
    monkeypatch.setattr(tolerated_failures, "FEW_FAILURES", 0)
    monkeypatch.setattr(screening, "MANY_ALIKE", 2)
    monkeypatch.setattr(survival, "PRUNE_FROM", 0)
    monkeypatch.setattr(requirements, "_MAX_DETOUR_BROKERS", 0)
    seen, in_one_process = Counter[str](), Screening.risks

    def divided(self: Screening, spread: None) -> Risks:
        whole, parts = Risks(), Risks()
        for risks, tasks in ((whole, self.tasks(1)), (parts, self.tasks(2 + seed % 3))):
            for task in tasks:
                risks.add(self.answer(task))
        assert parts == whole, seed
        seen["at risk" if whole.requirements else "safe"] += 1
        seen["faults"] += "faults" in whole.kinds
        return in_one_process(self, spread)

    monkeypatch.setattr(Screening, "risks", divided)
    for seed in SEEDS:
        monkeypatch.setattr(screening, "MAX_BLOCKS", 32 if seed % 2 else 2)
        # Only the layers have failures that close a cycle.
        rng = Random(seed)
        deployment = hubs_with_leaves(rng) if seed % 3 else replace(layered(rng), tolerate={"brokers": 2})
        expected = expected_of(deployment)
        assert not disagreements(deployment, expected, tmp_path, None), seed
        seen["one differs"] += seed % 3 != 0 and len(expected.violated) % 3 != 0
    assert min(seen["at risk"], seen["safe"], seen["faults"], seen["one differs"]) >= len(SEEDS) / 20, seen
