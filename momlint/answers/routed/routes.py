"""Defines `RoutedAnswers`, the routed implementation of `momlint.answers.records.Answers`.

- `Scenarios` names and lists the failures.
- `changing_failures` and `worst_failures` find the tolerated failures that matter to a route or a budget, without
  listing them all.
- `sharing_of` finds out whether the routers copy a message for each subscriber of its topic.
- `Tallies` counts the routes of each topic with each status. It reads the arrays of `RouteOutcomes`, and follows no
  walk. A *need* is one route of one topic.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Container, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from momlint.answers.records import (
    Answers,
    Damage,
    Hop,
    Length,
    Route,
    RouteAnswer,
    Sharing,
    Status,
    Tally,
    ViolatedRoutes,
    Walk,
    WorstFailure,
    damage_of,
)
from momlint.answers.routed.walks import NeedLengths, RouteTable, RouteTopics, TopicNeeds, UsualPaths, Walks
from momlint.model.failures import NOTHING_FAILED, Failure, Move, Scenario
from momlint.model.routed.arcs import Elements
from momlint.model.routed.budgets import BudgetModel
from momlint.model.routed.overlay import Keys
from momlint.model.routed.required_routes import Needs
from momlint.model.topology.covering import covers, is_filter
from momlint.model.topology.resolved import Topic
from momlint.model.topology.service_levels import IntolerantEntries, service_levels
from momlint.model.topology.takeover import ROLES, server_of
from momlint.prove.routed.budgets.lengths import Aspect, Router, RouteSearch, WorstRoute
from momlint.prove.routed.cases import FailureSearch
from momlint.prove.routed.graph.latency import served_ends
from momlint.prove.routed.next_hops.build import build
from momlint.prove.routed.recovery.colours import always_computes_paths, count_tolerated, groups_of, tolerated
from momlint.prove.routed.uplinks.walks import Scenario as UplinkScenario
from momlint.prove.routed.uplinks.walks import Target

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.findings import Witness
    from momlint.model.topology.resolved import Topology


#: `tallies` searches this many routes for a tie. It leaves the others in doubt.
_MAX_TIE_SEARCHES = 10_000

#: The most tolerated failures that `changing_failures` lists.
MAX_FAILURES = 1_000

#: The statuses of a need, from the best example to the worst.
_STATUSES: Final[tuple[Status, ...]] = ("lost", "late", "holds", "exempt", "down")
_LOST, _LATE, _HOLDS, _EXEMPT, _DOWN = range(len(_STATUSES))


class Scenarios:
    """The scenarios of one topology."""

    def __init__(self, topology: Topology) -> None:
        self.topology = topology
        self._elements = Elements.of(topology)
        self._intolerant = IntolerantEntries(topology)

    def scenario(self, failed: Sequence[str] = (), colour: str | None = None) -> Scenario:
        """Return a declared scenario, or else the one in which some links, brokers and groups are down."""
        if colour is not None:
            return self.declared()[[declared.name for declared in self.topology.colours].index(colour)]
        return self.scenario_of(self._failure_named(failed))

    def witnessed(self, witness: Witness) -> Scenario | None:
        """Return the colour or the cut of a witness, or else normal operation. Return None if it has no answers."""
        scenario = self.scenario(witness.cut)
        for declared in self._declared:
            if declared.colour is not None and self.topology.colours[declared.colour].name == witness.colour:
                scenario = declared
        return scenario if self.has_next_hops(scenario) and not self.is_incomplete(scenario) else None

    def _failure_named(self, names: Sequence[str]) -> Failure:
        topology = self.topology
        links = {number for number, link in enumerate(topology.links) if link.id in names}
        brokers = {number for number, broker in enumerate(topology.brokers) if broker.id in names}
        for group in topology.groups:
            if group.name in names:
                links.update(group.links)
                brokers.update(group.brokers)
        return Failure.of(links, brokers)

    def scenario_of(self, failure: Failure) -> Scenario:
        """Return the scenario of a failure. It has the first colour that declares exactly that failure."""
        return self._by_failure.get(failure) or self._described(failure, None)

    def declared(self) -> list[Scenario]:
        """Return the scenario of each declared colour."""
        return [*self._declared]

    def is_incomplete(self, scenario: Scenario) -> bool:
        """Return whether the colour of a scenario names an element that is unknown."""
        return scenario.colour is not None and self.topology.colours[scenario.colour].incomplete

    def has_next_hops(self, scenario: Scenario) -> bool:
        """Return whether a scenario can be answered. Recovery tables cover only the declared colours."""
        is_default = not self.topology.colours_declared and not any(scenario.failure)
        return self.topology.recovery_rows is None or scenario.colour is not None or is_default

    @cached_property
    def _declared(self) -> list[Scenario]:
        colours = self.topology.colours if self.topology.colours_declared else ()
        failures = (Failure.of(colour.failed_links, colour.failed_brokers) for colour in colours)
        return [self._described(failure, number) for number, failure in enumerate(failures)]

    @cached_property
    def _by_failure(self) -> dict[Failure, Scenario]:
        return {scenario.failure: scenario for scenario in self._declared[::-1] if not self.is_incomplete(scenario)}

    def _described(self, failure: Failure, colour: int | None) -> Scenario:
        topology = self.topology
        links, brokers = sorted(failure.links), sorted(failure.brokers)
        names = (*(topology.links[link].id for link in links), *(topology.brokers[broker].id for broker in brokers))
        moves = []
        for failed in brokers:
            for role in ROLES:
                if (target := server_of(topology.takeover, failed, role, failure.brokers.__contains__)) is not None:
                    moves.append(Move(failed, target, topology.takeover[failed].noun(role)))
        scenario = Scenario(failure, colour, names, tuple(dict.fromkeys(moves)))
        if not any(failure):
            return scenario
        is_written = failure in self._written
        intolerant = self._intolerant.of(
            lambda tolerate: self._elements.promises(tolerate, *failure),
            is_planned=colour is not None and not is_written,
        )
        return scenario._replace(is_tolerated=self._tolerates(failure), intolerant=intolerant, is_written=is_written)

    @cached_property
    def _written(self) -> set[Failure]:
        """Return the failures of the colours that ``plan`` has not added."""
        planned = self.topology.planned.scenarios if self.topology.planned else frozenset()
        colours = (colour for colour in self.topology.colours if colour.name not in planned)
        return {Failure.of(colour.failed_links, colour.failed_brokers) for colour in colours}

    def _tolerates(self, failure: Failure) -> bool:
        return self.topology.tolerate is not None and self._elements.promises(self.topology.tolerate, *failure)

    def count_tolerated(self) -> int:
        """Count the failures that ``tolerate`` covers, with normal operation. Groups make this an upper bound."""
        topology = self.topology
        if topology.tolerate is None:
            return 0
        return count_tolerated(len(topology.links), len(topology.brokers), topology.tolerate, len(topology.groups))

    def tolerated(self) -> list[Failure]:
        """Return the failures that ``tolerate`` covers, from normal operation to the largest."""
        topology = self.topology
        if topology.tolerate is None:
            return []
        failures = tolerated(len(topology.links), len(topology.brokers), topology.tolerate, groups_of(topology))
        return [Failure.of(*failure) for failure in failures]

    def sample_of_tolerated(self, cuts: Iterable[Sequence[str]], most: int) -> list[Failure]:
        """Choose a few tolerated failures: those of some `cuts`, and then some from all parts of the file."""
        assert self.topology.tolerate is not None
        failures = [failure for failure in map(self._failure_named, cuts) if any(failure) and self._tolerates(failure)]
        elements = self._elements
        single = [Failure.of(*elements.kills([element])) for element in elements.within(self.topology.tolerate)]
        of_brokers = [failure for failure in single if failure.brokers]
        for candidates in (of_brokers, single):
            failures += candidates[:: 2 * len(candidates) // most + 1]
        return [*dict.fromkeys(failures)][:most]


class RoutedAnswers(Scenarios, Answers):
    """The answers about a routed topology. The methods raise `InputTooLarge`.

    Each question needs next hops. Call `prepare` before asking about many routes or scenarios, to compute them at once.
    """

    def __init__(self, topology: Topology) -> None:
        super().__init__(topology)
        self._topics = RouteTopics(topology.topics)
        self._walks: Walks | None = None
        #: The names of the topics whose routes are all in the table of those walks.
        self._prepared: set[str] = set()

    def routes(self) -> Iterator[Route]:
        """Yield the routes of each topic. A topology without topics requires all pairs."""
        for topic in self.topology.topics:
            yield from self.routes_of(topic)
        if not self.topology.topics:
            brokers = range(len(self.topology.brokers))
            yield from (Route(publisher, subscriber) for publisher in brokers for subscriber in brokers)

    def routes_of(self, topic: Topic) -> Iterator[Route]:
        """Yield the routes of one topic, including those within one broker."""
        for publisher in topic.publishers:
            yield from (Route(publisher, subscriber, topic.name) for subscriber in topic.subscribers)

    def required_pairs(self, most: int) -> tuple[list[Route], int]:
        """Return the first pairs of different brokers that need a path, and the number of all."""
        count = len(self.topology.brokers)
        if self.topology.topics:
            pairs = self._needs.pairs
            return [Route(*Keys(count).split_pair(pair)) for pair in pairs[:most].tolist()], pairs.size
        routes = (route for route in self.routes() if route.publisher != route.subscriber)
        return [route for route, _ in zip(routes, range(most), strict=False)], count * (count - 1)

    @cached_property
    def _needs(self) -> Needs:
        return Needs.of(len(self.topology.brokers), self.topology.topics)

    def topics_of(self, route: Route, scenario: Scenario | None = None) -> list[Topic]:
        """Return the entries of ``topics`` that a route stands for, in file order. A `scenario` must bind them."""
        topics = self._topics.of(route.publisher, route.subscriber)
        if scenario is not None and scenario.unbound:
            topics = [topic for topic in topics if topic.name not in scenario.unbound]
        return topics if route.topic is None else [topic for topic in topics if topic.name == route.topic]

    def prepare(self, routes: Iterable[Route], scenarios: Sequence[Scenario], topics: Sequence[Topic] = ()) -> None:
        """Compute the next hops for some routes and for all routes of some `topics`, in some scenarios."""
        self.use(RouteTable.of(self.topology, routes, scenarios, topics))
        self._prepared = {topic.name for topic in topics}

    def use(self, table: RouteTable) -> None:
        """Answer from a table of the same topology."""
        self._walks = Walks(table)
        self._prepared = set()

    def walks_for(self, route: Route, scenario: Scenario) -> Walks:
        """Return the walks of a table that has a route and a scenario."""
        if self._walks is None or not self._walks.table.has(route, scenario):
            self.prepare([route], [scenario])
        assert self._walks is not None
        return self._walks

    def of(self, route: Route, scenario: Scenario, *, is_brief: bool = False) -> RouteAnswer:
        """Return what happens to a route in a scenario.

        An answer that `is_brief` suits many routes. It has no ties, and has the other uplinks only if one is faulty.
        """
        topics = self.topics_of(route, scenario)
        answer = self._for_topics(route, scenario, topics, is_brief=is_brief)
        if topics or not (scenario.unbound and self.topics_of(route)):
            return answer
        if answer.status == "in doubt":
            answer = answer._replace(status="holds", walks=tuple(walk for walk in answer.walks if not walk.is_tie))
        return answer._replace(status="exempt" if answer.status == "lost" else answer.status, is_unbound=True)

    def _for_topics(self, route: Route, scenario: Scenario, topics: Sequence[Topic], *, is_brief: bool) -> RouteAnswer:
        walks = self.walks_for(route, scenario)
        table, colour = walks.table, walks.table.colour_of(scenario)
        source, dest, moves = served_ends(self.topology, table.overlay, colour, route.publisher, route.subscriber)
        if down := tuple(end for end in dict.fromkeys((source, dest)) if end in scenario.failure.brokers):
            return RouteAnswer("down", source, dest, moves=moves, down=down)

        usual = walks.usual(source, dest, scenario, topics)
        if not usual.arrives and dest not in table.reached(colour, source):
            may_exempt = all(scenario.may_exempt(topic.name) for topic in topics)
            status: Status = "exempt" if may_exempt and table.is_exempt(route, scenario) else "lost"
            return RouteAnswer(status, source, dest, (usual,), moves, is_cut=True)

        paths = [usual]
        if not is_brief or table.has_unsafe_uplink(route, colour):
            paths += walks.over_uplinks(source, dest, scenario, topics)
        answer = RouteAnswer("holds", source, dest, tuple(paths), moves)
        if not all(walk.arrives for walk in paths):
            return answer._replace(status="lost")
        if any(walk.overruns for walk in paths):
            return answer._replace(status="late", overruns=walks.overruns(paths, scenario, topics))
        if not is_brief and (ties := walks.faulty_ties(source, dest, scenario, topics)):
            return answer._replace(status="in doubt", walks=(*paths, *ties))
        return answer

    def changes(self, routes: Sequence[Route], scenarios: Sequence[Scenario]) -> Iterator[tuple[int, int, RouteAnswer]]:
        """Yield the brief answer of each prepared route in the first scenario, and in the others that may change it.

        Each comes after the positions of its scenario and its route.
        """
        usual = [self.of(route, scenarios[0], is_brief=True) for route in routes]
        yield from ((0, number, answer) for number, answer in enumerate(usual))
        if not routes:
            return
        paths = UsualPaths(self.walks_for(routes[0], scenarios[0]).table, routes, usual, scenarios[0])
        for position, scenario in enumerate(scenarios[1:], 1):
            for number in paths.affected(scenario):
                yield position, number, self.of(routes[number], scenario, is_brief=True)

    def tallies(
        self, topics: Sequence[Topic], scenarios: Sequence[Scenario], tied: Collection[str], covered: Collection[int]
    ) -> list[dict[int, Tally]]:
        """Count the routes of each prepared topic, in the first scenario and by the position of each that differs.

        Ties count only for the `tied` topics, in the `covered` scenarios. If one exceeds a budget there, no route of
        the topic holds.
        """
        assert self._walks is not None
        tallies = Tallies(self._walks.table, topics).in_scenarios(scenarios)
        searches = 0
        for topic, by_scenario in zip(topics, tallies, strict=True):
            if topic.name not in tied or not self._walks.tied_measures:
                continue
            usual = by_scenario[0]
            for position, scenario in enumerate(scenarios):
                tally = by_scenario.setdefault(position, usual)
                if position not in covered or tally.counts.keys() - {"exempt", "down"} != {"holds"}:
                    continue
                searches += len(topic.publishers) * len(topic.subscribers)
                statuses = (self.of(route, scenario).status for route in self.routes_of(topic))
                if searches > _MAX_TIE_SEARCHES or "in doubt" in statuses:
                    by_scenario[position] = tally.doubting("holds")
        return tallies

    def damage(self, scenario: Scenario, skipped: Container[str | None] = ()) -> Damage:
        """Sum up the violated routes of a scenario, except those of the `skipped` topics."""
        topology, failure = self.topology, scenario.failure
        brokers = tuple(range(len(topology.brokers)))
        topics = topology.topics or [Topic("", topology.brokers[0].place, brokers, brokers)]
        topics = [topic for topic in topics if topic.publishers and topic.subscribers and topic.name not in skipped]
        if not topics:
            return Damage()
        publishers_at, subscribers_at = (
            {home: server_of(topology.takeover, home, role, failure.brokers.__contains__) for home in failure.brokers}
            for role in ROLES
        )
        example = Route(topics[0].publishers[0], topics[0].subscribers[0])
        is_prepared = self._prepared.issuperset(topic.name for topic in topics)
        if not (is_prepared and self._walks is not None and self._walks.table.has(example, scenario)):
            self.prepare((), [scenario], topics)
        assert self._walks is not None
        violated: list[ViolatedRoutes] = []
        for routes in Tallies(self._walks.table, topics).violated(scenario):
            dest = subscribers_at.get(routes.dest)
            violated += routes._replace(dest=routes.dest if dest is None else dest).served(publishers_at)
        arcs = []
        for number, link in enumerate(topology.links):
            if not failure.stops(Hop(link.tail, link.head, number)):
                arcs.append((link.tail, link.head))
                if not link.one_way:
                    arcs.append((link.head, link.tail))
        return damage_of(topology, violated, arcs, failure.brokers)

    @property
    def may_tie(self) -> bool:
        """Return whether two equally short paths of the prepared routes may differ in a budgeted measure."""
        assert self._walks is not None
        return bool(self._walks.tied_measures)

    def changing(self, route: Route) -> tuple[list[Scenario], bool]:
        """Return the scenarios that the topology covers and that may change a route, and whether those are all."""
        declared = [scenario for scenario in self.declared() if not self.is_incomplete(scenario)]
        if self.topology.recovery_rows is not None:
            return declared or [self.scenario()], True
        failures = changing_failures(self.walks_for(route, self.scenario()), route)
        implied = [self.scenario(), *map(self.scenario_of, failures or ())]
        return [*dict.fromkeys([*declared, *implied])], failures is not None

    def worst_failures(self, topics: Sequence[Topic], seconds: float) -> dict[str, WorstFailure]:
        """Return the worst tolerated failure of each topic with a budget, if the search of ``check`` finds it."""
        worst: dict[str, WorstFailure] = {}
        for level in service_levels(self.topology):
            keys = level.keys
            own = [topic for topic in topics if topic.name in keys]
            if level.tolerate is not None:
                worst |= worst_failures(replace(self.topology, tolerate=level.tolerate), own, seconds)
        return worst

    def sharing(self, topic: str | None, publisher: int, subscriber: int | None) -> list[Sharing]:
        """Return how the routers distribute a topic, or else the topics that lead from one broker to another."""
        return sharing_of(self.topology, topic, publisher, subscriber)

    def usual_walk(self, route: Route, scenario: Scenario) -> Walk | None:
        """Return momlint's own path of any route in a prepared scenario, or None if an end is down."""
        assert self._walks is not None
        table = self._walks.table
        source, dest, _ = served_ends(self.topology, table.overlay, table.colour_of(scenario), *route[:2])
        if not scenario.failure.brokers.isdisjoint((source, dest)):
            return None
        return self._walks.usual(source, dest, scenario, ())


