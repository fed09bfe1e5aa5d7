"""Decides which required routes of a bridged topology need not deliver in a failure scenario.

A route is exempt if one of its ends has failed and has no failover target, or if no chain of working links joins its
ends. ``takeover`` moves the clients of a failed broker to a failover target. Such a route is exempt only if it would
have no chain of working links even with its original ends working, or if ``failures.unprotected`` lets it be cut.

A colour exempts all such routes. A tolerated failure exempts only those with an unprotected end that it cuts off from
the core, and those that `LostStreams` accepts.

`RequiredPublishers` tells the search which publishers must reach each subscriber. `RouteCensus` counts the exempt
routes for the verdict.

An `int` that holds several brokers, such as `publishers`, is a bit set: bit n stands for broker n. A negative value is
a complement, so ``~bit_set(unprotected)`` has all other brokers. The *home* of a client is its broker in normal
operation, and its *server* is its broker after the failure. A client is *stranded* if it has no server. The *core* is
the protected brokers that relay. `momlint.prove.exemptions` states the rule of ``unprotected`` for one route.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cache, cached_property, lru_cache
from itertools import chain
from typing import Literal, NamedTuple, TypeAlias

from momlint.base.components import strong_components
from momlint.findings import Place
from momlint.findings.verdict import ExemptionReason, ExemptRoute
from momlint.model.bridged.address_choices import Way
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.requirements import Binding, Requirement, Subscriber, requirements_of
from momlint.model.bridged.scenarios import (
    Scenario,
    changing_network,
    failover_targets_of,
    is_tolerated,
    split_nodes,
    tolerance_of,
    tolerated,
)
from momlint.model.bridged.stores import has_topic_stores
from momlint.model.failures import FailureCounter
from momlint.model.topology.membership import declared_members
from momlint.model.topology.resolved import Colour, Topology
from momlint.model.topology.takeover import ROLES
from momlint.prove.bridged.deliveries.paths import LostStreams
from momlint.prove.bridged.graph.arrivals import bit_set, members_of
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.conclusions import Ledger
from momlint.prove.exemptions import ClientLosses, CutRoutes, RouteEnds, core_of, separate_entries

#: The search for items of ``unprotected`` that exempt no route visits at most this many brokers and arcs.
_MAX_IDLE_WORK = 300_000

#: Why the tolerated failures leave no route to check.
NoRouteLeft: TypeAlias = Literal["ends stop", "ends stop or are cut off"]


class RequiredPublishers:
    """Says which publishers must reach a broker. Brokers are those that serve the clients after a takeover.

    Without a takeover, the key None stands for any requirement between brokers.
    """

    def __init__(self, scenario: Scenario, requirements: Sequence[Requirement]) -> None:
        self.scenario, self._requirements = scenario, requirements
        self._unprotected = scenario.normal.topology.unprotected
        self._moved_by_key: dict[str, dict[int, int]] = {}
        self._protected_by_key: dict[str, tuple[int, int]] = {}

    @classmethod
    def of(cls, scenario: Scenario, requirements: Sequence[Requirement]) -> RequiredPublishers | None:
        """Return the rule of a colour or a tolerated failure, or None if it requires every route with served ends."""
        has_exemptions = scenario.colour is not None or scenario.normal.topology.unprotected
        return cls(scenario, requirements) if scenario.failed and has_exemptions else None

    def __call__(self, key: str | None, broker: int) -> int:
        """Return the set of brokers whose publishers of a requirement must reach a broker."""
        linked = self.exemptions.sources[broker]
        if self.scenario.colour is not None:
            return linked | self._moved(key).get(broker, 0)
        # A tolerated failure also requires a route without a chain, unless it cuts an unprotected end off the core.
        publishers, subscribers = self._protected_ends(key)
        is_cut_off = not (subscribers >> broker & 1 or self.exemptions.reached_from_core >> broker & 1)
        if is_cut_off:
            return linked
        required = linked | publishers | self.exemptions.reaching_core
        return required & ~self.exemptions.lost_streams.publishers_of(broker)

    def beyond_uplinks(self, key: str | None, broker: int) -> int:
        """Return the publishers whose lost messages get MOM510: no links are left, and an end is unprotected."""
        if self.scenario.colour is not None:
            return 0
        publishers, subscribers = self._protected_ends(key)
        return ~(self.exemptions.sources[broker] | (publishers if subscribers >> broker & 1 else 0))

    def under(self, way: Way) -> RequiredPublishers:
        """Return the rule under other picks of addresses. A colour exempts only what it disconnects under the first."""
        if self.scenario.colour is not None:
            return self
        return RequiredPublishers(replace(self.scenario, way=way), self._requirements)

    @cached_property
    def exemptions(self) -> ScenarioExemptions:
        """Return the exemptions of the scenario."""
        return ScenarioExemptions(self.scenario)

    @cached_property
    def _by_key(self) -> dict[str, Requirement]:
        return {requirement.topic.name: requirement for requirement in self._requirements}

    @cached_property
    def _protected(self) -> int:
        return ~bit_set(self._unprotected)

    def _moved(self, key: str | None) -> dict[int, int]:
        """Return the publishers that must reach each broker after a takeover, although no links lead there."""
        moves = self.scenario.moved
        if key is None or not moves:
            return {}
        if key not in self._moved_by_key:
            requirement = self._by_key[key]
            publishers, required = bit_set(set(requirement.publishers)), defaultdict[int, int](int)
            for subscriber in requirement.subscribers:
                is_linked = not publishers & ~self.exemptions.sources[subscriber.broker]
                if is_linked and subscriber.broker not in moves.subscribers:
                    continue
                if (successor := subscriber.moved(moves.subscribers)) is not None:
                    required[successor.broker] |= self.exemptions.split(publishers, subscriber)[1]
            self._moved_by_key[key] = required
        return self._moved_by_key[key]

    def _protected_ends(self, key: str | None) -> tuple[int, int]:
        """Return the brokers that count as protected for the publishers and for the subscribers of a requirement."""
        moves = self.scenario.moved
        if key is None or not (moves.has_takeover or self._by_key[key].topic.clients):
            return self._protected, self._protected
        if key not in self._protected_by_key:
            moved = self._by_key[key].without(self._unprotected).moved(moves).with_picks()
            subscribers = bit_set({subscriber.broker for subscriber in moved.subscribers})
            self._protected_by_key[key] = self._protected | bit_set(moved.publishers), self._protected | subscribers
        return self._protected_by_key[key]


class RouteGroup(NamedTuple):
    """The routes from a set of publishers to some subscribers.

    `owner` is the key of an entry of ``topics``, or the number of a subscription in `BridgedNetwork.wanted`.
    """

    owner: str | int
    publishers: int
    subscribers: tuple[Subscriber, ...]
    #: Whether the publisher is a client, which also has a route to its own broker.
    from_client: bool = False

    @property
    def key(self) -> str | None:
        """Return the key under which a `momlint.prove.conclusions.Ledger` counts the routes."""
        return self.owner if isinstance(self.owner, str) else None

    @property
    def size(self) -> int:
        """Count the routes, as `momlint.model.topology.resolved.Topic.routes` does."""
        return self.publishers.bit_count() * len(self.subscribers) - sum(map(self.omits_local, self.subscribers))

    def omits_local(self, subscriber: Subscriber) -> bool:
        """Return whether a subscriber's broker is also a publisher, and this pair does not count as a route."""
        if self.from_client or not subscriber.is_broker or not self.publishers >> subscriber.broker & 1:
            return False
        return len(self.subscribers) > 1 or self.publishers != 1 << subscriber.broker


