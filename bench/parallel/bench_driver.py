"""Measure how much of a check stays with the Spark driver.

    python -m bench.parallel.bench_driver tables [--brokers 1000] [--engine auto] [--no-serial]
    python -m bench.parallel.bench_driver edges [--edges 100000]
    python -m bench.parallel.bench_driver budgets [--brokers 100] [--topics 4000]
    python -m bench.parallel.bench_driver shops [--size 10]

`tables` plans a topology with three links per broker on Spark, with a colour for each link. It then checks the tables
in one process and on Spark. `edges` checks a fleet of Mosquitto brokers in the same two ways. `budgets`
checks a torus of brokers whose topics have latency and hop budgets, under two failed links. `shops` checks that
estate of `bench_estates`. The driver's CPU time is also given as a share of all Python processes of the check on
Spark, and of the serial check.

The driver is the momlint process with its Python children. Local Spark has one Java process, which serves both the
driver and the workers, so it has its own columns. Memory is the sum of the peak resident sizes. The benchmark needs
Linux, and it fails if the reports differ.

With ``tables --brokers 10000 --no-serial``, the driver should take at most 1 GB and 10 % of all CPU time.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import subprocess
import sys
import tempfile
import time
from math import isqrt
from pathlib import Path
from random import Random
from typing import NamedTuple

import networkx as nx
import yaml

from bench.deployments.edge_fleets import write_fleet
from bench.papers.bench_condense import regular_topology
from bench.topologies.bench_estates import CHECKOUT, estate_text
from momlint.model.topology.resolved import Topology

ROLES = ("driver", "Java", "workers")
HEADINGS = f"{'':18}{''.join(f'{role:>18}' for role in ROLES)}\n{'':18}{'     cpu s      MB' * len(ROLES)}"
#: The role, CPU seconds and peak MB of each process.
Usage = dict[int, tuple[str, float, float]]


class Run(NamedTuple):
    """The output of a command, and the CPU seconds and the memory of each role."""

    output: str
    seconds: dict[str, float]
    megabytes: dict[str, float]


def topology_text(topology: Topology) -> str:
    """Return the topology as YAML."""
    brokers = "".join(f"  {broker.id}:\n" for broker in topology.brokers)
    names = [broker.id for broker in topology.brokers]
    links = "".join(f"  - {{between: [{names[link.tail]}, {names[link.head]}]}}\n" for link in topology.links)
    return f"momlint: 1\nname: {topology.name}\nbrokers:\n{brokers}links:\n{links}failures: {{tolerate: single-link}}\n"


def torus_with_budgets(brokers: int, topics: int) -> dict[str, object]:
    """Return a square torus that survives two failed links. Latencies differ a little from costs, so ties matter."""
    rng, side = Random(1), isqrt(brokers)
    graph = nx.relabel_nodes(nx.grid_2d_graph(side, side, periodic=True), lambda place: f"b{place[0]}-{place[1]}")
    links = []
    for ends in graph.edges:
        cost = rng.randint(1, 20)
        links.append({"between": [*ends], "cost": cost, "latency_ms": cost + rng.randint(0, 20) / 10})
    entries = {}
    for number in range(topics):
        source, *dests = rng.sample([*graph], 4)
        budget = {"max_latency_ms": 20 * side} if number % 4 else {"max_hops": 3 * side}
        entries[f"t{number}"] = {"publishers": [source], "subscribers": dests, **budget}
    failures = {"tolerate": {"links": 2}}
    return {"momlint": 1, "brokers": [*graph], "links": links, "topics": entries, "failures": failures}


def sample(process: int, role: str, usage: Usage) -> None:
    """Record the use of a process and of its descendants. Everything below Java is a worker."""
    with contextlib.suppress(OSError, StopIteration):  # The process may exit at any time.
        folder = Path(f"/proc/{process}")
        name, _, stat = (folder / "stat").read_text().rpartition(")")
        role = "Java" if name.endswith("(java") else role
        seconds = sum(map(int, stat.split()[11:13])) / os.sysconf("SC_CLK_TCK")
        peak = next(line for line in (folder / "status").read_text().splitlines() if line.startswith("VmHWM"))
        usage[process] = role, seconds, int(peak.split()[1]) / 1024
        for task in (folder / "task").iterdir():
            for child in (task / "children").read_text().split():
                sample(int(child), "workers" if role == "Java" else role, usage)


def measure(title: str, arguments: list[str], folder: Path) -> Run:
    """Run a momlint command, and print a row with the use of each role."""
    usage: Usage = {}
    with (folder / "output").open("w+") as output:
        process = subprocess.Popen(
            [sys.executable, "-m", "momlint", *arguments],
            stdout=output,
            cwd=folder,
            env={**os.environ, "PYTHONPATH": str(CHECKOUT), "MOMLINT_NO_CACHE": "1"},
        )
        while process.poll() is None:
            sample(process.pid, "driver", usage)
            time.sleep(0.1)
        if process.returncode:
            raise SystemExit(f"{title}: exit code {process.returncode}")
        output.seek(0)
        printed = output.read()
    run = Run(printed, dict.fromkeys(ROLES, 0.0), dict.fromkeys(ROLES, 0.0))
    for role, seconds, peak in usage.values():
        run.seconds[role] += seconds
        run.megabytes[role] += peak
    cells = (f"{run.seconds[role]:10.1f}{run.megabytes[role]:8,.0f}" for role in ROLES)
    print(f"{title:18}{''.join(cells)}", flush=True)
    return run


def main() -> None:
    """Run the benchmark and print its table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("work", choices=("tables", "edges", "budgets", "shops"))
    parser.add_argument("--brokers", type=int, help="by default 1000 for `tables`, and 100 for `budgets`")
    parser.add_argument("--topics", type=int, default=4000)
    parser.add_argument("--edges", type=int, default=100_000)
    parser.add_argument("--size", type=float, default=10, help="the multiple of the number of shops")
    parser.add_argument("--engine", default="auto")
    parser.add_argument("--master", default="local[2]")
    parser.add_argument("--no-serial", action="store_true", help="omit the check in one process")
    options = parser.parse_args()
    print(HEADINGS)
    with tempfile.TemporaryDirectory() as name:
        folder, target = Path(name), "fleet" if options.work == "edges" else "estate.mom.yaml"
        if options.work == "tables":
            (folder / target).write_text(topology_text(regular_topology(options.brokers or 1000, 6, seed=7)))
            plan = ["plan", target, "--in-place", "--output", "tables.parquet", "--spark", options.master]
            measure("plan on Spark", plan, folder)
        elif options.work == "budgets":
            topology = torus_with_budgets(options.brokers or 100, options.topics)
            (folder / target).write_text(yaml.safe_dump(topology, sort_keys=False, default_flow_style=None))
        elif options.work == "shops":
            (folder / target).write_text(estate_text("shops", options.size))
        else:
            write_fleet(folder / target, options.edges)
        check = ["check", target, "--engine", options.engine, "--timeout", "3600", "--format", "json"]
        on_spark = ["--runner", "spark", "--spark", options.master, "--shard-seconds", "3600"]
        sharded = measure("check on Spark", [*check, *on_spark], folder)
        driver = sharded.seconds["driver"]
        print(f"the driver takes {driver / (driver + sharded.seconds['workers']):.1%} of the Python time", flush=True)
        if not options.no_serial:
            serial = measure("check, serial", check, folder)
            if serial.output != sharded.output:
                raise SystemExit("the reports differ")
            print(f"the driver takes {driver / serial.seconds['driver']:.1%} of the serial time")


if __name__ == "__main__":
    main()
