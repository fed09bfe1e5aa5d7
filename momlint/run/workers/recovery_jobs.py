"""Defines the jobs that plan and check large recovery tables in blocks, so that no process holds the complete tables.

`plan_into` lets each worker compute and write one block of destinations. A block covers all colours, so its routes need
no merging.

`check_tables` checks Parquet tables, and the driver reads none of their routes. `ListTables` finds the row groups, and
`CheckBlocks` checks one block of destinations and colours per work unit. The driver merges the reports into an
`Excerpt`, and a last task writes the findings from it. A divided check reads any other table itself, and sends its
arrays with `CheckRoutes`.
"""

from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import pairwise
from typing import TYPE_CHECKING, Any, ClassVar

import numpy as np

from momlint.base.errors import UsageError
from momlint.base.phrasing import phrase
from momlint.checking import Options
from momlint.model.recovery.defaults import condense
from momlint.model.routed.excerpt import BlockReport, Excerpt, RowGroup
from momlint.plan.recovery.tables import planned_links
from momlint.plan.recovery.write import write_recovery
from momlint.prove.routed.next_hops.build import Arcs, arcs_of, failure_masks
from momlint.prove.routed.next_hops.shortest_paths import healed_deltas, solve
from momlint.prove.routed.recovery.colours import FailedElements, PlannedColour, planned_colours
from momlint.run.workers.work import SHARD_SECONDS, BlockWork, FileWork, Runner, UnitFault, Work

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.routed.recovery_tables import RecoveryTable
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topology
    from momlint.plan.recovery.write import Form
    from momlint.prove.options import EngineChoice
    from momlint.rules.interface import Request


#: CPU seconds per destination, colour and broker, with a margin for writing. Single link failures measured 3.7e-9 with
#: 384 brokers and 1,153 colours, and 3.7e-10 with 10,000 brokers and 30,001 colours.
SECONDS = 4.0e-9
#: The most work units of a plan, unless the workers need more. Each has an overhead that grows with brokers².
_PARTS = 64

#: CPU seconds per route, with the graph engine and with the SMT engine (bench/parallel/bench_driver.py).
ROUTE_SECONDS, SMT_ROUTE_SECONDS = 6e-6, 60e-6
#: A block gets at least one route per this many broker pairs. Every block builds arrays of size brokers², and this
#: minimum keeps that overhead small.
_PAIRS_PER_ROUTE = 32


@dataclass(frozen=True, slots=True, eq=False)
class PlanInput:
    """The shared input of a plan: the links, the failures of each colour, and names."""

    arcs: Arcs
    links: int
    transit: NDArray[np.bool_]
    failures: tuple[FailedElements, ...]
    brokers: tuple[str, ...]
    colours: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Written:
    """The number of routes that a part wrote, or the reason why it failed."""

    rows: int
    undecided: str | None = None


class PlanParts(Work[Written]):
    """Plans in blocks. Unit i writes one file for the destinations from ``bounds[i]`` up to ``bounds[i + 1]``.

    A retried unit overwrites its own file.
    """

    result_type: ClassVar[type[Any]] = Written
    sharded_by: ClassVar[str] = "destination"

    def __init__(self, network: PlanInput, bounds: Sequence[int], folder: str, form: Form) -> None:
        self._network = network
        self._bounds = list(bounds)
        self._folder = folder
        self._form: Form = form

    @property
    def units(self) -> int:
        return len(self._bounds) - 1

    def run(self, unit: int) -> Written:
        """Plan one block of destinations in all colours."""
        network = self._network
        first, arcs, n = self._bounds[unit], network.arcs, len(network.brokers)
        dests = np.arange(first, self._bounds[unit + 1])
        solved = solve(
            n,
            arc_tail=arcs.tail,
            arc_head=arcs.head,
            arc_cost=arcs.cost,
            transit=network.transit,
            dests=dests,
        )
        key, hop = healed_deltas(solved, arcs.link, *failure_masks(network.failures, network.links, n), dests)
        table = condense(
            n, colours=len(network.colours), base=solved.next, delta_key=key, delta_next=hop, first_dest=first
        )
        path = os.path.join(self._folder, f"part-{unit:05d}.parquet")
        write_recovery(path, table, network.brokers, network.colours, self._form)
        return Written(table.rows)

    def undecided(self, unit: int, fault: UnitFault) -> Written:
        return Written(0, f"destinations `{self._bounds[unit]}` to `{self._bounds[unit + 1] - 1}`: {fault.reason}")


