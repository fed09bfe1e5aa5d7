"""Applies the account imports of a mesh with several servers. Each server applies only those that it declares.

The subscriber's server applies a stream import, and sends the result to no other server of the mesh. The requester's
server applies a service import, and the request then crosses the mesh in the exporter's account.

Imports therefore join the mesh's split-horizon group. Some steps within a server follow each other although both are
in that group, such as a route and a stream import. Each such sequence gets a direct link.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from momlint.model.facts.durability import worst
from momlint.model.network.model import End, Filter, NodeId, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.nats.mappings import chain
from momlint.readers.products.nats.meshes import Meshes, RouteHandle
from momlint.readers.products.nats.permissions import reachable
from momlint.readers.products.nats.server import server_of


class _Arrival(NamedTuple):
    """A link of the mesh's group, seen from the server that receives its messages."""

    route: Route
    name: str
    is_leaf: bool


def link_mesh_imports(meshes: Meshes, leaf_links: Sequence[RouteHandle]) -> None:
    """Adapt the import links of each server that shares a mesh. Call this after all filters are final."""
    importers = [
        broker for broker in meshes.brokers if server_of(broker).import_kinds and len(meshes.meshes.around(broker)) > 1
    ]
    if not importers:
        return
    arrivals = _arrivals(meshes, set(leaf_links))
    for broker in importers:
        uplinks = [handle.route for handle in leaf_links if handle.owner is broker and handle.route.outward]
        _Importer(broker, meshes.gateway_group(broker), uplinks).link(arrivals)


def _arrivals(meshes: Meshes, leaf_links: set[RouteHandle]) -> dict[NodeId, list[_Arrival]]:
    """Return the routes, gateways and remotes that lead to each account, as inward links of its server."""
    arrivals: dict[NodeId, list[_Arrival]] = defaultdict(list)
    for broker in meshes.brokers:
        group = meshes.gateway_group(broker)
        for position, route in enumerate(broker.routes):
            is_leaf = RouteHandle(broker, position) in leaf_links
            if route.connection != group:
                continue
            if not route.outward:
                arrivals[NodeId(broker.id, route.local.key)].append(_Arrival(route, route.bridge, is_leaf))
            elif route.remote.broker and not is_leaf:
                inward = route._replace(outward=False, remote=End(broker.id, route.local.key))
                arrival = _Arrival(inward, meshes.linker.peers.name_of(broker), is_leaf)
                arrivals[NodeId(route.remote.broker, route.remote.key)].append(arrival)
    return arrivals


class _Importer:
    """The imports of one server, and its outward remotes in the mesh's `group`."""

    def __init__(self, broker: BrokerBuilder, group: str, uplinks: Sequence[Route]) -> None:
        self._broker = broker
        self._uplinks = [route for route in uplinks if route.connection == group and not route.local.broker]
        self._streams: list[Route] = []
        self._services: list[Route] = []
        kinds = server_of(broker).import_kinds
        #: The service imports that also take the messages of a stream import.
        self._chained = {route.id for route in broker.routes if route.id in kinds and route.connection is None}
        for position, route in enumerate(broker.routes):
            if route.id in kinds:
                is_service = kinds[route.id] == "service"
                broker.routes[position] = route._replace(connection=group, global_connection=True, echoes=is_service)
                (self._services if is_service else self._streams).append(broker.routes[position])

    def link(self, arrivals: dict[NodeId, list[_Arrival]]) -> None:
        """Add a direct link for each sequence of steps that split horizon would stop."""
        for step in (*self._streams, *self._services):
            is_stream = not step.echoes
            if is_stream:
                self._broker.routes += self._continuations(step)
            for arrival in arrivals[NodeId(self._broker.id, step.local.key)]:
                if not (is_stream or arrival.is_leaf):
                    continue  # The requester's server has applied its own service import.
                joined = _joined(arrival.route, step, f"{step.id}.from.{arrival.name}", step)
                if joined is not None:
                    self._broker.routes.append(joined)
                    if is_stream and arrival.is_leaf:
                        self._broker.routes += self._continuations(joined)

    def _continuations(self, imported: Route) -> Iterator[Route]:
        """Yield the links that pass on what a stream import gives an account: to a hub, or to a service."""
        chained = (route for route in self._services if route.id in self._chained)
        for step in (*self._uplinks, *chained):
            if step.local.key == imported.target.key:
                joined = _joined(imported, step, f"{imported.id}.to.{step.bridge or step.id}", imported)
                if joined is not None:
                    yield joined


def _joined(first: Route, second: Route, id_: str, import_: Route) -> Route | None:
    """Return a link with the effect of `first` and then `second`, or None if nothing passes both.

    The link has the location of `import_`, which is one of the two.
    """
    filters = _passing(first.filters, second.filters, import_)
    if not filters:
        return None
    source, target = first.source, second.target
    is_certain = first.certain is None and second.certain is None
    is_outward = first.outward
    if not is_outward and not target.addresses:
        target = End(key=target.key)  # The account is at the link's own server.
    return import_._replace(
        id=id_,
        outward=is_outward,
        filters=filters,
        local=source if is_outward else target,
        remote=target if is_outward else source,
        certain=None if is_certain else (),
        durability=worst(first.durability, second.durability),
        # A server sends nothing that it gets from a hub over a route.
        echoes=second.echoes and is_outward,
        guarantees=first.guarantees | second.guarantees,
        bridge=import_.bridge or import_.id,
        choice=first.choice,
    )


def _passing(first: Sequence[Filter], second: Sequence[Filter], import_: Route) -> tuple[Filter, ...]:
    # The final entry leaves MOM805 for an unused import to the import's own link.
    filters = reachable([*chain(first, second, import_.at), Filter(">", "", "", import_.at, denied=True)])
    return tuple(filters) if any(not entry.denied for entry in filters) else ()
