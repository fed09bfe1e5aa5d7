"""Indexes the links in the split-horizon group of each mesh: its routes, its gateways and its uplinks.

An uplink is a leaf node connection from a server of the mesh to a hub. A message crosses only one link of a group.
`leaf_transit` and `mesh_imports` add a direct link for each longer sequence that the servers allow.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import Literal, NamedTuple, TypeAlias

from momlint.model.facts.wiring import WireNeed, Wiring
from momlint.model.network.locations import At
from momlint.model.network.model import End, Filter, NodeId, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.nats.mappings import chain
from momlint.readers.products.nats.meshes import Meshes, RouteHandle
from momlint.readers.products.nats.permissions import reachable

LinkKind: TypeAlias = Literal["route", "gateway", "uplink"]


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
