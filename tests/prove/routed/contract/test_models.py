"""Compare specifications, NuSMV models, traces, plans and availability with the paths of the reference.

The topologies include non-transit brokers, directional costs, static routes, groups and failover.
"""

from __future__ import annotations

import random
import re
from fractions import Fraction
from itertools import permutations
from pathlib import Path

import pytest
import yaml

from momlint.cli import main
from momlint.model.formulas.systems import SpecFalse, SpecTrue
from momlint.model.formulas.vocabulary import names_of
from momlint.prove.routed.next_hops.build import build_overlay
from momlint.prove.routed.specifications.checking import decide_spec
from momlint.solvers.nusmv import run
from momlint.solvers.routed.smv import render_overlay
from tests.prove.routed.contract.resolving import resolved
from tests.prove.routed.engines.nusmv import nusmv
from tests.reference.routed import Route, RoutedNetwork
from tests.reference.routed_answers import declared_scenarios, first_hops, first_path
from tests.reference.routed_generator import random_topology
from tests.reference.routed_series import text_of
from tests.support.budget import seeds
from tests.support.timing import HANG_SECONDS

BATCH_SIZE = 6


def topologies(block):
    """Yield random topologies with their text and their meaning. These commands follow the best uplink."""
    for seed in range(block * BATCH_SIZE, (block + 1) * BATCH_SIZE):
        written = random_topology(random.Random(f"models {seed}"), shared_topics=False)
        written["routing"].pop("uplinks", None)
        yield written, text_of(written), RoutedNetwork(written)


@pytest.mark.parametrize("block", seeds(1))
@pytest.mark.slow
def test_specifications_match_the_reference(block: int) -> None:
    for _, text, topology in topologies(block):
        found = resolved(text)
        overlay, names, rng = build_overlay(found), names_of(found), random.Random(text)
        for _ in range(6):
            source, dest = rng.sample(list(topology.brokers), 2)
            other = rng.choice(list(topology.brokers))
            colours = declared_scenarios(topology)
            start, where = f"src = {source} & dest = {dest} & loc = {source}", colours
            if topology.colours and rng.random() < 0.5:
                where = [rng.choice(colours)]
                start += f" & colour = {where[0].colour}"
            walks = [topology.paths(scenario, source, dest)[0].brokers for scenario in where]
            for goal, holds in (
                (f"AF loc = {dest}", all(dest in path for path in walks)),
                (f"EF loc = {other}", all(other in path for path in walks)),
                (f"AG loc != {other}", all(other not in path for path in walks)),
            ):
                reported = decide_spec(overlay, names, f"({start}) -> {goal}", "ctl")
                assert isinstance(reported, SpecTrue if holds else SpecFalse), f"{start} -> {goal}: {reported}\n{text}"
                always = decide_spec(overlay, names, f"({start}) -> {goal.replace('A', '').replace('E', '')}", "ltl")
                assert isinstance(always, SpecTrue if holds else SpecFalse), f"{start} -> {goal}: {always}\n{text}"


@pytest.mark.slow
@pytest.mark.parametrize("block", seeds(1))
def test_nusmv_model_matches_the_reference(block: int) -> None:
    program = nusmv()
    for _, text, topology in topologies(block):
        found = resolved(text)
        overlay = build_overlay(found)
        if not overlay.pair_source.size:
            continue
        order = list(topology.brokers)
        required = {route[1:] for route in topology.routes() if route.publisher != route.subscriber}
        pairs = sorted(required, key=lambda pair: (order.index(pair[0]), order.index(pair[1])))
        model = render_overlay(overlay, names_of(found), all_pairs=True, loops=False)
        reported = [answer.holds for answer in run(program, model, traces=False, timeout=HANG_SECONDS)]
        assert reported == [
            all(
                topology.paths(scenario, *pair)[0].end == "arrived"
                for scenario in declared_scenarios(topology)
                if scenario.failed.isdisjoint(pair)
            )
            for pair in pairs
        ], text


