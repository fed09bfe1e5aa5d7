"""Follows and measures the routes of a routed topology that a command asks about.

`RouteTable` holds the next hops. Its overlay has only the requested scenarios, so its colours differ from the indices
of the declared ones. A *pair* is a route that `Keys.pair` has packed.

`Walks` follows one message between two working brokers, and adds no search. The overlay gives the usual path, as in
``check``. `UplinkNetwork` and `Towards` give those over each uplink and at each tie, as for MOM307, MOM308 and MOM604.

`RouteOutcomes` measures many routes at once with `timings`, as the budget rules do. With ``uplinks: one``, a route that
fails over some uplink takes the result of that one. It packs a route as ``source * n + dest``. Those brokers are the
homes of its publishers and subscribers, which ``takeover`` may move to other brokers.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache, cached_property, partial
from itertools import pairwise
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np

from momlint.answers.records import Hop, Stop, StopReason, Walk
from momlint.model.failures import Scenario, Uplink, has_budget, overruns_of
from momlint.model.routed.arcs import Elements, unconnected, with_failures
from momlint.model.routed.budgets import MEASURES, Arc, Measure
from momlint.model.routed.overlay import NO_HOP, NO_ROW, Keys
from momlint.model.routed.required_routes import Needs, placed_ends, unprotected_cuts
from momlint.model.routed.tables import NEVER, MessagePath
from momlint.model.topology.takeover import targets_of
from momlint.model.topology.uplinks import has_client_edges
from momlint.prove.routed.budgets.longest import Choices
from momlint.prove.routed.graph.latency import Delays, followed_path, timings
from momlint.prove.routed.next_hops.build import build
from momlint.prove.routed.next_hops.routing import live_arc, reached_from, with_routes
from momlint.prove.routed.uplinks.search import UplinkFaults, UplinkRoutes
from momlint.prove.routed.uplinks.walks import Target, UplinkPath, length_of, lost_arcs

if TYPE_CHECKING:
    from fractions import Fraction

    from numpy.typing import NDArray

    from momlint.answers.records import Route, RouteAnswer
    from momlint.findings import Place
    from momlint.findings.change_records import Overrun
    from momlint.model.failures import Failure
    from momlint.model.routed.overlay import Overlay
    from momlint.model.topology.resolved import Topic, Topology
    from momlint.prove.routed.uplinks.search import UplinkFaults, UplinkRoute


#: Stands for a topic without a budget in an array of budgets.
_NO_BUDGET: Final = -1


class Walks:
    """The paths of the routes in a `table`. The `topics` of a call are those whose budgets apply."""

    def __init__(self, table: RouteTable) -> None:
        self.table = table
        self._topology, self._overlay = table.topology, table.overlay
        self._delays = Delays.of(table.overlay, [broker.processing_ms for broker in table.topology.brokers])
        self._crossing = cache(self._find_crossing)

    @cached_property
    def uplinks(self) -> UplinkRoutes:
        """Return the search for the other paths."""
        return UplinkRoutes(self._topology, self._overlay)

    def usual(self, source: int, dest: int, scenario: Scenario, topics: Sequence[Topic]) -> Walk:
        """Return the path on which each tie goes to the first broker, and each edge keeps its cheapest uplink."""
        colour = self.table.colour_of(scenario)
        path = followed_path(self._topology, self._overlay, colour, source, dest)
        hops, delay = [], int(self._delays.broker[source])
        for (tail, head), row in zip(pairwise(path.brokers), path.rows, strict=False):
            link, hop_delay = self._crossing(colour, tail, head)
            hops.append(Hop(tail, head, link, self._entry(row, dest)))
            delay += hop_delay
        walk = Walk(source, tuple(hops), self._stop(path, dest, scenario))
        return self._measured(walk, delay * self._delays.unit, scenario, topics)

    def _find_crossing(self, colour: int, tail: int, head: int) -> tuple[int, int]:
        """Return the link and the delay of a hop. The link is the cheapest that works, or a failed one, or -1."""
        overlay = self._overlay
        if (arc := live_arc(overlay, colour, tail, head)) is not None:
            return int(overlay.arc_link[arc]), int(self._delays.arc[arc]) + int(self._delays.broker[head])
        failed = overlay.arc_link[(overlay.arc_tail == tail) & (overlay.arc_head == head)]
        return int(failed[0]) if failed.size else -1, 0

    def _entry(self, row: int, dest: int) -> Place | None:
        if row == NO_ROW:
            return None
        if self._topology.recovery_rows is not None:
            return self._topology.recovery_rows[row].place
        return self._topology.table_rows[row].destination_place(dest)

    def _stop(self, path: MessagePath, dest: int, scenario: Scenario) -> Stop | None:
        last = path.brokers[-1]
        if path.end == "arrived":
            return None
        if path.end == "looped":
            return Stop("loop", last, dest, place=self._entry(path.rows[-1], dest))
        if path.refused == NO_HOP:
            return Stop("no-route", last, dest)
        link, _ = self._crossing(self.table.colour_of(scenario), last, path.refused)
        hop = Hop(last, path.refused, link, self._entry(path.rows[-1], dest))
        reason: StopReason = "failed"
        if link < 0:
            reason = "no-link"
        elif path.refused in scenario.failure.brokers:
            reason = "broker-failed"
        return Stop(reason, last, dest, hop, hop.place)

    def _measured(self, walk: Walk, latency_ms: Fraction, scenario: Scenario, topics: Sequence[Topic]) -> Walk:
        if not walk.arrives:
            return walk
        timed_links = sum(self._topology.links[hop.link].has_latency for hop in walk.hops)
        return walk._replace(
            latency_ms=latency_ms,
            is_timed=bool(timed_links or latency_ms),
            untimed_links=len(walk.hops) - timed_links,
            overruns=overruns_of(topics, len(walk.hops), latency_ms, has_failure=any(scenario.failure)),
        )

    def overruns(self, walks: Sequence[Walk], scenario: Scenario, topics: Sequence[Topic]) -> tuple[Overrun, ...]:
        """Return the budgets that any of some walks exceeds."""
        hops, latency_ms = max(len(walk.hops) for walk in walks), max(walk.latency_ms for walk in walks)
        return overruns_of(topics, hops, latency_ms, has_failure=any(scenario.failure))

    def over_uplinks(self, source: int, dest: int, scenario: Scenario, topics: Sequence[Topic]) -> list[Walk]:
        """Return a path for each choice of working uplinks. A route without a choice has none."""
        if not has_client_edges(self._topology):
            return []
        routes = self.uplinks.between(source, dest, self.uplinks.scenario(self.table.colour_of(scenario)))
        walks = []
        for path, _, _ in routes:
            walk = self._along(source, path.last.hub, path.arcs, scenario, topics, arrives=path.arrives)
            if not path.arrives and not self.uplinks.are_joined(path, scenario.failure):
                walk = walk._replace(stop=Stop("cut", path.first.hub, path.last.hub))
            walks.append(walk._replace(uplinks=path.uplinks))
        return walks

    def _along(
        self, source: int, goal: int, arcs: Sequence[Arc], scenario: Scenario, topics: Sequence[Topic], *, arrives: bool
    ) -> Walk:
        walk = Walk(source, tuple(Hop(arc.tail, arc.head, arc.link) for arc in arcs))
        if not arrives:
            *earlier, last = walk.brokers
            return walk._replace(stop=Stop("loop" if last in earlier else "no-route", last, goal))
        model = self.uplinks.network.model
        delay = model.start("latency", source) + length_of(arcs, "latency")
        return self._measured(walk, delay * model.unit, scenario, topics)

    @cached_property
    def tied_measures(self) -> list[Measure]:
        """Return the budgeted measures in which two equally cheap paths may differ."""
        if not any(map(has_budget, self._topology.topics)):
            return []
        model = self.uplinks.network.model
        budgeted = {budget.measure for budget in model.budgets}
        return [measure for measure in MEASURES if measure in budgeted and model.may_tie(measure)]

    @cached_property
    def _tie_may_lose(self) -> bool:
        """Return whether a tie can lead to a static route, or into a failure while the routes stay fixed."""
        topology = self._topology
        is_computed = topology.protocol == "shortest-path" and topology.recovery_rows is None
        return is_computed and bool(topology.table_rows or not topology.heals)

    def faulty_ties(self, source: int, dest: int, scenario: Scenario, topics: Sequence[Topic]) -> list[Walk]:
        """Return the equally short paths that lose a message or exceed a budget, although momlint's own do not."""
        measures = self.tied_measures if any(map(has_budget, topics)) else []
        if source == dest or not (measures or self._tie_may_lose):
            return []
        ties = []
        for uplinks, choices in self._choices(source, dest, scenario):
            paths = [(lost_arcs(choices), False), *((choices.longest_path(measure), True) for measure in measures)]
            for arcs, arrives in paths:
                if arcs is not None:
                    walk = self._along(source, dest, arcs, scenario, topics, arrives=arrives)
                    ties.append(walk._replace(uplinks=uplinks, is_tie=True))
        return [*dict.fromkeys(walk for walk in ties if walk.overruns or not walk.arrives)]

    def _choices(self, source: int, dest: int, scenario: Scenario) -> Iterator[tuple[tuple[Uplink, ...], Choices]]:
        """Yield the arcs that a message may take, for each choice of uplinks."""
        network, failure = self.uplinks.network, scenario.failure
        asked = self.uplinks.scenario(self.table.colour_of(scenario))
        if not has_client_edges(self._topology):
            towards = network.towards(Target(dest))
            if network.model.has_recovery:
                yield (), towards.by_recovery_tables(source, self.table.colour_of(scenario))
            else:
                yield (), towards.choices(source, failure, has_failure=any(failure))
        elif direct := [arc for arc in network.direct.get((source, dest), ()) if not failure.stops(arc)]:
            cheapest = min(arc.cost for arc in direct)
            yield (), Choices.of_arcs(source, dest, [arc for arc in direct if arc.cost == cheapest])
        else:
            for first, last in network.ends(source, dest, failure):
                crossing = network.crossings(first.hub, network.target(last), asked)
                yield UplinkPath(first, last, ()).uplinks, crossing.with_uplinks(first.arcs, last.arcs)


