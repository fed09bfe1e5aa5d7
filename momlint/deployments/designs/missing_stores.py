"""Finds the topics and queues that an entry with ``replicas`` needs, and that the brokers' files lack."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from typing import TYPE_CHECKING

from momlint.base.phrasing import phrase
from momlint.deployments.designs.context import DIFFERS, Difference, Sides
from momlint.findings import Draft, RelatedDraft
from momlint.model.topology.covering import covers, overlap

if TYPE_CHECKING:
    from momlint.model.facts.stores import Cluster, Store
    from momlint.model.topology.resolved import Topic
    from momlint.prove.bridged.stores.routes import RouteEnds


class MissingStores:
    """Looks for them in the designed clusters of one topology."""

    def __init__(self, sides: Sides) -> None:
        self._sides = sides
        self._topology = sides.topology

    def of(self, route: RouteEnds, found: Sequence[tuple[Cluster, Store]]) -> Iterator[Difference]:
        """Yield a difference for each cluster that needs a store for an entry, and has none among those `found`."""
        topic = route.requirement.topic
        if not (topic.replicas and self._sides.is_complete) or topic.incomplete or topic.clients or topic.queues:
            return
        if self._topology.syntax_facts.has_topic_logs:
            yield from self.topics(route)
        elif self._topology.syntax_facts.has_exchanges:
            for cluster in self._clusters(route.subscribers):
                # A subscriber may declare its own queue. Only a single node decides the replicas of that queue.
                own = cluster.subscriber_store
                if (own and own.copies) or not (self._has_no_clients(cluster) and self._has_declarations(cluster)):
                    continue
                queues = [store for holder, store in found if holder.name == cluster.name]
                if not queues:
                    yield self._difference(topic, cluster, "queue", "declare a quorum queue and bind it")
                elif len(queues) == 1:  # Several queues divide the topics that are in use among them.
                    yield from self._narrow_binding(topic, cluster, queues[0])

    def _narrow_binding(self, topic: Topic, cluster: Cluster, queue: Store) -> Iterator[Difference]:
        """Yield a difference if the only queue of an entry is bound to just a part of its topics."""
        inlet = self._sides.joined.inlets.get((queue.node, queue.name))
        if inlet is None or inlet.broker != queue.node or inlet.conditional or not inlet.locations or topic.arrives_as:
            return
        example = ".".join("x" if word in ("*", "#") else word for word in topic.filter.split("."))
        bindings = dict(zip((text for text, _ in inlet.filters), inlet.locations, strict=True))
        narrow = [at for text, at in bindings.items() if overlap(text, topic.filter, "amqp")]
        if not narrow or any(covers(text, example, "amqp") for text in bindings):
            return
        draft = Draft(
            DIFFERS,
            topic.place.at_setting(narrow[0]),
            phrase(
                "design-narrow-binding", queue=queue.name, cluster=cluster.name, topic=topic.filter, example=example
            ),
            "widen the binding, or narrow the entry in the design",
            related=[RelatedDraft(topic.place.key, "designed here")],
            label="differs from the design",
            data={"broker": cluster.name, "store": queue.name, "topic": example},
        )
        yield Difference(draft, keys=(("binding", narrow[0]),), topics=(topic.name,))

    def topics(self, route: RouteEnds) -> Iterator[Difference]:
        """Yield the Kafka clusters that neither declare nor create the topic of their publishers."""
        topic = route.requirement.topic
        if topic.is_filter or topic.incomplete or topic.clients or not self._sides.is_complete:
            return
        for broker in route.publishers:
            cluster = self._kafka_clusters.get(self._topology.brokers[broker].id)
            # Without any declared topic or any job that could declare one, they are all declared elsewhere.
            if cluster is None or cluster.creates_topics or (not cluster.stores and self._has_no_clients(cluster)):
                continue
            if not any(store.is_topic and covers(store.name, topic.filter, "kafka") for store in cluster.stores):
                yield self._difference(topic, cluster, "topic", "create the topic")

    @cached_property
    def _kafka_clusters(self) -> dict[str, Cluster]:
        return {node: cluster for cluster in self._topology.clusters if cluster.is_size_known for node in cluster.nodes}

    @cached_property
    def _cluster_at(self) -> dict[str, Cluster]:
        """Return the designed clusters by their names, and by those of their brokers."""
        clusters = [
            cluster for cluster in self._topology.clusters if cluster.name in self._sides.loaded.origins.members
        ]
        return {name: cluster for cluster in clusters for name in (cluster.name, *cluster.nodes)}

    def _clusters(self, brokers: Iterable[int]) -> list[Cluster]:
        """Return the designed clusters of some brokers."""
        clusters = filter(None, (self._cluster_at.get(self._topology.brokers[broker].id) for broker in brokers))
        return [*{cluster.name: cluster for cluster in clusters}.values()]

    def _has_declarations(self, cluster: Cluster) -> bool:
        """Return whether the files declare a queue or an exchange. Otherwise, they are all declared elsewhere."""
        brokers = self._topology.brokers
        owners = (owner for broker, (owner, _) in self._sides.nodes.items() if brokers[broker].id in cluster.nodes)
        return any(owner.settings.declares_objects for owner in owners)

    def _has_no_clients(self, cluster: Cluster) -> bool:
        """Return whether the deployment has no application that could create a store in a cluster."""
        return not any(hop.node in cluster.nodes and not hop.is_observer for hop in self._topology.client_hops)

    def _difference(self, topic: Topic, cluster: Cluster, noun: str, advice: str) -> Difference:
        stated = topic.place.below("replicas") if topic.replicas else topic.place.key
        instead = "remove `replicas`" if topic.replicas else "name its publisher"
        draft = Draft(
            DIFFERS,
            stated,
            phrase("design-missing-store", cluster=cluster.name, noun=noun, topic=topic.filter),
            f"{advice} in the brokers' files, or {instead} if an application creates it",
            related=[RelatedDraft(stated.at_setting(cluster.location), f"`{cluster.name}` is configured here")],
            label="designed here",
            data={"broker": cluster.name, "store": topic.filter, "key": "replicas"},
        )
        return Difference(draft, keys=(("missing store", self._sides.source(stated)),), topics=(topic.name,))
