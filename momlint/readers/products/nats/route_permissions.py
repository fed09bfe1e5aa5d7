"""Applies the ``permissions`` of clusters to the links of their routes.

The server applies them to subscriptions, and only ``export.deny`` also to messages. A wildcard subscription therefore
bypasses a narrower ``import.deny``, and receives nothing under a narrower ``allow``.
"""

from __future__ import annotations

from collections.abc import Sequence

from momlint.base.phrasing import phrase
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.nats.meshes import Meshes
from momlint.readers.products.nats.permissions import UNRESTRICTED
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.nats.subjects import collide, covers
from momlint.readers.products.settings import NOT_MODELLED
from momlint.source.gaps import Effect


def restrict_routes(meshes: Meshes) -> None:
    """Set the filters of each route that has permissions at either end."""
    linker, servers_by_id = meshes.linker, {server.id: server for server in meshes.brokers}
    restricted = {server.id: at for server in meshes.brokers if (at := server_of(server).route_permissions_at)}
    if not restricted:
        return
    filters = [
        filter_
        for broker in meshes.brokers
        for node in broker.nodes
        for filter_ in linker.peers.subscribed(broker, node.key)
    ]
    # An unlisted wildcard subscription would bypass an import's `deny`.
    may_have_other_subscribers = bool(filters) and linker.manifest.restricts_any_subscriber
    inexact = [
        id_
        for id_ in restricted
        if not _is_exact(servers_by_id[id_], filters)
        or (may_have_other_subscribers and server_of(servers_by_id[id_]).route_permissions.publish.deny)
    ]
    # A message from a gateway may need one more route. Its link leads straight to the subscriber's server.
    behind_gateways = []
    for handle in meshes.gateways:
        target = servers_by_id.get(handle.route.remote.broker)
        cluster = meshes.clusters.around(target) if target and handle.route.wiring.entries else ()
        if on_the_way := [server.id for server in cluster if server.id in restricted]:
            handle.owner.routes[handle.position] = handle.route.may_block()
            behind_gateways += on_the_way
    for id_ in dict.fromkeys((*inexact, *behind_gateways)):
        message = phrase("route-permissions")
        servers_by_id[id_].incomplete(restricted[id_], message, NOT_MODELLED, effect=Effect.FILTER)
    # A message passes if its sender exports it (`subscribe`) and its receiver imports it (`publish`).
    for handle in meshes.routes:
        broker, route = handle.owner, handle.route
        ends = [broker, servers_by_id.get(route.remote.broker)]
        if any(end and end.id in inexact for end in ends):
            broker.routes[handle.position] = route.may_block()
            continue
        local, remote = (server_of(end).route_permissions if end else UNRESTRICTED for end in ends)
        sender, receiver = (local, remote) if route.outward else (remote, local)
        imported = receiver.publish if filters else receiver.publish._replace(deny=())
        handle.set_filters(sender.subscribe.both(imported).moved(restricted.get(broker.id, route.at)).filters(route.at))


def _is_exact(broker: BrokerBuilder, filters: Sequence[str]) -> bool:
    """Return whether filtering messages has the same effect as filtering these subscriptions."""
    server = server_of(broker)
    imported, exported, is_known, _ = server.route_permissions
    is_partial = any(
        any(collide(subject.text, filter_) for subject in subjects)
        and not any(covers(subject.text, filter_) for subject in subjects)
        for subjects in (imported.deny, imported.allow or (), exported.allow or ())
        for filter_ in filters
    )
    return is_known and not is_partial and not server.imported
