"""Measure the routes of all budgets, if brokers compute shortest paths after each failure.

The search reads neither the next hops nor the colours of the overlay. `twins` groups the routes, `failures` selects
the failures of one route, `routing` finds its paths, and `lengths` measures them.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cached_property
from itertools import product
from typing import NamedTuple

from momlint.analysers.answers import Failure
from momlint.analysers.routed.budgets.lengths import (
    NO_ARRIVAL,
    Aspect,
    LengthQuery,
    MeasuredRoutes,
    RouteLengths,
    RouteMeter,
    SharedEnds,
    measure_routes,
)
from momlint.analysers.routed.budgets.model import Budget, BudgetModel, Route
from momlint.analysers.routed.budgets.paths import LengthChecker, LengthWitness
from momlint.analysers.routed.budgets.twins import TwinRoutes, Twins, classes_of
from momlint.analysers.routed.cases.failures import Rank
from momlint.analysers.routed.recovery import implied
from momlint.model.topology.resolved import Tolerate

#: Routes are dense if each broker has more than this many measurements, and twins save at most this factor.
_DENSE_ROUTES, _FEW_TWINS = 16, 4


class WorstRoute(NamedTuple):
    """A route in the first scenario that gives it a `length`. Failover moves it from `home` to `ends`."""

    length: int
    scenario: Rank
    failed: Failure
    home: Route
    ends: Route


class RouteSearch:
    """The lengths of the budgeted routes. The constructor measures them, and may take `seconds` for the failures.

    `solver` is the engine that may ask for the witness later. `on_workers` runs the measurement in parts, or returns
    None if it is too small. A topic is given by its index. With `is_exact`, the lengths within a limit are exact too.
    """

    def __init__(
        self,
        model: BudgetModel,
        seconds: float,
        solver: LengthChecker | None = None,
        on_workers: Callable[[BudgetModel, LengthQuery], MeasuredRoutes | None] | None = None,
        *,
        is_exact: bool = False,
    ) -> None:
        topology = model.topology
        self.model = model
        self.twins = Twins(model)
        self._on_workers = on_workers
        self._groups: dict[int, list[TwinRoutes]] = {}
        groups_of_ends: dict[tuple[Sequence[int], Sequence[int]], list[TwinRoutes]] = {}
        for budget in model.budgets:
            topic = topology.topics[budget.topic]
            ends = topic.publishers, topic.subscribers
            if ends not in groups_of_ends:
                groups_of_ends[ends] = list(self.twins.grouped(*ends))
            self._groups[budget.topic] = groups_of_ends[ends]

        # A budget for normal operation alone needs no failures, unless other rules need them too.
        needs_failures = topology.table_rows or model.hub_routed or implied.selects_failures(topology)
        tolerate = topology.tolerate if needs_failures else None
        self.selects_failures = tolerate is not None
        routes = _in_search_order(groups_of_ends.values())
        limits = {} if is_exact or tolerate is None or max(case.size for case in tolerate.cases) < 2 else self._limits()
        self._query = LengthQuery(routes, tolerate or Tolerate(), implied.MAX_IMPLIED, solver, seconds, limits)
        self._measured = self._measure(self._query)
        self._lengths = self._measured.lengths
        #: The topics that have a route with too many failures, and the reason for each topic with an unfinished one.
        self.incomplete: list[int] = []
        self.unfinished: dict[int, str] = {}
        self._record_undecided()
        #: Whether the witness covers each route and scenario with a proof by cases.
        self.is_proved_by_cases = bool(limits) and not topology.colours_declared
        self.is_proved_by_cases &= all(lengths.proved is not None for lengths in self._lengths.values())

    def _limits(self) -> dict[Route, set[tuple[Aspect, int]]]:
        """Return the limits of each measured route."""
        limits: dict[Route, set[tuple[Aspect, int]]] = defaultdict(set)
        for budget in self.model.budgets:
            of_budget = limits_of(budget).items()
            for group in self._groups[budget.topic]:
                limits[group.measured].update(of_budget)
        return dict(limits)

    def _measure(self, query: LengthQuery) -> MeasuredRoutes:
        measured = None if self._on_workers is None else self._on_workers(self.model, query)
        return measured or measure_routes(self.model, query)

    def _record_undecided(self) -> None:
        unfinished = self._measured.unfinished
        for topic, groups in self._groups.items():
            reasons = [unfinished[group.measured] for group in groups if group.measured in unfinished]
            if reasons:
                self.unfinished[topic] = reasons[0]
            elif not all(lengths.is_complete for _, lengths in self.lengths_of(topic)):
                self.incomplete.append(topic)
        if unfinished and self.selects_failures:
            # These routes may still exceed a budget in normal operation or in a declared colour.
            rest = self._query._replace(routes=list(unfinished), most=0, solver=None)
            self._lengths |= measure_routes(self.model, rest).lengths

    def lengths_of(self, topic: int) -> Iterator[tuple[TwinRoutes, RouteLengths]]:
        """Yield the measured routes of a topic."""
        for group in self._groups[topic]:
            if group.measured in self._lengths:
                yield group, self._lengths[group.measured]

    def highest(self, topic: int, *aspects: Aspect) -> int:
        """Return the highest length of a topic in some aspects, or `NO_ARRIVAL`."""
        return max((lengths.highest(aspects) for _, lengths in self.lengths_of(topic)), default=NO_ARRIVAL)

    def count_over(self, limit: int, topic: int, *aspects: Aspect) -> int:
        """Return the number of routes of a topic that exceed a limit in one of some aspects."""
        return sum(group.size for group in self.groups_over(limit, topic, *aspects))

    def groups_over(self, limit: int, topic: int, *aspects: Aspect) -> list[TwinRoutes]:
        """Return the routes that `count_over` counts."""
        return [group for group, lengths in self.lengths_of(topic) if lengths.highest(aspects) > limit]

    def worst(self, topic: int, *aspects: Aspect) -> list[WorstRoute]:
        """Return the routes that have the `highest` length, by scenario and then by brokers. Omit later twins."""
        highest, worst = self.highest(topic, *aspects), []
        for group, lengths in self.lengths_of(topic):
            if highest < 0 or lengths.highest(aspects) < highest:
                continue
            for route in self.twins.examples(group):
                # Twins have the same lengths, but in the failures of their own links.
                if route not in self._lengths:
                    self._lengths[route] = self._meter.lengths(route, with_tolerated=lengths.is_complete)
                peaks = [peak for aspect, peak in self._lengths[route].peaks.items() if aspect in aspects]
                scenario = min(scenario for length, scenario in peaks if length == highest)
                failed = self._meter.failed(scenario)
                ends = self.model.served(route, failed)
                assert ends is not None
                worst.append(WorstRoute(highest, scenario, failed, route, ends))
        return sorted(worst, key=lambda route: (route.scenario, route.home))

    @cached_property
    def _meter(self) -> RouteMeter:
        return RouteMeter(self.model, self._query)

    def witness(self, solver: LengthChecker) -> LengthWitness:
        """Return the witness of all budgets."""
        measured = self._measured
        if self._query.solver is None:
            measured = self._measure(self._query._replace(solver=solver))
        witness = LengthWitness(undecided=next(iter(measured.unfinished.values()), None))
        witness.add(measured.witness)
        for budget in self.model.budgets:
            limits = limits_of(budget).items()
            if any(self.highest(budget.topic, aspect) > limit for aspect, limit in limits):
                witness.exceeded.add(budget)
                continue
            for (aspect, limit), (_, lengths) in product(limits, self.lengths_of(budget.topic)):
                witness.rows.add((limit, 0, max(lengths.highest([aspect]), 0)))
                if lengths.proved is not None:
                    witness.rows.add((limit, 0, lengths.proved.get(aspect, limit + 1)))
        return witness


def has_dense_routes(model: BudgetModel) -> bool:
    """Return whether it is faster to compute all next hops in every tolerated failure than to follow each route."""
    topology = model.topology
    topics = [topology.topics[budget.topic] for budget in model.budgets]
    ends = {(topic.publishers, topic.subscribers) for topic in topics}
    routes = sum(len(publishers) * len(subscribers) for publishers, subscribers in ends)
    most = _DENSE_ROUTES * len(topology.brokers)
    if routes <= most:
        return False
    class_of = classes_of(model)
    measurements = 0
    for publishers, subscribers in ends:
        measurements += len({class_of[end] for end in publishers}) * len({class_of[end] for end in subscribers})
    return measurements > max(most, routes / _FEW_TWINS) and not implied.implied_failures(topology).beyond


def _in_search_order(topics: Iterable[Sequence[TwinRoutes]]) -> list[Route]:
    """Return the routes to measure. Small topics come first, so that a large one does not use up their time."""
    size_class: dict[Route, int] = {}
    for groups in sorted(topics, key=len):
        for group in groups:
            size_class.setdefault(group.measured, len(groups).bit_length())
    shared_ends = SharedEnds(size_class)
    return sorted(size_class, key=lambda route: (size_class[route], shared_ends.of(route), route))


def limits_of(budget: Budget) -> dict[Aspect, int]:
    """Return the limits of a budget on all equally short paths."""
    limits: dict[Aspect, int] = {}
    for has_failure, limit in ((False, budget.normal), (True, budget.failure)):
        if limit is not None:
            limits[Aspect(budget.measure, has_failure, any_tie=True)] = limit
    return limits