def sharing_of(topology: Topology, topic: str | None, source: int, dest: int | None) -> list[Sharing]:
    """Return what limits the distribution of a topic, or else of the topics that lead from `source` to `dest`."""
    if topology.forwarding.multicasts:
        return []
    has_wildcards = topology.forwarding.has_wildcard_subscriptions
    required = (entry for entry in topology.topics if source in entry.publishers and dest in entry.subscribers)
    filters = dict.fromkeys(entry.filter for entry in required) if topic is None else [topic]
    sharing = []
    for filter_ in filters:
        entries = [entry for entry in topology.topics if covers(entry.filter, filter_, topology.key_syntax)]
        subscribers = {broker for entry in entries for broker in entry.subscribers}
        if dest is not None and dest not in subscribers:
            continue
        if not has_wildcards and any(
            entry.subscribers and is_filter(entry.filter, topology.key_syntax) for entry in entries
        ):
            sharing.append(Sharing("wildcard"))
        if len(subscribers) > 1:
            sharing += _among(topology, filter_, source, subscribers)
    return [*dict.fromkeys(sharing)]


def _among(topology: Topology, filter_: str, source: int, subscribers: Collection[int]) -> list[Sharing]:
    from momlint.prove.routed.competition import Certainty, Routers

    routers = Routers(topology)
    competition = routers.competition(filter_, [source], subscribers)
    if competition is None:
        return [] if routers.shows_distribution(filter_) else [Sharing("multicast")]
    brokers = tuple(setting.router for setting in competition.settings)
    if competition.certainty is not Certainty.NORMAL_OPERATION:
        return [Sharing("may-compete", filter_, brokers)]
    return [Sharing("compete", filter_, brokers, competition.settings[0].rule.name)]