@dataclass
class Exempt:
    """The exempt routes of one failure scenario."""

    #: The number of exempt routes, by `RouteGroup.key`.
    routes: Counter[str | None] = field(default_factory=Counter)
    #: The number of those routes with a failed end that has no failover target.
    stranded: int = 0
    #: The publishers that must reach a broker although no links lead there, by `RouteGroup.owner` and broker.
    moved: dict[tuple[str | int, int], int] = field(default_factory=dict)
    #: The exempt routes whose two ends are served: their `RouteGroup.owner`, publishers and subscriber.
    cut: list[tuple[str | int, int, Subscriber]] = field(default_factory=list)
    #: All exempt routes, in the same form.
    listed: list[tuple[str | int, int, Subscriber]] = field(default_factory=list)

    def joined(self, other: Exempt) -> Exempt:
        """Return the exempt routes of both. They must be about different routes."""
        return Exempt(
            self.routes + other.routes,
            self.stranded + other.stranded,
            self.moved | other.moved,
            self.cut + other.cut,
            self.listed + other.listed,
        )


class ScenarioExemptions:
    """The exemptions of one scenario. `sources` holds the set of brokers from which links lead to each broker."""

    def __init__(self, scenario: Scenario, sources: Mapping[int, int] | None = None) -> None:
        self.sources = _sources(scenario.net) if sources is None else sources
        self.lost_streams = LostStreams(scenario, self.sources)
        self._scenario = scenario
        self._down = bit_set(scenario.down)
        self._stranded_publishers = _without_target(scenario.moved.publishers)
        self._unprotected = bit_set(scenario.normal.topology.unprotected)
        self._may_cut_off = bool(self._unprotected and scenario.failed) and is_tolerated(scenario)
        # A worker may receive this object, and pickle cannot store a cached function.
        self._repaired_sources: dict[tuple[int, ...], Sequence[int]] = {}

    @cached_property
    def reaching_core(self) -> int:
        """Return the set of brokers from which a path leads to a working broker of the core."""
        net = self._scenario.net
        senders: dict[int, list[int]] = defaultdict(list)
        for broker, outs in enumerate(net.outs):
            for arc in outs:
                senders[net.arcs[arc].head].append(broker)
        return self._spread_from_core(senders.__getitem__)

    @cached_property
    def reached_from_core(self) -> int:
        """Return the set of brokers to which a path leads from a working broker of the core."""
        net = self._scenario.net
        return self._spread_from_core(lambda broker: (net.arcs[arc].head for arc in net.outs[broker]))

    def _spread_from_core(self, neighbours_of: Callable[[int], Iterable[int]]) -> int:
        """Return the core and the brokers that paths join to it. A path passes only brokers that relay."""
        topology = self._scenario.normal.topology
        joined = set(core_of(topology) - self._scenario.down)
        pending = [*joined]
        while pending:
            for neighbour in neighbours_of(pending.pop()):
                if neighbour not in joined and topology.brokers[neighbour].transit:
                    pending.append(neighbour)
                joined.add(neighbour)
        return bit_set(joined)

    def _sources_with(self, brokers: tuple[int, ...]) -> Sequence[int]:
        """Return `sources` as it would be if these brokers had not failed."""
        if brokers not in self._repaired_sources:
            self._repaired_sources[brokers] = _sources(self._scenario.repaired(brokers).net)
        return self._repaired_sources[brokers]

    def count(self, all_routes: Iterable[RouteGroup]) -> Exempt:
        """Count the exempt routes."""
        return self.count_among((routes, subscriber) for routes in all_routes for subscriber in routes.subscribers)

    def may_exempt(self, routes: RouteGroup, subscriber: Subscriber) -> bool:
        """Return whether a subscriber's broker has failed, or lacks a chain of links from one of its publishers."""
        linked = routes.publishers & self.sources[subscriber.broker]
        return linked != routes.publishers or subscriber.broker in self._scenario.down

    def count_among(self, selected: Iterable[tuple[RouteGroup, Subscriber]]) -> Exempt:
        """Like `count`, for the routes to some of their subscribers."""
        exempt, moved = Exempt(), self._scenario.moved
        for routes, subscriber in selected:
            if not self.may_exempt(routes, subscriber):
                continue
            lost, required = self.split(routes.publishers, subscriber)
            # A pair within one broker is not counted, but it is required once a split failover separates it.
            if routes.omits_local(subscriber):
                lost &= ~(1 << subscriber.broker)
            successor = subscriber.moved(moved.subscribers)
            if lost:
                exempt.routes[routes.key] += lost.bit_count()
                exempt.listed.append((routes.owner, lost, subscriber))
                exempt.stranded += (lost if successor is None else lost & self._stranded_publishers).bit_count()
            if successor is not None and (served := lost & ~self._stranded_publishers):
                exempt.cut.append((routes.owner, served, subscriber))
            if required and successor is not None:
                end = routes.owner, successor.broker
                exempt.moved[end] = exempt.moved.get(end, 0) | required
        return exempt

    def stranded_ends(self, all_routes: Iterable[RouteGroup]) -> list[str]:
        """Name the failed brokers that have an end of a route, and whose clients nothing takes over."""
        ends, stranded_subscribers = 0, _without_target(self._scenario.moved.subscribers)
        for routes in all_routes:
            ends |= routes.publishers & self._stranded_publishers
            ends |= bit_set(subscriber.broker for subscriber in routes.subscribers) & stranded_subscribers
        stranded = {*members_of(ends)}
        return [element.name for element in self._scenario.failed if not stranded.isdisjoint(element.brokers)]

    def cut_off(self, publishers: int, home: int) -> int:
        """Return the publishers whose route to the subscribers of `home` has an unprotected end and no chain of links.

        An end is unprotected if ``failures.unprotected`` lists both its home broker and the broker that serves it.
        """
        moved, unprotected = self._scenario.moved, self._unprotected
        server = moved.subscribers.get(home, home)
        if server is None:
            return 0
        # If the subscriber's end is protected, only the route of an unprotected publisher can be exempt.
        is_unprotected = unprotected >> home & unprotected >> server & 1
        if not is_unprotected:
            publishers &= unprotected
        exempt = publishers & ~self._down & ~self.sources[server]
        for publisher in members_of(publishers & self._down):
            target = moved.publishers[publisher]
            if target is None or self.sources[server] >> target & 1:
                continue
            if is_unprotected or unprotected >> target & 1:
                exempt |= 1 << publisher
        return exempt

    def without_stream(self, successor: Subscriber) -> int:
        """Return the home brokers of the publishers whose route to a moved subscriber needs one of `lost_streams`."""
        serving = self.lost_streams.publishers_of(successor.broker)
        if not serving:
            return 0
        moves = self._scenario.moved.publishers.items()
        return serving | bit_set(home for home, target in moves if target is not None and serving >> target & 1)

    def split(self, publishers: int, subscriber: Subscriber) -> tuple[int, int]:
        """Return two sets of publishers whose route to a subscriber has no chain of working links.

        The routes of the first set are exempt. Those of the second are still required, and a publisher that has moved
        appears there as its failover target. A route that needs one of the `lost_streams` is in neither set.
        """
        moved = self._scenario.moved
        successor = subscriber.moved(moved.subscribers)
        if successor is None:
            return publishers, 0
        publishers &= ~self.without_stream(successor)
        reaching, home = self.sources[successor.broker], subscriber.broker
        failed_ends = (home,) if home in moved.subscribers else ()
        accepted = self.cut_off(publishers, home) if self._may_cut_off else 0
        publishers &= ~accepted
        # A route stays required if it would have a chain with its home brokers working. The failover has broken it.
        # First come the publishers that work, and then those that have moved.
        cut_off = publishers & ~self._down & ~reaching
        required = cut_off & self._sources_with(failed_ends)[home] if cut_off and failed_ends else 0
        exempt = accepted | (cut_off ^ required) | (publishers & self._stranded_publishers)
        for publisher in members_of(publishers & self._down & ~self._stranded_publishers):
            target = moved.publishers[publisher]
            assert target is not None
            if reaching >> target & 1:
                continue
            if self._sources_with((publisher, *failed_ends))[home] >> publisher & 1:
                required |= 1 << target
            else:
                exempt |= 1 << publisher
        return exempt, required


