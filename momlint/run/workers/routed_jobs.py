"""Defines the jobs that divide the queries about one routed topology, and merges their results.

The jobs compute and check next hops, measure latency and hop budgets, and prove routes in combined failures. A query is
divided by destination, and also by colour if one destination exceeds a shard. Budgets are also divided by route and
topic, and the search for single points of failure by element.

Each work unit calls the function that a single process calls for all blocks together. The merged result is the union
of their results.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import pairwise
from typing import Any, ClassVar, TypeAlias, TypeVar

import numpy as np
from numpy.typing import NDArray

from momlint.base.clock import cpu_seconds, limited
from momlint.base.errors import ReplayError
from momlint.base.phrasing import Phrase, phrase
from momlint.model.routed.arcs import Elements, with_failures
from momlint.model.routed.blocks import DestinationBlock, LinkData
from momlint.model.routed.budgets import BudgetModel, BudgetQuery, Route
from momlint.model.routed.overlay import Overlay
from momlint.model.routed.queries import (
    Cases,
    Cut,
    DestinationQuery,
    DestinationReport,
    Kind,
    PartSolver,
    QueryProved,
    QueryUndecided,
    Refuted,
    RoutingQuery,
    Survey,
    Verdict,
    WrongWitness,
)
from momlint.model.routed.tables import NEVER
from momlint.model.topology.resolved import Topology
from momlint.model.topology.takeover import Takeovers
from momlint.prove.routed.budgets.lengths import LengthQuery, MeasuredRoutes, measure_routes
from momlint.prove.routed.budgets.paths import FoundPaths, PathQuery, search
from momlint.prove.routed.cases import CutQuery
from momlint.prove.routed.confirm import QUESTION_SECONDS, in_time
from momlint.prove.routed.destinations import check_destinations
from momlint.prove.routed.graph.engine import GraphEngine
from momlint.prove.routed.graph.latency import Delays, Timings, timings
from momlint.prove.routed.requests import decide_routing
from momlint.prove.routed.table_scans import SweepKind, SweepResult, sweep, undecided_sweep
from momlint.run.workers.work import BlockWork, UnitFault, Work
from momlint.solvers.routed import SmtEngine
from momlint.solvers.routed.budgets import refuted
from momlint.solvers.sessions import GaveUp, SolverLimits

R = TypeVar("R")

T = TypeVar("T")

Ids: TypeAlias = NDArray[np.int32]


@dataclass
class _InBlocks(Work[R]):
    """A job on a routing model. Unit i covers the items from ``bounds[i]`` up to ``bounds[i + 1]``."""

    overlay: Overlay
    bounds: list[int]

    @property
    def units(self) -> int:
        return len(self.bounds) - 1

    def _block(self, unit: int) -> slice:
        return slice(self.bounds[unit], self.bounds[unit + 1])

    def _reason(self, unit: int, fault: UnitFault) -> str:
        return phrase("part-failed", unit=unit + 1, units=self.units, why=fault.reason)


@dataclass
class _OnBudgets(_InBlocks[R]):
    """A job that reads the budgets of a `topology`. Each worker builds their model once."""

    topology: Topology
    _model: BudgetModel | None = field(default=None, init=False)

    @property
    def model(self) -> BudgetModel:
        if self._model is None:
            self._model = BudgetModel(self.topology, self.overlay)
        return self._model


@dataclass
class MeasureParts(_OnBudgets[MeasuredRoutes]):
    """Measures the routes of a `query`, and lets the solver check their witness."""

    query: LengthQuery
    sharded_by: ClassVar[str] = "budgeted route"

    def run(self, unit: int) -> MeasuredRoutes:
        measured = measure_routes(self.model, self.query._replace(routes=self.query.routes[self._block(unit)]))
        if self.query.solver is not None:
            measured.witness = self.query.solver.check_lengths(measured.witness)
        return measured

    def undecided(self, unit: int, fault: UnitFault) -> MeasuredRoutes:
        """Return the fault's reason for each route of the block."""
        routes = self.query.routes[self._block(unit)]
        return MeasuredRoutes(unfinished=dict.fromkeys(routes, self._reason(unit, fault)))


@dataclass
class PathParts(_OnBudgets[FoundPaths]):
    """Searches the longest paths of the subscriptions of a `query`, and lets the solver check their witness."""

    query: PathQuery
    sharded_by: ClassVar[str] = "budgeted topic and destination"

    def run(self, unit: int) -> FoundPaths:
        query = self.query._replace(subscriptions=self.query.subscriptions[self._block(unit)])
        found = search(self.model, self.overlay, query)
        if query.solver is not None:
            found.witness = query.solver.check_lengths(found.witness)
        return found

    def undecided(self, unit: int, fault: UnitFault) -> FoundPaths:
        """Return the fault's reason for each topic of the block."""
        topics = [budget.topic for budget, _ in self.query.subscriptions[self._block(unit)]]
        return FoundPaths(unfinished=dict.fromkeys(topics, self._reason(unit, fault)))


