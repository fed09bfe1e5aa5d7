"""Compare a check of routing tables that have default and wildcard rows with a check of their expansion.

By default, the topology has 1,000 brokers in 20 regions. The benchmark compares CPU time and peak memory.
"""

from __future__ import annotations

import argparse
import json
import tempfile
from pathlib import Path

from bench.bench_edges import check, measure

#: The brokers of a region, including its hub.
REGION = 50


def write_network(folder: Path, regions: int, *, has_patterns: bool) -> Path:
    """Write regions whose edges use their hub. The first hub links the others."""
    members = [[f"r{region}-{number}" for number in range(REGION)] for region in range(regions)]
    brokers = [broker for region in members for broker in region]
    core, links = brokers[0], []
    tables: dict[str, dict[str, list[str]]] = {}
    for number, region in enumerate(members):
        hub, *edges = region
        tables[hub] = {edge: [edge] for edge in edges}
        for edge in edges:
            links.append([hub, edge])
            tables[edge] = {hub: ["*"] if has_patterns else [broker for broker in brokers if broker != edge]}
        if hub != core:
            links.append([core, hub])
            tables[hub][core] = ["*"] if has_patterns else [broker for broker in brokers if broker not in region]
            tables[core][hub] = [f"r{number}-*"] if has_patterns else region
    lines = [
        "momlint: 1",
        f"brokers: {json.dumps(brokers)}",
        f"links: {json.dumps(links)}",
        f'topics: {{alarms: {{publishers: ["*"], subscribers: [{brokers[-1]}]}}}}',
        "routing:\n  protocol: tables\n  tables:",
        *(f"    {broker}: {json.dumps(table)}" for broker, table in tables.items()),
    ]
    folder.mkdir()
    (folder / "topology.yaml").write_text("\n".join(lines) + "\n", encoding="utf-8")
    return folder


def main() -> None:
    """Print the cost of both forms, and their ratios."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--regions", type=int, default=20, help=f"regions of {REGION} brokers")
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        short = write_network(Path(scratch, "patterns"), options.regions, has_patterns=True)
        long = write_network(Path(scratch, "expanded"), options.regions, has_patterns=False)
        patterns, expanded = measure([check(short), check(long)], options.runs)
    for name, cost in (("patterns", patterns), ("expanded", expanded)):
        print(f"{name}: {cost.seconds:.1f} CPU seconds, {cost.megabytes:.0f} MB")
    print(
        f"ratios: time {patterns.seconds / expanded.seconds:.2f}, memory {patterns.megabytes / expanded.megabytes:.2f}"
    )


if __name__ == "__main__":
    main()
