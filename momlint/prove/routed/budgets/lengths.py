"""Measures the routes of all budgets, if brokers compute shortest paths after each failure.

Suppose that a → b → d takes 3 ms, and that any one link may fail. Only the failures of a–b and b–d can change that
path, so the search measures the route in these two and in normal operation. It reads neither the next hops nor the
colours of the overlay.

    RouteSearch    groups the routes of twins, and keeps the worst lengths of each topic
    RouteMeter     measures one route in each scenario that can change it, here or on a worker
    LengthSearch   does so by cases, if several elements may fail at once
    Router         finds the paths of one route after one failure

- A *budget* limits one *measure* of a topic: its latency or its hops. A *length* is a value of that measure. Routers
  choose paths by their *cost*, so equally cheap paths (*ties*) may differ in length.
- The *own* path of a message breaks ties as the overlay does.
- A *scenario* is a declared colour or a tolerated failure. Its `Rank` identifies it, and gives the order.
- *Twins* are non-transit brokers (*leaves*) that differ only in name. See `reductions`.
- The *witness* lets a solver confirm the lengths. Each of its *rows* (a, b, c) claims that a ≥ b + c.
- A *case* covers all tolerated failures that contain some elements. See `momlint.prove.routed.cases`.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from graphlib import CycleError
from heapq import heappop, heappush
from itertools import accumulate, product
from typing import Final, Literal, NamedTuple, TypeAlias

from momlint.base.clock import limited
from momlint.base.errors import ReplayError
from momlint.base.phrasing import phrase
from momlint.base.steps import add_steps
from momlint.model.failures import NOTHING_FAILED, Failure
from momlint.model.routed.arcs import Elements
from momlint.model.routed.budgets import (
    Arc,
    Budget,
    BudgetModel,
    LengthChecker,
    LengthClaim,
    LengthWitness,
    Measure,
    PathTree,
    Route,
)
from momlint.model.routed.queries import Case, Cases, Enclosure, FailedIndices, Labels, Path
from momlint.model.topology.takeover import targets_of
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.routed.budgets.longest import Choices, Towards
from momlint.prove.routed.budgets.reductions import TwinRoutes, Twins, classes_of
from momlint.prove.routed.cases import (
    NO_FAILURE,
    NOTHING,
    Avoided,
    FailureSearch,
    PathFinder,
    Rank,
    covering_case,
    first_working,
    larger_failures,
    moving,
)
from momlint.prove.routed.recovery import colours

#: Routes are dense if each broker has more than this many measurements, and twins save at most this factor.
_DENSE_ROUTES, _FEW_TWINS = 16, 4


#: The length of a route on which no message arrives. It is less than every real length.
NO_ARRIVAL: Final = -1

#: The most distances that stay in memory between routes.
_KEPT_DISTANCES: Final = 400_000

_Lengths: TypeAlias = dict[Measure, int]
_KEPT_DESTINATIONS: Final = 8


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
        needs_failures = topology.table_rows or model.hub_routed or colours.selects_failures(topology)
        tolerate = topology.tolerate if needs_failures else None
        self.selects_failures = tolerate is not None
        routes = _in_search_order(groups_of_ends.values())
        # Only the search by cases uses the limits, and it runs only if several elements may fail at once.
        limits = {} if is_exact or tolerate is None or max(case.size for case in tolerate.cases) < 2 else self._limits()
        self._query = LengthQuery(routes, tolerate or Tolerate(), colours.MAX_IMPLIED, solver, seconds, limits)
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
                    # If the cases prove no limit, ``limit + 1`` makes the solver refuse the witness.
                    witness.rows.add((limit, 0, lengths.proved.get(aspect, limit + 1)))
        return witness


class WorstRoute(NamedTuple):
    """A route in the first scenario that gives it a `length`. Failover moves it from `home` to `ends`."""

    length: int
    scenario: Rank
    failed: Failure
    home: Route
    ends: Route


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
    return measurements > max(most, routes / _FEW_TWINS) and not colours.implied_failures(topology).beyond


def _in_search_order(topics: Iterable[Sequence[TwinRoutes]]) -> list[Route]:
    """Return the routes to measure. Small topics come first, so that a large one does not use up their time."""
    size_class: dict[Route, int] = {}
    for groups in sorted(topics, key=len):
        for group in groups:
            # Topics of about the same size share a class, in which the routes are sorted by their shared end.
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


class Aspect(NamedTuple):
    """A measure in the scenarios with or without a failure, on the own path or with ties broken in any way."""

    measure: Measure
    has_failure: bool
    any_tie: bool


def colour_rank(colour: int) -> Rank:
    """Return the rank of a declared colour. It comes before all tolerated failures."""
    return -1, colour, ()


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

        # The declared colours come first. The tolerated failures follow, either listed here or searched by cases.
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
                for aspect, length in self._lengths_of(choices, has_failure=any(failed), is_outward=is_outward):
                    lengths.keep(aspect, length, scenario)
        return lengths if by_cases is None else self._with_cases(lengths, route, by_cases, is_outward=is_outward)

    def _takes_cheapest_paths(self, route: Route) -> bool:
        """Return whether a route's messages follow only the shortest working paths, as the search by cases needs."""
        servers = self._model.servers_of(route[1:], "subscribers")
        return not any(self._model.leaves_shortest_paths(server.broker) for server in servers)

    def _with_cases(
        self, in_colours: RouteLengths, route: Route, search: LengthSearch, *, is_outward: bool
    ) -> RouteLengths:
        """Return a route's lengths with those of normal operation and the tolerated failures, and witness them."""
        lengths = RouteLengths(dict(in_colours.peaks))
        limits = self._limits.get(route, ())
        measures = {aspect.measure for aspect, _ in limits}

        def ceilings() -> dict[Measure, int]:
            """Return the lengths up to which a further failure would change no result."""
            peaks = {
                each: lengths.highest([Aspect(each, has_failure=True, any_tie=False)])
                for each in measures or self._measures
            }
            for measure in measures:
                # A length within the lowest limit matters only if it is the highest latency of all routes.
                floors = [limit for aspect, limit in limits if aspect.measure == measure and aspect.has_failure]
                if measure == "latency":
                    self._slowest = max(self._slowest, peaks[measure])
                    floors.append(self._slowest)
                peaks[measure] = max(peaks[measure], min(floors))
            return peaks

        cases: Cases = {}
        for step in search.steps(route, ceilings, is_forward=not is_outward):
            if isinstance(step, ClosedCase):
                cases[step.failure] = step.case
                continue
            scenario, has_failure, own, longest = step
            for measure in self._measures:
                lengths.keep(Aspect(measure, has_failure, any_tie=False), own[measure], scenario)
                lengths.keep(Aspect(measure, has_failure, any_tie=True), longest[measure], scenario)
        lengths.proved = {}
        for aspect, limit in sorted(limits, reverse=True):  # The lowest limit that holds is written last.
            if limit >= lengths.highest([aspect, aspect._replace(has_failure=False)]):
                lengths.proved[aspect] = limit
        if self._witness is not None:
            normal, failure = (
                {aspect.measure: limit for aspect, limit in lengths.proved.items() if aspect.has_failure == has_failure}
                for has_failure in (False, True)
            )
            self._witness.claims.append(LengthClaim(route, normal, failure, cases))
            self._witness.model = self._model
        return lengths

    def _lengths_of(self, choices: Choices, *, has_failure: bool, is_outward: bool) -> Iterator[tuple[Aspect, int]]:
        """Yield the lengths of a message's own path and of its longest one, if they arrive."""
        own = choices.own_path()
        arrives = choices.dest == (own[-1].head if own else choices.source)
        for measure in self._measures:
            start = self._model.start(measure, choices.source)
            steps = [arc.length(measure) for arc in own]
            if arrives:
                yield Aspect(measure, has_failure, any_tie=False), start + sum(steps)
            if choices.path is None:
                longest = self._longest(choices, measure, start)
            else:
                # Sums that begin at the shared end give many routes the same rows.
                longest = self._total([start, *steps] if is_outward else [*reversed(steps), start])
            if longest is not None:
                yield Aspect(measure, has_failure, any_tie=True), longest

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
        # A colour that spares the needed links and brokers leaves the paths as they are, so one stands for all.
        for colour, failed in self.failed.items():
            if any(failed) and colour not in colours:
                colours.add(colour)
                break
        return [colour_rank(colour) for colour in sorted(colours)]


