"""Checks linked routers for duplicate ids, and for routes that their configuration does not determine."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from momlint.base.components import connected
from momlint.base.phrasing import phrase
from momlint.model.network.model import Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.linker import Linker
from momlint.readers.products.qpid.model import ROUTER_ROLES, router_of
from momlint.source.gaps import Effect


def check_network(routers: Sequence[BrokerBuilder], linker: Linker) -> None:
    """Check routers whose links have been added."""
    pairs = [(broker.id, _far_end(broker, link, linker)) for broker in routers for link in broker.routes]
    nodes = {*(broker.id for broker in routers), *(far_end for _, far_end in pairs)}
    _check_ids(routers, _components(nodes, pairs), linker)
    edges = {broker.id for broker in routers if router_of(broker).mode == "edge"}
    # A backbone is a connected group of interior routers. Edge routers forward nothing between them.
    backbones = _components(nodes - edges, [pair for pair in pairs if edges.isdisjoint(pair)])
    _check_external_paths(routers, backbones, linker)
    if not linker.manifest.topics:
        return
    for broker in routers:
        uplinks = {backbones.get(link.remote.broker) for link in broker.routes if link.remote.broker} - {None}
        if broker.id in edges and len(uplinks) > 1:
            message = phrase("separate-uplinks")
            broker.incomplete(broker.nodes[0].at, message, "link the interior routers", effect=Effect.FILTER)


def _far_end(broker: BrokerBuilder, link: Route, linker: Linker) -> str:
    if link.remote.broker:
        return link.remote.broker
    kind, targets, *_ = linker.peers.resolution(broker, link.remote.addresses[0])
    return targets[0] if kind == "declared" else link.remote.addresses[0].text


def _components(nodes: Iterable[str], pairs: Iterable[tuple[str, str]]) -> dict[str, int]:
    """Return the number of the connected component of each node."""
    return {node: number for number, part in enumerate(connected(nodes, pairs)) for node in part}


def _check_ids(routers: Sequence[BrokerBuilder], components: Mapping[str, int], linker: Linker) -> None:
    seen = {}
    for broker in routers:
        if (token := router_of(broker).id) is None:
            continue
        key = components[broker.id], router_of(broker).mode == "edge", token.text
        if key not in seen:
            seen[key] = linker.peers.name_of(broker), broker.related(token.at, "the same id")
            continue
        name, related = seen[key]
        message = phrase("duplicate-router-id", first=name, second=linker.peers.name_of(broker), name=token.text)
        broker.report("MOM810", token.at, message, "give each router in a network its own `id`", related=(related,))


def _check_external_paths(routers: Sequence[BrokerBuilder], backbones: Mapping[str, int], linker: Linker) -> None:
    """Report the external routers that may join otherwise separate groups of interior routers."""
    external = [
        (broker, address)
        for broker in routers
        for link in broker.routes
        for address in link.remote.addresses
        if not linker.manifest.closed and linker.peers.resolution(broker, address).kind in ("external", "private")
    ]
    listening = [
        router.id
        for router in routers
        if any(listener.role in ROUTER_ROLES for listener in router_of(router).listeners)
    ]
    reachable = {backbones.get(node) for node in (*listening, *(address.text for _, address in external))} - {None}
    if len(reachable) < 2:
        return
    for broker, address in external:
        message = phrase("unknown-router-connects", address=address.text)
        help_ = "correct the address, or add it to the `hosts` of its router in a topology file"
        broker.incomplete(address.at, message, help_)
