"""Decides what is known about a link whose URIs lead to several brokers.

The topics and permissions of a link are those at its first URI. They also hold at another single node that
takes a shovel's messages alike, or that gives a federated exchange the same ones. Every other such URI is a gap.
"""

from __future__ import annotations

from collections.abc import Collection

from momlint.base.phrasing import phrase
from momlint.model.network.addresses import Address
from momlint.model.network.locations import Token
from momlint.readers.products.rabbitmq.access.grants import rights_of
from momlint.readers.products.rabbitmq.linking.peers import ResolvedFederation, ResolvedShovel, VhostId, Wiring
from momlint.readers.products.rabbitmq.model import rabbit
from momlint.readers.products.rabbitmq.objects.declarations import Vhost
from momlint.source.placeholders import unknown_names

_ADVICE = "if the hosts are nodes of one cluster, list them as its `hosts` in a topology file"


def other_targets(wiring: Wiring, move: ResolvedShovel) -> dict[Address, VhostId]:
    """Return the further virtual hosts that take the messages of a shovel as its first destination does."""
    end = move.shovel.target
    if move.source.broker is None or move.source == move.target:
        return {}
    others = wiring.other_vhosts(move.broker, move.target, end.addresses)
    return {address: other for address, other in others.items() if _takes_alike(wiring, move, other)}


def other_upstreams(wiring: Wiring, pull: ResolvedFederation) -> dict[Address, VhostId]:
    """Return the further upstreams of a federated exchange that admit its link as the first one does."""
    if pull.federation.what != "exchange":
        return {}
    others = wiring.other_vhosts(pull.broker, pull.source, pull.federation.route.remote.addresses)
    admitted = {}
    for address, other in others.items():
        if other != pull.target and _admit_alike(wiring, pull.source, other, pull.federation.user):
            admitted[address] = other
    return admitted


def report_other_uris(wiring: Wiring, upstreams: Collection[tuple[str, Address]]) -> None:
    """Report a gap for each URI that leads to another broker than the first, except those of `other_targets`.

    `upstreams` has the broker id and the address of each further upstream that gives the same messages as the first.
    """
    followed = {(move.broker.id, address) for move in wiring.shovels for address in other_targets(wiring, move)}
    followed.update(upstreams)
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
    source, first, second = map(wiring.vhost, (move.source, move.target, other))
    if other == move.source or not _admit_alike(wiring, move.target, other, end.user):
        return False
    assert first is not None
    assert second is not None
    if not move.shovel.republishes:
        if end.what == "queue":
            return end.name.text in first.queues and end.name.text in second.queues
        return _exchange_type(first, end.name.text) == _exchange_type(second, end.name.text) is not None
    names = () if source is None else source.exchanges
    return source is not None and all(_exchange_type(first, name) == _exchange_type(second, name) for name in names)


def _exchange_type(vhost: Vhost, name: str) -> str | None:
    """Return the type of an exchange, or None if a link cannot publish to it."""
    exchange = vhost.exchanges.get(name)
    return None if exchange is None or exchange.internal else exchange.kind


def _admit_alike(wiring: Wiring, first: VhostId, other: VhostId, user: Token | None) -> bool:
    """Return whether two virtual hosts are on single nodes, and are known to give a user the same rights."""
    if user is None or unknown_names(user.text):
        return False
    traits = set()
    for vhost_id in (first, other):
        if wiring.vhost(vhost_id) is None or vhost_id.broker is None or _is_cluster(wiring, vhost_id.broker):
            return False
        rights = rights_of(wiring.leaders[vhost_id.broker], vhost_id.vhost, user.text)
        if not rights.is_exact:
            return False
        traits.add((frozenset(rights.grants), rights.is_complete))
    return len(traits) == 1


def _is_cluster(wiring: Wiring, leader: str) -> bool:
    """Return whether a broker has several nodes. A URI may then depend on one of them."""
    node = rabbit(wiring.leaders[leader]).node
    if len(wiring.nodes[leader]) > 1:
        return True
    if node is None:
        return False
    return bool(node.members) or (node.facts is not None and len(node.facts.replicas) > 1)
