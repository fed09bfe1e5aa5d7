"""Fix damaged topologies with costs, non-transit brokers, budgets, one-way links and sparse tables.

The reference checks delivery. The other findings must match those of the undamaged topology.
"""

import random
from collections import Counter
from copy import deepcopy

import pytest
import yaml

from momlint.base.rule_files import traits_of
from momlint.checking import Options
from momlint.findings import Severity
from tests.reference.routed import RoutedNetwork
from tests.reference.routed_answers import lost_routes, topology_with_tables
from tests.reference.routed_generator import add_random_row, remove_random_row
from tests.reference.routed_series import text_of
from tests.support.budget import seeds
from tests.tools.fixing.damaged_tables import DOUBLE, SINGLE, fix, found

A_BLOCK = 4


def problems(text):
    """Count the findings except notes. Equally good tables may have other transient loops, or unused routes."""
    findings = found(text, Options())
    return Counter((finding.code, finding.message) for finding in findings if finding.severity is not Severity.NOTE)


@pytest.mark.slow
@pytest.mark.parametrize(("times", "share"), [(1, SINGLE), (2, DOUBLE)])
@pytest.mark.parametrize("sparse", [False, True])
@pytest.mark.parametrize("block", seeds(1))
def test_damaged_tables_are_fixed(times, share, sparse, block):
    rng, tried, fully_fixed = random.Random(f"{times} {sparse} {block}"), 0, 0
    while tried < A_BLOCK:
        right = topology_with_tables(rng, share=rng.choice([0, 0.3, 0.7]) if sparse else 1)
        damaged = deepcopy(right)
        for _ in range(times):
            if rng.random() < 0.7:
                add_random_row(rng, damaged, has_patterns=False)
            else:
                remove_random_row(rng, damaged)
        known = problems(text_of(right))
        if not problems(text_of(damaged)) - known:
            continue
        tried += 1
        fixed, after = fix(text_of(damaged))
        # Sparse tables may have latent faults, which are also fixed.
        assert fixed.rows <= times or any(traits_of(code).has_route_fix for code, _ in known)
        left = problems(after) - known
        fully_fixed += not left
        lost = lost_routes(RoutedNetwork(yaml.safe_load(after)))
        assert lost <= lost_routes(RoutedNetwork(damaged)), "never worse"
        assert left or not lost, "a clean result must deliver"
    assert fully_fixed >= share * A_BLOCK, (fully_fixed, A_BLOCK)
