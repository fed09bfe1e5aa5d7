"""Defines the records of violated requirements, which a `DeliveryVerdict` collects.

If a route from client to client fails, `stopped_clients` names the client whose link loses the message.

A set of publishers is an `int` with one bit for each broker. `source` and `broker` are the numbers of single brokers. A
*route* is keyed by the requirement's key and a subscriber, or a forbidden broker or client. A *detail* records which
topics violate a route, so that a baseline can tell a new violation from an accepted one.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple, TypeVar

from momlint.base.phrasing import phrase
from momlint.findings.routes import DetailedRoutes, RouteSet, Subset, TopicRoutes
from momlint.model.bridged.clients import EndNode, EndToEnd, LinkFault, TopicRights
from momlint.model.bridged.filters import Tokens
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.requirements import Requirement, Subscriber, unchanged
from momlint.model.bridged.topic_class import Path, Rewritten
from momlint.model.bridged.topic_sets import Constrained, TopicSets, whole
from momlint.model.bridged.topic_subsets import TopicSubset
from momlint.model.topology.resolved import Topic
from momlint.model.topology.resolved_clients import ClientEnd
from momlint.prove.bridged.choices.certainty import Diversion
from momlint.prove.bridged.graph.arrivals import Followed, members_of

#: The number of examples of each kind. Beyond it, `DeliveryVerdict.lost` grows only for routes without an example.
MAX_EXAMPLES = 200

#: The key of a requirement, and a subscriber or a forbidden broker or client.
_Route = TypeVar("_Route", bound=tuple[str, Subscriber | int | ClientEnd])


class StoppedClient(NamedTuple):
    """A publisher or subscriber of an entry, and the fault of its link."""

    topic: Topic
    client: ClientEnd
    fault: LinkFault

    @property
    def key(self) -> tuple[str, str, str]:
        """Return the key of the entry, and the client's role and name."""
        return self.topic.name, self.client.role, self.client.name


class Lost(NamedTuple):
    """A topic that does not get from a set of `publishers` to a subscriber.

    - `nearly`: the publishers whose message reaches the subscriber's broker, but not its queue.
    - `diversion`: the run-time choice to blame, if the topic arrives under other choices.
    - `refusal`: the subscribing client, if the topic arrives under a name that it may not read.
    - `detail`: the routes and the class of the topic, for a baseline.
    """

    requirement: Requirement
    subscriber: Subscriber
    publishers: int
    topic: Tokens
    nearly: int
    diversion: Diversion | None = None
    refusal: StoppedClient | None = None
    detail: DetailedRoutes | None = None

    def details(self, publishers: int) -> tuple[DetailedRoutes, ...]:
        """Describe the loss of some publishers for a baseline."""
        return () if self.detail is None else (self.detail.among(publishers),)


class Trip(NamedTuple):
    """A copy that violates a requirement. It is published as `topic` at `source` and arrives as `name` at `broker`.

    `net` is the topology of `path`, if that differs from the verdict's because an address has another pick.
    `reader` is the forbidden client at `broker`, if it is not the broker itself that is forbidden.
    `detail` describes the routes and the class of a forbidden copy for a baseline.
    """

    requirement: Requirement
    source: int
    broker: int
    topic: Tokens
    name: Tokens
    path: Path
    net: BridgedNetwork | None = None
    reader: ClientEnd | None = None
    detail: DetailedRoutes | None = None

    @classmethod
    def of_class(cls, requirement: Requirement, followed: Followed, source: int, broker: int, path: Path) -> Trip:
        """Return the trip of a class's example topic along a path."""
        topic_class = followed.topic_class
        name = topic_class.called(path[-1].topic) if path else topic_class.example
        return cls(requirement, source, broker, topic=topic_class.example, name=name, path=path)

    @classmethod
    def of_topic(cls, requirement: Requirement, topic: Tokens, source: int, broker: int, path: Path) -> Trip:
        """Return the trip of one topic along a path."""
        rewrite = path[-1].topic if path else Rewritten()
        return cls(requirement, source, broker, topic, name=(*rewrite.add, *topic[rewrite.cut :]), path=path)

    @property
    def route(self) -> tuple[str, int | ClientEnd]:
        """Return the key of a forbidden copy in `DeliveryVerdict.leaked`."""
        return self.requirement.topic.name, self.reader or self.broker


