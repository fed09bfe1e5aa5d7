"""Finds the replicas of the topics that Kafka and MirrorMaker create for themselves.

Such a topic must survive every failure that a required topic of its cluster survives.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from momlint.analysers.bridged.storage.route_ends import RouteEnds, RouteFinder
from momlint.analysers.stores.outages import Outage, placement_of, stopping_failure
from momlint.findings.settings import Setting, SettingScope
from momlint.model.facts import product_settings as facts
from momlint.model.facts.stores import Cluster, Store
from momlint.model.topology.resolved import Tolerate


class Replication(NamedTuple):
    """The replicas of a topic, and the number of them that a write needs."""

    replicas: int
    minimum: int


class InternalTopics:
    """Chooses the replication of one cluster's internal topics.

    `required` has the replication and the ``tolerate`` of each required topic there. `example` is any of them.
    """

    def __init__(
        self,
        finder: RouteFinder,
        cluster: Cluster,
        example: Store,
        required: Collection[tuple[Replication, Tolerate | None]],
    ) -> None:
        self._placement = placement_of(cluster, example._replace(holders=None, partitions=()))
        self._most_replicas = max((replication.replicas for replication, _ in required), default=1)
        self._outages: list[Outage] = []
        for replication, tolerate in required:
            self._outages += (outage for outage in finder.outages(tolerate) if self._survives(replication, outage))

    def nearest(self, present: Replication) -> Replication:
        """Return the replication closest to `present` that survives. Add replicas before lowering the minimum."""
        fewest = min(present.replicas, self._placement.room)
        most = max(fewest, self._most_replicas)
        for minimum in range(present.minimum, 0, -1):
            for replicas in range(max(fewest, minimum), most + 1):
                replication = Replication(replicas, minimum)
                if all(self._survives(replication, outage) for outage in self._outages):
                    return replication
        return Replication(most, 1)

    def _survives(self, replication: Replication, outage: Outage) -> bool:
        return stopping_failure(self._placement, replication.replicas, replication.minimum, outage) is None


def deployed_transaction_settings(finder: RouteFinder, routes: Sequence[RouteEnds]) -> Iterator[tuple[Setting, bool]]:
    """Yield the replication that the transaction log of each deployed cluster lacks. Raises `TooLarge`.

    Each setting comes with whether the files leave it at its default.
    """
    clusters = finder.net.topology.clusters
    required: dict[int, dict[tuple[Replication, Tolerate | None], Store]] = defaultdict(dict)
    for ends in routes:
        for number, store, _ in finder.stores.written(ends.requirement):
            cluster = clusters[number]
            has_producers = any(finder.net.names[broker] in cluster.nodes for broker in ends.requirement.publishers)
            if has_producers and cluster.is_size_known and store.copies and store.needs:
                required[number][Replication(store.copies, store.needs), ends.tolerate] = store
    replicas_setting, minimum_setting = facts.KAFKA_TRANSACTIONS
    assert minimum_setting is not None
    for number, stores in required.items():
        cluster = clusters[number]
        log = cluster.transaction_store
        if log is not None and log.copies is not None and log.needs is not None:
            stated = Replication(log.requested_copies or log.copies, log.requested_needs or log.needs)
            needed = InternalTopics(finder, cluster, next(iter(stores.values())), stores).nearest(stated)
            brokers = SettingScope("broker", (cluster.name,))
            for setting, value, present in zip((replicas_setting, minimum_setting), needed, stated, strict=True):
                yield from ((each, present == setting.default) for each in setting.needed(brokers, value, present))
