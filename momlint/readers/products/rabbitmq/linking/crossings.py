"""Handles crossings: shovels that have an AMQP 1.0 end at a broker of another product.

`links.transfers` publishes the route of each crossing, so that both products can attach their end. A `spot` is the
`VhostId` of one end. Its `foreign` field holds the id of the other product's broker.
"""

from __future__ import annotations

from momlint.model.network.addresses import Address
from momlint.model.network.model import End, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.exchanges.names import name_of
from momlint.readers.products.rabbitmq.linking.peers import ResolvedShovel, VhostId, Wiring
from momlint.readers.products.rabbitmq.model import RabbitTerminus, rabbit


def crossing_route(wiring: Wiring, move: ResolvedShovel) -> Route:
    """Return a shovel's route, with the protocol and name that it uses at each end."""
    _, shovel, source, target = move

    def end(spot: VhostId, terminus: RabbitTerminus) -> End:
        node = End(spot.foreign, addresses=terminus.addresses) if spot.foreign else wiring.end(spot)
        return node._replace(protocol=terminus.protocol, name=name_of(terminus))

    route = shovel.route._replace(local=end(source, shovel.source), remote=end(target, shovel.target))
    return route._replace(unmodelled="") if source.foreign else route


def forget_crossing_addresses(wiring: Wiring) -> None:
    """Remove the addresses of resolved shovels at other products from the peers of every node in the cluster.

    Otherwise a shovel that another node runs, or that was merged with an equal one, would be reported as not modelled.
    """
    for leader, resolved, source, target in wiring.shovels:
        if not (source.foreign or target.foreign):
            continue
        for node in wiring.nodes[leader.id]:
            for shovel in rabbit(node).shovels:
                if shovel.route.id == resolved.route.id:
                    known = _uris(wiring, node, shovel.source, source) + _uris(wiring, node, shovel.target, target)
                    node.peers = [address for address in node.peers if address not in known]


def _uris(wiring: Wiring, node: BrokerBuilder, end: RabbitTerminus, spot: VhostId) -> tuple[Address, ...]:
    """Return the URIs of a shovel's end that lead to the other product at `spot`. `node` declares the shovel."""
    uris = next((uris for uris in rabbit(node).alternatives if uris[0] == end.address), end.addresses)
    leader = wiring.leaders[node.id]
    return tuple(address for address in uris if spot.foreign and wiring.foreign_at(leader, address) == spot.foreign)
