"""Gives the status of each route of a bridged topology in one scenario, with the checks of ``check``.

- `RequiredAnswers` and `ScenarioAnswers` answer for the routes of requirements. A *group* is the index of a `RouteSet`,
  which holds the routes of a requirement to one subscriber.
- `Replay` decides single routes, for ``trace`` and ``why``. A route that an entry of ``topics`` requires or forbids
  gets the result of that entry. Any other is checked as a *probe*: a requirement of its own, for the name under which
  the traced message arrives.
- `RouteStatuses` names the routes of one version, so that ``diff`` and ``check --base`` can find them in another.
- `ClientTopics` computes which topics each client application reads and writes. A *name* is a topic filter, queue,
  exchange or group in its settings. A `Constrained` has the topics that match all `inside` filters and no `outside`
  filter.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Container, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from fractions import Fraction
from functools import cached_property
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.answers.bridged.route_results import Result, RouteResults, RouteSet
from momlint.answers.bridged.versions import intersection, shared_prefix
from momlint.answers.bridged.walks import RequirementWalks, walk_along
from momlint.answers.records import (
    VIOLATIONS,
    Damage,
    Destination,
    ReplayedRoute,
    Route,
    RouteAnswer,
    Status,
    Stop,
    StoppedStore,
    ViolatedRoutes,
    Walk,
    damage_of,
)
from momlint.base.decimals import decimal_of
from momlint.base.phrasing import counted, listed
from momlint.findings.change_records import Overrun
from momlint.findings.verdict import Condition, Standing
from momlint.model.bridged.clients import ClientLinks, TopicRights, permitted_sets
from momlint.model.bridged.filters import Tokens, unshared
from momlint.model.bridged.link_filters import PrefixIndex
from momlint.model.bridged.network import BridgedNetwork, net_of
from momlint.model.bridged.requirements import Requirement, requirements_of
from momlint.model.bridged.scenarios import Scenario
from momlint.model.bridged.topic_class import Rewritten
from momlint.model.bridged.topic_sets import Constrained, Constraint, TopicSets, whole
from momlint.model.facts.clients import (
    VERBS,
    ClientCondition,
    ClientGrant,
    ClientHop,
    ClientName,
    Direction,
    Filters,
    NameKind,
    best_grant,
    grant_fit,
    obstacles,
    only_queues,
    right_of,
    user_phrase,
)
from momlint.model.facts.designed_stores import CLUSTERING, EntryStore
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.stores import Location
from momlint.model.failures import overruns_of
from momlint.model.network.protocols import translated
from momlint.model.topology.covering import covers
from momlint.model.topology.membership import declared_members
from momlint.model.topology.resolution.clients import client_end
from momlint.model.topology.resolved import QueueSubscriber, Topic, Topology
from momlint.model.topology.resolved_clients import ClientEnd
from momlint.model.topology.takeover import Role
from momlint.prove.bridged.graph.arrivals import bit_set, members_of
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.requirements.listing import list_requirements
from momlint.rules.bridged.deliveries.undelivered import name_after_failover

if TYPE_CHECKING:
    from momlint.model.facts.stores import Store


_STATUSES: Final[dict[Result, Status]] = {
    "ok": "holds",
    "exempt": "exempt",
    "lost": "lost",
    "refused": "lost",
    "stalled": "lost",
    "late": "late",
    "blocked": "blocked",
    "leaks": "leaks",
    "unknown": "in doubt",
}
_WORST_FIRST: Final[tuple[Status, ...]] = ("leaks", "lost", "late", "in doubt", "holds", "blocked", "exempt", "down")
_IF_UNBOUND: Final[dict[Status, Status]] = {"lost": "exempt", "late": "holds"}


def serving_end(role: Role, hop: ClientHop, scenario: Scenario) -> ClientEnd:
    """Return a client at the broker that serves it in a scenario, or at its failed broker if none does."""
    net, moves = scenario.normal, scenario.moved.of(role)
    end = client_end(role, net.topology.place, hop, net.numbers, net.membership)
    if end.broker in moves and moves[end.broker] is None:
        # Only the standbys of required clients are in ``takeover``.
        others = (*(standby.broker for standby in end.standbys), *net.membership.namesakes.get(end.broker, ()))
        moves = {**moves, end.broker: next((broker for broker in others if broker not in scenario.down), None)}
    return end.after(moves) or end


class _Checked(NamedTuple):
    """A replayed route. It `is_doubtful` if its filter fails, but perhaps only for other topics than the traced one."""

    route: Route
    replayed: ReplayedRoute
    is_doubtful: bool


class Replay:
    """The routes of a `topic` from the client `sender`, or else from the broker `start`.

    The scenario has only the links that work, and `declared` has all. Without a topic, only the required routes are
    replayed. `routes` raises `TooLarge`.
    """

    def __init__(
        self, scenario: Scenario, declared: Topology, start: int, sender: ClientHop | None, topic: str | None
    ) -> None:
        self._with_broken_links = declared
        self._scenario, self._net = scenario, scenario.normal
        self._sender, self._topic = sender, topic
        self._start = start if sender is None else self._net.membership.active.get(start, start)

    def routes(self, destinations: Sequence[Destination]) -> list[list[ReplayedRoute]]:
        """Return the required and forbidden routes to each destination, and a probe if none is required."""
        declared: dict[int | str, list[ReplayedRoute]] = defaultdict(list)
        required = set()
        for checked in self._declared():
            declared[_receiver(checked.route)].append(checked.replayed)
            if checked.replayed.decides_delivery:
                required.add(_receiver(checked.route))
        routes = []
        probes: dict[str, tuple[Topic, list[ReplayedRoute]]] = {}
        for number, destination in enumerate(destinations):
            receiver = destination.client.client if destination.client else destination.broker
            routes.append([*declared[receiver]])
            if receiver not in required and (probe := self._probe(f"the traced route {number}", destination)):
                probes[probe.name] = probe, routes[-1]
        topology = self._net.topology
        # A probe has the full names of its topic, which need not start with the prefixes of the brokers.
        brokers = [replace(broker, prefix="") if broker.prefix else broker for broker in topology.brokers]
        probed = replace(topology, brokers=brokers, topics=[*topology.topics, *(probe for probe, _ in probes.values())])
        if probes:
            probed.entry_stores = {**topology.entry_stores, **dict.fromkeys(probes, self._declared_stores())}
        requirements = (
            [entry for entry in requirements_of(net_of(probed)) if entry.topic.name in probes] if probes else []
        )
        for checked in self._checked(probed, requirements, self._serving_start()):
            probes[checked.route.topic or ""][1].append(checked.replayed._replace(requirement=None))
        return routes

    def _declared_stores(self) -> list[EntryStore]:
        """Return the topic's stores at declared clusters: those of its entries, or else the product's default."""
        topology = self._net.topology
        if self._topic is None or not declared_members(topology):
            return []
        stores: list[EntryStore] = []
        for entry in topology.topics:
            if covers(entry.filter, self._topic, topology.syntax):
                stores += topology.entry_stores.get(entry.name, ())
        cluster = topology.clusters[0]
        copies = CLUSTERING[cluster.product].default_copies
        if stores or copies is None:
            return stores
        default = EntryStore(
            name=self._topic,
            location=cluster.location,
            replicas=copies,
            min_insync_replicas=1,
            replicas_location=cluster.location,
            min_insync_location=cluster.location,
        )
        return [default]

    def _declared(self) -> list[_Checked]:
        """Return the results of the entries that cover the topic. A filter may fail for other topics only."""
        net, topic = self._net, self._topic
        covering = [
            entry for entry in list_requirements(net).required if entry.entry and self._start in entry.publishers
        ]
        if topic is None:
            return [*self._checked(net.topology, covering, self._start)]
        covering = [entry for entry in covering if _concerns(entry, net, self._start, topic)]
        routes = [*self._checked(net.topology, covering, self._start)]
        if not any(checked.is_doubtful for checked in routes):
            return routes
        unprefixed = topic.removeprefix(net.topology.brokers[self._start].prefix)
        for number, entry in enumerate(covering):
            one_topic = replace(entry.topic, stated_filter=unprefixed, is_filter=False)
            covering[number] = entry._replace(topic=one_topic, publication=None, part=None)
        of_topics = self._checked(net.topology, covering, self._start)
        pairs = zip(routes, of_topics, strict=True)
        return [of_topic if of_filter.is_doubtful else of_filter for of_filter, of_topic in pairs]

    def _checked(self, topology: Topology, requirements: Sequence[Requirement], start: int) -> Iterator[_Checked]:
        """Yield the sender's routes in some requirements of a topology."""
        if not requirements:
            return
        net = net_of(topology)
        required = RequiredAnswers(net, replace(self._with_broken_links, topics=topology.topics), requirements)
        results, links = required.in_scenario(replace(self._scenario, normal=net)), ClientLinks(net)
        sender = None if self._sender is None else self._sender.client
        entries: dict[str | None, Topic] = {topic.name: topic for topic in topology.topics}
        for route in required.routes_from(start):
            if (route.sender and route.sender.name) != sender:
                continue
            answer, topic = results.without_walk(route), required.topic_of(route)
            client = answer.stop.client if answer.stop and answer.stop.reason == "client" else None
            is_closed = client is not None and links.of(topic, client).fault is not None
            is_doubtful = topic.is_filter and answer.status in VIOLATIONS and not is_closed
            yield _Checked(route, ReplayedRoute(entries[route.topic], answer), is_doubtful)

    def _probe(self, key: str, destination: Destination) -> Topic | None:
        """Return the requirement for a route between the serving brokers. Only clients and stores make it needed."""
        net, scenario, client = self._net, self._scenario, destination.client
        if self._topic is None or destination.arrives_as is None:
            return None
        if not (self._sender or client or net.topology.clusters):
            return None
        start, goal = self._serving_start(), serving_broker("subscribers", destination.broker, client, scenario)
        topic, arrives_as = self._topic, destination.arrives_as
        place = net.topology.place
        ends, queues = [], []
        if self._sender is not None:
            ends.append(_using(serving_end("publishers", self._sender, scenario), self._sent_name))
        if client is not None:
            ends.append(_using(serving_end("subscribers", client, scenario), destination.name))
            if (name := destination.name) is not None and name.name and name.inlet is not None:
                ends[-1] = replace(ends[-1], queue=name.name)
                queues.append(
                    QueueSubscriber(place, goal, name.name, net.numbers.get(name.inlet.broker, goal), name.inlet)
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
        interest = ClientTopics(self._net).naming(hop, "writes", hop.node, self._net.language.tokens(self._topic))
        return None if interest is None else interest.name

    def _serving_start(self) -> int:
        return serving_broker("publishers", self._start, self._sender, self._scenario)


def serving_broker(role: Role, broker: int, client: ClientHop | None, scenario: Scenario) -> int:
    """Return the broker that serves a `client` in a scenario, or else the one that serves those of `broker`."""
    if client is not None:
        return serving_end(role, client, scenario).broker
    target = scenario.moved.of(role).get(broker)
    return broker if target is None else target


def _concerns(requirement: Requirement, net: BridgedNetwork, publisher: int, topic: str) -> bool:
    """Return whether a topic of a publishing broker is among those of a requirement."""
    sets, tokens = TopicSets(net.language), net.language.tokens(topic)
    return any(sets.contains(topics, tokens) for topics in requirement.topics(net, publisher))


def _using(end: ClientEnd, name: ClientName | None) -> ClientEnd:
    """Return the end of a probe. Its link is closed if ``check`` reports the `name` that it needs."""
    if name is None or not (name.is_missing or right_of(name, end.direction) is False):
        return end
    reason = f"the {name.kind} `{name.name}` is not {'declared' if name.is_missing else 'permitted'}"
    fault = ClientCondition(Condition.PERMISSION, Standing.BROKEN, reason, name.location)
    return replace(end, hop=end.hop._replace(conditions=(*end.hop.conditions, fault)))


def _receiver(route: Route) -> int | str:
    """Return the name of the subscribing client, or else the index of the broker."""
    if route.receiver is not None:
        return route.receiver.name
    return route.subscriber if route.queue is None else route.queue.broker


class ClientInterest(NamedTuple):
    """A set of topics that a client may receive at the broker `node`.

    `name` is the topic filter or the queue in the client's settings that selects them. If it is None, the set holds the
    topics that the client's user may read.
    """

    hop: ClientHop
    name: ClientName | None
    node: str
    topics: Constrained

    @property
    def is_certain(self) -> bool:
        """Return whether the input shows that the client reads the topics, and does not only write them."""
        name = self.name
        return name is not None and (name.direction == "reads" or name.kind == "queue" or name.may_write is False)


class ClientTopics:
    """Computes the topics that the clients of a bridged topology read and write. The methods raise `TooLarge`."""

    def __init__(self, net: BridgedNetwork) -> None:
        self.net = net
        self.sets = TopicSets(net.language)
        self.rights = TopicRights(self.sets)
        #: The grant that decides about a name. The clients of one user share it.
        self._deciding: dict[Hashable, ClientGrant | None] = {}

    def named(self, hop: ClientHop, direction: Direction) -> Iterator[ClientInterest]:
        """Yield the topics of each name that a client may have for one direction, whether it is permitted or not."""
        language, topology = self.net.language, self.net.topology
        if hop.node not in self.net.numbers:
            return
        for name in hop.names:
            if name.name is None or not _may_serve(name, direction):
                continue
            if name.kind == "topic":
                prefix = topology.brokers[self.net.numbers[hop.node]].prefix
                text = prefix + translated(hop.mount + unshared(name.name, hop.protocol), hop.protocol, topology.syntax)
                yield ClientInterest(hop, name, hop.node, Constrained((whole(language.filter(text)),), ()))
            elif name.inlet is not None and direction == "reads":
                sets = permitted_sets(language, self.entering(name.inlet))
                yield from (ClientInterest(hop, name, name.inlet.broker or hop.node, topics) for topics in sets)

    def entering(self, inlet: Inlet) -> Filters:
        """Return the filters of a queue in the topology's syntax."""
        syntax = self.net.topology.syntax
        return tuple((translated(text, inlet.syntax or syntax, syntax), denies) for text, denies in inlet.filters)

    def binding(self, inlet: Inlet, topic: str) -> Location | None:
        """Return the line through which a topic enters a queue, if the product records it."""
        language = self.net.language
        for (text, _), location in zip(self.entering(inlet), inlet.locations, strict=False):
            if self.sets.matches(whole(language.filter(text)), language.tokens(topic)):
                return location
        return None

    def interests(self, hop: ClientHop) -> list[ClientInterest]:
        """Return the topics that a client can get: those that it names, or else those that its user may read."""
        if hop.is_observer or hop.node not in self.net.numbers or obstacles(hop, "reads"):
            return []
        if any(name.name is not None and name.kind != "group" for name in hop.names):
            return [interest for interest in self.named(hop, "reads") if _is_readable(interest)]
        return self.readable(hop)

    def readable(self, hop: ClientHop) -> list[ClientInterest]:
        """Return the topics that the user of a client may read, if they are known."""
        sets = permitted_sets(self.net.language, hop.readable or ())
        return [ClientInterest(hop, None, hop.node, topics) for topics in sets]

    def naming(self, hop: ClientHop, direction: Direction, node: str, topic: Tokens) -> ClientInterest | None:
        """Return the name of a client that covers a topic at a broker. One that is not refused comes first."""
        named = self.named(hop, direction)
        matching = [
            interest for interest in named if interest.node == node and self.sets.contains(interest.topics, topic)
        ]
        return max(matching, key=_is_readable, default=None)

    def conditions(self, hop: ClientHop, direction: Direction, node: str, topic: Tokens) -> list[ClientCondition]:
        """Describe the conditions under which a client reads or writes a topic at a broker, in order."""
        stopped = [entry for entry in obstacles(hop, direction) if entry.condition is Condition.PERMISSION]
        permission = self._permission(hop, direction, node, topic)
        return [*hop.conditions, stopped[0] if stopped and permission.standing is not Standing.BROKEN else permission]

    def _permission(self, hop: ClientHop, direction: Direction, node: str, topic: Tokens) -> ClientCondition:
        """Return whether the client's user may read or write a topic, located at the grant that decides it."""
        interest = self.naming(hop, direction, node, topic)
        name = None if interest is None else interest.name
        if name is None and direction == "reads" and (queues := only_queues(hop)):
            reason = f"no binding brings it to {listed([queue.name or '' for queue in queues])}, which the client reads"
            return ClientCondition(Condition.FILTER, Standing.BROKEN, reason, queues[0].declared_at or hop.location)
        if name is not None and name.is_missing:
            reason = f"the {name.kind} `{name.name}` is not declared"
            return ClientCondition(Condition.ACCEPT, Standing.BROKEN, reason, name.location)
        kind: NameKind
        if name is not None and name.kind == "queue":
            kind, text, is_allowed = name.kind, name.name or "", name.may_read
        else:
            kind, text = "topic", self.net.language.text(topic)
            is_allowed = self.rights.allows_topic(hop.readable if direction == "reads" else hop.writable, topic)
            if is_allowed is None and name is not None:
                is_allowed = right_of(name, direction)
        if is_allowed is None:
            return ClientCondition(Condition.PERMISSION, Standing.ASSUMED, "the input does not show its user's rights")
        key = id(hop.grants), kind, direction, is_allowed, text
        if key not in self._deciding:
            alike = (grant for grant in hop.grants if (grant.kind, grant.direction) == (kind, direction))
            fitting = [grant for grant in alike if grant.denies != is_allowed and grant_fit(grant, text)]
            self._deciding[key] = best_grant(fitting, text)
        grant = self._deciding[key]
        reason = f"{user_phrase(hop)} may {'' if is_allowed else 'not '}{VERBS[direction]} the {kind} `{text}`"
        standing = Standing.MET if is_allowed else Standing.BROKEN
        return ClientCondition(Condition.PERMISSION, standing, reason, grant.location if grant else hop.grants_at)

    def published_as(self, published: Constrained, rewrite: Rewritten, names: Constrained) -> Constrained | None:
        """Return the `published` topics that a rewrite gives one of the `names`, or None if there are none."""
        example = self.sets.example(published)
        if example is None:
            return None
        if rewrite.is_fixed:
            return published if self.sets.contains(names, rewrite.add) else None
        inside, outside = (tuple(self._before(constraint, rewrite, example) for constraint in side) for side in names)
        topics = intersection(published, Constrained(inside, outside))
        return None if self.sets.example(topics) is None else topics

    def _before(self, constraint: Constraint, rewrite: Rewritten, example: Tokens) -> Constraint:
        """Convert a filter on the rewritten name into a constraint on the published one."""
        places = constraint.places
        for token in rewrite.add:
            places = constraint.pattern.step(places, token, self.net.language.separator)
        return Constraint(constraint.pattern, example[: rewrite.cut], places)


class InterestIndex:
    """Finds the interests at a broker by the prefix of their topics."""

    def __init__(self, interests: Iterable[ClientInterest]) -> None:
        self._interests = [*interests]
        self._by_node: dict[str, PrefixIndex] = defaultdict(PrefixIndex)
        for number, interest in enumerate(self._interests):
            self._by_node[interest.node].add(shared_prefix(interest.topics), number)

    def near(self, node: str, published: Constrained, rewrite: Rewritten) -> list[ClientInterest]:
        """Return the interests at a broker that may match some `published` topics after a rewrite."""
        if node not in self._by_node:
            return []
        prefix = rewrite.add + shared_prefix(published)[rewrite.cut :]
        return [self._interests[number] for number in self._by_node[node].along(prefix)]


def _may_serve(name: ClientName, direction: Direction) -> bool:
    """Return whether a client may use a name in a direction. If its setting has no direction, the rights decide."""
    if name.direction:
        return name.direction == direction
    return right_of(name, direction) is not False or name.standing is Standing.BROKEN


def _is_readable(interest: ClientInterest) -> bool:
    return interest.name is None or not (interest.name.is_missing or interest.name.may_read is False)


class NamedRoute(NamedTuple):
    """A route by the names of its brokers or clients. `queue` is empty unless it ends at one."""

    source: str
    destination: str
    queue: str


class _Group(NamedTuple):
    """The `publishers` of some `routes` that share a status, with one bit for each broker."""

    routes: RouteSet
    status: Status
    publishers: int


class RouteStatuses:
    """The status of each required and forbidden route. `renamed` gives some brokers other names."""

    def __init__(self, required: RequiredAnswers, answers: ScenarioAnswers, renamed: Mapping[str, str]) -> None:
        self._names = [renamed.get(name, name) for name in answers.scenario.normal.names]
        self._numbers = {name: number for number, name in enumerate(self._names)}
        self._by_receiver: dict[tuple[str, str], list[_Group]] = defaultdict(list)
        self._by_broker: dict[int, list[_Group]] = defaultdict(list)
        for number, status, publishers in answers.statuses():
            group = _Group(required.checker.sets[number], status, publishers)
            self._by_receiver[self._receiver(group)].append(group)
            self._by_broker[group.routes.subscriber.broker].append(group)

    def having(self, statuses: Collection[Status]) -> Iterator[tuple[NamedRoute, Requirement, Status]]:
        """Yield the routes that have one of some statuses."""
        for groups in self._by_receiver.values():
            for group in groups:
                if group.status in statuses:
                    for publisher in members_of(group.publishers):
                        yield self._named(group, publisher), group.routes.requirement, group.status

    def between(self, source: int, dest: int) -> Iterator[tuple[NamedRoute, Requirement]]:
        """Yield the required routes whose ends have two home brokers."""
        for group in self._by_broker.get(dest, ()):
            if group.publishers >> source & 1 and not group.routes.is_forbidden:
                yield self._named(group, source), group.routes.requirement

    def of(self, route: NamedRoute) -> Iterator[tuple[Requirement, Status]]:
        """Yield each requirement that has a route, with the status of the route."""
        number = self._numbers.get(route.source)
        for routes, status, publishers in self._by_receiver.get((route.destination, route.queue), ()):
            if routes.client is not None:
                has_source = routes.client.name == route.source
            else:
                has_source = number is not None and bool(publishers >> number & 1)
            if has_source:
                yield routes.requirement, status

    def _named(self, group: _Group, publisher: int) -> NamedRoute:
        client = group.routes.client
        return NamedRoute(client.name if client else self._names[publisher], *self._receiver(group))

    def _receiver(self, group: _Group) -> tuple[str, str]:
        subscriber = group.routes.subscriber
        name = subscriber.client.name if subscriber.client else self._names[subscriber.broker]
        return name, subscriber.queue.name if subscriber.queue else ""


class RequiredAnswers:
    """The routes of a topology, or of some of its `requirements`. The arguments are those of `RouteResults`.

    All methods of this module raise `TooLarge` or `ReplayError`.
    """

    def __init__(
        self,
        net: BridgedNetwork,
        declared: Topology,
        requirements: Sequence[Requirement] | None = None,
        most_blocked: int | None = None,
    ) -> None:
        self.checker = RouteResults(Outcomes(net, "graph"), requirements, declared, most_blocked)

    def route(self, group: int, publisher: int) -> Route:
        """Return one route of a group."""
        requirement, _, sender, (broker, _, queue, receiver), is_forbidden = self.checker.sets[group]
        return Route(publisher, broker, requirement.entry, sender, receiver, queue, is_forbidden, group)

    def routes(self) -> Iterator[Route]:
        """Yield all routes."""
        for group, routes in enumerate(self.checker.sets):
            yield from (self.route(group, publisher) for publisher in members_of(routes.publishers))

    def routes_from(self, publisher: int) -> Iterator[Route]:
        """Yield the routes from one broker."""
        for group, routes in enumerate(self.checker.sets):
            if routes.publishers >> publisher & 1:
                yield self.route(group, publisher)

    def topic_of(self, route: Route) -> Topic:
        """Return the topic of a route's requirement. An entry has several if it shares the publishers of others."""
        return self.checker.sets[route.group].requirement.topic

    def in_scenario(self, scenario: Scenario, unbound: Container[str | None] = ()) -> ScenarioAnswers:
        """Check all routes in a scenario. The entries with the `unbound` keys need not survive it."""
        return ScenarioAnswers(self, scenario, unbound)


class ScenarioAnswers:
    """The answers for all routes in one scenario."""

    def __init__(self, required: RequiredAnswers, scenario: Scenario, unbound: Container[str | None]) -> None:
        self._required, self._checker, self._unbound_keys = required, required.checker, unbound
        # The copies of a scenario cache the topology that it leaves, so that is not kept.
        self.results, self.scenario = required.checker.of(replace(scenario)), scenario

    def _results_of(self, group: int) -> dict[Result, int]:
        # A later scenario may have added the routes on which it leaks.
        is_known = group < len(self.results.publishers)
        return self.results.publishers[group] if is_known else {"blocked": self._checker.sets[group].publishers}

    def _is_unbound(self, routes: RouteSet) -> bool:
        return not routes.is_forbidden and routes.requirement.entry in self._unbound_keys

    def _status(self, routes: RouteSet, result: Result) -> Status:
        status = _STATUSES[result]
        return _IF_UNBOUND.get(status, status) if self._is_unbound(routes) else status

    def statuses(self) -> Iterator[tuple[int, Status, int]]:
        """Yield each group with each status of its routes, and the set of the publishers that have it."""
        moved = self.scenario.moved
        stranded = bit_set(broker for broker, target in moved.publishers.items() if target is None)
        for group, routes in enumerate(self._checker.sets):
            for result, publishers in self._results_of(group).items():
                down = 0
                if result == "exempt":
                    down = publishers if routes.subscriber.moved(moved.subscribers) is None else publishers & stranded
                if down:
                    yield group, "down", down
                if publishers != down:
                    yield group, self._status(routes, result), publishers ^ down

    def damage(self, skipped: Container[str | None], unbound: Container[str | None]) -> Damage:
        """Sum up the violated routes, except those of the `skipped` entries. The `unbound` ones need not survive."""
        moved = self.scenario.moved
        stranded_publishers, stranded_subscribers = map(self._without_target, (moved.publishers, moved.subscribers))
        violated: list[ViolatedRoutes] = []
        stores: set[StoppedStore] = set()
        waiting: set[int] = set()
        awaited: set[str] = set()
        stranded = 0
        for group, status, publishers in self.statuses():
            routes = self._checker.sets[group]
            # The store at one end must accept writes even if the route is exempt because of the other.
            if status in ("down", "exempt") and not routes.is_forbidden and routes.requirement.entry not in unbound:
                stores.update(self._stopped_stores(routes, publishers, is_stalled=False))
            if status not in VIOLATIONS or routes.requirement.entry in skipped:
                continue
            successor = None if routes.is_forbidden else routes.subscriber.moved(moved.subscribers)
            dest = (successor or routes.subscriber).broker
            # Nothing is lost on the way if a client has no broker, or if a store refuses the message.
            unsent = 0
            if status == "lost":
                stalled = publishers & self._results_of(group).get("stalled", 0)
                stores.update(self._stopped_stores(routes, publishers, is_stalled=bool(stalled)))
                stranded |= publishers & stranded_publishers
                unsent = stalled | (publishers & stranded_publishers)
                if successor is None and stranded_subscribers >> dest & 1:
                    stranded |= 1 << dest
                    unsent = publishers
            if unsent and dest not in self.scenario.down:
                waiting.add(dest)
                awaited.add(routes.requirement.topic.name)
            if publishers != unsent:
                violated += ViolatedRoutes(status, publishers ^ unsent, dest).served(moved.publishers)
        arcs = ((arc.tail, arc.head) for arc in self.scenario.working.arcs) if violated else ()
        return damage_of(self.scenario.normal.topology, violated, arcs, self.scenario.down)._replace(
            stranded=tuple(members_of(stranded)),
            stopped_stores=tuple(sorted(stores)),
            waiting=tuple(sorted(waiting)),
            awaited=tuple(sorted(awaited)),
        )

    def _without_target(self, targets: Mapping[int, int | None]) -> int:
        """Return the failed brokers that need a failover target, and have none among `targets`."""
        return bit_set(home for home in self.results.without_exemption if targets.get(home) is None)

    def _stopped_stores(self, routes: RouteSet, publishers: int, *, is_stalled: bool) -> Iterator[StoppedStore]:
        """Yield the stores that stop some routes. Those on the way count only if a route `is_stalled` by a store."""
        key, net = routes.requirement.topic.name, self.scenario.normal
        if key not in self.results.stores:
            return
        unwritable = [*self.results.on_the_way.get(key, ())] if is_stalled else []
        for publisher in members_of(publishers):
            route = routes.route_from(publisher)
            unwritable += self._checker.unwritable(route, self.scenario)
            fault = self._checker.stream_fault(route, self.scenario)
            if fault is not None and not fault.is_accepted:
                broker = fault.route.publisher if fault.held is None else fault.held.broker
                if fault.kind == "cut" and fault.leg is not None:
                    broker = fault.leg.goal
                yield StoppedStore(broker, fault.store.name, is_out_of_reach=True)
        for held in unwritable:
            nodes = (held.store.node, *net.topology.clusters[held.cluster].nodes)
            brokers = (net.numbers[node] for node in nodes if node in net.numbers)
            if (home := next(brokers, None)) is not None and home not in self.scenario.down:
                yield StoppedStore(home, held.store.name or key)

    def counts(self) -> dict[str | None, Counter[Status]]:
        """Count the routes of each entry of ``topics`` with each status. None stands for ``subscriptions``.

        A route that the verdict does not count is included only if it is violated.
        """
        counts: dict[str | None, Counter[Status]] = defaultdict(Counter)
        # Several topics of other entries may take one route, which counts once with its worst status.
        counted_from: dict[Hashable, int] = defaultdict(int)
        for group, status, publishers in sorted(self.statuses(), key=lambda item: _WORST_FIRST.index(item[1])):
            routes = self._checker.sets[group]
            key = routes.requirement.entry, routes.client, routes.subscriber, routes.is_forbidden
            uncounted = 0 if status in VIOLATIONS else routes.uncounted_publisher
            if count := (publishers & ~uncounted & ~counted_from[key]).bit_count():
                counts[routes.requirement.entry][status] += count
            counted_from[key] |= publishers
        for requirement in self._checker.requirements:
            if blocked := self._checker.unlisted[requirement.topic.name]:
                counts[requirement.entry]["blocked"] += blocked
        return counts

    def without_walk(self, route: Route) -> RouteAnswer:
        """Return the answer without a search for its path. It has a stop only if that is at an end or a store."""
        routes, moved = self._checker.sets[route.group], self.scenario.moved
        results = self._results_of(route.group).items()
        result = next(name for name, publishers in results if publishers >> route.publisher & 1)
        publisher = moved.publishers.get(route.publisher, route.publisher)
        subscriber = routes.subscriber.moved(moved.subscribers)
        source = route.publisher if publisher is None else publisher
        dest = route.subscriber if subscriber is None or route.is_forbidden else subscriber.broker
        down = [route.publisher] if publisher is None else []
        if subscriber is None and not route.is_forbidden:
            down.append(route.subscriber)
        status = "down" if result == "exempt" and down else self._status(routes, result)
        stop = self._stop(routes, route.publisher, result, dest)
        if result == "lost" and down:
            clause = f"the clients of `{self.scenario.normal.names[down[0]]}` have no working failover target"
            stop = Stop("broker-failed", down[0], dest, clause=clause)
        walks = () if stop is None else (Walk(source, stop=stop),)
        answer = RouteAnswer(status, source, dest, walks, down=tuple(dict.fromkeys(down)))
        return answer._replace(is_cut=result == "exempt" and not (down or stop), is_unbound=self._is_unbound(routes))

    def _stop(self, routes: RouteSet, publisher: int, result: Result, dest: int) -> Stop | None:
        key, verdict = routes.requirement.topic.name, self.results.verdict
        if result == "refused":
            ends = ((key, end.role, end.name) for end in (routes.client, routes.subscriber.client) if end)
            stopped = next(verdict.stopped[end] for end in ends if end in verdict.stopped)
            client, fault = stopped.client, stopped.fault
            clause = f"the client `{client.name}` {fault.why}"
            return Stop("client", client.broker, dest, location=fault.location, clause=clause, client=client)
        if result in ("stalled", "exempt"):
            lost = self._checker.stream_fault(routes.route_from(publisher), self.scenario)
            if lost is not None and lost.is_accepted == (result == "exempt"):
                return Stop("store", dest, dest, location=lost.store.location, clause=lost.clause, store=lost.store)
        if result == "stalled":
            store = self._checker.stopped_store(routes.route_from(publisher), self.scenario) or self.results.stores[key]
            location = store.location if store.copies_setting is None else store.copies_setting.location
            return Stop("store", dest, dest, location=location, clause=_stalling(store), store=store)
        if result == "lost" and routes.subscriber.client and (key, routes.subscriber) in self._unbound:
            return Stop("unwanted", dest, dest, client=routes.subscriber.client)
        return self._unread_name(routes, publisher) if result == "lost" else None

    def _unread_name(self, routes: RouteSet, publisher: int) -> Stop | None:
        """Return the stop of a message that arrives after a failover, but under a name that is not read."""
        moved = self.scenario.moved
        source = moved.publishers.get(publisher, publisher)
        subscriber = routes.subscriber.moved(moved.subscribers)
        if source is None or subscriber is None:
            return None
        key = routes.requirement.topic.name
        unread = name_after_failover(self.scenario, self.results.verdict.lost, key, source, subscriber)
        if unread is None:
            return None
        clause = f"after the failover it has the name `{unread.name}`, but {unread.stated.message}"
        return Stop("unwanted", subscriber.broker, subscriber.broker, place=unread.stated.place, clause=clause)

    @cached_property
    def _unbound(self) -> set[tuple[str, object]]:
        """Return the routes whose messages reach the broker of a queue, but no binding takes them."""
        return {(loss.requirement.topic.name, loss.subscriber) for loss in self.results.verdict.lost if loss.nearly}

    def with_walks(self, routes: Sequence[Route]) -> list[RouteAnswer]:
        """Return the answers for some routes, each with the path that shows its status."""
        scenario = replace(self.scenario)
        walks = RequirementWalks(scenario, self._checker.requirements, self._narrowed(routes))
        answers = []
        for route in routes:
            answer = self.without_walk(route)
            if route.is_forbidden:
                answers.append(self._with_leak(route, answer))
            elif answer.down or answer.status == "exempt":
                answers.append(answer)
            else:
                answers.append(self._with_walk(route, answer, walks))
        return answers

    def _narrowed(self, routes: Sequence[Route]) -> list[Requirement]:
        """Return the requirements with only the ends of those routes that must deliver."""
        by_key: dict[str, list[tuple[RouteSet, int]]] = defaultdict(list)
        for route in routes:
            if not route.is_forbidden:
                group = self._checker.sets[route.group]
                by_key[group.requirement.topic.name].append((group, route.publisher))
        return [
            ends[0][0].requirement._replace(
                publishers=tuple(dict.fromkeys(publisher for _, publisher in ends)),
                subscribers=tuple(dict.fromkeys(group.subscriber for group, _ in ends)),
                never=(),
                readers=(),
            )
            for ends in by_key.values()
        ]

    def _with_walk(self, route: Route, answer: RouteAnswer, walks: RequirementWalks) -> RouteAnswer:
        topic, stop = self._required.topic_of(route), answer.stop
        subscriber = self._checker.sets[route.group].subscriber.moved(self.scenario.moved.subscribers)
        assert subscriber is not None
        is_at_end = stop is not None and stop.reason in ("client", "store")
        walk = walks.walk(topic.name, answer.source, subscriber, is_lost=answer.status == "lost" and not is_at_end)
        if is_at_end or answer.arrives:
            walk = walk._replace(stop=stop)
        if answer.status != "late":
            return answer._replace(walks=(walk,), is_cut=walk.stop is not None and walk.stop.reason == "cut")
        has_failure = bool(self.scenario.failed)
        walk = walk._replace(overruns=overruns_of([topic], 0, walk.latency_ms, has_failure=has_failure))
        return answer._replace(
            walks=(walk,), overruns=walk.overruns or (_other_overrun(topic, has_failure=has_failure),)
        )

    def _with_leak(self, route: Route, answer: RouteAnswer) -> RouteAnswer:
        """Add the path on which a message reaches a forbidden subscriber, if the check has kept one."""
        verdict, key = self.results.verdict, self._required.topic_of(route).name
        if answer.status == "blocked" or answer.down:
            return answer
        for trip in verdict.forbidden:
            is_target = trip.route[1] == route.subscriber
            if trip.reader and route.receiver:
                is_target = trip.reader.name == route.receiver.name
            if is_target and trip.source == answer.source and trip.requirement.topic.name == key:
                return answer._replace(walks=(walk_along(trip.net or verdict.net, answer.source, trip.path),))
        return answer


def _other_overrun(topic: Topic, *, has_failure: bool) -> Overrun:
    """Return the budget of a late route whose walk is fast enough. Under other choices, it may be slower."""
    if topic.max_hops is not None:
        return Overrun(topic.name, "max_hops", Fraction(topic.max_hops))
    return Overrun(topic.name, "max_latency_ms", decimal_of(topic.latency_budget(has_failure=has_failure) or 0))


def _stalling(store: Store) -> str:
    subject = f"the {store.noun} `{store.name}`" if store.name else f"the {store.noun}"
    if store.holds_nothing:
        return f"too few of the members that {subject} needs are left"
    if store.is_majority and not store.name:
        return f"{subject} has no majority: it needs {store.needs} of its {counted(store.copies or 0, 'voter')}"
    copies = counted(store.copies or 0, "copy", "copies")
    return f"{subject} may not be writable: it has {copies}, and a write needs {store.needs}"
