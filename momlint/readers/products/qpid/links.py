"""Links routers where a connector meets a listener with the same role, and checks the resulting networks.

`networks` decides which routers are meant to form one network. Unlike bridged brokers, they must all reach each other.
`check_network` finds duplicate ids, and routes that the configuration does not determine.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import combinations, pairwise

from momlint.base.components import connected
from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.model import End, Route
from momlint.model.network.peers import EXTERNAL, Linked, PeerKey, Peers, Resolution
from momlint.model.network.protocols import RouterLinks
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.linker import Linker
from momlint.readers.products.qpid.addresses import report_diversions, report_unchecked_auto_links
from momlint.readers.products.qpid.model import ROUTER_ROLES, RouterConnector, RouterListener, router_of
from momlint.readers.products.refused_links import report_wrong_listener
from momlint.source.gaps import Effect


def link(brokers: Sequence[Broker], peers: Peers) -> Linked:
    """Add the links between routers, and report the connectors that cannot form one."""
    linker = Linker(brokers, peers)
    routers, by_id = linker.brokers, linker.by_id
    for broker in routers:
        # Only router addresses are reported if they do not resolve. A broker or an application can be anywhere.
        broker.peers.clear()
        for connector in router_of(broker).connectors:
            kind, targets, *_ = linker.peers.resolution(broker, connector.address)
            if kind == "ambiguous" and _is_one_mesh([by_id.get(id_) for id_ in targets]):
                _link_router(broker, connector, by_id[targets[0]], linker)
            elif kind in ("external", "private") and len(routers) > 1 and _is_local(connector):
                message = phrase("no-router-listens", address=connector.address.text)
                help_ = "correct the host or port; for a tunnel, add it to its router's `hosts` in a topology file"
                report_wrong_listener(broker, connector.address, message, help_)
            else:
                _connect(broker, connector, linker)
        # A connector without links, such as one to an application, has no conditions.
        has_links = router_of(broker).auto_links or router_of(broker).link_routes
        broker.connections = [other for other in broker.connections if has_links or other.address in broker.peers]
        report_diversions(broker, linker.manifest.topics)
        if linker.manifest.exists:
            report_unchecked_auto_links(broker)
    _link_meshes(routers, linker)
    if len(routers) == 1 and not linker.manifest.declares_failures:
        _merge_uplinks(routers[0], linker)
    check_network(routers, linker)
    return linker.build()


def networks(routers: Sequence[Broker], peers: Mapping[PeerKey, Resolution]) -> Iterator[list[Broker]]:
    """Split the routers of a deployment into networks.

    All routers that take part in routing form one network. They stay apart if one router connects to another as it
    would to a broker, which is how separate networks exchange messages, or if one network is a copy of another.
    """
    by_id = {router.id: router for router in routers}
    # The pairs of linked routers, and the routers that connect to another router as if it were a broker.
    links, clients = [], []
    for broker in routers:
        for connector in router_of(broker).connectors:
            address = connector.address
            kind, targets, *_ = peers.get((broker.id, address.host, address.port), EXTERNAL)
            others = [by_id[id_] for id_ in targets if id_ in by_id and id_ != broker.id]
            for target in others:
                roles = {listener.role for listener in router_of(target).listeners if listener.port == address.port}
                if not {connector.role, *roles}.isdisjoint(ROUTER_ROLES):
                    links.append((broker.id, target.id))
                elif kind == "found" and connector.role != "normal":
                    clients.append(broker)
    # Link the replicas of each mesh to the first of them.
    first_in_mesh: dict[str, str] = {}
    for router in routers:
        if mesh := router_of(router).mesh:
            links.append((router.id, first_in_mesh.setdefault(mesh.text, router.id)))
    # Two parts whose routers have the same names are copies of one network.
    members = [frozenset(by_id[id_].called or id_ for id_ in part) for part in connected(by_id, links)]
    if not clients and not all(map(_is_own_mesh, routers)) and len(set(members)) == len(members):
        links += pairwise(router.id for router in routers if links_of(router).takes_part)
    for part in map(set, connected(by_id, links)):
        yield [router for router in routers if router.id in part]


def _is_local(connector: RouterConnector) -> bool:
    return connector.role in ROUTER_ROLES and is_loopback(connector.address.host) and not connector.address.unknown


def _connect(broker: BrokerBuilder, connector: RouterConnector, linker: Linker) -> None:
    address = connector.address
    target = linker.broker_at(broker, address)
    if connector.role in ROUTER_ROLES:
        broker.peers.append(address)
        if target is None and not address.unknown:
            broker.routes.append(
                Route(
                    connector.name,
                    connector.at,
                    outward=True,
                    filters=(),
                    remote=End(addresses=(address,)),
                    cost=connector.cost,
                )
            )
    if target is not None and linker.peers.resolution(broker, address).kind == "found":
        _link_router(broker, connector, target, linker)


def _link_router(broker: BrokerBuilder, connector: RouterConnector, target: BrokerBuilder, linker: Linker) -> None:
    """Add the route of a connector to the router `target`, or report why the two routers cannot connect."""
    if target is broker or connector.role is None:
        return  # Routers that share a file often connect to themselves, which has no effect.
    listener = _listener(target, connector, linker.peers.port_at(broker, connector.address))
    if fault := _fault(broker, connector, target, listener, linker.peers.name_of(target)):
        report_wrong_listener(broker, connector.address, *fault)
        # These faults decide the routed topology. The connector has no link, so nothing else about it is checked.
        broker.peers = [address for address in broker.peers if address != connector.address]
        broker.connections = [other for other in broker.connections if other.address != connector.address]
    elif connector.role in ROUTER_ROLES:
        cost = max(connector.cost, listener.cost if listener else 1)
        broker.routes.append(
            Route(connector.name, connector.at, outward=True, filters=(), remote=End(target.id), cost=cost)
        )
        if listener:
            for address in listener.failover:
                _fail_over(broker, connector, target, address, linker)


def _listener(target: BrokerBuilder, connector: RouterConnector, port: int | None) -> RouterListener | None:
    """Return the listener that suits a connector best. If none has the port, a proxy or a port mapping changes it."""
    listeners = router_of(target).listeners
    candidates = [listener for listener in listeners if listener.port == port] or [
        listener for listener in listeners if listener.role == connector.role
    ]
    return min(
        candidates,
        key=lambda listener: (listener.role != connector.role, listener.is_local, listener.requires_tls),
        default=None,
    )


def _fault(
    broker: BrokerBuilder, connector: RouterConnector, target: BrokerBuilder, listener: RouterListener | None, name: str
) -> tuple[str, str] | None:
    """Return a message and advice if a connector cannot work with the router called `name`."""
    role = connector.role
    # Known roles must be equal if either end has a role that links routers.
    if listener and listener.role not in (role, None) and (role in ROUTER_ROLES or listener.role in ROUTER_ROLES):
        return (
            phrase("roles-differ", role=role, port=listener.port, name=name, other_role=listener.role),
            "connect to a listener with the same role, or correct the role",
        )
    if role is None or role not in ROUTER_ROLES:
        return None
    for end, subject, needed in zip((broker, target), ("this router", f"`{name}`"), ROUTER_ROLES[role], strict=True):
        if (mode := router_of(end).mode) not in (needed, None):
            return (
                phrase("role-needs-other-mode", role=role, who=subject, mode=mode),
                f"it needs {needed} mode",
            )
    if listener is None:
        if not target.ports_known:
            return None
        return phrase("no-role-listener", name=name, role=role), "add one to that router"
    if listener.is_local and not is_loopback(connector.address.host):
        return phrase("local-router-port", port=listener.port, name=name), "change the listener's `host`"
    if listener.requires_tls and not connector.uses_tls:
        return phrase("port-requires-tls", port=listener.port, name=name), "give the connector an `sslProfile`"
    return None


def _fail_over(
    broker: BrokerBuilder, connector: RouterConnector, first: BrokerBuilder, address: Address, linker: Linker
) -> None:
    """Handle an address that the router `first` advertises. It matters only after a failure."""
    standby = linker.broker_at(first, address)
    if standby is first or standby is broker or not linker.manifest.declares_failures:
        return
    if connector.role != "edge" or standby is None:
        message = phrase("router-failover", address=address.text)
        first.incomplete(address.at, message, "give the connecting routers a connector for this address")
    elif linker.peers.resolution(first, address).kind == "found":
        listener = _listener(standby, connector, linker.peers.port_at(first, address))
        name = f"{connector.name}.{linker.peers.name_of(standby)}"
        is_new = all(route.id != name for route in broker.routes)
        if is_new and not _fault(broker, connector._replace(address=address), standby, listener, ""):
            broker.routes.append(Route(name, connector.at, outward=True, filters=(), remote=End(standby.id)))


def _is_one_mesh(routers: Sequence[BrokerBuilder | None]) -> bool:
    meshes = {mesh.text if router and (mesh := router_of(router).mesh) else None for router in routers}
    return len(meshes) == 1 and None not in meshes


def _link_meshes(routers: Sequence[BrokerBuilder], linker: Linker) -> None:
    """Add the connectors that the image's start script generates between the replicas of a router."""
    members = [(router, mesh) for router in routers if (mesh := router_of(router).mesh)]
    for (earlier, other), (broker, mesh) in combinations(members, 2):
        listener = next(
            (listener for listener in router_of(earlier).listeners if listener.role == "inter-router"), None
        )
        if listener and mesh.text == other.text:
            name = f"mesh.{linker.peers.name_of(earlier)}"
            broker.routes.append(
                Route(name, mesh.at, outward=True, filters=(), remote=End(earlier.id), cost=listener.cost)
            )


