"""Compare the check of one large estate in one process, in a pool of two and on a warm Spark with two cores.

    python -m bench.parallel.bench_divided SHAPE=SCALE... [--mistake] [--keep FOLDER]

The shapes are those of `bench_large`. Spark has already checked a small estate. Its CPU seconds cover the driver,
Java and the workers, and come from /proc. The benchmark fails if the reports differ. Run it on an idle Linux machine.

The time with 16 executors is computed, and not measured. It keeps the elapsed time of the driver, of the lead and of
Spark's scheduling. It adds the start of a worker, and divides the seconds of each stage's tasks by 16, or by the
number of its units if that is lower.
"""

from __future__ import annotations

import argparse
import os
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple
from unittest.mock import patch

from bench.topologies.bench_estates import CHECKOUT
from bench.topologies.large_shapes import write_shape
from tests.run.workers.processes import descendants

CORES, EXECUTORS = 2, 16
_CHECK = ("check", "--no-cache", "--format", "json", "--timeout", "3600", "--max-file-mb", "1000")


class Cost(NamedTuple):
    """The elapsed and CPU seconds of a check, and its report."""

    elapsed: float
    cpu: float
    report: str


class StageCost(NamedTuple):
    """The elapsed seconds of a stage, and those of all its tasks together."""

    name: str
    sharded_by: str
    units: int
    elapsed: float
    task_seconds: float

    def saved_by_executors(self) -> float:
        """Return the seconds that `EXECUTORS` save on this stage."""
        return self.task_seconds / min(CORES, self.units) - self.task_seconds / min(EXECUTORS, self.units)


def tree_seconds() -> float:
    """Return the CPU seconds of this process and its descendants, including those that a parent has waited for."""
    ticks = 0
    for process in (os.getpid(), *descendants(os.getpid())):
        with suppress(OSError):  # The process has ended, so its parent counts it.
            ticks += sum(map(int, Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()[11:15]))
    return ticks / os.sysconf("SC_CLK_TCK")


def by_command(file: Path, jobs: int) -> Cost:
    """Check a file with a new command."""
    command = [sys.executable, "-m", "momlint", *_CHECK, "--jobs", str(jobs), str(file)]
    # `tree_seconds` would drop when Spark ends an idle worker meanwhile.
    started, before = time.monotonic(), resource.getrusage(resource.RUSAGE_CHILDREN)
    process = subprocess.run(command, cwd=CHECKOUT, stdout=subprocess.PIPE, text=True, check=False)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    cpu = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    return Cost(time.monotonic() - started, cpu, process.stdout)


def on_spark(file: Path) -> tuple[Cost, list[StageCost]]:
    """Check a file on the active session. Return the stages that run shares."""
    from momlint.cli import main
    from momlint.run.workers.lead import RunShares
    from momlint.run.workers.spark import OnSpark

    stages, run = [], OnSpark.run

    def recording(runner: OnSpark, work: Any, seconds: Sequence[float]) -> Iterator[Any]:
        begun, earlier = time.monotonic(), len(runner.shard_runs)
        results = run(runner, work, seconds)
        if isinstance(work, RunShares):
            task_seconds = sum(shard.seconds for shard in runner.shard_runs[earlier:])
            stages.append(
                StageCost(work.stage.name, work.sharded_by, work.units, time.monotonic() - begun, task_seconds)
            )
        return results

    with tempfile.TemporaryDirectory() as folder, patch.object(OnSpark, "run", recording):
        report = Path(folder, "report.json")
        started, cpu = time.monotonic(), tree_seconds()
        main([*_CHECK, "--runner", "spark", "--quiet", "--output", str(report), str(file)])
        return Cost(time.monotonic() - started, tree_seconds() - cpu, report.read_text()), stages


def compare(name: str, file: Path, worker_start: float) -> bool:
    """Print the figures of one estate. Return whether all reports are equal."""
    serial, pool = by_command(file, 1), by_command(file, CORES)
    spark, stages = on_spark(file)
    for runner, cost in (("serial", serial), ("pool", pool), ("Spark", spark)):
        ratios = f"{cost.elapsed / serial.elapsed:8.2f} {cost.cpu / serial.cpu:6.2f}"
        print(f"{name:12} {runner:7} {cost.elapsed:9.1f} {cost.cpu:7.1f} {ratios}")
    for stage in stages:
        shares = f"{stage.units} units by {stage.sharded_by}"
        print(f"  {stage.name}: {shares}, {stage.elapsed:.1f} s elapsed, {stage.task_seconds:.1f} s of tasks")
    computed = spark.elapsed + worker_start - sum(stage.saved_by_executors() for stage in stages)
    print(f"  computed for {EXECUTORS} executors: {computed:.1f} s, a speed-up of {serial.elapsed / computed:.1f}")
    return serial.report == pool.report == spark.report != ""


def main() -> int:
    """Print the figures, and return 1 if the reports of an estate differ."""
    from momlint.run.workers import ShardLimits
    from momlint.run.workers.spark import OnSpark

    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("estates", nargs="+", metavar="SHAPE=SCALE")
    parser.add_argument("--mistake", action="store_true")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="a folder for the estates, which later runs reuse")
    options = parser.parse_args()
    different = []
    with tempfile.TemporaryDirectory() as temporary, OnSpark(f"local[{CORES}]", ShardLimits()) as session:
        for shape in ("budgets", "fleet"):
            on_spark(write_shape(shape, Path(temporary, f"small-{shape}"), 0.03))
        started = time.monotonic()
        session.places(CORES)
        worker_start = time.monotonic() - started
        print("estate       runner  elapsed s   CPU s  to serial")
        for estate in options.estates:
            shape, _, scale = estate.partition("=")
            file = Path(options.keep or temporary, f"{shape}-{scale}{'-mistake' * options.mistake}", "topology.yaml")
            if not file.exists():
                write_shape(shape, file.parent, float(scale), has_mistake=options.mistake)
            if not compare(estate, file, worker_start):
                different.append(estate)
    if different:
        print(f"the reports differ: {', '.join(different)}")
    return 1 if different else 0


if __name__ == "__main__":
    sys.exit(main())
