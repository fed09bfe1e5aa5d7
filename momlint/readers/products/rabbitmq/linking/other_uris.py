"""Decides what is known about a link whose URIs lead to several brokers.

The topics and permissions of a link are those at its first URI. They also hold at another broker if a shovel only
publishes there, to an exchange of the same type. Every other such URI is a gap.
"""

from __future__ import annotations

from momlint.base.phrasing import phrase
from momlint.model.network.addresses import Address
from momlint.readers.products.rabbitmq.access.grants import rights_of
from momlint.readers.products.rabbitmq.linking.peers import ResolvedShovel, VhostId, Wiring
from momlint.readers.products.rabbitmq.model import rabbit
from momlint.source.template_variables import unknown_names

_ADVICE = "if the hosts are nodes of one cluster, list them as its `hosts` in a topology file"


def other_targets(wiring: Wiring, move: ResolvedShovel) -> dict[Address, VhostId]:
    """Return the further virtual hosts that take the messages of a shovel as its first destination does."""
    end = move.shovel.target
    if end.what != "exchange" or move.shovel.republishes or move.source.broker is None or move.source == move.target:
        return {}
    others = wiring.other_vhosts(move.broker, move.target, end.addresses)
    return {address: other for address, other in others.items() if _takes_alike(wiring, move, other)}


def report_other_uris(wiring: Wiring) -> None:
    """Report a gap for each URI that leads to another broker than the first, except those of `other_targets`."""
    followed = {(move.broker.id, address) for move in wiring.shovels for address in other_targets(wiring, move)}
    for broker in wiring.brokers:
        for first, *others in rabbit(broker).alternatives:
            for other in others:
                peer = wiring.broker_at(broker, other)
                differs = peer and (peer is not wiring.broker_at(broker, first) or other.path != first.path)
                # If the first URI leads to another product, a URI that does not is no node of the same cluster.
                is_mixed = wiring.foreign_at(broker, first) and not wiring.foreign_at(broker, other)
                if (differs or is_mixed) and (broker.id, other) not in followed:
                    broker.incomplete(other.at, phrase("first-uri-only"), _ADVICE)


def _takes_alike(wiring: Wiring, move: ResolvedShovel, other: VhostId) -> bool:
    end = move.shovel.target
    if other == move.source or end.user is None or unknown_names(end.user.text):
        return False
    traits = set()
    for vhost_id in (move.target, other):
        vhost = wiring.vhost(vhost_id)
        if vhost is None or vhost_id.broker is None or _is_cluster(wiring, vhost_id.broker):
            return False
        exchange = vhost.exchanges.get(end.name.text)
        rights = rights_of(wiring.leaders[vhost_id.broker], vhost_id.vhost, end.user.text)
        if exchange is None or exchange.internal or not rights.is_exact:
            return False
        traits.add((exchange.kind, frozenset(rights.grants), rights.is_complete))
    return len(traits) == 1


def _is_cluster(wiring: Wiring, leader: str) -> bool:
    """Return whether a broker has several nodes. A URI may then depend on one of them."""
    node = rabbit(wiring.leaders[leader]).node
    if len(wiring.nodes[leader]) > 1:
        return True
    if node is None:
        return False
    return bool(node.members) or (node.facts is not None and len(node.facts.replicas) > 1)
