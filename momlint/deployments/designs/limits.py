"""Finds the limits that the brokers' files give the backlog of a deployed link."""

from __future__ import annotations

from momlint.model.facts.queue_limits import QueueLimits
from momlint.model.facts.stores import Cluster, Store
from momlint.model.topology.covering import TopicIndex
from momlint.model.topology.design import filters_of
from momlint.model.topology.resolved import Link, Topology


class DeployedLimits:
    """The limits at the senders of one topology."""

    def __init__(self, topology: Topology) -> None:
        self._topology = topology
        self._clusters = {node: cluster for cluster in topology.clusters for node in cluster.nodes}
        self._required = TopicIndex({topic.filter for topic in topology.topics if topic.durable}, topology.syntax)

    def of(self, link: Link, position: int) -> list[QueueLimits]:
        """Return the limits of the stores from which one filter of a link sends. Return none if they are unknown."""
        cluster = self._clusters.get(self._topology.brokers[link.tail].id)
        if cluster is None:
            return []
        if cluster.subscriber_store is not None and cluster.subscriber_store.limits is not None:
            return [cluster.subscriber_store.limits]
        limits = [store.limits for store in self._topics(cluster, link, position)]
        return [] if None in limits else [*filter(None, limits)]

    def _topics(self, cluster: Cluster, link: Link, position: int) -> list[Store]:
        """Return the topics of a cluster that a filter forwards. If some are ``durable``, only those count."""
        syntax = self._topology.syntax
        forwarded = TopicIndex([filters_of(link, syntax)[position].filter], syntax)
        topics = [store for store in cluster.stores if store.is_topic and any(forwarded.overlapping(store.name))]
        required = [store for store in topics if any(self._required.overlapping(store.name))]
        return required or topics or [*filter(None, [cluster.default_topic])]
