"""Decides single routes in one scenario with the checks of ``check``, for ``trace`` and ``why``.

A route that an entry of ``topics`` requires or forbids gets the result of that entry. Any other route is checked as a
*probe*: a requirement of its own, for the name under which the traced message arrives.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Final, NamedTuple

from momlint.analysers.bridged.lowering.listing import list_requirements
from momlint.analysers.bridged.matching.patterns import TopicSets
from momlint.analysers.bridged.model.client_links import ClientLinks
from momlint.analysers.bridged.model.form import Relay, relay_of
from momlint.analysers.bridged.model.requirements import Requirement, requirements_of
from momlint.analysers.bridged.model.scenarios import Scenario
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.route_results import VIOLATIONS, Result, RouteResults, RouteSet, ScenarioResults
from momlint.base.phrasing import counted
from momlint.findings.verdict import Condition, Standing
from momlint.model.facts.clients import ClientCondition, ClientHop, ClientName
from momlint.model.facts.stores import Location, Store
from momlint.model.topology.resolution.clients import client_end
from momlint.model.topology.resolved import QueueSubscriber, Topic, Topology
from momlint.model.topology.resolved_clients import ClientEnd
from momlint.model.topology.takeover import Role
from momlint.tools.flow.client_topics import ClientTopics, right_of

_REASONS: Final[dict[Result, str]] = {
    "exempt": "the route is exempt in this scenario",
    "lost": "the message misses the subscriber, or arrives under another name than required",
}


class Destination(NamedTuple):
    """A `client`, or else the `broker` with this index in normal operation.

    The message reaches its broker as `arrives_as`, unless that is None. The client reads it through `name`.
    """

    broker: int
    client: ClientHop | None = None
    arrives_as: str | None = None
    name: ClientName | None = None


class ReplayedRoute(NamedTuple):
    """The result of one route. `requirement` is None for a probe. `reason` is a clause, and `location` its setting."""

    requirement: Topic | None
    result: Result
    reason: str
    location: Location | None = None
    #: Whether a client's link stops every topic of the requirement.
    is_closed: bool = False
    #: The client whose link or queue stops the message.
    client: ClientEnd | None = None

    @property
    def decides_delivery(self) -> bool:
        """Return whether the route was checked from end to end. An exempt or forbidden one was not."""
        return self.result in ("ok", "lost", "refused", "stalled", "late")

    @property
    def is_stopped(self) -> bool:
        """Return whether a client's link or a store stops the message."""
        return self.result in ("refused", "stalled")


def serving_end(role: Role, hop: ClientHop, scenario: Scenario) -> ClientEnd:
    """Return a client at the broker that serves it in a scenario, or at its failed broker if none does."""
    relay, moves = scenario.normal, scenario.moved.of(role)
    end = client_end(role, relay.topology.place, hop, relay.numbers, relay.membership)
    if end.broker in moves and moves[end.broker] is None:
        # Only the standbys of required clients are in ``takeover``.
        others = (*(standby.broker for standby in end.standbys), *relay.membership.namesakes.get(end.broker, ()))
        moves = {**moves, end.broker: next((broker for broker in others if broker not in scenario.down), None)}
    return end.after(moves) or end


