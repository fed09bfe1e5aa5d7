"""Measure the check of a topic registry on Spark.

    python -m bench.parallel.bench_registry time [--topics 100000] [--teams] [--parquet] [--format text]
    python -m bench.parallel.bench_registry memory [--topics 100000]

`time` gives each topic its own random ends, so that most topics are a class of their own. It compares one process with
a warm `local[2]`, and fails if the reports differ. Run it on an idle Linux machine. With `--teams`, the topics share
500 sets of ends. With `--parquet`, each table is a folder of 16 files, which Spark splits as it does for 16 cores.
It also checks a quarter of the topics on Spark, and compares the CPU time of the Python driver. That time includes the
start of the child that runs the check, but not that of the command and its session.

The time with 16 executors is computed, and not measured. Spark records the duration of each task, with its time in
Python and in Java. The benchmark replays the tasks of each stage on 2 and on 16 cores, and subtracts the difference
from the elapsed time. All time outside tasks remains: that of the Python driver, and Spark's planning and scheduling.
The start of a worker is added once more. No time is added for a network.

`memory` checks `--topics` and ten times as many, with 500 shared sets of ends. Each check is a new command on
`local[2]`. The driver's memory is the sum of the peak resident sizes of the command and of the child that runs the
check. It omits Java, which also serves the executors here.
"""

from __future__ import annotations

import argparse
import heapq
import itertools
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from bench.parallel import bench_driver
from bench.parallel.bench_divided import CORES, EXECUTORS, by_command, on_spark
from bench.topologies.registries import SHAPES, TEAMS, write_registry

if TYPE_CHECKING:
    from pyspark import SparkContext

_MAX_TASKS = 100_000


class StageTimes(NamedTuple):
    """The elapsed seconds of each task of a Spark stage, in the order in which they started."""

    tasks: Sequence[float]

    def seconds_on(self, cores: int) -> float:
        """Return the time until all tasks have ended, if each free core takes the next one."""
        ends = [0.0] * cores
        for seconds in self.tasks:
            heapq.heapreplace(ends, ends[0] + seconds)
        return max(ends)


def registry(folder: Path, shape: str, topics: int, teams: int) -> Path:
    """Write a registry in a folder of its own, and return its topology file."""
    folder /= f"{topics}-{teams}"
    write_registry(folder, shape, topics, teams=teams)
    return folder / "topology.yaml"


def as_parquet(file: Path) -> None:
    """Let a registry take its tables from folders of Parquet files."""
    from pyarrow import csv, parquet

    for name in ("topics", "allow"):
        table, folder = csv.read_csv(file.with_name(f"{name}.csv")), file.with_name(name)
        folder.mkdir()
        rows = -(-len(table) // EXECUTORS)
        for number in range(EXECUTORS):
            parquet.write_table(table.slice(number * rows, rows), folder / f"part-{number:02}.parquet")
        file.write_text(file.read_text().replace(f"{name}.csv", f"{name}/"))


def stages_since(context: SparkContext, since: float) -> list[StageTimes]:
    """Return the stages whose tasks started after a `time.time`. Only Java's status store has their durations."""
    store, stages = context._jsc.sc().statusStore(), []
    for number in itertools.count():
        if context.statusTracker().getStageInfo(number) is None:
            break
        records = store.taskList(number, 0, _MAX_TASKS)
        tasks = []
        for record in map(records.apply, range(records.size())):
            tasks.append((record.launchTime().getTime() / 1000, record.duration().get() / 1000))
        if tasks and min(tasks)[0] > since:
            stages.append(StageTimes([seconds for _, seconds in sorted(tasks)]))
    return stages


def compare_times(folder: Path, shape: str, topics: int, teams: int, *, is_parquet: bool, form: str) -> bool:
    """Print the times of one process and of Spark. Return whether the reports are equal."""
    from momlint.run.workers import ShardLimits
    from momlint.run.workers.spark import OnSpark

    file, warm_up = registry(folder, shape, topics, teams), registry(folder / "warm-up", shape, 20_000, TEAMS)
    quarter = registry(folder, shape, topics // 4, teams)
    if is_parquet:
        for written in (file, warm_up, quarter):
            as_parquet(written)
    splits = {"spark.sql.files.minPartitionNum": str(EXECUTORS)}
    with OnSpark(f"local[{CORES}]", ShardLimits(), conf=splits) as session:
        on_spark(warm_up, form)
        smaller, _ = on_spark(quarter, form)
        started = time.monotonic()
        session.worker_environments(CORES)
        worker_start = time.monotonic() - started
        since = time.time()
        spark, _ = on_spark(file, form)
        stages = stages_since(session.session.spark.sparkContext, since)
    serial = by_command(file, 1, form)
    for runner, cost in (("one process", serial), ("Spark", spark)):
        ratios = f"{cost.elapsed / serial.elapsed:.2f} in elapsed time, {cost.cpu / serial.cpu:.2f} in CPU time"
        print(f"{runner:12} {cost.elapsed:6.1f} s elapsed {cost.cpu:6.1f} s of CPU {cost.megabytes:6,.0f} MB  {ratios}")
    remainder = spark.elapsed - sum(stage.seconds_on(CORES) for stage in stages)
    for stage in stages:
        times = f"{stage.seconds_on(CORES):.1f} s on {CORES} cores, {stage.seconds_on(EXECUTORS):.1f} s on {EXECUTORS}"
        print(f"  {len(stage.tasks)} tasks of {sum(stage.tasks):.1f} s in all: {times}")
    print(f"  outside tasks: {remainder:.1f} s; the start of a worker: {worker_start:.1f} s")
    computed = remainder + worker_start + sum(stage.seconds_on(EXECUTORS) for stage in stages)
    print(f"  computed for {EXECUTORS} executors: {computed:.1f} s, a speed-up of {serial.elapsed / computed:.1f}")
    growth = (
        f"{spark.driver_cpu / smaller.driver_cpu:.2f} times the {smaller.driver_cpu:.1f} s of {topics // 4:,} topics"
    )
    print(f"  the driver: {spark.driver_cpu:.1f} s of CPU, {growth}")
    return spark.report == serial.report != ""


def compare_memory(folder: Path, shape: str, topics: int) -> None:
    """Print the driver's memory for `topics`, and for ten times as many."""
    print(bench_driver.HEADINGS)
    peaks = []
    for count in (topics, 10 * topics):
        file = registry(folder, shape, count, TEAMS)
        arguments = ["check", file.name, "--runner", "spark", "--spark", f"local[{CORES}]"]
        run = bench_driver.measure(f"{count:,} topics", arguments, file.parent)
        if f"Proved: {count:,} topics" not in run.output:
            raise SystemExit(f"the registry is not proved:\n{run.output}")
        peaks.append(run.megabytes["driver"])
    print(f"ten times the topics take {peaks[1] / peaks[0]:.2f} times the driver's memory")


def main() -> int:
    """Print the figures, and return 1 if the reports differ."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("measure", choices=("time", "memory"))
    parser.add_argument("--topics", type=int, default=100_000)
    parser.add_argument("--shape", choices=SHAPES, default="kafka-lists")
    parser.add_argument("--teams", action="store_const", const=TEAMS, default=0)
    parser.add_argument("--parquet", action="store_true")
    parser.add_argument("--format", choices=("json", "text"), default="json")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        if options.measure == "memory":
            compare_memory(Path(folder), options.shape, options.topics)
        elif not compare_times(
            Path(folder), options.shape, options.topics, options.teams, is_parquet=options.parquet, form=options.format
        ):
            print("the reports differ")
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
