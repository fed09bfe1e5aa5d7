"""Applies the account imports of a mesh with several servers. Each server applies only those that it declares.

The subscriber's server applies a stream import, and sends the result to no other server of the mesh. The requester's
server applies a service import, and the request then crosses the mesh in the exporter's account.

Imports therefore join the mesh's split-horizon group. Some steps within a server follow each other although both are
in that group, such as a route and a stream import. Each such sequence gets a direct link.

A single server is treated in the same way if a stream import leads from one of its hubs to another. See `leaf_transit`.
"""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.model.facts.choices import Choice
from momlint.model.facts.durability import worst
from momlint.model.network.model import End, NodeId, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.nats.leaf_transit import needs_subscriber
from momlint.readers.products.nats.mesh_links import LinkKind, MeshLink, MeshLinks, passing_both, wiring_through
from momlint.readers.products.nats.meshes import Meshes
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.settings import NOT_MODELLED


def link_mesh_imports(meshes: Meshes, links: MeshLinks) -> None:
    """Adapt the import links of each server that shares a mesh or imports between its hubs."""
    for broker in meshes.brokers:
        if not server_of(broker).import_kinds:
            continue
        if len(meshes.meshes.around(broker)) > 1 or _imports_between_hubs(broker, links):
            _Importer(broker, meshes, links).link()


def _imports_between_hubs(broker: BrokerBuilder, links: MeshLinks) -> bool:
    kinds = server_of(broker).import_kinds
    with_hub = {node.key for node in broker.nodes if links.leaving_over(NodeId(broker.id, node.key), "uplink")}
    streams = (route for route in broker.routes if kinds.get(route.id) == "stream")
    return any({route.source.key, route.target.key} <= with_hub for route in streams)


class _Importer:
    """The imports of one server."""

    def __init__(self, broker: BrokerBuilder, meshes: Meshes, links: MeshLinks) -> None:
        self._broker, self._meshes, self._links = broker, meshes, links
        self._has_routes = len(meshes.clusters.around(broker)) > 1
        self._streams: list[Route] = []
        self._services: list[Route] = []
        #: The certain links between two other servers. They would wrongly survive the failure of this one.
        self._bypassing: list[Route] = []
        kinds, group = server_of(broker).import_kinds, meshes.group(broker)
        #: The service imports that also take the messages of a stream import.
        self._chained = {route.id for route in broker.routes if route.id in kinds and route.connection is None}
        for position, route in enumerate(broker.routes):
            if route.id in kinds:
                is_service = kinds[route.id] == "service"
                broker.routes[position] = route._replace(connection=group, global_connection=True, echoes=is_service)
                (self._services if is_service else self._streams).append(broker.routes[position])

    def link(self) -> None:
        """Add a direct link for each sequence of steps that split horizon would stop."""
        routes = self._broker.routes
        for stream in self._streams:
            routes += self._leaving(stream, "uplink")
            routes += self._to_services(stream)
            for arrival, imported in self._arriving(stream):
                routes.append(imported)
                if arrival.kind == "uplink":
                    routes += self._leaving(imported, "uplink", optional_for=phrase("another-hub"))
                    routes += self._to_services(imported)
                elif arrival.kind == "gateway":
                    # A message that enters the cluster at another server does not go on to this server's hub.
                    senders = phrase("its-gateways") if self._has_routes else ""
                    routes += self._leaving(imported, "uplink", optional_for=senders)
        for service in self._services:
            for arrival, imported in self._arriving(service):
                # Within the mesh, the requester's server has applied its own service import.
                if arrival.kind == "uplink":
                    routes.append(imported)
                    if not imported.echoes:
                        routes += self._leaving(imported, "uplink")
                        routes += self._leaving(imported, "gateway")
        if self._bypassing and self._meshes.linker.manifest.declares_failures:
            self._broker.incomplete(self._bypassing[0].at, phrase("import-in-transit"), NOT_MODELLED)

    def _arriving(self, import_: Route) -> Iterator[tuple[MeshLink, Route]]:
        """Yield each link into the account that an import reads, with a link that has the effect of both."""
        for arrival in self._links.entering.get(NodeId(self._broker.id, import_.local.key), ()):
            source = arrival.end_for(self._broker, arrival.route.source)
            if source is not None:
                inward = arrival.route._replace(outward=False, remote=source)
                joined = self._joined(inward, import_, f"{import_.id}.from.{self._name(arrival)}", import_)
                if joined is not None:
                    yield arrival, joined

    def _leaving(self, imported: Route, kind: LinkKind, optional_for: str = "") -> Iterator[Route]:
        """Yield the links that pass on to a hub or a gateway what an import gives an account.

        `optional_for` names the senders, if the hub's subscriptions alone do not draw their messages.
        """
        for link in self._links.leaving_over(NodeId(self._broker.id, imported.target.key), kind):
            target = link.end_for(self._broker, link.route.target)
            if target is None:
                continue
            outward = link.route._replace(outward=True, remote=target)
            joined = self._joined(imported, outward, f"{imported.id}.to.{self._name(link)}", imported)
            if joined is None:
                continue
            if optional_for:
                cause = needs_subscriber(self._meshes, link, self._broker.id, optional_for)
                joined = joined._replace(choice=Choice(joined.id, optional=True, causes=(cause,)))
            elif not imported.outward and joined.choice is None:
                self._bypassing.append(joined)
            yield joined

    def _to_services(self, imported: Route) -> Iterator[Route]:
        """Yield the links that pass on to a service what a stream import gives an account."""
        for service in self._services:
            if service.id in self._chained and service.local.key == imported.target.key:
                joined = self._joined(imported, service, f"{imported.id}.to.{service.bridge or service.id}", imported)
                if joined is not None:
                    yield joined

    def _name(self, link: MeshLink) -> str:
        """Return the part of a link id that tells a connection from the server's other connections."""
        if link.owner is self._broker:
            return link.route.bridge or link.route.id
        owner = self._meshes.linker.peers.name_of(link.owner)
        return f"{owner}.{link.route.bridge}" if link.route.bridge else owner

    def _joined(self, first: Route, second: Route, id_: str, import_: Route) -> Route | None:
        """Return a link with the effect of `first` and then `second`, or None if nothing passes both.

        The link has the location of `import_`, which is one of the two.
        """
        filters = passing_both(first.filters, second.filters, import_.at)
        if not filters:
            return None
        source, target = first.source, second.target
        is_certain = first.certain is None and second.certain is None
        is_outward = first.outward
        if not is_outward and target.broker == self._broker.id:
            target = End(key=target.key)
        return import_._replace(
            id=id_,
            outward=is_outward,
            filters=filters,
            local=source if is_outward else target,
            remote=target if is_outward else source,
            certain=None if is_certain else (),
            durability=worst(first.durability, second.durability),
            # A server sends nothing that it gets from a hub over a route.
            echoes=second.echoes and (is_outward or not self._has_routes),
            guarantees=first.guarantees | second.guarantees,
            bridge=import_.bridge or import_.id,
            choice=first.choice,
            wiring=wiring_through(first, second) if first.wiring.wire else wiring_through(second, first),
        )
