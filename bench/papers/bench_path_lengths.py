"""Compare planned path lengths with shortest paths after every single link failure.

    python -m bench.papers.bench_path_lengths [--graphs 10] [--plot FILE]

Topologies are random 4-regular graphs of 32 brokers. Every planned path must be as short as the one that networkx
finds. Disconnected pairs are skipped.
"""

from __future__ import annotations

import argparse
from collections import Counter
from pathlib import Path

import networkx as nx

from bench.papers.bench_condense import DEGREE, regular_topology
from bench.papers.chart import Line, line_chart
from momlint.model.topology.resolved import Topology
from momlint.plan.recovery.tables import look_up, plan

BROKERS = 32


def walked(topology: Topology) -> tuple[Counter[int], Counter[int]]:
    """Return histograms of hop counts in normal operation and over all link failures."""
    made = plan(topology)
    table = made.table()
    n = len(topology.brokers)
    hops = [look_up(table, broker, n).next_hop.tolist() for broker in range(n)]
    normal: Counter[int] = Counter()
    failed: Counter[int] = Counter()
    for index, colour in enumerate(made.colours):
        graph = nx.Graph()
        graph.add_nodes_from(range(n))
        graph.add_edges_from(
            (link.tail, link.head) for number, link in enumerate(topology.links) if number not in colour.failure.links
        )
        shortest = dict(nx.all_pairs_shortest_path_length(graph))
        for source in range(n):
            for dest in range(n):
                if dest == source or dest not in shortest[source]:
                    continue
                at, length = source, 0
                while at != dest:
                    at, length = hops[at][dest][index], length + 1
                    assert length <= n, "the planned tables loop"
                assert length == shortest[source][dest], (colour, source, dest)
                (failed if colour.failure.links else normal)[length] += 1
    return normal, failed


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--graphs", type=int, default=10)
    parser.add_argument("--plot", type=Path, help="where to write the chart")
    arguments = parser.parse_args()
    normal: Counter[int] = Counter()
    failed: Counter[int] = Counter()
    for seed in range(arguments.graphs):
        without, after = walked(regular_topology(BROKERS, DEGREE, seed))
        normal += without
        failed += after
    lengths = range(1, max(normal | failed) + 1)
    curves = []
    print("hops                    " + "".join(f"{length:8}" for length in lengths))
    for name, counts in (("failure-free", normal), ("PCRT, one link failed", failed)):
        total = sum(counts.values())
        shares = [100 * counts[length] / total for length in lengths]
        print(f"{name:24}" + "".join(f"{share:7.2f}%" for share in shares) + f"   of {total:,} paths")
        curves.append(Line(name, [(float(length), share) for length, share in zip(lengths, shares, strict=True)]))
    print("every planned path after a failure is a shortest path of the failed graph")
    if arguments.plot is not None:
        title = "Path lengths, 32 brokers and 64 links, every single link failed"
        arguments.plot.write_text(line_chart(title, "hops", "per cent of all paths", curves), encoding="utf-8")


if __name__ == "__main__":
    main()