@dataclass(frozen=True, slots=True)
class RefutedBudgets:
    """The positions in `BudgetModel.budgets` of the budgets that the solver refutes, or the reason why it gave up."""

    positions: list[int]
    undecided: Phrase | str | None = None


@dataclass
class SolveBudgetParts(_OnBudgets[RefutedBudgets]):
    """Runs a solver's budget `queries`. Each block has the resource limit and the seconds of `limits`."""

    queries: Sequence[BudgetQuery]
    solver: str
    limits: SolverLimits
    sharded_by: ClassVar[str] = "budgeted topic and destination"

    def run(self, unit: int) -> RefutedBudgets:
        seconds = self.limits.seconds
        limits = replace(self.limits, deadline=None if seconds is None else cpu_seconds() + seconds)
        try:
            found = refuted(self.model, self.queries[self._block(unit)], self.solver, limits)
        except GaveUp as reason:
            return RefutedBudgets([], str(reason))
        return RefutedBudgets([position for position, budget in enumerate(self.model.budgets) if budget in found])

    def undecided(self, unit: int, fault: UnitFault) -> RefutedBudgets:
        return RefutedBudgets([], self._reason(unit, fault))


def links_only(overlay: Overlay) -> Overlay:
    """Return an overlay with only the links and required pairs. The search for cuts reads nothing else."""
    return with_failures(overlay.without_routes(), Elements(overlay.links, overlay.n), [()])


@dataclass(frozen=True, slots=True)
class ProveRouteParts(Work[dict[Route, Cases]]):
    """Proves the routes of the topics by cases. Unit i takes every `count`-th route from i."""

    query: CutQuery
    routes: Sequence[Route]
    count: int
    sharded_by: ClassVar[str] = "topic and combined failure"

    @property
    def units(self) -> int:
        return self.count

    def run(self, unit: int) -> dict[Route, Cases]:
        """Return the proofs up to the first route that fails. The caller explains that one."""
        proofs, size = {}, self.query.elements.largest(self.query.tolerate)
        for route in self.routes[unit :: self.count]:
            result = self.query.decide(route, size, is_quick=True)
            if isinstance(result, tuple):
                break
            if result is not None:
                proofs[route] = result
        return proofs

    def undecided(self, unit: int, fault: UnitFault) -> dict[Route, Cases]:
        """Return no proofs, so that the caller repeats the search."""
        return {}


@dataclass(frozen=True, slots=True)
class CheckDestinations(BlockWork[DestinationReport | None]):
    """Checks the paths to the destinations of a `query`. Unit i checks those in ``blocks[i]``."""

    query: DestinationQuery
    blocks: Sequence[Sequence[int]]
    sharded_by: ClassVar[str] = "destination"

    def run(self, unit: int) -> DestinationReport | None:
        """Check one block within the time limit of a query."""
        try:
            return limited(self.query.seconds, lambda: check_destinations(self.query, self.blocks[unit]))
        except ReplayError:
            return None  # The caller gets the same error, and reports it.

    def undecided(self, unit: int, fault: UnitFault) -> DestinationReport | None:
        """Leave all destinations to the caller."""
        return None


@dataclass(frozen=True, slots=True)
class PartAnswer:
    """The result of part of a query: the sorted failed deliveries, or the reason why it is undecided.

    `refusal` says why the solver refused a witness.
    """

    failing: NDArray[np.int64]
    undecided: Phrase | str | None = None
    refusal: Phrase | str | None = None


@dataclass(frozen=True, slots=True)
class PartCuts:
    """The single points of failure that one worker found. The last two fields are as in `PartAnswer`.

    The failure of ``element[i]`` disconnects ``pairs[i]`` required pairs. The first is ``source[i]`` to ``dest[i]``.
    """

    element: NDArray[np.int64]
    pairs: NDArray[np.int64]
    source: NDArray[np.int64]
    dest: NDArray[np.int64]
    undecided: Phrase | str | None = None
    refusal: Phrase | str | None = None


@dataclass(frozen=True, slots=True)
class Times:
    """The hop counts and latencies of a block of broker pairs, or the reason why they are undecided.

    `hops` and `latency` describe normal operation. The other arrays have an item for each `pair` that a `colour`
    changes. Latencies are multiples of `Timings.delays.unit`.
    """

    hops: NDArray[np.int32]
    latency: NDArray[Any]
    pair: NDArray[np.int64]
    colour: NDArray[np.int32]
    colour_source: NDArray[np.int32]
    colour_dest: NDArray[np.int32]
    colour_hops: NDArray[np.int32]
    colour_latency: NDArray[Any]
    undecided: Phrase | str | None = None


