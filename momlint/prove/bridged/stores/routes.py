"""Finds the stores that a required route uses, at its ends and on its way.

`RouteFinder` looks up the brokers at which the clients of a requirement may be, their stores, and the failures that
they must survive. Between the ends, a route may also need a mirrored topic (`passed_topics`), a declared cluster
(`RelayingClusters`), or the mirror of another entry in the same flow (`SharedFlows`).

A *home* is the broker of a client in normal operation, and a *standby* is a broker to which ``takeover`` moves it. A
*flow* is the direction from one Kafka cluster to another in MirrorMaker, and a *mirror* is the topic that it writes.
The *numbers* of a store are its replicas and the minimum that a write needs.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator
from dataclasses import replace
from functools import cache, cached_property
from itertools import product
from typing import NamedTuple

from momlint.base.search import reachable
from momlint.model.bridged.filters import Pattern, Tokens, exactly
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.requirements import Flow, MirroredNames, Requirement, Subscriber, has_returned
from momlint.model.bridged.scenarios import Scenario
from momlint.model.bridged.stores import ClusterStore, RequiredStores
from momlint.model.bridged.topic_class import Rewritten
from momlint.model.bridged.topic_sets import Constraint, whole
from momlint.model.facts.designed_stores import different_numbers, store_at
from momlint.model.facts.stores import Cluster
from momlint.model.topology.membership import declared_members
from momlint.model.topology.resolved import Topic
from momlint.model.topology.service_levels import default_tolerate
from momlint.model.topology.takeover import Role, targets_of
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.bridged.graph.arrivals import Follower, members_of
from momlint.prove.bridged.requirements.listing import list_requirements
from momlint.prove.exemptions import BrokerLosses
from momlint.prove.stores.outages import (
    Outage,
    declared_outages,
    placement_of,
    stopping_failure,
)

#: The entries of a catalogue have few clients each, and share the search from each of them.
_FEW_HOMES = 8


class RouteFinder:
    """Looks up the ends, the stores and the failures of the requirements of one topology."""

    def __init__(self, net: BridgedNetwork) -> None:
        self.net = net
        self.stores = RequiredStores(net)
        self._topology = net.topology
        self._default_tolerate = default_tolerate(net.topology)
        #: Returns the targets to which a ``tolerate`` or a scenario moves the clients of a broker.
        self.standbys_of = cache(self._find_standbys)
        #: Returns the failures of members that a ``tolerate`` and the scenarios cover.
        self.outages = cache(self._find_outages)

    def ends(self, requirements: Iterable[Requirement]) -> Iterator[RouteEnds]:
        """Yield the ends of those requirements that have a route."""
        for requirement in requirements:
            if requirement.publishers and requirement.subscribers:
                yield self.ends_of(requirement)

    def ends_of(self, requirement: Requirement) -> RouteEnds:
        """Return the ends of a requirement, which may lack publishers or subscribers."""
        tolerate = self.tolerate_of(requirement.topic)
        if not self._topology.takeover:
            return RouteEnds(requirement, tolerate, (), ())
        subscribers = [subscriber.broker for subscriber in requirement.subscribers]
        return RouteEnds(
            requirement,
            tolerate,
            self.standbys(requirement.publishers, "publishers", tolerate),
            self.standbys(subscribers, "subscribers", tolerate),
        )

    def between(self, ends: RouteEnds) -> list[int]:
        """Return the declared clusters that may lie between a requirement's publishers and subscribers."""
        return self._relaying.of(ends.requirement)

    def share_stores(self, broker: int, other: int) -> bool:
        """Return whether two brokers are the same, or are parts of one broker or servers of one cluster."""
        owners = self.net.owners
        if owners[broker] == owners[other]:
            return True
        return broker in self.cluster_at and self.cluster_at[broker] is self.cluster_at.get(other)

    @cached_property
    def cluster_at(self) -> dict[int, Cluster]:
        """Return the cluster of each broker that is in one."""
        numbers = self.net.numbers
        nodes = ((node, cluster) for cluster in self._topology.clusters for node in cluster.nodes)
        return {numbers[node]: cluster for node, cluster in nodes if node in numbers}

    def replication_key(self, ends: RouteEnds) -> Hashable:
        """Return a key that is equal for the Kafka entries with the same replicas, minimum and ``tolerate``.

        It is None if a requirement has several topics, or if its mirrors may have their own replication.
        """
        topology, requirement = self._topology, ends.requirement
        if topology.topic_numbers is None or topology.topic_numbers.names_mirrors or requirement.declared_as:
            return None
        stores = topology.entry_stores.get(requirement.topic.name, ())
        if len(stores) != 1 or stores[0].name != requirement.topic.name:
            return None
        return stores[0].replicas, stores[0].min_insync_replicas, id(ends.tolerate)

    def all_stores(self, ends: RouteEnds) -> Iterator[ClusterStore]:
        """Yield the queues and topics at the ends. A design and Kafka also have them at standbys and on the way."""
        yield from self.stores.written(ends.requirement)
        if self.stores.are_designed:
            for broker in (*ends.publisher_standbys, *ends.subscriber_standbys, *self.between(ends)):
                yield from self.stores.of_entry(ends.requirement, broker)
        elif self.net.streams:
            yield from self.stores.behind_consumers(ends.requirement)
        elif self.stores.with_topics:
            for broker, names in self.stores.names_on_route(ends.everywhere()).items():
                yield from self.stores.named(broker, names)

    @cached_property
    def _relaying(self) -> RelayingClusters:
        return RelayingClusters(self.net)

    @cached_property
    def _losses(self) -> BrokerLosses:
        return BrokerLosses(self._topology)

    def _find_outages(self, tolerate: Tolerate | None) -> tuple[Outage, ...]:
        return tuple(declared_outages(replace(self._topology, tolerate=tolerate)))

    def tolerate_of(self, topic: Topic) -> Tolerate | None:
        """Return the failures that an entry must survive."""
        return topic.tolerate or self._default_tolerate

    def standbys(self, homes: Iterable[int], role: Role, tolerate: Tolerate | None) -> tuple[int, ...]:
        """Return the other brokers to which a declared failure moves the clients of some `homes`."""
        own = {*homes}
        standbys: set[int] = set()
        for home in own.intersection(self._topology.takeover):
            standbys.update(self.standbys_of(home, role, tolerate))
        return tuple(sorted(standbys - own))

    def _find_standbys(self, home: int, role: Role, tolerate: Tolerate | None) -> list[int]:
        """Return each target that is the first working one in some declared failure."""
        targets = targets_of(self._topology.takeover, home, role)
        standbys = []
        for position, target in enumerate(targets):
            down = (home, *targets[:position])
            if self._losses.tolerated(tolerate, down, up=target) or self._losses.colour(down, up=target):
                standbys.append(target)
        return standbys


