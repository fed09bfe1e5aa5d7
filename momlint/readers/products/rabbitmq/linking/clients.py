"""Attaches links that use a RabbitMQ broker as a client: shovels, pipelines and other brokers.

An `AttachmentRequest` names the queue or exchange of one such client. Linking calls `admit_clients` to look it up,
computes the routing, and then calls `attach_clients`. The result is an `Attachment` with the client's topics, or
`Unattached` with the reason why they are unknown. A `spot` is the `VhostId` of a virtual host.

A *crossing* is a shovel that has an AMQP 1.0 end at a broker of another product. `links.transfers` publishes the route
of each crossing, so that both products can attach their end. The `foreign` field of that end's `spot` holds the id of
the other product's broker.

For the application checks, `ClusterRoutes` computes the topics that reach the exchanges and queues of a cluster. A
topic is the name of the exchange or queue that a message is published to, followed by the routing key.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence

from momlint.base.phrasing import phrase
from momlint.model.facts.clients import Filters
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.stores import Location
from momlint.model.facts.syntaxes import SYNTAXES
from momlint.model.network.addresses import Address
from momlint.model.network.linking import inlet_of
from momlint.model.network.locations import TOP, Token
from momlint.model.network.model import Cause, Destination, DestinationKind, End, Filter, NodeId, Route
from momlint.model.network.peers import Attachment, AttachmentRequest, Unattached
from momlint.model.network.topics import Words
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.exchanges.routing import Entry, KeyFlow
from momlint.readers.products.rabbitmq.exchanges.topics import (
    V2_ADDRESS,
    Labels,
    name_of,
    passes,
    terminus_of,
    topic_filter,
)
from momlint.readers.products.rabbitmq.linking.forwarding import Forwarding
from momlint.readers.products.rabbitmq.linking.peers import ResolvedShovel, TerminusUse, VhostId, Wiring
from momlint.readers.products.rabbitmq.linking.traffic import LinkFeed, RabbitTraffic
from momlint.readers.products.rabbitmq.model import RabbitTerminus, What, rabbit
from momlint.readers.products.rabbitmq.objects.declarations import EXPORT
from momlint.readers.products.rabbitmq.objects.settings import V1_ADDRESSES
from momlint.source.gaps import Effect


def admit_clients(wiring: Wiring) -> None:
    """Find the queue or exchange of each request. Routing then treats the client like the end of a shovel."""
    shovelled = {
        (move.source, move.shovel.source.name.text): move
        for move in wiring.shovels
        if move.shovel.source.what == "queue"
    }
    for request in wiring.linker.requests:
        use = _use(wiring, request)
        if isinstance(use, Unattached):
            wiring.linker.attachments[request] = use
            continue
        wiring.clients[request] = use
        name = use.end.name.text
        is_rabbitmq_link = request.owner in wiring.leaders  # Two shovels on one queue are reported as MOM818.
        # A client and a shovel that consume the same queue compete, so each gets only some of the messages.
        if use.consumes and not is_rabbitmq_link and _kind(wiring, use) == "queue" and (use.spot, name) in shovelled:
            broker, shovel, *_ = shovelled[use.spot, name]
            message = phrase("shared-source-queue", name=name)
            help_ = "give each link a queue of its own if each should get every message"
            broker.incomplete(shovel.source.name.at, message, help_, effect=Effect.COUNT)


def attach_clients(forwarding: Forwarding) -> None:
    """Answer the admitted requests with the topics that each client consumes or produces."""
    wiring = forwarding.wiring
    for request, use in wiring.clients.items():
        broker = wiring.leaders[request.broker]
        node = NodeId(broker.id, rabbit(broker).keys[use.spot.vhost])
        destination = Destination(node, use.end.name.text, _kind(wiring, use), request.at)
        if use.consumes:
            link = f"the consumer of {use.end.name.text}"
            filters, branches = forwarding.traffic.selected(forwarding.consumers[request], link, request.at)
            durability = forwarding.durability_of(use.spot, use.end)
            attachment = Attachment(destination, "amqp", filters, durability=durability, conditional=branches)
            if request.is_required_queue:
                locations = ClusterRoutes(forwarding.traffic, broker.id).bindings(use.spot.vhost, request.name, filters)
                attachment = attachment._replace(locations=locations)
            wiring.linker.attachments[request] = attachment
        else:
            wiring.linker.attachments[request] = Attachment(destination, "amqp", topic=forwarding.topic_of(use))


def reserve_internal_exchanges(wiring: Wiring, labels: Labels) -> None:
    """Record the topics of each internal exchange at its node. Only the broker itself publishes them."""
    for broker in wiring.brokers:
        server, reserved = rabbit(broker), defaultdict(list)
        for vhost in server.definitions.vhosts.values():
            key = server.keys[vhost.name]
            for exchange in vhost.exchanges.values():
                if not exchange.internal:
                    continue
                reason = phrase(
                    "internal-exchange", exchange=exchange.name, name=wiring.linker.peers.name(broker.id, key)
                )
                reserved[key].append((labels.of(("exchange", exchange.name, None)), Cause(exchange.at, reason)))
        broker.nodes = [node._replace(reserved=tuple(reserved[node.key])) for node in broker.nodes]


def _kind(wiring: Wiring, use: TerminusUse) -> DestinationKind:
    if use.end.what == "exchange":
        return "topic"
    return "stream" if wiring.is_stream(use.spot, use.end.name.text) else "queue"


def _use(wiring: Wiring, request: AttachmentRequest) -> TerminusUse | Unattached:
    """Return the queue or exchange that a request names, or the reason why it cannot be attached."""
    peers, broker = wiring.linker.peers, wiring.leaders[request.broker]
    name, node = peers.name_of(broker), rabbit(wiring.linker.by_id[request.broker]).node
    if request.is_required_queue:
        return _required_queue(wiring, request, _vhost(wiring, broker, request))
    if request.protocol not in ("amqp091", "amqp10", "mqtt"):
        return Unattached(phrase("protocol-not-served", name=name, protocol=request.protocol))
    if request.protocol == "mqtt" and node and node.mqtt_override:
        return Unattached(phrase("mqtt-exchange-changed", name=name))
    version = rabbit(broker).definitions.version
    # A newer broker can import an old export.
    is_old = version.source != EXPORT and not version.at_least(4)
    if is_old and request.protocol == "amqp10" and V2_ADDRESS.fullmatch(request.name):
        return Unattached(phrase("address-needs-version", address=request.name, name=name))
    denial = rabbit(broker).inputs.denial(V1_ADDRESSES)
    if denial and request.protocol == "amqp10" and not V2_ADDRESS.fullmatch(request.name):
        what = phrase("version-1-address", address=request.name)
        return Unattached(phrase("link-feature-denied", name=name, what=what, why=denial.reason))
    spot = _vhost(wiring, broker, request)
    vhost = wiring.vhost(spot)
    if vhost is None:
        return Unattached(phrase("no-virtual-host", name=name, vhost=spot.vhost))
    mqtt_exchange = _mqtt_exchange(wiring, request.broker)
    end = terminus_of(request, spot.vhost, mqtt_exchange, vhost.at)
    if isinstance(end, Unattached):
        return end
    if end.what == "exchange":
        exchange = vhost.exchanges.get(end.name.text)
        if exchange is None and not wiring.is_partial(spot):
            return Unattached(phrase("exchange-not-declared", name=name, exchange=end.name.text))
        if exchange and exchange.internal and not request.consumes:
            return Unattached(phrase("internal-exchange", exchange=exchange.name, name=name))
    return TerminusUse(spot, end, request.consumes)


def _mqtt_exchange(wiring: Wiring, broker_id: str) -> str:
    """Return the exchange of MQTT clients: the broker's `prefix` in the topology file, or else ``amq.topic``."""
    peers = wiring.linker.peers
    separator, broker = SYNTAXES[peers.syntax].separator, peers.brokers[broker_id]
    return peers.prefix(broker).removesuffix(separator).replace(separator, ".") or broker.family.mqtt_prefix


