"""Compare specifications, NuSMV models, traces, plans and availability with the oracle's message paths.

The topologies include non-transit brokers, directional costs, static routes, groups and failover.
"""

from __future__ import annotations

import random
import re
from fractions import Fraction
from itertools import pairwise
from pathlib import Path

import pytest

from momlint.analysers.routed.overlay.build import build_overlay
from momlint.analysers.routed.smv.models import render_overlay
from momlint.analysers.routed.specs import decide_spec
from momlint.analysers.solving.nusmv import run
from momlint.analysers.temporal.result import SpecFalse, SpecTrue
from momlint.analysers.temporal.vocabulary import names_of
from momlint.cli import main
from tests.analysers.routed.contract.generator import random_topology
from tests.analysers.routed.contract.oracle import (
    CALM,
    Failure,
    Topology,
    arcs,
    parse,
    shortest_tables,
    tables_in,
    walked,
)
from tests.analysers.routed.contract.resolving import resolved
from tests.analysers.routed.engines.nusmv import nusmv
from tests.support.budget import ALL
from tests.support.timing import HANG_SECONDS

BATCH_SIZE = 20 if ALL else 10


def topologies(block: int) -> list[tuple[str, Topology]]:
    """Generate random topologies whose broker names are valid in formulas."""
    texts = [
        random_topology(random.Random(f"models {seed}")) for seed in range(block * BATCH_SIZE, (block + 1) * BATCH_SIZE)
    ]
    return [(text, parse(text)) for text in texts if re.search(r"^  [1a]:", text, re.M)]


def walk(topology: Topology, colour: str | None, failure: Failure, source: str, dest: str) -> tuple[str, list[str]]:
    """Return the message's outcome and path. A failed source sends nothing."""
    if source in failure[1]:
        return "failed", [source]
    tables = tables_in(topology, colour, failure)
    end, brokers, _ = walked(topology, tables, (arcs(topology, CALM), arcs(topology, failure)), source, dest)
    return end, brokers


@pytest.mark.parametrize("block", range(25 if ALL else 1))
@pytest.mark.slow
def test_specifications_match_the_oracle(block: int) -> None:
    for text, topology in topologies(block):
        found = resolved(text)
        overlay, names, rng = build_overlay(found), names_of(found), random.Random(text)
        for _ in range(6):
            source, dest = rng.sample(list(topology.brokers), 2)
            other = rng.choice(list(topology.brokers))
            colours = list(topology.colours.items())
            start, where = f"src = {source} & dest = {dest} & loc = {source}", colours
            if topology.declared and rng.random() < 0.5:
                where = [rng.choice(colours)]
                start += f" & colour = {where[0][0]}"
            walks = [walk(topology, colour, failure, source, dest)[1] for colour, failure in where]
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
@pytest.mark.parametrize("block", range(5 if ALL else 1))
def test_nusmv_model_matches_the_oracle(block: int) -> None:
    program = nusmv()
    for text, topology in topologies(block):
        found = resolved(text)
        overlay = build_overlay(found)
        if not overlay.pair_source.size:
            continue
        order = list(topology.brokers)
        pairs = sorted(topology.pairs, key=lambda pair: (order.index(pair[0]), order.index(pair[1])))
        model = render_overlay(overlay, names_of(found), all_pairs=True, loops=False)
        reported = [answer.holds for answer in run(program, model, traces=False, timeout=HANG_SECONDS)]
        assert reported == [
            all(
                walk(topology, colour, failure, *pair)[0] == "arrives"
                for colour, failure in topology.colours.items()
                if not failure[1].intersection(pair)
            )
            for pair in pairs
        ], text