class RouteEnds(NamedTuple):
    """A requirement, its ``tolerate``, and the failover targets to which a declared failure moves its clients."""

    requirement: Requirement
    tolerate: Tolerate | None
    publisher_standbys: tuple[int, ...]
    subscriber_standbys: tuple[int, ...]

    @property
    def filter(self) -> str:
        """Return the topic or filter under which the messages are published."""
        publication = self.requirement.publication
        return self.requirement.topic.filter if publication is None else publication.name

    @property
    def subscribed_filter(self) -> str:
        """Return the topic or filter that the subscribers read."""
        subscription = self.requirement.subscription
        return self.requirement.topic.arrives_as or self.filter if subscription is None else subscription.name

    @property
    def publishers(self) -> tuple[int, ...]:
        """Return the brokers of the publishers, and then their standbys."""
        return *self.requirement.publishers, *self.publisher_standbys

    @property
    def subscribers(self) -> tuple[int, ...]:
        """Return the brokers of the subscribers, and then their standbys."""
        return *(subscriber.broker for subscriber in self.requirement.subscribers), *self.subscriber_standbys

    def everywhere(self) -> Requirement:
        """Return the requirement with its clients at their standbys too."""
        requirement = self.requirement
        moved = [Subscriber(standby, requirement.topic.place) for standby in self.subscriber_standbys]
        return requirement._replace(publishers=self.publishers, subscribers=(*requirement.subscribers, *moved))


def passed_topics(
    requirement: Requirement, follower: Follower, stores: RequiredStores, ends: Collection[int] = ()
) -> Iterator[tuple[int, ClusterStore]]:
    """Yield each broker that forwards a requirement's messages, with their store there. Raises `TooLarge`.

    The `ends` count even if they forward nothing.

    For example, if Kafka cluster A mirrors ``orders`` to B and B mirrors it to C, the messages wait in ``A.orders`` at
    B. That topic must stay writable too.
    """
    net = follower.net
    seen: set[tuple[int, Constraint]] = set()
    for followed in follower.follow(requirement):
        topic_class = followed.topic_class
        published = requirement.published(net, next(members_of(followed.publishers)))
        for (broker, name), steps in topic_class.steps.items():
            is_published = name == Rewritten() and followed.publishers >> broker & 1
            if is_published or has_returned(net, broker, net.language.text(name.add)):
                continue
            if broker in stores.with_topics and (steps or broker in ends):
                topics = renamed_topics(published, topic_class.example, name, net.language.separator)
                if (broker, topics) not in seen:
                    seen.add((broker, topics))
                    yield from ((broker, held) for held in stores.matching(broker, topics))


