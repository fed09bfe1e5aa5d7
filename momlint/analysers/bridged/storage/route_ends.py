"""Finds the brokers at which the clients of a requirement may be, and the failures that it must survive."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator
from dataclasses import replace
from functools import cache, cached_property
from typing import NamedTuple

from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.model.required_stores import ClusterStore, RequiredStores
from momlint.analysers.bridged.model.requirements import Requirement, Subscriber
from momlint.analysers.bridged.storage.relaying_clusters import RelayingClusters
from momlint.analysers.broker_losses import BrokerLosses
from momlint.analysers.stores.declared import declared_outages
from momlint.analysers.stores.outages import Outage
from momlint.model.facts.stores import Cluster
from momlint.model.topology.resolved import Tolerate, Topic
from momlint.model.topology.service_levels import default_tolerate
from momlint.model.topology.takeover import Role, targets_of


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
