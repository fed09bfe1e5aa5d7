"""Time NATS leaf clusters of three servers below a supercluster, with and without the failure of any one hub."""

from __future__ import annotations

import argparse
import tempfile
from pathlib import Path

from bench.deployments.bench_edges import MOMLINT, Command, measure, show

_DESIGN = """momlint: 1
routing: {product: nats}
brokers:
  "core-{r}-{n}": {for_each: {r: [coast, inland], n: 1..3}}
  "dairy-{r}-{d}-{n}": {for_each: {r: [coast, inland], d: 1..DAIRIES, n: 1..3}}
links:
  - {between: ["core-{r}-*", "core-{r}-*"], kind: route}
  - {between: ["core-coast-*", "core-inland-*"], kind: gateway}
  - {between: ["dairy-{r}-{d}-*", "dairy-{r}-{d}-*"], kind: route}
  - {between: ["dairy-{r}-*", "core-{r}-*"], kind: leaf}
topics:
  tanks: {publishers: ["dairy-*"], subscribers: [core-coast-1]}
  rounds: {publishers: [core-coast-1], subscribers: ["dairy-*"]}
"""
_FAILURES = """failures:
  tolerate: {brokers: 1, among: ["core-*"]}
  takeover: {"core-{r}-*": ["core-{r}-*"]}
"""


def check(folder: Path, clusters: int, *, has_failures: bool) -> Command:
    """Write a design with half of its leaf clusters in each region, and return the command that checks it."""
    path = folder / f"{clusters}-{'failures' if has_failures else 'normal'}.yaml"
    path.write_text(_DESIGN.replace("DAIRIES", str(clusters // 2)) + _FAILURES * has_failures, encoding="utf-8")
    return Command([*MOMLINT, "check", path.name, "--format", "json"], folder, faults=[])


def main() -> None:
    """Print the cost of a design without failures, with them, and with ten times as many leaf clusters."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--clusters", type=int, default=40, help="an even number")
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    few, many = options.clusters, options.clusters * 10
    with tempfile.TemporaryDirectory() as scratch:
        commands = [
            check(Path(scratch), few, has_failures=False),
            check(Path(scratch), few, has_failures=True),
            check(Path(scratch), many, has_failures=True),
        ]
        normal, failing, larger = measure(commands, options.runs)
    show(f"{few:,} leaf clusters", normal)
    show(f"{few:,} leaf clusters, any one hub down", failing, ("the check without failures", normal))
    show(f"{many:,} leaf clusters, any one hub down", larger, (f"that of {few:,}", failing))


if __name__ == "__main__":
    main()
