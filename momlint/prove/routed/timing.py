"""Gives the budget rules the latency and the hops of each budgeted route, and replays the routes that they report.

Two classes offer these. `BudgetedLatencies` measures the paths of the overlay in every colour. `BudgetScope` takes the
results of a `RouteSearch`, which needs no next hops. It builds a small overlay in which to replay the examples. That
has the declared colours under their own numbers, followed by the failures that a finding may show. It has next hops
only along the paths of those findings.

A publisher and a subscriber on the same broker also count as a pair here, because they depend on that broker's
processing time and availability.

A *colour* is a failure scenario with a number in an overlay, and a `Rank` identifies a scenario of the search. The
*own* path of a message breaks ties as the overlay does. *Twins* are brokers that differ only in name.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from fractions import Fraction
from functools import cached_property
from itertools import groupby, pairwise
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.base.decimals import decimal_of, written
from momlint.base.errors import ReplayError
from momlint.base.phrasing import phrase
from momlint.findings import Affected
from momlint.findings.routes import RouteSet
from momlint.model.routed.arrays import without
from momlint.model.routed.budgets import LengthChecker, LengthWitness
from momlint.model.routed.overlay import NO_HOP, Overlay
from momlint.model.routed.tables import NEVER, MessagePath
from momlint.model.topology.resolved import Topology
from momlint.prove.routed.budgets.lengths import Aspect, RouteSearch, WorstRoute, colour_rank, limits_of
from momlint.prove.routed.budgets.longest import LongPath, Towards
from momlint.prove.routed.budgets.paths import FoundPaths
from momlint.prove.routed.cases import NO_FAILURE, Rank
from momlint.prove.routed.deliveries import EngineResults
from momlint.prove.routed.graph.latency import Timings, timings
from momlint.prove.routed.next_hops.build import failure_masks
from momlint.prove.routed.next_hops.routing import live_arc, walk

if TYPE_CHECKING:
    from momlint.model.routed.budgets import Budget, Measure
    from momlint.model.topology.resolved import Topic
    from momlint.prove.routed.budgets.reductions import TwinRoutes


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
            # A `RouteSet` holds its sources as an integer with one bit for each broker.
            sources = sum(1 << source for source in group.sources)
            is_local = group.measured[0] == group.measured[1]
            for dest in group.dests:
                # The route from a broker to itself belongs to a group of its own.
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


class LateTopic(NamedTuple):
    """A topic over its budget: its slowest pair before failover, and all the pairs that are over the budget."""

    topic: int
    budget: Fraction
    colour: int
    home: tuple[int, int]
    latency: Fraction
    affected: Affected


class BudgetedLatencies:
    """The latencies of the topics that have ``max_latency_ms``, in every colour.

    `pairs` holds their distinct broker pairs, and `pair_of` the position in it of each subscription in `wanted`.
    """

    def __init__(self, context: EngineResults) -> None:
        self._context = context
        has_budget = [topic.has_latency_budget for topic in context.topology.topics]
        self.wanted = subscriptions(context, np.array(has_budget, np.bool_))
        self.pairs, self.pair_of = np.unique(self.wanted.pair, return_inverse=True)

    @cached_property
    def timings(self) -> Timings:
        """Return the hops and latencies of `pairs`, in normal operation and in their slowest colours."""
        return timed(self._context, self.pairs, slowest_only=True)

    @cached_property
    def worst(self) -> WorstLatencies:
        """Return the highest latency of each of `pairs`."""
        return _worst(self.timings)

    @cached_property
    def worst_normally(self) -> WorstLatencies:
        """Return the highest latency of each of `pairs` while nothing has failed."""
        return _worst_in(self.timings, np.flatnonzero(self._context.without_failure))

    def late_topics(self, budgets: Sequence[float | None], *, with_failures: bool) -> Iterator[LateTopic]:
        """Yield the topics whose highest latency exceeds their entry of `budgets`."""
        worst = self.worst if with_failures else self.worst_normally
        wanted, pair_of, timings = self.wanted, self.pair_of, self.timings
        # Compare ranks instead of latencies, which may exceed int64. Each budget maps to the first rank above it.
        allowed = {
            budget: int(np.searchsorted(worst.values, timings.delays.within(budget), "right"))
            for budget in set(budgets)
            if budget is not None
        }
        limit = np.array([len(worst.values) if budget is None else allowed[budget] for budget in budgets], np.int64)
        late = np.flatnonzero(worst.rank[pair_of] >= limit[wanted.topic])
        if not late.size:
            return
        topic, pair = wanted.topic[late], pair_of[late]
        # Sort each topic's pairs slowest first. Break ties by colour, then by pair.
        order = np.lexsort((pair, worst.colour[pair], -worst.rank[pair], topic))
        topic, pair = topic[order], pair[order]
        starts = np.flatnonzero(np.concatenate(([True], topic[1:] != topic[:-1])))
        ends = np.append(starts[1:], pair.size)
        for start, end in zip(starts.tolist(), ends.tolist(), strict=True):
            index, slowest = int(topic[start]), int(pair[start])
            yield LateTopic(
                topic=index,
                budget=decimal_of(budgets[index] or 0.0),
                colour=int(worst.colour[slowest]),
                home=(int(timings.source[slowest]), int(timings.dest[slowest])),
                latency=int(worst.values[worst.rank[slowest]]) * timings.delays.unit,
                affected=self._context.of_topic(index, self.pairs[pair[start:end]]),
            )

    def slowest_ms(self) -> float:
        """Return the highest latency of any message that arrives."""
        return float(int(self.worst.values[-1]) * self.timings.delays.unit) if len(self.worst.values) else 0.0


class WorstLatencies(NamedTuple):
    """The worst-case latency of each pair.

    `rank` (int64[P]) indexes the sorted `values` (integer units), or is -1 if the pair never delivers. `colour`
    (int64[P]) is the first colour with that latency.
    """

    values: NDArray[Any]
    rank: NDArray[np.int64]
    colour: NDArray[np.int64]


def _worst(timings: Timings) -> WorstLatencies:
    """Return each pair's highest latency over the colours that use its normal path and those that differ."""
    # Collect the candidates: each pair's normal path, and its path in each colour that differs.
    as_base = np.flatnonzero((timings.hops != NEVER) & (timings.first_as_base < timings.colours))
    other = np.flatnonzero(timings.colour_hops != NEVER)
    pair = np.concatenate((as_base, timings.pair[other]))
    colour = np.concatenate((timings.first_as_base[as_base], timings.colour[other].astype(np.int64)))
    latency = np.concatenate((timings.latency[as_base], timings.colour_latency[other]))
    return _slowest(timings, pair, colour, latency)


