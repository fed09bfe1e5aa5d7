"""Time whole commands on large fleets of bridged brokers and in a large repository.

    python -m bench.deployments.bench_edges [ROW ...] [--before EXECUTABLE] [--edges 1000] [--runs 3]

The rows are `speed`, `growth`, `colours`, `rabbitmq`, `commands`, `cache` and `discovery`. `--before` names the
momlint executable of an earlier version, which `speed` and `rabbitmq` compare with. Times are the median CPU seconds of
interleaved processes. The benchmark fails if a command gives the wrong verdict or leaves a query undecided.

`growth` checks clean, looping and dual-homed fleets, and one with subscriptions. At 10,000 edges, a check should take
at most 1 GB, and 3 times as long as `inspect`.

In `colours`, the next hub is each edge's standby, and each hub fails in one scenario. The requirements cover telemetry,
status, alarms, broadcasts and each edge's own commands. This row raises `--timeout`, and should take at most 1.5 GB.

`commands` times `trace`, `diff`, `fix`, `view` and `import`. `view` searches once for all edges that have one
connection to the same hub. Other brokers need a search each, and so do all if subscriptions are declared and a failure
is drawn.
"""

from __future__ import annotations

import argparse
import json
import os
import shlex
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from bench.deployments.edge_fleets import SHAPES, write_fleet, write_requirements
from bench.deployments.federations import CLUSTERS, definitions
from bench.deployments.unrelated_files import write_unrelated

MOMLINT = (sys.executable, "-m", "momlint")
READ_ALL = """
import os
for parent, _, names in os.walk("."):
    for name in names:
        with open(os.path.join(parent, name), "rb") as file:
            file.read()
"""


class Command(NamedTuple):
    """A command, its folder and its expected exit code. `faults` are the errors and warnings that `check` must find."""

    words: Sequence[str]
    folder: Path
    exit_code: int = 0
    faults: list[str] | None = None


class Cost(NamedTuple):
    """The CPU time and peak memory of a process."""

    seconds: float
    megabytes: float


def check(folder: Path, shape: str = "clean") -> Command:
    """Return the command that checks a folder with the default settings."""
    faults = ["MOM801"] if shape == "loop" else []
    return Command([*MOMLINT, "check", ".", "--format", "json"], folder, len(faults), faults)


def run(command: Command) -> Cost:
    """Run a command once. Exit if its result is not the expected one."""
    with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
        with subprocess.Popen(command.words, cwd=command.folder, stdout=output, stderr=errors) as process:
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
        title = f"{command.folder.name}: {' '.join(command.words)}"
        if process.returncode != command.exit_code:
            errors.seek(0)
            raise SystemExit(f"{title}: exit code {process.returncode}\n{errors.read().decode()}")
        if command.faults is not None:
            output.seek(0)
            report = json.load(output)
            faults = [finding["code"] for finding in report["findings"] if finding["severity"] != "note"]
            if faults != command.faults or report["summary"]["undecided"] or not report["summary"]["complete"]:
                raise SystemExit(f"{title}: found {faults[:5]}; {report['summary']}")
    return Cost(usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)


def measure(commands: Sequence[Command], runs: int) -> list[Cost]:
    """Return the median time and the peak memory of each command."""
    rounds = [[run(command) for command in commands] for _ in range(runs)]
    return [
        Cost(statistics.median(cost.seconds for cost in costs), max(cost.megabytes for cost in costs))
        for costs in zip(*rounds, strict=True)
    ]


def show(work: str, cost: Cost, *baselines: tuple[str, Cost]) -> None:
    """Print one line of the table, with the ratio to each named baseline."""
    ratios = "; ".join(f"{cost.seconds / other.seconds:.1f} times {name}" for name, other in baselines)
    print(f"{work:58}{cost.seconds:8.2f}{cost.megabytes:7.0f}  {ratios}".rstrip(), flush=True)


def compare_versions(work: str, folder: Path, options: argparse.Namespace) -> None:
    """Time `check` with this version and, without its time limit, with the earlier one."""
    commands = [check(folder)]
    if options.before:
        words = [os.path.abspath(options.before), "check", ".", "--format", "json", "--timeout", "3600"]
        commands.append(Command(words, folder))
    current, *earlier = measure(commands, options.runs)
    show(work, current)
    for cost in earlier:
        show("  the earlier version", cost, ("this version", current))


def speed(folder: Path, options: argparse.Namespace) -> None:
    """Time a clean fleet."""
    compare_versions(f"check, {options.edges:,} edges", write_fleet(folder, options.edges), options)


def growth(folder: Path, options: argparse.Namespace) -> None:
    """Time each shape at two sizes, and compare checking with reading."""
    few, many = options.edges, options.edges * 10
    for shape in options.shape or SHAPES:
        small, large = (write_fleet(folder / f"{shape}{edges}", edges, shape) for edges in (few, many))
        commands = [check(small, shape), check(large, shape), Command([*MOMLINT, "inspect", "."], large)]
        first, second, reading = measure(commands, options.runs)
        show(f"check, {few:,} edges, {shape}", first)
        show(f"inspect, {many:,} edges, {shape}", reading)
        show(f"check, {many:,} edges, {shape}", second, (f"{few:,} edges", first), ("inspect", reading))