def changing_failures(walks: Walks, route: Route) -> list[Failure] | None:
    """Return the tolerated failures that can change a route, smallest first, or None if they are too many."""
    topology, network = walks.table.topology, walks.uplinks.network
    if topology.tolerate is None:
        return []

    def dependencies(failed: Failure) -> Failure:
        if network.model.replaces_tables and not any(failed):
            return Failure.of(range(len(topology.links)), range(len(topology.brokers)))
        if (ends := network.model.served((route.publisher, route.subscriber), failed)) is None:
            return NOTHING_FAILED
        source, dest = ends
        choices = network.towards(Target(dest)).choices(source, failed, has_failure=any(failed))
        links = set(choices.links)
        if topology.uplinks == "one":
            links |= walks.uplinks.links_of(source, dest, UplinkScenario(failed))
        brokers = {end for link in links for end in (topology.links[link].tail, topology.links[link].head)}
        return Failure.of(links, (*ends, *brokers, *choices.brokers))

    search = FailureSearch(Elements.of(topology), topology.tolerate)
    ranks = search.ranks(dependencies, MAX_FAILURES)
    return None if ranks is None else [search.failed(elements) for _, _, elements in ranks]


def worst_failures(topology: Topology, topics: Sequence[Topic], seconds: float) -> dict[str, WorstFailure]:
    """Return the tolerated failure that leaves the budgets of each topic the least room, by the topic's name."""
    budgeted = [topic for topic in topics if topic.max_latency_ms is not None or topic.max_hops is not None]
    if not budgeted or not always_computes_paths(topology):
        return {}
    # A declared colour may be worse than every tolerated failure.
    topology = replace(topology, topics=budgeted, colours=(), colours_declared=False)
    model = BudgetModel(topology, build(topology, dests=range(0), routed=())[0])
    search, router = RouteSearch(model, seconds, is_exact=True), Router(model)
    worst = {}
    for number, topic in enumerate(budgeted):
        if number in search.incomplete or number in search.unfinished:
            continue
        if routes := _longest_routes(search, number):
            route = routes[max(routes, key=lambda length: length.load)]
            arcs = router.choices(*route.ends, route.failed, is_outward=False).own_path()
            router.limit_memory()
            walk = Walk(route.ends[0], tuple(Hop(arc.tail, arc.head, arc.link) for arc in arcs))
            worst[topic.name] = WorstFailure(route.failed, tuple(routes), walk)
    return worst


