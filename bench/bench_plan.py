"""Time `momlint plan` and its phases against recomputing all paths with rustworkx.

    python -m bench.bench_plan [--large] [--colours 100]

The whole process is ``momlint plan FILE --output tables.parquet``. The phases are timed in-process after a warm-up.
rustworkx computes only path lengths, with Dijkstra's algorithm and by hop count. It samples ``--colours`` colours
evenly, and its time is extrapolated. ``--large`` adds 1,000 brokers with 3,000 links.
"""

from __future__ import annotations

import argparse
import os
import resource
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import rustworkx

from bench.bench_condense import regular_topology
from momlint.analysers.routed.recovery.planning import plan
from momlint.analysers.routed.recovery.write import write_recovery
from momlint.model.topology.resolved import Topology


def topology_text(topology: Topology) -> str:
    """Return the topology as YAML."""
    brokers = "".join(f"  {broker.id}:\n" for broker in topology.brokers)
    names = [broker.id for broker in topology.brokers]
    links = "".join(f"  - {{between: [{names[link.tail]}, {names[link.head]}]}}\n" for link in topology.links)
    return f"momlint: 1\nname: {topology.name}\nbrokers:\n{brokers}links:\n{links}failures: {{tolerate: single-link}}\n"


def whole_process(topology: Topology, folder: Path) -> tuple[float, float, float, float]:
    """Run `plan` and return elapsed seconds, CPU seconds, peak MB and MB written."""
    source, target = folder / "estate.yaml", folder / "tables.parquet"
    source.write_text(topology_text(topology))
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    started = time.perf_counter()
    subprocess.run(
        [sys.executable, "-m", "momlint", "plan", str(source), "--output", str(target)],
        check=True,
        stdout=subprocess.DEVNULL,
        env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)},
    )
    seconds = time.perf_counter() - started
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    cpu = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    return seconds, cpu, after.ru_maxrss / 1024, target.stat().st_size / 1e6


def parts(topology: Topology, folder: Path) -> tuple[float, float, float]:
    """Return the seconds for computing next hops, condensing them and writing Parquet."""
    times = (0.0, 0.0, 0.0)
    for _ in range(2):
        started = time.perf_counter()
        made = plan(topology)
        planned = time.perf_counter()
        table = made.table()
        condensed = time.perf_counter()
        names = [colour.name for colour in made.colours]
        write_recovery(str(folder / "rows.parquet"), table, [broker.id for broker in topology.brokers], names)
        times = (planned - started, condensed - planned, time.perf_counter() - condensed)
    return times


def all_pairs_anew(topology: Topology, most: int) -> tuple[float, float]:
    """Estimate rustworkx's seconds for all colours, with Dijkstra's algorithm and by hop count."""
    edges = [(link.tail, link.head, 1.0) for link in topology.links]
    colours = len(edges) + 1
    chosen = range(0, colours, max(1, -(-colours // most)))
    times = []
    for work in (
        lambda graph: rustworkx.graph_all_pairs_dijkstra_path_lengths(graph, float),
        rustworkx.graph_distance_matrix,
    ):
        started = time.perf_counter()
        for colour in chosen:
            failed = rustworkx.PyGraph()
            failed.add_nodes_from(range(len(topology.brokers)))
            failed.add_edges_from(edges if colour == 0 else edges[: colour - 1] + edges[colour:])
            work(failed)
        times.append((time.perf_counter() - started) * colours / len(chosen))
    return times[0], times[1]


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--large", action="store_true")
    parser.add_argument("--colours", type=int, default=100, help="number of colours to sample for rustworkx")
    arguments = parser.parse_args()
    cases = [(32, 4), (96, 4), (192, 4), (384, 4)] + ([(1000, 6)] if arguments.large else [])
    print("                        whole process                   parts, seconds            rustworkx anew, seconds")
    print(
        "brokers  links colours  seconds    cpu    MB  file MB  next hops condense write  Dijkstra  hops  "
        "Dijkstra/process"
    )
    for n, degree in cases:
        topology = regular_topology(n, degree, seed=1)
        with tempfile.TemporaryDirectory() as name:
            folder = Path(name)
            seconds, cpu, memory, written = whole_process(topology, folder)
            hops, condensing, writing = parts(topology, folder)
        dijkstra, counting = all_pairs_anew(topology, arguments.colours if n < 1000 else min(arguments.colours, 20))
        print(
            f"{n:7} {len(topology.links):6} {len(topology.links) + 1:7}  {seconds:7.2f} {cpu:6.2f} {memory:5.0f}  "
            f"{written:7.2f}  {hops:9.2f} {condensing:8.2f} {writing:5.2f}  {dijkstra:8.2f} {counting:5.2f}  "
            f"{dijkstra / seconds:16.1f}"
        )


if __name__ == "__main__":
    main()
