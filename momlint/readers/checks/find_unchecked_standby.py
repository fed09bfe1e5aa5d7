"""Reports a standby address whose broker uses a different protocol from the first address (MOM816)."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.model.network.link_ends import changes_protocol
from momlint.model.network.network import Network
from momlint.source.gaps import gap


def find(network: Network) -> Iterator[Problem]:
    """Yield a gap for each such address. The failure analysis omits it."""
    peers = network.peers
    for broker, route, *_ in network.all_links():
        if route.remote.broker:
            continue
        for address in route.remote.addresses[1:]:
            target = peers.target(broker, address)
            if target is not None and changes_protocol(broker, route, address, peers):
                yield gap(
                    address.at.span,
                    phrase("standby-protocol", broker=peers.name_of(target)),
                    "use brokers of one product for all addresses of a bridge",
                    file=broker.file_of(address.at),
                )
