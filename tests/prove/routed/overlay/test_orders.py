"""Test loop-free update orders against all permutations of brokers and worked examples."""

from __future__ import annotations

from itertools import permutations, product

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from momlint.model.routed.overlay import Overlay
from momlint.prove.routed.graph.transient_loops import Core, Phase, mixed_loops
from momlint.prove.routed.graph.update_orders import Order, Precedence, update_order
from tests.prove.routed.overlay.mixes import Mixes, ring_of, ring_to_zero
from tests.support.budget import SCALE
from tests.support.strategies import overlays, scrambles


def is_free(mixes: Mixes, phase: Phase, colour: int, dests: list[int], order: tuple[int, ...]) -> bool:
    """Return whether every prefix of the update order is loop-free for all `dests`."""
    return not any(
        mixes.loops(phase, colour, dest, mixes.column(colour, dest, set(order[:length])))
        for dest in dests
        for length in range(len(order) + 1)
    )


def check_orders(overlay: Overlay, phase: Phase) -> set[str]:
    loops = mixed_loops(overlay, phase)
    mixes = Mixes(overlay)
    verdicts = set()
    for colour in sorted(set(loops.colour.tolist())):
        order = update_order(list(loops.cores(colour)))
        verdicts.add(order.verdict)
        # Exclude destinations that loop within one table, because no order can fix them.
        dests = [
            dest
            for dest in range(overlay.n)
            if not mixes.loops("back", colour, dest, mixes.column(colour, dest, set()))
            and not mixes.loops(phase, colour, dest, mixes.column(colour, dest, set(range(overlay.n))))
        ]
        if order.verdict == "found":
            rest = tuple(at for at in range(overlay.n) if at not in order.brokers)
            # Unlisted brokers may switch first, last or in between.
            half = len(order.brokers) // 2
            for whole in (
                order.brokers + rest,
                rest + order.brokers,
                order.brokers[:half] + rest + order.brokers[half:],
            ):
                assert is_free(mixes, phase, colour, dests, whole)
        else:
            assert order.verdict == "none"
            assert not any(is_free(mixes, phase, colour, dests, every) for every in permutations(order.involved)), (
                "there is an order after all"
            )
            for constraint, other in zip(order.conflict, (*order.conflict[1:], *order.conflict[:1]), strict=True):
                assert constraint.second == other.first
    return verdicts


@given(overlay=scrambles(max_n=6, max_colours=4) | overlays(max_n=7, max_colours=4).map(lambda case: case.overlay))
@settings(max_examples=30 * SCALE, deadline=None)
def test_update_order_matches_brute_force(overlay: Overlay) -> None:
    check_orders(overlay, "back")
    check_orders(overlay, "failed")


@st.composite
def cores(draw: st.DrawFn) -> list[Core]:
    """Generate old and new routing trees for several destinations on the same brokers."""
    n = draw(st.integers(3, 6))
    found = []
    for dest in range(draw(st.integers(1, 4))):
        ways: list[dict[int, int]] = []
        for _ in range(2):
            order = draw(st.permutations(range(n)))
            ways.append(
                {
                    at: to
                    for place, at in enumerate(order)
                    if (to := draw(st.sampled_from([None, *order[:place]]))) is not None
                }
            )
        if ways[0] or ways[1]:
            found.append(Core(0, 100 + dest, ways[0], ways[1]))
    return found


def loops(core: Core, changed: set[int]) -> bool:
    for start in range(7):
        at: int | None = start
        for _ in range(8):
            at = (core.after if at in changed else core.before).get(at) if at is not None else None
        if at is not None:
            return True
    return False


@pytest.mark.slow
@given(cores=cores())
@settings(max_examples=60 * SCALE, deadline=None)
def test_update_order_of_random_cores_matches_brute_force(cores: list[Core]) -> None:
    order = update_order(cores)

    def free(brokers: tuple[int, ...]) -> bool:
        return not any(loops(core, set(brokers[:k])) for core, k in product(cores, range(len(brokers) + 1)))

    if order.verdict == "found":
        assert free(order.brokers)
        assert sorted(order.brokers) == sorted(
            {b for core in cores for way in (core.before, core.after) for b in (*way, *way.values())}
        )
    else:
        assert not any(map(free, permutations(order.involved)))


def test_update_order_in_a_ring() -> None:
    """Broker 1's new route leads to 2, so 2 must switch first."""
    for phase in ("back", "failed"):
        found = mixed_loops(ring_to_zero(), phase)  # type: ignore[arg-type]
        assert update_order(list(found.cores(1))).brokers == (2, 1)


def test_contradictory_constraints_are_reported() -> None:
    """One destination needs broker 2 to switch first, and another needs broker 1 to switch first."""
    cores = [Core(1, 8, {2: 1}, {1: 2}), Core(1, 9, {1: 2}, {2: 1})]
    assert update_order(cores) == Order("none", (), (1, 2), (Precedence(1, 2, 9), Precedence(2, 1, 8)), 0)


def test_order_can_be_impossible_without_pairwise_conflicts() -> None:
    """Each of three destinations forbids one set, by a cycle of three: {1, 2}, {2, 3} or {1, 3} before the third.

    A cycle a → b → c → a by new, new and old routes exists when a and b have changed and c has not. Any order of three
    brokers passes one set of two; each of the three is forbidden.
    """
    cores = [Core(0, 10 + c, {c: a}, {a: b, b: c}) for a, b, c in ((1, 2, 3), (2, 3, 1), (3, 1, 2))]
    order = update_order(cores)
    assert (order.verdict, order.involved, order.conflict) == ("none", (1, 2, 3), ())
    assert order.sets > 0
    assert update_order(cores, most_sets=1).verdict == "unknown"


@pytest.mark.slow
def test_ring_of_twelve_is_ordered_in_every_colour() -> None:
    assert check_orders(ring_of(12), "failed") == {"found"}