def _without_target(moves: Mapping[int, int | None]) -> int:
    """Return the bit set of the failed brokers whose clients nothing takes over."""
    return bit_set(broker for broker, target in moves.items() if target is None)


def cut_routes(scenario: Scenario, exempt: Exempt, normal: ScenarioExemptions) -> list[CutRoutes]:
    """Name the routes between working ends that a scenario cuts, and that have links in `normal` operation."""
    net, moved = scenario.normal, scenario.moved

    def serving(broker: int, targets: Mapping[int, int | None]) -> str:
        target = targets.get(broker)
        return net.names[net.owners[broker if target is None else target]]

    @cache
    def publisher_names(publishers: int) -> tuple[str, ...]:
        return tuple(dict.fromkeys(serving(broker, moved.publishers) for broker in members_of(publishers)))

    cuts = []
    for owner, publishers, subscriber in exempt.cut:
        if connected := publishers & normal.sources[subscriber.broker]:
            ends = publisher_names(connected), serving(subscriber.broker, moved.subscribers)
            if isinstance(owner, str):
                cuts.append(CutRoutes(owner, *ends))
            else:
                need = net.wanted[owner]
                cuts.append(CutRoutes(need.name, *ends, entries=() if need.entry is None else (need.entry,)))
    return cuts


def named_in_colour(scenario: Scenario, exempt: Exempt) -> Iterator[ExemptRoute]:
    """Yield the exempt routes of a declared scenario."""
    colour = None if scenario.colour is None else scenario.colour.name
    stranded_publishers = _without_target(scenario.moved.publishers)
    for owner, publishers, subscriber in exempt.listed:
        for publisher in members_of(publishers):
            reason: ExemptionReason = "no-path"
            if stranded_publishers >> publisher & 1:
                reason = "publisher-down"
            elif subscriber.moved(scenario.moved.subscribers) is None:
                reason = "subscriber-down"
            yield ExemptRoute(*_names(scenario.normal, owner, publisher, subscriber), colour, reason)


