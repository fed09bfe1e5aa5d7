"""Links the RabbitMQ brokers of a deployment.

A federation link carries a message as its n-th hop only if its `max-hops` is at least n. It never carries a message to
a virtual host that the message has left (confirmed on RabbitMQ 3.10.8). Shovels have no loop prevention.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.base.phrasing import phrase
from momlint.model.network.broker import Broker
from momlint.model.network.peers import Linked, Peers, Transfer
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.linker import Linker
from momlint.readers.products.rabbitmq.exchanges.contradictions import check_queues, check_shovel_key
from momlint.readers.products.rabbitmq.exchanges.dead_letters import find_losses
from momlint.readers.products.rabbitmq.exchanges.undeclared import check_binding_ends
from momlint.readers.products.rabbitmq.linking.clients import (
    ClusterRoutes,
    admit_clients,
    attach_clients,
    crossing_route,
    forget_crossing_addresses,
    reserve_internal_exchanges,
)
from momlint.readers.products.rabbitmq.linking.cluster_names import check_cluster_names
from momlint.readers.products.rabbitmq.linking.denied_shovels import check_denied_shovels
from momlint.readers.products.rabbitmq.linking.forwarding import Forwarding
from momlint.readers.products.rabbitmq.linking.peers import (
    ResolvedFederation,
    ResolvedShovel,
    TerminusUse,
    VhostId,
    Wiring,
    report_other_uris,
)
from momlint.readers.products.rabbitmq.linking.permissions import apply_permissions
from momlint.readers.products.rabbitmq.linking.queues import (
    check_federated_queues,
    check_queue_delivery,
    merge_competing_shovels,
)
from momlint.readers.products.rabbitmq.linking.run_time_objects import (
    dead_letter_shovel_queues,
    federate_run_time_objects,
)
from momlint.readers.products.rabbitmq.model import has_unread_packaging, rabbit
from momlint.readers.products.rabbitmq.objects.bindings import check_bindings
from momlint.readers.products.rabbitmq.reading.connections import add_connections
from momlint.readers.products.rabbitmq.reading.federation import check_policies
from momlint.readers.products.rabbitmq.reading.prerequisites import add_link_prerequisites


def transfers(brokers: Sequence[Broker], peers: Peers) -> Iterator[Transfer]:
    """Yield the shovels that have an AMQP 1.0 end at a broker of another product."""
    if not any(peers.foreign(broker, address) for broker in brokers for address in broker.peers):
        return
    wiring = _wire(brokers, peers)
    apply_permissions(wiring)
    yield from (Transfer(move.broker.id, crossing_route(wiring, move)) for move in wiring.crossings)


def link(brokers: Sequence[Broker], peers: Peers) -> Linked:
    """Resolve the links, set their filters, add subscriptions, and report faults that involve several brokers."""
    wiring = _wire(brokers, peers)
    linker = wiring.linker
    admit_clients(wiring)
    _explain_plugins(wiring)
    federate_run_time_objects(wiring)
    wiring.merge_duplicates()
    check_federated_queues(wiring)
    dead_letter_shovel_queues(wiring)
    bridged = {bridge.target.id for bridge in linker.mqtt_bridges}
    for broker in linker.brokers:
        node = rabbit(broker).node
        if node and node.mqtt_override and broker.id in bridged:
            message = phrase("mqtt-exchange-assumed")
            broker.incomplete(node.mqtt_override, message, "declare the broker and its `prefix` in a topology file")

    # Compute the topics that cross each link.
    has_links = bool(wiring.pulls or wiring.shovels or wiring.clients or bridged)
    certificate_users = apply_permissions(wiring)
    forwarding = Forwarding(wiring)
    forwarding.run()
    report_other_uris(wiring, forwarding.alike_upstreams())
    attach_clients(forwarding)
    reserve_internal_exchanges(wiring, forwarding.labels)
    forwarding.traffic.report_approximations()

    # Run the checks that need the routing, and record what later checks need.
    check_queue_delivery(forwarding)
    check_denied_shovels(wiring)
    _check_vhosts(forwarding, has_links=has_links)
    for cluster in wiring.nodes.values():
        _share_users(cluster)
        for broker in cluster:
            add_link_prerequisites(broker, linker, cluster)
            add_connections(broker, linker, cluster, certificate_users)
    check_cluster_names(forwarding)
    for broker in wiring.brokers:
        rabbit(broker).routes = ClusterRoutes(forwarding.traffic, broker.id)
    return linker.build()


def _wire(brokers: Sequence[Broker], peers: Peers) -> Wiring:
    """Merge the clusters and resolve the links, in working copies of the brokers."""
    linker = Linker(brokers, peers)
    for broker in linker.brokers:
        broker.settings = server = rabbit(broker).copy(broker)
        server.definitions.partial |= server.definitions.open and has_unread_packaging(broker)
    wiring = Wiring(linker)
    wiring.resolve()
    forget_crossing_addresses(wiring)
    merge_competing_shovels(wiring)
    return wiring


def _share_users(cluster: Sequence[BrokerBuilder]) -> None:
    """Make the user lists of a cluster incomplete if they differ, because its nodes share their users."""
    lists = [node.users.users if node.users else None for node in cluster]
    if all(users == lists[0] for users in lists):
        return
    for node in cluster:
        node.users = node.users and node.users._replace(is_complete=False)
        node.listeners = [
            listener._replace(users=listener.users and listener.users._replace(is_complete=False))
            for listener in node.listeners
        ]


def _check_vhosts(forwarding: Forwarding, *, has_links: bool) -> None:
    """Check the bindings, policies, dead-letter exchanges and alternate exchanges of every virtual host."""
    clients: dict[VhostId, list[TerminusUse]] = {}
    for use in forwarding.wiring.clients.values():
        clients.setdefault(use.spot, []).append(use)
    arriving: dict[VhostId, list[ResolvedShovel]] = {}
    shovelled: dict[VhostId, set[str]] = {}
    for move in forwarding.wiring.shovels:
        arriving.setdefault(move.target, []).append(move)
        if move.shovel.source.what == "queue":
            shovelled.setdefault(move.source, set()).add(move.shovel.source.name.text)
    # The names that exist anywhere in the deployment, and that a policy may therefore be meant for.
    used = {end.name.text for _, end, _ in forwarding.wiring.uses()}
    for broker in forwarding.wiring.brokers:
        for vhost in rabbit(broker).definitions.vhosts.values():
            used.update(name for name, exchange in vhost.exchanges.items() if exchange.declared)
            used.update(binding.source.text for binding in vhost.bindings)
    for broker in forwarding.wiring.brokers:
        definitions, linked_queues = rabbit(broker).definitions, rabbit(broker).linked_queues()
        for name, vhost in definitions.vhosts.items():
            vhost_id = VhostId(broker.id, name)
            uses = clients.get(vhost_id, ())
            # An import fails on a missing queue before any link can declare it.
            check_binding_ends(broker, vhost, linked_queues.get(name, ()) if definitions.open else ())
            check_bindings(broker, vhost, {end.key.text for _, end, consumes in uses if end.key and not consumes})
            check_policies(broker, vhost, used, has_links=has_links)
            if not definitions.partial:
                sources = [end for _, end, consumes in uses if consumes]
                tapped = [
                    *forwarding.traffic.tapped.get(vhost_id, ()),
                    *(end.name.text for end in sources if end.what == "exchange"),
                ]
                consumed = {end.name.text for end in sources if end.what == "queue"}
                find_losses(broker, vhost, tapped, consumed)
                check_queues(broker, vhost, consumed | shovelled.get(vhost_id, set()))
                for move in arriving.get(vhost_id, ()):
                    check_shovel_key(move.broker, move.shovel, vhost, tapped)


def _explain_plugins(wiring: Wiring) -> None:
    """Withdraw the gap about an unused plugin at each end of a link. Both ends usually enable the same plugins."""
    links: list[ResolvedFederation | ResolvedShovel] = [*wiring.pulls, *wiring.shovels, *wiring.crossings]
    linked = {vhost_id.broker for link in links for vhost_id in (link.source, link.target)}
    for broker in wiring.linker.brokers:
        leader, node = wiring.leaders[broker.id], rabbit(broker).node
        if node and (leader.id in linked or rabbit(leader).definitions.has_routing):
            broker.problems[:] = [problem for problem in broker.problems if problem != node.plugin_gap]