class RouteTopics:
    """Finds the topics that need a route."""

    def __init__(self, topics: Sequence[Topic]) -> None:
        self._topics = topics

    def of(self, publisher: int, subscriber: int) -> list[Topic]:
        """Return the topics that lead from one broker to another, in file order."""
        published, subscribed = self._by_broker
        return [self._topics[number] for number in sorted(published[publisher] & subscribed[subscriber])]

    @cached_property
    def _by_broker(self) -> tuple[dict[int, set[int]], dict[int, set[int]]]:
        published: dict[int, set[int]] = defaultdict(set)
        subscribed: dict[int, set[int]] = defaultdict(set)
        for number, topic in enumerate(self._topics):
            for broker in topic.publishers:
                published[broker].add(number)
            for broker in topic.subscribers:
                subscribed[broker].add(number)
        return published, subscribed


class RouteTable:
    """The next hops of some sorted `pairs` in some scenarios, wherever a takeover moves their ends.

    `topology` declares only the colours of those scenarios, unless its recovery tables need them all.
    """

    def __init__(self, topology: Topology, pairs: NDArray[np.int64], scenarios: Sequence[Scenario]) -> None:
        self.pairs = pairs
        self._colours: dict[tuple[Failure, int | None], int] = {}
        undeclared: list[Failure] = []
        if topology.recovery_rows is not None:
            self._colours = {(scenario.failure, scenario.colour): scenario.colour or 0 for scenario in scenarios}
        else:
            kept = sorted({scenario.colour for scenario in scenarios if scenario.colour is not None})
            topology = replace(topology, colours=[topology.colours[colour] for colour in kept])
            topology = replace(topology, colours_declared=bool(kept))
            positions = {colour: position for position, colour in enumerate(kept)}
            for failure, colour in dict.fromkeys((scenario.failure, scenario.colour) for scenario in scenarios):
                if colour is not None:
                    self._colours[failure, colour] = positions[colour]
                elif not kept and not any(failure):
                    self._colours[failure, colour] = 0
                else:
                    self._colours[failure, colour] = max(1, len(kept)) + len(undeclared)
                    undeclared.append(failure)
        self.topology = topology
        beyond = [(sorted(links), sorted(brokers)) for links, brokers in undeclared]
        sources, dests = self._served_pairs()
        self.overlay = with_routes(build(topology, beyond=beyond, dests=range(0), routed=())[0], dests, sources)
        #: The brokers that working links lead to, for a colour and a source.
        self.reached = cache(partial(reached_from, self.overlay))
        self._last_exempt: tuple[Scenario, NDArray[np.bool_]] | None = None

    @classmethod
    def of(
        cls, topology: Topology, routes: Iterable[Route], scenarios: Sequence[Scenario], topics: Sequence[Topic]
    ) -> RouteTable:
        """Return the table of some routes, and of all routes of some `topics`."""
        count = len(topology.brokers)
        pairs = np.array([route.publisher * count + route.subscriber for route in routes], np.int64)
        return cls(topology, np.union1d(pairs, Needs.of(count, topics, range(count)).pairs), scenarios)

    def _served_pairs(self) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """Return the sources and the destinations of the pairs, and of each other pair that may serve one."""
        takeover = self.topology.takeover
        sources, dests = Keys(len(self.topology.brokers)).split_pair(self.pairs)
        may_move = np.isin(sources, [*takeover]) | np.isin(dests, [*takeover])
        moved: set[tuple[int, int]] = set()
        for publisher, subscriber in zip(sources[may_move].tolist(), dests[may_move].tolist(), strict=True):
            for source in (publisher, *targets_of(takeover, publisher, "publishers")):
                moved.update((source, dest) for dest in (subscriber, *targets_of(takeover, subscriber, "subscribers")))
        moved_sources, moved_dests = np.array([*moved], np.int64).reshape(len(moved), 2).T
        return np.append(sources, moved_sources), np.append(dests, moved_dests)

    def position_of(self, route: Route) -> int:
        """Return the index of a route in `pairs`, or -1."""
        pair = self.overlay.keys.pair(route.publisher, route.subscriber)
        position = int(self.pairs.searchsorted(pair))
        return position if position < self.pairs.size and self.pairs[position] == pair else -1

    def has(self, route: Route, scenario: Scenario) -> bool:
        """Return whether the table covers a route in a scenario."""
        return (scenario.failure, scenario.colour) in self._colours and self.position_of(route) >= 0

    def colour_of(self, scenario: Scenario) -> int:
        """Return the overlay's colour for a scenario."""
        return self._colours[scenario.failure, scenario.colour]

    @cached_property
    def outcomes(self) -> RouteOutcomes:
        """Return the measurements of all pairs."""
        return RouteOutcomes(self.topology, self.overlay, self.pairs)

    def has_unsafe_uplink(self, route: Route, colour: int) -> bool:
        """Return whether some uplink loses or delays a message that arrives over the usual one."""
        return self.topology.uplinks == "one" and self.position_of(route) in self.outcomes.unsafe_uplinks(colour)

    def is_exempt(self, route: Route, scenario: Scenario) -> bool:
        """Return whether a route is among those that a scenario makes `exempt`."""
        return bool(self.exempt(scenario)[self.position_of(route)])

    def exempt(self, scenario: Scenario) -> NDArray[np.bool_]:
        """Mark the pairs that a scenario disconnects and may disconnect. Each has a path in normal operation.

        ``failures.unprotected`` allows that. So does a scenario that `accepts_cuts`, unless it moves an end.
        """
        if self._last_exempt is not None and self._last_exempt[0] == scenario:
            return self._last_exempt[1]
        overlay, colour = self.overlay, self.colour_of(scenario)
        is_exempt = unprotected_cuts(self.topology, overlay, colour, self.pairs).exempt
        if scenario.accepts_cuts:
            publishers, subscribers = (ends.astype(np.int32) for ends in overlay.keys.split_pair(self.pairs))
            colours = np.full(self.pairs.size, colour)
            source, dest = placed_ends(overlay, colours, publishers, subscribers, self.topology.takeover)
            _, is_cut = next(unconnected(overlay, np.array([colour]), publishers, subscribers))
            is_exempt = is_exempt | (is_cut & (source == publishers) & (dest == subscribers))
        if is_exempt.any():
            is_exempt = is_exempt & ~self._is_always_cut
        self._last_exempt = scenario, is_exempt
        return is_exempt

    @cached_property
    def _is_always_cut(self) -> NDArray[np.bool_]:
        intact = with_failures(self.overlay, Elements.of(self.topology), [()])
        return next(unconnected(intact, np.array([0]), *intact.keys.split_pair(self.pairs)))[1]