class Replay:
    """The routes of a `topic` from the client `sender`, or else from the broker `start`.

    The scenario has only the links that work, and `declared` has all. Without a topic, only the required routes are
    replayed. `routes` raises `TooLarge`.
    """

    def __init__(
        self, scenario: Scenario, declared: Topology, start: int, sender: ClientHop | None, topic: str | None
    ) -> None:
        self._with_broken_links = declared
        self._scenario, self._relay = scenario, scenario.normal
        self._sender, self._topic = sender, topic
        self._start = start if sender is None else self._relay.membership.active.get(start, start)

    def routes(self, destinations: Sequence[Destination]) -> list[list[ReplayedRoute]]:
        """Return the required and forbidden routes to each destination, and a probe if none is required."""
        declared: dict[int | str, list[ReplayedRoute]] = defaultdict(list)
        required = set()
        for route_set, route in self._declared():
            declared[_receiver(route_set)].append(route)
            if route.decides_delivery:
                required.add(_receiver(route_set))
        routes = []
        probes: dict[str, tuple[Topic, list[ReplayedRoute]]] = {}
        for number, destination in enumerate(destinations):
            receiver = destination.client.client if destination.client else destination.broker
            routes.append([*declared[receiver]])
            if receiver not in required and (probe := self._probe(f"the traced route {number}", destination)):
                probes[probe.name] = probe, routes[-1]
        topology = self._relay.topology
        # A probe has the full names of its topic, which need not start with the prefixes of the brokers.
        brokers = [replace(broker, prefix="") if broker.prefix else broker for broker in topology.brokers]
        probed = replace(topology, brokers=brokers, topics=[*topology.topics, *(probe for probe, _ in probes.values())])
        requirements = (
            [entry for entry in requirements_of(relay_of(probed)) if entry.topic.name in probes] if probes else []
        )
        for route_set, route in self._checked(probed, requirements, self._serving_start()):
            probes[route_set.requirement.topic.name][1].append(route._replace(requirement=None))
        return routes

    def _declared(self) -> list[tuple[RouteSet, ReplayedRoute]]:
        """Return the results of the entries that cover the topic. A filter may fail for other topics only."""
        relay, topic = self._relay, self._topic
        covering = [
            entry for entry in list_requirements(relay).required if entry.entry and self._start in entry.publishers
        ]
        if topic is None:
            return [*self._checked(relay.topology, covering, self._start)]
        covering = [entry for entry in covering if _concerns(entry, relay, self._start, topic)]
        routes = [*self._checked(relay.topology, covering, self._start)]
        doubtful = [
            route_set.requirement.topic.is_filter and route.result in VIOLATIONS and not route.is_closed
            for route_set, route in routes
        ]
        if not any(doubtful):
            return routes
        unprefixed = topic.removeprefix(relay.topology.brokers[self._start].prefix)
        for number, entry in enumerate(covering):
            one_topic = replace(entry.topic, stated_filter=unprefixed, is_filter=False)
            covering[number] = entry._replace(topic=one_topic, publication=None, part=None)
        of_topics = self._checked(relay.topology, covering, self._start)
        results = zip(doubtful, routes, of_topics, strict=True)
        return [of_topic if is_doubtful else of_filter for is_doubtful, of_filter, of_topic in results]

    def _checked(
        self, topology: Topology, requirements: Sequence[Requirement], start: int
    ) -> Iterator[tuple[RouteSet, ReplayedRoute]]:
        """Yield the sender's routes in some requirements of a topology."""
        if not requirements:
            return
        relay = relay_of(topology)
        declared = replace(self._with_broken_links, topics=topology.topics)
        checker, links = RouteResults(Outcomes(relay, "graph"), requirements, declared), ClientLinks(relay)
        scenario = replace(self._scenario, normal=relay)
        results = checker.of(scenario)
        # These messages reach the broker of a queue, but no binding takes them.
        unbound = {(loss.requirement.topic.name, loss.subscriber) for loss in results.verdict.lost if loss.nearly}
        sender = None if self._sender is None else self._sender.client
        entries: dict[str | None, Topic] = {topic.name: topic for topic in topology.topics}
        for route_set, by_result in zip(checker.sets, results.publishers, strict=True):
            if (route_set.client and route_set.client.name) != sender or not route_set.publishers >> start & 1:
                continue
            topic = route_set.requirement.topic
            entry = entries[route_set.requirement.entry]
            result = next(name for name, publishers in by_result.items() if publishers >> start & 1)
            if result == "refused":
                yield route_set, _refused(route_set, results, links)
            elif result == "stalled":
                store = checker.stopped_store(route_set.route_from(start), scenario) or results.stores[topic.name]
                yield route_set, _stalled(entry, store)
            else:
                is_unbound = result == "lost" and (topic.name, route_set.subscriber) in unbound
                client = route_set.subscriber.client if is_unbound else None
                yield route_set, ReplayedRoute(entry, result, _REASONS.get(result, ""), client=client)

    def _probe(self, key: str, destination: Destination) -> Topic | None:
        """Return the requirement for a route between the serving brokers. Only clients and stores make it needed."""
        relay, scenario, client = self._relay, self._scenario, destination.client
        if self._topic is None or destination.arrives_as is None:
            return None
        if not (self._sender or client or relay.topology.clusters):
            return None
        start, goal = self._serving_start(), serving_broker("subscribers", destination.broker, client, scenario)
        topic, arrives_as = self._topic, destination.arrives_as
        place = relay.topology.place
        ends, queues = [], []
        if self._sender is not None:
            ends.append(_using(serving_end("publishers", self._sender, scenario), self._sent_name))
        if client is not None:
            ends.append(_using(serving_end("subscribers", client, scenario), destination.name))
            if (name := destination.name) is not None and name.name and name.inlet is not None:
                ends[-1] = replace(ends[-1], queue=name.name)
                queues.append(
                    QueueSubscriber(place, goal, name.name, relay.numbers.get(name.inlet.broker, goal), name.inlet)
                )
        # A client replaces the broker at its position in the list.
        ends = [replace(end, place=place.first_of(end.role)) for end in ends]
        return Topic(
            key,
            place,
            publishers=(start,),
            subscribers=() if queues else (goal,),
            publisher_index=(0,),
            subscriber_index=() if queues else (0,),
            arrives_as=None if arrives_as == topic else arrives_as,
            queues=tuple(replace(queue, place=ends[-1].place) for queue in queues),
            clients=tuple(ends),
            stated_filter=topic,
        )

    @cached_property
    def _sent_name(self) -> ClientName | None:
        """Return the name in the sender's settings that covers the topic."""
        if self._sender is None or self._topic is None:
            return None
        hop = serving_end("publishers", self._sender, self._scenario).hop
        interest = ClientTopics(self._relay).naming(hop, "writes", hop.node, self._relay.language.tokens(self._topic))
        return None if interest is None else interest.name

    def _serving_start(self) -> int:
        return serving_broker("publishers", self._start, self._sender, self._scenario)


