"""Find the cases in which a route is longest, if its messages take the cheapest working paths.

A failure that spares momlint's own path keeps that path, and can only remove equally cheap ones. The search therefore
measures all ties, but branches only on the own path. It stops where further paths bound the rest: routers take no path
that costs more than a working one, and each unit of cost adds at most some latency and some hops.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import cached_property
from heapq import heappop, heappush
from typing import Final, NamedTuple, TypeAlias

from momlint.analysers.answers import Failure
from momlint.analysers.routed.budgets.model import Arc, BudgetModel, Measure, Route
from momlint.analysers.routed.budgets.trees import PathTree
from momlint.analysers.routed.cases.failures import FailureSearch, Rank
from momlint.analysers.routed.cases.paths import NOTHING, Avoided, PathFinder
from momlint.analysers.routed.cases.proofs import Case, Cases, Enclosure, FailedIndices, Labels, Path
from momlint.analysers.routed.cases.search import covering_case, first_working, larger_failures, moving
from momlint.base.errors import ReplayError
from momlint.base.phrasing import phrase
from momlint.base.steps import add_steps
from momlint.model.topology.takeover import targets_of

#: The most distances that stay in memory between routes.
_KEPT_DISTANCES: Final = 400_000

_Lengths: TypeAlias = dict[Measure, int]


class Measured(NamedTuple):
    """The lengths of momlint's `own` path after a failure, and those of the `longest` equally cheap paths."""

    rank: Rank
    has_failure: bool
    own: _Lengths
    longest: _Lengths


