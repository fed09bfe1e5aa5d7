"""Time the checks of estates whose leaves differ, sound and with one mistake.

    python -m bench.topologies.bench_irregular [CASE...] [--brokers 200,2000] [--before OTHER_CHECKOUT] [--baseline]

A case is a shape of `bench.topologies.irregular`, or one of these:

    variants   ``examples/topologies/estates/routers.yaml`` with one more line
    commands   `trace`, `why`, `plan` and `--certificate` on that file
    mesh       ``bench/estates/deduplicated-mesh.yaml``, with both engines and with the graph engine

Each row is one run, and a check has `--no-cache --jobs 1`. A unit is the median CPU time of three checks of
``routers.yaml``, with the version of --before if it is given. `planned` has at most 600 brokers, and only the largest
size of a shape runs with its mistake. --baseline adds a plain search for the budgets, which needs scipy.

The benchmark fails if a run reaches --limit, a sound estate is not proved, or a mistake is not reported.
"""

from __future__ import annotations

import argparse
import statistics
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from bench.topologies.bench_estates import CHECKOUT, Run, check, command, estate_text
from bench.topologies.irregular import BUDGETED, SHAPES, irregular_text

CASES = (*SHAPES, "variants", "commands", "mesh")
MOST_PLANNED_BROKERS = 600
#: The line that each variant adds after the topics of ``routers.yaml``.
VARIANTS = {
    "unchanged": "",
    "one colour": "colours: {red: [pop-1-01-a]}",
    "one static row": "routing: {static_rows: withdraw, tables: {edge-1-01-01: {pop-1-01-a: [core-1-a]}}}",
    "a topic for each edge": '  "orders/{n}": {publishers: [core-1-a], subscribers: ["edge-{n}"], max_hops: 4}',
    "uplinks: one": "routing: {uplinks: one}",
}


