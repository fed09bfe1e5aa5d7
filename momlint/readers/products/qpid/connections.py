"""Links routers where a connector meets a listener with the same role."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import combinations

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.model import End, Route
from momlint.model.network.peers import Linked, Peers
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.linker import Linker
from momlint.readers.products.qpid.addressing import report_diversions, report_unchecked_auto_links
from momlint.readers.products.qpid.model import ROUTER_ROLES, RouterConnector, RouterListener, router_of
from momlint.readers.products.qpid.network_checks import check_network
from momlint.readers.products.refused_links import report_wrong_listener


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
