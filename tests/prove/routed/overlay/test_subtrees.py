"""`Upstream` agrees with following each path hop by hop, also where paths end early or loop."""

from random import Random

import numpy as np
import pytest

from momlint.model.routed.overlay import NO_HOP
from momlint.model.routed.subtrees import Subtrees, Upstream
from tests.support.budget import seeds


def first_mark(hop, row, loc, marked):
    """Return the first marked cell on a path and the sum of the cells before it, or None."""
    n, total = hop.shape[1], 0
    for _ in range(n):
        cell = row * n + loc
        if cell in marked:
            return cell, total
        loc, total = int(hop[row, loc]), total + cell
        if loc == NO_HOP:
            break
    return None


@pytest.mark.parametrize("seed", seeds(60))
def test_the_entries_and_their_next_marks_are_those_of_the_paths(seed):
    rng = Random(seed)
    rows, n, groups = rng.randint(1, 3), rng.randint(1, 12), 5
    hop = np.array([rng.randrange(NO_HOP, n) for _ in range(rows * n)], np.int32).reshape(rows, n)
    marks = rng.sample([(group, cell) for group in range(groups) for cell in range(hop.size)], rng.randint(0, 5))
    upstream = Upstream(Subtrees(hop), groups, *np.array(marks, np.int64).reshape(-1, 2).T)
    index, distance = upstream.next_marks(upstream.cell)
    entries = 0
    for group in range(groups):
        marked = {cell for own, cell in marks if own == group}
        for cell, entry in enumerate(upstream.find(np.full(hop.size, group), np.arange(hop.size)).tolist()):
            expected = first_mark(hop, *divmod(cell, n), marked)
            if expected is None:
                assert entry == -1
                continue
            entries += 1
            assert (upstream.group[entry], upstream.cell[entry]) == (group, cell)
            assert (marks[index[entry]], distance[entry]) == ((group, expected[0]), expected[1])
    assert upstream.cell.size == entries