def serving_broker(role: Role, broker: int, client: ClientHop | None, scenario: Scenario) -> int:
    """Return the broker that serves a `client` in a scenario, or else the one that serves those of `broker`."""
    if client is not None:
        return serving_end(role, client, scenario).broker
    target = scenario.moved.of(role).get(broker)
    return broker if target is None else target


def _concerns(requirement: Requirement, relay: Relay, publisher: int, topic: str) -> bool:
    """Return whether a topic of a publishing broker is among those of a requirement."""
    sets, tokens = TopicSets(relay.language), relay.language.tokens(topic)
    return any(sets.contains(topics, tokens) for topics in requirement.topics(relay, publisher))


def _using(end: ClientEnd, name: ClientName | None) -> ClientEnd:
    """Return the end of a probe. Its link is closed if ``check`` reports the `name` that it needs."""
    if name is None or not (name.is_missing or right_of(name, end.direction) is False):
        return end
    reason = f"the {name.kind} `{name.name}` is not {'declared' if name.is_missing else 'permitted'}"
    fault = ClientCondition(Condition.PERMISSION, Standing.BROKEN, reason, name.location)
    return replace(end, hop=end.hop._replace(conditions=(*end.hop.conditions, fault)))


def _receiver(route_set: RouteSet) -> int | str:
    """Return the name of the subscribing client, or else the index of the broker."""
    subscriber = route_set.subscriber
    if subscriber.client is not None:
        return subscriber.client.name
    return subscriber.broker if subscriber.queue is None else subscriber.queue.broker


def _refused(route_set: RouteSet, results: ScenarioResults, links: ClientLinks) -> ReplayedRoute:
    topic = route_set.requirement.topic
    keys = ((topic.name, end.role, end.name) for end in (route_set.client, route_set.subscriber.client) if end)
    stopped = next(results.verdict.stopped[key] for key in keys if key in results.verdict.stopped)
    reason = f"the client `{stopped.client.name}` {stopped.fault.why}"
    is_closed = links.of(topic, stopped.client).fault is not None
    return ReplayedRoute(topic, "refused", reason, stopped.fault.location, is_closed=is_closed, client=stopped.client)


def _stalled(topic: Topic, store: Store) -> ReplayedRoute:
    subject = f"the {store.noun} `{store.name}`" if store.name else f"the {store.noun}"
    if store.holds_nothing:
        reason = f"too few of the members that {subject} needs are left"
    else:
        copies = counted(store.copies or 0, "copy", "copies")
        reason = f"{subject} may not be writable: it has {copies}, and a write needs {store.needs}"
    location = store.location if store.copies_setting is None else store.copies_setting.location
    return ReplayedRoute(topic, "stalled", reason, location)
