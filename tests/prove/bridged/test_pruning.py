"""Compares the shortcuts of the failure checks with a full analysis of every scenario, on random fleets."""

from __future__ import annotations

import random
from collections import Counter

import pytest

from momlint.model.bridged.network import BridgedNetwork, net_of
from momlint.model.bridged.scenarios import colours_of, rewired
from momlint.prove.bridged.deliveries.requirements import check_in_batches, check_requirements
from momlint.prove.bridged.failures import failover
from momlint.prove.bridged.failures.survival import Survival
from momlint.prove.bridged.loops.causes import duplicates_of
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.reductions.regions import Pruner
from momlint.rules.bridged.failures.survival import SurvivalFindings
from tests.prove.bridged.engines import topology_of
from tests.support.budget import SCALE

pytestmark = pytest.mark.slow

UP = ('{filter: "a/#"}', '{filter: "b/#"}', '{filter: "t/#", add: s/N/}')
DOWN = ('{filter: "a/#"}', '{filter: "c/#"}', '{filter: "s/#"}', '{filter: "b/#", strip: b/, add: c/}')
TOPICS = ('"a/#": {', '"b/#": {', "c/x: {", '"t/#": {arrives_as: "s/+/t/#", ', '"b/x": {arrives_as: c/x, ')


def random_fleet(rng: random.Random) -> BridgedNetwork:
    """Return edges around hubs and a core, with standbys, shortcuts, requirements and colours."""
    hubs, edges = [f"h{n}" for n in range(rng.randint(2, 3))], [f"e{n}" for n in range(rng.randint(4, 9))]
    inner = ["core", *hubs]
    lines = ["momlint: 1", "brokers:", *(f"  {name}:" for name in (*inner, *edges))]
    lines += ["routing: {protocol: relay, guard: {split_horizon: connection}}", "links:"]
    connections: list[str] = []

    def connect(near: str, far: str, up: list[str], down: list[str]) -> None:
        connections.append(f"c{len(connections)}")
        standby = rng.choice([name for name in inner if name not in (near, far)] or [far])
        extra = f", alternatives: {{{far}: [{standby}]}}" if standby != far and rng.random() < 0.7 else ""
        for ends, filters in ((f"from: {near}, to: {far}", up), (f"from: {far}, to: {near}", down)):
            topics, name = ", ".join(filters).replace("N", near), f"l{len(lines)}"
            lines.append(f"  - {{id: {name}, {ends}, connection: {connections[-1]}, topics: [{topics}]{extra}}}")

    def some(options: tuple[str, ...], share: float) -> list[str]:
        return [option for option in options if rng.random() < share]

    for hub in hubs:
        connect(hub, "core", some((*UP[:2], DOWN[2]), 0.9), some((*DOWN[:2], UP[1]), 0.9))
    template = some(UP, 0.9), some(DOWN, 0.6)
    for edge in edges:
        connect(edge, rng.choice(hubs), *(template if rng.random() < 0.8 else (some(UP, 0.7), some(DOWN, 0.7))))
    for _ in range(rng.randrange(3)):
        near, far = rng.sample([*inner, edges[0]], 2)
        connect(near, far, some(UP, 0.3), some(DOWN, 0.3))
    lines.append("topics:")
    for start in rng.sample(TOPICS, 3):
        publishers, subscribers, never = (rng.choice(['"e*"', '"e*"', "core", '"h*"', edges[1]]) for _ in range(3))
        extra = rng.choice(
            ["max_hops: 3", "max_hops: 9", f"never: [{never}]" if never != subscribers else "max_hops: 4"]
        )
        lines.append(f"  {start}publishers: [{publishers}], subscribers: [{subscribers}], {extra}}}")
    failing = [rng.sample([*inner, *inner, *connections, edges[1]], rng.choice([1, 1, 2])) for _ in range(4)]
    lines += ["failures:", "  colours:", *(f"    k{n}: [{', '.join(names)}]" for n, names in enumerate(failing))]
    lines += [f"  takeover: {{{hubs[0]}: {hubs[1]}, {edges[1]}: {edges[2]}}}"] if rng.random() < 0.3 else []
    topology = topology_of("\n".join(lines) + "\n")
    topology.partial_topics = rng.random() < 0.7
    return net_of(topology)