def plan_into(
    topology: Topology,
    folder: str,
    runner: Runner,
    form: Form = "auto",
    target: float = SHARD_SECONDS,
    *,
    named: bool = False,
) -> tuple[PlannedColour, ...]:
    """Plan recovery tables and write them as Parquet files into `folder`, which all workers must be able to reach.

    The files hold the routes of ``plan(topology).table()``, split by destination. Return the colours. With `named`,
    a new colour is named after its failure, such as ``1--2``, and not by a number.

    Raise `UsageError` if the colours cannot be planned, the folder is not empty, or a part fails.
    """
    colours = tuple(planned_colours(topology, named=named))
    n = len(topology.brokers)
    network = PlanInput(
        arcs=arcs_of(planned_links(topology)),
        links=len(topology.links),
        transit=np.array([broker.transit for broker in topology.brokers], np.bool_),
        failures=tuple(colour.failure for colour in colours),
        brokers=tuple(broker.id for broker in topology.brokers),
        colours=tuple(colour.name for colour in colours),
    )
    _make_folder(folder)
    seconds = len(colours) * n**2 * SECONDS
    parts = max(1, min(n, max(runner.workers_for(seconds), min(round(seconds / target), _PARTS))))
    bounds = np.linspace(0, n, parts + 1).astype(int).tolist()
    work = PlanParts(network, bounds, os.path.abspath(folder), "except" if form == "auto" else form)
    lost = [done.undecided for done in runner.run(work, [seconds / parts] * parts) if done.undecided is not None]
    if lost:
        raise UsageError(f"{folder}: the plan is not complete: {lost[0]}")
    return colours


def _make_folder(folder: str) -> None:
    try:
        os.makedirs(folder, exist_ok=True)
        taken = os.listdir(folder)
    except OSError as error:
        raise UsageError(f"{folder}: the tables cannot be written: {error.strerror or error}") from error
    if taken:
        raise UsageError(f"{folder}: this folder is not empty; choose another folder")


@dataclass(frozen=True, slots=True)
class TableLayout:
    """The row groups of the tables of topology number `index` in a file."""

    index: int
    brokers: int
    colours: int
    row_groups: tuple[RowGroup, ...]


def route_seconds(engine: EngineChoice) -> float:
    """Return the expected CPU seconds for each route of a table."""
    return SMT_ROUTE_SECONDS if engine == "smt" else ROUTE_SECONDS


@dataclass(frozen=True, slots=True)
class Layouts:
    """The layouts of the tables in one file."""

    tables: tuple[TableLayout, ...] = ()


def _routed_topologies(path: str, options: Options) -> dict[int, LoadedTopology]:
    """Open a file without its recovery tables, and return the routed topologies that name such tables, by index."""
    from momlint.checking.reading import open_bytes
    from momlint.rules.analysers import analysers_of
    from momlint.rules.routed.blocks import has_blocks

    access = options.access(path)
    opened = open_bytes(access.read(path), path, access, settings=options.workspace())
    if opened.deployment is not None or opened.joined:
        return {}
    routed = {}
    for loaded in opened.topologies:
        if loaded.topology is None or loaded.topology.recovery_file is None:
            continue
        if has_blocks(loaded.topology) and any(analyser.name == "routed" for analyser in analysers_of(loaded)):
            routed[loaded.index] = loaded
    return routed


@dataclass(frozen=True, slots=True)
class ListTables(FileWork[Layouts]):
    """Lists the row groups of the Parquet tables in each file. The later check of a file reports its errors."""

    paths: tuple[str, ...]
    options: Options
    result_type: ClassVar[type[Any]] = Layouts

    def run(self, unit: int) -> Layouts:
        from momlint.model.recovery.read import list_pieces

        try:
            topologies = _routed_topologies(self.paths[unit], self.options)
        except (OSError, UsageError):
            return Layouts()
        layouts = []
        for index, loaded in topologies.items():
            topology = loaded.topology
            if topology is None:
                continue
            row_groups = list_pieces(topology, loaded.access)
            if row_groups:
                layouts.append(TableLayout(index, len(topology.brokers), len(topology.colours), tuple(row_groups)))
        return Layouts(tuple(layouts))

    def undecided(self, unit: int, fault: UnitFault) -> Layouts:
        return Layouts()


