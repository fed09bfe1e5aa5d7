"""Define the jobs that check latency and hop budgets, in blocks of routes, topics and destinations.

Each unit calls the function that a single process calls for all blocks together. A *colour* is a failure scenario.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar, TypeVar

from momlint.analysers.routed.budgets.lengths import Aspect, LengthQuery, MeasuredRoutes, RouteLengths, measure_routes
from momlint.analysers.routed.budgets.longest import LongPath
from momlint.analysers.routed.budgets.model import Arc, Budget, BudgetModel, BudgetQuery, Route
from momlint.analysers.routed.budgets.paths import FoundPaths, LengthWitness, PathQuery, search
from momlint.analysers.routed.overlay.form import Overlay
from momlint.analysers.routed.smt.budgets import refuted
from momlint.analysers.solving.limits import GaveUp, SolverLimits
from momlint.base.clock import cpu_seconds
from momlint.base.phrasing import Phrase, phrase
from momlint.model.topology.resolved import Topology
from momlint.run.workers.work import UnitFault, Work

R = TypeVar("R")


@dataclass
class _InBlocks(Work[R]):
    """A job on a routing model. Unit i covers the items from ``bounds[i]`` up to ``bounds[i + 1]``."""

    overlay: Overlay
    bounds: list[int]

    @property
    def units(self) -> int:
        """Return the number of blocks."""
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
        """Return the model of the budgets."""
        if self._model is None:
            self._model = BudgetModel(self.topology, self.overlay)
        return self._model


@dataclass(frozen=True, slots=True)
class PartLengths:
    """`MeasuredRoutes` with a checked witness. Lengths may exceed int64, so they travel as JSON."""

    lengths: Any
    unfinished: list[Route]
    reasons: list[Phrase | str]
    refusal: Phrase | str | None = None
    unchecked: Phrase | str | None = None

    def measured(self) -> MeasuredRoutes:
        """Return the original lengths."""
        lengths = {}
        for (source, dest), peaks, has_latency, is_complete in self.lengths:
            lengths[source, dest] = RouteLengths({}, set(has_latency), is_complete)
            for aspect, (length, (size, split, elements)) in peaks:
                lengths[source, dest].keep(Aspect(*aspect), length, (size, split, tuple(elements)))
        witness = LengthWitness(refusal=self.refusal, undecided=self.unchecked)
        return MeasuredRoutes(lengths, witness, dict(zip(self.unfinished, self.reasons, strict=True)))


@dataclass
class MeasureParts(_OnBudgets[PartLengths]):
    """Measures the routes of a `query`, and lets the solver check their witness."""

    query: LengthQuery
    result_type: ClassVar[type[Any]] = PartLengths
    sharded_by: ClassVar[str] = "budgeted route"

    def run(self, unit: int) -> PartLengths:
        """Measure one block of routes."""
        measured = measure_routes(self.model, self.query._replace(routes=self.query.routes[self._block(unit)]))
        witness, unfinished = measured.witness, measured.unfinished
        if self.query.solver is not None:
            self.query.solver.check_lengths(witness)
        rows = []
        for route, lengths in measured.lengths.items():
            rows.append((route, [*lengths.peaks.items()], [*lengths.has_latency], lengths.is_complete))
        return PartLengths(rows, [*unfinished], [*unfinished.values()], witness.refusal, witness.undecided)

    def undecided(self, unit: int, fault: UnitFault) -> PartLengths:
        """Return the fault's reason for each route of the block."""
        routes = list(self.query.routes[self._block(unit)])
        return PartLengths([], routes, [self._reason(unit, fault)] * len(routes))


@dataclass(frozen=True, slots=True)
class PartPaths:
    """`FoundPaths` with a checked witness. Lengths may exceed int64, so the fields that hold them travel as JSON."""

    worst: Any
    slowest: Any
    exceeded: Any
    unfinished: dict[int, Phrase | str]
    refusal: Phrase | str | None = None
    unchecked: Phrase | str | None = None

    def found(self) -> FoundPaths:
        """Return the original paths."""
        worst = {}
        for budget, (length, limit, colour, home, source, arcs) in self.worst:
            path = tuple(Arc(*arc) for arc in arcs)
            worst[Budget(*budget)] = LongPath(length, limit, colour, (home[0], home[1]), source, path)
        witness = LengthWitness({Budget(*budget) for budget in self.exceeded}, set(), self.refusal, self.unchecked)
        return FoundPaths(worst, self.slowest, witness, self.unfinished)


@dataclass
class PathParts(_OnBudgets[PartPaths]):
    """Searches the longest paths of the subscriptions of a `query`, and lets the solver check their witness."""

    query: PathQuery
    result_type: ClassVar[type[Any]] = PartPaths
    sharded_by: ClassVar[str] = "budgeted topic and destination"

    def run(self, unit: int) -> PartPaths:
        """Search one block of subscriptions."""
        query = self.query._replace(subscriptions=self.query.subscriptions[self._block(unit)])
        found = search(self.model, self.overlay, query)
        witness = found.witness
        if query.solver is not None:
            query.solver.check_lengths(witness)
        worst, exceeded = [*found.worst.items()], [*witness.exceeded]
        return PartPaths(worst, found.slowest, exceeded, found.unfinished, witness.refusal, witness.undecided)

    def undecided(self, unit: int, fault: UnitFault) -> PartPaths:
        """Return the fault's reason for each topic of the block."""
        topics = [budget.topic for budget, _ in self.query.subscriptions[self._block(unit)]]
        return PartPaths([], 0, [], dict.fromkeys(topics, self._reason(unit, fault)))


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
    result_type: ClassVar[type[Any]] = RefutedBudgets
    sharded_by: ClassVar[str] = "budgeted topic and destination"

    def run(self, unit: int) -> RefutedBudgets:
        """Run one block of queries."""
        seconds = self.limits.seconds
        limits = replace(self.limits, deadline=None if seconds is None else cpu_seconds() + seconds)
        try:
            found = refuted(self.model, self.queries[self._block(unit)], self.solver, limits)
        except GaveUp as reason:
            return RefutedBudgets([], str(reason))
        return RefutedBudgets([position for position, budget in enumerate(self.model.budgets) if budget in found])

    def undecided(self, unit: int, fault: UnitFault) -> RefutedBudgets:
        """Return the fault's reason."""
        return RefutedBudgets([], self._reason(unit, fault))