class UsualPaths:
    """Finds the `routes` that a scenario may change, given their `answers` in the `first` scenario."""

    def __init__(
        self, table: RouteTable, routes: Sequence[Route], answers: Sequence[RouteAnswer], first: Scenario
    ) -> None:
        self._table = table
        self._number_at = {table.position_of(route): number for number, route in enumerate(routes)}
        # A lost route may lose or regain its links, and a late one may get another budget. If the first scenario has
        # failures, any path may use an element that works again.
        self._always = {
            number for number, answer in enumerate(answers) if answer.status != "holds" or any(first.failure)
        }
        rows = []
        for number, answer in enumerate(answers):
            if number not in self._always:
                rows += [(number, answer.dest, hop.tail, hop.link) for hop in answer.walks[0].hops]
                rows.append((number, answer.dest, answer.dest, -1))
        #: Each broker that a message visits: the number of its route, its destination, the broker and the next link.
        self._steps = np.array(rows, np.int64).reshape(len(rows), 4).T

    def affected(self, scenario: Scenario) -> list[int]:
        """Return the routes that lose a link or a broker, get another routing entry, or have an unsafe uplink."""
        overlay, colour = self._table.overlay, self._table.colour_of(scenario)
        number, dest, broker, link = self._steps
        is_affected = np.append(overlay.failed_link[colour], False)[link] | overlay.failed_broker[colour][broker]
        if overlay.delta_key.size:
            keys = overlay.keys.pack(colour, dest, broker)
            at = np.minimum(np.searchsorted(overlay.delta_key, keys), overlay.delta_key.size - 1)
            is_affected |= overlay.delta_key[at] == keys
        affected = self._always.union(number[is_affected].tolist())
        if self._table.topology.uplinks == "one":
            unsafe = self._table.outcomes.unsafe_uplinks(colour)
            affected.update(self._number_at[position] for position in unsafe if position in self._number_at)
        return sorted(affected)