def subset_of(net: BridgedNetwork, followed: Followed) -> TopicSubset:
    """Return the topics of a class. Its publishers have the same prefix."""
    return TopicSubset.of(net, next(members_of(followed.publishers)), followed.topic_class.topics.rest())


def route_sets(net: BridgedNetwork, routes: Mapping[tuple[str, Subscriber], int]) -> list[RouteSet]:
    """Describe some routes for a baseline. `routes` has the publishers by topic and subscriber."""
    described = []
    for (topic, subscriber), publishers in routes.items():
        described.append(RouteSet(topic, net.names[subscriber.broker], publishers, net.names))
    return described


def routes_by_label(
    verdict: DeliveryVerdict, code: str, routes: Mapping[tuple[str, Subscriber], int], examples: Iterable[Trip]
) -> dict[str, list[TopicRoutes]]:
    """Describe the routes that violate a rule, by label. `examples` has a trip for each requirement of the routes."""
    labels = {trip.requirement.topic.name: trip.requirement.label for trip in examples}
    described: dict[str, list[TopicRoutes]] = defaultdict(list)
    for route in route_sets(verdict.net, routes):
        label = labels.get(route.topic, route.topic)
        described[label].append(route._replace(topic=label))
    for detail in verdict.details_of(code, routes):
        described[detail.topic].append(detail)
    return described


@dataclass
class DeliveryVerdict:
    """The result of `check_requirements`. `net` is the topology with the subscribers as demand.

    `routes` counts the pairs of a publisher and a subscriber that must deliver, and `disconnected` the exempt ones.
    `undelivered`, `too_far` and `leaked` hold the set of publishers for each violated route, by topic name and
    subscriber or forbidden broker or client. `lost`, `late` and `forbidden` hold examples of them. A client whose
    rights are unknown is in `leaked` if a copy reaches its broker. `stopped` has the clients with a faulty link.
    `too_slow` is like `too_far` for ``max_latency_ms``, and `slowest` has the worst such copy of each requirement.
    `cut_beyond` is like `undelivered` for the routes with an unprotected end that a failure cuts in the core (MOM510).
    `details` has the topic classes that violate each route, by the code of the rule. Read it with `details_of`.
    """

    net: BridgedNetwork
    routes: int = 0
    disconnected: int = 0
    undelivered: dict[tuple[str, Subscriber], int] = field(default_factory=dict)
    too_far: dict[tuple[str, Subscriber], int] = field(default_factory=dict)
    leaked: dict[tuple[str, int | ClientEnd], int] = field(default_factory=dict)
    lost: list[Lost] = field(default_factory=list)
    late: list[Trip] = field(default_factory=list)
    forbidden: list[Trip] = field(default_factory=list)
    stopped: dict[tuple[str, str, str], StoppedClient] = field(default_factory=dict)
    too_slow: dict[tuple[str, Subscriber], int] = field(default_factory=dict)
    slowest: dict[str, Trip] = field(default_factory=dict)
    cut_beyond: dict[tuple[str, Subscriber], int] = field(default_factory=dict)
    details: dict[tuple[str, object], list[DetailedRoutes]] = field(default_factory=dict)

    def add_detail(
        self,
        code: str,
        requirement: Requirement,
        target: Subscriber | int | ClientEnd,
        publishers: int,
        subset: TopicSubset | None,
    ) -> DetailedRoutes:
        """Record that a `subset` of a requirement's topics violates a rule on some routes, and return that record."""
        routes = RouteSet(requirement.label, self._name_of(target), publishers, self.net.names)
        detail = DetailedRoutes(routes, subset)
        self.details.setdefault((code, (requirement.topic.name, target)), []).append(detail)
        return detail

    def details_of(self, code: str, routes: Mapping[_Route, int]) -> list[DetailedRoutes]:
        """Describe some routes that violate a rule for a baseline. `routes` is like `undelivered` or `leaked`."""
        described = []
        for route, publishers in routes.items():
            details = self.details.get((code, route), ())
            described += [detail.among(publishers) for detail in details if detail.routes.publishers & publishers]
        return described

    def leaking_all(self, route: tuple[str, int | ClientEnd], publishers: int, subset: Subset | None) -> int:
        """Return those of some `publishers` from which each topic of a `subset` leaks on a route.

        Any leak counts if the `subset` is None, or if the search has not told which topics of a publisher leak.
        """
        leaking = self.leaked.get(route, 0) & publishers
        if not (leaking and isinstance(subset, TopicSubset)):
            return leaking
        # The publishers that leak the same classes form a group.
        groups: dict[int, list[TopicSubset]] = {leaking: []}
        for routes, own, _ in self.details.get(("MOM819", route), ()):
            if not (routes.publishers & leaking and isinstance(own, TopicSubset)):
                continue
            for group in [group for group in groups if group & routes.publishers]:
                classes = groups.pop(group)
                if rest := group & ~routes.publishers:
                    groups[rest] = [*classes]
                groups[group & routes.publishers] = [*classes, own]
        # The groups are disjoint bit sets, so their sum is their union.
        return sum(group for group, classes in groups.items() if not classes or subset.is_within(classes))

    def _name_of(self, target: Subscriber | int | ClientEnd) -> str:
        """Name a forbidden broker or client, or the client, queue or broker that subscribes."""
        if isinstance(target, int):
            return self.net.names[target]
        if isinstance(target, ClientEnd):
            return target.name
        end = target.client or target.queue
        return self.net.names[target.broker] if end is None else end.name

    def stops(self, key: str, client: ClientEnd | None) -> bool:
        """Return whether the link of a client loses messages of a requirement. None stands for a broker."""
        return client is not None and (key, client.role, client.name) in self.stopped

    def leaked_routes(self, route: tuple[str, int | ClientEnd], label: str) -> RouteSet:
        """Describe an item of `leaked` for a baseline."""
        return RouteSet(label, self._name_of(route[1]), self.leaked.get(route, 0), self.net.names)

    @property
    def violated(self) -> set[str]:
        """Return the keys of the requirements with any violation."""
        kinds = self.undelivered, self.too_far, self.too_slow, self.leaked, self.stopped, self.cut_beyond
        return {key for routes in kinds for key, *_ in routes}