class Measured(NamedTuple):
    """The lengths of momlint's `own` path after a failure, and those of the `longest` equally cheap paths."""

    rank: Rank
    has_failure: bool
    own: _Lengths
    longest: _Lengths


class ClosedCase(NamedTuple):
    """A failure, and the case that covers it in the proof of a route."""

    failure: FailedIndices
    case: Case


class LengthSearch:
    """Measures a route by cases, without listing the tolerated failures.

    A failure that spares momlint's own path keeps that path, and can only remove equally cheap ones. The search
    therefore measures all ties, but branches only on the own path. It stops where further paths bound the rest: routers
    take no path that costs more than a working one, and each unit of cost adds at most some latency and some hops.
    """

    def __init__(self, model: BudgetModel, failures: FailureSearch) -> None:
        self._model = model
        self._failures = failures
        self._distances: dict[tuple[bool, tuple[tuple[int, int], ...]], dict[int, int]] = {}

    def steps(
        self, route: Route, ceilings: Callable[[], Mapping[Measure, int]], *, is_forward: bool
    ) -> Iterator[Measured | ClosedCase]:
        """Yield in order the failures that may make a route longer than the `ceilings`: the lengths, then the case.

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
                    yield ClosedCase(failure, Case())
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
                    # If even the own path costs more than `most`, no path can give a bound. With -1 the search finds
                    # none, so the case branches on the whole own path.
                    find = search.finder(failed, most if most >= sum(arc.cost for arc in own) else -1)
                    case = covering_case(room, _path_of(source, own), (source, dest), movers, find)
                    case = case._replace(labels=labels)
                yield ClosedCase(failure, case)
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
        # Each label holds the cost, the highest latency and the most hops of the cheapest paths up to a broker.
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
        # Go back from the goal over all cheapest paths, and keep the first arc out of each broker.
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
        # The heap holds (the estimate of the whole path, the tie-break, the broker).
        waiting = [(0, 0, self._start)]
        while waiting and waiting[0][0] <= most:
            broker = heappop(waiting)[2]
            if broker in costs:
                continue
            cost = costs[broker] = offers[broker]
            if broker == goal:
                break
            onward = steps[broker]
            if is_leaf_goal:  # `steps` leads only to transit brokers.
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


class Router:
    """The paths between any two working brokers of a model.

    A path from leaf to leaf consists of an uplink, a path among the transit brokers and another uplink. All leaves of a
    hub therefore share that hub's `PathTree`. A static route matters only to a message that reaches its broker.
    """

    def __init__(self, model: BudgetModel) -> None:
        self._model = model
        self._trees: dict[tuple[int, bool], PathTree] = {}
        self._static: dict[int, Towards] = {}

    def choices(self, source: int, dest: int, failed: Failure, *, is_outward: bool) -> Choices:
        """Return the choices of a message. `is_outward` searches from the source, and affects only the speed."""
        if source == dest:
            return Choices(source, dest, {dest: []}, path=())
        if not self._model.follows_hubs(source, dest):
            choices = Choices.of_arcs(source, dest, self._shortest_arcs(source, dest, failed, is_outward=is_outward))
            static = self._model.static_routes.get(dest)
            if static is None or static.keys().isdisjoint(choices.steps):
                return choices
        # The message may leave the shortest paths, at a static route or at a hub. Follow it broker by broker.
        if dest not in self._static:
            self._static[dest] = Towards(self._model, dest)
        return self._static[dest].choices(source, failed, has_failure=any(failed))

    def limit_memory(self) -> None:
        """Forget the earlier searches if they have grown large."""
        if sum(tree.size for tree in self._trees.values()) > _KEPT_DISTANCES:
            self._trees.clear()
        if len(self._static) > _KEPT_DESTINATIONS:
            self._static.clear()

    def _shortest_arcs(self, source: int, dest: int, failed: Failure, *, is_outward: bool) -> set[Arc]:
        """Return the arcs of all shortest paths."""
        model = self._model
        starts = self._attachments(source, model.transit_heads[source], failed)
        ends = self._attachments(dest, model.transit_tails[dest], failed)
        # A tree grows from each *root*, and is asked for its paths to each *tip* at the other end.
        roots, tips = (starts, ends) if is_outward else (ends, starts)
        # Each candidate has a cost, the arcs at its leaves, and the tree that holds the rest of its paths to a tip.
        candidates: list[tuple[int, tuple[Arc, ...], PathTree | None, int]] = []
        for root, root_cost, root_arcs in roots:
            if (root, is_outward) not in self._trees:
                self._trees[root, is_outward] = PathTree(model, root, is_outward=is_outward)
            tree = self._trees[root, is_outward]
            for tip, tip_cost, tip_arcs in tips:
                if (reach := tree.reach(tip, failed)) is not None:
                    candidates.append((root_cost + reach[0] + tip_cost, root_arcs + tip_arcs, tree, tip))
        for arc in model.hops[source].get(dest, ()):  # A link between two leaves is in no tree.
            if arc.link not in failed.links:
                candidates.append((arc.cost, (arc,), None, dest))
        least = min([candidate[0] for candidate in candidates], default=0)
        arcs: set[Arc] = set()
        for cost, at_leaves, between, tip in candidates:
            if cost == least:
                arcs.update(at_leaves)
                if between is not None:
                    arcs.update(between.arcs(tip, failed))
        return arcs

    def _attachments(
        self, end: int, uplinks: list[tuple[int, Arc]], failed: Failure
    ) -> list[tuple[int, int, tuple[Arc, ...]]]:
        """Return the transit brokers at one end of a route, each with the cost and the arc that join it to the end."""
        if not self._model.is_stub[end]:
            return [(end, 0, ())]
        return [(hub, arc.cost, (arc,)) for hub, arc in uplinks if not failed.stops(arc)]