@pytest.mark.parametrize("block", seeds(1))
@pytest.mark.slow
def test_trace_matches_the_reference(block: int, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    for _, text, topology in topologies(block):
        path = tmp_path / "estate.yaml"
        path.write_text(text)
        rng = random.Random(text)
        for _ in range(3):
            source, dest = rng.sample(list(topology.brokers), 2)
            scenario = rng.choice(declared_scenarios(topology))
            if scenario.failed.intersection((source, dest)):
                continue
            brokers, arcs, end = topology.paths(scenario, source, dest)[0]
            tint = [] if scenario.colour is None else ["--colour", scenario.colour]
            code = main(["trace", str(path), "--from", source, "--to", dest, *tint])
            lines = capsys.readouterr().out.splitlines()
            assert code == (0 if end == "arrived" else 1), text
            hops = [(match[1], match[2], match[3]) for match in map(_HOP.match, lines) if match]
            # The trace also shows the unusable hop at which a message is dropped.
            assert hops[: len(arcs)] == [(arc.tail, arc.head, arc.link) for arc in arcs], text
            assert len(brokers) - 1 <= len(hops) <= len(brokers), text


_HOP = re.compile(r"  (\S+) → (\S+) +(?:no link|link (\S+))")


@pytest.mark.slow
@pytest.mark.parametrize("block", seeds(1))
def test_plan_uses_the_shortest_remaining_paths(block: int, tmp_path: Path) -> None:
    for written, text, _ in topologies(block):
        network = {key: written[key] for key in ("momlint", "brokers", "links")}
        network["routing"] = {"metric": written["routing"].get("metric", "cost")}
        path, out = tmp_path / "estate.yaml", tmp_path / "plan.yaml"
        promise = random.Random(text).choice(["single-link", "single-broker", {"links": 1, "brokers": 1}])
        path.write_text(text_of(network | {"failures": {"tolerate": promise}}))
        assert main(["plan", str(path), "--output", str(out)]) == 0
        failures = yaml.load(out.read_text(), yaml.CBaseLoader)["failures"] | {"tolerate": promise}
        planned = RoutedNetwork(network | {"failures": failures})
        for scenario in declared_scenarios(planned):
            hops = first_hops(planned, scenario)
            for pair in permutations(planned.brokers, 2):
                shortest = planned.shortest_hops(scenario.failed, *pair)
                assert not shortest or hops[pair] == shortest[0], out.read_text()


@pytest.mark.slow
@pytest.mark.parametrize("block", seeds(1))
def test_availability_matches_the_reference(block: int, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """Brokers have availability 0.9 and links never fail, so a colour's weight is 0.9^up 0.1^down, or 0."""
    for written, text, topology in topologies(block):
        path = tmp_path / "estate.yaml"
        for broker in written["brokers"].values():
            broker["availability"] = 0.9
        path.write_text(text_of(written))
        main(["check", str(path), "--quiet", "--select", "MOM601", "--report", "availability", "--engine", "graph"])
        lines = capsys.readouterr().out.splitlines()
        rows = [line.split() for line in lines if re.fullmatch(r"  \S+ +\S+ → \S+ +[01]\.\d+ +[01]\.\d+", line)]
        if topology.topics:
            reported = {Route(row[0], row[1], row[3]): Fraction(row[4]) for row in rows}
            assert reported == {route: _availability(topology, route) for route in topology.routes()}, text


def _availability(network, route):
    """Sum the probabilities of the distinct declared failures in which a route meets its budgets."""
    total = Fraction(0)
    for failed, scenario in {scenario.failed: scenario for scenario in reversed(declared_scenarios(network))}.items():
        path = first_path(network, scenario, route)
        if failed <= network.brokers.keys() and path and not network.path_faults(failed, route.topic, path):
            total += Fraction(9, 10) ** (len(network.brokers) - len(failed)) / 10 ** len(failed)
    return total
