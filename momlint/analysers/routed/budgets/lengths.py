"""Measure single routes in each scenario that can change their paths, here or on workers.

A *scenario* is a declared colour or a tolerated failure. The *own* path of a message breaks ties as the overlay does.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from graphlib import CycleError
from itertools import accumulate
from typing import Final, Literal, NamedTuple

from momlint.analysers.answers import NOTHING_FAILED, Failure
from momlint.analysers.routed.budgets.length_cases import LengthSearch
from momlint.analysers.routed.budgets.longest import Choices
from momlint.analysers.routed.budgets.model import BudgetModel, Measure, Route
from momlint.analysers.routed.budgets.paths import LengthChecker, LengthClaim, LengthWitness
from momlint.analysers.routed.budgets.routing import Router
from momlint.analysers.routed.cases.failures import NO_FAILURE, FailureSearch, Rank
from momlint.analysers.routed.cases.proofs import Cases
from momlint.analysers.routed.overlay.elements import Elements
from momlint.base.clock import limited
from momlint.base.phrasing import phrase
from momlint.model.topology.resolved import Tolerate


class Aspect(NamedTuple):
    """A measure in the scenarios with or without a failure, on the own path or with ties broken in any way."""

    measure: Measure
    has_failure: bool
    any_tie: bool


def colour_rank(colour: int) -> Rank:
    """Return the rank of a declared colour. It comes before all tolerated failures."""
    return -1, colour, ()


#: The length of a route on which no message arrives. It is less than every real length.
NO_ARRIVAL: Final = -1


@dataclass(slots=True)
class RouteLengths:
    """The highest length of a route in each aspect, with its first scenario. A lost message has no length."""

    peaks: dict[Aspect, tuple[int, Rank]] = field(default_factory=dict)
    #: Whether the tolerated failures were measured.
    is_complete: bool = True
    #: The limits that a proof by cases shows. A length is then exact only above the route's lowest limit.
    proved: dict[Aspect, int] | None = None

    def highest(self, aspects: Sequence[Aspect]) -> int:
        """Return the highest length in some aspects, or `NO_ARRIVAL`."""
        return max([self.peaks[aspect][0] for aspect in aspects if aspect in self.peaks], default=NO_ARRIVAL)

    def keep(self, aspect: Aspect, length: int, scenario: Rank) -> None:
        """Keep a length if it exceeds those of the earlier scenarios."""
        if aspect not in self.peaks or length > self.peaks[aspect][0]:
            self.peaks[aspect] = length, scenario


class LengthQuery(NamedTuple):
    """Some `routes` to measure within `seconds`. A `solver` needs the witness.

    A route that may meet a static row gets at most `most` failures. With 0, no route gets any. If several elements may
    fail, any other route needs exact lengths only above its `limits`, unless it has the highest latency of all.
    """

    routes: Sequence[Route]
    tolerate: Tolerate
    most: int
    solver: LengthChecker | None
    seconds: float
    limits: Mapping[Route, Collection[tuple[Aspect, int]]]


@dataclass(slots=True)
class MeasuredRoutes:
    """The `lengths` of the finished routes and their witness, and the reason for each `unfinished` route."""

    lengths: dict[Route, RouteLengths] = field(default_factory=dict)
    witness: LengthWitness = field(default_factory=LengthWitness)
    unfinished: dict[Route, str] = field(default_factory=dict)

    def add(self, other: MeasuredRoutes) -> None:
        """Include the result of other routes."""
        self.lengths |= other.lengths
        self.witness.add(other.witness)
        self.unfinished |= other.unfinished


def measure_routes(model: BudgetModel, query: LengthQuery) -> MeasuredRoutes:
    """Measure the routes of a query in order, until its time is over."""
    measured = MeasuredRoutes()

    def measure_all() -> Literal[True]:
        meter = RouteMeter(model, query, None if query.solver is None else measured.witness)
        for route in query.routes:
            measured.lengths[route] = meter.lengths(route)
        return True

    limited(query.seconds, measure_all)
    for route in query.routes:
        if route not in measured.lengths:
            measured.unfinished[route] = phrase("time-limit", seconds=query.seconds)
    return measured


class SharedEnds:
    """Chooses the end from which to search each of some routes, so that they need few trees."""

    def __init__(self, routes: Collection[Route]) -> None:
        self._routes_from = Counter(source for source, _ in routes)
        self._routes_to = Counter(dest for _, dest in routes)

    def of(self, route: Route) -> tuple[bool, int]:
        """Return whether more routes share the source than the destination, and the broker at that end."""
        source, dest = route
        return (True, source) if self._routes_from[source] > self._routes_to[dest] else (False, dest)


class RouteMeter:
    """Measures routes like those of a query, and adds the steps of their paths to a `witness`."""

    def __init__(self, model: BudgetModel, query: LengthQuery, witness: LengthWitness | None = None) -> None:
        self._model = model
        self._most = query.most
        self._witness = witness
        self._router = Router(model)
        elements = Elements.of(model.topology)
        self._failures = FailureSearch(elements, query.tolerate)
        self._by_cases = LengthSearch(model, self._failures) if elements.largest(query.tolerate) > 1 else None
        self._limits = query.limits
        #: The highest latency so far of a route that has a latency budget.
        self._slowest = -1
        self._measures = sorted({budget.measure for budget in model.budgets})
        self._shared_ends = SharedEnds(query.routes)
        self._colours = _DeclaredColours(model)

    def failed(self, scenario: Rank) -> Failure:
        """Return the links and brokers that are down in a scenario."""
        _, colour, elements = scenario
        return self._colours.failed[colour] if scenario < NO_FAILURE else self._failures.failed(elements)

    def lengths(self, route: Route, *, with_tolerated: bool = True) -> RouteLengths:
        """Measure a route. It gets only the declared colours and normal operation if it needs too many failures."""
        self._router.limit_memory()
        is_outward, _ = self._shared_ends.of(route)
        known: dict[Failure, Choices | None] = {}

        def choices_after(failed: Failure) -> Choices | None:
            ends = self._model.served(route, failed)
            return None if ends is None else self._router.choices(*ends, failed, is_outward=is_outward)

        def dependencies(failed: Failure) -> Failure:
            choices = known[failed] = known.get(failed) or choices_after(failed)
            if choices is None:
                return NOTHING_FAILED
            return Failure(frozenset(choices.links), frozenset((choices.source, choices.dest, *choices.brokers)))

        scenarios = self._colours.ranks(dependencies(NOTHING_FAILED)) if self._colours.failed else []
        lengths = RouteLengths()
        by_cases = self._by_cases if with_tolerated and self._most and self._takes_cheapest_paths(route) else None
        if by_cases is None:
            tolerated = self._failures.ranks(dependencies, self._most) if with_tolerated else None
            lengths.is_complete = tolerated is not None
            scenarios += tolerated or [NO_FAILURE]
        for scenario in scenarios:
            failed = self.failed(scenario)
            if (choices := known.get(failed) or choices_after(failed)) is not None:
                self._add(lengths, choices, scenario, has_failure=any(failed), is_outward=is_outward)
        if by_cases is not None:
            self._add_cases(lengths, route, by_cases, is_outward=is_outward)
        return lengths

    def _takes_cheapest_paths(self, route: Route) -> bool:
        servers = self._model.servers_of(route[1:], "subscribers")
        return not any(self._model.leaves_shortest_paths(server.broker) for server in servers)

    def _add_cases(self, lengths: RouteLengths, route: Route, search: LengthSearch, *, is_outward: bool) -> None:
        """Measure a route in normal operation and in the tolerated failures, and add its proof to the witness."""
        limits = self._limits.get(route, ())
        measures = {aspect.measure for aspect, _ in limits}

        def ceilings() -> dict[Measure, int]:
            """Return the lengths up to which a further failure would change no result."""
            peaks = {
                each: lengths.highest([Aspect(each, has_failure=True, any_tie=False)])
                for each in measures or self._measures
            }
            for measure in measures:
                floors = [limit for aspect, limit in limits if aspect.measure == measure and aspect.has_failure]
                if measure == "latency":
                    self._slowest = max(self._slowest, peaks[measure])
                    floors.append(self._slowest)
                peaks[measure] = max(peaks[measure], min(floors))
            return peaks

        cases: Cases = {}
        for scenario, has_failure, own, longest in search.scenarios(route, cases, ceilings, is_forward=not is_outward):
            for measure in self._measures:
                lengths.keep(Aspect(measure, has_failure, any_tie=False), own[measure], scenario)
                lengths.keep(Aspect(measure, has_failure, any_tie=True), longest[measure], scenario)
        lengths.proved = {}
        for aspect, limit in sorted(limits, reverse=True):
            if limit >= lengths.highest([aspect, aspect._replace(has_failure=False)]):
                lengths.proved[aspect] = limit
        if self._witness is not None:
            normal, failure = (
                {aspect.measure: limit for aspect, limit in lengths.proved.items() if aspect.has_failure == has_failure}
                for has_failure in (False, True)
            )
            self._witness.claims.append(LengthClaim(route, normal, failure, cases))
            self._witness.model = self._model

    def _add(
        self, lengths: RouteLengths, choices: Choices, scenario: Rank, *, has_failure: bool, is_outward: bool
    ) -> None:
        own = choices.own_path()
        arrives = choices.dest == (own[-1].head if own else choices.source)
        for measure in self._measures:
            start = self._model.start(measure, choices.source)
            steps = [arc.length(measure) for arc in own]
            if arrives:
                lengths.keep(Aspect(measure, has_failure, any_tie=False), start + sum(steps), scenario)
            if choices.path is None:
                longest = self._longest(choices, measure, start)
            else:
                # Sums that begin at the shared end give many routes the same rows.
                longest = self._total([start, *steps] if is_outward else [*reversed(steps), start])
            if longest is not None:
                lengths.keep(Aspect(measure, has_failure, any_tie=True), longest, scenario)

    def _total(self, steps: list[int]) -> int:
        """Return the length of a path without choices."""
        sums = list(accumulate(steps))
        if self._witness is not None:
            self._witness.rows.update(zip(sums[1:], steps[1:], sums, strict=False))
        return sums[-1]

    def _longest(self, choices: Choices, measure: Measure, start: int) -> int | None:
        """Return the length of the longest path that arrives, or None if none does."""
        witness = self._witness or LengthWitness()
        try:
            bound = choices.add_bound(measure, witness.rows)
        except CycleError:
            witness.undecided = phrase("search-too-large")
            path = choices.longest_path(measure)
            return None if path is None else start + sum(arc.length(measure) for arc in path)
        return None if bound is None else self._total([bound, start])


class _DeclaredColours:
    """The colours whose failures are known, and an index of the links and brokers that they fail."""

    def __init__(self, model: BudgetModel) -> None:
        self.failed: dict[int, Failure] = {}
        self._of_link: dict[int, list[int]] = defaultdict(list)
        self._of_broker: dict[int, list[int]] = defaultdict(list)
        for index, colour in enumerate(model.topology.colours):
            if model.topology.colours_declared and colour.is_checked:
                self.failed[index] = Failure(frozenset(colour.failed_links), frozenset(colour.failed_brokers))
                for link in colour.failed_links:
                    self._of_link[link].append(index)
                for broker in colour.failed_brokers:
                    self._of_broker[broker].append(index)
        self._intact = [colour for colour, failed in self.failed.items() if not any(failed)]

    def ranks(self, needed: Failure) -> list[Rank]:
        """Return the colours that fail a `needed` link or broker, and the first others with and without a failure."""
        colours = set(self._intact[:1])
        for link in needed.links:
            colours.update(self._of_link.get(link, ()))
        for broker in needed.brokers:
            colours.update(self._of_broker.get(broker, ()))
        for colour, failed in self.failed.items():
            if any(failed) and colour not in colours:
                colours.add(colour)
                break
        return [colour_rank(colour) for colour in sorted(colours)]