def named_when_tolerated(
    net: BridgedNetwork, all_routes: Iterable[RouteGroup], tolerance: FailureCounter
) -> Iterator[ExemptRoute]:
    """Yield each route that some tolerated failure exempts."""
    for routes in all_routes:
        for subscriber in routes.subscribers:
            for publisher in members_of(routes.publishers):
                is_route = publisher != subscriber.broker or not routes.omits_local(subscriber)
                if is_route and tolerance.exempting(publisher, subscriber.broker):
                    yield ExemptRoute(*_names(net, routes.owner, publisher, subscriber), None, "tolerated-failure")


def _names(net: BridgedNetwork, owner: str | int, publisher: int, subscriber: Subscriber) -> tuple[str, str, str]:
    """Return the names of a route's topic, of its publisher's broker and of its subscriber's broker."""
    topic = owner if isinstance(owner, str) else net.wanted[owner].name
    return topic, net.names[net.owners[publisher]], net.names[net.owners[subscriber.broker]]


def exempt_when_tolerated(all_routes: Iterable[RouteGroup], tolerance: FailureCounter) -> Counter[str | None]:
    """Count the exempt routes by ledger key, once for each tolerated failure."""

    @cache
    def between(publishers: int, brokers: Sequence[int]) -> int:
        return tolerance.exempt_routes([*members_of(publishers)], brokers)

    exempt: Counter[str | None] = Counter()
    for routes in all_routes:
        brokers = tuple(subscriber.broker for subscriber in routes.subscribers)
        local = (subscriber.broker for subscriber in routes.subscribers if routes.omits_local(subscriber))
        exempt[routes.key] += between(routes.publishers, brokers)
        exempt[routes.key] -= sum(tolerance.exempting(broker, broker) for broker in local)
    return exempt


