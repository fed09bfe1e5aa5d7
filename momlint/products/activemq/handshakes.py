"""Reports the network connectors whose transport contradicts the listener that they reach."""

from __future__ import annotations

from typing import Final

from momlint.base.phrasing import phrase
from momlint.network.addresses import Address
from momlint.products.activemq.model import settings_of
from momlint.products.activemq.uris import scheme_of
from momlint.products.builder import BrokerBuilder
from momlint.products.linker import Linker
from momlint.products.refused_links import direct_peer, is_literal, report_refused_by, tls_fault

#: The parts of the schemes that carry OpenWire over a socket, such as ``auto+nio+ssl``.
_OPENWIRE: Final = frozenset(("tcp", "nio", "ssl", "auto"))
_OTHER_PROTOCOLS: Final = frozenset(("stomp", "mqtt", "amqp"))


def check_transports(broker: BrokerBuilder, linker: Linker) -> None:
    """Compare each address of each connector with the only listener on its port."""
    for address in dict.fromkeys(broker.peers):
        peer = direct_peer(broker, address, linker)
        listeners = settings_of(peer).listeners.get(linker.peers.port_at(broker, address), []) if peer else []
        if peer is None or len(listeners) != 1 or not (fault := _fault(address, listeners[0])):
            continue
        is_scripted = settings_of(broker).is_scripted or settings_of(peer).is_scripted
        if not is_scripted and is_literal(broker, address.at) and is_literal(peer, listeners[0].at):
            related = peer.related(listeners[0].at, "the listener")
            report_refused_by(linker.peers.name_of(peer), broker, address.at, *fault, related)


def _fault(address: Address, listener: Address) -> tuple[str, str] | None:
    """Return why a listener refuses a connector, and the advice."""
    used, expected = (scheme_of(one.text).split("+") for one in (address, listener))
    if not _OPENWIRE.issuperset(used):
        return None
    if expected[0] in _OTHER_PROTOCOLS:
        message = phrase("not-openwire", expected=expected[0].upper())
        return message, "use the port of an OpenWire listener"
    fault = tls_fault(address, uses="ssl" in used, expects="ssl" in expected)
    return (fault, "use `ssl://` with the port of a TLS listener") if fault and _OPENWIRE.issuperset(expected) else None
