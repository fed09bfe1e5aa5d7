"""Give the budget rules the results of a `RouteSearch`, and an overlay in which to replay their examples.

That overlay has the declared colours under their own numbers, followed by the failures that a finding may show. It has
next hops only along the paths of those findings.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import groupby
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.budgets.lengths import Aspect, colour_rank
from momlint.analysers.routed.budgets.longest import LongPath, Towards
from momlint.analysers.routed.budgets.paths import FoundPaths, LengthChecker, LengthWitness
from momlint.analysers.routed.budgets.search import RouteSearch, WorstRoute, limits_of
from momlint.analysers.routed.cases.failures import NO_FAILURE, Rank
from momlint.analysers.routed.diagnosis.latencies import LateTopic
from momlint.analysers.routed.overlay.build import failure_masks
from momlint.analysers.routed.overlay.form import NO_HOP, Overlay
from momlint.base.decimals import decimal_of
from momlint.base.errors import ReplayError
from momlint.findings import Affected
from momlint.findings.routes import RouteSet

if TYPE_CHECKING:
    from momlint.analysers.routed.budgets.model import Budget, Measure
    from momlint.analysers.routed.budgets.twins import TwinRoutes
    from momlint.model.topology.resolved import Topic


class BudgetScope:
    """The budgeted routes of a topology. It has the methods of `BudgetedLatencies` and of `LongestPaths`."""

    def __init__(self, search: RouteSearch) -> None:
        self.search = search
        self.model = search.model
        self.is_proved_by_cases = search.is_proved_by_cases
        self._latency_budgets = [budget for budget in self.model.budgets if budget.measure == "latency"]

    def over_limit(
        self, measure: Measure, limits: Sequence[int | None], *, with_failures: bool
    ) -> Iterator[tuple[int, WorstRoute, Affected]]:
        """Yield each topic whose own paths exceed its limit, with its worst route and all such routes."""
        aspects = _own_paths(measure, with_failures=with_failures)
        for topic, limit in enumerate(limits):
            if limit is not None and (count := self.search.count_over(limit, topic, *aspects)):
                routes = self._route_sets(self.search.groups_over(limit, topic, *aspects))
                affected = Affected((self.model.topology.topics[topic].name,), count, routes)
                yield topic, self.search.worst(topic, *aspects)[0], affected

    def _route_sets(self, groups: Sequence[TwinRoutes]) -> list[RouteSet]:
        """Describe some routes for a baseline. Like those from the overlay, they name no topic."""
        routes = []
        for group in groups:
            sources = sum(1 << source for source in group.sources)
            is_local = group.measured[0] == group.measured[1]
            for dest in group.dests:
                others = sources ^ 1 << dest if sources >> dest & 1 and not is_local else sources
                routes.append(RouteSet("", self._names[dest], others, self._names))
        return routes

    @cached_property
    def _names(self) -> tuple[str, ...]:
        return tuple(broker.id for broker in self.model.topology.brokers)

    def late_topics(self, budgets: Sequence[float | None], *, with_failures: bool) -> Iterator[LateTopic]:
        """Yield the topics whose highest latency exceeds their entry of `budgets`."""
        limits = [self.model.in_units(budget) for budget in budgets]
        for topic, route, affected in self.over_limit("latency", limits, with_failures=with_failures):
            budget, latency = decimal_of(budgets[topic] or 0.0), route.length * self.model.unit
            yield LateTopic(topic, budget, self.colour_of[route.scenario], route.home, latency, affected)

    def slowest_ms(self) -> float:
        """Return the highest latency of any message that arrives."""
        return float(max(0, *self._latencies.values()) * self.model.unit)

    @cached_property
    def _latencies(self) -> dict[int, int]:
        aspects = _own_paths("latency", with_failures=True)
        return {budget.topic: self.search.highest(budget.topic, *aspects) for budget in self._latency_budgets}

    @cached_property
    def found(self) -> FoundPaths:
        """Return the longest path of each exceeded budget that ties can affect."""
        found = FoundPaths()
        for budget in self._latency_budgets:
            found.slowest = max(found.slowest, self.search.highest(budget.topic, *limits_of(budget)))
        for budget, limit, route in self._longest:
            source, dest = route.ends
            choices = Towards(self.model, dest).choices(source, route.failed, has_failure=any(route.failed))
            arcs = choices.longest_path(budget.measure) or ()
            length = self.model.start(budget.measure, source) + sum(arc.length(budget.measure) for arc in arcs)
            if length != route.length:
                raise ReplayError(f"the longest path of topic index {budget.topic} does not replay")
            found.keep(budget, LongPath(length, limit, self.colour_of[route.scenario], route.home, source, arcs))
        return found

    def witness(self, solver: LengthChecker) -> LengthWitness:
        """Return the witness of all budgets."""
        return self.search.witness(solver)

    @cached_property
    def _exceeded(self) -> list[tuple[Budget, Aspect, int]]:
        """Return each limit that some equally short path exceeds."""
        exceeded = []
        for budget in self.model.budgets:
            for aspect, limit in limits_of(budget).items():
                if self.search.highest(budget.topic, aspect) > limit:
                    exceeded.append((budget, aspect, limit))
        return exceeded

    @cached_property
    def _longest(self) -> list[tuple[Budget, int, WorstRoute]]:
        """Return the longest route over each limit that ties can affect."""
        tied = set(filter(self.model.may_tie, {budget.measure for budget, _, _ in self._exceeded}))
        longest = []
        for budget, aspect, limit in self._exceeded:
            if budget.measure in tied:
                routes = self.search.worst(budget.topic, aspect)
                longest.append((budget, limit, _first_subscribed(self.model.topology.topics[budget.topic], routes)))
        return longest

    @cached_property
    def _examples(self) -> set[WorstRoute]:
        """Return the routes that a finding may show."""
        examples = {route for _, _, route in self._longest}
        for budget, _, _ in self._exceeded:
            for with_failures in (False, True):
                aspects = _own_paths(budget.measure, with_failures=with_failures)
                if self.search.highest(budget.topic, *aspects) > min(limits_of(budget).values()):
                    examples.add(self.search.worst(budget.topic, *aspects)[0])
        return examples

    @cached_property
    def _scenarios(self) -> dict[Rank, tuple[Sequence[int], Sequence[int]]]:
        """Return the failed links and brokers of each colour of `overlay`, in order."""
        scenarios: dict[Rank, tuple[Sequence[int], Sequence[int]]] = {NO_FAILURE: ((), ())}
        if self.model.topology.colours_declared:
            for index, colour in enumerate(self.model.topology.colours):
                scenarios[colour_rank(index)] = colour.failed_links, colour.failed_brokers
        for route in self._examples:
            scenarios[route.scenario] = list(route.failed.links), list(route.failed.brokers)
        return dict(sorted(scenarios.items()))

    @cached_property
    def colour_of(self) -> dict[Rank, int]:
        """Return the number of each scenario in `overlay`."""
        return {scenario: colour for colour, scenario in enumerate(self._scenarios)}

    @cached_property
    def overlay(self) -> Overlay:
        """Return the overlay of the examples. A new search from each destination gives their next hops."""
        overlay = self.model.overlay.without_routes()
        entries: dict[int, tuple[int, int]] = {}
        for dest, routes in groupby(sorted(self._examples, key=_destination), _destination):
            towards = Towards(self.model, dest)
            for route in routes:
                for broker, next_hop, row in self._entries(towards, route):
                    entries[overlay.keys.pack(self.colour_of[route.scenario], dest, broker)] = next_hop, row
        keys = sorted(entries)
        failed_link, failed_broker = failure_masks(list(self._scenarios.values()), overlay.links, overlay.n)
        return replace(
            overlay,
            failed_link=failed_link,
            failed_broker=failed_broker,
            delta_key=np.array(keys, np.int64),
            delta_next=np.array([entries[key][0] for key in keys], np.int32),
            delta_row=np.array([entries[key][1] for key in keys], np.int32),
        )

    def _entries(self, towards: Towards, route: WorstRoute) -> Iterator[tuple[int, int, int]]:
        """Yield each broker that a message may reach, with its own next hop and the index of its static route."""
        choices = towards.choices(route.ends[0], route.failed, has_failure=any(route.failed))
        for broker, arcs in choices.steps.items():
            next_hop = min((arc.head for arc in arcs), default=NO_HOP)
            yield broker, next_hop, towards.followed_row(broker, route.failed)


def _own_paths(measure: Measure, *, with_failures: bool) -> list[Aspect]:
    """Return the aspects of momlint's own paths in normal operation, and perhaps after failures."""
    return [Aspect(measure, has_failure, any_tie=False) for has_failure in {False, with_failures}]


def _destination(route: WorstRoute) -> int:
    return route.ends[1]


def _first_subscribed(topic: Topic, routes: Sequence[WorstRoute]) -> WorstRoute:
    """Return the first route by scenario, by destination, and then in the order of the topic's lists."""

    def order(route: WorstRoute) -> tuple[Rank, int, int, int]:
        publisher, subscriber = route.home
        return route.scenario, route.ends[1], topic.subscribers.index(subscriber), topic.publishers.index(publisher)

    return min(routes, key=order)