def _longest_routes(search: RouteSearch, number: int) -> dict[Length, WorstRoute]:
    """Return the longest route of a topic in each measure that has a budget."""
    topic, routes = search.model.topology.topics[number], {}
    if topic.max_latency_ms is not None:
        for route in search.worst(number, Aspect("latency", has_failure=True, any_tie=False))[:1]:
            routes[Length(float(route.length * search.model.unit), topic.max_latency_ms, "ms")] = route
    if topic.max_hops is not None:
        for route in search.worst(number, Aspect("hops", has_failure=True, any_tie=False))[:1]:
            routes[Length(route.length, topic.max_hops, "hops")] = route
    return routes


class Tallies:
    """The tallies of some `topics`, whose routes are all in the table."""

    def __init__(self, table: RouteTable, topics: Sequence[Topic]) -> None:
        self._table, self._topics = table, topics
        self._needs = needs = TopicNeeds(table.outcomes, topics)
        self._sources, self._dests = table.overlay.keys.split_pair(table.pairs[needs.position])
        #: The needs of a topic are those from its entry to the next one.
        self._starts = np.searchsorted(needs.topic, np.arange(len(topics) + 1))
        #: The verdict counts a route within one broker only if it is the topic's only route.
        self._is_counted = (self._sources != self._dests) | (np.diff(self._starts) == 1)[needs.topic]
        self._masks: dict[frozenset[str | None], NDArray[np.bool_]] = {}

    def in_scenarios(self, scenarios: Sequence[Scenario]) -> list[dict[int, Tally]]:
        """Return the tally of each topic in the first scenario and in each that differs, by their positions."""
        tallies: list[dict[int, Tally]] = [{} for _ in self._topics]
        usual: list[NDArray[Any]] = []
        for position, scenario in enumerate(scenarios):
            lengths = self._needs.lengths(self._table.colour_of(scenario))
            statuses = self._statuses(scenario, lengths)
            current = [statuses, lengths.hops, lengths.latency, lengths.most_latency]
            usual = usual or current
            differs = np.full(statuses.size, position == 0)
            for now, before in zip(current, usual, strict=True):
                differs |= now != before
            for topic in np.unique(self._needs.topic[differs]).tolist():
                tally = self._tally(topic, statuses, lengths, scenario)
                if tally != tallies[topic].get(0):
                    tallies[topic][position] = tally
        return tallies

    def violated(self, scenario: Scenario) -> Iterator[ViolatedRoutes]:
        """Yield the violated routes of a scenario, between their home brokers."""
        statuses = self._statuses(scenario, self._needs.lengths(self._table.colour_of(scenario)))
        needs = np.flatnonzero(statuses < _HOLDS)
        if not needs.size:
            return
        keys = np.stack((statuses[needs], self._needs.topic[needs], self._dests[needs]))
        order = np.lexsort(keys)
        starts = np.flatnonzero(np.diff(keys[:, order]).any(axis=0)) + 1
        for group in np.split(needs[order], starts):
            is_source = np.zeros(len(self._table.topology.brokers), np.bool_)
            is_source[self._sources[group]] = True
            sources = int.from_bytes(np.packbits(is_source, bitorder="little").tobytes(), "little")
            yield ViolatedRoutes(_STATUSES[int(statuses[group[0]])], sources, int(self._dests[group[0]]))

    def _statuses(self, scenario: Scenario, lengths: NeedLengths) -> NDArray[np.int64]:
        table, positions = self._table, self._needs.position
        measured = table.outcomes.measure(table.colour_of(scenario))
        statuses = np.where(measured.arrives[positions], _HOLDS, _LOST)
        statuses[lengths.is_late] = _LATE
        is_unbound = self._needs_of(scenario.unbound)
        statuses[lengths.is_late & is_unbound] = _HOLDS
        if not measured.arrives.all():
            is_cut_off = table.exempt(scenario)[positions]
            if not scenario.accepts_cuts:
                is_cut_off &= ~self._needs_of(scenario.intolerant)
            statuses[is_cut_off | (is_unbound & (statuses == _LOST))] = _EXEMPT
            statuses[measured.is_down[positions]] = _DOWN
        return statuses

    def _needs_of(self, keys: frozenset[str | None]) -> NDArray[np.bool_]:
        """Mark the needs of the topics with some keys."""
        if keys not in self._masks:
            self._masks[keys] = np.array([topic.name in keys for topic in self._topics], np.bool_)[self._needs.topic]
        return self._masks[keys]

    def _tally(self, number: int, statuses: NDArray[np.int64], measured: NeedLengths, scenario: Scenario) -> Tally:
        topic, own = self._topics[number], slice(*self._starts[number : number + 2])
        status, hops, latency = statuses[own], measured.hops[own], measured.latency[own]
        is_counted = self._is_counted[own]
        totals = np.bincount(status[is_counted | (status < _HOLDS)]).tolist()
        counts = Counter({name: total for name, total in zip(_STATUSES, totals, strict=False) if total})
        lengths = []
        budget = topic.latency_budget(has_failure=any(scenario.failure))
        if budget is not None and latency.max() >= 0:
            lengths.append(Length(float(int(latency.max()) * self._table.outcomes.delays.unit), budget, "ms"))
        if topic.max_hops is not None and hops.max() >= 0:
            lengths.append(Length(int(hops.max()), topic.max_hops, "hops"))
        worst = np.lexsort((~is_counted, -hops, -latency.astype(np.float64), np.minimum(status, _EXEMPT)))[0]
        example = Route(int(self._sources[own][worst]), int(self._dests[own][worst]))
        return Tally(counts, tuple(lengths), example)
