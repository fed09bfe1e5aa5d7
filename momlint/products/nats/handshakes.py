"""Reports the routes, gateways and leaf node remotes that fail on TLS or a password. Certificates are not read."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.products.builder import BrokerBuilder
from momlint.products.config_tree import Map
from momlint.products.linker import Linker
from momlint.products.nats.passwords import Login, leaf_login, listener_login, url_login
from momlint.products.nats.server import Connection, server_of
from momlint.products.nats.values import block_of, is_on, text_of
from momlint.products.refused_links import direct_peer, is_literal, report_refused_by, tls_fault
from momlint.products.template_tags import TAG

_CERTIFICATE_LOGINS: Final = ("verify_and_map", "verify_cert_and_check_known_urls")
_TLS_FIRST: Final = ("handshake_first", "first", "immediate")


def check_handshakes(broker: BrokerBuilder, linker: Linker) -> None:
    """Report the first reason for which each URL of a server fails."""
    for connection in server_of(broker).connections:
        address = connection.address
        peer = direct_peer(broker, address, linker)
        if peer is None or peer is broker or address.text.startswith(("ws://", "wss://")):
            continue
        server = server_of(peer)
        if (
            server.ports.get(connection.kind) != linker.peers.port_at(broker, address)
            or connection.kind in server.portless
        ):
            continue
        faults = _leaf_faults if connection.kind == "leafnodes" else _mesh_faults
        fault = next(faults(broker, connection, peer), None)
        if fault and is_literal(broker, address.at) and _is_final(broker) and _is_final(peer):
            report_refused_by(linker.peers.name_of(peer), broker, address.at, *fault)


def _is_final(broker: BrokerBuilder) -> bool:
    """Return whether a server runs its settings as written. Templates and charts are read only for routing."""
    server = server_of(broker)
    if server.is_scripted or server.settings.partial or (server.loads_file and not broker.has_config):
        return False
    return not any(TAG.search(text.text) for _, text in broker.texts)


def _has_tls(broker: BrokerBuilder, block: Map) -> bool | None:
    """Return whether a block enables TLS, or None if that is unknown."""
    entry = block.get("tls")
    if entry is None:
        return False
    return True if block_of(block, "tls").entries and is_literal(broker, entry.key_at) else None


def _mesh_faults(broker: BrokerBuilder, connection: Connection, peer: BrokerBuilder) -> Iterator[tuple[str, str]]:
    """Yield why a server refuses a route or gateway, and the advice."""
    kind, remote = connection.kind, connection.block
    own, listener = (block_of(server_of(one).settings, kind) for one in (broker, peer))
    name, own_name = text_of(remote.get("name")), server_of(broker).gateway
    if kind == "gateway" and name and own_name and name.text == own_name.text:
        return  # A server ignores the entry for its own cluster.
    uses = _has_tls(broker, remote if remote.get("tls") else own)
    if fault := tls_fault(connection.address, uses=uses, expects=_has_tls(peer, listener)):
        yield fault, f"configure `tls` in the `{kind}` block of both servers"
    required = listener_login(peer, listener)
    if required in (None, Login()) or _may_map_certificates(listener):
        return
    offered = {url_login(broker, connection.url)}
    if kind == "gateway":
        # A gateway uses its own login for URLs that have none, including those that it discovers.
        offered.add(listener_login(broker, own))
    if None in offered or required in offered:
        return
    help_ = f"put the login from that server's `{kind}.authorization` in the URL"
    if offered != {Login()}:
        yield phrase("credentials-refused"), help_
    elif broker.has_own_network:  # A standalone file may get its credentials when it is deployed.
        yield phrase("credentials-required"), help_


def _leaf_faults(broker: BrokerBuilder, connection: Connection, hub: BrokerBuilder) -> Iterator[tuple[str, str]]:
    """Yield why a hub refuses a remote, and the advice. `logins` reports missing and unknown users."""
    server, remote = server_of(hub), connection.block
    listener = block_of(server.settings, "leafnodes", "leaf")
    if remote.get("proxy") or server.settings.get("proxies") or block_of(remote, "tls").get(*_TLS_FIRST):
        return
    uses, verify = _has_tls(broker, remote), block_of(listener, "tls").get("verify")
    # A remote without a `tls` block starts TLS if the hub asks for it.
    if uses and (fault := tls_fault(connection.address, uses=uses, expects=_has_tls(hub, listener))):
        yield fault, "configure `tls` in the hub's `leafnodes` block"
    if uses is False and verify and is_on(verify) and is_literal(hub, verify.key_at):
        yield phrase("client-certificate-required"), "add `tls` with `cert_file` and `key_file` to the remote"
    is_open = server.open_users or server.open_accounts or any(map(_may_map_certificates, (listener, server.settings)))
    offered = (
        None if is_open or remote.get("credentials", "creds", "nkey", "seed") else url_login(broker, connection.url)
    )
    is_complete = offered and (offered.password or broker.has_own_network)
    if offered and is_complete and leaf_login(hub, server.settings, offered.user) not in (None, offered):
        yield phrase("credentials-refused"), "use the password that the hub declares for this user"


def _may_map_certificates(block: Map) -> bool:
    """Return whether a certificate may replace the password."""
    tls = block.get("tls")
    return tls is not None and (not isinstance(tls.value, Map) or tls.value.get(*_CERTIFICATE_LOGINS) is not None)