def _sources(net: BridgedNetwork) -> list[int]:
    """Return, for each broker, the set of brokers from which a chain of working links leads to it."""
    head_of = [arc.head for arc in net.arcs].__getitem__
    heads = {broker: [*map(head_of, outs)] for broker, outs in enumerate(net.outs)}
    sources = [0] * len(heads)
    # In this order, every link into a component is seen before the component itself.
    for component in reversed(strong_components(heads, range(len(heads)))):
        reaching = 0
        for broker in component:
            reaching |= sources[broker] | 1 << broker
        for head in set(chain.from_iterable(map(heads.__getitem__, component))).difference(component):
            sources[head] |= reaching
        for broker in component:
            sources[broker] = reaching
    return sources


def client_brokers(requirements: Iterable[Requirement]) -> Iterator[RouteEnds]:
    """Yield the brokers to which the clients of each requirement connect."""
    for requirement in requirements:
        yield RouteEnds(requirement.entry, requirement.publishers, [*map(_broker_of, requirement.subscribers)])


def _broker_of(subscriber: Subscriber) -> int:
    """Return the broker to which a subscriber connects. The node of a JetStream consumer is none."""
    queue = subscriber.queue
    return subscriber.broker if queue is None or queue.inlet.consumer is None else queue.broker


def has_failed_targets(topology: Topology, colour: Colour, names: Sequence[str]) -> bool:
    """Return whether MOM409 reports one of the named brokers for a colour."""
    designed = [cluster for cluster in topology.clusters if cluster.is_designed and cluster.name in names]
    if not all(cluster.is_unprotected for cluster in designed):
        return True
    down = set(colour.failed_brokers)
    for failed in down.intersection(topology.takeover_places).difference(declared_members(topology)):
        lists = [targets for _, targets in topology.takeover[failed].by_noun() if targets]
        if topology.brokers[failed].id in names and any(map(down.issuperset, lists)):
            return True
    return False


