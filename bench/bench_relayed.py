"""Time the analysis of large bridged topologies: MQTT edges around hubs, and federated exchanges.

python -m bench.bench_relayed [--edges 500] [--exchanges 200] [--rounds 3]
"""

from __future__ import annotations

import argparse
import json
import os
import statistics
import time

from momlint.analysers.interface import Request
from momlint.analysers.registry import analysers_of
from momlint.base.access import Access
from momlint.source.workspace import Workspace
from momlint.units.listing import units_of
from momlint.units.opening import open_bytes, open_unit

HUBS, LINES, CLUSTERS = 5, 20, 20


def edges(count: int) -> str:
    """Return a star of hubs with `count` edge brokers, each with ten outgoing and ten incoming remapped topics."""
    lines = ["momlint: 1", "brokers:", *(f"  h{i}:" for i in range(HUBS)), *(f"  e{i}:" for i in range(count))]
    lines += ["routing: {protocol: relay, syntax: mqtt, guard: {split_horizon: connection}}", "links:"]
    lines += [f"  - {{between: [h0, h{i}], connection: hub{i}}}" for i in range(1, HUBS)]
    for i in range(count):
        up = ", ".join(f'{{filter: "s{j}/+/t", add: "site{i}/"}}' for j in range(LINES // 2))
        down = ", ".join(f'{{filter: "cmd/e{i}/c{j}/#", strip: "cmd/e{i}/"}}' for j in range(LINES // 2))
        hub = f"h{i % HUBS}"
        lines.append(f"  - {{from: e{i}, to: {hub}, connection: k{i}, topics: [{up}]}}")
        lines.append(f"  - {{from: {hub}, to: e{i}, connection: k{i}, topics: [{down}]}}")
    return "\n".join(lines) + "\n"


def federation(exchanges: int) -> str:
    """Return a chain of federated clusters. The first word of a routing key is the exchange."""
    lines = ["momlint: 1", "brokers:", *(f"  c{i}:" for i in range(CLUSTERS))]
    lines += [f"routing: {{protocol: relay, syntax: amqp, guard: {{visited: broker, hops: {CLUSTERS - 1}}}}}", "links:"]
    topics = ", ".join(f'{{filter: "x{j}.#"}}' for j in range(exchanges))
    for i in range(1, CLUSTERS):
        lines.append(f"  - {{from: c{i - 1}, to: c{i}, topics: [{topics}]}}")
        lines.append(f"  - {{from: c{i}, to: c{i - 1}, topics: [{topics}]}}")
    return "\n".join(lines) + "\n"


def definitions(exchanges: int, *, mesh: bool) -> dict[str, bytes]:
    """Return RabbitMQ definitions for a chain or one-hop mesh of clusters, with one queue per exchange."""
    files = {}
    for i in range(CLUSTERS):
        others = [j for j in range(CLUSTERS) if (j != i if mesh else abs(i - j) == 1)]
        hops = 1 if mesh else CLUSTERS - 1
        value = {
            "rabbitmq_version": "3.13.7",
            "vhosts": [{"name": "/"}],
            "global_parameters": [{"name": "cluster_name", "value": f"c{i}"}],
            "exchanges": [
                {"name": f"x{j}", "vhost": "/", "type": "topic", "internal": False} for j in range(exchanges)
            ],
            "queues": [{"name": f"q{j}", "vhost": "/", "arguments": {}} for j in range(exchanges)],
            "bindings": [
                {
                    "source": f"x{j}",
                    "vhost": "/",
                    "destination": f"q{j}",
                    "destination_type": "queue",
                    "routing_key": "site.#",
                }
                for j in range(exchanges)
            ],
            "parameters": [
                {
                    "component": "federation-upstream",
                    "vhost": "/",
                    "name": f"c{j}",
                    "value": {"uri": f"amqp://c{j}.example", "max-hops": hops},
                }
                for j in others
            ],
            "policies": [
                {
                    "vhost": "/",
                    "name": "all",
                    "pattern": "^x",
                    "apply-to": "exchanges",
                    "definition": {"federation-upstream-set": "all"},
                    "priority": 1,
                }
            ],
        }
        files[f"c{i}.json"] = json.dumps(value, indent=1).encode()
    return files


def unit() -> float:
    """Return the CPU seconds of a fixed reference workload."""
    begun, total = time.process_time(), 0
    for number in range(10_000_000):
        total += number
    return time.process_time() - begun


def measure(topology: str | dict[str, bytes]) -> tuple[float, float, str]:
    """Return the CPU seconds to read and to check a topology, and a summary of its findings."""
    begun = time.process_time()
    if isinstance(topology, str):
        (loaded,) = open_bytes(topology.encode(), "estate.yaml", Access.of("estate.yaml")).topologies
    else:
        workspace = Workspace(contents={os.path.realpath(file): data for file, data in topology.items()})
        (deployment,) = units_of([*topology], workspace)
        (loaded,) = open_unit(deployment, workspace).topologies
    read = time.process_time()
    (analyser,) = analysers_of(loaded)
    analysis = analyser.analyse(loaded, Request(lambda code: True, timeout=600))
    codes = sorted({draft.code for draft in analysis.drafts()})
    undecided = analysis.outcome(codes).summary.undecided
    return read - begun, time.process_time() - read, f"{', '.join(codes) or 'nothing found'}, {undecided} undecided"


def main() -> None:
    """Measure the topologies in interleaved rounds and print the medians."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--edges", type=int, default=500)
    parser.add_argument("--exchanges", type=int, default=200)
    parser.add_argument("--rounds", type=int, default=3)
    asked = parser.parse_args()
    of = f"{asked.exchanges} exchanges over {CLUSTERS} clusters"
    topologies: dict[str, str | dict[str, bytes]] = {
        f"{asked.edges} edges with {LINES} topic lines around {HUBS} hubs": edges(asked.edges),
        of: federation(asked.exchanges),
        f"RabbitMQ's definitions, {of}, a chain": definitions(asked.exchanges, mesh=False),
        f"RabbitMQ's definitions, {of}, a mesh": definitions(asked.exchanges, mesh=True),
    }
    units: list[float] = []
    taken: dict[str, list[tuple[float, float, str]]] = {name: [] for name in topologies}
    for _ in range(asked.rounds):
        for name, topology in topologies.items():
            units.append(unit())
            taken[name].append(measure(topology))
    reference_seconds = statistics.median(units)
    reference = f"the reference (adding ten million numbers) takes {reference_seconds:.2f} s"
    print(f"CPU time, medians of {asked.rounds}; {reference}")
    for name, several in taken.items():
        read = statistics.median(row[0] for row in several)
        checked = statistics.median(row[1] for row in several)
        times = (read + checked) / reference_seconds
        print(f"{name}: read {read:.1f} s, checked {checked:.1f} s, {times:.0f} times the reference; {several[0][2]}")


if __name__ == "__main__":
    main()
