"""Compares the checks that let one requirement stand for many with brute force, and with the check of each."""

from __future__ import annotations

import json
import random
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

import momlint
from bench.topologies.bench_estates import estate_text
from momlint.base.errors import TooLarge
from momlint.checking import Options
from momlint.model.bridged.network import net_of
from momlint.model.bridged.requirements import requirements_of
from momlint.model.bridged.scenarios import Scenario, colours_of, tolerated
from momlint.prove.bridged.deliveries import requirements
from momlint.prove.bridged.deliveries.requirements import check_requirements
from momlint.prove.bridged.deliveries.violations import DeliveryVerdict
from momlint.prove.bridged.failures.screening import SuspectCriteria
from momlint.prove.bridged.failures.survival import Survival
from momlint.prove.bridged.failures.tolerated_failures import Suspects
from momlint.prove.bridged.graph.arrivals import Follower
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.reductions.topics import Signatures
from momlint.rules.bridged.deliveries.requirements import requirement_drafts
from momlint.rules.bridged.failures.survival import SurvivalFindings
from momlint.rules.bridged.loops import findings
from tests.prove.bridged.brute import published
from tests.prove.bridged.engines import topology_of
from tests.prove.bridged.estates import HUBS, random_estate
from tests.reference.bridged_topics import matches
from tests.run.workers.reports import rendered
from tests.support.budget import SCALE
from tests.support.checking import lint_files

pytestmark = pytest.mark.slow


def failing_by_brute_force(estate: dict[str, Any]) -> Iterator[str]:
    """Yield the entries of which a concrete message does not arrive in normal operation."""
    text = json.dumps(estate)
    for key, entry in estate["topics"].items():
        for suffix in ("", "/a", "/b", "/x", "/a/x", "/x/x"):
            topic = entry["topic"].replace("/#", suffix)
            arrivals = published(text, entry["publishers"][0], topic, most=5_000).arrivals
            names = [name for broker, name in arrivals if broker == entry["subscribers"][0]]
            if not any(matches("mqtt", entry.get("arrives_as", topic), name) for name in names):
                yield key


def violations(verdict: DeliveryVerdict) -> object:
    return verdict.undelivered, verdict.too_far, verdict.leaked


def results(estate: dict[str, Any]) -> tuple[DeliveryVerdict, list[object], Counter[str]]:
    """Return the verdict of normal operation, the results of all scenarios, and the reductions."""
    outcomes = Outcomes(net_of(topology_of(json.dumps(estate))), "graph")
    normal = Survival(outcomes, outcomes.pruner, DeliveryVerdict(outcomes.net)).normally()
    survival = Survival(outcomes, outcomes.pruner, normal)
    findings = SurvivalFindings(survival, requirement_drafts(replace(normal, lost=[])))
    found: list[object] = [normal.routes, violations(normal)]
    found += [findings.of_colour(survival.in_colour(scenario)) for scenario in colours_of(outcomes.net)]
    for scenario in tolerated(outcomes.net):
        found.append(violations(survival.after_tolerated(scenario, survival.requirements)))
    return normal, found, outcomes.applied


