"""Reads the protocols and TLS settings of listeners, and the connections that network connectors open."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from momlint.base.hosts import ANY_HOST, is_loopback
from momlint.base.phrasing import phrase
from momlint.model.network.addresses import Address
from momlint.model.network.hop_facts import Connection, Mismatch, RefusalWording
from momlint.model.network.locations import Token
from momlint.model.network.model import Listener
from momlint.readers.products.activemq.config import ActiveMqConfig
from momlint.readers.products.activemq.image import is_stock
from momlint.readers.products.activemq.model import NetworkConnector, settings_of
from momlint.readers.products.activemq.uris import protocols_of, scheme_of
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.java_security import is_fixed, may_set_property
from momlint.readers.products.linker import Linker
from momlint.readers.products.xml_syntax import XmlElement

#: The parts of the schemes that carry OpenWire over a socket, such as ``auto+nio+ssl``.
_OPENWIRE: Final = frozenset(("tcp", "nio", "ssl", "auto"))
#: The service of each other scheme, and of each name in ``auto.protocols``.
_SERVICES: Final = {"amqp": "amqp10", "mqtt": "mqtt", "stomp": "stomp", "default": "openwire"}
_BOTH_ENDS: Final = "set `userName` and `password` to a user that both brokers accept"
_USE_TLS: Final = "use `ssl://` with the port of a TLS listener"
_WORDING: Final = {
    Mismatch.ANONYMOUS: RefusalWording(phrase("connector-without-user"), _BOTH_ENDS),
    Mismatch.UNKNOWN_USER: RefusalWording(phrase("connector-user-unlisted"), _BOTH_ENDS),
    Mismatch.WRONG_PASSWORD: RefusalWording(phrase("credentials-refused"), _BOTH_ENDS),
    Mismatch.TLS_EXPECTED: RefusalWording(phrase("tls-expected"), _USE_TLS),
    Mismatch.TLS_UNEXPECTED: RefusalWording(phrase("tls-unexpected"), _USE_TLS),
    Mismatch.CERTIFICATE_REQUIRED: RefusalWording(
        phrase("client-certificate-required"), "give this broker an `sslContext` with a `keyStore`"
    ),
}


def read_listener(config: ActiveMqConfig, uri: Token, address: Address) -> Listener:
    """Return the listener of a transport connector whose `address` has a port."""
    assert address.port is not None
    listener = Listener(address.port, address.at, protocols_of(uri.text), bind=address.host)
    if config.settings.is_scripted or not is_fixed(config.broker, uri):
        return listener
    if address.host not in ANY_HOST and is_loopback(address.host):
        if not config.is_final:
            return listener
        listener = listener._replace(loopback=address.at)
    first, *layers = scheme_of(uri.text).split("+")
    if not (_OPENWIRE.issuperset(layers) and (first in _OPENWIRE or first in _SERVICES)):
        return listener
    uses_tls = "ssl" in (first, *layers)
    needs_certificate = re.search(r"[?&](?:transport\.)?needClientAuth=(?i:true)(?:&|$)", uri.text) is not None
    return listener._replace(
        services=_services(first, uri.text), uses_tls=uses_tls, requires_certificate=uses_tls and needs_certificate
    )


def _services(transport: str, uri: str) -> frozenset[str]:
    if transport != "auto":
        return frozenset((_SERVICES.get(transport, "openwire"),))
    listed = re.search(r"[?&]auto\.protocols=([^&]*)", uri)
    names = listed[1].split(",") if listed else [*_SERVICES]
    if not _SERVICES.keys() >= {*names}:
        return frozenset()
    return frozenset(_SERVICES[name] for name in names)


def has_certificate(config: ActiveMqConfig, broker: XmlElement) -> bool | None:
    """Return whether the connectors of a broker present a certificate. Without an ``sslContext``, the JVM decides."""
    contexts = [element for element in broker.walk() if element.name == "sslContext" and not element.children]
    if any("keyStore" in context.attributes for context in contexts):
        return True
    if not config.is_final or any("sslContext" in element.attributes for element in broker.walk()):
        return None
    if any(broker.all("sslContext")):
        return False if any("trustStore" in context.attributes for context in contexts) else None
    container = config.container
    return False if container and is_stock(container) and not may_set_property(container, r"ssl\.keyStore") else None


def connections_of(
    broker: BrokerBuilder,
    connector: NetworkConnector,
    addresses: Sequence[Address],
    found: Sequence[str],
    linker: Linker,
) -> Iterator[Connection]:
    """Yield a connector's connections: to `addresses`, to the brokers `found` by multicast, and to its own broker."""
    if not (addresses or found):
        return
    local = Connection(connector.at, None, "openwire", logins=(connector.login,), wording=_WORDING)
    # The far end of a duplex connector logs in to its own broker with `userName` too.
    logins = dict.fromkeys((connector.remote_login, *([connector.login] if connector.duplex else ())))
    for login in logins:
        remote = local._replace(logins=(login,), login_at=connector.at)
        yield from (remote._replace(peer=peer) for peer in found)
        for address in addresses:
            parts = scheme_of(address.text).split("+")
            is_fixed_uri = not settings_of(broker).is_scripted and is_fixed(broker, Token(address.text, address.at))
            is_known = is_fixed_uri and _OPENWIRE.issuperset(parts)
            yield remote._replace(
                at=address.at,
                address=address,
                service="openwire" if is_known else "",
                uses_tls="ssl" in parts if is_known else None,
                has_certificate=settings_of(broker).certificates.get(connector.node),
                # The routes of queues know only the connector, which depends on its address if it has no other.
                links=(connector.at,) if len(addresses) == 1 else (),
                wording=_wording(broker, address, linker),
            )
    yield local


def _wording(broker: BrokerBuilder, address: Address, linker: Linker) -> Mapping[Mismatch, RefusalWording]:
    """Return the wording for an address, which names the protocol of its listener if that is not OpenWire."""
    peer = linker.broker_at(broker, address)
    listeners = settings_of(peer).listeners.get(linker.peers.port_at(broker, address), []) if peer else []
    transport = scheme_of(listeners[0].text).partition("+")[0] if listeners else ""
    if transport not in _SERVICES:
        return _WORDING
    wording = RefusalWording(phrase("not-openwire", expected=transport.upper()), "use the port of an OpenWire listener")
    return _WORDING | {Mismatch.OTHER_SERVICE: wording}
