"""Tests NuSMV, the graph and SMT engines and the CTL checker against brute force on random networks."""

from __future__ import annotations

import numpy as np
import pytest
from hypothesis import given, settings

from momlint.base.errors import UsageError
from momlint.model.formulas.systems import SpecFalse, SpecTrue
from momlint.model.formulas.vocabulary import SpecVocabulary
from momlint.model.routed.queries import QueryProved, QueryUndecided, Refuted, RoutingQuery
from momlint.prove.routed.graph.engine import GraphEngine
from momlint.prove.routed.next_hops.routing import walk
from momlint.prove.routed.specifications.checking import decide_spec
from momlint.solvers.nusmv import NusmvTrace
from momlint.solvers.routed import SmtEngine
from momlint.solvers.routed.smv import SmvEngine, read_walk
from tests.prove.routed.engines.nusmv import nusmv
from tests.support.budget import SCALE
from tests.support.oracles import Oracle
from tests.support.strategies import Case, F, make_overlay, overlays, question


@pytest.mark.slow
@settings(max_examples=13 * SCALE, deadline=None)
@given(overlays(max_n=8))
def test_four_engines_and_brute_force(case: Case) -> None:
    overlay = case.overlay
    asked = question("arrive", overlay)
    expected = Oracle(overlay).failing(asked)
    for engine in (SmvEngine(walk, nusmv()), GraphEngine(), SmtEngine()):
        verdict = engine.decide(overlay, asked)
        if expected:
            assert isinstance(verdict, Refuted), engine.name
            assert verdict.failing.tolist() == expected, engine.name
        else:
            assert isinstance(verdict, QueryProved), engine.name
    n = overlay.n
    names = SpecVocabulary(tuple(f"b{i}" for i in range(n)), tuple(f"c{i}" for i in range(overlay.colours)))
    for s, d in zip(overlay.pair_source.tolist(), overlay.pair_dest.tolist(), strict=True):
        content = f"(src = b{s} & dest = b{d} & loc = b{s} & b{s}.state & b{d}.state) -> AF (loc = b{d})"
        answer = decide_spec(overlay, names, content, "ctl")
        failing = [key // (n * n) for key in expected if key % (n * n) == d * n + s]
        assert isinstance(answer, SpecFalse if failing else SpecTrue)
        if isinstance(answer, SpecFalse):
            assert answer.trace.colour == failing[0]
            path, end = Oracle(overlay).walk(failing[0], s, d)
            # A route to the broker itself is a self-loop, which the trace shows only once.
            if len(path) > 1 and path[-1] == path[-2]:
                path = path[:-1]
            assert (list(answer.trace.walk), end != "arrived") == (path, True)


@pytest.mark.slow
@settings(max_examples=15 * SCALE, deadline=None)
@given(overlays(max_n=6))
def test_a_part_of_the_pairs_and_colours(case: Case) -> None:
    overlay = case.overlay
    pairs = list(zip(overlay.pair_source.tolist(), overlay.pair_dest.tolist(), strict=True))[::2]
    colours = range(overlay.colours)[-2:]
    asked = question("arrive", overlay, pairs=pairs, colours=colours)
    verdict = SmvEngine(walk, nusmv()).decide(overlay, asked)
    failing = verdict.failing.tolist() if isinstance(verdict, Refuted) else []
    assert failing == Oracle(overlay).failing(asked)
    assert isinstance(verdict, QueryProved | Refuted)


@pytest.mark.slow
def test_single_broker_and_empty_query() -> None:
    engine = SmvEngine(walk, nusmv())
    alone = make_overlay(1, [])
    assert isinstance(engine.decide(alone, question("arrive", alone)), QueryProved)
    # A pair with equal source and destination holds trivially, but still runs NuSMV.
    assert isinstance(engine.decide(alone, question("arrive", alone, pairs=[(0, 0)])), QueryProved)
    two = make_overlay(2, [(0, 1)], {(1, 0): 1})
    assert isinstance(engine.decide(two, question("arrive", two, colours=[])), QueryProved)


def test_failed_end_is_skipped() -> None:
    overlay = make_overlay(2, [(0, 1)], {(1, 0): 1, (0, 1): 0}, colours=[F(), F(brokers=[1])])
    assert isinstance(SmvEngine(walk, nusmv()).decide(overlay, question("arrive", overlay)), QueryProved)


def test_other_query_kinds_stay_undecided() -> None:
    overlay = make_overlay(2, [(0, 1)])
    for kind, bound in (("arrive-within", 1), ("connected", None)):
        asked = question(kind, overlay, bound=bound)  # type: ignore[arg-type]
        verdict = SmvEngine(walk, nusmv()).decide(overlay, asked)
        assert isinstance(verdict, QueryUndecided)
        assert kind in verdict.reason


def test_the_deadline() -> None:
    overlay = make_overlay(2, [(0, 1)], {(1, 0): 1})
    verdict = SmvEngine(walk, nusmv(), timeout=1e-6).decide(overlay, question("arrive", overlay))
    assert isinstance(verdict, QueryUndecided)
    assert "did not answer within 1e-06 s" in verdict.reason


def test_no_program() -> None:
    with pytest.raises(UsageError, match="is not a program"):
        SmvEngine(walk, "/nowhere/NuSMV")


def test_reading_a_path() -> None:
    def states(*locs: int) -> tuple[dict[str, str], ...]:
        return tuple({"src": "0", "dest": "5", "colour": "c2", "loc": str(loc)} for loc in locs)

    assert read_walk(NusmvTrace(states(0, 1, 2), 1)) == (2, 0, 5, (0, 1, 2, 1))
    assert read_walk(NusmvTrace(states(0, 1, 2), 2)) == (2, 0, 5, (0, 1, 2))
    # nuXmv may repeat the loop, or repeat the broker at which a message stops.
    assert read_walk(NusmvTrace(states(0, 1, 2, 1, 2), 3)) == (2, 0, 5, (0, 1, 2, 1))
    assert read_walk(NusmvTrace(states(0, 1, 1), 1)) == (2, 0, 5, (0, 1))


@pytest.mark.slow
def test_only_the_queried_pair_is_reported() -> None:
    overlay = make_overlay(3, [(0, 1), (1, 2)], {(2, 0): 1})
    asked = RoutingQuery("arrive", np.array([0], np.int32), np.array([2], np.int32), np.array([0], np.int32))
    verdict = SmvEngine(walk, nusmv()).decide(overlay, asked)
    assert isinstance(verdict, Refuted)
    assert verdict.failing.tolist() == [2 * 3]