@dataclass
class Benchmark:
    """Runs the cases in a folder, and counts the wrong results."""

    folder: Path
    limit: int
    unit_seconds: float = 1.0
    wrong_results: int = 0

    def save(self, text: str) -> Path:
        """Write a topology file in a new folder."""
        path = Path(tempfile.mkdtemp(dir=self.folder)) / "topology.yaml"
        path.write_text(text, encoding="utf-8")
        return path

    def record(self, title: str, run: Run, expected: str, **compared: Run | None) -> Run:
        """Print a row, with the ratio to each compared run."""
        self.wrong_results += run.status != expected
        ratios = [f"to {name}: {run.seconds / other.seconds:.2f}" for name, other in compared.items() if other]
        units = run.seconds / self.unit_seconds
        print(f"{title:28} {run.seconds:7.2f} {units:6.2f} {run.megabytes:6.0f}  {run.status:10}", *ratios, flush=True)
        return run

    def plan(self, path: Path) -> Run:
        """Give a topology recovery tables in a CSV file."""
        return command(CHECKOUT, path, self.limit, "plan", "--in-place", "--output", "routes.csv")

    def check_shape(self, shape: str, brokers: int, *, has_mistake: bool) -> Run:
        """Check one estate. The time excludes planning."""
        path = self.save(irregular_text(shape, brokers, has_mistake=has_mistake))
        if shape == "planned":
            self.record(f"plan {brokers}", self.plan(path), "exit 0")
        return check(CHECKOUT, path, self.limit)

    def time_shape(self, shape: str, sizes: list[int]) -> None:
        """Time a shape at each size, and its mistake at the last."""
        if shape == "planned":
            sizes = sorted({min(brokers, MOST_PLANNED_BROKERS) for brokers in sizes})
        sound = None
        for brokers in sizes:
            run = self.check_shape(shape, brokers, has_mistake=False)
            sound = self.record(f"{shape} {brokers}", run, "proved", smaller=sound)
        wrong = self.check_shape(shape, sizes[-1], has_mistake=True)
        self.record(f"{shape} {sizes[-1]}, mistake", wrong, "failed", sound=sound)

    def time_baseline(self, shape: str, brokers: int) -> None:
        """Time the plain search, with its parsing but without its imports."""
        from bench.topologies.plain_search import worst_latency

        text, started = irregular_text(shape, brokers), time.process_time()
        latency = worst_latency(text)
        seconds, title = time.process_time() - started, f"{shape} {brokers}, scipy"
        print(f"{title:28} {seconds:7.2f} {seconds / self.unit_seconds:6.2f} {'':6}  at most {latency:.1f} ms")

    def time_variants(self) -> None:
        """Time each variant of ``routers.yaml``."""
        for title, line in VARIANTS.items():
            path = self.save(estate_text("routers", 1).replace("failures:", f"{line}\nfailures:"))
            self.record(title, check(CHECKOUT, path, self.limit), "proved")

    def time_commands(self) -> None:
        """Time the other commands on ``routers.yaml``, and verify what they write."""
        path = self.save(estate_text("routers", 1))
        checked = self.record("check", check(CHECKOUT, path, self.limit), "proved")
        for name in ("trace", "why"):
            run = command(CHECKOUT, path, self.limit, name, "--from", "core-1-a", "--to", "edge-4-15-33")
            self.record(name, run, "exit 0", check=checked)
        self.record("--certificate", check(CHECKOUT, path, self.limit, "--certificate", "proof.cert"), "proved")
        verified = command(CHECKOUT, path.with_name("proof.cert"), self.limit, "verify")
        self.record("verify", verified, "exit 0")
        self.record("plan", self.plan(path), "exit 0")
        self.record("check of the plan", check(CHECKOUT, path, self.limit), "proved")

    def time_mesh(self) -> None:
        """Time the deduplicated mesh without and with z3. Its one plain link brings a duplicate."""
        path = self.save((CHECKOUT / "bench/estates/deduplicated-mesh.yaml").read_text(encoding="utf-8"))
        graph = self.record("mesh, graph engine", check(CHECKOUT, path, self.limit, "--engine", "graph"), "failed")
        self.record("mesh", check(CHECKOUT, path, self.limit), "failed", graph=graph)


def main() -> int:
    """Print one row for each run, and return 1 if a result is wrong."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"some of {', '.join(CASES)}")
    parser.add_argument("--brokers", default="200,2000", help="the sizes of each shape")
    parser.add_argument("--limit", type=int, default=300, help="the most CPU seconds of a run")
    parser.add_argument("--before", type=Path, default=CHECKOUT, metavar="CHECKOUT", help="the version of the unit")
    parser.add_argument("--baseline", action="store_true", help="also search the budgets with scipy")
    options = parser.parse_args()
    if unknown := [case for case in options.cases if case not in CASES]:
        parser.error(f"unknown case {', '.join(unknown)}; choose from {', '.join(CASES)}")
    cases, sizes = options.cases or CASES, sorted(map(int, options.brokers.split(",")))
    with tempfile.TemporaryDirectory() as temporary:
        benchmark = Benchmark(Path(temporary), options.limit)
        routers = benchmark.save(estate_text("routers", 1))
        units = [check(options.before.resolve(), routers, options.limit).seconds for _ in range(3)]
        benchmark.unit_seconds = statistics.median(units)
        print(f"A unit is {benchmark.unit_seconds:.2f} s.\n{'case':28}   CPU s  units     MB  result")
        others = {"variants": benchmark.time_variants, "commands": benchmark.time_commands, "mesh": benchmark.time_mesh}
        for case in cases:
            if case in others:
                others[case]()
            else:
                benchmark.time_shape(case, sizes)
        # These run last, because the peak memory of a child process includes that of its parent.
        for case in cases:
            if options.baseline and case in BUDGETED:
                benchmark.time_baseline(case, sizes[-1])
    return int(benchmark.wrong_results > 0)


if __name__ == "__main__":
    sys.exit(main())
