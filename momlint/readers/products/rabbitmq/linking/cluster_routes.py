"""Computes the topics that reach the exchanges and queues of a RabbitMQ cluster, for the application checks.

A topic is the name of the exchange or queue that a message is published to, followed by the routing key.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence

from momlint.model.facts.clients import Filters
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.stores import Location
from momlint.model.network.locations import TOP
from momlint.model.network.model import Filter
from momlint.model.network.required_queues import inlet_of
from momlint.model.network.topics import Words
from momlint.readers.products.rabbitmq.exchanges.routing import Entry, KeyFlow
from momlint.readers.products.rabbitmq.exchanges.topics import passes, topic_filter
from momlint.readers.products.rabbitmq.linking.peers import VhostId
from momlint.readers.products.rabbitmq.linking.traffic import LinkFeed, RabbitTraffic
from momlint.readers.products.rabbitmq.model import What, rabbit


class ClusterRoutes:
    """Implements `rabbitmq.model.ClusterTopics` for the cluster whose first node is `leader`."""

    def __init__(self, traffic: RabbitTraffic, leader: str) -> None:
        self._traffic = traffic
        self._leader = leader

    def label(self, what: What, name: str) -> str:
        """Return the start of the topics that are published to an exchange or queue."""
        return self._traffic.labels.of((what, name, None))

    def sources(self, vhost: str, queue: str) -> list[str]:
        """Return the exchanges from which messages can reach a queue."""
        entries = self._traffic.entries(VhostId(self._leader, vhost), "queue", queue)
        return [name for kind, name, _ in entries if kind == "exchange"]

    def topics(self, vhost: str, sinks: Iterable[tuple[What, str, Sequence[Words]]]) -> Filters:
        """Return the topics that may reach any of `sinks`.

        Each sink is (``exchange`` or ``queue``, its name, the routing key patterns that count).
        """
        traffic, vhost_id = self._traffic, VhostId(self._leader, vhost)
        flows: dict[Entry, list[KeyFlow]] = defaultdict(list)
        for what, name, keys in sinks:
            for entry, reaching in traffic.entries(vhost_id, what, name).items():
                flows[entry] += (flow for key in keys for flow in traffic.narrowed(vhost_id, reaching, key))
        filters: list[Filter] = []
        for entry, entry_flows in flows.items():
            label = traffic.labels.of(entry)
            filters += passes(label, [(flow, label) for flow in entry_flows], TOP)
        return tuple((entry.pattern, entry.denied) for entry in filters)

    def inlet(self, vhost: str, queue: str) -> Inlet:
        """Return the topics that enter a declared queue, each with the location of its binding."""
        traffic, vhost_id = self._traffic, VhostId(self._leader, vhost)
        broker = traffic.wiring.leaders[self._leader]
        server = rabbit(broker)
        at = server.definitions.vhosts[vhost].queues[queue].at
        filters, branches = traffic.selected(
            LinkFeed(vhost_id, "queue", queue, None, None), f"the consumer of {queue}", at
        )
        inlet = inlet_of(traffic.wiring.linker.peers.name(broker.id, server.keys[vhost]), "amqp", filters, branches)
        return inlet._replace(locations=self.bindings(vhost, queue, filters))

    def bindings(self, vhost: str, queue: str, filters: Iterable[Filter]) -> tuple[Location, ...]:
        """Return the location of the binding that gives each filter of a declared queue, or else that of the queue."""
        traffic = self._traffic
        broker = traffic.wiring.leaders[self._leader]
        at = rabbit(broker).definitions.vhosts[vhost].queues[queue].at
        bindings = {
            topic_filter(traffic.labels.of(entry), flow.pattern): flow.at
            for entry, flows in traffic.entries(VhostId(self._leader, vhost), "queue", queue).items()
            for flow in flows
        }
        locations = (bindings.get(entry.pattern) or at for entry in filters)
        return tuple((broker.file_of(location), location.span) for location in locations)
