"""Check that fixes for random faults are verified and change the fewest routes."""

from __future__ import annotations

import copy
import random
from itertools import islice

import networkx as nx
import pytest

from momlint.checking import Options
from momlint.findings import Severity
from tests.rules.routed.recovery_topologies import Row, plan
from tests.support.budget import SCALE
from tests.tools.fixing.counting import DAMAGES, fewest, outcomes
from tests.tools.fixing.damaged_tables import DOUBLE, SINGLE, damaged, fix, found

#: The number of topologies per fault count.
_TOPOLOGIES = 3 * SCALE


@pytest.mark.slow
@pytest.mark.parametrize("times", DAMAGES)
@pytest.mark.sample(1)
def test_fixes_are_verified_and_minimal(times: int) -> None:
    results = list(islice(outcomes(random.Random(f"share {times}"), times), _TOPOLOGIES))
    assert not [result for result in results if result.is_worse]
    fixed = [result for result in results if result.is_fixed]
    assert len(fixed) >= (SINGLE if times == 1 else DOUBLE) * len(results), [
        result.why for result in results if not result.is_fixed
    ]
    assert [result.rows for result in fixed] == [result.fewest for result in fixed]


@pytest.mark.parametrize("times", [1, 2, 3])
def test_the_minimum_matches_exhaustive_search(times: int) -> None:
    """Validate the oracle itself against a slower exhaustive search."""
    rng = random.Random(f"measure {times}")
    counts = []
    for recovery, oracle, _ in islice(damaged(rng, times, most=4), 6 * SCALE):
        colours = sorted(recovery.failures)
        if len(colours) > 5:
            continue
        by_trying = 0
        for pair in oracle.right:
            rows = [row for row in recovery.rows if (row.broker, row.to) == pair]
            by_trying += oracle.fewest(pair, copy.deepcopy(rows), colours, 2)
        assert fewest(oracle, recovery.rows) == by_trying
        counts.append(by_trying)
    assert counts


@pytest.mark.slow
def test_fixing_an_error_may_add_a_note() -> None:
    """A square has one detour per link, so the missing route is unique.

    Adding it restores delivery but allows a transient loop, which is a note.
    """
    recovery = plan(nx.cycle_graph([1, 2, 3, 4]), "single-link")
    right = recovery.text()
    (missing,) = [index for index, row in enumerate(recovery.rows) if row == Row(2, 1, 3, [2])]
    del recovery.rows[missing]
    text = recovery.text()
    before = {(finding.severity, finding.message) for finding in found(text, Options())}
    fixed, after = fix(text)
    row = "      - {to: 1, via: 3, colours: [2]}\n"
    assert row not in text
    assert sorted(after.splitlines()) == sorted(right.splitlines())
    assert [finding.code for finding in fixed.gone if finding.severity is Severity.ERROR] == ["MOM405"]
    new = {(finding.severity, finding.message) for finding in found(after, Options())} - before
    assert {severity for severity, _ in new} == {Severity.NOTE}
