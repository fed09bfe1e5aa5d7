"""Reports an external broker through which two products may exchange messages unseen (MOM816).

Each product models an external broker as one of its own. Two products may therefore see one broker as two nodes, or
one queue as two topics.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import Final, NamedTuple

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.network.addresses import Address
from momlint.network.broker import Broker
from momlint.network.model import End
from momlint.network.network import Network
from momlint.source.gaps import gap

#: Maps the other usual ports of one broker to its main port: AMQP over TLS, OpenWire, and NATS leaf nodes.
_MAIN_PORT: Final[dict[int | None, int]] = {5671: 5672, 61616: 5672, 7422: 4222}


class _Use(NamedTuple):
    """The end of a link of `owner` at the external broker `node`."""

    owner: Broker
    end: End
    node: str

    @property
    def address(self) -> Address:
        return self.end.addresses[0]


def find(network: Network) -> Iterator[Problem]:
    """Yield a gap for each link that may consume what another product sends, if that adds a loop or a second path."""
    for producers, consumers in _uses(network) if len(network.guards) > 1 else ():
        if len({use.owner.family.name for use in (*producers, *consumers)}) < 2:
            continue
        for consumer in consumers:
            unseen = (producer for producer in producers if _is_unseen(producer, consumer))
            if producer := next((use for use in unseen if _closes_path(network, use, consumer)), None):
                address = consumer.address
                yield gap(
                    address.at.span,
                    phrase("external-broker-shared", broker=network.peers.name_of(producer.owner), host=address.host),
                    "add the configuration of that broker, and list its `hosts` in a manifest",
                    (producer.owner.related(producer.address.at, "sends to the same broker"),),
                    consumer.owner.file_of(address.at),
                )


def _uses(network: Network) -> Iterator[tuple[list[_Use], list[_Use]]]:
    """Yield the producers and the consumers of each broker that has no configuration."""
    servers: dict[object, tuple[list[_Use], list[_Use]]] = defaultdict(lambda: ([], []))
    for owner, route, tail, head, _ in network.all_links():
        for side, use in enumerate((_Use(owner, route.target, head), _Use(owner, route.source, tail))):
            if use.end.broker or not use.end.addresses:
                continue
            host, port = use.address.host, use.address.port
            kind, targets, _ = network.peers.resolution(owner, use.address)
            if kind == "declared":
                servers[targets][side].append(use)
            elif kind in ("external", "service", "similar"):
                servers[host, port if is_loopback(host) else _MAIN_PORT.get(port, port)][side].append(use)
    yield from servers.values()


def _is_unseen(producer: _Use, consumer: _Use) -> bool:
    """Return whether the model may miss that `consumer` gets the messages of `producer`."""
    paths = {producer.address.path, consumer.address.path} - {""}
    if producer.owner.family is consumer.owner.family or len(paths) > 1:
        return False
    if producer.node != consumer.node:
        return True
    if consumer.owner.family.is_client or consumer.owner.family.protocol:
        return False  # The names are topics, or the client already stands for a consumer of everything.
    # RabbitMQ has several addresses for one queue, and an AMQP 0-9-1 producer reaches queues through bindings.
    ends = producer.end, consumer.end
    is_indirect = any(end.external_id or end.protocol == "amqp091" or end.name.startswith("/") for end in ends)
    return is_indirect and (not producer.end.name or producer.end.name != consumer.end.name)


def _closes_path(network: Network, producer: _Use, consumer: _Use) -> bool:
    """Return whether other links connect the two, in any direction. If not, no loop or second path can use both."""
    neighbours: dict[object, set[object]] = defaultdict(set)
    nodes = producer.node, consumer.node
    # The internal steps and queues of a broker count as the broker itself.
    whole = {
        network.peers.name(broker.id, node.key): network.peers.name(broker.id, node.part_of)
        for broker in network.brokers.values()
        for node in broker.nodes
        if node.part_of is not None
    }
    for link in network.all_links():
        family = link.owner.family.name
        tail, head = ((name, family) if name in nodes else whole.get(name, name) for name in (link.tail, link.head))
        neighbours[tail].add(head)
        neighbours[head].add(tail)
    reached: list[object] = [(producer.node, producer.owner.family.name)]
    for node in reached:
        reached += neighbours.pop(node, ())
    return (consumer.node, consumer.owner.family.name) in reached
