"""Measure how check time grows with the number of colours.

    python -m bench.engines.bench_colours [--brokers 384] [--links 768]

One random topology is planned for single link failures and checked with an eighth, a quarter, half and all of its
colours. Times cover the whole process. The last column is the extra time per delta (a route that differs in one
colour). Plain tables have C × N² entries; condensed tables have N² plus the deltas.
"""

from __future__ import annotations

import argparse
import random
import resource
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np

from momlint.findings import Place
from momlint.model.topology.resolved import Broker, Colour, Link, Topology
from momlint.plan.recovery.tables import plan
from momlint.plan.recovery.write import write_recovery

HERE = Place(0, ())


def overlay(brokers: int, links: int, seed: int = 1) -> list[tuple[int, int]]:
    chance = random.Random(seed)
    edges = {(chance.randrange(b), b) for b in range(1, brokers)}
    while len(edges) < links:
        a, b = sorted(chance.sample(range(brokers), 2))
        edges.add((a, b))
    return sorted(edges)


def write(folder: Path, edges: list[tuple[int, int]], brokers: int, colours: int) -> tuple[Path, int]:
    """Write a topology with `colours` colours and Parquet tables. Return its path and the number of deltas."""
    topology = Topology(
        name="bench",
        brokers=[Broker(str(b + 1), HERE) for b in range(brokers)],
        links=[Link(f"{a + 1}--{b + 1}", HERE, a, b) for a, b in edges],
        topics=[],
        protocol="shortest-path",
        colours=[Colour("1", HERE)] + [Colour(str(i + 2), HERE, (i,)) for i in range(colours - 1)],
        colours_declared=True,
    )
    made = plan(topology)
    tables = folder / f"{colours}.parquet"
    write_recovery(str(tables), made.table(), [b.id for b in topology.brokers], [c.name for c in topology.colours])
    lines = ["momlint: 1", "brokers:", *(f"  {b + 1}:" for b in range(brokers)), "links:"]
    lines += [f"  - {{between: [{a + 1}, {b + 1}]}}" for a, b in edges]
    lines += ["failures:", "  colours:", "    1: []"]
    lines += [f"    {i + 2}: [{edges[i][0] + 1}--{edges[i][1] + 1}]" for i in range(colours - 1)]
    lines.append(f"  recovery: {{file: {tables.name}}}")
    path = folder / f"{colours}.yaml"
    path.write_text("\n".join(lines) + "\n")
    return path, int(np.count_nonzero(made.overlay.delta_key >= 0))


def cpu_seconds(path: Path, runs: int) -> float:
    """Return the median CPU seconds of a whole check process."""
    taken = []
    for _ in range(runs):
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        subprocess.run(
            [sys.executable, "-m", "momlint", "check", str(path), "--engine", "graph", "--fail-on", "never", "-q"],
            check=True,
            stdout=subprocess.DEVNULL,
        )
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        taken.append(after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime)
    return statistics.median(taken)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--brokers", type=int, default=384)
    parser.add_argument("--links", type=int, default=768)
    parser.add_argument("--runs", type=int, default=3)
    args = parser.parse_args()
    edges = overlay(args.brokers, args.links)
    print(f"{args.brokers} brokers, {args.links} links; processor seconds of `momlint check --engine graph`, median")
    print(f"{'colours':>8} {'deltas':>9} {'plain entries':>14} {'seconds':>8} {'µs a delta more':>16}")
    first: tuple[int, float] | None = None
    with tempfile.TemporaryDirectory() as name:
        for share in (8, 4, 2, 1):
            colours = 1 + args.links // share
            path, deltas = write(Path(name), edges, args.brokers, colours)
            seconds = cpu_seconds(path, args.runs)
            more = "" if first is None else f"{(seconds - first[1]) / (deltas - first[0]) * 1e6:.2f}"
            first = first or (deltas, seconds)
            print(f"{colours:>8,} {deltas:>9,} {colours * args.brokers**2:>14,} {seconds:>8.2f} {more:>16}")


if __name__ == "__main__":
    main()