class LengthSearch:
    """The search of one model."""

    def __init__(self, model: BudgetModel, failures: FailureSearch) -> None:
        self._model = model
        self._failures = failures
        self._distances: dict[tuple[bool, tuple[tuple[int, int], ...]], dict[int, int]] = {}

    def scenarios(
        self, route: Route, cases: Cases, ceilings: Callable[[], Mapping[Measure, int]], *, is_forward: bool
    ) -> Iterator[Measured]:
        """Yield in order the failures that may make a route longer than the `ceilings`, and add its `cases`.

        The caller may raise the ceilings after each failure. `is_forward` affects only the speed.
        """
        takeover, failures = self._model.topology.takeover, self._failures
        sources = route[0], *targets_of(takeover, route[0], "publishers")
        dests = route[1], *targets_of(takeover, route[1], "subscribers")
        level: set[FailedIndices] = {()}
        while level:
            larger: set[FailedIndices] = set()
            for failure in sorted(level, key=failures.known_rank):
                failed, room = failures.failed(failure), failures.room(failure)
                source, dest = first_working(sources, failed), first_working(dests, failed)
                if source is None or dest is None:
                    cases[failure] = Case()
                    continue
                movers = moving(room, (sources, source), (dests, dest))
                search = _CheapestPaths(self._model, source, dest, self._remaining, is_forward=is_forward)
                own, labels = search.own_path(failed)
                if own is None:
                    case = Case(branches=sorted(movers), enclosure=self._enclosure(source, dest, failed))
                else:
                    start, (_, latency, hops) = self._model.processing[source], labels.reached[search.goal]
                    lengths: _Lengths = {"latency": start + sum(arc.delay for arc in own), "hops": len(own)}
                    longest: _Lengths = {"latency": start + latency, "hops": hops}
                    yield Measured(failures.known_rank(failure), any(failed), lengths, longest)
                    most = self._most_cost(source, ceilings())
                    find = search.finder(failed, most if most >= sum(arc.cost for arc in own) else -1)
                    case = covering_case(room, _path_of(source, own), (source, dest), movers, find)
                    case = case._replace(labels=labels)
                cases[failure] = case
                larger.update(larger_failures(failure, case))
            level = larger

    @cached_property
    def _paths(self) -> PathFinder:
        return PathFinder(self._model.overlay)

    def _enclosure(self, source: int, dest: int, failed: Failure) -> Enclosure:
        enclosure = self._paths.between(source, dest, failed)
        if not isinstance(enclosure, Enclosure):
            raise ReplayError(phrase("disconnection-not-replayed", source=str(source), dest=str(dest)))
        return enclosure

    def _most_cost(self, source: int, ceilings: Mapping[Measure, int]) -> float:
        """Return the highest cost at which no path can exceed the ceilings."""
        most = float("inf")
        for measure, ceiling in ceilings.items():
            room, (length, cost) = ceiling - self._model.start(measure, source), self._model.steepest[measure]
            if room < 0:
                return -1
            if length:
                most = min(most, room * cost // length)
        return most

    def _remaining(self, goal: int, is_forward: bool) -> dict[int, int]:
        """Return the cost between each transit broker and an end in normal operation. Alike leaves share it."""
        model = self._model
        hubs = [(goal, 0)]
        if model.is_stub[goal]:
            hubs = [(hub, arc.cost) for hub, arc in (model.transit_tails if is_forward else model.transit_heads)[goal]]
        key = is_forward, tuple(hubs)
        if key not in self._distances:
            if len(self._distances) * len(next(iter(self._distances.values()), ())) > _KEPT_DISTANCES:
                self._distances.clear()
            distances: dict[int, int] = {}
            if model.is_stub[goal]:
                for hub, cost in hubs:
                    for broker, distance in self._remaining(hub, is_forward).items():
                        distances[broker] = min(distance + cost, distances.get(broker, distance + cost))
            else:
                tree = PathTree(model, goal, is_outward=not is_forward)
                distances = {broker: distance for broker, (distance, _) in tree.normal.items()}
            self._distances[key] = distances
        return self._distances[key]


def _path_of(source: int, arcs: tuple[Arc, ...]) -> Path:
    return Path((source, *(arc.head for arc in arcs)), tuple(arc.link for arc in arcs))


class _CheapestPaths:
    """An A* search between two working brokers. The costs of normal operation guide it."""

    def __init__(
        self,
        model: BudgetModel,
        source: int,
        dest: int,
        remaining: Callable[[int, bool], dict[int, int]],
        *,
        is_forward: bool,
    ) -> None:
        self._model, self._source, self._dest, self._is_forward = model, source, dest, is_forward
        self._start, self.goal = (source, dest) if is_forward else (dest, source)
        self._remaining = remaining(self.goal, is_forward)

    def own_path(self, failed: Failure) -> tuple[tuple[Arc, ...] | None, Labels]:
        """Return the cheapest path that takes the first hop at each tie, if any path works, and the labels of all."""
        costs, entering = self._search(failed, NOTHING, float("inf"), wants_ties=True)
        reached = {self._start: (0, 0, 0)}
        before = 0 if self._is_forward else 1  # The position in an arc of the broker that the search has come from.
        for broker, cost in costs.items():
            if broker != self._start:
                latency = hops = 0
                for arc in entering[broker]:
                    _, earlier_latency, earlier_hops = reached[arc[before]]
                    latency, hops = max(latency, earlier_latency + arc.delay), max(hops, earlier_hops + 1)
                reached[broker] = cost, latency, hops
        labels = Labels(self._is_forward, self._remaining, reached)
        if self.goal not in costs:
            return None, labels
        first_arc: dict[int, Arc] = {}
        visited, waiting = {self.goal}, [self.goal]
        while waiting:
            for arc in entering[waiting.pop()]:
                first_arc[arc.tail] = min(arc, first_arc.get(arc.tail, arc))
                if arc[before] not in visited:
                    visited.add(arc[before])
                    waiting.append(arc[before])
        arcs, broker = [], self._source
        while broker != self._dest:
            arcs.append(first_arc[broker])
            broker = arcs[-1].head
        return tuple(arcs), labels

    def finder(self, failed: Failure, most: float) -> Callable[[Avoided], Path | None]:
        """Return a search for one path that avoids some links and brokers, and costs at most `most`."""

        def find(avoided: Avoided) -> Path | None:
            costs, entering = self._search(failed, avoided, most, wants_ties=False)
            if self.goal not in costs:
                return None
            arcs, broker = [], self.goal
            while broker != self._start:
                arcs.append(entering[broker][0])
                broker = arcs[-1].tail if self._is_forward else arcs[-1].head
            return _path_of(self._source, tuple(arcs[::-1] if self._is_forward else arcs))

        return find

    def _search(
        self, failed: Failure, avoided: Avoided, most: float, *, wants_ties: bool
    ) -> tuple[dict[int, int], dict[int, list[Arc]]]:
        """Return the cost up to each visited broker, in the order of the visits, and the last arcs of those paths."""
        model, goal, remaining = self._model, self.goal, self._remaining
        steps = model.transit_heads if self._is_forward else model.transit_tails
        is_leaf_goal = model.is_stub[goal]
        (failed_links, failed_brokers), (avoided_links, avoided_brokers) = failed, avoided
        # Among equal estimates, a search for ties must visit a broker after all brokers before it.
        order = 1 if wants_ties else -1
        costs: dict[int, int] = {}
        offers, entering = {self._start: 0}, {self._start: list[Arc]()}
        waiting = [(0, 0, self._start)]
        while waiting and waiting[0][0] <= most:
            broker = heappop(waiting)[2]
            if broker in costs:
                continue
            cost = costs[broker] = offers[broker]
            if broker == goal:
                break
            onward = steps[broker]
            if is_leaf_goal:
                last = model.hops[broker].get(goal, ()) if self._is_forward else model.hops[goal].get(broker, ())
                onward = onward + [(goal, arc) for arc in last]
            for neighbour, arc in onward:
                offer = cost + arc.cost
                known = offers.get(neighbour)
                if known is not None and known < offer:
                    continue
                if arc.link in failed_links or neighbour in failed_brokers:
                    continue
                if arc.link in avoided_links or neighbour in avoided_brokers:
                    continue
                if known == offer:
                    entering[neighbour].append(arc)
                elif (rest := 0 if neighbour == goal else remaining.get(neighbour)) is not None:
                    offers[neighbour], entering[neighbour] = offer, [arc]
                    heappush(waiting, (offer + rest, order * offer, neighbour))
        add_steps(len(costs))
        return costs, entering
