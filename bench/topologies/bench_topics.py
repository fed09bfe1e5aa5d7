"""Time the checks of estates with few brokers and many topics, colours or service levels.

    python -m bench.topologies.bench_topics [MEASURE...] [--shapes SHAPE...] [--topics 1000] [--runs 1]

| Measure | Compares |
|---|---|
| `growth` | Ten times `--topics` to `--topics`, for each shape |
| `largest` | Fifty times `--topics` to ten times, for each shape |
| `plain` | Ten times `--topics` to the plain search |
| `kafka` | Kafka to MQTT, with the same lists of ten times `--topics` |
| `colours` | 300 colours to the same outages as groups |
| `levels` | A service level for each of 100 sites to one for all |
| `base` | A mistake with `--base` to the sound file without, at `--topics` |
| `sending` | Prints what it costs to send ten times `--topics` to a worker, for `SENT_ITEM` |
| `spark` | A warm Spark with two cores to one process, at fifty times `--topics`. It needs an idle machine |

All but `largest` and `spark` run by default. `catalogues` describes the shapes, and `plain_catalogue` the search. Each
check is `momlint check --no-cache --jobs 1`, with its CPU seconds and peak memory. It has the default limits.
The benchmark fails if a verdict is wrong.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from dataclasses import replace
from pathlib import Path

from bench.topologies.bench_estates import CHECKOUT, Run, check
from bench.topologies.catalogues import SHAPES, Size, write
from bench.topologies.plain_catalogue import timed
from momlint.rules.bridged.context import SECONDS

#: The most CPU seconds of a check.
LIMIT = 900
LISTS = ("kafka-lists", "rabbit-lists", "mqtt-lists", "nats-lists")
KAFKA_VARIANTS = ("kafka-prefixes", "kafka-regexes", "kafka-members", "kafka-plain")
MEASURES = ("growth", "largest", "plain", "kafka", "colours", "levels", "base", "sending", "spark")


class Benchmark:
    """Writes and checks estates. Measures that need the same check share it."""

    def __init__(self, folder: Path, options: argparse.Namespace) -> None:
        self.folder = folder
        self.options = options
        self.is_right = True
        self._runs: dict[Path, Run] = {}

    def file(self, shape: str, size: Size) -> Path:
        """Write an estate in another process. The peak memory of this one would count for each later check."""
        folder = self.folder / f"{shape}-{size.brokers}-{size.topics}-{size.colours}"
        with ProcessPoolExecutor(1) as process:
            return process.submit(write, shape, size, folder).result()

    def median(self, file: Path, expected: str, *options: str) -> Run:
        """Check a file, and return the run with the median CPU time."""
        options = (*options, "--timeout", str(SECONDS))
        runs = sorted(check(self.options.checkout, file, LIMIT, *options) for _ in range(self.options.runs))
        run = runs[len(runs) // 2]
        print(f"  {file.parent.name:32} {run.seconds:7.1f} s {run.megabytes:6,.0f} MB  {run.status}", flush=True)
        self.is_right &= all(each.status == expected for each in runs)
        return run

    def sound(self, shape: str, size: Size) -> Run:
        """Return the cost of the proof of an estate."""
        file = self.file(shape, size)
        if file not in self._runs:
            self._runs[file] = self.median(file, "proved")
        return self._runs[file]

    def catalogue(self, factor: int) -> Size:
        """Return the size with a multiple of ``--topics``."""
        return Size(topics=factor * self.options.topics)

    def compare_sizes(self, smaller: Size, larger: Size) -> None:
        """Print the growth of each shape."""
        for shape in self.options.shapes or (*LISTS, *KAFKA_VARIANTS):
            before = self.sound(shape, smaller)
            _show(f"{shape}, {larger.topics:,} topics to {smaller.topics:,}", self.sound(shape, larger), before)

    def growth(self) -> None:
        """Compare ten times the topics."""
        self.compare_sizes(self.catalogue(1), self.catalogue(10))

    def largest(self) -> None:
        """Compare fifty times the topics with ten times."""
        self.compare_sizes(self.catalogue(10), self.catalogue(50))

    def plain(self) -> None:
        """Compare each list with the plain search."""
        size = self.catalogue(10)
        for shape in LISTS:
            if self.options.shapes and shape not in self.options.shapes:
                continue
            run = self.sound(shape, size)
            with ProcessPoolExecutor(1) as process:
                broken, seconds = process.submit(timed, self.file(shape, size)).result()
            self.is_right &= not broken
            print(f"{shape}, {size.topics:,} topics to the plain search ({seconds:.2f} s): {run.seconds / seconds:.1f}")

    def kafka(self) -> None:
        """Compare two products with the same lists."""
        size = self.catalogue(10)
        _show(f"Kafka to MQTT, {size.topics:,} topics", self.sound("kafka-lists", size), self.sound("mqtt-lists", size))

    def colours(self) -> None:
        """Compare colours with groups."""
        size = Size(brokers=100, topics=100, colours=300)
        _show("300 colours to groups", self.sound("standbys", size), self.sound("standby-groups", size))

    def levels(self) -> None:
        """Compare many service levels with one."""
        size = Size(brokers=301, topics=100)
        _show("100 service levels to one", self.sound("own-levels", size), self.sound("common-level", size))

    def base(self) -> None:
        """Commit a sound file, and check a mistake against that commit."""
        size = self.catalogue(1)
        for shape in self.options.shapes or ("mqtt-lists", "kafka-lists"):
            sound = self.sound(shape, size)
            folder = self.folder / f"{shape}-{size.topics}-mistake"
            write(shape, size, folder)
            git = ["git", "-C", str(folder), "-c", "user.name=bench", "-c", "user.email=bench@example.com"]
            for arguments in (["init", "-q"], ["add", "."], ["commit", "-q", "--allow-empty", "-m", "Add the estate"]):
                subprocess.run([*git, *arguments], check=True)
            file = write(shape, replace(size, edit="mistake"), folder)
            mistake = self.median(file, "failed", "--base", "HEAD")
            _show(f"{shape}, a mistake with --base to the sound file", mistake, sound)

    def sending(self) -> None:
        """Time the packing and the loading of a catalogue, as a stage does them."""
        file = self.file("kafka-lists", self.catalogue(10))
        with ProcessPoolExecutor(1) as process:
            seconds = process.submit(_seconds_to_send, file).result()
        print(f"sending: {seconds * 1e6:.0f} µs for each filter, publication and subscription")

    def spark(self) -> None:
        """Run the benchmark `divided` on the largest catalogues."""
        estates = [f"{shape}={self.catalogue(50).topics}" for shape in self.options.shapes or ["kafka-lists"]]
        command = [sys.executable, "-m", "bench.parallel.bench_divided", *estates]
        self.is_right &= subprocess.run(command, cwd=CHECKOUT, check=False).returncode == 0


def _seconds_to_send(file: Path) -> float:
    """Return the CPU seconds to pack and to load one item of a topology."""
    from momlint.base.access import Access
    from momlint.checking.reading import open_bytes
    from momlint.model.bridged.network import net_of
    from momlint.run.workers.pool import packed, unpacked
    from momlint.source.garbage_collector import collector_paused

    with collector_paused():
        (loaded,) = open_bytes(file.read_bytes(), str(file), Access.of(str(file))).topologies
        assert loaded.topology is not None
        net = net_of(loaded.topology)
        started = time.process_time()
        unpacked(packed(net))
        return (time.process_time() - started) / net.item_count


def _show(name: str, run: Run, other: Run) -> None:
    ratios = f"{run.seconds / other.seconds:.1f} in time, {run.megabytes / other.megabytes:.1f} in memory"
    print(f"{name}: {ratios}", flush=True)


def main() -> int:
    """Print each check and each ratio, and return 1 if a verdict is wrong."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("measures", nargs="*", metavar="MEASURE")
    parser.add_argument("--shapes", nargs="+", choices=SHAPES, metavar="SHAPE")
    parser.add_argument("--topics", type=int, default=1000, help="the topics of the smallest catalogue")
    parser.add_argument("--runs", type=int, default=1, help="the runs of each check, of which the median counts")
    parser.add_argument("--checkout", type=Path, default=CHECKOUT, help="the version of momlint to time")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="a folder for the estates")
    options = parser.parse_args()
    if unknown := [name for name in options.measures if name not in MEASURES]:
        parser.error(f"unknown measure {', '.join(unknown)}; choose from {', '.join(MEASURES)}")
    with tempfile.TemporaryDirectory() as temporary:
        benchmark = Benchmark(options.keep or Path(temporary), options)
        for name in options.measures or [name for name in MEASURES if name not in ("largest", "spark")]:
            getattr(benchmark, name)()
    return 0 if benchmark.is_right else 1


if __name__ == "__main__":
    sys.exit(main())
