"""Collect the longest paths of all budgets, and the witness of their lengths, here or on workers.

A *subscription* is a budget with one broker that may serve its subscribers. `search` takes any run of subscriptions,
and the results of consecutive runs add up to that of the whole.

A measure, latency or hops, is *tied* if equally cheap paths may differ in it. Only such a measure needs its longest
path, because the overlay's own path gives the length of any other. The *witness* lets a solver confirm the lengths:
each of its rows (a, b, c) claims that a ≥ b + c.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence, Set
from dataclasses import dataclass, field
from functools import cached_property
from graphlib import CycleError
from typing import TYPE_CHECKING, Literal, NamedTuple, Protocol

import numpy as np

from momlint.base.clock import limited
from momlint.base.phrasing import phrase
from momlint.model.routed.budgets import (
    MEASURES,
    Budget,
    BudgetModel,
    LengthChecker,
    LengthWitness,
    Measure,
    Server,
    WitnessedBudgets,
)
from momlint.prove.routed.budgets.longest import LongPath, PathSearch, RouteCase

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.routed.overlay import Overlay


def search(model: BudgetModel, overlay: Overlay, query: PathQuery) -> FoundPaths:
    """Search the subscriptions of a query in order, until its time is over."""
    found = FoundPaths()
    finished = 0

    def witness_bound(case: RouteCase, budget: Budget, start: int) -> None:
        witness = found.witness
        try:
            bound = case.branches.add_bound(budget.measure, witness.rows)
        except CycleError:
            witness.undecided = phrase("search-too-large")
            return
        if bound is None:
            return
        if start + bound > case.limit:
            witness.exceeded.add(budget)
        else:
            witness.rows.add((case.limit, start, bound))

    def search_all() -> Literal[True]:
        nonlocal finished
        paths = PathSearch(model, overlay, query.colours)
        proportional = [measure for measure in MEASURES if not model.may_tie(measure)]
        bypasses = {measure: paths.bypasses(measure, found.witness.rows) for measure in proportional}
        for budget, subscriber in query.subscriptions:
            # A bypass gives an upper bound and no path, so it serves only the witness. See `reductions`.
            needs_only_bound = query.solver is not None and budget.measure not in query.tied
            may_bypass = needs_only_bound and not model.leaves_shortest_paths(subscriber.broker)
            for case in paths.cases(budget, subscriber, bypasses.get(budget.measure) if may_bypass else None):
                start = model.start(budget.measure, case.source)
                if budget.measure in query.tied and (longest := _longest_path(case, budget, start)) is not None:
                    if budget.measure == "latency":
                        found.slowest = max(found.slowest, longest.length)
                    found.keep(budget, longest)
                if query.solver is not None and found.witness.undecided is None:
                    witness_bound(case, budget, start)
            finished += 1
        return True

    limited(query.seconds, search_all)
    for budget, _ in query.subscriptions[finished:]:
        found.unfinished[budget.topic] = phrase("time-limit", seconds=query.seconds)
    return found


@dataclass(slots=True)
class FoundPaths:
    """The path with the least room for each budget that ties can affect, and the highest latency of their paths.

    `unfinished` holds the reason for each topic that was not searched in full, by its index.
    """

    worst: dict[Budget, LongPath] = field(default_factory=dict)
    slowest: int = 0
    witness: LengthWitness = field(default_factory=LengthWitness)
    unfinished: dict[int, str] = field(default_factory=dict)

    def keep(self, budget: Budget, path: LongPath) -> None:
        """Keep a path if it leaves less room than the earlier ones, or the same room in an earlier colour."""
        known = self.worst.get(budget)
        if known is None or (path.limit - path.length, path.colour) < (known.limit - known.length, known.colour):
            self.worst[budget] = path

    def add(self, later: FoundPaths) -> None:
        """Include the result of the following subscriptions."""
        for budget, path in later.worst.items():
            self.keep(budget, path)
        self.slowest = max(self.slowest, later.slowest)
        self.witness.add(later.witness)
        self.unfinished = later.unfinished | self.unfinished


class PathQuery(NamedTuple):
    """A search in some `colours` that may take `seconds`.

    It finds the longest paths of the `tied` measures. With a `solver` to check it, it also builds the witness.
    """

    subscriptions: Sequence[tuple[Budget, Server]]
    colours: NDArray[np.int32]
    tied: Collection[Measure]
    solver: LengthChecker | None
    seconds: float


def _longest_path(case: RouteCase, budget: Budget, start: int) -> LongPath | None:
    """Return the longest path of a case, or None if no path arrives."""
    longest = case.branches.longest(budget.measure)
    if longest is None:
        return None
    length, colour, arcs = longest
    return LongPath(start + length, case.limit, colour, case.home, case.source, arcs)


class LongestPaths(WitnessedBudgets, Protocol):
    """The longest paths of the budgets of a `model`, if brokers may break ties in any way."""

    #: Whether the witness covers each route and scenario with a proof by cases.
    is_proved_by_cases: bool

    @property
    def found(self) -> FoundPaths:
        """Return the longest paths. They include one for each budget that only a tie exceeds."""
        ...


@dataclass
class OverlayPaths:
    """The searches of the budgets over the given `colours` of an overlay.

    Each search may take `seconds`. `solver` is the engine that may ask for the witness later. `on_workers` runs a
    search in parts, or returns None if it is too small.
    """

    model: BudgetModel
    overlay: Overlay
    colours: NDArray[np.int32]
    seconds: float
    solver: LengthChecker | None = None
    on_workers: Callable[[BudgetModel, Overlay, PathQuery], FoundPaths | None] | None = None
    is_proved_by_cases: bool = False

    @cached_property
    def _tied(self) -> list[Measure]:
        measures = {budget.measure for budget in self.model.budgets}
        return [measure for measure in MEASURES if measure in measures and self.model.may_tie(measure)]

    @cached_property
    def _tied_topics(self) -> set[int]:
        return {budget.topic for budget in self.model.budgets if budget.measure in self._tied}

    @cached_property
    def found(self) -> FoundPaths:
        """Return the longest paths. The same pass builds the witness of their topics, which needs the same branches."""
        budgets = {budget for budget in self.model.budgets if budget.topic in self._tied_topics}
        return self._search(budgets, self._tied, self.solver)

    def witness(self, solver: LengthChecker) -> LengthWitness:
        """Return the witness of all budgets."""
        covered = set() if self.solver is None else self._tied_topics
        rest = self._search({budget for budget in self.model.budgets if budget.topic not in covered}, (), solver)
        parts = [rest, self.found] if covered else [rest]
        witness = LengthWitness()
        for part in parts:
            witness.add(part.witness)
            witness.undecided = witness.undecided or next(iter(part.unfinished.values()), None)
        return witness

    def _search(self, budgets: Set[Budget], tied: Collection[Measure], solver: LengthChecker | None) -> FoundPaths:
        subscriptions: list[tuple[Budget, Server]] = []
        for served in self.model.by_destination.values():
            subscriptions += (subscription for subscription in served if subscription[0] in budgets)
        if not subscriptions:
            return FoundPaths()
        query = PathQuery(subscriptions, self.colours, tied, solver, self.seconds)
        found = None if self.on_workers is None else self.on_workers(self.model, self.overlay, query)
        return found or search(self.model, self.overlay, query)