def stopped_clients(routes: EndToEnd, net: BridgedNetwork) -> Iterator[StoppedClient]:
    """Yield the clients whose links lose messages, whatever their route. Raises `TooLarge`."""
    requirement, rights = routes.between_brokers, TopicRights(TopicSets(net.language))
    for end in routes.publishers:
        if fault := end.link.fault or _unwritable(net, rights, requirement, end):
            yield StoppedClient(requirement.topic, end.client, fault)
    for end in routes.subscribers.values():
        if end.link.fault is not None:
            yield StoppedClient(requirement.topic, end.client, end.link.fault)


def _unwritable(net: BridgedNetwork, rights: TopicRights, requirement: Requirement, end: EndNode) -> LinkFault | None:
    hop, broker = end.client.hop, end.client.broker
    if hop.writable is None:
        return None
    for part in rights.refused(hop.writable, Constrained((whole(requirement.published(net, broker)),), ())):
        example = net.language.text(TopicSets(net.language).example(part) or ())
        why = phrase("client-may-not-write", topic=example, broker=net.names[broker])
        help_ = f"let its user write `{requirement.topic.filter}`, or narrow the requirement"
        return LinkFault(why, help_, hop.grants_at or hop.location)
    return None


def refused_names(
    net: BridgedNetwork, requirement: Requirement, followed: Followed, broker: int, publishers: int
) -> Iterator[tuple[Tokens, int]]:
    """Yield each required name under which a class reaches the `broker` of a client that does not get it.

    The client may therefore not read that name. Each comes with its own part of the set of `publishers`.
    """
    topic_class, arriving = followed.topic_class, requirement.arriving(net, broker)
    same = unchanged(net, topic_class.example, next(members_of(publishers)), broker)
    for (reached, rewrite), origins in followed.arrivals.spots.items():
        if reached == broker and origins & publishers:
            name = topic_class.called(rewrite)
            is_required = name == same if arriving is None else TopicSets(net.language).matches(whole(arriving), name)
            if is_required:
                yield name, origins & publishers
                publishers &= ~origins


def refused_reader(net: BridgedNetwork, topic: Topic, client: ClientEnd, name: str) -> StoppedClient:
    """Describe a subscriber that may not read the `name` under which a message arrives."""
    why = phrase("client-may-not-read", topic=name, broker=net.names[client.broker])
    help_ = f"let its user read `{name}`, which is the name on arrival, or narrow the requirement"
    return StoppedClient(topic, client, LinkFault(why, help_, client.hop.grants_at or client.hop.location))
