from __future__ import annotations

from dataclasses import fields
from itertools import combinations
from unittest import mock

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from momlint.model.routed.overlay import NO_HOP
from momlint.prove.routed.next_hops import shortest_paths as module
from momlint.prove.routed.next_hops.shortest_paths import Healed, heal_in_batches, healed_deltas, solve
from tests.support.budget import SCALE
from tests.support.oracles import Oracle
from tests.support.strategies import F, L, make_overlay, overlays


def healed(overlay):
    before = solve(overlay.n, overlay.arc_tail, overlay.arc_head, overlay.arc_cost)
    none = np.zeros(0, np.int64)
    parts = [Healed(none, none.astype(np.int32), before.whole.ravel()[:0], none.astype(bool))]
    parts += heal_in_batches(before, overlay.arc_link, overlay.failed_link, overlay.failed_broker)
    columns = [np.concatenate([getattr(part, column.name) for part in parts]) for column in fields(Healed)]
    return before, Healed(*columns)


def agrees(overlay) -> None:
    """Assert that the deltas equal the differences between each colour's shortest paths and the normal ones."""
    before, after = healed(overlay)
    n, oracle = overlay.n, Oracle(overlay)
    hop = {(d, u): int(before.next[d, u]) for d in range(n) for u in range(n)}
    expected = {}
    for c in range(overlay.colours):
        exact, hops = oracle.shortest(c)
        entries = {(d, u): hops.get((d, u), NO_HOP) for d in range(n) for u in range(n)}
        expected |= {(c * n + d) * n + u: v for (d, u), v in entries.items() if v != hop[d, u]}
        for key, whole in zip(after.key.tolist(), after.whole.tolist(), strict=True):
            group, u = divmod(key, n)
            if group // n == c:
                distance = exact.get((group % n, u))
                assert (distance is None) == (whole >= before.costs.infinite)
                assert distance is None or distance == whole * before.costs.unit
    key, value = healed_deltas(before, overlay.arc_link, overlay.failed_link, overlay.failed_broker)
    assert dict(zip(key.tolist(), value.tolist(), strict=True)) == expected
    assert key.tolist() == sorted(expected)


@pytest.mark.slow
@settings(max_examples=30 * SCALE, deadline=None)
@given(overlays(max_colours=6, max_damage=0))
def test_incremental_update_matches_full_recomputation(case):
    agrees(case.overlay)


@settings(max_examples=15 * SCALE, deadline=None)
@given(overlays(max_colours=6, max_damage=0), st.integers(1, 3), st.integers(1, 200))
def test_block_size_does_not_change_the_result(case, colours, entries):
    with mock.patch.object(module, "_COLOURS", colours), mock.patch.object(module, "_ENTRIES", entries):
        agrees(case.overlay)


def test_every_pair_of_links_and_every_broker():
    links = [L(0, 1), L(1, 2), L(2, 3), L(3, 4), L(4, 0), L(1, 3, 0.5), L(0, 1), L(2, 4, 2.5)]
    colours = [
        F(),
        *(F(pair) for pair in combinations(range(len(links)), 2)),
        *(F((), [b]) for b in range(5)),
    ]
    agrees(make_overlay(5, links, colours=colours))


def test_failed_link_between_two_rerouted_brokers_is_not_used():
    # Both links of 2 → 1 → 0 fail. Broker 1 reroutes via 3, and 2 via 4 and 5, which ties with the failed link 2-1.
    links = [L(0, 1), L(1, 2), L(1, 3), L(3, 0), L(2, 4), L(4, 5), L(5, 0)]
    overlay = make_overlay(6, links, colours=[F([0, 1])])
    agrees(overlay)
    _, after = healed(overlay)
    assert dict(zip(after.key.tolist(), after.next.tolist(), strict=True))[0 * 6 + 2] == 4


def test_parallel_links():
    # Losing one of two equal links changes nothing. Losing the cheaper of two links raises the cost.
    links = [L(0, 1, 1.0), L(0, 1, 1.0), L(1, 2, 1.0), L(1, 2, 5.0), L(0, 2, 4.0)]
    overlay = make_overlay(3, links, colours=[F(), F([0]), F([2])])
    agrees(overlay)
    _, after = healed(overlay)
    assert set((after.key // 9).tolist()) == {2}


def test_costs_beyond_64_bits():
    links = [L(0, 1, 1e-30), L(1, 2, 1e30), L(2, 3, 1.0), L(3, 0, 1.0), L(0, 2, 3.0)]
    overlay = make_overlay(4, links, colours=[F([link]) for link in range(5)])
    assert healed(overlay)[0].whole.dtype == np.object_
    agrees(overlay)


@pytest.mark.parametrize("n", [0, 1, 4])
def test_without_links(n):
    overlay = make_overlay(n, [], colours=[F(), *(F((), [b]) for b in range(n))])
    _, after = healed(overlay)
    assert after.key.size == after.next.size == after.whole.size == after.changed.size == 0


@pytest.mark.slow
def test_every_link_failure_in_a_ring():
    n = 31
    overlay = make_overlay(n, [L(i, (i + 1) % n) for i in range(n)], colours=[F([i]) for i in range(n)])
    agrees(overlay)
