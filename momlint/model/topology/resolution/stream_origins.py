"""Decides in which clusters the origins of a JetStream subject lie.

Each entry of ``topics`` proposes brokers for the reasons in `Reason`. In each supercluster, the first reason decides.
For example, depots that publish over ``durable`` leaf links each get an origin, and their hub gets none unless it
publishes too. Over other leaf links, the hub gets the only origin, because its subscribers need a stream.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from enum import IntEnum, auto
from itertools import product
from typing import NamedTuple

from momlint.model.topology.membership import declared_members
from momlint.model.topology.nats_paths import paths_of, samples_of
from momlint.model.topology.resolved import Topic, Topology
from momlint.model.topology.takeover import targets_of


class Reason(IntEnum):
    """Why a broker may have an origin, in the order of precedence."""

    PLACEMENT = auto()
    #: Its publishers send over a ``durable`` leaf link.
    SENDER = auto()
    PUBLISHERS = auto()
    #: It takes over publishers.
    TAKEOVER = auto()
    #: Its subscribers get the subject over a leaf link that is not ``durable``.
    SUBSCRIBERS = auto()
    #: The subject passes it, and has no client in any cluster.
    ON_THE_WAY = auto()


class Writer(NamedTuple):
    """An entry that publishes to an origin, with the entries whose ``replicas`` and ``placement`` apply to it."""

    topic: Topic
    replicated_by: Topic
    placed_by: Topic | None
    #: Its own subscribers, and those of the entries without publishers that overlap it.
    readers: tuple[int, ...]


class Proposal(NamedTuple):
    """A broker at which a `writer` may have its origin."""

    reason: Reason
    broker: int
    writer: Writer


class OriginTable:
    """Proposes the origins of one topology."""

    def __init__(self, topology: Topology) -> None:
        self._takeover = topology.takeover
        self._paths = paths_of(topology)
        self._superclusters = self._paths.components(lambda hop: bool(hop.mesh))
        self._clusters = {topology.brokers[broker].id: broker for broker in declared_members(topology)}
        self._is_cluster = set(self._clusters.values()).__contains__

    def proposals(self, writers: Sequence[Writer]) -> list[list[Proposal]]:
        """Return the proposals for one subject, with a list for each supercluster that has any."""
        goals: list[int] = []
        for writer in writers:
            for reader in writer.readers:
                goals += reader, *targets_of(self._takeover, reader, "subscribers")
            goals += self._placement(writer)
        goals = self._samples(goals)
        by_supercluster: dict[int, list[Proposal]] = defaultdict(list)
        for writer in writers:
            for reason, broker in self._of_writer(writer, goals):
                by_supercluster[self._superclusters[broker]].append(Proposal(reason, broker, writer))
        return [proposals for _, proposals in sorted(by_supercluster.items())]

    def _placement(self, writer: Writer) -> list[int]:
        name = None if writer.placed_by is None else writer.placed_by.placement
        return [self._clusters[name]] if name in self._clusters else []

    def _of_writer(self, writer: Writer, goals: Sequence[int]) -> Iterator[tuple[Reason, int]]:
        publishers = writer.topic.publishers
        senders = {broker for broker in publishers if self._is_sender(broker, goals)}
        yield from ((Reason.SENDER, broker) for broker in senders)
        if writer.placed_by is not None:
            yield from ((Reason.PLACEMENT, broker) for broker in self._placement(writer))
            return
        for broker in publishers:
            if self._is_cluster(broker):
                yield Reason.PUBLISHERS, broker
            for target in targets_of(self._takeover, broker, "publishers"):
                if self._is_cluster(target) or self._is_sender(target, goals):
                    yield Reason.TAKEOVER, target
        has_clustered_client = any(map(self._is_cluster, (*publishers, *writer.readers)))
        for publisher, reader in product(self._samples(publishers), self._samples(writer.readers)):
            path = self._paths.path(publisher, reader) or ()
            leaf_hops = [hop for hop in path if not hop.mesh]
            if self._is_cluster(reader) and leaf_hops and not leaf_hops[-1].is_durable:
                yield Reason.SUBSCRIBERS, reader
            if not has_clustered_client and publisher not in senders:
                yield from ((Reason.ON_THE_WAY, hop.head) for hop in path if self._is_cluster(hop.head))

    def _is_sender(self, broker: int, goals: Iterable[int]) -> bool:
        """Return whether the path from a broker to one of some `goals` starts with a ``durable`` leaf link."""
        for goal in goals:
            path = self._paths.path(broker, goal)
            if path and path[0].is_durable_leaf:
                return True
        return False

    def _samples(self, brokers: Iterable[int]) -> list[int]:
        return samples_of(brokers, self._likeness)

    def _likeness(self, broker: int) -> Hashable:
        is_plain_spoke = self._paths.is_spoke(broker) and not self._is_cluster(broker)
        return self._paths.shape_of(broker) if is_plain_spoke else broker