def _required_queue(wiring: Wiring, request: AttachmentRequest, spot: VhostId) -> TerminusUse | Unattached:
    """Look up a queue that a requirement names. The definitions must declare it."""
    vhost, name = wiring.vhost(spot), wiring.linker.peers.name(request.broker, request.key)
    if vhost is None:
        return Unattached(phrase("no-virtual-host", name=name, vhost=spot.vhost))
    if request.name not in vhost.queues:
        reason = phrase("queue-not-in-definitions", name=name, queue=request.name)
        return Unattached(reason, None if wiring.is_partial(spot) else tuple(vhost.queues))
    return TerminusUse(
        spot, RabbitTerminus("queue", Token(request.name, vhost.at), None, None, spot.vhost), consumes=True
    )


def _vhost(wiring: Wiring, broker: BrokerBuilder, request: AttachmentRequest) -> VhostId:
    """Return the virtual host that a client opens. AMQP 1.0 selects it with the host name ``vhost:NAME``."""
    server = rabbit(broker)
    if request.address is None:
        name = next((name for name, key in server.keys.items() if key == request.key), request.key or "/")
    elif request.protocol == "amqp091":
        name = request.key or request.address.path or "/"
    elif request.protocol == "amqp10":
        name = request.key.removeprefix("vhost:") or (server.inputs.vhost.value if server.inputs.vhost else "/")
    else:
        name = next(iter(server.keys)) if len(server.keys) == 1 else "/"
    return wiring.spot(broker, None, name)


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


def crossing_route(wiring: Wiring, move: ResolvedShovel) -> Route:
    """Return a shovel's route, with the protocol and name that it uses at each end."""
    _, shovel, source, target = move

    def end(spot: VhostId, terminus: RabbitTerminus) -> End:
        node = End(spot.foreign, addresses=terminus.addresses) if spot.foreign else wiring.end(spot)
        return node._replace(protocol=terminus.protocol, name=name_of(terminus))

    route = shovel.route._replace(local=end(source, shovel.source), remote=end(target, shovel.target))
    return route._replace(unmodelled="") if source.foreign else route


def forget_crossing_addresses(wiring: Wiring) -> None:
    """Remove the addresses of resolved shovels at other products from the peers of every node in the cluster.

    Otherwise a shovel that another node runs, or that was merged with an equal one, would be reported as not modelled.
    """
    for leader, resolved, source, target in wiring.shovels:
        if not (source.foreign or target.foreign):
            continue
        for node in wiring.nodes[leader.id]:
            for shovel in rabbit(node).shovels:
                if shovel.route.id == resolved.route.id:
                    known = _uris(wiring, node, shovel.source, source) + _uris(wiring, node, shovel.target, target)
                    node.peers = [address for address in node.peers if address not in known]


def _uris(wiring: Wiring, node: BrokerBuilder, end: RabbitTerminus, spot: VhostId) -> tuple[Address, ...]:
    """Return the URIs of a shovel's end that lead to the other product at `spot`. `node` declares the shovel."""
    uris = next((uris for uris in rabbit(node).alternatives if uris[0] == end.address), end.addresses)
    leader = wiring.leaders[node.id]
    return tuple(address for address in uris if spot.foreign and wiring.foreign_at(leader, address) == spot.foreign)
