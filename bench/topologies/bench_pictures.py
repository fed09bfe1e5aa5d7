"""Time `view --svg` beside `check`, for the README's estate and for Kafka clusters in zones.

Each design is timed sound and with a mistake. The clusters are those of the benchmark `clusters`. Alike clusters share
a stack, so the last design links them irregularly, and each gets a box of its own.
"""

from __future__ import annotations

import argparse
import re
import tempfile
from pathlib import Path

from bench.deployments.bench_edges import MOMLINT, Command, measure, show
from bench.topologies.bench_clusters import design

_README = Path(__file__).parents[2] / "README.md"
_RACKS = ', rack: "{z}"'


def readme_estate() -> str:
    """Return the topology file ``estate.yaml`` of the README."""
    block = re.search(r'title="estate.yaml"\n(.*?)```', _README.read_text(encoding="utf-8"), re.DOTALL)
    if block is None:
        raise SystemExit(f"{_README} has no block with the title estate.yaml")
    return block[1]


def unlike_clusters(clusters: int) -> str:
    """Return a tree of clusters. Each has its own site, and its own topic that its parent reads."""
    lines = ["momlint: 1", "routing: {product: kafka}", "failures: {tolerate: {zones: 1}}", "brokers:"]
    links, topics = ["links:"], ["topics:"]
    for number in range(1, clusters + 1):
        name, parent = f"r{number}", f"r{max(1, number * 2 // 3)}"
        labels = f'cluster: {name}, site: s{number}, zone: "{name}-{{z}}"{_RACKS}'
        lines.append(f'  "{name}-{{z}}{{n}}": {{for_each: {{z: [a, b, c], n: 1..2}}, {labels}}}')
        if name != parent:
            links.append(f"  - {{from: {name}, to: {parent}, topics: [events-{number}], kind: identity}}")
        clients = f"publishers: [{name}], subscribers: [{parent}]"
        topics.append(f"  events-{number}: {{{clients}, replicas: 3, min_insync_replicas: 2}}")
    return "\n".join([*lines, *links, *topics]) + "\n"


def compare(work: str, text: str, runs: int, *, is_sound: bool) -> None:
    """Print the cost of the picture of a topology file, and its ratio to that of the check."""
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        (folder / "topology.yaml").write_text(text, encoding="utf-8")
        check = Command([*MOMLINT, "check", "topology.yaml"], folder, 0 if is_sound else 1)
        view = Command([*MOMLINT, "view", "topology.yaml", "--svg", "--output", "picture.svg"], folder)
        checked, drawn = measure([check, view], runs)
    show(f"view --svg, {work}, {'sound' if is_sound else 'with a mistake'}", drawn, ("check", checked))


def main() -> None:
    """Print two lines for each design."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--clusters", type=int, default=40)
    parser.add_argument("--topics", type=int, default=100, help="the number of topics of the alike clusters")
    parser.add_argument("--no-estate", action="store_true", help="omit the README's estate")
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    # Each design comes with the part whose removal is its mistake.
    designs = {
        f"{options.clusters} alike clusters": (design(options.clusters, options.topics, has_members=True), _RACKS),
        f"{options.clusters} unlike clusters": (unlike_clusters(options.clusters), _RACKS),
    }
    if not options.no_estate:
        designs["the README's estate"] = readme_estate(), 'alternatives: {"hub-{r}-a": ["hub-{r}-b"]}'
    for work, (text, needed) in designs.items():
        compare(work, text, options.runs, is_sound=True)
        compare(work, text.replace(needed, ""), options.runs, is_sound=False)


if __name__ == "__main__":
    main()
