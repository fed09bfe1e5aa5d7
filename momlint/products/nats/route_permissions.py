"""Applies the ``permissions`` of clusters to the links of their routes.

The server applies them to subscriptions, and only ``export.deny`` also to messages. A wildcard subscription therefore
bypasses a narrower ``import.deny``, and receives nothing under a narrower ``allow``.
"""

from __future__ import annotations

from collections.abc import Sequence

from momlint.products.builder import BrokerBuilder
from momlint.products.nats.meshes import Meshes
from momlint.products.nats.permissions import UNRESTRICTED
from momlint.products.nats.server import server_of
from momlint.products.nats.subjects import collide, covers
from momlint.products.settings import NOT_MODELLED


def restrict_routes(meshes: Meshes) -> None:
    """Set the filters of each route that has permissions at either end."""
    network, files = meshes.network, {one.id: one for one in meshes.files}
    restricted = {one.id: at for one in meshes.files if (at := server_of(one).route_permissions_at)}
    if not restricted:
        return
    filters = [
        one for native in meshes.files for broker in native.brokers for one in network.subscribed(native, broker.key)
    ]
    inexact = [id_ for id_ in restricted if not _is_exact(files[id_], filters)]
    for id_ in inexact:
        message = "route `permissions` are not modelled; momlint assumes that routes carry every subject"
        files[id_].incomplete(restricted[id_], message, NOT_MODELLED, is_filter=True)
    for native, link in meshes.routes:
        ends = [native, files[link.other[0]] if link.other else None]
        if any(one and one.id in inexact for one in ends):
            network.may_block(link)
            continue
        sender, receiver = (
            server_of(one).route_permissions if one else UNRESTRICTED for one in (ends if link.outward else ends[::-1])
        )
        imported = receiver.publish if filters else receiver.publish._replace(deny=())
        link.passes = sender.subscribe.both(imported).moved(restricted.get(native.id, link.at)).passes(link.at)


def _is_exact(native: BrokerBuilder, filters: Sequence[str]) -> bool:
    """Return whether filtering messages has the same effect as filtering these subscriptions."""
    server = server_of(native)
    imported, exported, is_known = server.route_permissions
    is_partial = any(
        any(collide(one.text, filter_) for one in subjects) and not any(covers(one.text, filter_) for one in subjects)
        for subjects in (imported.deny, imported.allow or (), exported.allow or ())
        for filter_ in filters
    )
    return is_known and not is_partial and not server.imported