def colours(folder: Path, options: argparse.Namespace) -> None:
    """Compare a fleet without standby hubs, with them, and with requirements and a colour for each hub."""
    edges = options.edges
    clean, standby = (write_fleet(folder / shape, edges, shape) for shape in ("clean", "standby"))
    file = write_requirements(folder / "fleet.mom.yaml", standby.name, edges)
    required = Command([*MOMLINT, "check", file.name, "--format", "json"], folder, 0, [])
    # The time limit counts elapsed time, which a busy machine inflates.
    patient = [
        command._replace(words=[*command.words, "--timeout", "600"])
        for command in (check(clean), check(standby), required)
    ]
    without, plain, proved = measure(patient, options.runs)
    show(f"check, {edges:,} edges without standby hubs", without)
    show("  with standby hubs", plain, ("without", without))
    show("  with standby hubs, requirements and colours", proved, ("the plain check", plain))


def rabbitmq(folder: Path, options: argparse.Namespace) -> None:
    """Time a chain and a mesh of federated clusters."""
    for shape in ("chain", "mesh"):
        (folder / shape).mkdir()
        for name, data in definitions(options.exchanges, mesh=shape == "mesh").items():
            (folder / shape / name).write_bytes(data)
        work = f"check, RabbitMQ, {options.exchanges} exchanges, {shape} of {CLUSTERS} clusters"
        compare_versions(work, folder / shape, options)


def commands(folder: Path, options: argparse.Namespace) -> None:
    """Compare the other commands with `check`."""
    clean, loop = (write_fleet(folder / shape, options.edges, shape) for shape in ("clean", "loop"))
    edited = write_fleet(folder / "edited", options.edges) / "edge1.conf"
    edited.write_text(edited.read_text().replace("topic all/# in 1\n", ""))
    others = {
        "trace, one topic": Command([*MOMLINT, "trace", ".", "--from", "edge0", "--topic", "alarm/fire"], clean),
        "trace, all topics": Command([*MOMLINT, "trace", ".", "--from", "core"], clean),
        "diff, one filter removed": Command([*MOMLINT, "diff", "clean", "edited"], folder, 1),
        "diff, one loop added": Command([*MOMLINT, "diff", "clean", "loop"], folder, 1),
        "fix --diff, one loop": Command([*MOMLINT, "fix", ".", "--diff"], loop, 1),
        "view": Command([*MOMLINT, "view", ".", "--timeout", "600"], clean),
        "import": Command([*MOMLINT, "import", "."], clean),
    }
    checking, *costs = measure([check(clean), *others.values()], options.runs)
    show(f"check, {options.edges:,} edges", checking)
    for name, cost in zip(others, costs, strict=True):
        show(f"  {name}", cost, ("check", checking))


def cache(folder: Path, options: argparse.Namespace) -> None:
    """Compare checks that use the cache with one that does not. Each round starts with an empty cache."""
    fleet = write_fleet(folder / "fleet", options.edges)
    cold = check(fleet)._replace(words=[*check(fleet).words, "--timeout", "600"])
    cached = ["env", "MOMLINT_NO_CACHE=0", f"XDG_CACHE_HOME={folder}", *cold.words]
    changed = [word for word in cached if word != "."]

    def after(edit: str, words: Sequence[str]) -> Command:
        return cold._replace(words=["sh", "-c", f'{edit} && exec "$@"', "sh", *words])

    rows = {
        "filling the cache": after(f"rm -rf {shlex.quote(str(folder / 'momlint'))}", cached),
        "nothing changed": after("true", cached),
        "--changed, an unrelated file": after("echo text >>README.md", [*changed, "--changed", "README.md"]),
        "--changed, one edge": after('echo "topic n$$/# out 1" >>edge1.conf', [*changed, "--changed", "edge1.conf"]),
    }
    uncached, *costs = measure([cold, *rows.values()], options.runs)
    show(f"check, {options.edges:,} edges, without the cache", uncached)
    for name, cost in zip(rows, costs, strict=True):
        show(f"  {name} ({cost.seconds / uncached.seconds:.1%})", cost)


def discovery(folder: Path, options: argparse.Namespace) -> None:
    """Compare checking a small deployment in a large repository with reading every file."""
    write_unrelated(folder, options.files)
    write_fleet(folder / "deploy" / "mqtt", 3)
    reading, checking = measure([Command([sys.executable, "-c", READ_ALL], folder), check(folder)], options.runs)
    show(f"a Python loop that reads {options.files:,} files", reading)
    show("check, 6 brokers among those files", checking, ("the loop", reading))


def main() -> None:
    """Run the selected rows and print their table."""
    rows = {row.__name__: row for row in (speed, growth, colours, rabbitmq, commands, cache, discovery)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("rows", nargs="*", metavar="ROW")
    parser.add_argument("--before", metavar="EXECUTABLE")
    parser.add_argument("--shape", action="append", choices=SHAPES, help="limit `growth` to this shape")
    parser.add_argument("--edges", type=int, default=1_000, help="`growth` also uses ten times as many")
    parser.add_argument("--exchanges", type=int, default=200)
    parser.add_argument("--files", type=int, default=50_000)
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    if not rows.keys() >= set(options.rows):
        parser.error(f"choose rows from {', '.join(rows)}")
    print(f"{f'median of {options.runs}':58}{'CPU s':>8}{'MB':>7}")
    for name in options.rows or rows:
        with tempfile.TemporaryDirectory() as folder:
            rows[name](Path(folder), options)


if __name__ == "__main__":
    main()
