"""Reports the Artemis addresses that drop messages because no queue accepts them (MOM811).

A dead-letter or expiry address may have no queue at all. The stock ``broker.xml`` names ``DLQ`` and ``ExpiryQueue`` for
all addresses. Such a line shows no intent, so it counts only beside a limit that the author wrote.

A bridge or a divert may send messages with a routing type that its target address lacks. A queue accepts only messages
of its own routing type, or without one. A bridge keeps the type by default (``PASS``), and a divert removes it
(``STRIP``). This follows the source of Artemis, and was not tested against a running broker.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.network.locations import Token
from momlint.readers.products.artemis.brokers import ArtemisBrokers
from momlint.readers.products.artemis.config import ArtemisConfig
from momlint.readers.products.artemis.model import ANYCAST, MULTICAST, ArtemisServer, TypedForward, is_match
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.placeholders import unknown_names


def report_missing_queues(brokers: ArtemisBrokers) -> None:
    """Report each such address once. A queue at another broker counts, because a cluster may route to it."""
    bound = {address for _, server in brokers for address, _ in server.queues}
    bound.update(divert.source.text for _, server in brokers for divert in server.diverts)
    for broker, server in brokers:
        if not (server.lists_all_queues and broker.is_fully_read):
            continue
        for fallback in _FALLBACKS:
            for name in dict.fromkeys(_intended(server, fallback)):
                address = server.wildcards.standard(name.text)
                if not any(is_match(pattern, address) for pattern in bound):
                    broker.report(
                        "MOM811",
                        name.at,
                        phrase("address-without-queue", setting=fallback.address, address=name.text),
                        f"declare a queue for `{name.text}`, or set `{fallback.switch}` to `true`",
                        label="has no queue",
                        about={"broker": name.text},
                    )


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


class _Fallback(NamedTuple):
    """The settings that name an address, that send messages there, and that create its queue."""

    address: str
    limit: str
    switch: str
    stock: str


_FALLBACKS: Final = (
    _Fallback("dead-letter-address", "max-delivery-attempts", "auto-create-dead-letter-resources", "DLQ"),
    _Fallback("expiry-address", "expiry-delay", "auto-create-expiry-resources", "ExpiryQueue"),
)
SETTINGS: Final = tuple(name for fallback in _FALLBACKS for name in (fallback.address, fallback.limit, fallback.switch))


def _intended(server: ArtemisServer, fallback: _Fallback) -> Iterator[Token]:
    """Yield the addresses that the author means to collect messages, and whose queues the broker does not create."""
    names, limits = (server.address_settings.get(key, {}) for key in (fallback.address, fallback.limit))
    for match in (*names, *limits):
        name, limit = server.stated(fallback.address, match), server.setting(fallback.limit, match)
        if name is None or not name.text or unknown_names(name.text):
            continue
        has_limit = limit is not None and limit.isdigit()
        is_unused = limit is not None and not has_limit and fallback.limit == "max-delivery-attempts"
        is_created = server.setting(fallback.switch, match) not in (None, "false", "0")
        if (has_limit or name.text != fallback.stock) and not (is_unused or is_created):
            yield name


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
