"""Defines `BridgedAnswers`, the bridged implementation of `momlint.answers.records.Answers`.

`Scenarios` names and lists the failures. The commands see a `Scenario` of `momlint.model.failures`. `applied` turns it
into the analyser's own record, which also holds the topology that the failure leaves.

`example_routes` chooses the routes and messages that a command shows. Violated routes come first.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Container, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import chain, combinations, islice, product
from typing import TYPE_CHECKING, cast

from momlint.answers.bridged.message import Journey, TracedMessage, served_ends, topics_travelling
from momlint.answers.bridged.results import Replay, RequiredAnswers, RouteStatuses, ScenarioAnswers
from momlint.answers.bridged.walks import RequirementWalks, longest_routes, published_name
from momlint.answers.records import VIOLATIONS, Answers, Damage, Hop, Length, LostRoute, Route, RouteAnswer, Status
from momlint.model.bridged import scenarios
from momlint.model.bridged.network import BridgedNetwork, net_of
from momlint.model.bridged.requirements import Requirement, Subscriber
from momlint.model.bridged.scenarios import FailureUnit, colours_of, elements, scenario_of
from momlint.model.bridged.scenarios import Scenario as SearchedScenario
from momlint.model.failures import Crossable, Failure, Move, Scenario, has_budget
from momlint.model.topology.resolved import Topic
from momlint.model.topology.service_levels import IntolerantEntries
from momlint.prove.bridged.graph.arrivals import members_of
from momlint.prove.bridged.graph.copies import MAX_COPIES
from momlint.prove.bridged.loops.search import Outcomes

if TYPE_CHECKING:
    from momlint.answers.records import (
        BrokerDelivery,
        Destination,
        Explanation,
        MessageAnswer,
        MessageQuery,
        ReplayedRoute,
        ServedEnds,
        TracedSteps,
        Travelling,
    )
    from momlint.findings import Witness
    from momlint.model.topology.resolved import Topology
    from momlint.model.topology.tolerated import Tolerate


#: This many routes between two brokers are searched for a lost message.
_MAX_CANDIDATES = 20

#: A sample has `_WORK` divided by the cost of one tolerated failure, but at least `_FEWEST` and at most `_MOST`.
_FEWEST, _MOST, _WORK = 5, 100, 400_000
#: The number of tolerated failures from which those of the inner brokers are chosen.
_CONSIDERED = 20_000


class Scenarios:
    """The scenarios of one topology. They also apply to a version of it whose links forward less."""

    def __init__(self, net: BridgedNetwork) -> None:
        self.net, self.topology = net, net.topology
        self._intolerant = IntolerantEntries(self.topology)

    @cached_property
    def outcomes(self) -> Outcomes:
        """Return the search of all topic classes in normal operation. It starts only when it is asked."""
        return Outcomes(self.net, "graph")

    def scenario(self, failed: Sequence[str] = (), colour: str | None = None) -> Scenario:
        """Return a declared scenario, or else the failure of some `meanings`. An unknown name stops nothing."""
        if colour is not None:
            declared = next(entry for entry in self.topology.colours if entry.name == colour)
            return self.described(scenarios.scenario_in(self.net, declared))
        units = tuple(unit for name in failed for unit in self._units(name))
        return self.described(scenarios.Scenario(self.net, units))

    def scenario_of(self, failure: Failure) -> Scenario:
        """Return the scenario of a failure. A link fails with its whole connection."""
        return self.described(scenario_of(self.net, sorted(failure.links), sorted(failure.brokers)))

    def declared(self) -> list[Scenario]:
        """Return the scenario of each colour whose failures are all known."""
        return [*map(self.described, colours_of(self.net))]

    def applied(self, scenario: Scenario) -> scenarios.Scenario:
        """Return a scenario in this topology. Its colour matters only because that exempts the routes that it cuts."""
        colour = self.topology.colours[scenario.colour] if scenario.colour is not None else None
        units = cast("tuple[FailureUnit, ...]", scenario.units)
        return scenarios.Scenario(self.net, units, colour if scenario.accepts_cuts else None)

    def described(self, scenario: scenarios.Scenario) -> Scenario:
        """Return the record that the commands see for one of the analyser."""
        units, down = scenario.units, scenario.down
        links = (arc.link for arc in self.net.arcs if arc.is_cut(units))
        takeovers = ((broker, takeover) for broker in sorted(down) for takeover in scenario.moved.takeovers(broker))
        intolerant, is_written = self._binding(scenario)
        groups = [self.topology.groups[unit.group] for unit in scenario.failed if unit.group is not None]
        return Scenario(
            Failure.of(links, down),
            colour=None if scenario.colour is None else self.topology.colours.index(scenario.colour),
            names=scenario.names,
            moves=tuple(Move(broker, target, noun) for broker, (noun, target) in takeovers),
            is_tolerated=bool(scenario.failed) and scenarios.is_tolerated(scenario),
            members=scenario.members,
            units=scenario.failed,
            intolerant=intolerant,
            is_written=is_written,
            zones=tuple(group.name for group in groups if group.noun == "zone"),
            sites=tuple(group.name for group in groups if group.noun == "site"),
        )

    def requires(self, scenario: scenarios.Scenario) -> bool:
        """Return whether a scenario is normal operation, is declared or is tolerated."""
        return not scenario.failed or _effect(scenario) in self._written or scenarios.is_tolerated(scenario)

    def unbound(self, scenario: scenarios.Scenario) -> frozenset[str | None]:
        """Return `Scenario.unbound` for the analyser's own record."""
        intolerant, is_written = self._binding(scenario)
        return frozenset() if is_written else intolerant

    def _binding(self, scenario: scenarios.Scenario) -> tuple[frozenset[str | None], bool]:
        """Return the entries whose service level lacks a failure, and whether a colour has that failure."""
        if not scenario.failed:
            return frozenset(), False
        # A machine, a zone or a drain may take any number of members.
        has_only_members = all(unit.members and unit.kind != "group" for unit in scenario.failed)

        def covers(tolerate: Tolerate) -> bool:
            return (has_only_members and bool(tolerate.domain_counts)) or scenarios.is_tolerated_by(tolerate, scenario)

        return self._intolerant.of(covers), _effect(scenario) in self._written

    @cached_property
    def _written(self) -> set[object]:
        return {*map(_effect, colours_of(self.net))}

    def links_in_use(self, scenario: Scenario) -> Sequence[Crossable]:
        """Return each direction of a link that works in a scenario, between the brokers that it then connects."""
        return self.applied(scenario).working.arcs if scenario.units else self.net.arcs

    # Names

    def failure_names(self) -> Iterator[str]:
        """Yield the names of everything that can fail."""
        yield from self._named_units
        yield from self.net.membership.names()
        yield from (link.id for link in self.topology.links)

    def meanings(self, name: str) -> list[str]:
        """Return a known name itself, or the connections that have it after a ``broker.`` prefix, or nothing."""
        if self._exact_units(name):
            return [name]
        units = self._named_units.values()
        connections = [unit.name for unit in units if unit.kind == "connection" and unit.name.endswith(f".{name}")]
        return connections or ([name] if self.net.membership.named(name) else [])

    def _units(self, name: str) -> Sequence[FailureUnit]:
        return self._exact_units(name) or scenario_of(self.net, members=self.net.membership.named(name)).failed

    def _exact_units(self, name: str) -> Sequence[FailureUnit]:
        """Find a broker, a member with its own broker, a group, or a connection by its name or one of its links."""
        net = self.net
        if name in net.membership.paired:
            return scenario_of(net, members=[name]).failed
        if name in self._named_units:
            return [self._named_units[name]]
        if name in net.names:
            return scenario_of(net, brokers=[net.names.index(name)]).failed
        links = [number for number, link in enumerate(self.topology.links) if link.id == name]
        return scenario_of(net, links=links[:1]).failed

    @cached_property
    def _named_units(self) -> dict[str, FailureUnit]:
        return {unit.name: unit for unit in elements(self.net)}

    def witnessed(self, witness: Witness) -> Scenario | None:
        """Return the colour or the cut of a witness, or else normal operation. Return None if a name is unknown."""
        if witness.colour is None:
            failure = self._of_cut(witness.cut)
            return None if failure is None else self.described(failure)
        is_known = any(colour.name == witness.colour and not colour.incomplete for colour in self.topology.colours)
        return self.scenario(colour=witness.colour) if is_known else None

    def _of_cut(self, cut: Sequence[str]) -> scenarios.Scenario | None:
        net, units = self.net, self._named_units
        named = {name: units[name] for name in cut if name in units and units[name].size == 1}
        members = [member for name in cut if name not in named for member in net.membership.named(name)]
        if len(members) + len(named) != len(cut):
            return None
        failed_members = scenario_of(net, members=members).failed if members else ()
        return scenarios.Scenario(net, (*named.values(), *failed_members))

    # Tolerated failures

    def sample_of_tolerated(self, cuts: Sequence[Sequence[str]]) -> tuple[list[Scenario], bool]:
        """Return the most useful tolerated failures, and whether there are more.

        Those of some `cuts` come first, and those of edge brokers last.
        """
        net, tolerance = self.net, self.topology.tolerate
        if tolerance is None:
            return [], False
        cost = self.outcomes.size + len(self.topology.topics) * (len(net.arcs) + len(net.outs))
        most = min(_MOST, max(_FEWEST, _WORK // max(1, cost)))
        leaves = self.outcomes.pruner.leaves

        def is_at_edge(scenario: scenarios.Scenario) -> bool:
            return any(element.kind == "broker" and leaves.issuperset(element.brokers) for element in scenario.failed)

        others = sorted(islice(scenarios.tolerated(net), _CONSIDERED), key=is_at_edge)
        # A finding about a store lists the members that fail, even if they are those of a group.
        of_groups = {_effect(entry): entry for entry in reversed(others) if _groups(entry) and entry.members}
        named = (
            of_groups.get(_effect(scenario), scenario) if scenario.size > tolerance.brokers else scenario
            for scenario in filter(None, map(self._of_cut, cuts))
        )
        most_members = max(case.members for case in tolerance.cases)
        chosen: dict[object, scenarios.Scenario] = {}
        for scenario in chain(named, islice(self._of_members(most_members), most), others):
            # A group may have further members in another part of the network.
            chosen.setdefault((_effect(scenario), _groups(scenario)), scenario)
            if len(chosen) > most:
                break
        return [*map(self.described, islice(chosen.values(), most))], len(chosen) > most

    def _of_members(self, most: int) -> Iterator[scenarios.Scenario]:
        """Yield the failures of cluster members that are not brokers of their own, which `tolerated` omits."""
        membership = self.net.membership
        names = dict.fromkeys((*(name for group in membership.merged for name in group.members), *membership.spares))
        for size in range(1, min(most, len(names)) + 1):
            yield from (scenario_of(self.net, members=members) for members in combinations(names, size))


class BridgedAnswers(Scenarios, Answers):
    """The answers about a bridged topology. The methods raise `TooLarge` or `ReplayError`.

    If the broken links of the topology forward nothing, `declared` has them as they are written. With `most_blocked`,
    the routes include only that many brokers of each ``never``, and the others that a message reaches.
    """

    #: A number of copies stops growing here.
    most_copies = MAX_COPIES

    def __init__(self, topology: Topology, declared: Topology | None = None, most_blocked: int | None = None) -> None:
        super().__init__(net_of(topology))
        self._declared, self._most_blocked = declared or topology, most_blocked
        self._checked: dict[Scenario, ScenarioAnswers] = {}

    def network_in(self, scenario: Scenario) -> BridgedNetwork:
        """Return the working links of a scenario, for `momlint.answers.bridged.clients.Clients`."""
        return self.applied(scenario).working

    # The routes of requirements

    @cached_property
    def required(self) -> RequiredAnswers:
        """Return the routes of all requirements."""
        return RequiredAnswers(self.net, self._declared, most_blocked=self._most_blocked)

    def prepare(self, scenario: Scenario) -> ScenarioAnswers:
        """Check all routes in a scenario, unless that is done. This takes most of the time of an answer."""
        if scenario not in self._checked:
            self._checked[scenario] = self.required.in_scenario(self.applied(scenario), scenario.unbound)
        return self._checked[scenario]

    def routes(self) -> Iterator[Route]:
        """Yield the routes that the topology requires or forbids. Those of ``subscriptions`` have no topic."""
        return self.required.routes()

    def keys(self) -> list[str | None]:
        """Return the entries of ``topics`` that have requirements. None stands for ``subscriptions``."""
        return [*dict.fromkeys(requirement.entry for requirement in self.required.checker.requirements)]

    def of(self, route: Route, scenario: Scenario) -> RouteAnswer:
        """Return what happens to one of the `routes` in a scenario."""
        return self.of_each([route], scenario)[0]

    def of_each(self, routes: Sequence[Route], scenario: Scenario, *, is_brief: bool = False) -> list[RouteAnswer]:
        """Return the answers for several routes, with one search for their walks. A brief answer needs none."""
        checked = self.prepare(scenario)
        answers = [*map(checked.without_walk, routes)] if is_brief else checked.with_walks(routes)
        if not scenario.moves:
            return answers
        for number, (route, answer) in enumerate(zip(routes, answers, strict=True)):
            ends = (route.publisher, answer.source), (route.subscriber, answer.dest)
            answers[number] = answer._replace(moves=tuple(move for move in scenario.moves if move[:2] in ends))
        return answers

    def route_statuses(self, scenario: Scenario, renamed: Mapping[str, str] | None = None) -> RouteStatuses:
        """Return the status of each route by its names. `renamed` replaces the names of some brokers."""
        return RouteStatuses(self.required, self.prepare(scenario), renamed or {})

    def counts(self, scenario: Scenario) -> dict[str | None, Counter[Status]]:
        """Count the routes of each of the `keys` with each status."""
        return self.prepare(scenario).counts()

    def damage(self, scenario: Scenario, skipped: Container[str | None] = ()) -> Damage:
        """Sum up the violated routes of a scenario, except those of the entries with the `skipped` keys."""
        return self.prepare(scenario).damage(skipped, scenario.unbound)

    def refusal(self, key: str, client: str) -> str:
        """Return why the link of a client loses messages of a requirement in normal operation, if it does."""
        return self.required.checker.refusals.get((key, client), "")

    def count_budgeted(self, keys: Sequence[str]) -> int:
        """Count the requirements of some entries that have a budget."""
        return len(self._budgeted(keys))

    def _budgeted(self, keys: Sequence[str]) -> list[Requirement]:
        by_entry: dict[str | None, list[Requirement]] = defaultdict(list)
        for requirement in self.required.checker.requirements:
            if has_budget(requirement.topic):
                by_entry[requirement.entry].append(requirement)
        return [requirement for key in keys for requirement in by_entry[key]]

    def longest(self, keys: Sequence[str], scenario: Scenario, most: int) -> dict[str, dict[Length, Route]]:
        """Return the longest arriving route for each budget of some entries, for at most `most` requirements."""
        checked, budgeted = self.prepare(scenario), self._budgeted(keys)[:most]
        measured = longest_routes(self.required.checker, budgeted, replace(checked.scenario), checked.results)
        # An entry has several requirements if it shares the publishers of others.
        by_unit: dict[str, dict[str, tuple[Length, Route]]] = defaultdict(dict)
        for requirement in budgeted:
            for length, group, source in measured[requirement.topic.name]:
                known = by_unit[requirement.entry or ""]
                if length.unit not in known or length > known[length.unit][0]:
                    known[length.unit] = length, self.required.route(group, source)
        return {key: dict(routes.values()) for key, routes in by_unit.items()}

    def examples(
        self, scenarios: Sequence[Scenario], preferred: Sequence[Route], most: int
    ) -> dict[str | None, list[Route]]:
        """Choose about `most` routes of each of the `keys`, starting with violated and `preferred` ones."""
        return example_routes(self.required, [*map(self.prepare, scenarios)], preferred, most)

    def lost_route(self, ends: Route, scenario: Scenario, preferred: Collection[str]) -> LostRoute | None:
        """Find a lost message between two brokers. Search the `preferred` requirements first, and then the others."""
        return lost_route(self.required.checker.requirements, self.applied(scenario), ends, preferred)

    # One message

    def ends(self, query: MessageQuery, scenario: Scenario) -> ServedEnds:
        """Return the brokers that serve the two ends of a query."""
        return served_ends(query, self.applied(scenario))

    def message(self, query: MessageQuery, scenario: Scenario) -> MessageAnswer:
        """Return what happens to a message between the brokers."""
        return Journey(query, self.applied(scenario)).answer

    def traced(self, query: MessageQuery, scenario: Scenario) -> tuple[MessageAnswer, TracedSteps, TracedSteps]:
        """Return the `message`, the steps of all its copies, and those that concern the goal."""
        journey = Journey(query, self.applied(scenario))
        return journey.answer, *journey.steps()

    def explained(self, query: MessageQuery, scenario: Scenario) -> tuple[MessageAnswer, Explanation]:
        """Return the `message`, and the lines that deliver or block it."""
        journey = Journey(query, self.applied(scenario))
        return journey.answer, journey.explanation()

    def deliveries(self, source: int, topic: str, scenario: Scenario) -> list[BrokerDelivery]:
        """Return the copies of a message that a working broker has under its complete name."""
        return TracedMessage(self.network_in(scenario), source, topic).deliveries()

    def travelling(self, query: MessageQuery, scenario: Scenario, dest: str | None) -> tuple[list[Travelling], bool]:
        """Return the topics that travel to the broker `dest`, or to any other, and whether any loops."""
        return topics_travelling(query, self.applied(scenario), dest)

    def replayed(
        self, query: MessageQuery, scenario: Scenario, destinations: Sequence[Destination]
    ) -> list[list[ReplayedRoute]]:
        """Return the answers for the routes of a message to each destination, with its clients and stores."""
        topic = query.topic
        if topic is not None and query.sender is None:
            topic = published_name(self.net, topic, query.start, query.start)
        return Replay(self.applied(scenario), self._declared, query.start, query.sender, topic).routes(destinations)


def example_routes(
    required: RequiredAnswers,
    scenarios: Sequence[ScenarioAnswers],
    preferred: Sequence[Route],
    most: int,
) -> dict[str | None, list[Route]]:
    """Choose routes of each entry: a violated one of each scenario, the `preferred`, other violated ones, then any.

    The last two kinds only fill the entry's list up to `most` routes.
    """
    groups = required.checker.sets
    chosen: dict[str | None, set[tuple[int, int]]] = {entry.entry: set() for entry in required.checker.requirements}
    violated: dict[int, int] = defaultdict(int)
    for scenario in scenarios:
        firsts: dict[str | None, tuple[int, int]] = {}
        for group, status, publishers in scenario.statuses():
            if status in VIOLATIONS:
                violated[group] |= publishers
                firsts.setdefault(groups[group].requirement.entry, (group, next(members_of(publishers))))
        for key, route in firsts.items():
            chosen[key].add(route)
    for example in preferred:
        chosen[example.topic].add((example.group, example.publisher))
    for group, publishers in (*sorted(violated.items()), *enumerate(entry.publishers for entry in groups)):
        selected = chosen[groups[group].requirement.entry]
        others = ((group, source) for source in members_of(publishers) if (group, source) not in selected)
        selected.update(list(islice(others, max(0, most - len(selected)))))
    return {key: [required.route(*route) for route in sorted(routes)] for key, routes in chosen.items()}


def lost_route(
    requirements: Sequence[Requirement], scenario: SearchedScenario, ends: Route, preferred: Collection[str]
) -> LostRoute | None:
    """Search the routes between two `ends` for a lost message, first as the links are written and then under picks.

    The `preferred` requirements come first. If every message can arrive, return the walk of the first, which a choice
    at run time may divert. Raises `TooLarge`.
    """
    routes = [*islice(_between(requirements, scenario, ends, preferred), _MAX_CANDIDATES)]
    picked = islice(_single_picks(scenario, routes), _MAX_CANDIDATES)
    for attempt, route in chain(product([scenario], routes), product(picked, routes[:2])):
        if (lost := _lost_on(requirements, route, attempt, may_arrive=False)) is not None:
            return lost
    return _lost_on(requirements, routes[0], scenario, may_arrive=True) if routes else None


def _lost_on(
    everything: Sequence[Requirement], route: Requirement, scenario: SearchedScenario, *, may_arrive: bool
) -> LostRoute | None:
    """Return the message that a requirement with one publisher and one subscriber loses, if there is one."""
    key, (home,), (home_subscriber,), moved = route.topic.name, route.publishers, route.subscribers, scenario.moved
    source, subscriber = moved.publishers.get(home, home), home_subscriber.moved(moved.subscribers)
    if source is None or subscriber is None:
        return None
    walk = RequirementWalks(scenario, everything, [route]).walk(key, source, subscriber, is_lost=True)
    if walk.stop and walk.stop.reason == "choice" and not may_arrive:
        return None
    usual = None
    if scenario.failed:
        normal = RequirementWalks(SearchedScenario(scenario.normal, ()), everything, [route])
        usual = normal.walk(key, home, home_subscriber, is_lost=False)
    moved_arcs = filter(None, scenario.changed.values())
    arcs = (arc for arc in moved_arcs if arc.tail == source or arc.head == subscriber.broker)
    return LostRoute(walk, usual, tuple(Hop(arc.tail, arc.head, arc.link) for arc in arcs))


def _between(
    requirements: Sequence[Requirement], scenario: SearchedScenario, ends: Route, preferred: Collection[str]
) -> Iterator[Requirement]:
    """Yield each route between two brokers as a requirement. Either may have taken over an end.

    A subscription has no requirement if no publisher is declared, so the topic of `ends` comes last.
    """
    (source, destination), moved = ends[:2], scenario.moved
    sources = {source, *(home for home, target in moved.publishers.items() if target == source)}
    goals = {destination, *(home for home, target in moved.subscribers.items() if target == destination)}
    for requirement in sorted(requirements, key=lambda entry: entry.label not in preferred):
        for home in filter(sources.__contains__, requirement.publishers):
            for subscriber in requirement.subscribers:
                if subscriber.broker in goals or (subscriber.queue and subscriber.queue.broker in goals):
                    yield requirement._replace(publishers=(home,), subscribers=(subscriber,), never=(), readers=())
    if ends.topic:
        brokers = scenario.normal.topology.brokers
        name, place = ends.topic.removeprefix(brokers[source].prefix), brokers[destination].place
        topic = Topic(name, place, (source,), (destination,))
        yield Requirement(topic, (source,), (Subscriber(destination, place),), never=())


def _single_picks(scenario: SearchedScenario, routes: Sequence[Requirement]) -> Iterator[SearchedScenario]:
    """Yield a scenario under each other pick of one address, starting with the addresses at the ends of some routes."""
    ends = {end for route in routes for end in (*route.publishers, route.subscribers[0].broker)}
    links = [link for link in scenario.normal.topology.links if link.address_choices]
    links.sort(key=lambda link: ends.isdisjoint((link.tail, link.head)))
    choices = {choice.name: choice for link in links for choice in link.address_choices}
    for name, choice in choices.items():
        yield from (replace(scenario, way={name: position}) for position in range(1, len(choice.brokers)))


def _effect(scenario: scenarios.Scenario) -> object:
    return scenario.units, scenario.members


def _groups(scenario: scenarios.Scenario) -> tuple[str, ...]:
    return tuple(element.name for element in scenario.failed if element.kind == "group")
