"""Adds a direct link for each path that passes through a mesh: through a leaf node, or through an account import.

`link_transit` links a leaf node's hub to the leaf node's gateways and other hubs. A leaf node tells its hub only of its
own subscriptions and those of the leaf nodes below it. It does not tell its gateways of the hub's subscriptions either.
It does forward a message that it gets for a subscriber of its own::

    centre <-- remote -- coast <-- gateway --> hills

A message from ``centre`` reaches ``hills`` only while a client of ``coast`` subscribes to it too. Each such path
therefore becomes an optional link. It proves no delivery, but it counts for ``never``, duplicates and loops.

`link_mesh_imports` applies the account imports of a mesh with several servers. Each server applies only those that it
declares. The subscriber's server applies a stream import, and sends the result to no other server of the mesh. The
requester's server applies a service import, and the request then crosses the mesh in the exporter's account.

Imports therefore join the mesh's split-horizon group. Some steps within a server follow each other although both are in
that group, such as a route and a stream import. Each such sequence gets a direct link. A single server is treated in
the same way if a stream import leads from one of its hubs to another.

The failure analysis simplifies leaf clusters:

- For ``never`` and duplicates, traffic through a leaf node to a gateway or another hub survives that node's failure.
- An imported message that crosses a remote does not move to that remote's standby addresses.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator
from itertools import islice
from typing import Final, TypeAlias

from momlint.base.phrasing import phrase
from momlint.model.facts.backlogs import worst
from momlint.model.facts.choices import Choice, ChoiceCause
from momlint.model.network.locations import At
from momlint.model.network.model import Cut, End, NodeId, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.nats.mesh_links import LinkKind, MeshLink, MeshLinks, passing_both, wiring_through
from momlint.readers.products.nats.meshes import Meshes
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.settings import NOT_MODELLED

#: The largest number of paths through one mesh. A server with 64 hubs has just fewer.
MAX_PATHS: Final = 4096
_ADVICE: Final = "reverse this connection, so that the other side has the remote and is the leaf node"

_Path: TypeAlias = tuple[MeshLink, ...]


def link_transit(
    meshes: Meshes, links: MeshLinks, looping: Collection[str], disconnecting: Collection[tuple[str, At]]
) -> None:
    """Add the optional links to their servers, and to `MeshLinks.entering` for the imports.

    A cycle has its own finding, and needs no second one. The meshes in `looping` therefore get no link. A link over the
    `disconnecting` remotes is not optional, and breaks together with them.
    """
    accounts: dict[str, list[NodeId]] = defaultdict(list)
    for node in links.entering:
        mesh = meshes.meshes.of[node.broker]
        if mesh not in looping and links.leaving_over(node, "uplink"):
            accounts[mesh].append(node)
    added = []
    for nodes in accounts.values():
        paths = list(islice(_paths(links, nodes), MAX_PATHS + 1))
        if len(paths) > MAX_PATHS:
            uplink = links.leaving_over(nodes[0], "uplink")[0]
            uplink.owner.incomplete(uplink.route.at, phrase("two-hubs"), NOT_MODELLED)
            continue
        for path in paths:
            link = _direct_link(meshes, path)
            if link is None:
                continue
            if all((step.owner.id, step.route.at) in disconnecting for step in path if step.kind == "uplink"):
                link = link._replace(route=link.route._replace(choice=None))
            added.append(link)
    for link in added:
        link.owner.routes.append(link.route)
        if link.kind == "gateway" and link.target is not None:
            links.entering[link.target].append(link)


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


def needs_subscriber(meshes: Meshes, uplink: MeshLink, leaf: str, beyond: str) -> ChoiceCause:
    """Return why messages may not cross the server with the id `leaf`. `beyond` names the far side."""
    reason = phrase("leaf-keeps-subscriptions", leaf=meshes.linker.peers.names[leaf], beyond=beyond)
    advice = _ADVICE if uplink.owner.id == leaf else "remove `hub: true` from this remote"
    at = uplink.route.at
    return ChoiceCause(reason, advice, (uplink.owner.file_of(at), at.span), is_address=True)


def _paths(links: MeshLinks, nodes: list[NodeId]) -> Iterator[_Path]:
    """Yield the paths through some accounts that start or end at one of their hubs."""
    for node in nodes:
        for first in links.entering[node]:
            if first.kind == "route":
                continue
            for uplink in links.leaving_over(node, "uplink"):
                if uplink.owner is not first.owner or uplink.route.bridge != first.route.bridge:
                    yield first, uplink
            if first.kind == "uplink":
                for gateway in links.leaving_over(node, "gateway"):
                    yield first, gateway
                    for uplink in links.leaving_over(gateway.target, "uplink"):
                        yield first, gateway, uplink


def _direct_link(meshes: Meshes, path: _Path) -> MeshLink | None:
    """Return the link that stands for a path, or None if it carries nothing or only joins external servers."""
    first, last = path[0], path[-1]
    is_outward = last.kind == "uplink" and first.source is not None
    declaring = last if is_outward else first
    source = first.end_for(declaring.owner, first.route.source)
    target = last.end_for(declaring.owner, last.route.target)
    filters = first.route.filters
    for link in path[1:]:
        filters = passing_both(filters, link.route.filters, declaring.route.at)
    if source is None or target is None or not filters:
        return None
    cuts: list[Cut] = []
    for link in path:
        cuts += link.route.cuts or [((link.owner.id, link.route.at),)]
    other = f"from.{_name(meshes, first)}" if is_outward else f"to.{_name(meshes, last)}"
    route = declaring.route._replace(
        id=f"{declaring.route.id}.{other}",
        outward=is_outward,
        local=source if is_outward else target,
        remote=target if is_outward else source,
        filters=filters,
        certain=None if all(link.route.certain is None for link in path) else (),
        cuts=tuple(cuts),
        is_shortcut=True,
        wiring=wiring_through(declaring.route, *(link.route for link in path)),
        choice=_choice(meshes, path),
    )
    return MeshLink(declaring.owner, route, last.kind)


def _choice(meshes: Meshes, path: _Path) -> Choice:
    first, last = path[0], path[-1]
    uplinks = [link for link in path if link.kind == "uplink"]
    # Both directions blame the same remote, so they share a finding.
    blamed = max(uplinks, key=lambda link: (link.owner.id, link.route.at))
    leaf = blamed.target if blamed is first else blamed.source
    assert leaf is not None
    beyond = phrase("another-hub") if len(uplinks) == len(path) else phrase("its-gateways")
    # A gateway gives a message to one server of a cluster, so the uplinks of these servers are alternatives.
    entry = _name(meshes, first) if first.kind == "uplink" else "gateway"
    destination = meshes.linker.peers.name(*last.target) if last.target else last.route.bridge
    cause = needs_subscriber(meshes, blamed, leaf.broker, beyond)
    return Choice(f"{entry} to {destination}", _name(meshes, last), optional=True, causes=(cause,))


def _name(meshes: Meshes, link: MeshLink) -> str:
    return f"{meshes.linker.peers.name_of(link.owner)}.{link.route.bridge or link.route.id}"
