"""Run the timing benchmarks and print their tables.

    python -m bench                     small sizes, which take minutes
    python -m bench --full              larger sizes
    python -m bench startup stores      only these benchmarks
    python -m bench --list              list the benchmarks with their modules

Each ``bench/SUBJECT/bench_NAME.py`` runs in its own process, so none benefits from another's imports. The exit code is
1 if any benchmark fails.
"""

from __future__ import annotations

import argparse
import ast
import os
import subprocess
import sys
import time
from pathlib import Path

FOLDER = Path(__file__).resolve().parent

#: The arguments for small runs, by benchmark. Unlisted benchmarks use their defaults.
SMALL: dict[str, list[list[str]]] = {
    "backbones": [],  # it needs topohub and another version of momlint
    "backlogs": [["two-way", "topics", "--brokers", "100", "--topics", "100", "--runs", "1"]],
    "colours": [["--brokers", "96", "--links", "192", "--runs", "1"]],
    "commands": [["fix", "neighbours", "--runs", "1"]],
    "delivery": [["--seeds", "5"]],
    "depth": [["depth", "--meshes", "takeover-2,hops-4"]],
    "diff": [["--edits", "5"]],
    "recovery": [["--seeds", "5", "--graphs", "1"]],
    "condense": [["--sizes", "16,32,64,96", "--graphs", "1"]],
    "divided": [],  # it needs Spark
    "driver": [],  # it needs Spark
    "edges": [["--edges", "100", "--exchanges", "20", "--files", "5000", "--runs", "1"]],
    "engines": [["--runs", "3", "--sizes", "50,192", "--colours"]],
    "estates": [["--sizes", "0.1"]],
    "features": [["*/plain", "*/specification", "--brokers", "200", "--runs", "1"]],
    "files": [["--brokers", "20", "--shops", "5", "--trees", "8", "--topics", "100", "--runs", "1"]],
    "fleet": [["memory"]],  # the others need Spark
    "irregular": [["budgets", "static", "bridged", "--brokers", "200"]],
    "clusters": [["--clusters", "4", "--topics", "5", "--brokers", "0", "--runs", "1"]],
    "leaf_clusters": [["--clusters", "4", "--runs", "1"]],
    "large": [],  # it needs scipy
    "path_lengths": [["--graphs", "2"]],
    "pictures": [["--clusters", "4", "--topics", "5", "--no-estate", "--runs", "1"]],
    "pubsub": [["--quick"]],
    "registry": [],  # it needs Spark
    "smt": [["--quick"], ["--growth", "--quick"]],
    "smv": [["render"]],
    "specs": [["latency", "--runs", "1"]],
    "startup": [["--runs", "10"]],
    "stores": [["--topics", "1000", "--runs", "1"]],
    "tables": [["teams", "base", "--shapes", "kafka-lists", "--topics", "1000"]],
    "topics": [["growth", "plain", "kafka", "--topics", "100"]],
    "vehicles": [["--vehicles", "30", "--runs", "1"]],
    "clients": [["--clients", "200", "--runs", "1"]],
}
#: The arguments for ``--full``.
FULL: dict[str, list[list[str]]] = {
    "divided": [["budgets=1", "fleet=1", "--pool"]],
    "driver": [["tables"], ["edges", "--edges", "2000"]],
    "engines": [["--colours"]],
    "fleet": [["work"], ["overlay"], ["estate"], ["executors"], ["memory", "--spark"]],
    "registry": [["time"], ["memory"]],
    "smt": [[], ["--growth"]],
    "smv": [["render"], ["topics"], ["engines"]],
}


def files() -> dict[str, Path]:
    """Return the file of each benchmark, by name."""
    return {path.stem.removeprefix("bench_"): path for path in sorted(FOLDER.glob("*/bench_*.py"))}


def module_of(name: str) -> str:
    """Return the module that runs a benchmark."""
    return f"bench.{files()[name].parent.name}.bench_{name}"


def about(name: str) -> str:
    """Return the first line of a benchmark's docstring."""
    text = ast.get_docstring(ast.parse(files()[name].read_text(encoding="utf-8"))) or ""
    return text.splitlines()[0]


def run(name: str, arguments: list[str]) -> int:
    """Run one benchmark and return its exit code."""
    command = ["-m", module_of(name), *arguments]
    print(f"\n## {name}: {about(name)}\n\n$ python {' '.join(command)}", flush=True)
    started = time.monotonic()
    paths = [str(FOLDER.parent), *filter(None, [os.environ.get("PYTHONPATH")])]
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(paths)}
    code = subprocess.run([sys.executable, *command], cwd=FOLDER.parent, env=environment, check=False).returncode
    print(f"({time.monotonic() - started:.0f} s{f', FAILED with exit code {code}' if code else ''})", flush=True)
    return code


def main() -> int:
    """Run the selected benchmarks, and return 1 if any fails."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help="run only these benchmarks")
    parser.add_argument("--full", action="store_true", help="use larger sizes")
    parser.add_argument("--list", action="store_true", help="list the benchmarks")
    options = parser.parse_args()
    there = [*files()]
    unknown = [name for name in options.names if name not in there]
    if unknown:
        parser.error(f"unknown benchmark {', '.join(unknown)}; choose from {', '.join(there)}")
    if options.list:
        for name in there:
            print(f"{name:14}{module_of(name):36}{about(name)}")
        return 0
    chosen = FULL if options.full else SMALL
    codes = [run(name, arguments) for name in options.names or there for arguments in chosen.get(name, [[]])]
    return int(any(codes))


if __name__ == "__main__":
    sys.exit(main())
