"""Indexes the links in the split-horizon group of each mesh, and applies the permissions of its routes.

The links are the routes, gateways and uplinks of the mesh. An uplink is a leaf node connection from a server of the
mesh to a hub. A message crosses only one link of a group. `mesh_transit` adds a direct link for each
longer sequence that the servers allow.

`restrict_routes` applies the ``permissions`` of clusters. The server applies them to subscriptions, and only
``export.deny`` also to messages. A wildcard subscription therefore bypasses a narrower ``import.deny``, and receives
nothing under a narrower ``allow``.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import Literal, NamedTuple, TypeAlias

from momlint.base.phrasing import phrase
from momlint.model.facts.links import WireNeed, Wiring
from momlint.model.network.locations import At
from momlint.model.network.model import End, Filter, NodeId, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.nats.mappings import chain
from momlint.readers.products.nats.meshes import Meshes, RouteHandle
from momlint.readers.products.nats.permissions import UNRESTRICTED, reachable
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.nats.subjects import collide, covers
from momlint.readers.products.settings import NOT_MODELLED
from momlint.source.gaps import Effect

LinkKind: TypeAlias = Literal["route", "gateway", "uplink"]


class MeshLinks:
    """The links that enter and leave each account in its mesh's group. Create it after all filters are final."""

    def __init__(self, meshes: Meshes, leaf_links: Sequence[RouteHandle]) -> None:
        self.entering: dict[NodeId, list[MeshLink]] = defaultdict(list)
        self.leaving: dict[NodeId, list[MeshLink]] = defaultdict(list)
        self._groups = {broker.id: meshes.group(broker) for broker in meshes.brokers}
        for handle in meshes.routes:
            self._add(MeshLink(handle.owner, handle.route, "route"))
        for handle in meshes.gateways:
            self._add(MeshLink(handle.owner, handle.route, "gateway"))
        for handle in leaf_links:
            self._add(MeshLink(handle.owner, handle.route, "uplink"))

    def _add(self, link: MeshLink) -> None:
        """Index a link at each end whose mesh has the link's group."""
        for node, index in ((link.source, self.leaving), (link.target, self.entering)):
            if node is not None and self._groups[node.broker] == link.route.connection:
                index[node].append(link)

    def leaving_over(self, node: NodeId | None, kind: LinkKind) -> list[MeshLink]:
        """Return the links of one kind that leave an account. An external server has none."""
        if node is None:
            return []
        return [link for link in self.leaving.get(node, ()) if link.kind == kind]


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


class MeshLink(NamedTuple):
    """One direction of a connection. `owner` is the server that declares it."""

    owner: BrokerBuilder
    route: Route
    kind: LinkKind

    @property
    def source(self) -> NodeId | None:
        """Return the account that messages leave, or None if it is at an external server."""
        return node_at(self.owner, self.route.source)

    @property
    def target(self) -> NodeId | None:
        """Return the account that messages reach, or None if it is at an external server."""
        return node_at(self.owner, self.route.target)

    def end_for(self, server: BrokerBuilder, end: End) -> End | None:
        """Return one of the link's ends for a route of `server`. Only the owner can name an external end."""
        node = node_at(self.owner, end)
        if node is None:
            return end if server is self.owner else None
        return end._replace(broker=node.broker, addresses=end.addresses if server is self.owner else ())


def node_at(owner: BrokerBuilder, end: End) -> NodeId | None:
    """Return the account at one end of a server's route, or None if the end is external."""
    return None if end.addresses and not end.broker else NodeId(end.broker or owner.id, end.key)


def name_sole_wires(brokers: Sequence[BrokerBuilder]) -> None:
    """Give the only wire of a split-horizon group the name of that group, under which it appears in reports."""
    wires: dict[str | None, set[str | None]] = defaultdict(set)
    for broker in brokers:
        for route in broker.routes:
            if route.global_connection:
                wires[route.connection].add(route.wiring.wire)
    needed = {need.wire for broker in brokers for route in broker.routes for need in route.wiring.needs}
    for broker in brokers:
        for position, route in enumerate(broker.routes):
            if route.wiring.wire and route.wiring.wire not in needed and len(wires[route.connection]) == 1:
                broker.routes[position] = route._replace(wiring=route.wiring._replace(wire=None))


def wiring_through(own: Route, *others: Route) -> Wiring:
    """Return the facts of a link that stands for a path. It belongs to the wire of `own`, and needs all others."""
    wires = (route.wiring.wire for route in (own, *others) if route.wiring.wire)
    needs = (*map(WireNeed, wires), *(need for route in (own, *others) for need in route.wiring.needs))
    return Wiring(own.wiring.noun, own.wiring.wire, tuple(dict.fromkeys(needs)))


def passing_both(first: Sequence[Filter], second: Sequence[Filter], at: At) -> tuple[Filter, ...]:
    """Return the filters of a link that stands for two others. The result is empty if nothing passes both."""
    # The final entry leaves MOM805 for an unused filter to the filter's own link.
    filters = reachable([*chain(first, second, at), Filter(">", "", "", at, denied=True)])
    return tuple(filters) if any(not entry.denied for entry in filters) else ()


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
