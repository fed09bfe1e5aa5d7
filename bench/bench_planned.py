"""Time a check of a large topology with tables for every single link failure.

    python -m bench.bench_planned [--brokers 1000] [--degree 6] [--topics 0] [--engine graph] [--before CHECKOUT]
    python -m bench.bench_planned --brokers 384 --wrong 0 10 1000

The tables are planned once. The benchmark measures the CPU seconds and peak memory of the whole ``momlint check``
process. Each topic has one publisher and five subscribers. `--before` also measures another checkout. `--wrong`
repeats the check with these numbers of random routes sent to another neighbour, and relates each time to the first.
"""

from __future__ import annotations

import argparse
import random
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

from bench.bench_condense import regular_topology
from bench.bench_folder import ROOT, cost
from bench.bench_plan import topology_text
from momlint.model.topology import Topology


def topics_text(brokers: list[str], count: int) -> str:
    """Return a ``topics`` section with seeded publishers and subscribers."""
    chance, lines = random.Random(7), ["topics:\n"]
    for number in range(count):
        publisher, *subscribers = chance.sample(brokers, 6)
        lines.append(f"  t{number}: {{publishers: [{publisher}], subscribers: [{', '.join(subscribers)}]}}\n")
    return "".join(lines)


def write_damaged(topology: Topology, tables: Path, damaged: Path, count: int) -> None:
    """Copy Parquet tables, with another neighbour as the next hop of `count` seeded routes."""
    import pyarrow as pa
    import pyarrow.parquet as pq

    neighbours: dict[str, set[str]] = {broker.id: set() for broker in topology.brokers}
    for link in topology.links:
        tail, head = topology.brokers[link.tail].id, topology.brokers[link.head].id
        neighbours[tail].add(head)
        neighbours[head].add(tail)
    chance, table = random.Random(7), pq.read_table(tables)
    owners, hops = table["broker"].to_pylist(), table["via"].to_pylist()
    for row in chance.sample(range(len(hops)), count):
        hops[row] = chance.choice(sorted(neighbours[owners[row]] - {hops[row]}))
    pq.write_table(table.set_column(table.column_names.index("via"), "via", pa.array(hops)), damaged)


def main() -> None:
    """Run the benchmark and print its table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--brokers", type=int, default=1000)
    parser.add_argument("--degree", type=int, default=6)
    parser.add_argument("--topics", type=int, default=0)
    parser.add_argument("--engine", default="graph")
    parser.add_argument("--runs", type=int, default=1)
    parser.add_argument("--before", help="another checkout of momlint")
    parser.add_argument("--wrong", type=int, nargs="+", default=[0], help="the numbers of wrong routes")
    options = parser.parse_args()
    topology = regular_topology(options.brokers, options.degree, 7)
    with tempfile.TemporaryDirectory() as folder:
        source, planned = Path(folder) / "estate.yaml", Path(folder) / "planned.mom.yaml"
        text = topology_text(topology)
        if options.topics:
            topics = topics_text([broker.id for broker in topology.brokers], options.topics)
            text = text.replace("failures:", f"{topics}failures:")
        source.write_text(text)
        plan = [sys.executable, "-m", "momlint", "plan", str(source), "--output", str(Path(folder) / "tables.parquet")]
        section = subprocess.run(plan, check=True, stdout=subprocess.PIPE, text=True, cwd=ROOT).stdout
        checkouts = {"momlint": ROOT, **({"before": options.before} if options.before else {})}
        found: dict[tuple[str, int], list[tuple[float, float]]] = {}
        for wrong in options.wrong:
            tables = Path(folder) / "tables.parquet"
            if wrong:
                write_damaged(topology, tables, tables.with_stem("damaged"), wrong)
            failures = section.replace("tables.parquet", "damaged.parquet") if wrong else section
            planned.write_text(text[: text.index("failures:")] + failures)
            check = [sys.executable, "-m", "momlint", "check", str(planned), "--engine", options.engine, "--no-cache"]
            for _ in range(options.runs):
                for name, checkout in checkouts.items():
                    found.setdefault((name, wrong), []).append(cost(check, checkout))
    print(
        f"{options.brokers:,} brokers, {len(topology.links):,} links, "
        f"{len(topology.links) + 1:,} colours; planned tables"
    )
    print(f"median of {options.runs}\n{'':10}  wrong  cpu s   ratio   MB at most")
    first: dict[str, float] = {}
    for (name, wrong), costs in found.items():
        seconds, memory = map(statistics.median, zip(*costs, strict=True))
        ratio = seconds / first.setdefault(name, seconds)
        print(f"{name:10}{wrong:7,}{seconds:7.1f}{ratio:8.2f}{memory:13,.0f}", flush=True)


if __name__ == "__main__":
    main()