def findings(net: BridgedNetwork) -> tuple[list[object], Outcomes]:
    """Return what each colour adds to normal operation."""
    outcomes = Outcomes(net, "graph")
    outcomes.find_faults()
    pruner, verdict = Pruner(net), check_requirements(net)
    found: list[object] = []
    for scenario in colours_of(net):
        survival = Survival(outcomes, pruner, verdict)
        found.append(SurvivalFindings(survival).of_colour(survival.in_colour(scenario)))
        survival = Survival(outcomes, pruner, verdict)
        found.append(
            SurvivalFindings(survival).of_tolerated(scenario, survival.after_tolerated(scenario, survival.requirements))
        )
    return found, outcomes


def test_pruning_changes_no_finding_about_requirements(monkeypatch: pytest.MonkeyPatch) -> None:
    rng, count, failing = random.Random(1), 16 * SCALE, 0
    for number in range(count):
        net = random_fleet(rng)
        monkeypatch.setattr("momlint.prove.bridged.failures.survival.PRUNE_FROM", 1 << 30)
        full, _ = findings(net)
        monkeypatch.setattr("momlint.prove.bridged.failures.survival.PRUNE_FROM", 0)
        pruned, outcomes = findings(net)
        assert pruned == full, number
        assert outcomes.applied["pruned scenarios"]
        failing += any(full)
    assert failing > count / 2


def test_a_sample_of_twins_changes_no_verdict_of_normal_operation(monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in (("PRUNE_FROM", 0), ("SAMPLE_FROM", 0), ("SAMPLE_SHARE", 1)):
        monkeypatch.setattr(f"momlint.prove.bridged.failures.survival.{name}", value)
    checked = []

    def recording(judge, *arguments):
        checked.append(len(judge.query.requirements))
        return check_in_batches(judge, *arguments)

    monkeypatch.setattr("momlint.prove.bridged.failures.survival.check_in_batches", recording)
    rng, count, failing, decided = random.Random(2), 50 * SCALE, 0, 0
    for number in range(count):
        net = random_fleet(rng)
        outcomes = Outcomes(net, "graph")
        full = check_requirements(net, requirements=outcomes.listed.required)
        survival = Survival(outcomes, outcomes.pruner, full)
        sampled = survival.normally()
        # The last check covers the requirements that no sample has decided.
        decided += checked[-1] < len(survival.requirements)
        for field in ("routes", "undelivered", "too_far", "leaked"):
            assert getattr(sampled, field) == getattr(full, field), number
        failing += bool(full.undelivered or full.too_far or full.leaked)
    assert min(failing, decided) > count / 4


def faulty_connections(net: BridgedNetwork) -> set[str]:
    """Return the connections on a loop, or in which the paths of a duplicate differ."""
    outcomes = Outcomes(net, "graph")
    outcomes.compute()
    found = {
        name for analysed in outcomes.analysed for _, _, names in duplicates_of(outcomes, analysed) for name in names
    }
    return found | looping_connections(outcomes)


def looping_connections(outcomes: Outcomes) -> set[str]:
    results = [analysed.class_outcome for analysed in outcomes.analysed]
    arcs = {arc for result in results for arc in (*result.looping, *(step.arc for step in result.growth))}
    return {outcomes.net.arcs[arc].connection for arc in arcs}


def test_a_skipped_scenario_or_move_has_no_new_fault(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("momlint.prove.bridged.loops.search.REDUCE_FROM", 0)
    rng, skipped = random.Random(2), Counter[str]()
    for number in range(10 * SCALE):
        net = random_fleet(rng)
        outcomes = Outcomes(net, "graph")
        outcomes.find_faults()
        faults = faulty_connections(net)
        failovers = failover.FailoverSearch(outcomes, Pruner(net))
        for scenario in colours_of(net):
            if not failovers.may_add_faults(scenario):
                skipped["scenarios"] += any(scenario.changed.values())
                if added := faulty_connections(scenario.net) - faults:
                    # A loop of normal operation conceals duplicates, which show when a link of the loop is gone.
                    assert looping_connections(outcomes), number
                    assert added <= faulty_connections(rewired(net, dict.fromkeys(scenario.changed))), number
        suspects = [*failover.suspect_moves(net)]
        for move in (move for move in failover.moves_of(net) if move not in suspects):
            after = Outcomes(rewired(net, move), "graph")
            after.compute()
            skipped["moves"] += 1
            assert looping_connections(after) <= faults, number
    assert min(skipped["scenarios"], skipped["moves"]) > 5