def _answer(
    given: str | PartSolver, timeout: float | None, ask: Callable[[GraphEngine | PartSolver], T | QueryUndecided]
) -> T | QueryUndecided:
    """Run a query on an engine, which may be given by name, within the time limit."""
    engine: GraphEngine | PartSolver
    if isinstance(given, str):
        engine = GraphEngine() if given == "graph" else SmtEngine.named(given, timeout)
    else:
        engine = given
    return in_time(engine.name, timeout or QUESTION_SECONDS, lambda: ask(engine))


def reasons_of(parts: Sequence[PartAnswer] | Sequence[PartCuts]) -> tuple[str, ...]:
    """Return the reason of each undecided part. Raise `WrongWitness` if the solver refused the witness of a part."""
    for part in parts:
        if part.refusal is not None:
            raise WrongWitness(part.refusal)
    return tuple(part.undecided for part in parts if part.undecided is not None)


# Queries


@dataclass(slots=True)
class DecideParts(Work[PartAnswer]):
    """Runs a routing query in parallel, split by broker pair and failure scenario.

    Unit i checks `pairs[i // len(colours)]` (indices) in `colours[i % len(colours)]`.
    """

    overlay: Overlay
    engine: str | PartSolver
    timeout: float | None
    kind: Kind
    bound: int | None
    sources: Ids
    dests: Ids
    pairs: list[NDArray[np.int64]]
    colours: list[Ids]
    sharded_by: ClassVar[str] = "destination and colour"

    @property
    def units(self) -> int:
        """Return the number of work units: one for each combination of a block of pairs and a block of colours."""
        return len(self.pairs) * len(self.colours)

    def question(self, unit: int) -> RoutingQuery:
        """Return one work unit's part of the query."""
        pairs, colours = divmod(unit, len(self.colours))
        chosen = self.pairs[pairs]
        return RoutingQuery(self.kind, self.sources[chosen], self.dests[chosen], self.colours[colours], self.bound)

    def run(self, unit: int) -> PartAnswer:
        overlay, none = self.overlay, np.zeros(0, np.int64)
        try:
            verdict = _answer(
                self.engine, self.timeout, lambda engine: decide_routing(engine, overlay, self.question(unit))
            )
        except WrongWitness as refusal:
            return PartAnswer(none, refusal=str(refusal))
        if isinstance(verdict, QueryUndecided):
            return PartAnswer(none, verdict.reason)
        return PartAnswer(verdict.failing if isinstance(verdict, Refuted) else none)

    def undecided(self, unit: int, fault: UnitFault) -> PartAnswer:
        return PartAnswer(np.zeros(0, np.int64), f"part {unit + 1} of {self.units}: {fault.reason}")


def blocks_of_pairs(dests: Ids, size: float) -> list[NDArray[np.int64]]:
    """Split pair indices into sorted blocks of about `size` destinations, keeping each destination in one block."""
    order = np.argsort(dests, kind="stable")
    distinct, first = np.unique(dests[order], return_index=True)
    blocks = max(1, min(len(distinct), round(len(distinct) / max(size, 1.0))))
    bounds = np.append(first, len(order))[np.linspace(0, len(distinct), blocks + 1).astype(np.int64)]
    return [np.sort(order[begin:end]) for begin, end in pairwise(bounds.tolist())]


def whole_verdict(answers: Sequence[PartAnswer]) -> Verdict:
    """Merge the decided parts into one verdict."""
    failing = np.sort(np.concatenate([answer.failing for answer in answers]))
    return Refuted(failing) if failing.size else QueryProved()


# Surveys of failures


@dataclass(slots=True)
class SurveyParts(Work[PartCuts]):
    """Finds single points of failure in parallel. Unit i checks the links, brokers and groups in ``asked[i]``."""

    overlay: Overlay
    engine: str | PartSolver
    timeout: float | None
    elements: Elements
    asked: list[list[int]]
    sharded_by: ClassVar[str] = "failure"

    @property
    def units(self) -> int:
        return len(self.asked)

    def run(self, unit: int) -> PartCuts:
        asked = self.asked[unit]
        try:
            result = _answer(
                self.engine, self.timeout, lambda engine: engine.survey(self.overlay, self.elements, asked)
            )
        except WrongWitness as refusal:
            return replace(_no_cuts(None), refusal=str(refusal))
        if isinstance(result, QueryUndecided):
            return _no_cuts(result.reason)
        rows = np.array([(cut.element, cut.pairs, cut.source, cut.dest) for cut in result], np.int64).reshape(-1, 4)
        return PartCuts(*np.ascontiguousarray(rows.T))

    def undecided(self, unit: int, fault: UnitFault) -> PartCuts:
        return _no_cuts(f"part {unit + 1} of {self.units}: {fault.reason}")


