"""Reports an external broker through which two products may exchange messages unseen (MOM816).

Each product models an external broker as one of its own. Two products may therefore see one broker as two nodes, or one
queue as two topics. A *producer* is a link that sends to such a broker, and a *consumer* is one that reads from it. A
pair of them is reported only if their connection could close a loop or add a second path.

`find` checks one network. `find_between` checks the separate networks of a deployment against each other.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import product
from typing import Final, NamedTuple

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.model import End
from momlint.model.network.network import Link, Network
from momlint.source.gaps import gap

#: Maps the other usual ports of one broker to its main port: AMQP over TLS, OpenWire, and NATS leaf nodes.
_MAIN_PORT: Final[dict[int | None, int]] = {5671: 5672, 61616: 5672, 7422: 4222}


class _Use(NamedTuple):
    """The end of a link of `owner` at the external broker `node`. `link` identifies it in a deployment."""

    owner: Broker
    end: End
    node: str
    link: tuple[str, int]

    @property
    def address(self) -> Address:
        return self.end.addresses[0]


_Edge = tuple[object, object]


class _Crossing(NamedTuple):
    """Messages may pass at the external broker `server` from the topology `source` to the topology `target`."""

    server: object
    source: int
    target: int
    producer: _Use
    consumer: _Use

    @property
    def edge(self) -> _Edge:
        return self.producer.link, self.consumer.link


def find(network: Network) -> Iterator[Problem]:
    """Yield a gap for each link that may consume what another product sends, if that adds a loop or a second path."""
    if len(network.guards) <= 1:
        return  # The network has only one product family.
    for producers, consumers in _uses(network).values():
        if len({use.owner.family.name for use in (*producers, *consumers)}) < 2:
            continue
        for consumer in consumers:
            unseen = (producer for producer in producers if _is_unseen(producer, consumer))
            if producer := next((use for use in unseen if _closes_path(network, use, consumer)), None):
                yield _gap(network.peers.name_of(producer.owner), producer, consumer)


def find_between(networks: Sequence[Network]) -> Iterator[tuple[int, Problem]]:
    """Yield the same gaps for the separate topologies of a deployment, each with the number of its topology."""
    servers: dict[object, list[tuple[int, list[_Use], list[_Use]]]] = defaultdict(list)
    for number, network in enumerate(networks):
        for server, (producers, consumers) in _uses(network).items():
            servers[server].append((number, producers, consumers))
    crossings = [crossing for server, users in servers.items() for crossing in _crossings(server, users)]
    if not crossings:
        return
    # Build one graph in which both the brokers and the links are vertices.
    inside = [edge for number, network in enumerate(networks) for edge in _edges(number, network)]
    # Two paths may also start or end at another external broker.
    ends: dict[object, list[_Edge]] = defaultdict(list)
    for server, users in servers.items():
        for _, producers, consumers in users:
            ends[server] += [(use.link, ("to", server)) for use in producers]
            ends[server] += [(("from", server), use.link) for use in consumers]
    groups: dict[tuple[object, int, int], list[_Crossing]] = defaultdict(list)
    for crossing in crossings:
        groups[crossing.server, crossing.source, crossing.target].append(crossing)
    reported = set()
    for (server, source, target), group in groups.items():
        edges = [*inside, *(edge for other, server_edges in ends.items() if other != server for edge in server_edges)]
        edges += [crossing.edge for other in groups.values() if other is not group for crossing in other]
        forward, backward = _successors(edges), _successors((head, tail) for tail, head in edges)
        # A loop or a second path needs a node that the same messages reach both with and without the crossing.
        without = {
            producer: _reached(forward, _reached(backward, [producer]))
            for producer in {crossing.producer.link for crossing in group}
        }
        after = {link: _reached(forward, [link]) for link in {crossing.consumer.link for crossing in group}}
        for *_, producer, consumer in group:
            location = consumer.owner.file_of(consumer.address.at), consumer.address.at.span
            if location not in reported and not without[producer.link].isdisjoint(after[consumer.link]):
                reported.add(location)
                yield target, _gap(networks[source].peers.name_of(producer.owner), producer, consumer)


def _crossings(server: object, users: Sequence[tuple[int, list[_Use], list[_Use]]]) -> Iterator[_Crossing]:
    """Pair the producers and consumers of one external broker that are in different topologies."""
    for source, producers, _ in users:
        for target, _, consumers in users:
            if source == target:
                continue
            for producer, consumer in product(producers, consumers):
                paths = {producer.address.path, consumer.address.path} - {""}
                if len(paths) < 2:
                    yield _Crossing(server, source, target, producer, consumer)


def _gap(sender: str, producer: _Use, consumer: _Use) -> Problem:
    address = consumer.address
    return gap(
        address.at.span,
        phrase("external-broker-shared", broker=sender, host=address.host),
        "add the configuration of that broker, and list its `hosts` in a topology file",
        (producer.owner.related(producer.address.at, "sends to the same broker"),),
        consumer.owner.file_of(address.at),
    )


def _links(network: Network) -> Iterator[tuple[tuple[str, int], Link]]:
    """Yield each link with its owner's id and its position."""
    return (((id_, number), link) for id_, links in network.links.items() for number, link in enumerate(links))


def _edges(number: int, network: Network) -> Iterator[_Edge]:
    """Yield the edges from each link's tail to the link, and from the link to its head."""
    whole = _brokers_of_parts(network)
    for key, link in _links(network):
        yield (number, whole.get(link.tail, link.tail)), key
        yield key, (number, whole.get(link.head, link.head))


def _successors(edges: Iterable[_Edge]) -> dict[object, list[object]]:
    successors = defaultdict(list)
    for tail, head in edges:
        successors[tail].append(head)
    return successors


def _reached(successors: Mapping[object, Iterable[object]], starts: Iterable[object]) -> set[object]:
    from momlint.base.search import reachable

    return set(reachable(starts, lambda node: successors.get(node, ())))


def _brokers_of_parts(network: Network) -> dict[str, str]:
    """Map the internal steps and queues of each broker to the broker itself."""
    return {
        network.peers.name(broker.id, node.key): network.peers.name(broker.id, node.part_of)
        for broker in network.brokers.values()
        for node in broker.nodes
        if node.part_of is not None
    }


def _uses(network: Network) -> dict[object, tuple[list[_Use], list[_Use]]]:
    """Return the producers and the consumers of each broker that has no configuration."""
    servers: dict[object, tuple[list[_Use], list[_Use]]] = defaultdict(lambda: ([], []))
    for key, (owner, route, tail, head, *_) in _links(network):
        # The target end is a producer at its broker (side 0), and the source end is a consumer (side 1).
        for side, use in enumerate((_Use(owner, route.target, head, key), _Use(owner, route.source, tail, key))):
            if use.end.broker or not use.end.addresses:
                continue
            host, port = use.address.host, use.address.port
            resolution = network.peers.resolution(owner, use.address)
            kind, targets = resolution.kind, resolution.targets
            if kind == "declared":
                servers[targets][side].append(use)
            elif kind in ("external", "service", "similar"):
                servers[host, port if is_loopback(host) else _MAIN_PORT.get(port, port)][side].append(use)
    return servers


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
    whole = _brokers_of_parts(network)
    for link in network.all_links():
        family = link.owner.family.name
        tail, head = ((name, family) if name in nodes else whole.get(name, name) for name in (link.tail, link.head))
        neighbours[tail].add(head)
        neighbours[head].add(tail)
    reached = _reached(neighbours, [(producer.node, producer.owner.family.name)])
    return (consumer.node, consumer.owner.family.name) in reached
