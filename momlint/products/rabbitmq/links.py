"""Links the RabbitMQ brokers of a deployment.

A federation link carries a message as its n-th hop only if its `max-hops` is at least n. It never carries a message to
a virtual host that the message has left (confirmed on RabbitMQ 3.10.8). Shovels have no loop prevention.
"""

from __future__ import annotations

from collections.abc import Sequence

from momlint.network.broker import Broker
from momlint.network.peers import Linked, Peers
from momlint.products.builder import BrokerBuilder
from momlint.products.linker import Linker
from momlint.products.rabbitmq.bindings import check_bindings
from momlint.products.rabbitmq.cluster_names import ClusterNames
from momlint.products.rabbitmq.forwarding import Forwarding
from momlint.products.rabbitmq.handshakes import check_schemes
from momlint.products.rabbitmq.losses import find_losses
from momlint.products.rabbitmq.model import packaging_problems, rabbit
from momlint.products.rabbitmq.peers import VhostId, Wiring
from momlint.products.rabbitmq.permissions import check_permissions
from momlint.products.rabbitmq.plugins import check_plugins
from momlint.products.rabbitmq.policies import check_policies
from momlint.products.rabbitmq.queue_delivery import check_queue_delivery
from momlint.products.rabbitmq.queues import check_federated_queues, merge_competing_shovels
from momlint.products.rabbitmq.run_time import dead_letter_shovel_queues, federate_run_time_objects
from momlint.source.gaps import is_unread


def link(brokers: Sequence[Broker], peers: Peers) -> Linked:
    """Resolve the links, set their filters, add subscriptions, and report faults that involve several brokers."""
    linker = Linker(brokers, peers)
    for broker in linker.brokers:
        broker.settings = server = rabbit(broker).copy(broker)
        # A command that was not evaluated may declare anything.
        plugin_gap = server.node and server.node.plugin_gap
        has_gap = any(is_unread(problem) and problem != plugin_gap for problem in packaging_problems(broker))
        server.definitions.partial |= server.definitions.open and has_gap
    wiring = Wiring(linker)
    wiring.resolve()
    _explain_plugins(wiring)
    federate_run_time_objects(wiring)
    wiring.merge_duplicates()
    merge_competing_shovels(wiring)
    check_federated_queues(wiring)
    dead_letter_shovel_queues(wiring)
    bridged = {bridge.target.id for bridge in linker.mqtt_bridges}
    for broker in linker.brokers:
        node = rabbit(broker).node
        if node and node.mqtt_override and broker.id in bridged:
            message = "momlint assumes that MQTT bridges use `amq.topic` in the default virtual host"
            broker.incomplete(node.mqtt_override, message, "declare the broker and its `prefix` in a manifest")
    forwarding = Forwarding(wiring)
    forwarding.run()
    check_queue_delivery(forwarding)
    for broker in wiring.brokers:
        _check_vhosts(broker, forwarding, has_links=bool(wiring.pulls or wiring.shovels or bridged))
    for broker in linker.brokers:
        check_permissions(broker, linker)
        check_plugins(broker, linker)
        check_schemes(broker, linker)
    names = ClusterNames(forwarding)
    names.check_names()
    names.check_paths()
    return linker.build()


def _check_vhosts(broker: BrokerBuilder, forwarding: Forwarding, *, has_links: bool) -> None:
    definitions = rabbit(broker).definitions
    for name, vhost in definitions.vhosts.items():
        check_bindings(broker, vhost)
        check_policies(broker, vhost, has_links=has_links)
        if not definitions.partial:
            find_losses(broker, vhost, forwarding.traffic.tapped.get(VhostId(broker.id, name), ()))


def _explain_plugins(wiring: Wiring) -> None:
    """Withdraw the gap about an unused plugin at each end of a link. Both ends usually enable the same plugins."""
    linked = {
        spot.broker for links in (wiring.pulls, wiring.shovels) for link in links for spot in (link.source, link.target)
    }
    for broker in wiring.linker.brokers:
        leader, node = wiring.leaders[broker.id], rabbit(broker).node
        if node and (leader.id in linked or rabbit(leader).definitions.has_routing):
            broker.problems[:] = [problem for problem in broker.problems if problem != node.plugin_gap]
