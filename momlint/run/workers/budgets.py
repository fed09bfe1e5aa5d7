"""Define the jobs that check latency and hop budgets, in blocks of topics and destinations.

Each unit calls the function that a single process calls for all blocks together. A *colour* is a failure scenario.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar, TypeVar

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.budgets.failures import Failure, Route, route_failures
from momlint.analysers.routed.budgets.longest import LongPath
from momlint.analysers.routed.budgets.model import Arc, Budget, BudgetModel, BudgetQuery
from momlint.analysers.routed.budgets.paths import FoundPaths, LengthWitness, PathQuery, search
from momlint.analysers.routed.overlay.healing import healed_towards
from momlint.analysers.routed.questions.spread import HealedRoutes
from momlint.analysers.routed.smt.budgets import refuted
from momlint.analysers.solving.limits import GaveUp, SolverLimits
from momlint.base.clock import cpu_seconds
from momlint.base.phrasing import Phrase, phrase
from momlint.model.topology.resolved import Tolerate, Topology
from momlint.run.workers.parts import SharedOverlay
from momlint.run.workers.work import Common, UnitFault, Work

R = TypeVar("R")


@dataclass
class _InBlocks(Work[R]):
    """A job on a shared routing model. Unit i covers the items from ``bounds[i]`` up to ``bounds[i + 1]``."""

    shared: SharedOverlay
    bounds: list[int]

    @property
    def units(self) -> int:
        """Return the number of blocks."""
        return len(self.bounds) - 1

    @property
    def common(self) -> Common:
        """Return the shared routing model."""
        return self.shared.common

    def bind(self, common: Any) -> None:
        """Attach the routing model that all workers share to this job."""
        self.shared.bind(common)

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
            self._model = BudgetModel(self.topology, self.shared.given())
        return self._model


@dataclass(frozen=True, slots=True)
class RouteFailures:
    """The `routes` that a unit has finished. ``chosen[i]`` holds the positions in `failures` of those of route i."""

    routes: list[Route]
    failures: list[Failure]
    chosen: list[NDArray[np.int32]]

    def by_route(self) -> dict[Route, Collection[Failure]]:
        """Return the failures of each route."""
        return {
            route: [self.failures[position] for position in chosen.tolist()]
            for route, chosen in zip(self.routes, self.chosen, strict=True)
        }


@dataclass
class SelectParts(_OnBudgets[RouteFailures]):
    """Finds the tolerated failures that can change each of the `routes`."""

    tolerate: Tolerate
    routes: Sequence[Route]
    most: int
    result_type: ClassVar[type[Any]] = RouteFailures
    sharded_by: ClassVar[str] = "budgeted route"

    def run(self, unit: int) -> RouteFailures:
        """Search one block of routes."""
        found = route_failures(self.model, self.tolerate, self.routes[self._block(unit)], self.most)
        positions: dict[Failure, int] = {}
        chosen = []
        for failures in found.values():
            chosen.append(np.array([positions.setdefault(failure, len(positions)) for failure in failures], np.int32))
        return RouteFailures([*found], [*positions], chosen)

    def undecided(self, unit: int, fault: UnitFault) -> RouteFailures:
        """Return no routes. The search has a size limit, so the caller can afford to repeat them."""
        return RouteFailures([], [], [])


@dataclass(frozen=True, slots=True)
class HealedBlock:
    """The next hops that failures change towards a block of destinations, or the reason why they are missing."""

    key: NDArray[np.int64]
    hop: NDArray[np.int32]
    undecided: Phrase | str | None = None


@dataclass
class HealParts(_InBlocks[HealedBlock]):
    """Computes the next hops towards `dests` in each colour."""

    dests: NDArray[np.int64]
    result_type: ClassVar[type[Any]] = HealedBlock
    sharded_by: ClassVar[str] = "budgeted destination"

    def run(self, unit: int) -> HealedBlock:
        """Compute the next hops towards one block of destinations."""
        return HealedBlock(*healed_towards(self.shared.given(), self.dests[self._block(unit)]))

    def undecided(self, unit: int, fault: UnitFault) -> HealedBlock:
        """Return the fault's reason."""
        return HealedBlock(np.zeros(0, np.int64), np.zeros(0, np.int32), self._reason(unit, fault))

    def merged(self, parts: Sequence[HealedBlock]) -> HealedRoutes:
        """Return the next hops towards all destinations."""
        unfinished: dict[int, str] = {}
        for unit, part in enumerate(parts):
            if part.undecided is not None:
                unfinished |= dict.fromkeys(self.dests[self._block(unit)].tolist(), part.undecided)
        key = np.concatenate([part.key for part in parts])
        order = np.argsort(key, kind="stable")
        return HealedRoutes(key[order], np.concatenate([part.hop for part in parts])[order], unfinished)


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
        found = search(self.model, self.shared.given(), query)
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
