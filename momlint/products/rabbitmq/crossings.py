"""Turns the shovels that have an AMQP 1.0 end at a broker of another product into transfers."""

from __future__ import annotations

from momlint.network.addresses import Address
from momlint.network.model import End, Route
from momlint.products.builder import BrokerBuilder
from momlint.products.rabbitmq.model import Terminus, rabbit
from momlint.products.rabbitmq.names import name_of
from momlint.products.rabbitmq.peers import Move, VhostId, Wiring


def crossing_route(wiring: Wiring, move: Move) -> Route:
    """Return a shovel's route, with the protocol and name that it uses at each end."""
    broker, shovel, source, target = move

    def end(spot: VhostId, terminus: Terminus) -> End:
        place = (
            End(spot.foreign, addresses=_addresses(wiring, broker, terminus, spot))
            if spot.foreign
            else wiring.end(spot)
        )
        return place._replace(protocol=terminus.protocol, name=name_of(terminus))

    route = shovel.route._replace(local=end(source, shovel.source), remote=end(target, shovel.target))
    return route._replace(unmodelled="") if source.foreign else route


def forget_crossing_addresses(wiring: Wiring) -> None:
    """Remove the addresses of crossing shovels from the other nodes of a cluster, because only the first runs them."""
    for broker, crossing, source, target in wiring.crossings:
        for node in wiring.nodes[broker.id][1:]:
            for shovel in (shovel for shovel in rabbit(node).shovels if shovel.route.id == crossing.route.id):
                ends = ((shovel.source, source), (shovel.target, target))
                known = {
                    address
                    for end, spot in ends
                    if spot.foreign
                    for address in _addresses(wiring, broker, end, spot, node)
                }
                node.peers = [address for address in node.peers if address not in known]


def _addresses(
    wiring: Wiring, leader: BrokerBuilder, end: Terminus, spot: VhostId, node: BrokerBuilder | None = None
) -> tuple[Address, ...]:
    """Return the URIs of a shovel's end that lead to the broker at `spot`. `node` declares the shovel."""
    uris = next((uris for uris in rabbit(node or leader).alternatives if uris[0] == end.address), end.addresses)
    return tuple(address for address in uris if wiring.foreign_at(leader, address) == spot.foreign)