class RouteCensus:
    """The routes of some `requirements`, and those of the subscriptions.

    If ``shop`` fails and nothing takes over its clients, the route from ``shop`` to ``hq`` has no messages to deliver.
    It is exempt, and the verdict counts it apart. If it is the only route, the scenario proves nothing.
    """

    def __init__(self, outcomes: Outcomes, requirements: Sequence[Requirement]) -> None:
        self._outcomes = outcomes
        self._net = outcomes.net
        self._requirements = requirements

    @cached_property
    def all_routes(self) -> list[RouteGroup]:
        """Return the routes of the entries of ``topics``, and then those of the subscriptions."""
        return [*self.entry_routes, *self.subscription_routes]

    @cached_property
    def entry_routes(self) -> list[RouteGroup]:
        """Return the routes of the entries of ``topics``."""
        publisher_set = lru_cache(maxsize=1)(bit_set)  # consecutive entries often have the same publishers
        routes = []
        topics = [topic for topic in self._net.topology.topics if self._outcomes.has_entry(topic.name)]
        for topic, _, subscribers, *_ in requirements_of(self._net, topics):
            routes.append(RouteGroup(topic.name, publisher_set(tuple(topic.named_publishers)), subscribers))
            for client in topic.clients_in("publishers"):
                routes.append(RouteGroup(topic.name, 1 << client.broker, subscribers, from_client=True))
        return routes

    @cached_property
    def subscription_routes(self) -> list[RouteGroup]:
        """Return the routes from the publishers that no entry lists for a subscription.

        A subscription without such a publisher counts as one local route, unless it is a binding or part of an entry.
        """
        net, sources, split = self._net, self._outcomes.listed.sources, split_nodes(self._net)
        routes = []
        for number, need in enumerate(net.wanted):
            if not self._outcomes.has_entry(need.entry):
                continue
            local = 1 << need.broker
            # A broker is no publisher for its own subscription, unless a failover may separate its clients.
            publishers = sources.get(number, 0) & (-1 if need.broker in split else ~local)
            if publishers or not (need.local or need.required):
                subscriber = (Binding if need.local else Subscriber)(need.broker, need.place)
                routes.append(RouteGroup(number, publishers or local, (subscriber,)))
        return routes

    def stranded_in(self, scenario: Scenario, exemptions: ScenarioExemptions, exempt: Exempt) -> list[str] | None:
        """If a colour leaves no route to check, name its brokers whose clients nothing takes over. Else return None."""
        colour = scenario.colour
        if colour is None or not (self._leaves_no_route(exempt) and self._local_clusters <= scenario.down):
            return None
        stranded = exemptions.stranded_ends(self.all_routes)
        return None if has_failed_targets(self._net.topology, colour, stranded) else stranded

    def cut_in(self, scenario: Scenario, exempt: Exempt) -> list[CutRoutes]:
        """Return the routes that a colour cuts. For a tolerated failure, those are violations instead."""
        if scenario.colour is None or not exempt.cut or is_tolerated(scenario):
            return []
        return cut_routes(scenario, exempt, self._normal_exemptions)

    def _leaves_no_route(self, exempt: Exempt) -> bool:
        """Return whether a colour exempts every route, although some have links in normal operation."""
        count = exempt.routes.total()
        if not count or count < self._route_count:
            return False
        return self._normal_exemptions.count(self.all_routes).routes.total() < count

    def count_tolerated(self, routes: Sequence[RouteGroup], ledger: Ledger) -> NoRouteLeft | None:
        """Record the `routes` that tolerated failures exempt. Return why none is left, if so. Raises `TooLarge`."""
        topology = self._net.topology
        tolerance = tolerance_of(self._net)
        is_empty = False
        if tolerance.stops_brokers:
            exempt = exempt_when_tolerated(routes, tolerance)
            ledger.exempt.update(exempt)
            if exempt.total():
                ledger.name_exempt(named_when_tolerated(self._net, routes, tolerance))
            is_empty = 0 < exempt.total() == tolerance.failures * sum(part.size for part in routes)
        if not (is_empty or self._cuts_off_every_route()):
            return None
        if any(ClientLosses(topology).lost_clients(client_brokers(self._requirements))):
            return None
        if any(tolerance.exempting(cluster, cluster) < tolerance.failures for cluster in self._local_clusters):
            return None
        return "ends stop" if is_empty else "ends stop or are cut off"

    def _cuts_off_every_route(self) -> bool:
        """Return whether each tolerated failure stops an end of every route, or cuts an unprotected end off."""
        topology = self._net.topology
        # The failure of a member of a cluster leaves the routes in place.
        if not topology.unprotected or topology.clusters or self._net.publishes_anything:
            return False
        if not self._has_required_route(Scenario(self._net, ())):
            return False
        has_failures = False
        for scenario in changing_network(self._net):
            has_failures = True
            if self._has_required_route(scenario):
                return False
        return has_failures

    def _has_required_route(self, scenario: Scenario) -> bool:
        """Return whether a scenario requires a delivery, other than one that begins and ends at its home broker."""
        connected = RequiredPublishers(scenario, self._requirements)
        for requirement in self._requirements:
            moved = requirement.moved(scenario.moved)
            publishers = bit_set(set(moved.publishers))
            for subscriber in moved.subscribers:
                required = publishers & connected(requirement.topic.name, subscriber.broker)
                if not scenario.moved.has_takeover:
                    required &= ~(1 << subscriber.broker)
                if required:
                    return True
        return False

    @cached_property
    def _normal_exemptions(self) -> ScenarioExemptions:
        return ScenarioExemptions(Scenario(self._net, ()))

    @cached_property
    def _local_clusters(self) -> set[int]:
        """Return the clusters with both ends of a route. It needs their stores, although no count has it."""
        numbers = self._net.numbers
        clusters: set[int] = set()
        for cluster in filter(has_topic_stores, self._net.topology.clusters):
            clusters.update(numbers[node] for node in cluster.nodes if node in numbers)
        local: set[int] = set()
        for requirement in self._requirements:
            local |= clusters.intersection(requirement.publishers, (end.broker for end in requirement.subscribers))
        return local

    @cached_property
    def _route_count(self) -> int:
        return sum(routes.size for routes in self.all_routes)


