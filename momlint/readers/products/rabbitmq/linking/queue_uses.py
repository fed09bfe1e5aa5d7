"""Records, at each RabbitMQ cluster, the queues and addresses that links depend on.

`clustering.stores` uses the records to find the links that stop when a node fails. An entrance is the list of addresses
through which a link connects to a cluster.

The link of a federated exchange declares a queue at its upstream. `upstream_queue` names it, because policies select it
by that name.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from momlint.model.facts.rabbitmq import federation_queue
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.clusters import location_of
from momlint.model.network.locations import Token
from momlint.model.network.model import Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.exchanges.routing import Entry
from momlint.readers.products.rabbitmq.linking.peers import ResolvedFederation, ResolvedShovel, VhostId
from momlint.readers.products.rabbitmq.linking.traffic import LinkFeed, RabbitTraffic
from momlint.readers.products.rabbitmq.model import (
    DependentLink,
    Entrance,
    QueueUse,
    RabbitTerminus,
    StaticShovelNodes,
    rabbit,
)
from momlint.readers.products.rabbitmq.objects.declarations import QueueReplication, RabbitQueue


class QueueUses:
    """Adds to `Rabbit.queue_uses` and `Rabbit.entrances` of the clusters that each link reaches.

    `arrivals` holds the exchanges and queues that links publish to.
    """

    def __init__(self, traffic: RabbitTraffic, arrivals: Mapping[VhostId, Iterable[Entry]]) -> None:
        self._arrivals = {vhost_id: {entry[:2] for entry in entries} for vhost_id, entries in arrivals.items()}
        self._traffic = traffic
        self._wiring = traffic.wiring
        self._topics = traffic.wiring.linker.manifest.topics
        self._dead_lettering: dict[VhostId, bool] = {}
        self._alternatives: dict[str, dict[Address, list[Address]]] = {}

    def add_pull(self, pull: ResolvedFederation, feeds: Sequence[LinkFeed], routes: Sequence[Route]) -> None:
        """Record a federation link. The link of a federated exchange has an internal queue at the upstream."""
        upstream, link = pull.federation.upstream, _dependant(pull.broker, routes)
        if pull.federation.what == "queue":
            needed = [feed for feed in feeds if self._may_be_required(pull.source, feed.what, feed.name)]
            for feed in needed or feeds:
                assert feed.publish_to is not None
                self._use(pull.source, RabbitQueue(feed.name, upstream.at), link)
                self._use(pull.target, RabbitQueue(feed.publish_to[1], upstream.at), link)
        else:
            downstream = self._wiring.linker.peers.name(pull.broker.id, pull.route.local.key)
            replication = QueueReplication(
                upstream.queue_type or Token("classic", upstream.uris[0].at), is_internal=True
            )
            for feed in feeds:
                name = upstream_queue(pull, feed) or f"federation: {feed.name} -> {downstream}"
                self._use(pull.source, RabbitQueue(name, upstream.uris[0].at, replication=replication), link)
        for feed in feeds:
            self._add_dead_lettering(feed, link, routes)
        self._enter(pull.source, pull.federation.address, link)

    def add_shovel(self, move: ResolvedShovel, feed: LinkFeed, routes: Sequence[Route]) -> None:
        """Record a shovel. The temporary queue with which it reads an exchange follows its connection."""
        link = _dependant(move.broker, routes)
        # A shovel without a destination fills a queue only with the messages that were sent straight to its own.
        namesake, arrivals = ("queue", feed.name, None), self._traffic.used_arrivals(feed, move.target)
        for vhost_id, end in ((move.source, move.shovel.source), (move.target, move.shovel.target)):
            is_used = end is move.shovel.source or not move.shovel.republishes or namesake in arrivals
            if is_used and end.what == "queue" and not end.name.text.startswith("amq.gen-"):
                self._use(vhost_id, RabbitQueue(end.name.text, end.name.at, replication=end.replication), link)
            self._enter(vhost_id, end.address, link)
        self._add_dead_lettering(feed, link, routes)
        if move.shovel.static_name:
            self._add_runners(move, link)

    def add_clients(self) -> None:
        """Record the links of other products, and the shovels that lead to them."""
        wiring = self._wiring
        for request, (vhost_id, end, _) in wiring.clients.items():
            link = DependentLink(request.owner, at=request.at)
            if end.what == "queue" and not request.is_required_queue:
                replication = self._declared_by(request.owner, end)
                self._use(vhost_id, RabbitQueue(end.name.text, request.at, replication=replication), link)
            if request.address is not None and (owner := wiring.linker.peers.brokers.get(request.owner)):
                self._add_entrance(vhost_id, self._addresses_of(owner, request.address), link)
        for broker, shovel, source, target in wiring.crossings:
            for vhost_id, end in ((source, shovel.source), (target, shovel.target)):
                self._enter(vhost_id, end.address, DependentLink(broker.id, at=shovel.route.at))
        for bridge in wiring.linker.mqtt_bridges:
            link = DependentLink(bridge.owner.id, (bridge.route.id,))
            self._add_entrance(wiring.mqtt_vhost(bridge), bridge.route.remote.addresses, link)

    def _addresses_of(self, owner: Broker, first: Address) -> Sequence[Address]:
        """Return an address of another product with its alternatives. Without a route, any of its own may be one."""
        for route in owner.routes:
            for end in (route.local, route.remote):
                if first in end.addresses:
                    return end.addresses
        return [first, *(address for address in owner.addresses() if address.port == first.port)]

    def _declared_by(self, owner: str, end: RabbitTerminus) -> QueueReplication | None:
        """Return how a shovel to another product declares the queue at its own end."""
        moves = (move for move in self._wiring.crossings if move.broker.id == owner)
        ends = (shovel_end for move in moves for shovel_end in (move.shovel.source, move.shovel.target))
        return next((shovel_end.replication for shovel_end in ends if shovel_end.name.text == end.name.text), None)

    def _use(self, vhost_id: VhostId, queue: RabbitQueue, link: DependentLink) -> None:
        """Record that a link depends on a queue, unless the virtual host is external."""
        if vhost_id.broker is not None:
            rabbit(self._wiring.leaders[vhost_id.broker]).queue_uses.append(QueueUse(vhost_id.vhost, queue, link))

    def _enter(self, vhost_id: VhostId, address: Address | None, link: DependentLink) -> None:
        """Record the address, with its alternatives, through which a link connects to a cluster."""
        if address is None or not address.host or vhost_id.broker is None:
            return
        if link.broker not in self._alternatives:
            lists = rabbit(self._wiring.leaders[link.broker]).alternatives
            self._alternatives[link.broker] = {addresses[0]: addresses for addresses in lists}
        self._add_entrance(vhost_id, self._alternatives[link.broker].get(address, (address,)), link)

    def _add_entrance(self, vhost_id: VhostId, addresses: Sequence[Address], link: DependentLink) -> None:
        if vhost_id.broker is not None and addresses:
            rabbit(self._wiring.leaders[vhost_id.broker]).entrances.append(Entrance(link, tuple(addresses)))

    def _add_runners(self, move: ResolvedShovel, link: DependentLink) -> None:
        """Record the nodes that configure a static shovel. Unlike a dynamic one, it runs only on them."""
        brokers = self._wiring.linker.peers.brokers
        runners = tuple(
            node.id
            for node in self._wiring.nodes[move.broker.id]
            if any(
                shovel.name == move.shovel.static_name for shovel in rabbit(brokers[node.id]).definitions.static_shovels
            )
        )
        location = location_of(move.broker, move.shovel.route.at)
        rabbit(move.broker).static_shovel_nodes.append(
            StaticShovelNodes(move.shovel.static_name, location, runners, link)
        )

    def _add_dead_lettering(self, feed: LinkFeed, link: DependentLink, routes: Sequence[Route]) -> None:
        """Record the queues whose dead letters a link forwards."""
        routing = self._traffic.routing(feed.source)
        if routing is None or not self._has_dead_lettering(feed.source):
            return
        branches = link._replace(routes=tuple(route.id for route in routes if route.choice and route.choice.fallback))
        for (kind, name), flows in routing.flows((feed.what, feed.name)).items():
            is_source = (kind, name) == (feed.what, feed.name)
            if kind == "queue" and not is_source and self._may_be_required(feed.source, kind, name):
                is_certain = any(flow.condition is None for flow in flows)
                self._use(feed.source, RabbitQueue(name, routes[0].at), link if is_certain else branches)

    def _has_dead_lettering(self, vhost_id: VhostId) -> bool:
        if vhost_id not in self._dead_lettering:
            vhost = self._wiring.vhost(vhost_id)
            self._dead_lettering[vhost_id] = vhost is not None and any(queue.dead for queue in vhost.queues.values())
        return self._dead_lettering[vhost_id]

    def _may_be_required(self, vhost_id: VhostId, kind: str, name: str) -> bool:
        """Return whether a required message may enter a queue: on a required topic, or over another link.

        A link stops as a whole, so a retry queue that only rejected messages enter must not count for it.
        """
        routing = self._traffic.routing(vhost_id)
        if routing is None or not self._topics:
            return True
        arrivals = self._arrivals.get(vhost_id, ())
        for source, flows in routing.flows((kind, name)).items():
            if any(flow.condition is None for flow in flows):
                label = self._traffic.labels.of((*source, None))
                if source in arrivals or any(_may_start_with(topic, label) for topic in self._topics):
                    return True
        return False


def _dependant(broker: BrokerBuilder, routes: Sequence[Route]) -> DependentLink:
    return DependentLink(broker.id, tuple(route.id for route in routes))


def _may_start_with(topic: str, label: str) -> bool:
    """Return whether a required topic, in any syntax, may have the first levels of an exchange or queue."""
    for required, present in zip(topic.replace("/", ".").split("."), label.split("."), strict=False):
        if required in ("#", ">"):
            return True
        if required not in (present, "*", "+"):
            return False
    return True


def upstream_queue(pull: ResolvedFederation, feed: LinkFeed) -> str | None:
    """Return the name of the queue for one exchange, or None if the downstream states no cluster name."""
    cluster = rabbit(pull.broker).definitions.cluster
    if cluster is None or feed.publish_to is None:
        return None
    other_vhost = None if pull.target.vhost == pull.source.vhost else pull.target.vhost
    return federation_queue(feed.name, cluster.text, feed.publish_to[1], other_vhost)