def _merge_uplinks(broker: BrokerBuilder, linker: Linker) -> None:
    """Treat the external uplinks of a lone edge router as one router, because only one is active at a time."""
    uplinks = {
        index: route.remote.addresses[0]
        for index, route in enumerate(broker.routes)
        if linker.peers.resolution(broker, route.remote.addresses[0]).kind == "external"
    }
    if router_of(broker).mode == "edge" and len(uplinks) > 1:
        text = " or ".join(address.text for address in uplinks.values())
        for index, address in uplinks.items():
            merged = End(addresses=(Address(text, text, None, address.at),))
            broker.routes[index] = broker.routes[index]._replace(remote=merged)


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


def _is_own_mesh(broker: Broker) -> bool:
    """Return whether a router links only to its own replicas, which is why it is in interior mode."""
    router = router_of(broker)
    return router.mesh is not None and all(connector.role not in ROUTER_ROLES for connector in router.connectors)


def links_of(broker: Broker) -> RouterLinks:
    """Return the addresses that join a router to other routers and to brokers."""
    router = router_of(broker)
    phases = {(link.address, link.phase, link.outward) for link in router.auto_links}
    routers = (connector.address for connector in router.connectors if connector.role in ROUTER_ROLES)
    brokers = (link.container for link in router.auto_links if (link.address, link.phase, not link.outward) in phases)
    return RouterLinks(
        router.mode != "standalone",
        frozenset((address.host, address.port) for address in routers),
        frozenset((address.host, address.port) for address in brokers if address),
    )