def _worst_in(timings: Timings, colours: NDArray[np.intp]) -> WorstLatencies:
    """Return each pair's highest latency over a few ascending colours."""
    shape = (timings.source.size, colours.size)
    hops = np.broadcast_to(timings.hops[:, None], shape).copy()
    latency = np.broadcast_to(timings.latency[:, None], shape).copy()
    differs = np.isin(timings.colour, colours)
    cell = timings.pair[differs], np.searchsorted(colours, timings.colour[differs])
    hops[cell], latency[cell] = timings.colour_hops[differs], timings.colour_latency[differs]
    pair, column = np.nonzero(hops != NEVER)
    return _slowest(timings, pair, colours[column], latency[pair, column])


def _slowest(timings: Timings, pair: NDArray[Any], colour: NDArray[Any], latency: NDArray[Any]) -> WorstLatencies:
    """Keep the slowest candidate of each pair. The three arrays have one element for each candidate."""
    values, rank = np.unique(latency, return_inverse=True)
    order = np.lexsort((colour, -rank, pair))
    pair, colour, rank = pair[order], colour[order], rank[order]
    first = np.flatnonzero(np.concatenate(([True], pair[1:] != pair[:-1]))) if pair.size else np.zeros(0, np.intp)
    ranks = np.full(timings.source.size, -1, np.int64)
    colours = np.zeros(timings.source.size, np.int64)
    ranks[pair[first]] = rank[first]
    colours[pair[first]] = colour[first]
    return WorstLatencies(values, ranks, colours)


class TopicPairs(NamedTuple):
    """The publisher and subscriber brokers of each topic, as parallel int64[K] arrays.

    A pair is ``source * n + dest``, and its two brokers may be the same.

    The arrays are sorted by topic. Within a topic, same-broker pairs come last.
    """

    topic: NDArray[np.int64]
    pair: NDArray[np.int64]


def subscriptions(context: EngineResults, topics: NDArray[np.bool_]) -> TopicPairs:
    """Return the subscriptions of the topics selected by the boolean mask `topics`."""
    keys = context.overlay.keys
    needs = context.needs
    keep = topics[needs.topic]
    parts = [(needs.topic[keep], needs.pair[keep])]
    local_topics, local_pairs = [], []
    for index in np.flatnonzero(topics).tolist():
        topic = context.topology.topics[index]
        for broker in sorted(set(topic.publishers).intersection(topic.subscribers)):
            local_topics.append(index)
            local_pairs.append(keys.pair(broker, broker))
    parts.append((np.array(local_topics, np.int64), np.array(local_pairs, np.int64)))
    topic_of = np.concatenate([topic for topic, _ in parts])
    order = np.argsort(topic_of, kind="stable")
    return TopicPairs(topic_of[order], np.concatenate([pair for _, pair in parts])[order])


