"""Compare the engines with networkx on checking delivery between all broker pairs.

    python -m bench.engines.bench_engines [--sizes 50,192,384] [--runs 5] [--no-smt] [--colours]

Topologies are random and connected, with two links per broker and shortest-path routes. networkx builds one DiGraph per
destination and finds its ancestors. All answers must agree. ``--colours`` also times the graph engine with one colour
per link. Times are in-process medians after a warm-up. Ratios are relative to the graph engine.
"""

from __future__ import annotations

import argparse
import random
import statistics
import time
from collections.abc import Callable
from functools import partial
from typing import Any

import networkx as nx
import numpy as np

from momlint.findings import Place
from momlint.model.routed.overlay import Overlay
from momlint.model.routed.queries import QueryProved, QueryUndecided, Refuted, RoutingQuery
from momlint.model.topology.resolved import Broker, Colour, Link, Topology
from momlint.prove.routed.graph.engine import GraphEngine
from momlint.prove.routed.next_hops.build import build_overlay


def random_topology(n: int, *, colours: bool, seed: int = 1) -> Topology:
    """Return a connected random topology with 2n links and, optionally, one colour per link."""
    rng = random.Random(seed)
    ends = {(rng.randrange(i), i) for i in range(1, n)}
    while len(ends) < 2 * n:
        a, b = sorted(rng.sample(range(n), 2))
        ends.add((a, b))
    nowhere = Place(0, ())
    links = [Link(f"{a}--{b}", nowhere, a, b) for a, b in sorted(ends)]
    named = [Colour("1", nowhere)]
    if colours:
        named += [Colour(link.id, nowhere, (index,)) for index, link in enumerate(links)]
    return Topology(
        name="bench",
        brokers=[Broker(str(i), nowhere) for i in range(n)],
        links=links,
        topics=(),
        protocol="shortest-path",
        colours=named,
        colours_declared=colours,
    )


def ask_everything(overlay: Overlay) -> RoutingQuery:
    """Return the delivery query for every pair in every colour."""
    colours = np.arange(overlay.colours, dtype=np.int32)
    return RoutingQuery("arrive", overlay.pair_source, overlay.pair_dest, colours)


def networkx_walks(overlay: Overlay) -> int:
    """Count the undelivered pairs in colour 0 with networkx."""
    n = overlay.n
    near = set(zip(overlay.arc_tail.tolist(), overlay.arc_head.tolist(), strict=True))
    table = overlay.base.tolist()
    failing = 0
    for dest in range(n):
        column = nx.DiGraph()
        column.add_nodes_from(range(n))
        column.add_edges_from((loc, hop) for loc, hop in enumerate(table[dest]) if loc != dest and (loc, hop) in near)
        failing += n - 1 - len(nx.ancestors(column, dest))
    return failing


def median(runs: int, work: Callable[[], Any]) -> tuple[float, Any]:
    """Return the median seconds of `work` after a warm-up, and its result."""
    answer = work()
    times = []
    for _ in range(runs):
        begin = time.perf_counter()
        answer = work()
        times.append(time.perf_counter() - begin)
    return statistics.median(times), answer


def failures(answer: Any) -> int | str:
    """Return the number of failing pairs, or the reason why the query is undecided."""
    if isinstance(answer, QueryProved):
        return 0
    if isinstance(answer, Refuted):
        return int(answer.failing.size)
    if isinstance(answer, QueryUndecided):
        return answer.reason
    return int(answer)


def row(*cells: object) -> None:
    """Print a table row with the first cell left-aligned."""
    first, *others = (str(cell) for cell in cells)
    print(f"{first:<9}" + "".join(f"{cell:>12}" for cell in others), flush=True)


def main() -> None:
    """Print the tables."""
    options = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    options.add_argument("--sizes", default="50,192,384")
    options.add_argument("--runs", type=int, default=5)
    options.add_argument("--no-smt", action="store_true", help="skip the SMT engine")
    options.add_argument("--colours", action="store_true", help="also time the graph engine with one colour per link")
    chosen = options.parse_args()
    sizes = [int(size) for size in chosen.sizes.split(",")]

    engines: dict[str, Callable[[Overlay], Any]] = {
        "graph": lambda overlay: GraphEngine().decide(overlay, ask_everything(overlay)),
        "networkx": networkx_walks,
    }
    if not chosen.no_smt:
        from momlint.solvers.routed import SmtEngine

        engines["smt"] = lambda overlay: SmtEngine().decide(overlay, ask_everything(overlay))

    row("engine", "brokers", "links", "pairs", "ms", "to graph", "failing")
    for n in sizes:
        overlay = build_overlay(random_topology(n, colours=False))
        base = 0.0
        answers = set()
        for name, engine in engines.items():
            seconds, answer = median(chosen.runs, partial(engine, overlay))
            base = base or seconds
            answers.add(failures(answer))
            pairs = overlay.pair_source.size
            row(name, n, overlay.links, pairs, f"{seconds * 1e3:.1f}", f"{seconds / base:.1f}", failures(answer))
        if len(answers) != 1:
            raise SystemExit(f"the engines disagree at {n} brokers: {answers}")

    if chosen.colours:
        print()
        row("colours", "brokers", "links", "deltas", "ms", "ns/delta", "heal ms")
        for n in sizes:
            topology = random_topology(n, colours=True)
            begin = time.perf_counter()
            overlay = build_overlay(topology)
            healing = time.perf_counter() - begin
            seconds, _ = median(chosen.runs, partial(engines["graph"], overlay))
            deltas = overlay.delta_key.size
            row(
                overlay.colours,
                n,
                overlay.links,
                deltas,
                f"{seconds * 1e3:.1f}",
                f"{seconds * 1e9 / max(deltas, 1):.0f}",
                f"{healing * 1e3:.0f}",
            )


if __name__ == "__main__":
    main()
