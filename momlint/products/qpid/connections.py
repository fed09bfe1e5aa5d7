"""Links routers where a connector meets a listener with the same role."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import combinations

from momlint.base.hosts import is_loopback
from momlint.network.addresses import Address
from momlint.network.model import Route
from momlint.products.builder import BrokerBuilder
from momlint.products.linker import Linker
from momlint.products.qpid.addressing import report_diversions
from momlint.products.qpid.model import ROUTER_ROLES, Connector, Listener, router_of
from momlint.products.qpid.network_checks import check_network
from momlint.products.settings import report_wrong_listener


def connect(files: Sequence[BrokerBuilder], network: Linker) -> None:
    """Add the links between routers, and report the connectors that cannot form one."""
    by_id = {native.id: native for native in files}
    for native in files:
        # Only router addresses are reported if they do not resolve. A broker or an application can be anywhere.
        native.peers.clear()
        for connector in router_of(native).connectors:
            kind, targets, _ = network.resolution(native, connector.address)
            if kind == "ambiguous" and _is_one_mesh([by_id.get(one) for one in targets]):
                _link_router(native, connector, by_id[targets[0]], network)
            elif kind in ("external", "private") and len(files) > 1 and _is_local(connector):
                message = f"no router listens at `{connector.address.text}`"
                help_ = "correct the host or port; for a tunnel, add the address to its router's `hosts` in a manifest"
                report_wrong_listener(native, connector.address, message, help_)
            else:
                _connect(native, connector, network)
        report_diversions(native, network.topics)
    _link_meshes(files, network)
    if len(files) == 1 and not network.declares_failures:
        _merge_uplinks(files[0], network)
    check_network(files, network)


def _is_local(connector: Connector) -> bool:
    return connector.role in ROUTER_ROLES and is_loopback(connector.address.host) and not connector.address.unknown


def _connect(native: BrokerBuilder, connector: Connector, network: Linker) -> None:
    address = connector.address
    target = network.file_at(native, address)
    if connector.role in ROUTER_ROLES:
        native.peers.append(address)
        if target is None and not address.unknown:
            native.links.append(Route(connector.name, "", True, connector.at, [], [address], cost=connector.cost))
    if target is not None and network.resolution(native, address).kind == "found":
        _link_router(native, connector, target, network)


def _link_router(native: BrokerBuilder, connector: Connector, target: BrokerBuilder, network: Linker) -> None:
    if target is native or connector.role is None:
        return  # Routers that share a file often connect to themselves, which has no effect.
    listener = _listener(target, connector, network.port_at(native, connector.address))
    if fault := _fault(native, connector, target, listener, network.name_of(target)):
        report_wrong_listener(native, connector.address, *fault)
    elif connector.role in ROUTER_ROLES:
        cost = max(connector.cost, listener.cost if listener else 1)
        native.links.append(Route(connector.name, "", True, connector.at, [], other=(target.id, ""), cost=cost))
        for address in listener.failover if listener else ():
            _fail_over(native, connector, target, address, network)


def _listener(target: BrokerBuilder, connector: Connector, port: int | None) -> Listener | None:
    """Return the listener that suits a connector best. If none has the port, a proxy or a port mapping changes it."""
    listeners = router_of(target).listeners
    found = [one for one in listeners if one.port == port] or [one for one in listeners if one.role == connector.role]
    return min(found, key=lambda one: (one.role != connector.role, one.is_local, one.requires_tls), default=None)


def _fault(
    native: BrokerBuilder, connector: Connector, target: BrokerBuilder, listener: Listener | None, name: str
) -> tuple[str, str] | None:
    """Return a message and advice if a connector cannot work with the router called `name`."""
    role = connector.role
    if listener and listener.role not in (role, None) and (role in ROUTER_ROLES or listener.role in ROUTER_ROLES):
        return (
            f"the connector has the role `{role}`, but port {listener.port} of `{name}` has the role `{listener.role}`",
            "connect to a listener with the same role, or correct the role",
        )
    if role is None or role not in ROUTER_ROLES:
        return None
    for end, who, needed in zip((native, target), ("this router", f"`{name}`"), ROUTER_ROLES[role], strict=True):
        if (mode := router_of(end).mode) not in (needed, None):
            return (
                f"the `{role}` connector cannot form a link, because {who} is in {mode} mode",
                f"it needs {needed} mode",
            )
    if listener is None:
        return (f"`{name}` has no `{role}` listener", "add one to that router") if target.ports_known else None
    if listener.is_local and not is_loopback(connector.address.host):
        return f"port {listener.port} of `{name}` accepts only local connections", "change the listener's `host`"
    if listener.requires_tls and not connector.uses_tls:
        return f"port {listener.port} of `{name}` requires TLS", "give the connector an `sslProfile`"
    return None


def _fail_over(
    native: BrokerBuilder, connector: Connector, first: BrokerBuilder, address: Address, network: Linker
) -> None:
    """Handle an address that the router `first` advertises. It matters only after a failure."""
    standby = network.file_at(first, address)
    if standby is first or standby is native or not network.declares_failures:
        return
    if connector.role != "edge" or standby is None:
        message = f"the failure analysis does not model the failover to `{address.text}`"
        first.incomplete(address.at, message, "give the connecting routers a connector for this address")
    elif network.resolution(first, address).kind == "found":
        listener = _listener(standby, connector, network.port_at(first, address))
        name = f"{connector.name}.{network.name_of(standby)}"
        is_new = all(one.id != name for one in native.links)
        if is_new and not _fault(native, connector._replace(address=address), standby, listener, ""):
            native.links.append(Route(name, "", True, connector.at, [], other=(standby.id, "")))


def _is_one_mesh(files: Sequence[BrokerBuilder | None]) -> bool:
    meshes = {mesh.text if one and (mesh := router_of(one).mesh) else None for one in files}
    return len(meshes) == 1 and None not in meshes


def _link_meshes(files: Sequence[BrokerBuilder], network: Linker) -> None:
    """Add the connectors that the image's start script generates between the replicas of a router."""
    members = [(one, mesh) for one in files if (mesh := router_of(one).mesh)]
    for (earlier, other), (native, mesh) in combinations(members, 2):
        listener = next((one for one in router_of(earlier).listeners if one.role == "inter-router"), None)
        if listener and mesh.text == other.text:
            name = f"mesh.{network.name_of(earlier)}"
            native.links.append(Route(name, "", True, mesh.at, [], other=(earlier.id, ""), cost=listener.cost))


def _merge_uplinks(native: BrokerBuilder, network: Linker) -> None:
    """Treat the external uplinks of a lone edge router as one router, because only one is active at a time."""
    links = [one for one in native.links if network.resolution(native, one.addresses[0]).kind == "external"]
    if router_of(native).mode == "edge" and len(links) > 1:
        text = " or ".join(one.addresses[0].text for one in links)
        for link in links:
            link.addresses[0] = Address(text, text, None, link.addresses[0].at)
