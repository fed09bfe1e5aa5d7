"""Measure how check time grows with the number of topics on fifty brokers.

    python -m bench.bench_topics [--topics 10,100,1000,10000,100000] [--runs 5] [--engine auto|graph|smt]

Each topic has five subscribers, which ``wanted`` counts. Their paths repeat and overlap, so the number of super-paths
levels off. ``reading`` covers parsing and name resolution, and ``rest`` covers all rules and the report. Times are
median CPU seconds. The last column is ``rest`` relative to 1,000 topics.

From 10,000 topics, every broker pair is in use, so momlint skips the check of unused routes.
"""

from __future__ import annotations

import argparse
import gc
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

from momlint.analysers.routed.overlay.build import build_overlay
from momlint.analysers.routed.overlay.superpaths import super_paths
from momlint.findings import Report
from momlint.lint import Options, report_on
from momlint.model.opened import Opened
from momlint.model.topology import LoadedTopology, load_source
from momlint.report import render
from momlint.source import Source, read_source

CHECKOUT = Path(__file__).resolve().parent.parent
GENERATE = CHECKOUT / "examples" / "fifty-brokers" / "generate.py"
#: The topic count that ratios refer to.
REFERENCE = 1000

Made = TypeVar("Made")


def timed(work: Callable[[], Made]) -> tuple[float, Made]:
    """Return the CPU seconds and the result of `work`, with garbage collection off."""
    gc.collect()
    gc.disable()
    started = time.process_time()
    made = work()
    taken = time.process_time() - started
    gc.enable()
    return taken, made


def read(data: bytes) -> tuple[Source, list[LoadedTopology]]:
    """Parse and resolve a topology file."""
    source = read_source(data, "topology.yaml")
    return source, load_source(source)


def check(source: Source, loaded: list[LoadedTopology], options: Options) -> Report:
    """Check a parsed topology and render its report."""
    report = report_on(Opened(source, loaded), options)
    render("text", report)
    return report


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--topics", default="10,100,1000,10000,100000")
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--engine", choices=["auto", "graph", "smt"], default="auto")
    arguments = parser.parse_args()
    counts = [int(word) for word in arguments.topics.split(",")]
    options = Options(engine=arguments.engine)

    inputs: dict[int, tuple[Source, list[LoadedTopology]]] = {}
    reading: dict[int, list[float]] = {count: [] for count in counts}
    rest: dict[int, list[float]] = {count: [] for count in counts}
    reports: dict[int, Report] = {}
    with tempfile.TemporaryDirectory() as folder:
        for count in counts:
            file = Path(folder) / f"{count}.yaml"
            subprocess.run([sys.executable, GENERATE, "--topics", str(count), "--output", file], check=True)
            data = file.read_bytes()
            for _ in range(1 if count > 10_000 else 3):
                taken, inputs[count] = timed(lambda data=data: read(data))  # type: ignore[misc]
                reading[count].append(taken)
    for number in range(arguments.runs + 1):
        for count in counts:
            taken, reports[count] = timed(lambda count=count: check(*inputs[count], options))  # type: ignore[misc]
            if number:  # the first run pays for imports
                rest[count].append(taken)

    reference = statistics.median(rest[REFERENCE]) if REFERENCE in rest else None
    print(f"fifty brokers, five subscribers a topic, engine {arguments.engine}, medians of {arguments.runs}")
    print(f"{'topics':>8}{'wanted':>9}{'pairs':>7}{'super-paths':>13}{'reading s':>11}{'rest s':>8}{'to 1,000':>10}")
    for count in counts:
        report = reports[count]
        (loaded,) = inputs[count][1]
        assert loaded.topology is not None
        paths = int(super_paths(build_overlay(loaded.topology)).sum())
        median = statistics.median(rest[count])
        ratio = f"{median / reference:.2f}" if reference else ""
        print(
            f"{count:8,}{count * 5:9,}{report.summary.pairs:7,}{paths:13,}"
            f"{statistics.median(reading[count]):11.3f}{median:8.3f}{ratio:>10}"
        )


if __name__ == "__main__":
    main()