class Measurements(NamedTuple):
    """The results of all routes in one colour, as parallel arrays.

    `source` and `dest` are the brokers that serve the ends, or -1. `hops` is `NEVER` unless the message arrives.
    `latency` is in the exact unit of `Delays`.
    """

    source: NDArray[np.int32]
    dest: NDArray[np.int32]
    hops: NDArray[np.int32]
    latency: NDArray[Any]

    @property
    def arrives(self) -> NDArray[np.bool_]:
        """Return the mask of the routes whose message arrives."""
        return np.not_equal(self.hops, NEVER)

    def has_arrived(self, position: int) -> bool:
        """Return whether the message of one route arrives."""
        return bool(self.hops[position] != NEVER)

    @property
    def is_down(self) -> NDArray[np.bool_]:
        """Return the mask of the routes with an end that no broker serves."""
        return (self.source < 0) | (self.dest < 0)


def required_routes(topology: Topology) -> Needs:
    """Return the routes of the topics, including those within one broker, which a budget or a takeover can break."""
    count = len(topology.brokers)
    return Needs.of(count, topology.topics, range(count))


class RouteOutcomes:
    """The outcomes of some sorted `routes` in every colour of an overlay. Methods take a position in `routes`."""

    def __init__(self, topology: Topology, overlay: Overlay, routes: NDArray[np.int64]) -> None:
        self.topology = topology
        self.overlay = overlay
        self.routes = routes
        processing = [broker.processing_ms for broker in topology.brokers]
        sources, dests = overlay.keys.split_pair(routes)
        self._timings = timings(overlay, processing, sources, dests, topology.takeover)
        self.delays = self._timings.delays
        # `Timings` lists the routes that differ from the base tables, sorted by route. Index them by colour.
        self._by_colour = np.argsort(self._timings.colour, kind="stable")
        self._colour_start = np.searchsorted(self._timings.colour[self._by_colour], np.arange(overlay.colours + 1))
        self._last: tuple[int, Measurements] | None = None
        self._unsafe: dict[int, UplinkRoute] = {}

    @cached_property
    def uplinks(self) -> UplinkFaults:
        """Return the paths over the other uplinks."""
        return UplinkFaults(self.topology, self.overlay, self.routes, self.budgeted_topics)

    def unsafe_uplinks(self, colour: int) -> dict[int, UplinkRoute]:
        """Return the path of each route that takes its result in a colour from a choice of uplinks."""
        if self.topology.uplinks == "one":
            self.measure(colour)
        return self._unsafe

    def measure(self, colour: int) -> Measurements:
        """Return the results of all routes in a colour. The caller must not change the arrays."""
        if self._last is not None and self._last[0] == colour:
            return self._last[1]
        timed = self._timings
        changes = self._by_colour[self._colour_start[colour] : self._colour_start[colour + 1]]
        changed = timed.pair[changes]
        measured = Measurements(timed.source.copy(), timed.dest.copy(), timed.hops.copy(), timed.latency.copy())
        measured.source[changed] = timed.colour_source[changes]
        measured.dest[changed] = timed.colour_dest[changes]
        measured.hops[changed] = timed.colour_hops[changes]
        measured.latency[changed] = timed.colour_latency[changes]
        if self.topology.uplinks == "one" and self.overlay.transit is not None:
            self._unsafe = self.uplinks.in_colour(colour, measured.source, measured.dest, measured.arrives)
            for position, route in self._unsafe.items():
                measured.hops[position] = route.hops if route.path.arrives else NEVER
                measured.latency[position] = route.latency_ms // timed.delays.unit
        self._last = colour, measured
        return measured

    def has_failure(self, colour: int) -> bool:
        """Return whether anything is down in a colour."""
        return bool(self.overlay.failed_link[colour].any() or self.overlay.failed_broker[colour].any())

    def late_topics(self, colour: int, unbound: Container[str | None] = ()) -> dict[int, list[str]]:
        """Return the topics whose budget each route exceeds in a colour, by its position. Skip the `unbound` ones."""
        needs = self._budgeted_needs
        is_late = needs.lengths(colour).is_late
        late: dict[int, list[str]] = defaultdict(list)
        for position, topic in zip(needs.position[is_late].tolist(), needs.topic[is_late].tolist(), strict=True):
            if (name := needs.topics[topic].name) not in unbound:
                late[position].append(name)
        return dict(late)

    @cached_property
    def _budgeted_needs(self) -> TopicNeeds:
        return TopicNeeds(self, [topic for topic in self.topology.topics if has_budget(topic)])

    @cached_property
    def budgeted_topics(self) -> dict[int, list[Topic]]:
        """Return the topics with a budget that need each route, by its position."""
        needs = self._budgeted_needs
        by_position: dict[int, list[Topic]] = defaultdict(list)
        for position, topic in zip(needs.position.tolist(), needs.topic.tolist(), strict=True):
            by_position[position].append(needs.topics[topic])
        return dict(by_position)


