"""States the routes and gateways that a server opens to the addresses that it learns from its peers.

Such a connection logs in with the server's own ``authorization``. One route between two servers is enough, and either
may open it. A route that works in only one direction is therefore assumed. Each server opens its own gateway
connections.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.addresses import Address
from momlint.model.network.hop_facts import Connection, Mismatch, NetworkPath, RefusalWording
from momlint.model.network.users import UNKNOWN_CREDENTIALS
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.nats.meshes import Meshes, block_at
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.nats.stated_values import StatedValues, may_admit
from momlint.readers.products.nats.values import block_of

_MAY_BE_ROUTED: Final = "the host routes between their networks, or `docker network connect` joins them"


def learnt_connections(
    meshes: Meshes, values: Mapping[str, StatedValues]
) -> Iterator[tuple[BrokerBuilder, Connection]]:
    """Yield each server with each connection that it may open, and that no URL states."""
    listed = {
        (broker.id, other.id)
        for broker in meshes.brokers
        for address in server_of(broker).routes
        for other in meshes.servers_at(broker, address)
    }
    # A listed route without a path has its own finding, and keeps its servers from learning of the others.
    cut_clusters = {meshes.clusters.of[broker.id] for broker in meshes.brokers if _has_closed_route(meshes, broker)}
    for broker in meshes.brokers:
        gateways = {gateway.name and gateway.name.text for gateway in server_of(broker).gateways}
        for other in meshes.meshes.around(broker):
            if meshes.clusters.of[broker.id] == meshes.clusters.of[other.id]:
                kind = "cluster"
                is_learnt = other is not broker and listed.isdisjoint(((broker.id, other.id), (other.id, broker.id)))
            else:
                kind, name = "gateway", server_of(other).gateway
                is_learnt = name is not None and gateways.isdisjoint((None, name.text))
            if is_learnt and all(_listens(server, kind) for server in (broker, other)):
                connection = _connection(broker, other, kind, values, meshes.linker.peers.name_of(other))
                if kind == "cluster" and meshes.clusters.of[broker.id] not in cut_clusters:
                    connection = connection._replace(path=_closed_path(broker, other, meshes))
                yield broker, connection


def _has_closed_route(meshes: Meshes, broker: BrokerBuilder) -> bool:
    paths = (meshes.linker.peers.resolution(broker, address).path for address in server_of(broker).routes)
    return any(path is not None and path.is_open is False for path in paths)


def _closed_path(broker: BrokerBuilder, other: BrokerBuilder, meshes: Meshes) -> NetworkPath | None:
    """Return the closed path of a learnt route between two services of one project that share no network.

    Without ``advertise``, a server is known by the IP address of its container.
    """
    if broker.project != other.project or any(map(_may_advertise, (broker, other))):
        return None
    own, others = (meshes.linker.peers.brokers[server.id].networks for server in (broker, other))
    if own is None or others is None or (path := own.closed_path(others)) is None:
        return None
    # A server on two networks is known by only one of its addresses, so a shared network alone may not be enough.
    advice = "put both services on one network, and list one of them in the other's routes"
    return path._replace(advice=advice, doubt=_MAY_BE_ROUTED)


def _may_advertise(broker: BrokerBuilder) -> bool:
    block = block_of(server_of(broker).settings, "cluster")
    return not broker.is_fully_read or block.get("advertise", "cluster_advertise") is not None


def _listens(broker: BrokerBuilder, kind: str) -> bool:
    return kind in server_of(broker).ports and kind not in server_of(broker).portless


def _binds_loopback(broker: BrokerBuilder, port: int | None) -> bool:
    return any(listener.port == port and listener.loopback is not None for listener in broker.listeners)


def _connection(
    broker: BrokerBuilder, other: BrokerBuilder, kind: str, values: Mapping[str, StatedValues], name: str
) -> Connection:
    """Return the connection that `broker` opens to a learnt address of the server `other`, which is called `name`.

    `kind` is ``cluster`` or ``gateway``. `values` holds the stated values of each server by its id.
    """
    own_block, other_block = (block_of(server_of(server).settings, kind) for server in (broker, other))
    uses_tls = values[broker.id].has_tls(own_block)
    # If TLS differs, the listed URLs already fail, and the server may learn nothing.
    if uses_tls != values[other.id].has_tls(other_block) or other_block.get("advertise", "cluster_advertise"):
        uses_tls = None
    # Servers outside containers may share a machine.
    host = "container" if broker.has_own_network and other.has_own_network else "localhost"
    at = block_at(broker)
    port: int | None = server_of(other).ports[kind]
    login = values[broker.id].own_login(own_block)
    if kind == "cluster":
        other_login = values[other.id].own_login(other_block)
        if login != other_login and may_admit(login, other_login):
            login = UNKNOWN_CREDENTIALS
        if _binds_loopback(other, port) and not _binds_loopback(broker, server_of(broker).ports[kind]):
            port = None
    address = Address(name, host, port, at)
    advice = (
        f"give both servers the same plain login in `{kind}.authorization`, or list a URL with a login for `{name}`"
    )
    refused = RefusalWording(phrase("learnt-login-refused", kind=kind), advice)
    return Connection(
        at,
        address,
        kind,
        uses_tls=uses_tls,
        logins=(login if values[broker.id].is_whole else UNKNOWN_CREDENTIALS,),
        wording=dict.fromkeys((Mismatch.ANONYMOUS, Mismatch.UNKNOWN_USER, Mismatch.WRONG_PASSWORD), refused),
        peer=other.id,
    )
