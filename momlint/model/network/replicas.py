"""Finds the replicas that one address may lead to, and describes them as a choice at that end of a route.

For example, a Kubernetes Service may select three independent Mosquitto pods. A bridge to that Service connects to any
one of them, so delivery must hold for each.
"""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.phrasing import listed, phrase
from momlint.model.facts.choices import ChoiceCause
from momlint.model.network.addresses import Address
from momlint.model.network.broker import BrokerView
from momlint.model.network.model import AnyOf, End, NodeId
from momlint.model.network.peers import Peers

_ADVICE = "name one replica here and in the links that must meet this one there, or run a single replica"


def replicas_at(owner: BrokerView, address: Address, peers: Peers) -> list[str]:
    """Return the ids of the brokers that an address may reach, or none if it does not lead to independent replicas."""
    replicas = [id_ for id_ in peers.resolution(owner, address).replicas if id_ in peers.brokers]
    if len(replicas) < 2 or any(peers.brokers[id_].settings.may_share_state for id_ in replicas):
        return []
    return replicas


def replica_cause(owner: BrokerView, address: Address, peers: Peers) -> ChoiceCause:
    """Describe an address that leads to several replicas."""
    names = [peers.names[id_] for id_ in replicas_at(owner, address, peers)]
    reason = phrase("any-replica", address=address.text, replicas=listed(names))
    return ChoiceCause(reason, _ADVICE, (owner.file_of(address.at), address.at.span), is_address=True)


def choices_of(owner: BrokerView, end: End, peers: Peers) -> Iterator[AnyOf]:
    """Yield the choices that a product states for an end, or else one for each address that replicas share."""
    if end.any_of is not None:
        yield from end.any_of
        return
    for address in end.addresses:
        if replicas := replicas_at(owner, address, peers):
            yield AnyOf(tuple(NodeId(id_, end.key) for id_ in replicas), replica_cause(owner, address, peers))