def renamed_topics(published: Pattern, example: Tokens, name: Rewritten, separator: str) -> Constraint:
    """Return the names of the `published` topics after a rewrite, which removes the beginning of `example`."""
    if name.is_fixed or published.is_topic:
        return whole(exactly((*name.add, *example[name.cut :])))
    places = published.start()
    for token in example[: name.cut]:
        places = published.step(places, token, separator)
    return Constraint(published, name.add, places)


class FlowUse(NamedTuple):
    """The `flow` that writes a mirror. With a `failover`, it does so only once publishers have made that move."""

    flow: Flow
    failover: tuple[int, int] | None = None

    def applies_in(self, scenario: Scenario) -> bool:
        """Return whether the flow has records for the mirror in a scenario."""
        if self.failover is None:
            return True
        home, standby = self.failover
        return scenario.moved.publishers.get(home) == standby


class SharedFlows:
    """The flows of one Kafka design. `may_stop` decides whether a failure can stop a store.

    The mirror of one entry can stop the flows of another:

        orders: {publishers: [plant], subscribers: [core], replicas: 3, tolerate: {zones: 1}}
        logs: {publishers: [plant], subscribers: [core], replicas: 1}

    A flow writes all its mirrors through one producer. While the broker with the mirror of ``logs`` is down, its
    records fill that producer's buffer. The flow from ``plant`` to ``core`` then copies ``orders`` no longer.

    Only a mirror with fixed numbers counts: an entry states them, or publishes the topic at the target too. The plan
    gives each other mirror enough replicas. Nor does an entry count if its own ``tolerate`` stops it. It has its own
    finding, which needs the same edit, and the rows of a large table then stay independent.
    """

    def __init__(self, net: BridgedNetwork, may_stop: Callable[[ClusterStore], bool]) -> None:
        self._net, self._may_stop = net, may_stop
        self._finder = RouteFinder(net)
        self._names = MirroredNames(net)

    def weaker_mirrors(self, requirement: Requirement) -> Iterator[tuple[FlowUse, ClusterStore]]:
        """Yield the mirrors that may stop, in the flows that a requirement may use. Raises `TooLarge`.

        It omits those with the numbers of the requirement's own topic, which stops with them.
        """
        if not (requirement.publishers and requirement.subscribers and self._stopping):
            return
        ends = self._finder.ends_of(requirement)
        own: dict[Flow, set[Hashable]] = defaultdict(set)
        for flow, _, held in self._mirrors(ends, ends.publishers):
            own[flow].add(held.numbers)
        for flow, numbers in own.items():
            for use, held in self._stopping.get(flow, {}).values():
                if held.numbers not in numbers:
                    yield use, held

    @cached_property
    def _stopping(self) -> dict[Flow, dict[Hashable, tuple[FlowUse, ClusterStore]]]:
        """Return the fixed mirrors of each flow that may stop. One stands for all with its numbers."""
        stopping: dict[Flow, dict[Hashable, tuple[FlowUse, ClusterStore]]] = defaultdict(dict)
        if not self._may_differ():
            return stopping
        # A service level lists only its own requirements, but shares the flows with all others.
        for ends in self._finder.ends(list_requirements(self._net).required):
            for failover, publishers in self._origins(ends):
                for flow, prefix, held in self._mirrors(ends, publishers):
                    if self._is_fixed(held, prefix) and self._may_stop(held) and not self._fails_alone(ends):
                        stopping[flow].setdefault((held.numbers, failover), (FlowUse(flow, failover), held))
        return stopping

    def _fails_alone(self, ends: RouteEnds) -> bool:
        """Return whether a failure that an entry must tolerate stops its topic at one of its own ends."""
        for held in self._finder.stores.written(ends.requirement):
            cluster, store = self._net.topology.clusters[held.cluster], held.store
            if cluster.is_unprotected or store.copies is None or store.needs is None:
                continue
            placement = placement_of(cluster, store)
            for outage in self._finder.outages(ends.tolerate):
                if stopping_failure(placement, store.copies, store.needs, outage) is not None:
                    return True
        return False

    def _may_differ(self) -> bool:
        """Return whether the entries have different numbers, of which some may stop at a cluster."""
        topology = self._net.topology
        examples = different_numbers(topology.entry_stores)
        if len(examples) < 2:
            return False
        for number, cluster in enumerate(topology.clusters):
            if any(self._may_stop(ClusterStore(number, store_at(cluster, entry), entry)) for entry in examples):
                return True
        return False

    def _origins(self, ends: RouteEnds) -> Iterator[tuple[tuple[int, int] | None, tuple[int, ...]]]:
        """Yield the brokers of a requirement's publishers, and then each failover with its standby."""
        yield None, ends.requirement.publishers
        for home in ends.requirement.publishers:
            for standby in targets_of(self._net.topology.takeover, home, "publishers"):
                if standby in ends.publisher_standbys:
                    yield (home, standby), (standby,)

    def _mirrors(self, ends: RouteEnds, publishers: tuple[int, ...]) -> Iterator[tuple[Flow, str, ClusterStore]]:
        """Yield the flow, the prefix and the store of each mirror in a declared cluster on some publishers' routes."""
        for flow, prefix in self._names.flows(ends.filter, publishers, ends.subscribers, ends.subscribed_filter):
            for held in self._finder.stores.of_entry(ends.requirement, flow.target, prefix):
                yield flow, prefix, held

    def _is_fixed(self, held: ClusterStore, prefix: str) -> bool:
        """Return whether an entry decides the numbers of a mirror, so that the plan cannot choose them."""
        entry = held.entry
        assert entry is not None
        is_published = not prefix and held.store.node in entry.publishers
        return entry.is_stated or entry.min_insync_replicas > 1 or is_published


