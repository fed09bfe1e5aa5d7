"""Tests that witnesses give the verdicts of brute force, and that the solver refuses wrong witnesses and answers."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import numpy as np
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from momlint.model.routed.arcs import Elements
from momlint.model.routed.overlay import Overlay
from momlint.model.routed.queries import NEVER, Cut, QueryProved, Refuted
from momlint.prove.routed.confirm import QueryRunner
from momlint.prove.routed.graph.engine import GraphEngine, GraphWitnesses
from momlint.prove.routed.requests import Decide, EngineRequest, SinglePointsRequest
from momlint.solvers.routed import witnesses
from momlint.solvers.routed.witnesses import WitnessedEngine
from tests.prove.routed.engines.answers import failing
from tests.support.budget import SCALE, seeds
from tests.support.failing import random_topology
from tests.support.oracles import Oracle
from tests.support.strategies import F, any_overlays, make_overlay, question

# A ring of four with the leaf 4. Messages for 0 go round it, and loop between 1 and 2 when the link from 3 to 0 fails.
OVERLAY = make_overlay(
    5,
    [(0, 1), (1, 2), (2, 3), (3, 0), (3, 4)],
    {(0, 1): 2, (0, 2): 3, (0, 3): 0, (0, 4): 3},
    deltas={(1, 0, 2): 1},
    colours=[F(), F([3]), F([4])],
    pairs=[(source, 0) for source in range(1, 5)],
)
ELEMENTS = Elements(5, 5)
REQUESTS: dict[str, EngineRequest[Any]] = {
    "arrive": Decide(OVERLAY, question("arrive", OVERLAY), "it"),
    "arrive-within": Decide(OVERLAY, question("arrive-within", OVERLAY, bound=2), "it"),
    "connected": Decide(OVERLAY, question("connected", OVERLAY), "it"),
    "survey": SinglePointsRequest(OVERLAY, ELEMENTS, range(len(ELEMENTS)), "it"),
}


@pytest.fixture(autouse=True)
def always_witnessed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(witnesses, "SEARCH_UP_TO", 0)
    monkeypatch.setattr(witnesses, "_CELLS", 100)


def disagreements(kind: str, solver: str = "z3") -> list[str]:
    runner = QueryRunner(solver=solver)
    runner.decide(REQUESTS[kind])
    runner.settle()
    assert (runner.decided_twice, runner.unconfirmed) == (1, [])
    return [disagreement.details for disagreement in runner.disagreements]


def corrupt(monkeypatch: pytest.MonkeyPatch, owner: type, method: str, change: Callable[[Any], Any]) -> None:
    right = getattr(owner, method)
    monkeypatch.setattr(owner, method, lambda *arguments: change(right(*arguments)))


@pytest.mark.parametrize(
    "solver", ["z3", *(pytest.param(name, marks=pytest.mark.slow) for name in ("cvc5", "bitwuzla"))]
)
@pytest.mark.parametrize("kind", REQUESTS)
def test_a_right_answer_is_confirmed(kind: str, solver: str) -> None:
    assert disagreements(kind, solver) == []


@pytest.mark.parametrize("kind", ["arrive", "arrive-within", "connected"])
@pytest.mark.parametrize(
    "change",
    [
        lambda _: QueryProved(),
        lambda verdict: Refuted(verdict.failing[1:]),
        lambda verdict: Refuted(np.sort(np.append(verdict.failing, OVERLAY.keys.pack(0, 0, 3)))),
    ],
    ids=["false proof", "missed delivery", "false alarm"],
)
def test_a_wrong_verdict_is_refused(kind: str, change: Callable[[Any], Any], monkeypatch: pytest.MonkeyPatch) -> None:
    corrupt(monkeypatch, GraphEngine, "decide", change)
    (details,) = disagreements(kind)
    assert "alone refutes" in details


@pytest.mark.parametrize(
    ("kind", "change"),
    [
        ("survey", lambda cuts: cuts[1:]),
        ("survey", lambda cuts: (Cut(0, 1, 1, 0), *cuts)),
        ("survey", lambda cuts: tuple(replace(cut, pairs=2) for cut in cuts)),
    ],
)
def test_a_wrong_failure_is_refused(kind: str, change: Callable[[Any], Any], monkeypatch: pytest.MonkeyPatch) -> None:
    corrupt(monkeypatch, GraphEngine, kind, change)
    (details,) = disagreements(kind)
    assert details.startswith("graph says")


@pytest.mark.parametrize("kind", ["arrive", "arrive-within"])
@pytest.mark.parametrize(
    "change",
    [
        lambda counts: np.where(counts == NEVER, 3, counts),
        lambda counts: np.where(counts == 3, NEVER, counts),
        lambda counts: np.where(counts == 3, 2, counts),
        lambda counts: np.full_like(counts, NEVER),
        lambda counts: np.where(counts == NEVER, NEVER, counts - 1),
    ],
    ids=["a loop arrives", "a path does not arrive", "a path is shorter", "nothing arrives", "all paths are shorter"],
)
def test_wrong_hop_counts_are_refused(kind: str, change: Callable[[Any], Any], monkeypatch: pytest.MonkeyPatch) -> None:
    corrupt(monkeypatch, GraphWitnesses, "hop_counts", change)
    assert disagreements(kind) == ["smt refuses the paths of the graph engine"]


@pytest.mark.parametrize("kind", ["connected", "survey"])
@pytest.mark.parametrize(
    "change",
    [lambda labels: labels - labels % OVERLAY.n, lambda labels: np.arange(len(labels))],
    ids=["two parts are joined", "a part is split"],
)
def test_wrong_parts_are_refused(kind: str, change: Callable[[Any], Any], monkeypatch: pytest.MonkeyPatch) -> None:
    corrupt(monkeypatch, GraphWitnesses, "representatives", change)
    assert disagreements(kind) == ["smt refuses the paths of the graph engine"]


@pytest.mark.slow
@settings(max_examples=100 * SCALE, deadline=None, suppress_health_check=list(HealthCheck))
@given(any_overlays(), st.integers(0, 6))
def test_witnesses_give_the_failed_deliveries_of_brute_force(overlay: Overlay, bound: int) -> None:
    engine, oracle = WitnessedEngine(GraphWitnesses()), Oracle(overlay)
    within = question("arrive-within", overlay, bound=bound)
    for asked in (question("arrive", overlay), within, question("connected", overlay)):
        assert failing(engine.decide(overlay, asked)) == oracle.failing(asked)


@pytest.mark.slow
def test_witnesses_give_the_single_points_of_failure_of_brute_force() -> None:
    for seed in seeds(60):
        topology = random_topology(seed, one_way=0.2 * (seed % 2))
        elements = range(len(topology.elements))
        cuts = ((element, topology.cut([element])) for element in elements)
        expected = tuple(Cut(element, len(pairs), *pairs[0]) for element, pairs in cuts if pairs)
        assert WitnessedEngine(GraphWitnesses()).survey(topology.overlay, topology.elements, elements) == expected