def test_one_requirement_for_many_agrees_with_brute_force(monkeypatch: pytest.MonkeyPatch) -> None:
    count, seen = 20 * SCALE, Counter[str]()
    for seed in range(count):
        estate = random_estate(random.Random(seed))
        monkeypatch.setattr("momlint.prove.bridged.failures.survival.PRUNE_FROM", 1 << 30)
        _, expected, _ = results(estate)
        monkeypatch.setattr("momlint.prove.bridged.failures.survival.PRUNE_FROM", 0)
        normal, found, applied = results(estate)
        assert found == expected, seed
        failing = {key for key, _ in normal.undelivered}
        assert failing == set(failing_by_brute_force(estate)), seed
        seen["grouped"] += bool(applied["equal signatures"])
        seen["one differs"] += len(normal.violated) % (len(estate["topics"]) // 2) != 0
    assert seen["grouped"] > count / 2
    assert seen["one differs"] > count / 20


def with_dead_ends(rng: random.Random) -> dict[str, Any]:
    """Return an estate whose hubs also feed two spurs. Each passes some topics on, and is the other's standby."""
    estate = random_estate(rng)
    estate["brokers"] |= {"s0": {}, "s1": {}}
    for spur, other in (("s0", "s1"), ("s1", "s0")):
        onward = [{"filter": rng.choice(["other/#", "other/#", "dn/0/#", "up/1/#"])}]
        estate["links"].append({"from": rng.choice(HUBS), "to": spur, "alternatives": {spur: [other]}})
        estate["links"].append({"from": spur, "to": rng.choice([*HUBS, "e0"]), "topics": onward})
    estate["failures"]["colours"]["spur"] = ["s0", rng.choice(HUBS)]
    return estate


def test_signatures_without_dead_ends_change_no_result(monkeypatch: pytest.MonkeyPatch) -> None:
    count, shortened = 8 * SCALE, 0
    for seed in range(count):
        estate = with_dead_ends(random.Random(seed))
        monkeypatch.setattr("momlint.prove.bridged.failures.survival.PRUNE_FROM", 1 << 30)
        _, expected, _ = results(estate)
        monkeypatch.setattr("momlint.prove.bridged.failures.survival.PRUNE_FROM", 0)
        assert results(estate)[1] == expected, seed
        net = net_of(topology_of(json.dumps(estate)))
        signatures = filter(None, map(Signatures(net).of, requirements_of(net)))
        shortened += any(net.numbers["s0"] not in signature.parts for signature in signatures)
    assert shortened > count / 5


def stations(count: int) -> str:
    """Return a topology in which every station receives the commands for all stations."""
    return f"""
momlint: 1
brokers:
  "hub-{{n}}": {{for_each: {{n: 1..4}}}}
  "station-{{n}}": {{for_each: {{n: 1..{count}}}, transit: false}}
  control: {{transit: false}}
  archive: {{transit: false}}
links:
  - {{between: ["station-*", hub-1], alternatives: {{hub-1: [hub-2, hub-3, hub-4]}}}}
  - {{between: ["hub-*", control]}}
  - {{between: ["hub-*", archive]}}
topics:
  "data/#": {{publishers: ["station-*"], subscribers: [control, archive]}}
  "command/{{n}}": {{publishers: [control], subscribers: ["station-{{n}}"]}}
failures: {{tolerate: {{brokers: 3, among: ["hub-*"]}}}}
routing: {{product: mosquitto}}
"""


def test_the_signature_of_a_command_omits_the_other_stations() -> None:
    outcomes = Outcomes(net_of(topology_of(stations(150))))
    groups = outcomes.signatures.groups(requirements_of(outcomes.net), Scenario(outcomes.net, ()))
    assert sorted(map(len, groups)) == [1, 150]


@pytest.mark.parametrize("has_duplicates", [False, True])
def test_few_failures_are_replayed_in_place_of_a_query_about_classes(
    has_duplicates: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = stations(3)
    if has_duplicates:
        text = text.replace("topics:", "  - {from: hub-3, to: hub-4, topics: [data/#]}\ntopics:")
    by_classes = momlint.check_text(text, "topology.yaml")
    monkeypatch.setattr("momlint.prove.bridged.failures.screening.REFINE_UP_TO", 0)
    monkeypatch.delattr("momlint.prove.bridged.failures.solver_graphs.Graphs.copies_of_classes")
    replayed = momlint.check_text(text, "topology.yaml")
    assert (replayed.findings, replayed.failures) == (by_classes.findings, by_classes.failures)
    assert any(finding.code == "MOM804" for finding in replayed.findings) == has_duplicates


def test_the_solver_finds_every_failure_although_it_asks_about_one_for_many(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("momlint.prove.bridged.failures.screening.MANY_ALIKE", 2)
    count, seen = 20 * SCALE, Counter[str]()
    for seed in range(count):
        net = net_of(topology_of(json.dumps(random_estate(random.Random(seed)))))
        by_graph, by_solver = Outcomes(net, "graph"), Outcomes(net, "smt")
        survival = Survival(by_graph, by_graph.pruner, check_requirements(net))
        suspects = Suspects(by_solver, SuspectCriteria(survival.requirements, survival.normal))
        found = [scenario.failed for scenario in suspects]
        violating = []
        for scenario in tolerated(net):
            if survival.after_tolerated(scenario, survival.requirements).violated:
                violating.append(scenario.failed)
        # The solver may add suspects that replay without a violation. It must keep the order.
        assert [failed for failed in found if failed in violating] == violating, seed
        seen["left out"] += bool(by_solver.applied["safe signatures"])
        seen["violated"] += bool(violating)
    assert min(seen["left out"], seen["violated"]) > count / 10


@pytest.mark.parametrize(("name", "groups"), [("shops", 7), ("buses", 4), ("weather", 4)])
def test_the_number_of_groups_does_not_grow_with_the_leaves(name: str, groups: int) -> None:
    for size in (0.02, 0.05):
        net = net_of(topology_of(estate_text(name, size)))
        assert len(Signatures(net).groups(requirements_of(net), Scenario(net, ()))) <= groups


def without_query_counts(path: Path) -> dict[str, str]:
    """Return the reports of a file. A requirement that another stands for has no query of its own."""
    reports = rendered(lint_files([str(path)], Options()))
    return reports | {"json": re.sub(r'"queries": \d+, "confirmed": \d+', "", reports["json"])}


@pytest.mark.parametrize("has_mistake", [False, True])
@pytest.mark.parametrize("name", ["weather", "buses", "shops"])
@pytest.mark.sample(1)
def test_an_estate_has_the_same_report_without_signatures(
    name: str, has_mistake: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / "topology.yaml"
    path.write_text(estate_text(name, 0.15 if name == "weather" else 0.01, has_mistake=has_mistake))
    monkeypatch.setattr("momlint.prove.bridged.failures.survival.PRUNE_FROM", 0)
    report = without_query_counts(path)
    monkeypatch.setattr("momlint.prove.bridged.reductions.topics.MAX_ROUTES", 0)
    assert report == without_query_counts(path)


def test_no_guarded_cycle_is_skipped_for_its_dedicated_limits() -> None:
    count, seen = 50 * SCALE, Counter[bool]()
    for seed in range(count):
        rng = random.Random(seed)
        estate = random_estate(rng)
        for link in estate["links"]:
            if rng.random() < 0.3:
                link.update(counter="own", max_hops=1)
        net = net_of(topology_of(json.dumps(estate)))
        may_loop = findings._may_loop_without_dedicated_limits(net)
        seen[may_loop] += 1
        if not may_loop:
            # Brute force must find no loop once the dedicated links and all other limits are gone.
            others = [{**link, "max_hops": None} for link in estate["links"] if "counter" not in link]
            routing = {**estate["routing"], "guard": {"split_horizon": "connection"}}
            text = json.dumps({**estate, "links": others, "routing": routing})
            for entry in estate["topics"].values():
                found = published(text, entry["publishers"][0], entry["topic"].replace("#", "a"))
                assert not found.loops, seed
                assert not found.grows, seed
    assert min(seen[True], seen[False]) > count / 20


def test_an_undecided_requirement_leaves_the_others_decided(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path, check = tmp_path / "topology.yaml", requirements._Check.run
    path.write_text(estate_text("shops", 0.003) + "  colours: {two: [hub-eu-1, hub-us-1]}\n")

    def too_large_after_failures(self: requirements._Check, follower: Follower, eager: Follower) -> None:
        if self._name == "prices.>" and not all(follower.net.outs):
            raise TooLarge
        check(self, follower, eager)

    monkeypatch.setattr(requirements._Check, "run", too_large_after_failures)
    report = lint_files([str(path)], Options())
    assert [record.topic for record in report.proof.requirements if record.undecided] == ["prices.>"]
    assert {finding.code for finding in report.findings} == {"MOM901"}