def possible_steps(net: BridgedNetwork) -> Iterator[tuple[int, int, int]]:
    """Yield the tail, the head and the link of each arc, also at each standby address of its ends."""
    for arc in net.arcs:
        standbys = dict(net.topology.links[arc.link].alternatives)
        tails = (arc.tail, *standbys.get(arc.tail, ()))
        heads = (arc.head, *standbys.get(arc.head, ()))
        for tail, head in product(tails, heads):
            yield tail, head, arc.link


class RelayingClusters:
    """The clusters of one topology that can pass on what they receive.

    An example is ``hub`` in ``east → hub → west``. The search ignores filters, so it may find too many.
    `stalled_routes` decides whether a route needs one of them.
    """

    def __init__(self, net: BridgedNetwork) -> None:
        self._takeover = net.topology.takeover
        self._reached_from = cache(self._find_reached)
        self._heads: dict[int, set[int]] = defaultdict(set)
        self._tails: dict[int, set[int]] = defaultdict(set)
        for tail, head, _ in possible_steps(net):
            self._heads[tail].add(head)
            self._tails[head].add(tail)
        self._relaying = {
            broker for broker in declared_members(net.topology) if self._heads[broker] and self._tails[broker]
        }
        # A message that returns from a dead end is new only under another name, and MirrorMaker returns none.
        may_rename = any(
            entry.add or entry.strip or entry.to for link in net.topology.links for entry in link.filters or ()
        )
        if not may_rename or net.topology.forwarding.prefixes_copies:
            self._relaying = {broker for broker in self._relaying if len(self._heads[broker] | self._tails[broker]) > 1}

    def of(self, requirement: Requirement, *, with_ends: bool = False) -> list[int]:
        """Return the clusters between the ends of a requirement. Those of its own clients count as ends.

        `with_ends` adds an end that may lie on the route of another publisher or subscriber.
        """
        subscribers = [subscriber.broker for subscriber in requirement.subscribers]
        between = set(self._relaying)
        for ends in (set(requirement.publishers), set(subscribers)):
            if len(ends) == 1 or not with_ends:
                between -= ends
        if between:
            between &= self._reachable(requirement.publishers, "publishers")
            between &= self._reachable(subscribers, "subscribers")
        return sorted(between)

    def _reachable(self, homes: Iterable[int], role: Role) -> set[int]:
        """Return the relaying clusters that some publishers reach, or that reach some subscribers."""
        own = [*homes]
        if len(own) > _FEW_HOMES:
            return self._find_reached(role, *own)
        return set[int]().union(*(self._reached_from(role, home) for home in own))

    def _find_reached(self, role: Role, *homes: int) -> set[int]:
        neighbours = self._heads if role == "publishers" else self._tails
        servers = {server for home in homes for server in (home, *targets_of(self._takeover, home, role))}
        return self._relaying.intersection(reachable(servers, neighbours.__getitem__))
