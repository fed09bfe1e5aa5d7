"""Test certificates of planned tables: altered rows are refused, and large networks verify in little memory."""

from __future__ import annotations

import base64
import os
import random
import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from typing import Any

import networkx as nx
import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from momlint.findings import Place
from momlint.model.topology.resolved import Colour, RecoveryRow, Topology
from momlint.model.topology.tolerated import Tolerate
from momlint.plan.recovery.tables import plan
from momlint.prove.certificates.routed.checker import check_record
from momlint.prove.certificates.routed.form import InvalidCertificate, unpack
from momlint.prove.certificates.routed.making import claims
from momlint.prove.routed.next_hops.build import build_overlay
from tests.prove.routed.recovery.topologies import make_topology
from tests.support.budget import SCALE
from tests.support.paths import CHECKOUT

NOWHERE = Place(0, ())


def planned(seed: int, n: int) -> Topology:
    """Return a random connected topology with tables planned for any single link or broker failure."""
    rng = random.Random(seed)
    graph = nx.random_labeled_tree(n, seed=seed)
    for _ in range(n):
        graph.add_edge(*rng.sample(range(n), 2))
    links = [(a, b, rng.choice((1.0, 1.0, 2.0, 0.5))) for a, b in sorted(graph.edges)]
    topology = make_topology(n, links, Tolerate(links=1, brokers=1) if seed % 2 else Tolerate(brokers=1), None)
    made = plan(topology)
    table = made.table()
    rows = [
        RecoveryRow(
            NOWHERE,
            int(table.broker[row]),
            int(table.to[row]),
            int(table.via[row]),
            tuple(table.listed[table.start[row] : table.start[row + 1]].tolist()),
            bool(table.inverted[row]),
        )
        for row in range(table.rows)
    ]
    colours = [
        Colour(planned_colour.name, NOWHERE, planned_colour.failure.links, planned_colour.failure.brokers)
        for planned_colour in made.colours
    ]
    return replace(topology, colours=colours, colours_declared=True, recovery_rows=rows)


def accepted(topology: Topology, data: dict[str, Any]) -> bool:
    try:
        check_record(topology, data)
    except InvalidCertificate:
        return False
    return True


@pytest.mark.slow
@settings(max_examples=5 * SCALE, deadline=None)
@given(st.integers(0, 2**32 - 1), st.integers(4, 14))
def test_every_altered_row_is_refused(seed: int, n: int) -> None:
    topology = planned(seed, n)
    data = claims(topology, build_overlay(topology))
    assert accepted(topology, data)
    shown = check_record(topology, data)
    assert (shown.shortest, shown.smallest) == (n, n)  # the tie-break holds for every destination
    rng = random.Random(seed)
    rows = list(topology.recovery_rows or ())
    for _ in range(25):
        at = rng.randrange(len(rows))
        row = rows[at]
        dead = {
            c
            for c, colour in enumerate(topology.colours)
            if {row.location, row.destination} & set(colour.failed_brokers)
        }
        holds = set(range(len(topology.colours))) - set(row.colours) if row.inverted else set(row.colours)
        others = [broker for broker in range(n) if broker != row.via]
        altered: list[RecoveryRow]
        what = rng.randrange(5)
        if what == 0:
            altered = [replace(row, via=rng.choice(others))]
        elif what == 1:
            altered = [replace(row, destination=rng.choice([b for b in range(n) if b != row.destination]))]
        elif what == 2:
            altered = [replace(row, inverted=not row.inverted)]
        elif what == 3:
            altered = []
        else:
            altered = [row, row]
        assert holds - dead  # every planned row is needed in at least one colour
        other = replace(topology, recovery_rows=[*rows[:at], *altered, *rows[at + 1 :]])
        assert not accepted(other, data), (what, row)


