"""Time one bridged deployment, whose cost is its topic classes, with one worker and with two.

    python -m bench.bench_topic_shards [--families 120] [--runs 3]

Times are the median wall seconds of interleaved processes, so the machine needs two idle cores. Start-up is the time
of the same command with the same `--jobs` on one tiny family. It starts no topic workers, so their start-up counts as
work. The benchmark fails if the reports differ.

Without start-up, two workers should be 1.6 times as fast as one.
"""

from __future__ import annotations

import argparse
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

BROKERS = 8


def write_ring(folder: Path, families: int, levels: int = 5, *, loop: bool = False) -> Path:
    """Write a ring of Mosquitto brokers in which only the filters show that no message loops.

    Each bridge selects topics by any of `levels` levels, so prefixes do not separate them. With `loop`, one more
    family does loop.
    """
    folder.mkdir(parents=True)
    for broker in range(BROKERS):
        lines = ["listener 1883", "allow_duplicate_messages false"]
        lines += [f"connection ring{broker}", f"address b{(broker + 1) % BROKERS}:1883"]
        for family in range(families):
            for level in range(levels):
                words = "/".join(f"v{broker % 2}" if position == level else "+" for position in range(levels))
                lines.append(f"topic f{family}/{words}/zone{broker // 2} out 1")
        lines += ["topic alarm/# out 1"] * loop
        (folder / f"b{broker}.conf").write_text("\n".join(lines) + "\n")
    return folder


def check(folder: Path, jobs: int) -> tuple[float, bytes]:
    """Return the wall seconds and the report of one check."""
    command = [sys.executable, "-m", "momlint", "check", ".", "--format", "json", "--jobs", str(jobs)]
    begun = time.perf_counter()
    ran = subprocess.run(command, cwd=folder, capture_output=True, check=False)
    if ran.returncode:
        raise SystemExit(f"expected a clean result:\n{ran.stdout[:2000]!r}\n{ran.stderr.decode()}")
    return time.perf_counter() - begun, ran.stdout


def main() -> None:
    """Print the times and their ratio."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--families", type=int, default=120)
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        tiny, large = (
            write_ring(Path(scratch, "tiny"), 1, levels=1),
            write_ring(Path(scratch, "large"), options.families),
        )
        rounds = [(check(tiny, 1), check(tiny, 2), check(large, 1), check(large, 2)) for _ in range(options.runs)]
    if len({report for _, _, *runs in rounds for _, report in runs}) != 1:
        raise SystemExit("the reports differ")
    start_one, start_two, one_worker, two_workers = (
        statistics.median(seconds for seconds, _ in runs) for runs in zip(*rounds, strict=True)
    )
    print(
        f"{options.families} topic families on {BROKERS} brokers; start-up takes {start_one:.1f} and {start_two:.1f} s"
    )
    speed_up = (one_worker - start_one) / (two_workers - start_two)
    print(f"1 worker {one_worker:.1f} s, 2 workers {two_workers:.1f} s: {speed_up:.2f} times faster")


if __name__ == "__main__":
    main()
