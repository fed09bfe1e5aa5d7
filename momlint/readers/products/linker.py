"""Collects the result of linking the brokers of one product family, without changing the brokers that were read.

Linking runs after all brokers are read. It adds the routes and findings that depend on more than one broker.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace

from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker, BrokerView
from momlint.model.network.model import NodeId
from momlint.model.network.peers import (
    Attachment,
    AttachmentRequest,
    Linked,
    ManifestQueue,
    MqttBridge,
    Peers,
    Unattached,
)
from momlint.model.network.queues import QueueNetwork, QueueRoute
from momlint.readers.products.builder import BrokerBuilder


class Linker:
    """Builds a `Linked`. `brokers` are working copies, and `requests` are those that they must answer."""

    def __init__(self, brokers: Sequence[Broker], peers: Peers) -> None:
        self.peers = peers
        self.manifest = peers.manifest
        self.by_id = {broker.id: BrokerBuilder.of(broker) for broker in brokers}
        self.brokers = [*self.by_id.values()]
        self.requests = [request for request in peers.requests if request.broker in self.by_id]
        self.mqtt_bridges: list[MqttBridge] = [
            bridge for bridge in peers.mqtt_bridges if bridge.target.id in self.by_id
        ]
        self.guard: Mapping[str, object] | None = None
        self.checked_queues: dict[ManifestQueue, QueueNetwork | None] = {}
        self.attachments: dict[AttachmentRequest, Attachment | Unattached] = {}

    def broker_at(self, broker: BrokerView, address: Address) -> BrokerBuilder | None:
        """Return the broker of this family at `address`, or None if it is external, unknown or of another family."""
        target = self.peers.target(broker, address)
        return None if target is None else self.by_id.get(target.id)

    def rename(self, names: Mapping[NodeId, str]) -> None:
        """Name nodes. Nodes that get the same name are the same node."""
        self.peers = replace(self.peers, renamed={**self.peers.renamed, **names})

    def route_queues(self, routes: Callable[[str], Iterable[QueueRoute]], *, advice: str = "") -> None:
        """Record the hops that `routes` returns for each declared queue whose clients all use these brokers."""
        names = {self.peers.name(broker.id, node.key) for broker in self.brokers for node in broker.nodes}
        for queue in self.manifest.queues:
            if names >= {*queue.producers, *queue.consumers}:
                self.checked_queues[queue] = QueueNetwork(tuple(self.by_id), tuple(routes(queue.name)), advice)

    def build(self) -> Linked:
        """Return the result."""
        pairs = ((builder, self.peers.brokers[id_]) for id_, builder in self.by_id.items())
        brokers = [builder.build(read.family, read.comments, read.consulted) for builder, read in pairs]
        return Linked(
            brokers,
            names=self.peers.renamed,
            guard=self.guard,
            checked_queues=self.checked_queues,
            attachments=self.attachments,
            mqtt_bridges=self.mqtt_bridges,
        )