def timed(
    context: EngineResults,
    pairs: NDArray[np.int64],
    overlay: Overlay | None = None,
    *,
    with_brokers: bool = True,
    slowest_only: bool = False,
) -> Timings:
    """Measure the hop counts and latencies of the distinct `pairs` (``source * n + dest``), allowing for failover.

    Nothing is delivered in a colour whose failures are unknown. Pass `overlay` to use only the first colours of the
    context. Without `with_brokers`, only links take time. For `slowest_only`, see `Timings.slowest_only`.
    The query stays undecided if a worker does not finish its part.
    """
    overlay_used = context.overlay if overlay is None else overlay
    unknown = without(np.arange(overlay_used.colours), context.all_colours.astype(np.int64))
    source, dest = overlay_used.keys.split_pair(pairs)
    processing = [broker.processing_ms if with_brokers else 0.0 for broker in context.topology.brokers]
    takeover = context.topology.takeover
    if context.ask.spread is not None:
        parts = context.ask.spread.timings(
            overlay_used, processing, source, dest, takeover, unknown, slowest_only=slowest_only
        )
        if parts is not None:
            context.ask.record_unanswered(phrase("how-long-messages-take"), parts.undecided)
            return parts.answer
    measured = timings(overlay_used, processing, source, dest, takeover, unknown)
    return measured.slowest_only(overlay_used) if slowest_only else measured


class Split(NamedTuple):
    """The latency of a path in milliseconds, split into link time and broker time."""

    links: Fraction
    brokers: Fraction

    @property
    def total(self) -> Fraction:
        """Return the total latency in milliseconds."""
        return self.links + self.brokers


def latency_of(topology: Topology, overlay: Overlay, colour: int, path: MessagePath) -> Split:
    """Return the latency of one path."""
    links = Fraction(0)
    for at, to in pairwise(path.brokers):
        arc = live_arc(overlay, colour, at, to)
        links += decimal_of(overlay.arc_latency[arc]) if arc is not None else 0
    return Split(links, sum((decimal_of(topology.brokers[at].processing_ms) for at in path.brokers), Fraction(0)))


class TimedPath(NamedTuple):
    """The brokers of a path, and its latency in milliseconds."""

    latency: Fraction
    brokers: tuple[int, ...]


def fastest_path(topology: Topology, overlay: Overlay, colour: int, source: int, dest: int) -> TimedPath:
    """Return the working path with the lowest latency between two connected brokers, whatever the routes are."""
    import rustworkx

    is_down = overlay.failed_broker[colour]
    is_usable = ~(overlay.failed_link[colour, overlay.arc_link] | is_down[overlay.arc_tail] | is_down[overlay.arc_head])
    if overlay.transit is not None:
        is_usable &= overlay.transit[overlay.arc_head] | (overlay.arc_head == dest)
        is_usable &= overlay.transit[overlay.arc_tail] | (overlay.arc_tail == source)
    delay_of_hop: dict[tuple[int, int], Fraction] = {}
    for arc in np.flatnonzero(is_usable).tolist():
        tail, head = int(overlay.arc_tail[arc]), int(overlay.arc_head[arc])
        delay = decimal_of(overlay.arc_latency[arc]) + decimal_of(topology.brokers[head].processing_ms)
        delay_of_hop[tail, head] = min(delay, delay_of_hop.get((tail, head), delay))
    brokers = [source]
    if source != dest:
        graph = rustworkx.PyDiGraph()
        graph.extend_from_weighted_edge_list([(*hop, float(delay)) for hop, delay in delay_of_hop.items()])
        brokers = list(rustworkx.dijkstra_shortest_paths(graph, source, dest, weight_fn=float)[dest])
    start = decimal_of(topology.brokers[source].processing_ms)
    return TimedPath(sum((delay_of_hop[hop] for hop in pairwise(brokers)), start), tuple(brokers))


def replayed(
    context: EngineResults, colour: int, source: int, dest: int, expected: Fraction
) -> tuple[MessagePath, Split]:
    """Replay one message and return its path and latency.

    Raises `ReplayError` if it does not arrive in exactly `expected` milliseconds.
    """
    path = walk(context.overlay, colour, source, dest)
    split = latency_of(context.topology, context.overlay, colour, path)
    if path.end != "arrived" or split.total != expected:
        raise ReplayError(
            f"the message from {context.name(source)} to {context.name(dest)} takes {written(split.total)} ms "
            f"when it is replayed, and {written(expected)} ms were expected"
        )
    return path, split
