"""Define `RoutedAnswers`, the routed implementation of `momlint.analysers.answers.Answers`."""

from __future__ import annotations

from collections.abc import Collection, Container, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING

from momlint.analysers.answers import (
    Answers,
    Damage,
    Hop,
    Route,
    RouteAnswer,
    Scenario,
    Status,
    Tally,
    Walk,
    WorstFailure,
)
from momlint.analysers.damage import ViolatedRoutes, damage_of
from momlint.analysers.routed.answers.scenarios import Scenarios
from momlint.analysers.routed.answers.table import RouteTable, RouteTopics, UsualPaths
from momlint.analysers.routed.answers.tallies import Tallies
from momlint.analysers.routed.answers.walks import Walks
from momlint.analysers.routed.overlay.keys import Keys
from momlint.analysers.routed.overlay.needs import Needs
from momlint.analysers.routed.walk_ends import served_ends
from momlint.model.topology.resolved import Topic
from momlint.model.topology.service_levels import service_levels
from momlint.model.topology.takeover import ROLES, server_of

if TYPE_CHECKING:
    from momlint.analysers.explanations import Sharing
    from momlint.model.topology.resolved import Topology

#: `tallies` searches this many routes for a tie. It leaves the others in doubt.
_MAX_TIE_SEARCHES = 10_000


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
        from momlint.analysers.routed.answers.failure_search import changing_failures

        declared = [scenario for scenario in self.declared() if not self.is_incomplete(scenario)]
        if self.topology.recovery_rows is not None:
            return declared or [self.scenario()], True
        failures = changing_failures(self.walks_for(route, self.scenario()), route)
        implied = [self.scenario(), *map(self.scenario_of, failures or ())]
        return [*dict.fromkeys([*declared, *implied])], failures is not None

    def worst_failures(self, topics: Sequence[Topic], seconds: float) -> dict[str, WorstFailure]:
        """Return the worst tolerated failure of each topic with a budget, if the search of ``check`` finds it."""
        from momlint.analysers.routed.answers.failure_search import worst_failures

        worst: dict[str, WorstFailure] = {}
        for level in service_levels(self.topology):
            keys = level.keys
            own = [topic for topic in topics if topic.name in keys]
            if level.tolerate is not None:
                worst |= worst_failures(replace(self.topology, tolerate=level.tolerate), own, seconds)
        return worst

    def sharing(self, topic: str | None, publisher: int, subscriber: int | None) -> list[Sharing]:
        """Return how the routers distribute a topic, or else the topics that lead from one broker to another."""
        from momlint.analysers.routed.answers.distribution import sharing_of

        return sharing_of(self.topology, topic, publisher, subscriber)

    def usual_walk(self, route: Route, scenario: Scenario) -> Walk | None:
        """Return momlint's own path of any route in a prepared scenario, or None if an end is down."""
        assert self._walks is not None
        table = self._walks.table
        source, dest, _ = served_ends(self.topology, table.overlay, table.colour_of(scenario), *route[:2])
        if not scenario.failure.brokers.isdisjoint((source, dest)):
            return None
        return self._walks.usual(source, dest, scenario, ())
