"""Compare the check of a large estate in one process and on a warm Spark with two cores.

    python -m bench.parallel.bench_divided [SHAPE=SCALE...] [--pool] [--mistake] [--keep FOLDER]

The shapes are those of `bench_large`, and those of `catalogues` with a number of topics, as in `kafka-lists=50000`.
The default estates take about four minutes, once `--keep` has stored them.
`--pool` adds a pool of two processes. The benchmark fails if the reports differ. Run it on an idle Linux machine.

Spark has already checked two small estates. Its CPU seconds cover the driver, Java and the workers, and come from
/proc. The driver's memory is the sum of the peak resident sizes of this process and of the child that builds the
network. It omits Java, which also serves the workers here.

The time with 16 executors is computed, and not measured. It keeps the elapsed time of the driver and of Spark's
scheduling. It adds the start of a worker, and divides the seconds of each stage's tasks by 16, or by the number of
its units if that is lower. Those units were cut for two cores.
"""

from __future__ import annotations

import argparse
import io
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import redirect_stderr, suppress
from pathlib import Path
from typing import Any, NamedTuple
from unittest.mock import patch

from bench.topologies import catalogues
from bench.topologies.bench_estates import CHECKOUT
from bench.topologies.large_shapes import SIZES, write_shape
from tests.run.workers.processes import descendants

CORES, EXECUTORS = 2, 16
ESTATES = ("tables=2", "budgets=2.8", "specs=2.3")
_CHECK = ("check", "--no-cache", "--timeout", "3600", "--max-file-mb", "1000")


class Cost(NamedTuple):
    """The elapsed and CPU seconds of a check, its report, and the peak memory of the driver or the largest process."""

    elapsed: float
    cpu: float
    megabytes: float
    report: str
    #: On Spark, the CPU seconds of this process and of the child that runs the check.
    driver_cpu: float = 0.0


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


def cpu_seconds(process: int) -> float:
    """Return the CPU seconds of a running process, and of the children that it has waited for."""
    ticks = Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()[11:15]
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")


def tree_seconds() -> float:
    """Return the CPU seconds of this process and its descendants."""
    seconds = 0.0
    for process in (os.getpid(), *descendants(os.getpid())):
        with suppress(OSError):  # The process has ended, so its parent counts it.
            seconds += cpu_seconds(process)
    return seconds


def peak_megabytes(process: int) -> float:
    """Return the peak resident size of a running process."""
    status = Path(f"/proc/{process}/status").read_text()
    return int(status.partition("VmHWM:")[2].split()[0]) / 1024


