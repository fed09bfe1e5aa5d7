"""Draw the routes of the requirements of a bridged topology in each failure scenario.

A *route* leads from one publishing broker to one subscriber. A `RouteSet` holds the routes of a requirement to one
subscriber, with its publishers as a bit set of broker indices. A *state* is the index of a scenario in the diagram, and
state 0 is normal operation. A *key* is the name of a requirement's topic. `momlint.tools.view.bridged` calls
`BridgedRoutes.trace`.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain, islice, product
from typing import TYPE_CHECKING, Final, NamedTuple, TypeVar

from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.delays import time_limit, written_time
from momlint.analysers.bridged.model.requirements import Requirement, Subscriber
from momlint.analysers.bridged.model.scenarios import Scenario
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.route_results import Result, RouteResults, RouteSet, ScenarioResults
from momlint.analysers.bridged.search.arrivals import members_of
from momlint.base.clock import cpu_seconds, limited
from momlint.base.errors import ReplayError
from momlint.base.phrasing import joined
from momlint.findings.masking import mask
from momlint.findings.verdict import Condition, Standing, State
from momlint.model.topology.resolved import Topic
from momlint.tools.flow.conditions import CheckedCondition
from momlint.tools.view.bridged_lengths import LongestRoute, longest_routes
from momlint.tools.view.conditions import HopConditions
from momlint.tools.view.form import DrawnPath, Pair, PairDelivery, Picture, RouteEnd, SourceLocations, Status
from momlint.tools.view.requirements import MAX_ALL_ROUTES, MAX_ROUTES, VIOLATIONS, Traced
from momlint.tools.view.results import LostMessage
from momlint.tools.view.route_paths import RoutePaths, Trail, hops_of

if TYPE_CHECKING:
    from collections.abc import Callable

    from momlint.analysers.bridged.model.form import Relay
    from momlint.findings import Finding
    from momlint.findings.verdict import RequirementState
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved_clients import ClientEnd
    from momlint.tools.view.standbys import Standbys

#: The numbers of requirements whose paths are drawn and whose budgets are measured, times the scenarios.
_MAX_PATHS, _MAX_MEASURED = 1_500, 20_000
#: The requirements whose paths are drawn, times the scenarios and the links. A page has those of a few in any case.
_PATH_WORK, _FEWEST_PATHS = 2_000_000, 10
#: Of the brokers in ``never`` that no message reaches, the page lists this many over all requirements.
_MAX_BLOCKED = 2_000
#: This many routes between the ends of a witness are searched for its lost message.
_MAX_CANDIDATES = 20

T = TypeVar("T")
_STATUSES: Final[dict[Result, Status]] = {
    "ok": "ok",
    "exempt": "exempt",
    "lost": "lost",
    "refused": "lost",
    "stalled": "lost",
    "late": "late",
    "blocked": "blocked",
    "leaks": "leaks",
    "unknown": "open",
}


class _Route(NamedTuple):
    """The route from the broker `source` in the `RouteSet` with the index `number`."""

    number: int
    source: int


class BridgedRoutes:
    """The routes of one topology. `declared` has all links. In `working`, the broken links forward nothing."""

    def __init__(
        self,
        loaded: LoadedTopology,
        picture: Picture,
        places: SourceLocations,
        standbys: Standbys,
        *,
        declared: Relay,
        working: Relay,
    ) -> None:
        self._loaded, self._picture, self._places, self._standbys = loaded, picture, places, standbys
        most_blocked = max(1, _MAX_BLOCKED // max(1, len(declared.topology.topics)))
        self._results = RouteResults(Outcomes(working, "graph"), declared=declared.topology, most_blocked=most_blocked)
        self._sets = self._results.sets
        #: The entry of ``topics`` that each requirement belongs to. It is empty for ``subscriptions``.
        self._entries = {required.topic.name: required.entry or "" for required in self._results.requirements}
        self._conditions = HopConditions(picture, loaded, places)

    def trace(
        self, scenarios: Sequence[Scenario], records: Mapping[str, RequirementState], seconds: float
    ) -> Iterator[Traced]:
        """Yield the requirements of the verdict with their routes. Mark the scenarios that are too large for that."""
        deadline = cpu_seconds() + seconds
        results: dict[int, ScenarioResults] = {}
        for state, scenario in enumerate(scenarios):
            if (result := _within(deadline, partial(self._results.of, scenario))) is not None:
                results[state] = result
        for result in results.values():
            # A later scenario may have added the routes on which it leaks.
            result.publishers += ({"blocked": routes.publishers} for routes in self._sets[len(result.publishers) :])
        keys = self._most_useful_first(records)
        longest = self._longest(scenarios, results, keys, seconds)
        chosen = self._chosen(records, results, longest)
        with_paths = self._worth_paths(keys, chosen, len(results))
        drawn = [route for routes in chosen.values() for route in routes]
        deadline = cpu_seconds() + seconds
        deliveries: dict[int, dict[_Route, PairDelivery]] = {}
        for state, result in results.items():
            deliveries[state] = self._deliveries(scenarios[state], result, drawn, has_paths=False)
            draw_paths = partial(self._deliveries, scenarios[state], result, with_paths, has_paths=True)
            deliveries[state] |= _within(deadline, draw_paths) or {}
        for state in range(len(scenarios)):
            self._picture.states[state] = self._picture.states[state]._replace(lacks_routes=state not in results)
        counts = self._counts(results)
        topics = {topic.name: number for number, topic in enumerate(self._picture.topics) if not topic.is_example}
        for key, routes in chosen.items():
            topic_indices = (topics[key],) if key in topics else ()
            lengths = {
                state: (tuple(route.length for route in measured), routes.index(_tightest(measured)))
                for state, measured in longest[key].items()
            }
            yield Traced(
                records[key],
                [self._pair(route, records[key], topic_indices, deliveries) for route in routes],
                counts[key],
                lengths,
            )

    def trace_witness(self, finding: Finding, scenario: Scenario, seconds: float) -> None:
        """Add the path of the lost message of a finding whose witness names only the ends of a route."""
        assert finding.witness is not None
        traced = _within(cpu_seconds() + seconds, partial(self._lost_message, finding, scenario))
        if traced is not None:
            self._picture.lost_messages[finding.witness] = traced

    def _lost_message(self, finding: Finding, scenario: Scenario) -> LostMessage | None:
        """Search the routes of a finding for a lost message, first as the links are written and then under picks.

        If every message can arrive, return the path of the first, which a choice at run time may divert.
        """
        routes = [*islice(self._between_ends(finding, scenario), _MAX_CANDIDATES)]
        picked = islice(_single_picks(scenario, routes), _MAX_CANDIDATES)
        for attempt, route in chain(product([scenario], routes), product(picked, routes[:2])):
            if (traced := self._lost_on(route, attempt, may_arrive=False)) is not None:
                return traced
        return self._lost_on(routes[0], scenario, may_arrive=True) if routes else None

    def _lost_on(self, route: Requirement, scenario: Scenario, *, may_arrive: bool) -> LostMessage | None:
        """Return the message that a requirement with one publisher and one subscriber loses, if there is one."""
        everything, moved, picture = self._results.requirements, scenario.moved, self._picture
        key, (home,), (home_subscriber,) = route.topic.name, route.publishers, route.subscribers
        source, subscriber = moved.publishers.get(home, home), home_subscriber.moved(moved.subscribers)
        if source is None or subscriber is None:
            return None
        trail = RoutePaths(scenario, everything, [route]).trail(key, source, subscriber, is_lost=True)
        if trail.is_accepted and not may_arrive:
            return None
        description = self._loss(trail, source, subscriber.broker, self._name(subscriber.broker))
        way, usual = picture.way(self._drawn(source, trail, description, arrives=False)), None
        if scenario.failed:
            normal = RoutePaths(Scenario(scenario.normal, ()), everything, [route])
            trail = normal.trail(key, home, home_subscriber, is_lost=False)
            usual = picture.way(self._drawn(home, trail, "", arrives=trail.is_accepted))
        arcs = (
            arc for arc in scenario.changed.values() if arc and (arc.tail == source or arc.head == subscriber.broker)
        )
        return LostMessage(way, usual, tuple(map(self._standbys.of, arcs)))

    def _between_ends(self, finding: Finding, scenario: Scenario) -> Iterator[Requirement]:
        """Yield each route between the ends of a finding's witness as a requirement, those of its topics first.

        A subscription has no requirement if no publisher is declared, so the witness's own topic comes last.
        """
        witness, moved = finding.witness, scenario.moved
        assert witness is not None
        numbers = {mask(broker.id): number for number, broker in enumerate(self._picture.brokers)}
        source, destination = numbers.get(witness.source or ""), numbers.get(witness.destination or "")
        # A witness may name the broker that has taken over an end.
        sources = {source, *(home for home, target in moved.publishers.items() if target == source)}
        goals = {destination, *(home for home, target in moved.subscribers.items() if target == destination)}
        topics = set(finding.affected.topics if finding.affected else ())
        for requirement in sorted(self._results.requirements, key=lambda entry: entry.label not in topics):
            for home in filter(sources.__contains__, requirement.publishers):
                for subscriber in requirement.subscribers:
                    if subscriber.broker in goals or (subscriber.queue and subscriber.queue.broker in goals):
                        yield requirement._replace(publishers=(home,), subscribers=(subscriber,), never=(), readers=())
        if witness.topic and source is not None and destination is not None:
            brokers = scenario.normal.topology.brokers
            name, place = witness.topic.removeprefix(brokers[source].prefix), brokers[destination].place
            topic = Topic(name, place, (source,), (destination,))
            yield Requirement(topic, (source,), (Subscriber(destination, place),), never=())

    def _most_useful_first(self, records: Mapping[str, RequirementState]) -> list[str]:
        """Order the keys: those that do not hold come first, and the entries of ``topics`` take turns."""
        turns: Counter[tuple[str, int]] = Counter()
        ranks = {}
        for key in sorted(records.keys() & self._entries.values()):
            record = records[key]
            turns[record.file, record.line] += 1
            ranks[key] = record.state is State.HOLDS, turns[record.file, record.line]
        return sorted(ranks, key=ranks.__getitem__)

    def _worth_paths(self, keys: Sequence[str], chosen: Mapping[str, Sequence[_Route]], scenarios: int) -> list[_Route]:
        """Return the routes whose paths to draw in a number of `scenarios`."""
        most = max(MAX_ROUTES, _MAX_PATHS // max(1, scenarios))
        most = min(most, max(_FEWEST_PATHS, _PATH_WORK // max(1, scenarios * len(self._picture.links))))
        if len(keys) > most:
            self._picture.notes.append(f"The page has the paths of {most:,} of {len(keys):,} requirements.")
        return [route for key in keys[:most] for route in chosen[key]]

    def _longest(
        self, scenarios: Sequence[Scenario], results: Mapping[int, ScenarioResults], keys: Sequence[str], seconds: float
    ) -> dict[str, dict[int, list[LongestRoute]]]:
        """Return the longest route for each budget, by key and then by state."""
        by_entry: dict[str | None, list[Requirement]] = defaultdict(list)
        for requirement in self._results.requirements:
            by_entry[requirement.entry].append(requirement)
        ordered = (requirement for key in keys for requirement in by_entry[key])
        budgeted = [entry for entry in ordered if entry.topic.has_latency_budget or entry.topic.max_hops is not None]
        longest: dict[str, dict[int, list[LongestRoute]]] = defaultdict(dict)
        if not budgeted or not results:
            return longest
        deadline, most = cpu_seconds() + seconds, _MAX_MEASURED // len(results)
        is_whole = len(budgeted) <= most
        for state, result in results.items():
            measure = partial(longest_routes, self._results, budgeted[:most], replace(scenarios[state]), result)
            measured = _within(deadline, measure)
            if measured is None:
                is_whole = False
                if self._picture.states[state].is_tolerated:
                    self._picture.tolerated = "some"
                continue
            for key, routes in measured.items():
                if routes:
                    by_state = longest[self._entries[key]]
                    by_state[state] = _longest_by_unit([*by_state.get(state, ()), *routes])
        if not is_whole:
            self._picture.notes.append("The table of topics omits some latencies and hops: they are too costly.")
        return longest

    def _counts(self, results: Mapping[int, ScenarioResults]) -> dict[str, dict[int, Counter[Status]]]:
        """Count the routes with each status, by requirement and then by scenario."""
        counts: dict[str, dict[int, Counter[Status]]] = defaultdict(lambda: defaultdict(Counter))
        for state, result in results.items():
            for routes, by_result in zip(self._sets, result.publishers, strict=True):
                for name, publishers in by_result.items():
                    counts[routes.requirement.entry or ""][state][_STATUSES[name]] += publishers.bit_count()
            for key, blocked in (+self._results.unlisted).items():
                counts[self._entries[key]][state]["blocked"] += blocked
        return counts

    def _chosen(
        self,
        records: Mapping[str, RequirementState],
        results: Mapping[int, ScenarioResults],
        longest: Mapping[str, Mapping[int, Sequence[LongestRoute]]],
    ) -> dict[str, list[_Route]]:
        """Choose the routes to draw: a violated and the longest one of each scenario, other violated ones, then any."""
        examples: dict[tuple[str, int], _Route] = {}
        violated = [0] * len(self._sets)  # For each set, the publishers whose route is violated in any scenario.
        for state, result in results.items():
            for number, by_result in enumerate(result.publishers):
                for name, publishers in by_result.items():
                    if _STATUSES[name] in VIOLATIONS:
                        violated[number] |= publishers
                        key = self._entries[self._sets[number].requirement.topic.name]
                        examples.setdefault((key, state), _Route(number, next(members_of(publishers))))
        chosen: dict[str, dict[_Route, None]] = {key: {} for key in self._entries.values()}
        for (key, _), route in examples.items():
            chosen[key][route] = None
        for key, by_state in longest.items():
            chosen[key] |= dict.fromkeys(map(_tightest, by_state.values()))

        # Fill each requirement's share of the page.
        max_routes = min(MAX_ROUTES, max(1, MAX_ALL_ROUTES // max(1, len(chosen))))
        all_publishers = [routes.publishers for routes in self._sets]
        for number, publishers in (*enumerate(violated), *enumerate(all_publishers)):
            selected = chosen[self._entries[self._sets[number].requirement.topic.name]]
            room = max(0, max_routes - len(selected))
            new_sources = (source for source in members_of(publishers) if (number, source) not in selected)
            for source in list(islice(new_sources, room)):
                selected[_Route(number, source)] = None
        return {key: sorted(routes) for key, routes in chosen.items() if key in records}

    def _pair(
        self,
        route: _Route,
        record: RequirementState,
        topics: tuple[int, ...],
        deliveries: Mapping[int, Mapping[_Route, PairDelivery]],
    ) -> Pair:
        routes = self._sets[route.number]
        subscriber = routes.subscriber
        usual = deliveries[0][route] if 0 in deliveries else PairDelivery("open", ())
        others = {state: self._compared(by_route[route], usual) for state, by_route in deliveries.items()}
        queue = subscriber.queue
        receiver = self._end(subscriber.client, record, usual)._replace(queue=mask(queue.name) if queue else "")
        return Pair(
            tail=route.source,
            head=queue.broker if queue else subscriber.broker,
            label=f"never {record.topic}" if routes.is_forbidden else record.topic,
            topics=topics,
            usual=usual,
            others=others,
            ends=(self._end(routes.client, record, usual), receiver),
        )

    def _end(self, client: ClientEnd | None, record: RequirementState, usual: PairDelivery) -> RouteEnd:
        """Describe one end of a route. `client` is None if the requirement names only a broker there."""
        if client is None or not usual.ways:
            return RouteEnd(mask(client.name) if client else "")
        refusal = self._results.refusals.get((record.topic, client.name), "")
        return self._conditions.of_client(client, record, refusal, works=usual.status == "ok")

    def _compared(self, delivery: PairDelivery, usual: PairDelivery) -> PairDelivery:
        """Mark a delivery as ``moved`` if it succeeds on another path than in normal operation."""
        is_moved = delivery.status == "ok" and delivery.ways != usual.ways
        return delivery._replace(status="moved") if is_moved else delivery

    def _deliveries(
        self, scenario: Scenario, results: ScenarioResults, drawn: Sequence[_Route], *, has_paths: bool
    ) -> dict[_Route, PairDelivery]:
        """Describe the result of each drawn route in a scenario. Without `has_paths`, skip the search for paths."""
        scenario = replace(scenario)  # This copy caches the topology, which is then freed.
        paths = RoutePaths(scenario, self._results.requirements, self._narrowed(drawn)) if has_paths else None
        deliveries = {}
        for route in drawn:
            by_result = results.publishers[route.number]
            result = next(name for name, publishers in by_result.items() if publishers >> route.source & 1)
            if paths is None:
                way = DrawnPath((), (), (), "the path is too costly to draw; use `momlint why`", result == "ok")
            else:
                way = self._way(route, result, scenario, results, paths)
            deliveries[route] = PairDelivery(_STATUSES[result], (self._picture.way(way),))
        return deliveries

    def _narrowed(self, drawn: Sequence[_Route]) -> list[Requirement]:
        """Return the requirements with only the ends of the drawn routes that must deliver."""
        by_key: dict[str, list[tuple[RouteSet, int]]] = defaultdict(list)
        for number, source in drawn:
            if not self._sets[number].is_forbidden:
                by_key[self._sets[number].requirement.topic.name].append((self._sets[number], source))
        return [
            drawn_routes[0][0].requirement._replace(
                publishers=tuple(dict.fromkeys(source for _, source in drawn_routes)),
                subscribers=tuple(dict.fromkeys(routes.subscriber for routes, _ in drawn_routes)),
                never=(),
                readers=(),
            )
            for drawn_routes in by_key.values()
        ]

    def _way(
        self, route: _Route, result: Result, scenario: Scenario, results: ScenarioResults, paths: RoutePaths
    ) -> DrawnPath:
        """Return the path of a route in a scenario, with a description of its result."""
        routes, moved = self._sets[route.number], scenario.moved
        key = routes.requirement.topic.name
        source, subscriber = (
            moved.publishers.get(route.source, route.source),
            routes.subscriber.moved(moved.subscribers),
        )
        if routes.is_forbidden:
            return self._forbidden_way(routes, source, result, results)
        if result == "exempt" or source is None or subscriber is None:
            ends = (route.source, moved.publishers), (routes.subscriber.broker, moved.subscribers)
            failed = [*dict.fromkeys(self._name(end) for end, targets in ends if targets.get(end, end) is None)]
            reason = "the scenario leaves no links between its ends"
            if failed:
                reason = f"no broker takes over the clients of {joined(failed)}"
            return DrawnPath((), (), (), f"exempt: {reason}", arrives=True)
        trail = paths.trail(key, source, subscriber, is_lost=result == "lost")
        destination = self._name(subscriber.broker)
        if subscriber.queue is not None:
            destination = f"`{subscriber.queue.name}` at {self._name(subscriber.queue.broker)}"
        if result == "lost":
            description = self._loss(trail, source, subscriber.broker, destination)
        elif result == "stalled":
            store = results.stores[key]
            description = f"the {store.noun}{f' `{store.name}`' if store.name else ''} may not be writable"
        elif result == "refused":
            description = "a client cannot use its broker"
        else:
            description = f"arrives at {destination}" + (f" as `{trail.name}`" if trail.hops else "")
            if trail.time is not None:
                description += f" in {written_time(trail.time)} ms"
            if result == "late":
                description += f", but {_overrun(routes.requirement.topic, trail, scenario)}"
        return self._drawn(source, trail, description, arrives=result == "ok")

    def _loss(self, trail: Trail, source: int, goal: int, destination: str) -> str:
        """Explain why the message on `trail` does not arrive. `destination` names the subscriber at broker `goal`."""
        last = trail.hops[-1][0].head if trail.hops else source
        if trail.is_accepted:
            return f"takes this path to {destination} only under some choices at run time"
        if last == goal:
            return f"reaches {self._name(goal)} as `{trail.name}`, which the subscriber does not accept"
        if trail.refusal is None:
            return f"no working link leads from {self._name(source)} to {destination}"
        return f"`{trail.name}` stops at {self._name(last)}"

    def _forbidden_way(
        self, routes: RouteSet, source: int | None, result: Result, results: ScenarioResults
    ) -> DrawnPath:
        """Return the path on which a message reaches a forbidden subscriber, or an empty path if none does."""
        reader, key = routes.subscriber.client, routes.requirement.topic.name
        target = f"the client {reader.name}" if reader else self._name(routes.subscriber.broker)
        if result == "blocked" or source is None:
            return DrawnPath((), (), (), f"no message reaches {target}", arrives=True)
        description = f"reaches {target}" if result == "leaks" else f"the rights of {target} are unknown"
        for trip in results.verdict.forbidden:
            is_target = (
                trip.reader.name == reader.name if trip.reader and reader else trip.route[1] == routes.subscriber.broker
            )
            if is_target and trip.source == source and trip.requirement.topic.name == key:
                trail = Trail(hops_of(trip.relay or results.verdict.relay, trip.path))
                return self._drawn(source, trail, description, arrives=False)
        return DrawnPath((source,), (), (), description, arrives=False)

    def _drawn(self, source: int, trail: Trail, says: str, *, arrives: bool) -> DrawnPath:
        """Convert a trail to a path of the diagram. A link that refuses the message becomes its last hop."""
        hops = [*trail.hops]
        checks = [self._conditions.of_link(arc.link) for arc, _ in hops]
        if (refusal := trail.refusal) is not None:
            hops.append((refusal, refusal.place))
            stop = CheckedCondition(Condition.FILTER, Standing.BROKEN, f"the link does not forward `{trail.name}`")
            checks.append(self._conditions.of_link(refusal.link, stop))
        return DrawnPath(
            stops=(source, *(arc.head for arc, _ in hops)),
            cables=tuple(self._standbys.of(arc) for arc, _ in hops),
            lines=tuple(self._places.of(self._loaded, place) for _, place in hops),
            says=says,
            arrives=arrives,
            refused=refusal is not None,
            checks=tuple(checks),
        )

    def _name(self, broker: int) -> str:
        return self._picture.brokers[broker].id


def _single_picks(scenario: Scenario, routes: Sequence[Requirement]) -> Iterator[Scenario]:
    """Yield a scenario under each other pick of one address, starting with the addresses at the ends of some routes."""
    ends = {end for route in routes for end in (*route.publishers, route.subscribers[0].broker)}
    links = [link for link in scenario.normal.topology.links if link.address_choices]
    links.sort(key=lambda link: ends.isdisjoint((link.tail, link.head)))
    choices = {choice.name: choice for link in links for choice in link.address_choices}
    for name, choice in choices.items():
        yield from (replace(scenario, way={name: position}) for position in range(1, len(choice.brokers)))


def _longest_by_unit(measured: Sequence[LongestRoute]) -> list[LongestRoute]:
    """Return the longest route for each budget. An entry has several if it shares the publishers of others."""
    by_unit: dict[str, LongestRoute] = {}
    for route in measured:
        by_unit[route.length.unit] = max(by_unit.get(route.length.unit, route), route, key=lambda other: other.length)
    return [*by_unit.values()]


def _tightest(measured: Sequence[LongestRoute]) -> _Route:
    """Return the route that leaves its budget the least room."""
    _, number, source = max(measured, key=lambda route: route.length.load)
    return _Route(number, source)


def _within(deadline: float, compute: Callable[[], T]) -> T | None:
    """Return the result of a search, or None if it is too large or does not end before a deadline in CPU time."""
    seconds = deadline - cpu_seconds()
    try:
        return limited(seconds, compute) if seconds > 0 else None
    except (TooLarge, ReplayError):
        return None


def _overrun(topic: Topic, trail: Trail, scenario: Scenario) -> str:
    """Name the budget that a late route exceeds."""
    limit = time_limit(scenario.relay, topic)
    if limit is not None and (trail.time or 0) > limit:
        return f"the budget is {written_time(limit)} ms"
    if topic.max_hops is None:
        return "exceeds its latency budget under other choices at run time"
    return f"needs more hops than {topic.max_hops}"
