"""Measure the CPU time of short runs as a multiple of ``python -c pass``.

    python -m bench.deployments.bench_startup [--runs 15] [--only hook]

Every command runs in a Git repository with a copy of tests/journeys/shop. Before each run of the hook, the script
edits or adds a different document, so no stored output applies. Each run follows a run of ``python -c pass``, and the
table shows the median of those ratios. Times include child processes. A first round writes the bytecode and the cache.
"""

from __future__ import annotations

import argparse
import os
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

CHECKOUT = Path(__file__).resolve().parents[2]

_SCRIPT = "import sys; from momlint.cli import main; sys.exit(main())"
_HOOK = ("check", "--force-exclude", "--changed", "--deletions")
_GIT = ("git", "-c", "user.name=bench", "-c", "user.email=bench@example.com", "-c", "commit.gpgsign=false")


class Case(NamedTuple):
    """The arguments of a command, and the highest ratio that meets its goal."""

    arguments: tuple[str, ...]
    goal: int
    has_cold_cache: bool = False
    adds_file: bool = False


CASES = {
    "--version": Case(("--version",), 8),
    "hook, warm cache": Case(_HOOK, 10),
    "hook, warm cache, --base HEAD": Case((*_HOOK, "--base", "HEAD"), 10),
    "hook, added file": Case(_HOOK, 10, adds_file=True),
    "hook, cold cache": Case(_HOOK, 10, has_cold_cache=True),
    "hook, cold cache, --base HEAD": Case((*_HOOK, "--base", "HEAD"), 10, has_cold_cache=True),
    "small topology, no cache": Case(("check", "--no-cache", "../first/topology.yaml"), 25),
    "shop, no cache": Case(("check", "--no-cache"), 30),
}


def cpu_seconds(arguments: list[str], repository: Path, cache: Path) -> float:
    """Return the user and system time of one Python command. Raise `CalledProcessError` if it fails."""
    environment = {**os.environ, "PYTHONPATH": str(CHECKOUT), "XDG_CACHE_HOME": str(cache)}
    for name in ("PYTHONDONTWRITEBYTECODE", "MOMLINT_NO_CACHE"):
        environment.pop(name, None)
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run([sys.executable, *arguments], env=environment, cwd=repository, stdout=subprocess.DEVNULL, check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def measure(case: Case, runs: int, folder: Path) -> list[tuple[float, float]]:
    """Return the CPU seconds of ``python -c pass`` and of the command, for each run."""
    shutil.copytree(CHECKOUT / "examples" / "first", folder / "first")
    repository = shutil.copytree(CHECKOUT / "tests" / "journeys" / "shop", folder / "shop")
    documents = [f"notes-{number}.md" for number in range(runs + 1)]
    if not case.adds_file:
        for document in documents:
            (repository / document).touch()
    for command in (["init", "-q"], ["add", "."], ["commit", "-qm", "Add the shop"]):
        subprocess.run([*_GIT, *command], cwd=repository, check=True)
    pairs = []
    for number, document in enumerate(documents):
        arguments = ["-c", _SCRIPT, *case.arguments]
        if "--changed" in arguments:
            (repository / document).write_text("# Notes\n", encoding="utf-8")
            subprocess.run([*_GIT, "add", document], cwd=repository, check=True)
            arguments.append(document)
        cache = folder / (f"cache-{number}" if case.has_cold_cache else "cache")
        pairs.append((cpu_seconds(["-c", "pass"], repository, cache), cpu_seconds(arguments, repository, cache)))
    return pairs[1:]


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--runs", type=int, default=15)
    parser.add_argument("--only", default="", help="measure the commands whose names contain this text")
    options = parser.parse_args()
    print(f"{'command':32}{'pass ms':>9}{'cpu ms':>9}{'times':>7}{'goal':>6}")
    for name, case in CASES.items():
        if options.only not in name:
            continue
        with tempfile.TemporaryDirectory() as folder:
            pairs = measure(case, options.runs, Path(folder))
        bare, own = (statistics.median(column) * 1000 for column in zip(*pairs, strict=True))
        ratio = statistics.median(command / baseline for baseline, command in pairs)
        print(f"{name:32}{bare:9.0f}{own:9.0f}{ratio:7.1f}{case.goal:6}", flush=True)


if __name__ == "__main__":
    main()
