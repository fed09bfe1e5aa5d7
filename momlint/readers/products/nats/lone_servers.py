"""Reports the containers whose routes reach no other server, and to which no other server has a route."""

from __future__ import annotations

from momlint.model.facts.choices import Isolation
from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.linker import Linker
from momlint.readers.products.lone_members import report_lone_member
from momlint.readers.products.nats.server import server_of


def check_lone_servers(linker: Linker) -> None:
    """Add a broken prerequisite to each such server. One route in either direction is enough to join a cluster."""
    routes = {
        broker: [url.address for url in server_of(broker).urls if url.kind == "cluster"]
        for broker in linker.brokers
        if "cluster" in server_of(broker).ports
    }
    if any(address.unknown for addresses in routes.values() for address in addresses):
        return
    dialled = {
        target
        for broker, addresses in routes.items()
        for address in addresses
        if (target := linker.broker_at(broker, address)) is not broker
    }
    for broker, addresses in routes.items():
        if broker not in dialled:
            report_lone_member(broker, addresses, routes, linker)


def isolation(broker: BrokerBuilder, _container: Container) -> Isolation | None:
    """Describe replicas that dial no other server. A route, a gateway or a leaf connection may join them."""
    server = server_of(broker)
    if server.urls or server.routes or server.gateways or server.leaves:
        return None
    return Isolation("list the replicas under `cluster.routes`")
