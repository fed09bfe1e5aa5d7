"""Time the report of one mistake in a topology with specifications, with `--base`.

    python -m bench.topologies.bench_specs [MISTAKE...] [--before OTHER_CHECKOUT] [--runs 3]

``bench/estates/rail`` has 25 brokers, three specifications and three kinds of tolerated failure. The benchmark commits
it, makes one mistake, and runs `momlint check --base HEAD --no-cache --jobs 1`. Each row has the median CPU seconds.
With --before, the two versions take turns, and the row also has their ratio.

The benchmark fails if a mistake leaves the estate proved.
"""

from __future__ import annotations

import argparse
import shutil
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

from bench.topologies.bench_estates import CHECKOUT, check

ESTATE = CHECKOUT / "bench/estates/rail"
#: The right and the wrong text of each mistake.
MISTAKES = {
    "latency": ("latency_ms: 7\n", "latency_ms: 70\n"),
    "link": ("  - between: [vendor-gw, fallback]\n    latency_ms: 6\n", ""),
    "transit": ("    site: capital\n    transit: false\n", "    site: capital\n"),
    "route": ("box-fern: [stn-filey, stn-fleet]", "control: [stn-filey, stn-fleet]"),
    "hops": ("max_hops: 4", "max_hops: 2"),
}
_LIMIT_SECONDS = 300


def commit_estate(folder: Path) -> Path:
    """Make a repository with the sound estate, and return its topology file."""
    shutil.copytree(ESTATE, folder, dirs_exist_ok=True)
    git = ["git", "-c", "user.name=bench", "-c", "user.email=bench@example.invalid"]
    for arguments in (["init"], ["add", "--all"], ["commit", "--message", "Add the estate"]):
        subprocess.run([*git, *arguments], cwd=folder, check=True, capture_output=True)
    return folder / "topology.yaml"


def time_mistake(name: str, path: Path, before: Path | None, runs: int) -> bool:
    """Print the row of one mistake, and return whether momlint reports it."""
    right, wrong = MISTAKES[name]
    path.write_text((ESTATE / path.name).read_text(encoding="utf-8").replace(right, wrong), encoding="utf-8")
    current = []
    former = []
    for _ in range(runs):
        current.append(check(CHECKOUT, path, _LIMIT_SECONDS, "--base", "HEAD"))
        if before is not None:
            former.append(check(before.resolve(), path, _LIMIT_SECONDS, "--base", "HEAD"))
    seconds = statistics.median(run.seconds for run in current)
    row = f"{name:8} {seconds:7.2f}  {current[0].status:11}"
    if former:
        former_seconds = statistics.median(run.seconds for run in former)
        row += f" before: {former_seconds:.2f}, ratio: {seconds / former_seconds:.2f}"
    print(row, flush=True)
    return all(run.status in ("failed", "not-proved") for run in current)


def main() -> int:
    """Print one row for each mistake, and return 1 if one is not reported."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("mistakes", nargs="*", metavar="MISTAKE", help=f"some of {', '.join(MISTAKES)}")
    parser.add_argument("--before", type=Path, metavar="CHECKOUT", help="another version to pair with")
    parser.add_argument("--runs", type=int, default=3, help="the number of runs of each version")
    options = parser.parse_args()
    if unknown := [name for name in options.mistakes if name not in MISTAKES]:
        parser.error(f"unknown mistake {', '.join(unknown)}; choose from {', '.join(MISTAKES)}")
    print("mistake    CPU s  verdict")
    with tempfile.TemporaryDirectory() as temporary:
        path = commit_estate(Path(temporary))
        reported = [time_mistake(name, path, options.before, options.runs) for name in options.mistakes or MISTAKES]
    return int(not all(reported))


if __name__ == "__main__":
    sys.exit(main())
