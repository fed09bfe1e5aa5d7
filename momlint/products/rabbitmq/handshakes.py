"""Reports the upstream and shovel URIs whose scheme contradicts the listener that they reach."""

from __future__ import annotations

import re
from collections.abc import Mapping

from momlint.formats.containers import Container
from momlint.network.addresses import read_port
from momlint.products.builder import BrokerBuilder
from momlint.products.linker import Linker
from momlint.products.rabbitmq.model import rabbit
from momlint.products.refused_links import direct_peer, is_literal, report_refused_by, tls_fault
from momlint.source.origin import Sourced


def read_listeners(
    broker: BrokerBuilder, container: Container, settings: Mapping[str, Sourced]
) -> dict[int | None, bool]:
    """Return whether each AMQP port uses TLS. The result is empty if anything else may change the listeners."""
    is_official = re.fullmatch(r"(?:docker\.io/)?(?:library/)?rabbitmq", container.repository)
    may_change = container.is_built or container.is_scripted or container.edited or container.product
    has_override = any(re.match("RABBITMQ_(?:SSL|NODE_|CONF_ENV)", name) for name in container.environment)
    has_unread = any(one.value.startswith("/etc") for one in container.opaque) or any(
        path.endswith("rabbitmq-env.conf") for path in container.paths
    )
    if not is_official or may_change or has_override or has_unread or "proxy_protocol" in settings:
        return {}
    has_default = not any(key.startswith("listeners.tcp") for key in settings)
    listeners: dict[int | None, bool] = {5672: False} if has_default else {}
    for key, value in settings.items():
        if key.startswith(("listeners.tcp.", "listeners.ssl.")):
            port, is_tls = read_port(value.value.rpartition(":")[2]), key.startswith("listeners.ssl.")
            if listeners.setdefault(port, is_tls) != is_tls or not is_literal(broker, broker.at(value)):
                return {}
    return listeners


def check_schemes(broker: BrokerBuilder, linker: Linker) -> None:
    """Report ``amqp://`` to a TLS listener and ``amqps://`` to a plain one."""
    for address in dict.fromkeys(broker.peers):
        scheme, separator, _ = address.text.partition("://")
        peer = direct_peer(broker, address, linker) if separator else None
        node = rabbit(peer).node if peer else None
        if peer is None or node is None:
            continue
        expects = node.listeners.get(linker.peers.port_at(broker, address))
        fault = tls_fault(address, uses=scheme.lower() == "amqps", expects=expects)
        if fault and is_literal(broker, address.at, scheme):
            help_ = "use `amqps://` with a port from that broker's `listeners.ssl`"
            report_refused_by(linker.peers.name_of(peer), broker, address.at, fault, help_)
