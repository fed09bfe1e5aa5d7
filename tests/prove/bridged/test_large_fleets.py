"""Checks that fleets are reduced, that the work grows linearly, and that the findings are those of the full search."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest

from momlint.base.errors import ReplayError
from momlint.checking import Options, lint_bytes
from momlint.findings import Finding
from momlint.model.bridged.families import TopicFamily, broker_channels
from momlint.model.bridged.network import net_of
from momlint.prove.bridged.graph import copies
from momlint.prove.bridged.loops.search import Outcomes
from tests.prove.bridged.engines import topology_of

HUBS = 3
#: The features of a fleet, and its findings.
FLEETS = {
    "tree": set(),
    "unlike loop": {"MOM801"},
    "mesh": set(),
    "dual": {"MOM804"},
    "split": set(),
    "subscriptions": set(),
    "subscriptions gap": {"MOM803"},
    "subscriptions publications": {"MOM501"},
    "split subscriptions publications": {"MOM501"},
}


def link(tail: str, head: str, *filters: str, add: str = "") -> str:
    topics = ", ".join(f'{{filter: "{pattern}", add: "{add if pattern == "data/#" else ""}"}}' for pattern in filters)
    return f"  - {{from: {tail}, to: {head}, connection: {'-'.join(sorted((tail, head)))}, topics: [{topics}]}}"


def fleet(features: str, count: int) -> str:
    """Return edges around hubs, which a core or a mesh joins."""
    hubs, edges = [f"h{n}" for n in range(HUBS)], [f"e{n}" for n in range(count)]
    lines = ["momlint: 1", "brokers:", *(f"  {broker}:" for broker in ("core", *edges, *hubs))]
    lines += ["routing: {protocol: relay, syntax: mqtt, guard: {split_horizon: connection}}", "links:"]
    for number, hub in enumerate(hubs):
        if "mesh" in features:
            lines += [f"  - {{between: [{hub}, {other}], connection: mesh}}" for other in hubs[:number]]
        else:
            lines += [link(hub, "core", "site/#", "alarm/#"), link("core", hub, "cmd/#", "alarm/#")]
    for number, edge in enumerate(edges):
        hub, other = hubs[number % HUBS], hubs[(number + 1) % HUBS]
        alarm = f"alarm/+/{edge}" if "unlike" in features and number % 2 else "alarm/#"
        commands = [] if "split" in features or ("gap" in features and number == 4) else [f"cmd/{edge}/#"]
        lines += [link(edge, hub, "data/#", alarm, add=f"site/{edge}/"), link(hub, edge, "alarm/#", *commands)]
        lines += [link(other, edge, f"cmd/{edge}/#")] * ("dual" in features or "split" in features)
    lines += [link("e2", "core", "alarm/#"), link("core", "e2", "alarm/#")] * ("loop" in features)
    if "subscriptions" in features:
        lines += ["subscriptions:", '  - {at: core, filter: "site/#"}']
        lines += [
            f'  - {{at: {edge}, filter: "{pattern}"}}' for edge in edges for pattern in ("alarm/#", f"cmd/{edge}/#")
        ]
    if "publications" in features:
        lines += ["publications:", '  - {at: core, filter: "cmd/#"}']
        lines += [f'  - {{at: {edge}, filter: "{pattern}"}}' for edge in edges for pattern in ("alarm/#", "data/#")]
    return "\n".join(lines).replace(', add: ""', "") + "\n"


def findings(text: str) -> list[Finding]:
    return lint_bytes(text.encode(), "fleet.yaml", Options(engine="graph")).findings


@pytest.mark.slow
@pytest.mark.parametrize("features", FLEETS)
@pytest.mark.sample(3)
def test_reduction_keeps_the_findings(features: str, monkeypatch: pytest.MonkeyPatch) -> None:
    expected = findings(fleet(features, 6))
    assert {finding.code for finding in expected} == FLEETS[features]
    monkeypatch.setattr("momlint.prove.bridged.loops.search.REDUCE_FROM", 0)
    assert findings(fleet(features, 6)) == expected


@pytest.mark.slow
@pytest.mark.parametrize("features", FLEETS)
@pytest.mark.sample(2)
def test_work_per_edge_is_bounded_and_every_query_is_confirmed(features: str, monkeypatch: pytest.MonkeyPatch) -> None:
    edges, searched, sends = 200, [], copies.sends
    # The search for the line to change repeats the whole check, within a budget of its own.
    monkeypatch.setattr("momlint.checking.advice.corrections._MAX_TRIALS", 0)
    monkeypatch.setattr(copies, "sends", lambda *given: searched.append(1) or sends(*given))
    result = lint_bytes(fleet(features, edges).encode(), "fleet.yaml", Options())
    assert {finding.code for finding in result.findings} == FLEETS[features]
    assert result.proof.decided_twice == result.proof.questions > 0
    # The alarms alone take `edges` states per edge in an unreduced search.
    assert len(searched) < 50 * edges


def test_the_solver_rejects_a_wrongly_pruned_link(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("momlint.model.bridged.families._echoes", lambda *_: False)
    outcomes = Outcomes(net_of(topology_of(fleet("tree", 60).replace("horizon: connection", "horizon: none"))))
    with pytest.raises(ReplayError):
        outcomes.find_faults()


@pytest.mark.parametrize("size", [3, 7, 30])
def test_the_solver_rejects_a_wrongly_pruned_cycle(size: int) -> None:
    outcomes = Outcomes(net_of(topology_of(fleet("loop", size))))
    with pytest.raises(ReplayError):
        outcomes.cross_check.trees(outcomes.net, [TopicFamily([], broker_channels(outcomes.net), [], 0)])


@pytest.mark.parametrize(
    ("features", "falsify"),
    [
        ("dual", lambda outcome: replace(outcome, arrivals=dict.fromkeys(outcome.arrivals, 1))),
        (
            "loop",
            lambda outcome: replace(outcome, cycles=[], arrivals=dict.fromkeys(outcome.endless, 2) | outcome.arrivals),
        ),
        ("tree", lambda outcome: replace(outcome, cycles=[ways[0] for ways in outcome.ways.values()])),
        ("tree", lambda outcome: replace(outcome, arrivals={})),
    ],
)
def test_the_solver_rejects_a_wrong_outcome(
    features: str, falsify: Callable[[copies.ClassOutcome], copies.ClassOutcome], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        "momlint.prove.bridged.loops.shards.compute_outcome",
        lambda *given: falsify(copies.compute_outcome(*given)),
    )
    with pytest.raises(ReplayError):
        Outcomes(net_of(topology_of(fleet(features, 3)))).compute()
