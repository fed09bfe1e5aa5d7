"""Reproduces the paper on pre-calculated routing tables (PCRT)."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import partial

import numpy as np

from bench.papers.bench_condense import DEGREE, regular_topology
from bench.papers.bench_recovery import BROKERS, FEW, LOOKS, MANY, fastest, mean_hops, path_lengths
from bench.papers.examples import spaced, topology
from bench.papers.outages import outage
from bench.papers.results import Result, Settings, compared, ranked
from momlint.plan.recovery.tables import look_up, plan
from momlint.tools.simulation.plots import plot_hops

#: Table IV: the colours of each route of broker 1, by destination and next hop.
SUPER_TABLE = {(2, 2): "1 3 4", (3, 3): "1 2 4", (2, 3): "2", (3, 2): "3"}
#: Formula 3: the next hop of broker 1 in each colour, by destination.
LOOK_UP = {2: "2 3 2 2", 3: "3 3 2 3"}


def reproduce(settings: Settings) -> Iterator[Result]:
    """Yield the results in the order of the paper."""
    yield from _triangle()
    yield _look_up_time()
    hops = path_lengths(settings.seeds(5)).hops
    pcrt, few, many = (mean_hops(hops[name]) for name in ("PCRT", f"RRL, {FEW} layers", f"RRL, {MANY} layers"))
    means = {"PCRT": pcrt, f"RRL-{FEW}": few, f"RRL-{MANY}": many}
    yield ranked("Figure 7", "mean hops after a link failure", "PCRT", means)
    settings.draw("path-lengths.svg", plot_hops(hops, "Path lengths after a link failure (recovery paper, Figure 7)"))
    yield from outage(settings, "IV", "short-outage", 80.0, "recovery paper, Figures 9 and 10")


def _triangle() -> Iterator[Result]:
    """Plan the triangle from its links alone, without the colours and tables that the example declares."""
    triangle = replace(
        topology("topologies/triangle/topology.yaml"), colours=(), colours_declared=False, recovery_rows=None
    )
    planned = plan(triangle)
    links = [f"{link.tail + 1}-{link.head + 1}" for link in triangle.links]
    failures = (spaced(links[link] for link in colour.failure.links) or "none" for colour in planned.colours)
    yield compared("Table III", "failure of each colour", "none 1-2 1-3 2-3", spaced(failures))
    table = planned.table()
    routes = {
        (int(table.to[row]) + 1, int(table.via[row]) + 1): spaced(table.colours_of(row) + 1)
        for row in np.flatnonzero(table.broker == 0).tolist()
    }
    for dest, via in SUPER_TABLE | routes:
        subject = f"colours of the route to {dest} via {via}"
        yield compared("Table IV", subject, SUPER_TABLE.get((dest, via)), routes.get((dest, via)))
    next_hops = look_up(table, 0, len(triangle.brokers)).next_hop + 1
    for dest, published in LOOK_UP.items():
        yield compared("Formula 3", f"next hop to {dest} in each colour", published, spaced(next_hops[dest - 1]))


def _look_up_time() -> Result:
    cells = look_up(plan(regular_topology(BROKERS, DEGREE, seed=0)).table(), 0, BROKERS).next_hop.ravel()
    places = np.random.default_rng(0).integers(0, cells.size, LOOKS)
    nanoseconds = fastest(partial(np.take, cells, places))
    return Result("Figure 6", "ns for one look-up", "0.0039", f"{nanoseconds:.2f}", None, "look-up")
