"""Reports the bridges and diverts whose messages have a routing type that their target address lacks (MOM811).

A queue accepts only messages of its own routing type, or without one. A bridge keeps the type by default (``PASS``),
and a divert removes it (``STRIP``). This follows the source of Artemis, and was not tested against a running broker.
"""

from __future__ import annotations

from momlint.base.phrasing import phrase
from momlint.readers.products.artemis.config import ArtemisConfig
from momlint.readers.products.artemis.ends import ArtemisBrokers
from momlint.readers.products.artemis.model import ANYCAST, MULTICAST, TypedForward
from momlint.readers.products.xml_syntax import XmlElement


def read_routing_type(config: ArtemisConfig, element: XmlElement, source: str, bridge: str | None = None) -> None:
    """Record the routing type that a divert from the address `source`, or a bridge from that queue, sends."""
    stated, forwarding = element.value("routing-type"), element.value("forwarding-address")
    default = "pass" if bridge else "strip"
    mode = stated.text.lower() if stated else default
    queue = config.server.declared_queues.get(source) if bridge else None
    address = queue.address if queue else source
    if mode == "pass":
        types = {ANYCAST if queue.is_anycast else MULTICAST} if queue else config.server.addresses.get(address, set())
        # Diverted messages may have no type.
        mode = next(iter(types)) if len(types) == 1 and address not in config.diverted else ""
    if mode in (ANYCAST, MULTICAST):
        at = (stated or forwarding or element.attributes.get("name") or element).at
        config.server.routing_types += (TypedForward(bridge, name, mode, at) for name in targets(element) or [address])


def targets(element: XmlElement) -> list[str]:
    """Return the forwarding addresses of a bridge or divert."""
    forwarding = element.value("forwarding-address")
    return [name.strip() for name in forwarding.text.split(",")] if forwarding else []


def report_routing_types(brokers: ArtemisBrokers) -> None:
    """Report each forward to an address that is declared with only the other routing type."""
    for broker, server in brokers:
        remotes = {route.id: brokers.remote(broker, route) for route in broker.routes if route.id in server.bridges}
        for bridge, address, routing_type, at in server.routing_types:
            receiver = remotes.get(bridge, "") if bridge else broker.id
            other = MULTICAST if routing_type == ANYCAST else ANYCAST
            declared_types = {*brokers.server(receiver).addresses.get(address, ())}
            if declared_types == {other} and brokers.by_id[receiver].is_fully_read:
                name = brokers.name(receiver)
                message = phrase("routing-type-mismatch", sent=routing_type, address=address, broker=name, other=other)
                help_ = f"set `routing-type` to {other.upper()}"
                related = tuple(broker.related(route.at, "the bridge") for route in broker.routes if route.id == bridge)
                broker.report("MOM811", at, message, help_, label=f"sends {routing_type} messages", related=related)
