"""Test transient loop detection against every mix of old and new tables, and worked examples."""

from __future__ import annotations

from itertools import pairwise, product

import numpy as np
import pytest
from hypothesis import given, settings

from momlint.model.routed.overlay import Overlay
from momlint.prove.routed.graph.transient_loops import Phase, closes, mixed_loops
from tests.prove.routed.overlay.mixes import Mixes, ring_of, ring_to_zero
from tests.support.budget import SCALE
from tests.support.strategies import F, L, make_overlay, overlays, scrambles


def found(overlay: Overlay, phase: Phase) -> set[tuple[int, int]]:
    loops = mixed_loops(overlay, phase)
    assert np.array_equal(loops.columns, np.unique(loops.columns))
    for index in range(loops.size):
        cycle = loops.cycle(index)
        assert closes(overlay, loops, index, cycle)
        assert len(set(cycle)) == len(cycle) - 1, "a simple cycle"
        assert cycle[0] == min(cycle)
        _follow_by_hand(overlay, phase, int(loops.colour[index]), int(loops.dest[index]), cycle)
    return set(zip(loops.colour.tolist(), loops.dest.tolist(), strict=True))


def _follow_by_hand(overlay: Overlay, phase: Phase, colour: int, dest: int, cycle: tuple[int, ...]) -> None:
    mixes = Mixes(overlay)
    used = set()
    for at, to in pairwise(cycle):
        assert mixes.carries(phase, colour, at, to)
        kinds = {"normal"} if mixes.oracle.base[dest, at] == to else set[str]()
        if mixes.oracle.entry(colour, dest, at) == to:
            kinds.add("colour")
        assert kinds
        used.update(kinds)
    assert used == {"normal", "colour"}


@pytest.mark.slow
@pytest.mark.parametrize("phase", ["back", "failed"])
@given(case=overlays(max_n=7, max_colours=3, max_damage=4))
@settings(max_examples=25 * SCALE, deadline=None)
def test_every_mix_of_planned_and_damaged_tables(phase: Phase, case: object) -> None:
    overlay: Overlay = case.overlay  # type: ignore[attr-defined]
    assert found(overlay, phase) == Mixes(overlay).expected(phase)


@pytest.mark.parametrize("phase", ["back", "failed"])
@given(overlay=scrambles(max_n=6, max_colours=4))
@settings(max_examples=25 * SCALE, deadline=None)
def test_every_mix_of_wrong_tables(phase: Phase, overlay: Overlay) -> None:
    assert found(overlay, phase) == Mixes(overlay).expected(phase)


@given(overlay=scrambles(max_n=6, max_colours=4) | overlays(max_n=8).map(lambda case: case.overlay))
@settings(max_examples=20 * SCALE, deadline=None)
def test_within_restricts_the_search_to_earlier_results(overlay: Overlay) -> None:
    back = mixed_loops(overlay)
    within = mixed_loops(overlay, "failed", back)
    alone = mixed_loops(overlay, "failed")
    assert within.columns.tolist() == sorted({*back.columns.tolist()} & {*alone.columns.tolist()})


def test_transient_loop_in_a_ring() -> None:
    """Broker 1 has switched and sends to 2, which has not switched and sends back to 1."""
    for phase in ("back", "failed"):
        loops = mixed_loops(ring_to_zero(), phase)  # type: ignore[arg-type]
        assert (loops.colour.tolist(), loops.dest.tolist()) == ([1], [0])
        assert loops.cycle(0) == (1, 2, 1)


def test_loop_over_a_failed_link_occurs_only_after_recovery() -> None:
    """Normal 1 → 2 → 0; without link 1-2, broker 2 routes via 3 and 1: the loop 1 → 2 → 3 → 1 needs 1-2."""
    overlay = make_overlay(
        4,
        [(1, 2), (2, 0), (2, 3), (3, 1), (1, 0)],
        {(0, 1): 2, (0, 2): 0, (0, 3): 1},
        colours=[F(), F(links=[0])],
        deltas={(1, 0, 1): 0, (1, 0, 2): 3},
    )
    assert mixed_loops(overlay).cycle(0) == (1, 2, 3, 1)
    assert mixed_loops(overlay, "failed").size == 0


def test_cycle_includes_brokers_with_unchanged_routes() -> None:
    """In a ring of six, the cycle includes the brokers between the two changed entries."""
    overlay = make_overlay(
        6,
        [(0, 1), (1, 2), (2, 3), (3, 4), (4, 5), (5, 0), L(1, 4)],
        {(0, 1): 0, (0, 2): 1, (0, 3): 2, (0, 4): 3, (0, 5): 0},
        colours=[F(), F(links=[0])],
        deltas={(1, 0, 1): 4, (1, 0, 4): 5},
    )
    assert mixed_loops(overlay).cycle(0) == (1, 4, 3, 2, 1)


def test_tree_and_single_broker_never_loop() -> None:
    tree = make_overlay(
        3, [(0, 1), (1, 2)], {(0, 1): 0, (0, 2): 1}, colours=[F(), F(links=[0])], deltas={(1, 0, 1): -1}
    )
    assert mixed_loops(tree).size == 0
    assert mixed_loops(make_overlay(1, [])).size == 0


@pytest.mark.slow
def test_blocks_do_not_change_the_answer(monkeypatch: pytest.MonkeyPatch) -> None:
    overlay = ring_of(12)
    whole = mixed_loops(overlay)
    assert whole.size > 50
    for block, run in product((1, 100, 1 << 20), (1, 3, 17)):
        monkeypatch.setattr("momlint.model.routed.blocks._BLOCK", block)
        monkeypatch.setattr("momlint.prove.routed.graph.transient_loops._RUN", run)
        small = mixed_loops(overlay)
        assert small.columns.tolist() == whole.columns.tolist()
        assert [small.cycle(i) for i in range(small.size)] == [whole.cycle(i) for i in range(whole.size)]
