"""Estimate the time needed to check files from their size and, for a few small files, their content."""

from __future__ import annotations

import os
import stat
from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, ClassVar

from momlint.analysers.interface import EngineChoice
from momlint.base.access import Access
from momlint.base.read_cache import once_per_run
from momlint.model.units import Unit, file_count, first_file
from momlint.run.workers.supervisor import ChildSupervisor, ShardLimits
from momlint.run.workers.work import UnitFault, Work

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topology

#: CPU seconds per file, mostly for the z3 cross-check (bench/parallel/bench_fleet.py).
FILE_SECONDS = 0.055
#: CPU seconds for each further file of a deployment (bench/deployments/bench_edges.py).
CONFIG_SECONDS = 0.2e-3
#: CPU seconds per byte, mostly for parsing.
BYTE_SECONDS = 1.0e-6
#: CPU seconds per byte with the SMT engine.
SMT_BYTE_SECONDS = 12.0e-6
#: CPU seconds per broker and colour (bench/engines/bench_colours.py).
BROKER_COLOUR_SECONDS = 6.0e-6
#: CPU seconds per broker and colour with the SMT engine (bench/engines/bench_engines.py).
SMT_BROKER_COLOUR_SECONDS = 50.0e-6
#: CPU seconds per byte of external recovery tables.
TABLE_BYTE_SECONDS = 0.5e-6
#: CPU seconds for a budgeted route's paths after one failure: fixed, and per broker (bench/parallel/bench_driver.py).
PATH_SECONDS, PATH_BROKER_SECONDS = 60e-6, 1.6e-6
#: CPU seconds of one path of a proof by cases, for each square root of the brokers (bench/topologies/bench_depth.py).
_CASE_PATH_SECONDS = 3e-6
#: A typical path has this many hops times the square root of the number of brokers, as in a grid.
_HOPS_PER_ROOT = 0.6
#: From this many simultaneous failures, each route needs a search in every colour.
_DEEPEST = 20
#: Inspect file contents only in runs of at most this many files, each of at most `SMALL_BYTES` bytes.
FEW_UNITS = 4
#: The time limit for inspecting one file, in seconds.
TIMEOUT = 10.0
SMALL_BYTES = 1 << 20


def expected_seconds(
    paths: Sequence[Unit], engine: EngineChoice = "auto", limits: ShardLimits | None = None, *, inspect: bool = True
) -> list[float]:
    """Estimate the CPU seconds needed to check each topology file or deployment. Unreadable files count as empty.

    With `inspect`, a few small files are parsed. That could hang or exhaust memory, so a child process does it, within
    `limits` and `TIMEOUT`.
    """
    by_smt = engine == "smt"
    sizes = [*map(size_of_unit, paths)]
    seconds = [
        FILE_SECONDS + (file_count(path) - 1) * CONFIG_SECONDS + size * (SMT_BYTE_SECONDS if by_smt else BYTE_SECONDS)
        for path, size in zip(paths, sizes, strict=True)
    ]
    topologies = [index for index, path in enumerate(paths) if isinstance(path, str)] if len(paths) <= FEW_UNITS else []
    small = [index for index in topologies if 0 < sizes[index] <= SMALL_BYTES]
    if small and inspect:
        limits = limits or ShardLimits()
        work = _EstimateFiles(tuple(first_file(paths[index]) for index in small), by_smt)
        with ChildSupervisor(ShardLimits(min(limits.seconds, TIMEOUT), limits.memory), os.getcwd()) as supervisor:
            for unit, extra in supervisor.run(work, range(len(small))):
                seconds[small[unit]] += extra
    return seconds


@dataclass(frozen=True, slots=True)
class _EstimateFiles(Work[float]):
    """Estimates the CPU seconds that small files need beyond the estimate from their size."""

    paths: tuple[str, ...]
    by_smt: bool
    result_type: ClassVar[type[Any]] = float

    @property
    def units(self) -> int:
        return len(self.paths)

    def run(self, unit: int) -> float:
        return _scenario_seconds(self.paths[unit], self.by_smt)

    def undecided(self, unit: int, fault: UnitFault) -> float:
        """Return no extra time. The check will hit the same fault and report it."""
        return 0.0


def size_of_unit(unit: Unit) -> int:
    """Return the size of a topology file or deployment in bytes."""
    return size_of(unit) if isinstance(unit, str) else sum(map(size_of, unit.files))


def reading_seconds(file: str) -> float:
    """Estimate the CPU seconds needed to read a broker's configuration file."""
    return CONFIG_SECONDS + size_of(file) * BYTE_SECONDS


@once_per_run
def size_of(path: str) -> int:
    """Return the size of a regular file in bytes, or 0 for any other path."""
    try:
        status = os.stat(path)
    except (OSError, ValueError):
        return 0  # the check reports the error
    return status.st_size if stat.S_ISREG(status.st_mode) else 0


def path_seconds(brokers: int, routes: int, depth: int, colours: int) -> float:
    """Estimate the CPU seconds to follow budgeted routes through up to `depth` failures on their paths.

    `brokers` counts those that carry transit. No route needs more searches than there are `colours`.
    """
    hops = max(_HOPS_PER_ROOT * brokers**0.5, 2)
    searches = min(hops ** min(max(depth, 0), _DEEPEST), colours)
    return float(routes * searches * (PATH_SECONDS + PATH_BROKER_SECONDS * brokers))


def case_seconds(brokers: int, routes: int, depth: int) -> float:
    """Estimate the CPU seconds to find a path for each of `depth` failures of some routes, and one more."""
    return float(routes * (depth + 1) * _CASE_PATH_SECONDS * brokers**0.5)


def _tolerance_seconds(topology: Topology) -> float:
    """Estimate the CPU seconds for the budgets under ``tolerate``."""
    from momlint.analysers.routed.recovery.implied import MAX_IMPLIED

    if topology.tolerate is None or topology.protocol == "relay":
        return 0.0
    depth = max((case.size for case in topology.tolerate.cases), default=0)
    budgeted = [topic for topic in topology.topics if topic.has_latency_budget or topic.max_hops is not None]
    routes = sum(len(topic.publishers) * len(topic.subscribers) for topic in budgeted)
    return path_seconds(sum(broker.transit for broker in topology.brokers), routes, depth, MAX_IMPLIED)


def _scenario_seconds(path: str, by_smt: bool) -> float:
    """Estimate the CPU seconds for the colours, tolerated failures and recovery tables of a file."""
    from momlint.model.topology import load_source
    from momlint.model.topology.files import read_file

    access = Access.of(path)
    try:
        source = read_file(path, access)
    except OSError:
        return 0.0
    seconds = 0.0
    for loaded in load_source(source, access=access):
        topology = loaded.topology
        if topology is None:
            continue
        rate = SMT_BROKER_COLOUR_SECONDS if by_smt else BROKER_COLOUR_SECONDS
        seconds += len(topology.brokers) * len(topology.colours) * rate + _tolerance_seconds(topology)
        if topology.recovery_file is not None:
            seconds += _size_of_tables(topology.recovery_file) * TABLE_BYTE_SECONDS
    return seconds


def _size_of_tables(path: str) -> int:
    if not os.path.isdir(path):
        return size_of(path)
    try:
        return sum(entry.stat().st_size for entry in os.scandir(path) if entry.is_file())
    except OSError:
        return 0
