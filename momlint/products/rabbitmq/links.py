"""Links the RabbitMQ brokers of a deployment.

A federation link carries a message as its n-th hop only if its `max-hops` is at least n. It never carries a message to
a virtual host that the message has left (confirmed on RabbitMQ 3.10.8). Shovels have no loop prevention.
"""

from __future__ import annotations

from collections.abc import Sequence

from momlint.products.builder import BrokerBuilder
from momlint.products.linker import Linker
from momlint.products.rabbitmq.bindings import check_bindings
from momlint.products.rabbitmq.cluster_names import ClusterNames
from momlint.products.rabbitmq.forwarding import Forwarding
from momlint.products.rabbitmq.handshakes import check_schemes
from momlint.products.rabbitmq.losses import find_losses
from momlint.products.rabbitmq.model import rabbit
from momlint.products.rabbitmq.peers import Peers, VhostId
from momlint.products.rabbitmq.permissions import check_permissions
from momlint.products.rabbitmq.plugins import check_plugins
from momlint.products.rabbitmq.policies import check_policies
from momlint.products.rabbitmq.queue_delivery import check_queue_delivery
from momlint.products.rabbitmq.queues import check_federated_queues, merge_competing_shovels
from momlint.products.rabbitmq.run_time import dead_letter_shovel_queues, federate_run_time_objects


def connect(files: Sequence[BrokerBuilder], network: Linker) -> None:
    """Resolve the links, set their filters, add subscriptions, and report faults that involve several brokers."""
    for native in files:
        server = rabbit(native)
        # A command that was not evaluated may declare anything.
        plugin_note = server.node and server.node.plugin_note
        has_gap = any(one.code == "MOM816" and one is not plugin_note for one in native.problems[server.own_problems :])
        server.definitions.partial |= server.definitions.open and has_gap
    peers = Peers(files, network)
    peers.resolve()
    _explain_plugins(files, peers)
    federate_run_time_objects(peers)
    peers.merge_duplicates()
    merge_competing_shovels(peers)
    check_federated_queues(peers)
    dead_letter_shovel_queues(peers)
    bridges = [one for one in network.mqtt_bridges if one.target.kind == "rabbitmq"]
    for native in files:
        node = rabbit(native).node
        if node and node.mqtt_override and any(one.target is native for one in bridges):
            message = "momlint assumes that MQTT bridges use `amq.topic` in the default virtual host"
            native.incomplete(node.mqtt_override, message, "declare the broker and its `prefix` in a manifest")
    forwarding = Forwarding(peers, bridges)
    forwarding.run()
    check_queue_delivery(forwarding)
    for native in peers.files:
        _check_vhosts(native, forwarding, has_links=bool(peers.pulls or peers.shovels or bridges))
    for native in files:
        check_permissions(native, network)
        check_plugins(native, network)
        check_schemes(native, network)
    names = ClusterNames(forwarding)
    names.check_names()
    names.check_paths()


def _check_vhosts(native: BrokerBuilder, forwarding: Forwarding, *, has_links: bool) -> None:
    definitions = rabbit(native).definitions
    for name, vhost in definitions.vhosts.items():
        check_bindings(native, vhost)
        check_policies(native, vhost, has_links=has_links)
        if not definitions.partial:
            find_losses(native, vhost, forwarding.traffic.tapped.get(VhostId(native.id, name), ()))


def _explain_plugins(files: Sequence[BrokerBuilder], peers: Peers) -> None:
    """Withdraw the note about an unused plugin at each end of a link. Both ends usually enable the same plugins."""
    linked = {spot.file for _, _, *ends in (*peers.pulls, *peers.shovels) for spot in ends}
    for native in files:
        leader, node = peers.by_file[native.id], rabbit(native).node
        if node and (leader.id in linked or rabbit(leader).definitions.has_routing):
            native.problems[:] = [one for one in native.problems if one is not node.plugin_note]
