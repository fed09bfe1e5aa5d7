"""Plants one typo or wrong direction in random deployments, and counts the findings that lead to the planted line.

Usage: python -m bench.accuracy.planted [FIRST_SEED [COUNT]]

Each deployment is a tree of up to six brokers, with real configuration files and requirements. A typo changes one
letter of a word, or two in a tenth of the cases. Only faults that cause a finding are planted. A deployment is a
success if every MOM803 finding has its primary location on a planted line. Do not tune on the default seeds.
"""

from __future__ import annotations

import sys
import tempfile
from pathlib import Path

from tests.prove.bridged.planted import PRODUCTS, plant


def main(first: int = 10_000, count: int = 300) -> None:
    """Print the seeds that miss the planted line, and a table with a row for each product."""
    trials = []
    for seed in range(first, first + count):
        with tempfile.TemporaryDirectory() as folder:
            trials.append(trial := plant(seed, Path(folder)))
        if not trial.is_located:
            print(f"seed {seed}: {trial.product}, {trial.kind}: {[finding.code for finding in trial.findings]}")
    print("| Input | Deployments | Reported as MOM803 | Primary location | Primary or related |")
    print("|---|--:|--:|--:|--:|")
    for product in (*PRODUCTS, "All"):
        own = [trial for trial in trials if product in (trial.product, "All")]
        undelivered = sum(any(finding.code == "MOM803" for finding in trial.findings) for trial in own)
        located, mentioned = sum(trial.is_located for trial in own), sum(trial.is_mentioned for trial in own)
        print(f"| {product} | {len(own)} | {undelivered} | {located} | {mentioned} |")


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
