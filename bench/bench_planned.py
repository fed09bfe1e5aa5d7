"""Time a check of a large topology with tables for every single link failure.

    python -m bench.bench_planned [--brokers 1000] [--degree 6] [--topics 0] [--engine graph] [--before CHECKOUT]

The tables are planned once. The benchmark measures the CPU seconds and peak memory of the whole ``momlint check``
process. Each topic has one publisher and five subscribers. `--before` also measures another checkout.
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


def topics_text(brokers: list[str], count: int) -> str:
    """Return a ``topics`` section with seeded publishers and subscribers."""
    chance, lines = random.Random(7), ["topics:\n"]
    for number in range(count):
        publisher, *subscribers = chance.sample(brokers, 6)
        lines.append(f"  t{number}: {{publishers: [{publisher}], subscribers: [{', '.join(subscribers)}]}}\n")
    return "".join(lines)


def main() -> None:
    """Run the benchmark and print its table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--brokers", type=int, default=1000)
    parser.add_argument("--degree", type=int, default=6)
    parser.add_argument("--topics", type=int, default=0)
    parser.add_argument("--engine", default="graph")
    parser.add_argument("--runs", type=int, default=1)
    parser.add_argument("--before", help="another checkout of momlint")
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
        planned.write_text(text[: text.index("failures:")] + section)
        check = [sys.executable, "-m", "momlint", "check", str(planned), "--engine", options.engine, "--no-cache"]
        checkouts = {"momlint": ROOT, **({"before": options.before} if options.before else {})}
        found: dict[str, list[tuple[float, float]]] = {name: [] for name in checkouts}
        for _ in range(options.runs):
            for name, checkout in checkouts.items():
                found[name].append(cost(check, checkout))
    print(
        f"{options.brokers:,} brokers, {len(topology.links):,} links, "
        f"{len(topology.links) + 1:,} colours; planned tables"
    )
    print(f"median of {options.runs}\n{'':10}  cpu s   MB at most")
    for name, costs in found.items():
        seconds, memory = zip(*costs, strict=True)
        print(f"{name:10}{statistics.median(seconds):7.1f}{statistics.median(memory):13,.0f}", flush=True)


if __name__ == "__main__":
    main()
