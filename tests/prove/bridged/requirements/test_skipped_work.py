"""Compares the checks that skip requirements, topic classes or searches with the walker."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from pathlib import Path
from random import Random

import pytest

from bench.topologies.bench_estates import estate_text
from momlint.checking import Options, report_on
from momlint.checking.pipeline import open_input
from momlint.model.bridged.network import net_of
from momlint.prove.bridged.deliveries import obstacles
from momlint.prove.bridged.failures import single_failures, survival
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.reductions import topics
from momlint.rules.bridged.analyser import check_only_requirements
from momlint.rules.bridged.filters import dead_filters
from momlint.rules.interface import FleetServices
from tests.prove.bridged.engines import in_normal_operation, single_points, topology_of
from tests.prove.bridged.requirements.expected import Stage, code_of
from tests.prove.bridged.requirements.files import files_of, write
from tests.prove.bridged.requirements.leaves import hubs_with_leaves
from tests.prove.bridged.requirements.model import Deployment, Entry
from tests.prove.bridged.requirements.walker import Scenario, tolerated_failures
from tests.support.budget import seeds

pytestmark = pytest.mark.slow

SEEDS = seeds(30)


def violated_rules(deployment: Deployment, entry: Entry) -> set[str]:
    """Return the rules that an entry violates in any scenario, according to the walker."""
    failures: list[tuple[Stage, tuple[str, ...]]] = [("normal", ())]
    failures += [("colour", failed) for failed in deployment.colours.values()]
    failures += [("tolerate", failed) for failed in tolerated_failures(deployment)]
    codes = set()
    for stage, failed in failures:
        scenario = Scenario(deployment, failed)
        codes.update(code_of(violation, scenario, stage) for violation in scenario.violations_of(entry))
    return {code for code in codes if code}


def test_one_requirement_alone_agrees_with_the_walker(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(topics, "SKIP_FROM", 0)
    seen = Counter[bool]()
    for seed in SEEDS:
        monkeypatch.setattr(survival, "PRUNE_FROM", 0 if seed % 2 else 10_000)
        rng = Random(seed)
        deployment = hubs_with_leaves(rng)
        entry = rng.choice(deployment.entries)
        options = Options(engine="graph" if seed % 15 else "smt", only_keys=frozenset([entry.key]))
        (loaded,) = open_input(str(write(deployment, tmp_path)), options, FleetServices()).topologies
        records = check_only_requirements(loaded, options.request())
        (record,) = (record for record in records if not record.unchecked)
        expected = violated_rules(deployment, entry)
        assert (record.topic, record.undecided, bool(record.violated)) == (entry.key, "", bool(expected)), seed
        assert record.violated <= expected, seed
        seen[bool(expected)] += 1
    assert min(seen[True], seen[False]) > len(SEEDS) / 10


def test_one_requirement_alone_has_its_state_in_the_whole_check(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(topics, "SKIP_FROM", 0)
    options = Options(engine="graph", finds_corrections=False)
    for seed in seeds(1):
        opened = open_input(str(write(hubs_with_leaves(Random(seed)), tmp_path)), options, FleetServices())
        by_state = {record.state: record.topic for record in report_on(opened, options).verdict.requirements}
        for state, key in by_state.items():
            records = report_on(opened, replace(options, only_keys=frozenset([key]))).verdict.requirements
            assert [record.state for record in records if record.topic == key] == [state], seed


def undelivered_keys(scenario: Scenario) -> set[str]:
    return {entry.key for entry in scenario.deployment.entries if scenario.violations_of(entry)}


def test_indexed_classes_and_shared_failures_agree_with_the_walker(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(single_failures, "SHARE_FROM", 0)
    # Advise on every entry and every failure.
    monkeypatch.setattr(single_failures, "_advised", lambda outcomes: outcomes.listed.required)
    monkeypatch.setattr(single_failures, "may_fail", lambda *_: False)
    monkeypatch.setattr(obstacles, "MAX_COPIES", 50)
    applied = Counter[str]()
    for seed in SEEDS:
        rng = Random(seed)
        deployment = hubs_with_leaves(rng)
        entries = tuple(replace(entry, never=(), max_hops=None) for entry in rng.sample(deployment.entries, 2))
        deployment = replace(deployment, entries=entries)
        net = net_of(topology_of(files_of(deployment)["topology.yaml"]))
        outcomes = Outcomes(net, "graph")
        outcomes.compute()
        broken = undelivered_keys(Scenario(deployment))
        assert {lost.requirement.label for lost in in_normal_operation(outcomes).lost} == broken, seed
        expected = {}
        for name in (*deployment.brokers, *(connection.name for connection in deployment.connections)):
            if lost := undelivered_keys(Scenario(deployment, (name,))) - broken:
                expected[name] = lost
        singles = (draft for draft in single_points(outcomes) if len(draft.witness.cut) == 1)
        assert {draft.data["element"]: set(draft.affected.topics) for draft in singles} == expected, seed
        applied += outcomes.applied
    assert min(applied["branch failures"], applied["shared failures"]) > len(SEEDS) / 2


def test_a_partly_subscribed_publication_keeps_its_findings_among_many_topics(monkeypatch: pytest.MonkeyPatch) -> None:
    text = """
momlint: 1
brokers: [edge, hub, office]
routing: {protocol: relay, syntax: mqtt}
links: [{from: edge, to: hub}]
subscriptions: [{at: hub, filter: "a/b/#"}, {at: office, filter: "a/+/c"}]
publications: [{at: edge, filter: "a/#"}]
"""
    outcomes = Outcomes(net_of(topology_of(text)), "graph")
    outcomes.compute()
    monkeypatch.setattr(single_failures, "SHARE_FROM", 0)
    assert [draft.witness.destination for draft in single_points(outcomes)] == ["hub"]


@pytest.mark.parametrize(("extra", "expected"), [("", []), (', {filter: "prices.eu"}', ["prices.eu"])])
def test_filters_behind_a_standby_need_a_search_only_if_one_is_shadowed(extra: str, expected: list[str]) -> None:
    text = estate_text("shops", 0.03).replace('{filter: "prices.>"}', '{filter: "prices.>"}' + extra)
    outcomes = Outcomes(net_of(topology_of(text)), "graph")
    outcomes.find_faults()
    assert sorted({draft.data["filter"] for draft in dead_filters(outcomes)}) == expected
    assert outcomes.applied["shared classes"] == len(expected)