class NeedLengths(NamedTuple):
    """The lengths of some needs, their latency budgets, and whether they exceed a budget, as parallel arrays.

    A need without that budget, or without an arrival, has the length -1.
    """

    hops: NDArray[Any]
    latency: NDArray[Any]
    most_latency: NDArray[Any]
    is_late: NDArray[np.bool_]


class TopicNeeds:
    """The *needs* of some topics: each has the index of a `topic`, and the `position` of a route that it requires."""

    def __init__(self, outcomes: RouteOutcomes, topics: Sequence[Topic]) -> None:
        self.topics, self._outcomes = topics, outcomes
        needs = Needs.of(outcomes.overlay.n, topics, range(outcomes.overlay.n))
        positions = np.searchsorted(outcomes.routes, needs.pair)
        is_measured = np.append(outcomes.routes, -1)[positions] == needs.pair
        self.topic, self.position = needs.topic[is_measured], positions[is_measured]
        self._most_hops = self._by_need([topic.max_hops for topic in topics])
        self._most_latency = {}
        for has_failure in (False, True):
            budgets = [topic.latency_budget(has_failure=has_failure) for topic in topics]
            delays = [None if budget is None else outcomes.delays.within(budget) for budget in budgets]
            self._most_latency[has_failure] = self._by_need(delays)

    def _by_need(self, limits: Sequence[int | None]) -> NDArray[Any]:
        known = [_NO_BUDGET if limit is None else limit for limit in limits]
        # Python integers keep the comparison with a huge limit exact.
        by_topic: NDArray[Any] = np.array(known, np.int64 if max(known, default=0) < 1 << 62 else np.object_)
        by_need: NDArray[Any] = by_topic[self.topic]
        return by_need

    def lengths(self, colour: int) -> NeedLengths:
        """Compare the needs with their budgets in a colour."""
        measured = self._outcomes.measure(colour)
        most_latency = self._most_latency[self._outcomes.has_failure(colour)]
        arrives = measured.arrives[self.position]
        hops = np.where(arrives & (self._most_hops != _NO_BUDGET), measured.hops[self.position], -1)
        latency = np.where(arrives & (most_latency != _NO_BUDGET), measured.latency[self.position], -1)
        return NeedLengths(hops, latency, most_latency, (hops > self._most_hops) | (latency > most_latency))