@dataclass
class _InBlocks(BlockWork[BlockReport]):
    """Checks the tables of one topology. Unit i checks the destinations and colours in ``blocks[i]``."""

    blocks: list[tuple[range, range]]
    result_type: ClassVar[type[Any]] = BlockReport
    sharded_by: ClassVar[str] = "destination and colour"

    def undecided(self, unit: int, fault: UnitFault) -> BlockReport:
        """Return a report with only the fault's reason."""
        return BlockReport.empty(lost=(phrase("part-failed", unit=unit + 1, units=self.units, why=fault.reason),))

    def report(self, runner: Runner, seconds: float) -> BlockReport:
        """Check all blocks, which take about `seconds` together."""
        return BlockReport.joined([*runner.run(self, [seconds / self.units] * self.units)])


@dataclass
class CheckBlocks(_InBlocks):
    """Checks the Parquet tables of the topology file `path`. Each unit reads its own routes."""

    path: str
    options: Options
    layout: TableLayout

    @cached_property
    def _loaded(self) -> LoadedTopology:
        return _routed_topologies(self.path, self.options)[self.layout.index]

    def run(self, unit: int) -> BlockReport:
        from momlint.rules.routed.blocks import check_block

        topology = self._loaded.topology
        assert topology is not None
        return check_block(topology, self.layout.row_groups, *self.blocks[unit], self.options.request())


@dataclass
class CheckRoutes(_InBlocks):
    """Checks the `table` of a `topology` that has no routes of its own."""

    topology: Topology
    table: RecoveryTable
    request: Request

    def run(self, unit: int) -> BlockReport:
        from momlint.rules.routed.blocks import check_routes

        return check_routes(self.topology, self.table, *self.blocks[unit], self.request)


def check_tables(
    paths: Sequence[str], options: Options, runner: Runner, min_seconds: float
) -> dict[str, dict[tuple[str, int], Excerpt]]:
    """Check the tables that need at least `min_seconds` CPU seconds. Return their merged reports by file.

    Tables with invalid content get no excerpt, so that one task checks them as a whole.
    """
    checked: dict[str, dict[tuple[str, int], Excerpt]] = {}
    listed = [*runner.run(ListTables(tuple(paths), options), [SHARD_SECONDS] * len(paths))]
    for path, layouts in zip(paths, listed, strict=True):
        for layout in layouts.tables:
            seconds = route_seconds(options.engine) * sum(row_group.rows for row_group in layout.row_groups)
            if seconds < min_seconds:
                continue
            routes_per_block = max(SHARD_SECONDS / route_seconds(options.engine), layout.brokers**2 / _PAIRS_PER_ROUTE)
            work = CheckBlocks(blocks_of(layout, routes_per_block, runner.workers_for(seconds)), path, options, layout)
            report = work.report(runner, seconds)
            excerpts = checked.setdefault(path, {})
            if report.usable:
                excerpts[path, layout.index] = Excerpt(layout.row_groups, report)
    return checked


def blocks_in_memory(brokers: int, table: RecoveryTable, count: int, workers: int) -> list[tuple[range, range]]:
    """Split a table in memory into about `count` blocks. Each can end after any destination."""
    routes_to = np.bincount(table.to, minlength=brokers).tolist()
    row_groups = [RowGroup("", dest, 0, rows, dest, dest) for dest, rows in enumerate(routes_to)]
    # `blocks_of` ends a block between two row groups once it is half full.
    return blocks_of(TableLayout(0, brokers, table.colours, tuple(row_groups)), 2 * table.rows / count, workers)


def blocks_of(layout: TableLayout, routes: float, workers: int) -> list[tuple[range, range]]:
    """Split tables into blocks of (destinations, colours) with about `routes` routes.

    A block ends between row groups where possible, because every block that overlaps a row group reads it. The colours
    are split too if a worker would otherwise get fewer than two blocks.
    """
    # `rows` estimates each destination's routes. `inside` is true if a row group continues after that destination.
    rows, inside = np.zeros(layout.brokers), np.zeros(layout.brokers, np.bool_)
    for row_group in layout.row_groups:
        rows[row_group.lowest : row_group.highest + 1] += row_group.rows / (row_group.highest + 1 - row_group.lowest)
        inside[row_group.lowest : row_group.highest] = True
    bounds, block_routes = [0], 0.0
    for dest in range(layout.brokers - 1):
        block_routes += rows[dest]
        if block_routes >= (2 * routes if inside[dest] else routes / 2):
            bounds.append(dest + 1)
            block_routes = 0.0
    parts = min(layout.colours, -(-2 * workers // len(bounds)))
    colours = [layout.colours * part // parts for part in range(parts + 1)]
    return [
        (range(*dests), range(*colour_range))
        for dests in pairwise([*bounds, layout.brokers])
        for colour_range in pairwise(colours)
    ]