def _no_cuts(reason: str | None) -> PartCuts:
    none = np.zeros(0, np.int64)
    return PartCuts(none, none, none, none, reason)


def whole_survey(parts: Sequence[PartCuts]) -> Survey:
    """Merge the single points of failure that the workers found."""
    return tuple(
        Cut(*row)
        for part in parts
        for row in zip(
            part.element.tolist(), part.pairs.tolist(), part.source.tolist(), part.dest.tolist(), strict=True
        )
    )


# Routing table sweeps


@dataclass
class SweepParts(BlockWork[SweepResult]):
    """Scans routing tables by destination. Unit i scans ``blocks[i]``."""

    overlay: Overlay
    kind: SweepKind
    timeout: float | None
    blocks: list[DestinationBlock]
    sharded_by: ClassVar[str] = "destination"

    @cached_property
    def _links(self) -> LinkData:
        return LinkData(self.overlay)

    def run(self, unit: int) -> SweepResult:
        """Scan the routes to one block of destinations."""
        result = in_time(
            "graph",
            self.timeout or QUESTION_SECONDS,
            lambda: sweep(self.kind, self.overlay, self.blocks[unit], self._links),
        )
        return undecided_sweep(result.reason) if isinstance(result, QueryUndecided) else result

    def undecided(self, unit: int, fault: UnitFault) -> SweepResult:
        return undecided_sweep(phrase("part-failed", unit=unit + 1, units=self.units, why=fault.reason))


# Latencies


@dataclass(slots=True)
class TimeParts(Work[Times]):
    """Computes latencies in blocks. ``pairs[i]`` holds the ascending positions of unit i's pairs."""

    overlay: Overlay
    processing: Sequence[float]
    sources: Ids
    dests: Ids
    takeover: Takeovers
    unknown: NDArray[np.integer]
    pairs: list[NDArray[np.int64]]
    slowest_only: bool = False
    sharded_by: ClassVar[str] = "budgeted destination"

    @property
    def units(self) -> int:
        return len(self.pairs)

    def run(self, unit: int) -> Times:
        part = self.pairs[unit]
        result = timings(
            overlay=self.overlay,
            processing=self.processing,
            sources=self.sources[part],
            dests=self.dests[part],
            takeover=self.takeover,
            unknown=self.unknown,
        )
        result = result.slowest_only(self.overlay) if self.slowest_only else result
        return Times(
            result.hops,
            latency=result.latency,
            pair=result.pair,
            colour=result.colour,
            colour_source=result.colour_source,
            colour_dest=result.colour_dest,
            colour_hops=result.colour_hops,
            colour_latency=result.colour_latency,
        )

    def undecided(self, unit: int, fault: UnitFault) -> Times:
        """Return the fault's reason, and mark the pairs as undelivered so that latency checks skip them."""
        count = len(self.pairs[unit])
        none, none32 = np.zeros(0, np.int64), np.zeros(0, np.int32)
        hops = np.full(count, NEVER, np.int32)
        reason = f"part {unit + 1} of {self.units}: {fault.reason}"
        return Times(
            hops,
            latency=np.zeros(count, np.int64),
            pair=none,
            colour=none32,
            colour_source=none32,
            colour_dest=none32,
            colour_hops=none32,
            colour_latency=none,
            undecided=reason,
        )


def whole_timings(work: TimeParts, parts: Sequence[Times]) -> Timings:
    """Merge the parts into the latencies of all pairs."""
    by_position = np.argsort(np.concatenate(work.pairs))
    pair = np.concatenate([positions[part.pair] for positions, part in zip(work.pairs, parts, strict=True)])
    by_pair = np.argsort(pair, kind="stable")

    def of_pairs(name: str) -> NDArray[Any]:
        return np.concatenate([getattr(part, name) for part in parts])[by_position]

    def of_exceptions(name: str) -> NDArray[Any]:
        return np.concatenate([getattr(part, name) for part in parts])[by_pair]

    return Timings(
        work.overlay.colours,
        delays=Delays.of(work.overlay, work.processing),
        source=work.sources.astype(np.int32),
        dest=work.dests.astype(np.int32),
        hops=of_pairs("hops"),
        latency=of_pairs("latency"),
        pair=pair[by_pair],
        colour=of_exceptions("colour"),
        colour_source=of_exceptions("colour_source"),
        colour_dest=of_exceptions("colour_dest"),
        colour_hops=of_exceptions("colour_hops"),
        colour_latency=of_exceptions("colour_latency"),
    )