@pytest.mark.slow
def test_certificate_size_follows_the_changed_routes() -> None:
    """A failure changes many routes in a ring and very few in a full mesh. The certificate's size reflects that."""

    def numbers(graph: nx.Graph) -> tuple[int, int]:
        n = graph.number_of_nodes()
        links = [(a, b) for a, b in sorted(graph.edges)]
        topology = make_topology(n, links, Tolerate(links=1))
        colours = plan(topology).colours
        failing = [
            Colour(planned_colour.name, NOWHERE, planned_colour.failure.links, planned_colour.failure.brokers)
            for planned_colour in colours
        ]
        healing = replace(topology, colours=failing, colours_declared=True)
        data = claims(healing, build_overlay(healing))
        assert accepted(healing, data)
        return len(base64.b64decode(data["distances"]["values"])), len(colours) * n * n

    some, expanded = numbers(nx.complete_graph(16))
    # For each of 120 links, only the two routes between its ends change.
    assert some == 240
    assert expanded == 121 * 256
    some, _ = numbers(nx.cycle_graph(17))
    # For each of 17 links and both directions, k paths of k hops grow to 17 - k hops, for k = 1 … 8.
    assert some == 17 * 2 * sum(range(1, 9))


@pytest.mark.skipif(sys.platform != "linux", reason="the peak memory comes from /proc")
@pytest.mark.release
def test_769_colours(tmp_path: Path) -> None:
    """384 brokers, 768 links: 113 million entries, a certificate of less than 2 MB, verified within 800 MB."""
    graph = nx.random_regular_graph(4, 384, seed=7)
    lines = ["momlint: 1", "brokers:", *(f"  b{node}:" for node in sorted(graph)), "links:"]
    lines += [f"  - {{between: [b{a}, b{b}]}}" for a, b in sorted(graph.edges)]
    source = tmp_path / "topology.yaml"
    source.write_text("\n".join([*lines, "failures: {tolerate: single-link}", ""]))

    def run(*arguments: str) -> tuple[str, int]:
        """Run momlint in a new process, and return its output and its peak memory in bytes."""
        program = (
            "import sys; from momlint.cli import main; from tests.support.memory import peak_bytes;"
            "code = main(sys.argv[1:]); print(peak_bytes(), file=sys.stderr); sys.exit(code)"
        )
        env = {**os.environ, "PYTHONPATH": str(CHECKOUT)}
        command = [sys.executable, "-c", program, *arguments]
        ran = subprocess.run(command, cwd=tmp_path, env=env, capture_output=True, text=True, check=False)
        assert ran.returncode == 0, ran.stdout + ran.stderr
        return ran.stdout, int(ran.stderr.splitlines()[-1])

    section, _ = run("plan", "topology.yaml", "--output", "tables.parquet")
    source.write_text("\n".join([*lines, section]))
    run("check", "-q", "--select", "MOM3", "--certificate", "proof.cert", "topology.yaml")
    assert (tmp_path / "proof.cert").stat().st_size < 2_000_000
    text, memory = run("verify", "proof.cert")
    assert "messages arrive for 147,072 broker pairs in each of 769 failure scenarios" in text
    assert memory < 800_000_000


def test_the_levels_of_destinations() -> None:
    """In the square 0 – 1 – 2 – 3 – 0, the tie from 0 to 2 goes to 1, and 1 → 0 → 3 → 2 is a detour."""
    rows = {(1, 0): 1, (2, 0): 1, (3, 0): 3, (0, 1): 0, (2, 1): 2, (3, 1): 2, (0, 2): 1, (1, 2): 1, (3, 2): 3}
    rows |= {(0, 3): 0, (1, 3): 0, (2, 3): 2}
    wrong = {(2, 1): 0, (2, 0): 3}

    def levels(table: dict[tuple[int, int], int]) -> list[int]:
        base = make_topology(4, [(0, 1), (1, 2), (2, 3), (3, 0)])
        colours = plan(replace(base, tolerate=Tolerate())).colours
        topology = replace(
            base,
            colours=[Colour(colours[0].name, NOWHERE)],
            colours_declared=True,
            recovery_rows=[RecoveryRow(NOWHERE, loc, dest, via, (0,)) for (dest, loc), via in table.items()],
        )
        data = claims(topology, build_overlay(topology))
        assert accepted(topology, data)
        return np.asarray(unpack(data["levels"], 4)).tolist()  # type: ignore[no-any-return]

    # From 1 to 3, the paths via 0 and via 2 tie. The route uses 2, which is not the smaller hop.
    assert levels(rows) == [2, 2, 2, 1]
    assert levels(rows | {(3, 1): 0}) == [2, 2, 2, 2]
    assert levels(rows | wrong) == [2, 2, 0, 1]
