"""Describes the choices that brokers make at run time, and collects those that have several outcomes.

Routes may compete for messages. For example, two shovels that consume from one queue each get only some of its
messages. Their routes are the *alternatives* of one *group*.

One address may also lead to several replicas. For example, a Kubernetes Service may select three independent Mosquitto
pods. A bridge to that Service connects to any one of them, so delivery must hold for each.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import TYPE_CHECKING

from momlint.base.phrasing import listed, phrase
from momlint.model.facts.choices import Choice, ChoiceCause
from momlint.model.network.addresses import Address
from momlint.model.network.broker import BrokerView
from momlint.model.network.model import AnyOf, End, NodeId
from momlint.model.network.peers import Peers

if TYPE_CHECKING:
    from momlint.model.network.locations import At
    from momlint.model.network.model import Filter, Route
    from momlint.model.network.network import Network


_ADVICE = "name one replica here and in the links that must meet this one there, or run a single replica"


def link_choices(network: Network) -> dict[str, Choice]:
    """Return the choice of each link that may not get a message or has a rival, by its id in the topology.

    The routes of one bridge are one alternative, unless they name their own.
    """
    groups: dict[tuple[str, str], dict[str, Choice]] = defaultdict(dict)
    for link in network.all_links():
        if (choice := link.route.choice) is not None:
            owner, route = network.peers.name_of(link.owner), link.route
            named = choice._replace(alternative=choice.alternative or f"{owner}.{route.bridge or route.id}")
            groups[link.tail, choice.group][f"{owner}.{route.id}"] = named
    choices: dict[str, Choice] = {}
    for members in groups.values():
        alternatives = {choice.alternative for choice in members.values()}
        if len(alternatives) > 1 or any(choice.optional for choice in members.values()):
            choices.update(members)
    return choices


def queue_group(queue: str) -> str:
    """Return the group of the routes that take messages from a queue."""
    return f"queue {queue}"


def queue_consumer(owner: BrokerView, at: At, link: str, queue: str) -> Choice:
    """Return the choice of a route that consumes a queue. `at` locates the name of the queue."""
    reason = phrase("competing-consumer", link=link, queue=queue)
    advice = "give each link a queue of its own if each destination needs every message"
    return Choice(queue_group(queue), causes=(ChoiceCause(reason, advice, (owner.file_of(at), at.span)),))


def branch(route: Route, number: int, choice: Choice, filters: tuple[Filter, ...]) -> Route:
    """Return a further route of the same link, for the messages that reach its source only under a choice."""
    suffix = f" {number}" if number > 1 else ""
    return route._replace(
        id=f"{route.id}, dead letters{suffix}",
        bridge=route.bridge or route.id,
        filters=filters,
        choice=choice,
    )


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
