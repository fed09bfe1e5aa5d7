"""Check that `fix` repairs damaged tables with the fewest edits and changes nothing else.

networkx decides which tables are correct. Exhaustive search confirms the minimum.
"""

from __future__ import annotations

import copy
import random
from collections import Counter

import pytest

from momlint.checking import Options
from tests.support.budget import seeds
from tests.tools.fixing.damaged_tables import (
    DOUBLE,
    SINGLE,
    changed_rows,
    damaged,
    fix,
    found,
    rows_of,
)

A_BLOCK = 6


@pytest.mark.parametrize(("times", "share"), [(1, SINGLE), (2, DOUBLE), (4, DOUBLE)])
@pytest.mark.parametrize("block", seeds(1))
@pytest.mark.slow
def test_damaged_tables_are_fixed(times: int, share: float, block: int) -> None:
    rng = random.Random(1000 * times + block)
    correct = 0
    for (recovery, oracle, kinds), _ in zip(damaged(rng, times), range(A_BLOCK), strict=False):
        text = recovery.text()
        fixed, after = fix(text)
        rows = rows_of(after)
        right = oracle.is_right(rows)
        correct += right
        if right:
            # Shortest paths have no findings except on resilience and transient loops.
            left = found(after, Options(ignore=("MOM5", "MOM407")))
            assert left == [], kinds
        assert changed_rows(recovery.rows, rows) == fixed.rows <= times
        lines, new_lines = text.splitlines(), after.splitlines()
        for line in (Counter(lines) - Counter(new_lines)) + (Counter(new_lines) - Counter(lines)):
            assert line.lstrip().startswith("- {to: "), "only rows change"
        again, same = fix(after)
        assert (again.contents, same) == ({}, after), "a second time changes nothing"
    assert correct >= share * A_BLOCK, (correct, A_BLOCK)


@pytest.mark.parametrize("block", seeds(1))
@pytest.mark.slow
def test_fix_changes_the_fewest_routes(block: int) -> None:
    """Compare with exhaustive search on small topologies."""
    rng = random.Random(77 + block)
    sizes: Counter[int] = Counter()
    for times in (1, 2, 2, 3):
        for _ in range(3):
            recovery, oracle, kinds = next(damaged(rng, times, most=4))
            colours = sorted(recovery.failures)
            if len(colours) > 6:
                continue
            fewest = 0
            for pair in oracle.right:
                rows = [row for row in recovery.rows if (row.broker, row.to) == pair]
                if not oracle.is_right_for(pair, rows):
                    fewest += oracle.fewest(pair, copy.deepcopy(rows), colours, 2)
            fixed, after = fix(recovery.text())
            assert oracle.is_right(rows_of(after)), kinds
            assert fixed.rows == changed_rows(recovery.rows, rows_of(after)) == fewest, kinds
            sizes[fewest] += 1
    assert {1, 2} <= set(sizes)
