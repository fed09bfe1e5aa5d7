"""Finds the limits that the brokers' files give the backlog of a deployed link."""

from __future__ import annotations

from collections import defaultdict
from functools import cached_property

from momlint.model.bridged.network import net_of
from momlint.model.bridged.requirements import requirements_of
from momlint.model.facts.queue_limits import QueueLimits
from momlint.model.facts.stores import Cluster, Store
from momlint.model.topology.covering import covers, overlap
from momlint.model.topology.design import filters_of
from momlint.model.topology.resolved import Link, Topology
from momlint.prove.bridged.stores.routes import RouteFinder
from momlint.readers.products.kafka.clustering.mirrored_topics import REMOTE_TOPIC


class DeployedLimits:
    """The limits at the senders of one topology."""

    def __init__(self, topology: Topology) -> None:
        self._topology = topology
        self._clusters = {node: cluster for cluster in topology.clusters for node in cluster.nodes}

    def of(self, link: Link, position: int) -> list[QueueLimits]:
        """Return the limits of the stores from which one filter of a link sends. Return none if they are unknown."""
        cluster = self._clusters.get(self._topology.brokers[link.tail].id)
        if cluster is None:
            return []
        if cluster.subscriber_store is not None and cluster.subscriber_store.limits is not None:
            return [cluster.subscriber_store.limits]
        topics = self._topics(cluster, link, position)
        if not topics and cluster.default_topic is not None:
            if self._routes:
                return [QueueLimits("kafka")]  # No record waits for this filter.
            topics = [cluster.default_topic]
        limits = [store.limits for store in topics]
        return [] if None in limits else [*filter(None, limits)]

    def _topics(self, cluster: Cluster, link: Link, position: int) -> list[Store]:
        """Return the topics of a cluster that a filter forwards. Those on a ``durable`` route count before all."""
        syntax = self._topology.syntax
        entries = filters_of(link, syntax)
        denied = [entry.filter for entry in entries[:position] if entry.deny]

        def is_forwarded(name: str) -> bool:
            is_denied = entries[position].deny or any(covers(text, name, syntax) for text in denied)
            return not is_denied and overlap(entries[position].filter, name, syntax)

        for is_durable in (True, False):
            names = filter(is_forwarded, self._routes.get((link.tail, is_durable), ()))
            if stores := [held.store for held in self._finder.stores.named(link.tail, names)]:
                return stores
        declared = [store for store in cluster.stores if store.is_topic and is_forwarded(store.name)]
        return [store for store in declared if not (self._routes and store.noun == REMOTE_TOPIC)]

    @cached_property
    def _finder(self) -> RouteFinder:
        return RouteFinder(net_of(self._topology))

    @cached_property
    def _routes(self) -> dict[tuple[int, bool], dict[str, None]]:
        """Return the names of the Kafka topics on the routes, by their broker and by whether they are ``durable``."""
        names: dict[tuple[int, bool], dict[str, None]] = defaultdict(dict)
        for ends in self._finder.ends(requirements_of(self._finder.net)):
            for broker, own in self._finder.stores.names_on_route(ends.everywhere()).items():
                names[broker, ends.requirement.topic.durable].update(dict.fromkeys(own))
        return names