@pytest.mark.parametrize("block", range(25 if ALL else 1))
@pytest.mark.slow
def test_trace_matches_the_oracle(block: int, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    for text, topology in topologies(block):
        path = tmp_path / "estate.yaml"
        path.write_text(text)
        rng = random.Random(text)
        for _ in range(3):
            source, dest = rng.sample(list(topology.brokers), 2)
            colour, failure = rng.choice(list(topology.colours.items()))
            if failure[1].intersection((source, dest)):
                continue
            end, brokers = walk(topology, colour, failure, source, dest)
            tint = [] if colour is None else ["--colour", colour]
            code = main(["trace", str(path), "--from", source, "--to", dest, *tint])
            lines = capsys.readouterr().out.splitlines()
            assert code == (0 if end == "arrives" else 1), text
            hops = [(match[1], match[2], match[3]) for match in map(_HOP.match, lines) if match]
            # The trace also shows the unusable hop at which a message is dropped.
            for (at, to), (tail, head, link) in zip(pairwise(brokers), hops, strict=False):
                assert (tail, head) == (at, to), text
                cheapest = min(arcs(topology, failure)[at][to])[0]
                assert link in {
                    usable.names[0]
                    for index, usable in enumerate(topology.links)
                    if index not in failure[0] and usable.cost.get((at, to)) == cheapest
                }, text
            assert len(brokers) - 1 <= len(hops) <= len(brokers), text


_HOP = re.compile(r"  (\S+) → (\S+) +(?:no link|link (\S+))")


@pytest.mark.slow
@pytest.mark.parametrize("block", range(25 if ALL else 1))
def test_plan_uses_the_shortest_remaining_paths(block: int, tmp_path: Path) -> None:
    for text, _ in topologies(block):
        head = re.split(r"^(?:routing|failures):", text, flags=re.M)[0]
        path, out = tmp_path / "estate.yaml", tmp_path / "plan.yaml"
        promise = random.Random(text).choice(["single-link", "single-broker", "{links: 1, brokers: 1}"])
        path.write_text(f"{head}failures: {{tolerate: {promise}}}\n")
        assert main(["plan", str(path), "--output", str(out)]) == 0
        planned = parse(head + out.read_text())
        for colour, failure in planned.colours.items():
            if planned.rows:
                assert tables_in(planned, colour, failure) == shortest_tables(planned, failure), out.read_text()


@pytest.mark.slow
@pytest.mark.parametrize("block", range(25 if ALL else 1))
def test_availability_matches_the_oracle(block: int, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """Brokers have availability 0.9 and links never fail, so a colour's weight is 0.9^up 0.1^down, or 0."""
    for text, topology in topologies(block):
        path = tmp_path / "estate.yaml"
        path.write_text(_with_availability(text))
        main(["check", str(path), "--quiet", "--select", "MOM601", "--report", "availability", "--engine", "graph"])
        lines = capsys.readouterr().out.splitlines()
        rows = [line.split() for line in lines if re.fullmatch(r"  \S+ +\S+ → \S+ +[01]\.\d+ +[01]\.\d+", line)]
        whole = 10 ** len(topology.brokers)
        expected = [
            (topic, source, dest, *(_weight(topology, (source, dest), topic, which) / whole for which in (1, 0)))
            for topic, ends in topology.topics.items()
            for source in ends["publishers"]
            for dest in ends["subscribers"]
        ]
        if topology.topics:
            reported = [(row[0], row[1], row[3]) for row in rows]
            assert reported == [expected_hop[:3] for expected_hop in expected], text
            for row, (*_, least, most) in zip(rows, expected, strict=True):
                # The oracle allows the latency of any equal-cost parallel link.
                assert least <= Fraction(row[4]) <= most, f"{row}\n{text}"


def _weight(topology: Topology, pair: tuple[str, str], topic: str, which: int) -> Fraction:
    """Sum the weights of the distinct failures that meet the budgets. `which` selects minimum or maximum latency."""
    total = Fraction(0)
    for failure in dict.fromkeys(topology.colours.values()):
        colour = next(name for name, declared in topology.colours.items() if declared == failure)
        if not failure[0] and _is_served(topology, colour, failure, pair, topic, which):
            total += 9 ** (len(topology.brokers) - len(failure[1]))
    return total


def _with_availability(text: str) -> str:
    lines = []
    head, links, rest = text.partition("links:")
    for line in head.splitlines():
        broker = re.match(r"  (\w+):(?: \{(.*)\})?$", line)
        about = f"availability: 0.9, {broker[2]}" if broker and broker[2] else "availability: 0.9"
        lines.append(f"  {broker[1]}: {{{about}}}" if broker else line)
    return "\n".join(lines) + "\n" + links + rest


def _is_served(
    topology: Topology, colour: str | None, failure: Failure, pair: tuple[str, str], topic: str, which: int
) -> bool:
    ends = []
    for broker in pair:
        adopters = [broker, *topology.takeover.get(broker, ())]
        ends.append(next((target for target in adopters if target not in failure[1]), None))
    source, dest = ends
    if source is None or dest is None:
        return False
    tables = tables_in(topology, colour, failure)
    end, brokers, took = walked(topology, tables, (arcs(topology, CALM), arcs(topology, failure)), source, dest)
    about = topology.topics[topic]
    return (
        end == "arrives"
        and len(brokers) - 1 <= int(about.get("max_hops", "999"))
        and took[which] <= Fraction(about.get("max_latency_ms", "999999"))
    )