def idle_unprotected(net: BridgedNetwork, requirements: Sequence[Requirement]) -> Iterator[Place]:
    """Yield each item of ``unprotected`` that exempts no route. With too many failures, any route counts as exempt."""
    topology, tolerate = net.topology, net.topology.tolerate
    if tolerate is None or topology.incomplete:
        return
    idle = {place: bit_set(topology.with_hosted(brokers)) for place, brokers in separate_entries(topology).items()}
    for ends in _exempt_ends(net, requirements):
        idle = {place: brokers for place, brokers in idle.items() if not brokers & ends}
        if not idle:
            return
    yield from idle


def _exempt_ends(net: BridgedNetwork, requirements: Sequence[Requirement]) -> Iterator[int]:
    """Yield bit sets of brokers at which an exempt route may have an end, or its stream."""
    topology, publishers_of = net.topology, _publishers_by_subscriber(net, requirements)
    assert topology.tolerate is not None
    placements = {topic.placement for topic in topology.topics}
    holders = (node for cluster in topology.clusters if cluster.name in placements for node in cluster.nodes)
    yield bit_set(net.numbers[node] for node in holders if node in net.numbers)
    is_large = tolerance_of(net).failures * (len(net.outs) + len(net.arcs)) > _MAX_IDLE_WORK
    has_choices = topology.has_address_choices or any(topic.clients for topic in topology.topics)
    if is_large or has_choices or topology.tolerate.domain_counts:
        ends = bit_set(publishers_of)
        for publishers in publishers_of.values():
            ends |= publishers
        yield _with_targets(net, ends)
        return
    for scenario in tolerated(net):
        exemptions, ends = ScenarioExemptions(scenario), 0
        for subscriber, publishers in publishers_of.items():
            if exempt := exemptions.cut_off(publishers, subscriber):
                ends |= exempt | 1 << subscriber
        yield ends | _with_targets(net, ends & bit_set(scenario.down))


def _with_targets(net: BridgedNetwork, brokers: int) -> int:
    """Add their failover targets to a set of brokers."""
    targets: set[int] = set()
    for broker in members_of(brokers):
        for role in ROLES:
            targets.update(failover_targets_of(net, broker, role))
    return brokers | bit_set(targets)


def _publishers_by_subscriber(net: BridgedNetwork, requirements: Sequence[Requirement]) -> dict[int, int]:
    """Return the publishers that each broker may need. Without publications, a subscription may need any."""
    publishers_of: dict[int, int] = defaultdict(int)
    for requirement in map(Requirement.with_picks, requirements):
        publishers = bit_set(set(requirement.publishers))
        for subscriber in requirement.subscribers:
            publishers_of[subscriber.broker] |= publishers
    if net.publishes_anything:
        everyone = bit_set(net.published_at)
        publishers_of.update((need.broker, everyone) for need in net.wanted if not need.required)
    return publishers_of