def by_command(file: Path, jobs: int, form: str = "json") -> Cost:
    """Check a file with a new command."""
    command = [sys.executable, "-m", "momlint", *_CHECK, "--format", form, "--jobs", str(jobs), str(file)]
    started = time.monotonic()
    with subprocess.Popen(command, cwd=CHECKOUT, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        report = process.stdout.read()
        # `tree_seconds` would drop when Spark ends an idle worker meanwhile.
        _, _, usage = os.wait4(process.pid, 0)
    return Cost(time.monotonic() - started, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024, report)


def on_spark(file: Path, form: str = "json") -> tuple[Cost, list[StageCost]]:
    """Check a file on the active session. Return the stages that run shares."""
    from momlint.cli import main
    from momlint.run.workers.divided import QueryStage
    from momlint.run.workers.pool import ChildSupervisor
    from momlint.run.workers.spark import OnSpark

    stages, run = [], OnSpark.run
    child_peaks, child_seconds, close = [], [], ChildSupervisor.close

    def closing(supervisor: ChildSupervisor) -> None:
        if supervisor._child is not None:
            child_peaks.append(peak_megabytes(supervisor._child._process.pid))
            child_seconds.append(cpu_seconds(supervisor._child._process.pid))
        close(supervisor)

    def recording(runner: OnSpark, work: Any, seconds: Sequence[float]) -> Iterator[Any]:
        begun, earlier = time.monotonic(), len(runner.shard_runs)
        results = run(runner, work, seconds)
        if isinstance(work, QueryStage):
            task_seconds = sum(shard.seconds for shard in runner.shard_runs[earlier:])
            stages.append(StageCost(work.name, work.sharded_by, work.units, time.monotonic() - begun, task_seconds))
        return results

    with (
        tempfile.TemporaryDirectory() as folder,
        patch.object(OnSpark, "run", recording),
        patch.object(ChildSupervisor, "close", closing),
    ):
        report = Path(folder, "report")
        Path("/proc/self/clear_refs").write_text("5")  # This resets the peak resident size.
        started, cpu, own_cpu = time.monotonic(), tree_seconds(), time.process_time()
        with redirect_stderr(io.StringIO()):  # `--quiet` would also drop the verdict of the text report.
            main([*_CHECK, "--format", form, "--runner", "spark", "--output", str(report), str(file)])
        driver_cpu = time.process_time() - own_cpu + sum(child_seconds)
        megabytes = peak_megabytes(os.getpid()) + max(child_peaks, default=0)
        return Cost(time.monotonic() - started, tree_seconds() - cpu, megabytes, report.read_text(), driver_cpu), stages


def compare(name: str, file: Path, worker_start: float, *, has_pool: bool) -> bool:
    """Print the figures of one estate. Return whether all reports are equal."""
    serial = by_command(file, 1)
    spark, stages = on_spark(file)
    costs = {"serial": serial, "Spark": spark}
    if has_pool:
        costs["pool"] = by_command(file, CORES)
    for runner, cost in costs.items():
        ratios = f"{cost.elapsed / serial.elapsed:10.2f} {cost.cpu / serial.cpu:6.2f}"
        print(f"{name:12} {runner:7} {cost.elapsed:9.1f} {cost.cpu:7.1f} {ratios} {cost.megabytes:10,.0f}")
    for stage in stages:
        shares = f"{stage.units} units by {stage.sharded_by}"
        print(f"  {stage.name}: {shares}, {stage.elapsed:.1f} s elapsed, {stage.task_seconds:.1f} s of tasks")
    computed = spark.elapsed + worker_start - sum(stage.saved_by_executors() for stage in stages)
    print(f"  computed for {EXECUTORS} executors: {computed:.1f} s, a speed-up of {serial.elapsed / computed:.1f}")
    sys.stdout.flush()
    return all(cost.report == serial.report != "" for cost in costs.values())


def write_estate(shape: str, scale: str, folder: Path, *, has_mistake: bool) -> None:
    """Write a shape of `bench_large`, or else a catalogue with `scale` topics."""
    if shape in SIZES:
        write_shape(shape, folder, float(scale), has_mistake=has_mistake)
    else:
        catalogues.write(shape, catalogues.Size(topics=int(scale), edit="mistake" if has_mistake else "none"), folder)


def main() -> int:
    """Print the figures, and return 1 if the reports of an estate differ."""
    from momlint.run.workers import ShardLimits
    from momlint.run.workers.spark import OnSpark

    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("estates", nargs="*", default=ESTATES, metavar="SHAPE=SCALE")
    parser.add_argument("--pool", action="store_true")
    parser.add_argument("--mistake", action="store_true")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="a folder for the estates, which later runs reuse")
    options = parser.parse_args()
    different = []
    with tempfile.TemporaryDirectory() as temporary, OnSpark(f"local[{CORES}]", ShardLimits()) as session:
        for shape in ("budgets", "fleet"):
            on_spark(write_shape(shape, Path(temporary, f"small-{shape}"), 0.03))
        started = time.monotonic()
        session.worker_environments(CORES)
        worker_start = time.monotonic() - started
        print("estate       runner  elapsed s   CPU s  × elapsed  × CPU  driver MB")
        for estate in options.estates:
            shape, _, scale = estate.partition("=")
            file = Path(options.keep or temporary, f"{shape}-{scale}{'-mistake' * options.mistake}", "topology.yaml")
            if not file.exists():
                write_estate(shape, scale, file.parent, has_mistake=options.mistake)
            if not compare(estate, file, worker_start, has_pool=options.pool):
                different.append(estate)
    if different:
        print(f"the reports differ: {', '.join(different)}")
    return 1 if different else 0


if __name__ == "__main__":
    sys.exit(main())
